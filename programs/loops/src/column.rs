//! The loops of `idgen inspect --add-column`, which appends each id's time to its row.

use std::cell::Cell;
use std::ptr;

use idgen::UnixTime;
use idgen::text::Form;
use idgen_guess::{Format, Guess, Guesser, Spelling, Text, TimeReader};
use idgen_input::is_plain;

use crate::batch::Quick;
use crate::timestamp;

/// In a column with snowflakes, a number with at most this many digits probably comes from the counter
/// that they replaced.
const SERIAL_DIGITS: usize = 11;

/// A snowflake has at least 16 digits, unless it is from the first days after its epoch.
const LEAST_SNOWFLAKE: u128 = 1_000_000_000_000_000;

/// The guess for a batch in which no id needs a warning.
#[derive(Debug)]
pub struct CertainTimes {
    /// The time of each id.
    pub times: Vec<UnixTime>,
    /// See [`has_snowflakes`].
    pub has_snowflakes: bool,
}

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
/// ids certainly has one of the `formats`, and the new ones are too long to be serial numbers.
#[must_use]
#[inline(never)]
pub fn certain_times_in(
    formats: &[&Format],
    guesser: &Guesser,
    earlier: &[Text<'_>],
    ids: &[&str],
    form: Option<Form>,
) -> Option<CertainTimes> {
    if ids.iter().any(|id| may_be_serial(id)) {
        return None;
    }
    let mut texts = earlier.to_vec();
    texts.extend(ids.iter().map(|id| Text { id, form }));

    let guesses = guesser.guess_each_time(&texts);
    let mut times = Vec::with_capacity(guesses.len());
    for guess in &guesses {
        let Guess::Certain(certain) = guess else { return None };
        let is_listed = formats.iter().any(|format| ptr::eq(*format, certain.format));
        times.push(is_listed.then_some(certain.time)?);
    }
    times.drain(..earlier.len());
    Some(CertainTimes { times, has_snowflakes: has_snowflakes(&guesses) })
}

/// Returns whether the id is a number that is small enough to come from a counter.
#[must_use]
#[inline(never)]
pub fn may_be_serial(id: &str) -> bool {
    // Parsing is slow, and most ids are too long anyway.
    let is_short =
        id.bytes().skip_while(|byte| matches!(byte, b'+' | b'0')).nth(SERIAL_DIGITS).is_none();
    is_short && id.parse::<u64>().is_ok()
}

/// Returns whether the best guess for some id is a snowflake in decimal.
#[must_use]
#[inline(never)]
pub fn has_snowflakes(guesses: &[Guess]) -> bool {
    guesses.iter().any(|guess| match guess {
        Guess::Certain(certain) => certain.form == Form::Decimal && certain.word >= LEAST_SNOWFLAKE,
        Guess::Ranked(readings) => readings.first().is_some_and(|best| {
            best.spelling == Spelling::Form(Form::Decimal)
                && best.time.is_some()
                && best.word >= Some(LEAST_SNOWFLAKE)
        }),
    })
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
