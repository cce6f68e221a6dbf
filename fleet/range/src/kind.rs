//! The kinds of sequences, and the settings that each accepts.

use core::fmt;
use core::str::FromStr;
use core::time::Duration;

use serde::{Deserialize, Serialize};

use crate::calendar::Period;
use crate::cycle::Cycle;
use crate::error::Error;
use crate::texts::Format;

/// How a sequence counts. A sequence keeps the kind with which it was created.
///
/// Cycles and dated sequences read the [store's clock](crate::SequenceStore::now), and never the
/// wall time of a process. Their buffers expire after 10 s at most.
///
/// # Example
/// ```
/// use core::time::Duration;
/// use idgen_range::{Error, FileSequences, Kind, Options, Sequences};
///
/// # let folder = tempfile::tempdir()?;
/// let sequences = Sequences::new(std::sync::Arc::new(FileSequences::new(&folder)), Options::new());
/// let kind = Kind::Cycle { low: 10, high: 99, reuse_after: Duration::from_secs(3_600) };
/// let codes = sequences.create_with("codes", &kind, None)?;
/// assert_eq!(codes.take(90)?.last(), 99);
/// assert!(matches!(codes.take(1), Err(Error::NoneFree { .. })));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Kind {
    /// No number comes twice. Each process has a buffer, so processes have no common order.
    #[default]
    Plain,
    /// No number comes twice, and a request gets greater numbers than every request that ended
    /// before it began, in any process. Each request writes to the store.
    Ordered,
    /// The numbers begin again after the greatest, but no number returns before its wait is over.
    Cycle {
        /// The smallest number.
        low: u64,
        /// The greatest number. A cycle has 1 to 1,000,000,000 numbers.
        high: u64,
        /// The least time between two issues of one number: whole seconds, up to 3,650 days.
        reuse_after: Duration,
    },
    /// The count begins at 1 in each period, and is issued in a string with the date. No string comes
    /// twice. It needs the feature `zones`; see [`take_texts`](crate::OpenSequence::take_texts).
    Dated {
        /// Up to 64 bytes, such as `INV-{date}-{n:05}`. `{n}` is the count, and `{n:05}` pads it
        /// with zeros. `{date}` is the period, as 20261231, 202612 or 2026. `{year}`, `{month}`
        /// and `{day}` are its parts.
        format: String,
        /// How long one count lasts.
        period: Period,
        /// The name of a time zone, such as `Europe/Berlin` or `UTC`.
        zone: String,
        /// Whether each request writes to the store, as with [`Ordered`](Self::Ordered).
        is_ordered: bool,
    },
}

impl Kind {
    /// The cycle with the numbers of a string such as `1..9999`, which includes both ends.
    ///
    /// # Errors
    /// If the text has another form, or a value is out of range.
    pub fn cycle(numbers: &str, reuse_after: Duration) -> Result<Self, Error> {
        let ends = numbers.split_once("..=").or_else(|| numbers.split_once(".."));
        let Some((Ok(low), Ok(high))) = ends.map(|(low, high)| (low.parse(), high.parse())) else {
            let numbers = numbers.escape_debug();
            let why =
                format!("the cycle '{numbers}' is not of the form LOW..HIGH, such as 1..9999");
            return Err(Error::BadValue { why });
        };

        Cycle::new(low, high, reuse_after)?;
        Ok(Self::Cycle { low, high, reuse_after })
    }

    /// The kind's name, in lower case.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Plain => "plain",
            Self::Ordered => "ordered",
            Self::Cycle { .. } => "cycle",
            Self::Dated { .. } => "dated",
        }
    }

    /// Whether the same number can be issued again, in a later lap or period.
    #[must_use]
    pub const fn reuses_numbers(&self) -> bool {
        matches!(self, Self::Cycle { .. } | Self::Dated { .. })
    }

    /// Whether the time zone is the one that each machine happens to be set to.
    #[must_use]
    pub fn has_local_zone(&self) -> bool {
        matches!(self, Self::Dated { zone, .. } if zone.eq_ignore_ascii_case("localtime"))
    }

    /// Whether the format pads its count with zeros, and this count has more digits than that.
    #[must_use]
    pub fn is_widened_by(&self, count: u64) -> bool {
        let Self::Dated { format, period, .. } = self else { return false };
        // An invalid format pads nothing. Its error is reported when the sequence is created.
        let Ok(format) = Format::new(format, *period) else { return false };

        let is_padded = format.width() > 1;
        is_padded && count.to_string().len() > format.width()
    }

    pub(crate) const fn is_plain(&self) -> bool {
        matches!(self, Self::Plain)
    }

    /// Checks the settings. Does not look up the time zone.
    pub(crate) fn check(&self) -> Result<(), Error> {
        match self {
            Self::Plain | Self::Ordered => Ok(()),
            Self::Cycle { low, high, reuse_after } => {
                Cycle::new(*low, *high, *reuse_after).map(drop)
            }
            Self::Dated { format, period, .. } => Format::new(format, *period).map(drop),
        }
    }

    /// The cycle, if this is a valid one. [`check`](Self::check) reports invalid settings.
    pub(crate) fn as_cycle(&self) -> Option<Cycle> {
        let Self::Cycle { low, high, reuse_after } = *self else { return None };
        Cycle::new(low, high, reuse_after).ok()
    }

    /// Fails if a number alone, without its text, would not be unique.
    pub(crate) fn check_has_numbers(&self, name: &str) -> Result<(), Error> {
        let Self::Dated { period, .. } = self else { return Ok(()) };
        let why = format!(
            "the numbers of the sequence '{name}' repeat each {period}, and only its formatted \
             strings are unique; get those with `idgen sequence next`, /v1/sequences/NAME/next or \
             take_texts"
        );
        Err(Error::BadValue { why })
    }
}

// Stored text: servers send it, and clients of every release parse it.
/// The name, and the settings.
impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())?;
        match self {
            Self::Plain | Self::Ordered => Ok(()),
            Self::Cycle { low, high, reuse_after } => {
                let seconds = reuse_after.as_secs();
                write!(f, " {low}..{high}, reuse after ")?;
                if seconds.is_multiple_of(3_600) {
                    write!(f, "{}h", seconds / 3_600)
                } else if seconds.is_multiple_of(60) {
                    write!(f, "{}m", seconds / 60)
                } else {
                    write!(f, "{seconds}s")
                }
            }
            Self::Dated { format, period, zone, is_ordered } => {
                let order = if *is_ordered { ", ordered" } else { "" };
                write!(f, " {format}, per {period} in {zone}{order}")
            }
        }
    }
}

/// Reads what [`Display`](fmt::Display) writes, such as `cycle 1..9999, reuse after 12h`.
impl FromStr for Kind {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let kind = match text.split_once(' ').unwrap_or((text, "")) {
            ("plain", "") => Some(Self::Plain),
            ("ordered", "") => Some(Self::Ordered),
            ("cycle", settings) => read_cycle(settings),
            ("dated", settings) => read_dated(settings),
            _ => None,
        };

        // The text normally comes from `Display`, perhaps in a later version. So every failure, also
        // in `read_cycle` and `read_dated`, is reported as an unknown kind.
        match kind {
            Some(kind) if kind.check().is_ok() => Ok(kind),
            _ => {
                let text = text.escape_debug();
                let why = format!("'{text}' is not a kind of sequence that this program knows");
                Err(Error::BadValue { why })
            }
        }
    }
}

/// Parses settings such as `1..9999, reuse after 12h`.
fn read_cycle(settings: &str) -> Option<Kind> {
    let (numbers, wait) = settings.split_once(", reuse after ")?;
    let in_seconds = |(unit_seconds, unit): (u64, char)| {
        let count: u64 = wait.strip_suffix(unit)?.parse().ok()?;
        count.checked_mul(unit_seconds)
    };
    let seconds = [(3_600, 'h'), (60, 'm'), (1, 's')].into_iter().find_map(in_seconds)?;
    Kind::cycle(numbers, Duration::from_secs(seconds)).ok()
}

/// Parses settings such as `{date}-{n}, per day in UTC, ordered`. A format can contain any words, so
/// this reads from the end.
fn read_dated(settings: &str) -> Option<Kind> {
    let (format, rest) = settings.rsplit_once(", per ")?;
    let (period, rest) = rest.split_once(" in ")?;
    let zone = rest.strip_suffix(", ordered");
    Some(Kind::Dated {
        format: format.into(),
        period: period.parse().ok()?,
        zone: zone.unwrap_or(rest).into(),
        is_ordered: zone.is_some(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kind_is_read_from_its_text() {
        let cycle = |seconds| Kind::cycle("0..99", Duration::from_secs(seconds)).unwrap();
        let dated = |is_ordered| {
            let (format, zone) = ("{n}, per day in {date}, ordered".into(), "Asia/Tokyo".into());
            Kind::Dated { format, period: Period::Month, zone, is_ordered }
        };
        let cycles = [7_200, 120, 61].map(cycle);
        for kind in
            cycles.into_iter().chain([Kind::Plain, Kind::Ordered, dated(true), dated(false)])
        {
            assert_eq!(kind.to_string().parse::<Kind>().unwrap(), kind);
        }
        for text in ["", "random", "cycle 9..1, reuse after 1s", "dated {n}, per day in UTC"] {
            assert!(text.parse::<Kind>().is_err(), "{text}");
        }
    }
}
