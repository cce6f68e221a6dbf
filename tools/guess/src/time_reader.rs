//! Reads only the times of many ids of a known format.

use idgen_core::UnixTime;
use idgen_core::text::Form;

use crate::format::Format;
use crate::habits::is_far_ahead;
use crate::matcher::Matcher;
use crate::reading::read;
use crate::spelling::{Text, decoded};

/// Gives the same times as [`read`], but skips the other text forms if an id has the format's own.
#[doc(hidden)]
#[derive(Debug)]
pub struct TimeReader<'f> {
    matcher: Matcher<'f>,
    now: UnixTime,
}

impl<'f> TimeReader<'f> {
    /// Creates a reader. `now` is the current time.
    #[must_use]
    pub fn new(format: &'f Format, now: UnixTime) -> Self {
        Self { matcher: Matcher::new(format), now }
    }

    /// Returns the time of an id. Returns `None` if the id is invalid or has no time, or if its time
    /// needs a note.
    #[must_use]
    pub fn time(&self, text: Text<'_>) -> Option<UnixTime> {
        if let Some(word) = self.native_word(text) {
            let time = self.matcher.time_without_note(word)?;
            return (!is_far_ahead(time, self.now)).then_some(time);
        }

        let reading = read(self.matcher.format, text, self.now)?;
        if reading.note.is_none() { reading.time } else { None }
    }

    /// Decodes an id in the format's own text form, which [`read`] prefers to all others.
    fn native_word(&self, text: Text<'_>) -> Option<u128> {
        let scheme = self.matcher.format.scheme.as_ref()?;
        let has_other_form = text.form.is_some_and(|form| form != scheme.text);
        let is_padded = scheme.text == Form::Decimal && text.id.starts_with('0');
        if has_other_form || is_padded {
            return None;
        }

        let width = scheme.layout.width();
        let word = match width {
            64 => decoded::<u64>(scheme.text, text.id)?.into(),
            _ => decoded::<u128>(scheme.text, text.id)?,
        };
        self.matcher.fits(word, width).then_some(word)
    }
}
