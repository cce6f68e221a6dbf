//! Lets the checker read ids that are not written in a text form of their scheme.

use std::fmt;

/// A way to write ids, such as that of MongoDB's ObjectIds. See
/// [`Options::notation`](crate::Options::notation).
pub trait Notation: fmt::Debug + Send + Sync + std::panic::RefUnwindSafe {
    /// What to call the ids in a report.
    fn name(&self) -> &str;

    /// Returns an id as a word of the scheme; `None` if the text is no id.
    fn word(&self, text: &str) -> Option<u128>;

    /// Returns the text of a word, or `None` if words are hashes of their ids. The report then
    /// quotes duplicates from the input, and has neither order nor events.
    fn text(&self, word: u128) -> Option<String>;
}
