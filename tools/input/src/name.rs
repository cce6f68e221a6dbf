//! Compares the names of columns and keys.

/// Whether two names are equal, ignoring letter case, spaces, `-` and `_`.
pub(crate) fn is_same_name(one: &str, other: &str) -> bool {
    fn letters(name: &str) -> impl Iterator<Item = char> {
        let counts = |letter: &char| !letter.is_whitespace() && !matches!(letter, '-' | '_');
        name.chars().filter(counts).flat_map(char::to_lowercase)
    }
    letters(one).eq(letters(other))
}
