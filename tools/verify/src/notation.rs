//! Lets the checker read ids that are not written in a text form of their scheme.

use std::fmt;
use std::hash::{DefaultHasher, Hasher};

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{Name, Scheme};

/// A way to write ids, such as that of MongoDB's ObjectIds. See
/// [`Options::notation`](crate::Options::notation).
pub trait Notation: fmt::Debug + Send + Sync + std::panic::RefUnwindSafe {
    /// What to call the ids in a report.
    fn name(&self) -> &str;

    /// Returns an id as a word of the scheme; `None` if the string is not an id.
    fn word(&self, text: &str) -> Option<u128>;

    /// Returns the text of a word, or `None` if words are hashes of their ids. The report then
    /// quotes duplicates from the input, and has neither order nor events.
    fn text(&self, word: u128) -> Option<String>;
}

/// Treats every string as an id, and compares 128-bit hashes.
#[derive(Clone, Copy, Debug)]
pub struct AnyText;

impl AnyText {
    /// The scheme of the hashes.
    pub const SCHEME: Scheme = Scheme {
        name: Name::new("text"),
        layout: Layout::new(
            128,
            &[Field::new(Kind::Data, 64).named("high"), Field::new(Kind::Data, 64)],
        ),
        timebase: None,
        text: Form::Hex,
    };
}

impl Notation for AnyText {
    fn name(&self) -> &str {
        "text"
    }

    #[inline]
    fn word(&self, text: &str) -> Option<u128> {
        // SipHash has a state of 256 bits, so one more byte gives another 64 without a second pass.
        let mut hasher = DefaultHasher::new();
        hasher.write(text.as_bytes());
        let high = hasher.finish();
        hasher.write_u8(0xFF);
        Some((u128::from(high) << 64) | u128::from(hasher.finish()))
    }

    fn text(&self, _: u128) -> Option<String> {
        None
    }
}
