//! Computes the probability of each format for a single id, without using the other ids of its set
//! as evidence.

use std::cell::OnceCell;
use std::slice;

use idgen_core::UnixTime;

use crate::format::Format;
use crate::habits::either;
use crate::radix::entropy;
use crate::reading::{Candidate, Reading};
use crate::spelling::Text;

/// A penalty for the guess that an id has none of the known formats. It is in bits: each bit halves
/// the probability of that guess.
const UNKNOWN_COST: f64 = 4.0;

/// An id of a set. Reading it in every format is slow, so that is done only on demand.
pub(crate) struct Member<'a> {
    pub(crate) text: Candidate<'a>,
    formats: &'a [&'static Format],
    now: UnixTime,
    single: OnceCell<Single>,
}

/// The readings of an id, judged alone.
pub(crate) struct Single {
    pub(crate) readings: Vec<Reading<'static>>,
    /// How improbable the text is over all formats together, in bits.
    pub(crate) cost: f64,
}

impl<'a> Member<'a> {
    pub(crate) fn new(text: Text<'a>, formats: &'a [&'static Format], now: UnixTime) -> Self {
        Self { text: Candidate::new(text), formats, now, single: OnceCell::new() }
    }

    pub(crate) fn single(&self) -> &Single {
        self.single.get_or_init(|| self.judge())
    }

    pub(crate) fn into_readings(mut self) -> Vec<Reading<'static>> {
        self.single.take().unwrap_or_else(|| self.judge()).readings
    }

    /// Whether any format fits the id.
    pub(crate) fn has_readings(&self) -> bool {
        self.formats.iter().any(|format| !self.readings_in(slice::from_ref(format)).is_empty())
    }

    /// The readings in some formats, not yet with their probabilities.
    pub(crate) fn readings_in(&self, formats: &[&'static Format]) -> Vec<Reading<'static>> {
        let mut readings = self.text.readings(formats, self.now);
        readings.retain(|reading| !reading.evidence.is_unusual);
        readings
    }

    fn judge(&self) -> Single {
        let mut readings = self.readings_in(self.formats);
        let mut costs: Vec<_> = readings.iter().map(|reading| reading.evidence.cost()).collect();
        costs.push(unknown_cost(self.text.id));
        let cost = either(&costs);
        for (reading, own) in readings.iter_mut().zip(costs) {
            reading.probability = (cost - own).exp2();
        }
        Single { readings, cost }
    }
}

/// Scores the guess that the text has an unknown format. The result is a cost in bits, which is
/// -log2 of a probability.
///
/// The text is treated as a random string. Its alphabet is made of the character classes that occur
/// in it, such as digits and lower-case letters.
fn unknown_cost(text: &str) -> f64 {
    let is_hex = text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let letters = if is_hex { 6 } else { 26 };
    let class = |is_in: fn(char) -> bool, size| if text.contains(is_in) { size } else { 0 };
    let base = class(char::is_numeric, 10)
        + class(char::is_lowercase, letters)
        + class(char::is_uppercase, letters)
        + class(|other| !other.is_alphanumeric(), 2);
    UNKNOWN_COST + entropy(base.max(10), text.len())
}
