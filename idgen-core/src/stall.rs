//! Reasons why a generator has no id at the moment.

use core::fmt;

use crate::{ErrorKind, Name};

/// The reason why a generator cannot issue an id right now. All fields are measured in ticks.
///
/// # Example
/// ```
/// use idgen_core::Stall;
///
/// let stall = Stall::ClockRegressed { now: 100, last: 103, retry: 102 };
/// assert_eq!(stall.retry_tick(), Some(102));
/// assert_eq!(
///     stall.to_string(),
///     "clock regressed or is behind by 3 ticks (now 100, last 103); retry at tick 102, \
///      and check that the time service slews the clock instead of stepping it",
/// );
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Stall {
    /// The generator has no ids left in the current tick, or in any later tick within the allowed
    /// drift.
    SequenceExhausted {
        /// The clock's current time, in ticks since the epoch.
        now: u64,
        /// The last tick for which ids were issued or skipped.
        last: u64,
        /// The tick at which ids will be available again.
        retry: u64,
    },
    /// The next id would exceed the allowed drift, because the clock went backwards or is behind
    /// the start of the generator's window. The latter can happen if another machine handed the
    /// window over.
    ClockRegressed {
        /// The clock's current time, in ticks since the epoch.
        now: u64,
        /// The tick that the clock is behind: the latest tick that it has reported, or the tick
        /// that it must reach for the window to start.
        last: u64,
        /// The tick at which ids will be available again.
        retry: u64,
    },
    /// The generator's window (the range of ticks granted to it) is expired, exhausted or revoked,
    /// or no window was granted.
    WindowEnded {
        /// The clock's current time, in ticks since the epoch.
        now: u64,
        /// The first tick after the window, or 0 if there is no window.
        end: u64,
    },
    /// The clock has passed the last tick that the layout can represent, or all ids of that tick
    /// have been issued.
    LayoutEnded {
        /// The clock's current time, in ticks since the epoch.
        now: u64,
        /// The last tick that the layout can represent.
        last: u64,
    },
    /// The scheme needs [a shard](crate::layout::Layout::shard_field) for each id, and the caller
    /// passed none.
    NoShard,
    /// The scheme has data fields, and the handle has no value for at least one of them.
    NoData,
}

/// What a call without a shard should do instead.
pub(crate) const MISSING_SHARD_ADVICE: &str =
    "each id needs the shard of its row; in Rust, call generate_for(shard) on Ids or AnyIds";

/// Says what a call without a value for this data field should do instead.
pub(crate) struct MissingDataAdvice(pub(crate) Option<Name>);

impl fmt::Display for MissingDataAdvice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(field) => write!(f, "each id needs a value for the field '{field}'")?,
            None => f.write_str("each id needs a value for each data field")?,
        }
        f.write_str(
            "; in Rust, call with_field(name, value) on Ids or AnyIds, or use \
             Kind::Computed for a checksum",
        )
    }
}

impl fmt::Display for Stall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::SequenceExhausted { now, last, retry } => write!(
                f,
                "sequence exhausted up to tick {last} (now {now}); retry at tick {retry}, or \
                 spread the load over more node ids, a block of them, or a layout with more \
                 sequence bits"
            ),
            Self::ClockRegressed { now, last, retry } => write!(
                f,
                "clock regressed or is behind by {} (now {now}, last {last}); retry at tick \
                 {retry}, and check that the time service slews the clock instead of stepping it",
                TickCount(last - now)
            ),
            Self::WindowEnded { now, end } => NoWindow { now: *now, end: *end }.fmt(f),
            Self::LayoutEnded { now, last } => write!(
                f,
                "tick {last} was the layout's last (now {now}); migrate to wider ids, or to a \
                 layout from `idgen plan --successor-of`"
            ),
            Self::NoShard => f.write_str(MISSING_SHARD_ADVICE),
            Self::NoData => MissingDataAdvice(None).fmt(f),
        }
    }
}

impl core::error::Error for Stall {}

/// Formats a number of ticks as "1 tick" or "3 ticks".
pub(crate) struct TickCount(pub(crate) u64);

impl fmt::Display for TickCount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.0, if self.0 == 1 { "tick" } else { "ticks" })
    }
}

/// Formats the message of `Stall::WindowEnded`, which differs for a window that is used up and for
/// a missing window.
struct NoWindow {
    now: u64,
    end: u64,
}

impl fmt::Display for NoWindow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { now, end } = *self;
        if end > 0 {
            return write!(
                f,
                "the window of this node ended at tick {end} (now {now}); grant the next one"
            );
        }
        f.write_str(
            "this generator has no window, because none was granted, it was revoked, or the \
             process is a forked child or a restored snapshot; grant it a new one, or lease the \
             node id",
        )
    }
}

impl Stall {
    /// Returns the kind of error, which tells the caller whether a retry can help.
    ///
    /// A `Stall` does not record why a window ended. For that, use the
    /// [`GenerateError`](crate::GenerateError) from a blocking call.
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        match self {
            Self::LayoutEnded { .. } => ErrorKind::Refused,
            Self::NoShard | Self::NoData => ErrorKind::Invalid,
            _ => ErrorKind::Unavailable,
        }
    }

    /// Returns the tick at which another attempt can succeed, or `None` if waiting alone does not
    /// help.
    #[must_use]
    pub const fn retry_tick(&self) -> Option<u64> {
        match *self {
            Self::SequenceExhausted { retry, .. } | Self::ClockRegressed { retry, .. } => {
                Some(retry)
            }
            Self::WindowEnded { .. } | Self::LayoutEnded { .. } | Self::NoShard | Self::NoData => {
                None
            }
        }
    }
}
