//! The result of a guess, and how sure it is.

use std::fmt;

use crate::format::Format;
use crate::reading::Reading;
use crate::spelling::Spelling;

/// A format is a rival if its probability is at least this fraction of the best format's.
const RIVAL_RATIO: f64 = 0.1;

/// How sure a guess is. It prints as `likely (93 %)`, followed by its rivals.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Certainty<'f> {
    /// The probability of the most probable format, in 0..=1.
    pub probability: f64,
    /// The other formats that are at least a tenth as probable.
    pub rivals: Vec<&'f str>,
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
    /// first.
    #[must_use]
    pub fn of(ranked: &[Reading<'f>]) -> Self {
        let probability = ranked.first().map_or(0.0, |best| best.probability);
        let rivals = ranked.iter().skip(1).filter(|it| it.probability >= probability * RIVAL_RATIO);
        Self { probability, rivals: rivals.map(|rival| rival.format.name()).collect() }
    }

    /// The probability in words: `almost certain`, `likely`, `uncertain` or `doubtful`.
    #[must_use]
    pub fn label(&self) -> &'static str {
        match self.probability {
            0.99.. => "almost certain",
            0.85.. => "likely",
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
        Ok(())
    }
}
