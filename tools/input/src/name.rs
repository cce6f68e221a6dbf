//! Compares the names of columns and keys.
//!
//! **Invariant:** [`after_name`] alone decides what a spelling of a name is, for tables, JSON, logs
//! and the guard.

use memchr::memchr2_iter;

/// How nginx, .NET's JSON and URLs write a double quote.
pub(crate) const ESCAPED_QUOTES: [&str; 3] = [r"\x22", r"\u0022", "%22"];

/// The key that the caller selects, such as `request_id`, `order.id` or `.id`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Key {
    /// The key as the caller wrote it.
    pub(crate) written: String,
    /// The same without a leading dot, and without the `[]` of arrays.
    pub(crate) path: String,
}

/// How well a path fits a key. The best fit is the smallest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fit {
    Exact,
    /// The same path in another spelling.
    Respelled,
    /// The key under another path. A key with a dot is a whole path, and never fits like this.
    Nested,
}

/// A place in a text at which a word begins with a name.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Mention<'a> {
    pub(crate) before: &'a str,
    /// The name as the text spells it.
    pub(crate) word: &'a str,
    pub(crate) after: &'a str,
}

impl Key {
    pub(crate) fn new(written: &str) -> Self {
        let path = written.replace("[]", "");
        let rooted = path.strip_prefix("$.").unwrap_or(&path);
        Self { written: written.into(), path: rooted.trim_start_matches('.').into() }
    }

    /// Returns how well a path fits, or `None` if it does not.
    pub(crate) fn fit(&self, path: &str) -> Option<Fit> {
        match path {
            _ if path == self.path || path == self.written => Some(Fit::Exact),
            _ if is_same_name(path, &self.path) => Some(Fit::Respelled),
            _ => is_same_name(last_part(path), &self.written).then_some(Fit::Nested),
        }
    }
}

impl Mention<'_> {
    /// Whether the name is the end of a longer path, as in `user.id`.
    pub(crate) fn is_nested(&self) -> bool {
        self.before.strip_suffix('.').is_some_and(|outer| outer.ends_with(is_word_char))
    }
}

/// Whether two names are equal, ignoring letter case, spaces, `-` and `_`.
pub(crate) fn is_same_name(one: &str, other: &str) -> bool {
    after_name(one, other).is_some_and(|rest| rest.chars().all(is_ignored))
}

/// Returns the innermost key of a path.
pub(crate) fn last_part(path: &str) -> &str {
    path.rsplit('.').next().unwrap_or_default()
}

/// Finds the words of a text that begin with the name in any spelling.
pub(crate) fn mentions<'a>(text: &'a str, name: &str) -> impl Iterator<Item = Mention<'a>> {
    let initial = name.chars().find(|letter| !is_ignored(*letter)).unwrap_or_default();
    let lower = first_byte(initial.to_lowercase());
    let upper = first_byte(initial.to_uppercase());

    memchr2_iter(lower, upper, text.as_bytes()).filter_map(move |at| {
        let (before, rest) = text.split_at_checked(at)?;
        let before = before.trim_end_matches(['-', '_']);
        if !ends_between_words(before) {
            return None;
        }

        let after = after_name(rest, name)?.trim_start_matches('_');
        Some(Mention { before, word: &text[before.len()..text.len() - after.len()], after })
    })
}

/// Returns the rest of a text that begins with the name in any spelling.
fn after_name<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    let mut rest = text.chars();
    for wanted in name.chars().filter(|letter| !is_ignored(*letter)) {
        let found = rest.find(|letter| !is_ignored(*letter))?;
        let is_same = match found.is_ascii() && wanted.is_ascii() {
            true => found.eq_ignore_ascii_case(&wanted),
            false => found.to_lowercase().eq(wanted.to_lowercase()),
        };
        if !is_same {
            return None;
        }
    }
    Some(rest.as_str())
}

/// Whether the character can be part of an id or of a field's name.
pub(crate) fn is_word_char(character: char) -> bool {
    character.is_ascii_alphanumeric() || matches!(character, '-' | '_')
}

fn is_ignored(letter: char) -> bool {
    letter.is_whitespace() || matches!(letter, '-' | '_')
}

fn ends_between_words(text: &str) -> bool {
    match text.as_bytes() {
        // A log escapes the line breaks and tabs of a message.
        [] | [.., b'\\', b'n' | b'r' | b't'] => true,
        [.., b'2'] if ESCAPED_QUOTES.iter().any(|quote| text.ends_with(quote)) => true,
        [.., last] => !last.is_ascii_alphanumeric(),
    }
}

fn first_byte(mut letters: impl Iterator<Item = char>) -> u8 {
    letters.next().unwrap_or_default().encode_utf8(&mut [0; 4]).as_bytes()[0]
}
