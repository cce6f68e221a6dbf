//! The result of a guess, and how sure it is.

use std::fmt;

use idgen_core::Scheme;

use crate::format::Format;
use crate::known::{UNKNOWN_SECONDS, UNKNOWN_SNOWFLAKE};
use crate::reading::Reading;
use crate::spelling::Spelling;

/// A format is a rival if its probability is at least this fraction of the best format's.
const RIVAL_RATIO: f64 = 0.1;

/// From this probability on, a guess is "likely".
pub(crate) const LIKELY: f64 = 0.85;

/// How sure a guess is. It prints as `likely (93 %)`, followed by its rivals.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Certainty<'f> {
    /// The probability that the first answer is right, in 0..=1. If the answer has a time, this is
    /// the probability of that time: it includes all formats that give the same time.
    pub probability: f64,
    /// The other formats that are at least a tenth as probable, and give another time or none.
    /// A scheme that idgen generates is also a rival if it dates the id to the last 90 days.
    pub rivals: Vec<&'f str>,
    /// The other formats that are at least a tenth as probable, and give the same time.
    pub alike: Vec<&'f str>,
    /// The probability of a system that this crate does not know, in 0..=1.
    pub unknown: f64,
}

/// The most probable format of a set of ids.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Verdict {
    /// The format. It is `uuid` for UUIDs of several versions.
    pub format: &'static Format,
    /// How the ids are written.
    pub spelling: Spelling,
    /// How sure the guess is, for the ids that fit the format.
    pub certainty: Certainty<'static>,
    /// Counts of the ids that do not fit `format`, grouped by the format that each fits best.
    pub others: Vec<(&'static str, usize)>,
}

impl<'f> Certainty<'f> {
    /// Returns how certain the first reading is. `ranked` must list the most probable reading
    /// first, or one with the same time.
    #[must_use]
    pub fn of(ranked: &[Reading<'f>]) -> Self {
        Self::with(ranked, |best, other| best.time.is_some() && best.time == other.time)
    }

    /// Like [`of`](Self::of) for the readings of a set, which come from different ids.
    pub(crate) fn of_set(ranked: &[Reading<'f>]) -> Self {
        let clock = |reading: &Reading<'_>| {
            let Scheme { layout, timebase, .. } = reading.format.scheme.as_ref()?;
            Some(((*timebase)?, layout.field("tick")?.offset(), reading.spelling))
        };
        Self::with(ranked, |best, other| clock(best).is_some() && clock(best) == clock(other))
    }

    fn with(ranked: &[Reading<'f>], agree: impl Fn(&Reading<'_>, &Reading<'_>) -> bool) -> Self {
        let mut found =
            Self { probability: 0.0, rivals: Vec::new(), alike: Vec::new(), unknown: 1.0 };
        let Some((best, others)) = ranked.split_first() else { return found };
        found.probability = best.probability;

        let greatest = ranked.iter().map(|reading| reading.probability).fold(0.0, f64::max);
        for other in others {
            let agrees = agree(best, other);
            if agrees {
                found.probability = (found.probability + other.probability).min(1.0);
            }
            if other.probability >= greatest * RIVAL_RATIO || (other.evidence.is_recent && !agrees)
            {
                let names = if agrees { &mut found.alike } else { &mut found.rivals };
                names.push(other.format.name());
            }
        }

        let is_known = |reading: &&Reading<'_>| {
            reading.time.is_some()
                || ![UNKNOWN_SNOWFLAKE, UNKNOWN_SECONDS].contains(&reading.format.name())
        };
        let known: f64 = ranked.iter().filter(is_known).map(|reading| reading.probability).sum();
        found.unknown = (1.0 - known).max(0.0);
        found
    }

    /// Whether the guess is at least `likely`, which means 85 %.
    #[must_use]
    pub fn is_likely(&self) -> bool {
        self.probability >= LIKELY
    }

    /// The probability in words: `almost certain`, `likely`, `uncertain` or `doubtful`.
    #[must_use]
    pub fn label(&self) -> &'static str {
        match self.probability {
            0.99.. => "almost certain",
            LIKELY.. => "likely",
            0.4.. => "uncertain",
            _ => "doubtful",
        }
    }
}

impl fmt::Display for Certainty<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({} %)", self.label(), (self.probability * 100.0).floor().min(99.0))?;
        if !self.rivals.is_empty() {
            write!(f, "; cannot be told apart from {}", self.rivals.join(" or "))?;
        }
        if !self.alike.is_empty() {
            write!(f, "; the time is the same for {}", self.alike.join(" and "))?;
        }
        Ok(())
    }
}
