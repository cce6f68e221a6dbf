//! Ranks the formats that fit an id, by Bayes' rule.
//!
//! Checking whether an id is valid is not enough, because almost every number is valid in almost
//! every 64-bit layout. Instead, each format gets a score: how common the format is, multiplied by
//! the probability that it produces exactly this text.

use std::mem;

use idgen_core::UnixTime;

use crate::format::Format;
use crate::habits::either;
use crate::java::JAVA;
use crate::known::{find, formats};
use crate::radix::entropy;
use crate::reading::{Reading, readings};
use crate::set::{self, Single};
use crate::spelling::Text;
use crate::verdict::{Certainty, Verdict};

/// A penalty for the guess that an id has none of the known formats. It is in bits: each bit halves
/// the probability of that guess.
const UNKNOWN_COST: f64 = 4.0;

/// The threshold for dropping unlikely guesses, as a fraction of the best guess's probability. It
/// does not apply if the id is written in the guessed scheme's own text form.
const NEGLIGIBLE: f64 = 1e-6;

/// The share of a format's probability that goes to an unknown system, if only the epoch would tell
/// that system's ids from the format's own. It keeps such a guess at 80 % or less, which is
/// "uncertain".
const COPY_SHARE: f64 = 0.2;

/// Guesses the formats of ids.
#[derive(Clone, Debug)]
pub struct Guesser {
    now: UnixTime,
    formats: Vec<&'static Format>,
}

impl Guesser {
    /// Creates a guesser that considers all formats. It treats a time after `now` as implausible.
    #[must_use]
    pub fn at(now: UnixTime) -> Self {
        Self { now, formats: formats().collect() }
    }

    /// Considers only some formats, for example [`Format::is_uuid`].
    #[must_use]
    pub fn only(mut self, wanted: fn(&Format) -> bool) -> Self {
        self.formats.retain(|format| wanted(format));
        self
    }

    /// Decodes one id in each format that fits, and returns the results with the most probable
    /// first. The probabilities may add up to less than 1. The remainder is the chance that the id
    /// has an unknown format.
    #[must_use]
    pub fn rank(&self, text: Text<'_>) -> Vec<Reading<'static>> {
        ranked(self.single(text).readings)
    }

    /// Like [`rank`](Self::rank) for each id, but uses the other ids as evidence too. The order of
    /// the ids does not matter. The call takes about 8 KB of memory per id, so pass a sample of a
    /// large set.
    #[must_use]
    pub fn rank_each(&self, texts: &[Text<'_>]) -> Vec<Vec<Reading<'static>>> {
        let mut ids: Vec<_> = texts.iter().map(|text| self.single(*text)).collect();
        if ids.len() > 1 {
            set::weigh(&mut ids);
        }
        ids.into_iter().map(|id| ranked(id.readings)).collect()
    }

    /// The most probable format of a set; `None` if no format fits any of its ids.
    #[must_use]
    pub fn verdict(&self, texts: &[Text<'_>]) -> Option<Verdict> {
        let mut ids = self.rank_each(texts);
        ids.retain(|readings| !readings.is_empty());
        join_uuid_versions(&mut ids);
        let Reading { format, spelling, .. } = *average(&ids).first()?;
        let fits = |id: &Vec<Reading<'_>>| id.iter().any(|it| it.format.name() == format.name());
        let (fitting, strays): (Vec<_>, Vec<_>) = ids.into_iter().partition(fits);
        let mut names: Vec<_> = strays.iter().map(|id| id[0].format.name()).collect();
        names.sort_unstable();
        let others = names.chunk_by(|a, b| a == b).map(|run| (run[0], run.len())).collect();
        let certainty = Certainty::of_set(&average(&fitting));
        Some(Verdict { format, spelling, certainty, others })
    }

    fn single<'t>(&self, text: Text<'t>) -> Single<'t> {
        let mut readings = readings(&self.formats, text, self.now);
        readings.retain(|reading| !reading.evidence.is_unusual);
        let mut costs: Vec<_> = readings.iter().map(|reading| reading.evidence.cost()).collect();
        costs.push(unknown_cost(text.id));
        let cost = either(&costs);
        for (reading, own) in readings.iter_mut().zip(costs) {
            reading.probability = (cost - own).exp2();
        }
        Single { text: text.id, readings, cost }
    }
}

/// If the most probable reading is of a library that copies Twitter's layout and epoch, moves the
/// reading of `twitter` before it. Both give the same fields, and `twitter` is the scheme's name.
/// [`Certainty`] then lists the library as alike.
pub fn put_layout_first(ranked: &mut [Reading<'_>]) {
    let Some(best) = ranked.first() else { return };
    let is_original = |it: &Reading<'_>| it.format.name() == "twitter" && it.time == best.time;
    if JAVA.iter().any(|library| library.name() == best.format.name())
        && let Some(at) = ranked.iter().position(is_original)
    {
        ranked[..=at].rotate_right(1);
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

/// Ranks the interpretations (`readings`) of one id by probability. Keeps one for each format, and
/// drops the negligible ones.
fn ranked(mut readings: Vec<Reading<'static>>) -> Vec<Reading<'static>> {
    for reading in readings.iter_mut().filter(|it| it.may_be_of_copy()) {
        reading.probability *= 1.0 - COPY_SHARE;
    }
    let mut ranked = merged(readings);
    let best = ranked.first().map_or(0.0, |best| best.probability);
    ranked.retain(|it| match it.spelling.form() {
        Some(_) => it.is_native() || (best >= 0.001 && it.probability >= best * NEGLIGIBLE),
        // The id was read as base 64, or as a format without a bit layout. Many ordinary words
        // would pass as such an id, so require a higher probability.
        None => best >= 0.02 && it.probability >= best * NEGLIGIBLE,
    });
    ranked
}

/// Keeps only the most probable reading of each format, and adds to it the probabilities of that
/// format's other readings. Returns the readings with the most probable first.
fn merged(mut readings: Vec<Reading<'static>>) -> Vec<Reading<'static>> {
    // A reading is large, so sort references to them.
    let mut order: Vec<_> = readings.iter().map(|it| it.probability).zip(0..).collect();
    let descending = |a: &(f64, usize), b: &(f64, usize)| b.0.total_cmp(&a.0);
    order.sort_by(descending);
    let mut sums: Vec<(f64, usize)> = Vec::with_capacity(order.len());
    for (probability, at) in order {
        let format = readings[at].format;
        match sums.iter_mut().find(|(_, first)| std::ptr::eq(readings[*first].format, format)) {
            Some((sum, _)) => *sum += probability,
            None => sums.push((probability, at)),
        }
    }
    sums.sort_by(descending);
    let reading = |(sum, at): (f64, usize)| Reading {
        probability: sum.min(1.0),
        fields: mem::take(&mut readings[at].fields),
        note: readings[at].note.take(),
        ..readings[at]
    };
    sums.into_iter().map(reading).collect()
}

/// A reading for each format, with its average probability over these ids.
fn average(ids: &[Vec<Reading<'static>>]) -> Vec<Reading<'static>> {
    let mut sums: Vec<Reading<'static>> = Vec::new();
    for reading in ids.iter().flatten() {
        let probability = reading.probability / ids.len() as f64;
        match sums.iter_mut().find(|sum| sum.is_like(reading)) {
            Some(sum) => sum.probability += probability,
            None => sums.push(Reading { probability, ..reading.clone() }),
        }
    }
    merged(sums)
}

/// If the ids are UUIDs of several versions, relabels all of them with the general format `uuid`.
fn join_uuid_versions(ids: &mut [Vec<Reading<'static>>]) {
    let mut versions = ids.iter().map(|id| id[0].format).filter(|it| it.is_uuid());
    let first = versions.next().map(Format::name);
    if let Some(any) = find("uuid").filter(|_| versions.any(|it| Some(it.name()) != first)) {
        ids.iter_mut().flatten().filter(|it| it.format.is_uuid()).for_each(|it| it.format = any);
    }
}
