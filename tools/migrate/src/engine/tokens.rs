//! Splits SQL into tokens.

/// What differs between engines in the spelling of SQL.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Syntax {
    /// Whether `[name]` is a quoted name.
    pub(super) brackets_quote: bool,
    /// The quote characters of strings that might contain SQL. A stored program can run a string,
    /// for example with EXECUTE, so the search for uses of old ids looks inside these strings too.
    pub(super) quotes_of_code: &'static [char],
    /// Whether a backslash escapes the next character in every string, as on MariaDB. PostgreSQL
    /// has that only in `E'…'`.
    pub(super) backslash_escapes: bool,
    /// Whether `#` begins a comment, and `--` does so only before whitespace.
    pub(super) hash_comments: bool,
    /// Whether block comments nest.
    pub(super) nested_comments: bool,
    /// Whether `$tag$…$tag$` and `E'…'` are strings.
    pub(super) extended_strings: bool,
}

impl Syntax {
    pub(super) const SQLITE: Self = Self {
        brackets_quote: true,
        quotes_of_code: &[],
        backslash_escapes: false,
        hash_comments: false,
        nested_comments: false,
        extended_strings: false,
    };

    pub(super) const POSTGRES: Self = Self {
        brackets_quote: false,
        quotes_of_code: &['\'', '$'],
        nested_comments: true,
        extended_strings: true,
        ..Self::SQLITE
    };

    pub(super) const MARIADB: Self = Self {
        brackets_quote: false,
        quotes_of_code: &['\'', '"'],
        backslash_escapes: true,
        hash_comments: true,
        ..Self::SQLITE
    };

    /// Returns the length of the comment at the start of `rest`, if one begins there.
    fn comment_length(self, rest: &str) -> Option<usize> {
        let is_line_comment = match rest.strip_prefix("--") {
            Some(after) => {
                !self.hash_comments || after.chars().next().is_none_or(char::is_whitespace)
            }
            None => self.hash_comments && rest.starts_with('#'),
        };
        if is_line_comment {
            return Some(rest.find('\n').unwrap_or(rest.len()));
        }

        // Search after the opening `/*`, so that `/*/` does not count as a closed comment.
        let mut inside = rest.strip_prefix("/*")?.as_bytes();
        let mut depth = 1;
        while depth > 0 {
            inside = match inside {
                [b'*', b'/', after @ ..] => {
                    depth -= 1;
                    after
                }
                [b'/', b'*', after @ ..] if self.nested_comments => {
                    depth += 1;
                    after
                }
                [_, after @ ..] => after,
                [] => break,
            };
        }
        Some(rest.len() - inside.len())
    }

    /// Returns the length of the token at the start of `rest`, whose first character is `first`.
    fn token_length(self, first: char, rest: &str) -> usize {
        match first {
            '[' if !self.brackets_quote => 1,
            '\'' | '"' if self.backslash_escapes => escaped_length(rest, first),
            'e' | 'E' if self.extended_strings && rest[1..].starts_with('\'') => {
                1 + escaped_length(&rest[1..], '\'')
            }
            '$' if self.extended_strings => match dollar_tag(rest) {
                Some(tag) => {
                    rest[tag.len()..].find(tag).map_or(rest.len(), |end| end + 2 * tag.len())
                }
                None => length_of(first, rest),
            },
            _ => length_of(first, rest),
        }
    }
}

/// A keyword, a name, a literal or a punctuation character, with its byte offset in the SQL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Token<'a> {
    pub(super) text: &'a str,
    pub(super) start: usize,
}

impl<'a> Token<'a> {
    pub(super) fn end(&self) -> usize {
        self.start + self.text.len()
    }

    /// Whether the token is this keyword or punctuation character.
    pub(super) fn is_word(&self, word: &str) -> bool {
        self.text.eq_ignore_ascii_case(word)
    }

    /// Whether the token is one of these keywords or punctuation characters.
    pub(super) fn is_any(&self, words: &[&str]) -> bool {
        words.iter().any(|word| self.is_word(word))
    }

    /// The name without its quotes; none for literals and punctuation.
    pub(super) fn name(&self) -> Option<String> {
        match self.text.chars().next()? {
            quote @ ('"' | '`') => self.inner(quote),
            '[' => self.inner(']'),
            // A literal of bytes, such as `x'00'`, also begins with a letter, but ends in a quote.
            first
                if is_word_character(first)
                    && !first.is_ascii_digit()
                    && !self.text.ends_with('\'') =>
            {
                Some(self.text.to_owned())
            }
            _ => None,
        }
    }

    /// Like `name`, but also accepts a string in single quotes. Where only a name can stand, SQLite
    /// reads `'orders'` as the name `orders`. Use this method in those places.
    pub(super) fn label(&self) -> Option<String> {
        if self.text.starts_with('\'') { self.inner('\'') } else { self.name() }
    }

    /// The contents of a string that a stored program may run as SQL.
    pub(super) fn code(&self, syntax: Syntax) -> Option<String> {
        let text = self.text.strip_prefix(['e', 'E']).unwrap_or(self.text);
        let quote = text.chars().next().filter(|first| syntax.quotes_of_code.contains(first))?;
        if quote == '$' {
            let tag = dollar_tag(self.text)?;
            return Some(text[tag.len()..].trim_end_matches(tag).into());
        }

        let inner = Token { text, ..*self }.inner(quote)?;
        let has_escapes = syntax.backslash_escapes || text != self.text;
        if !has_escapes {
            return Some(inner);
        }
        Some(inner.replace(&format!("\\{quote}"), &quote.to_string()).replace("\\n", " "))
    }

    /// The text between the token's quotes, in which each doubled quote stands for one.
    fn inner(&self, quote: char) -> Option<String> {
        let inner = self.text.get(1..self.text.len() - 1)?;
        Some(inner.replace(&format!("{quote}{quote}"), &quote.to_string()))
    }
}

/// Splits SQL into tokens, skipping whitespace and comments.
pub(super) fn tokens_of(syntax: Syntax, sql: &str) -> Vec<Token<'_>> {
    let mut found = Vec::new();
    let mut at = 0;
    while let Some(first) = sql[at..].chars().next() {
        let rest = &sql[at..];
        if first.is_ascii_whitespace() {
            at += 1;
        } else if let Some(length) = syntax.comment_length(rest) {
            at += length;
        } else {
            let length = syntax.token_length(first, rest);
            found.push(Token { text: &rest[..length], start: at });
            at += length;
        }
    }
    found
}

/// Returns `sql` with some of its tokens replaced. `with` receives the index of each token, and
/// returns the replacement, or `None` to keep the token.
pub(super) fn replaced(
    sql: &str,
    tokens: &[Token<'_>],
    mut with: impl FnMut(usize) -> Option<String>,
) -> String {
    let mut text = String::new();
    let mut at = 0;
    for (i, token) in tokens.iter().enumerate() {
        if let Some(other) = with(i) {
            text += &sql[at..token.start];
            text += &other;
            at = token.end();
        }
    }
    text + &sql[at..]
}

/// The length in bytes of the token at the start of `rest`, whose first character is `first`.
fn length_of(first: char, rest: &str) -> usize {
    let word = |text: &str| text.find(|c| !is_word_character(c)).unwrap_or(text.len());
    let next = rest[first.len_utf8()..].chars().next();
    match first {
        '"' | '`' | '\'' => quoted_length(rest, first),
        '[' => rest.find(']').map_or(rest.len(), |end| end + 1),
        // A literal of bytes.
        'x' | 'X' if next == Some('\'') => 1 + quoted_length(&rest[1..], '\''),
        '0'..='9' => number_length(rest),
        '.' if next.is_some_and(|next| next.is_ascii_digit()) => number_length(rest),
        _ if is_word_character(first) => word(rest),
        _ => first.len_utf8(),
    }
}

/// Whether SQLite counts a character as part of a keyword or an unquoted name. Every non-ASCII
/// character counts.
fn is_word_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_' || c == '$' || !c.is_ascii()
}

/// The length of a number. It may have a decimal point, and its exponent may have a sign.
fn number_length(rest: &str) -> usize {
    let digits =
        |text: &str| text.find(|c| !is_word_character(c) && c != '.').unwrap_or(text.len());
    let length = digits(rest);

    let is_hex = rest.starts_with("0x") || rest.starts_with("0X");
    let has_exponent = rest[..length].ends_with(['e', 'E']) && !is_hex;
    match rest[length..].strip_prefix(['+', '-']) {
        Some(power) if has_exponent => length + 1 + digits(power),
        _ => length,
    }
}

/// Returns the opening of the dollar quote at the start of `rest`, such as `$body$`.
fn dollar_tag(rest: &str) -> Option<&str> {
    let (name, _) = rest.strip_prefix('$')?.split_once('$')?;
    let is_name = name.chars().all(is_word_character) && !name.starts_with(char::is_numeric);
    is_name.then(|| &rest[..name.len() + "$$".len()])
}

/// Like `quoted_length`, but a quote after a backslash does not end the text either.
fn escaped_length(rest: &str, quote: char) -> usize {
    let mut characters = rest.char_indices().skip(1).peekable();
    while let Some((at, character)) = characters.next() {
        if character == '\\' {
            characters.next();
        } else if character == quote && characters.next_if(|(_, next)| *next == quote).is_none() {
            return at + 1;
        }
    }
    rest.len()
}

/// The length of the quoted text at the start of `rest`. A doubled quote does not end the text.
fn quoted_length(rest: &str, quote: char) -> usize {
    let mut at = 1;
    while let Some(end) = rest[at..].find(quote) {
        at += end + 1;
        if !rest[at..].starts_with(quote) {
            return at;
        }
        at += 1;
    }
    rest.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_engine_has_its_own_strings_and_comments() {
        for (syntax, sql, expected) in [
            (Syntax::SQLITE, r"'a\' # /* /* */ b", &[r"'a\'", "#", "b"][..]),
            (Syntax::MARIADB, "'it\\'s' # it's\n1--2 -- c", &[r"'it\'s'", "1", "-", "-", "2"]),
            (Syntax::POSTGRES, r"/* /* */ it's */ E'\'' '\' $1", &[r"E'\''", r"'\'", "$1"]),
            (Syntax::POSTGRES, "$a$ it's $$ $a$ b $$--$$", &["$a$ it's $$ $a$", "b", "$$--$$"]),
        ] {
            let found = Vec::from_iter(tokens_of(syntax, sql).iter().map(|token| token.text));
            assert_eq!(found, expected, "{sql}");
        }
    }
}
