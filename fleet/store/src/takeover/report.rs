//! The result of inspecting or stopping another system's counters.

use idgen_range::{MAX_NUMBER, Stride};

use crate::client::Fault;

/// Describes the system that is being taken over (the *source*): its counters, and the effect of
/// stopping them.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Report {
    /// The counters. Most sources have one, but Meituan's Leaf service has one for each tag.
    pub counters: Vec<Counter>,
    /// Whether an earlier takeover had already stopped the source. If so, the sequence that
    /// replaced it may already have issued [`Counter::next`] and later numbers.
    pub was_stopped: bool,
    /// The state of the stopped source, as a sentence for the operator.
    pub effect: String,
    /// What the operator should know before the source is stopped: that row security may hide
    /// counters.
    pub warnings: Vec<String>,
}

/// Another system's counter, with the values that a sequence needs to continue it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Counter {
    /// The name, key or tag in the source.
    pub name: String,
    /// The number at which the new sequence should start. Once stopped, the old counter issues
    /// neither this number nor any later one.
    pub next: u64,
    /// The step and offset of the counter's numbers. For example, a counter with a step of 2 issues
    /// only odd or only even numbers.
    pub stride: Stride,
    /// The greatest number that the counter allowed before it was stopped.
    pub limit: u64,
}

impl Counter {
    /// The counter that continues after `last` in steps of `step`, without a limit of its own.
    pub(super) fn after(name: &str, last: i128, step: u64) -> Result<Self, Fault> {
        let Ok(next @ ..=MAX_NUMBER) = u64::try_from(last + i128::from(step)) else {
            let why = format!(
                "'{name}' ends at {last}, and the next number would be outside the range 0 to \
                 {MAX_NUMBER}"
            );
            return Err(why.into());
        };

        // A stride's offset is in `1..=step`. `Stride::new` refuses a step of 0.
        let offset = match next.checked_rem(step) {
            Some(0) | None => step,
            Some(remainder) => remainder,
        };
        Ok(Self { name: name.into(), next, stride: Stride::new(offset, step)?, limit: MAX_NUMBER })
    }
}

/// Whether to only read the old counter, or to stop it too.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    Inspect,
    Stop,
}

/// What to do, with the operator's declarations.
#[derive(Clone)]
pub(super) struct Task {
    pub(super) mode: Mode,
    /// See [`Source::on_primary`](super::Source::on_primary).
    pub(super) is_declared_primary: bool,
    /// See [`Source::feeding`](super::Source::feeding).
    pub(super) columns: Vec<String>,
    /// See [`Source::above`](super::Source::above).
    pub(super) greatest: Option<u64>,
}
