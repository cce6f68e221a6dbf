//! Computes the probability of each format for a single id, without using the other ids of its set
//! as evidence.

use std::cell::OnceCell;

use idgen_core::UnixTime;

use crate::habits::either;
use crate::matcher::Matcher;
use crate::radix::entropy;
use crate::reading::{Candidate, Reading};
use crate::spelling::{Text, Words};

/// A penalty for the guess that an id has none of the known formats. It is in bits: each bit halves
/// the probability of that guess.
const UNKNOWN_COST: f64 = 4.0;

/// An id of a set. Reading it in every format is slow, so that is done only on demand.
pub(crate) struct Member<'a> {
    pub(crate) text: Candidate<'a>,
    pub(crate) matchers: &'a [Matcher<'static>],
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
    pub(crate) fn new(text: Text<'a>, matchers: &'a [Matcher<'static>], now: UnixTime) -> Self {
        Self { text: Candidate::new(text), matchers, now, single: OnceCell::new() }
    }

    pub(crate) fn single(&self) -> &Single {
        self.single.get_or_init(|| self.judge())
    }

    /// Whether [`single`](Self::single) has already been computed.
    pub(crate) fn is_judged(&self) -> bool {
        self.single.get().is_some()
    }

    pub(crate) fn into_readings(mut self) -> Vec<Reading<'static>> {
        self.single.take().unwrap_or_else(|| self.judge()).readings
    }

    /// Whether any format fits the id.
    pub(crate) fn has_readings(&self) -> bool {
        self.text.has_readings(self.matchers)
    }

    /// The readings in some formats, not yet with their probabilities.
    pub(crate) fn readings_in<'m>(
        &self,
        matchers: impl Iterator<Item = &'m Matcher<'static>>,
    ) -> Vec<Reading<'static>> {
        let mut readings = Vec::new();
        self.add_readings(matchers, &mut readings);
        readings
    }

    fn add_readings<'m>(
        &self,
        matchers: impl Iterator<Item = &'m Matcher<'static>>,
        readings: &mut Vec<Reading<'static>>,
    ) {
        for matcher in matchers {
            self.text.add_readings(matcher, self.now, readings);
        }
    }

    fn judge(&self) -> Single {
        // A reading is large, so growing the list would be slow. A number fits most formats.
        let is_number = matches!(self.text.words, Words::OfNumber(_));
        let mut readings = Vec::with_capacity(if is_number { self.matchers.len() } else { 0 });
        self.add_readings(self.matchers.iter(), &mut readings);

        let mut costs = Vec::with_capacity(readings.len() + 1);
        costs.extend(readings.iter().map(|reading| reading.evidence.cost()));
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
