//! Splits SQL into tokens.

/// What differs between engines in the spelling of SQL.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Syntax {
    /// Whether `[name]` is a quoted name.
    pub(super) brackets_quote: bool,
    /// The quote characters of strings that might contain SQL. A stored program can run a string,
    /// for example with EXECUTE, so the search for uses of old ids looks inside these strings too.
    pub(super) quotes_of_code: &'static [char],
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
        let length = match first {
            _ if first.is_ascii_whitespace() => 1,
            '-' if rest.starts_with("--") => rest.find('\n').unwrap_or(rest.len()),
            // Search after the opening `/*`, so that `/*/` does not count as a closed comment.
            '/' if rest.starts_with("/*") => rest[2..].find("*/").map_or(rest.len(), |end| end + 4),
            _ => {
                let is_plain_bracket = first == '[' && !syntax.brackets_quote;
                let length = if is_plain_bracket { 1 } else { length_of(first, rest) };
                found.push(Token { text: &rest[..length], start: at });
                length
            }
        };
        at += length;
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
