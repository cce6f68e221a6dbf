//! Makes text from an input safe to show.

use std::borrow::Cow;

/// Number of characters in an excerpt.
pub const EXCERPT_CHARS: usize = 80;

/// The text with escapes for control characters, and for characters that are invisible or reorder
/// the text around them.
///
/// # Example
/// ```
/// assert_eq!(idgen_support::escape::escaped("é\x1b[2J\n"), r"é\u{1b}[2J\n");
/// ```
#[must_use]
pub fn escaped(text: &str) -> Cow<'_, str> {
    if !text.contains(is_hidden) {
        return text.into();
    }
    let mut shown = String::new();
    for character in text.chars() {
        if is_hidden(character) {
            shown.extend(character.escape_default());
        } else {
            shown.push(character);
        }
    }
    shown.into()
}

/// The first 80 characters of the text, [`escaped`], with `…` if there are more.
#[must_use]
pub fn excerpt(text: &str) -> String {
    match text.char_indices().nth(EXCERPT_CHARS) {
        Some((end, _)) => format!("{}…", escaped(&text[..end])),
        None => escaped(text).into_owned(),
    }
}

/// Whether [`escaped`] replaces the character.
#[inline]
#[must_use]
pub fn is_hidden(character: char) -> bool {
    character.is_control() || is_invisible(character)
}

/// Whether the character is a byte-order mark, a space without width, or a mark of the writing
/// direction.
#[inline]
#[must_use]
pub fn is_invisible(character: char) -> bool {
    matches!(
        character,
        '\u{61c}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{feff}'
            | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{2069}'
    )
}
