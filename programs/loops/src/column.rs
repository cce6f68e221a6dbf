//! The loops of `idgen inspect --add-column`, which appends each id's time to its row.

use std::cell::Cell;
use std::ptr;

use idgen::UnixTime;
use idgen::text::Form;
use idgen_guess::{Format, Guess, Guesser, Text, TimeReader};
use idgen_input::{decimal, is_plain};

use crate::batch::Quick;
use crate::timestamp;

/// Answers with only the time, for ids of a known format.
#[derive(Debug)]
pub struct KnownTime<'a> {
    /// Reads the times.
    pub reader: TimeReader<'a>,
    /// The text form, if the user named it.
    pub form: Option<Form>,
    /// Whether the command has seen enough ids to warn about them. Until then, no id is answered.
    pub is_enabled: Cell<bool>,
}

impl Quick for KnownTime<'_> {
    fn answer(&self, id: &str, form: Option<Form>, out: &mut Vec<u8>) -> bool {
        if !self.is_enabled.get() || !is_plain(id) {
            return false;
        }
        let Some(time) = self.reader.time(Text { id, form: form.or(self.form) }) else {
            return false;
        };

        timestamp::append(time, out);
        out.push(b'\n');
        true
    }
}

/// Guesses the times of `ids`, with the help of the `earlier` ids. Returns `None` unless each of these
/// ids certainly has one of the `formats`, and none of the new ones [is a bare number](is_bare_number).
#[must_use]
#[inline(never)]
pub fn certain_times_in(
    formats: &[&Format],
    guesser: &Guesser,
    earlier: &[Text<'_>],
    ids: &[&str],
    form: Option<Form>,
) -> Option<Vec<UnixTime>> {
    if ids.iter().any(|id| is_bare_number(id, form)) {
        return None;
    }
    let mut texts = earlier.to_vec();
    texts.extend(ids.iter().map(|id| Text { id, form }));

    if let [format] = formats
        && let Some(times) = guesser.continued_times(format, &texts[earlier.len()..])
    {
        return Some(times);
    }

    let guesses = guesser.guess_each_time(&texts);
    let mut times = Vec::with_capacity(guesses.len());
    for guess in &guesses {
        let Guess::Certain(certain) = guess else { return None };
        let is_listed = formats.iter().any(|format| ptr::eq(*format, certain.format));
        times.push(is_listed.then_some(certain.time)?);
    }
    times.drain(..earlier.len());
    Some(times)
}

/// Returns whether the id is a number of up to 64 bits, which says nothing about its epoch. `form` is
/// its text form, if that is known.
#[must_use]
#[inline(never)]
pub fn is_bare_number(id: &str, form: Option<Form>) -> bool {
    match form {
        Some(Form::Hex) => id.len() <= 16,
        // Parsing is slow, and most other ids have a letter early on.
        None | Some(Form::Decimal) if !id.bytes().any(|byte| byte.is_ascii_alphabetic()) => {
            matches!(decimal(id), Ok(Some(digits)) if digits.parse::<u64>().is_ok())
        }
        _ => false,
    }
}

/// Formats a time, with a line end.
#[must_use]
#[inline(never)]
pub fn time_line(time: UnixTime) -> String {
    let mut line = Vec::with_capacity(32);
    timestamp::append(time, &mut line);
    line.push(b'\n');
    // Cannot fail: a time is ASCII.
    String::from_utf8(line).unwrap_or_default()
}
