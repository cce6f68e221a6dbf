//! What a process knows about a sequence.

use core::fmt;
use core::time::Duration;

use idgen_core::UnixTime;

use crate::calendar::POSITIONS_PER_DATE;
use crate::error::Error;
use crate::kind::Kind;
use crate::record::{Examined, Record};
use crate::stride::Stride;

/// A sequence's record as it was last read, and this process's use of the sequence.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Status {
    /// The sequence's name. If a listing finds an unreadable record, this is the record's key in
    /// the store.
    pub name: String,
    /// Whether the sequence can issue numbers.
    pub state: State,
    /// Why the state is stopped or unavailable.
    pub error: Option<Error>,
    /// The first number that no process has reserved; 0 if the record cannot be read. If the number
    /// [is stale](Self::is_stale), greater numbers may have been issued.
    pub next: u64,
    /// The greatest number that the sequence may issue; 0 if the record cannot be read.
    pub limit: u64,
    /// The subset of numbers that this store issues.
    pub stride: Stride,
    /// How many numbers are left in the store and in this process together. For a cycle or a dated
    /// sequence, these are the numbers of the present lap or period.
    pub remaining: u64,
    /// How many numbers this process can issue without the store.
    pub buffered: u64,
    /// How many numbers this process has issued.
    pub issued: u64,
    /// How many numbers this process reserves at a time; 0 before the first range.
    pub range_size: u64,
    /// How many numbers per second this process has issued recently.
    pub rate: f64,
    /// How long the remaining numbers last at `rate`; `None` if the rate is 0, or the kind reuses
    /// numbers.
    pub runway: Option<Duration>,
    /// How the sequence counts; plain if the record cannot be read.
    pub kind: Kind,
    /// The period to which `next` of a dated sequence belongs, such as `2026-12-31` or `2026-12`.
    /// It advances with the first request of a later period.
    pub period: Option<String>,
    /// The store's time before which a cycle does not issue `next`. It may be in the past.
    pub free_at: Option<UnixTime>,
}

impl Status {
    /// The status of a sequence for which this process has no buffer.
    pub(crate) fn unbuffered(examined: Examined) -> Self {
        Self::new(&examined.record, 0, examined.refusal)
    }

    pub(crate) fn new(record: &Record, buffered: u64, error: Option<Error>) -> Self {
        let remaining = record.remaining().saturating_add(buffered);
        let state = match error {
            Some(Error::Unavailable(_)) => State::Unavailable,
            Some(_) => State::Stopped,
            None if remaining == 0 && !record.kind.reuses_numbers() => State::Exhausted,
            None => State::Ready,
        };

        let period = match record.kind {
            Kind::Dated { period, .. } => {
                Some(period.parts(record.next / POSITIONS_PER_DATE).join("-"))
            }
            _ => None,
        };
        let recorded_free_at = if state == State::Stopped { None } else { next_free_at(record) };

        Self {
            state,
            next: record.next_number(),
            limit: record.limit,
            stride: record.stride(),
            remaining,
            buffered,
            kind: record.kind.clone(),
            period,
            // An idgen server reports the time itself.
            free_at: recorded_free_at.or(record.server_report.free_at),
            ..Self::without_record(&record.name, error)
        }
    }

    pub(crate) fn without_record(name: &str, error: Option<Error>) -> Self {
        Self {
            name: name.into(),
            state: State::Stopped,
            error,
            next: 0,
            limit: 0,
            stride: Stride::ALL,
            remaining: 0,
            buffered: 0,
            issued: 0,
            range_size: 0,
            rate: 0.0,
            runway: None,
            kind: Kind::Plain,
            period: None,
            free_at: None,
        }
    }

    /// Whether `next` and `remaining` may be out of date, because the store may have lost writes or
    /// the sequence has moved. It is then not safe to continue at `next`.
    #[must_use]
    pub const fn is_stale(&self) -> bool {
        matches!(self.error, Some(Error::Stopped { .. } | Error::Moved))
    }

    /// How long the buffered numbers last at `rate` if the store fails; `None` if the rate is 0.
    #[must_use]
    pub fn buffer_lasts(&self) -> Option<Duration> {
        lasts(self.buffered, self.rate)
    }
}

/// Whether a sequence can issue numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum State {
    /// The sequence issues numbers.
    Ready,
    /// The last request to the store failed. Buffered numbers are still issued.
    Unavailable,
    /// The sequence reserves no numbers until an operator intervenes.
    Stopped,
    /// The sequence has reached its limit. A cycle or a dated sequence has this state only in a
    /// process that got [`Error::NoneFree`] for a single number, and only until one is free.
    Exhausted,
}

impl State {
    /// The state's name, in lower case.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Ready => "ready",
            Self::Unavailable => "unavailable",
            Self::Stopped => "stopped",
            Self::Exhausted => "exhausted",
        }
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// Returns how long this many numbers last at `rate` numbers per second.
pub(crate) fn lasts(numbers: u64, rate: f64) -> Option<Duration> {
    if rate > 0.0 {
        // The conversion fails only if the time is too long for a `Duration`.
        Some(Duration::try_from_secs_f64(numbers as f64 / rate).unwrap_or(Duration::MAX))
    } else {
        None
    }
}

/// When the next number of a cycle is free. Returns `None` if it needs no wait.
fn next_free_at(record: &Record) -> Option<UnixTime> {
    let cycle = record.kind.as_cycle()?;
    let next_only = record.next..record.next.saturating_add(1);
    match cycle.free_at(next_only, record.first, &record.granted) {
        0 => None,
        seconds => Some(UnixTime::from_nanos(i128::from(seconds) * 1_000_000_000)),
    }
}
