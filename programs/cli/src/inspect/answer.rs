//! What the command found out about one id.

use idgen::Scheme;
use idgen_guess::{Certainty, Reading, Text};

pub(super) struct Answer<'a> {
    pub(super) given: Text<'a>,
    /// The id as decoded in each possible format, the most probable first. Never empty.
    pub(super) readings: &'a [Reading<'a>],
    /// How sure the guess is; `None` if the user named the scheme.
    pub(super) guess: Option<Certainty<'a>>,
}

impl Answer<'_> {
    /// The id in its format's own form.
    pub(super) fn id(&self, reading: &Reading<'_>) -> String {
        match word(reading) {
            Some((scheme, word)) => scheme.format(word).to_string(),
            // The user's text is safe to print without escaping. It was decoded successfully, and
            // decoders accept only printable ASCII.
            None => self.given.id.to_owned(),
        }
    }
}

/// The id's scheme and integer value, if its format has a layout.
pub(super) fn word<'f>(reading: &Reading<'f>) -> Option<(&'f Scheme, u128)> {
    reading.format.scheme.as_ref().zip(reading.word)
}

/// Returns the id that follows this one in the same tick, or `Some(None)` if the tick is full.
/// Returns `None` if the scheme is not in the catalog or does not define a next id.
pub(super) fn successor(reading: &Reading<'_>) -> Option<Option<String>> {
    let (scheme, word) = word(reading)?;
    let known = idgen::find(scheme.name.as_str()).filter(|known| known.scheme == *scheme);
    Some(known?.successor(word)?.map(|next| scheme.format(next).to_string()))
}
