//! Reasons why a generator has no id at the moment.

use core::fmt;

use crate::{ErrorKind, Name};

/// The reason why a generator cannot issue an id right now. All fields are in ticks.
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
    /// The generator has issued all ids of the current tick, and of the later ticks that the
    /// allowed drift lets it use.
    SequenceExhausted {
        /// The clock's tick.
        now: u64,
        /// Last tick in which ids were issued.
        last: u64,
        /// The tick at which ids will be available again.
        retry: u64,
    },
    /// The clock shows an earlier tick than before, and the difference exceeds the allowed drift.
    /// Or the clock is behind the generator's window, which another machine may have handed over.
    ClockRegressed {
        /// The clock's tick.
        now: u64,
        /// Latest tick that the clock has shown, or that it should have shown by the window's start.
        last: u64,
        /// The tick at which ids will be available again.
        retry: u64,
    },
    /// The window (the range of ticks granted to the generator) is used up, or none was granted.
    WindowEnded {
        /// The clock's tick.
        now: u64,
        /// The first tick after the window; 0 if there is no window.
        end: u64,
    },
    /// The last tick that the layout can represent is over or used up.
    LayoutEnded {
        /// The clock's tick.
        now: u64,
        /// The layout's last tick.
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
        f.write_str("; in Rust, call with_field(name, value) on Ids or AnyIds")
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
    /// A `Stall` does not know why a window ended. The [`GenerateError`](crate::GenerateError) from
    /// a waiting call does.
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
