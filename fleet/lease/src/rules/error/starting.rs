//! Why a lease could not be started.

use core::time::Duration;
use std::io;

use idgen_core::generator::BuildError;
use idgen_core::layout::{LayoutError, RangeError};
use idgen_core::{Name, UnixTime, WindowError};

use super::StoreError;

/// Why a lease could not be started.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LeaseError {
    /// The store refuses, or does not answer.
    #[error(transparent)]
    Store(Box<StoreError>),
    /// The generator's settings are invalid.
    #[error(transparent)]
    Build(Box<BuildError>),
    /// The layout has no such node id.
    #[error(transparent)]
    Node(#[from] RangeError),
    /// The layout has no such block of node ids.
    #[error(transparent)]
    Block(Box<LayoutError>),
    /// The window starts after the last tick that the layout can represent.
    #[error(transparent)]
    Window(#[from] WindowError),
    /// The scheme has no node ids to lease.
    #[error("{scheme} ids are unique because of their random bits; they need no lease")]
    NoLine {
        /// The scheme.
        scheme: Name,
    },
    /// The lease's interval, which is how far ahead it reserves ticks, is too long for the store.
    #[error(
        "an interval of {asked} is longer than the {allowed} that the store grants at once (its \
         longest window minus the drift); use a shorter interval, or give the store and all its \
         holders a longer window",
        asked = ticks(*.interval, *.tick), allowed = ticks(*.longest, *.tick)
    )]
    Interval {
        /// The interval, in ticks.
        interval: u64,
        /// The longest allowed interval, in ticks: the store's longest window minus the drift.
        longest: u64,
        /// Length of a tick, if the scheme keeps time.
        tick: Option<Duration>,
    },
    /// The drift, which is how far ids may run ahead of the clock, is too large for the store's
    /// longest window.
    #[error(
        "a drift of {drift:?} leaves too little of the longest window, {longest:?}: a window must \
         be at least twice as long as the drift, and at least two ticks longer; allow less drift \
         (max_drift, --max-drift), or give the store and all its holders a longer window \
         (longest_window)"
    )]
    Drift {
        /// How far ids may run ahead of the clock.
        drift: Duration,
        /// The store's longest window.
        longest: Duration,
    },
    /// The wait for the first id would be longer than the lease allows.
    #[error(
        "{what} may issue nothing before {begins}, which is {seconds} s from now: {why}",
        seconds = seconds(*.wait), why = why_early(*.recorded)
    )]
    Early {
        /// The node id, or the block.
        what: String,
        /// When the first window starts.
        begins: UnixTime,
        /// The time until then, by the clock.
        wait: Duration,
        /// The cause of the wait:
        ///
        /// - `true`: an earlier holder of the node id reserved the ticks up to `begins`.
        /// - `false`: the store is new. It delays its first ids, so that they cannot repeat the ids
        ///   of a deleted store that it may be replacing.
        recorded: bool,
    },
    /// The application's event callback forked the process while the lease was starting. The child
    /// gets this error, because the node id belongs to the parent.
    #[error(
        "the process was forked while its lease started, and the node id belongs to the parent; \
         start a new lease in this child"
    )]
    Forked,
    /// The generator was dropped while its background thread was looking for a new node id.
    #[error("the generator was dropped during the search for another node id")]
    Ended,
    /// The operating system could not start a thread.
    #[error(
        "the operating system could not start the thread that renews the lease: {0}; raise the \
         limit on threads (ulimit -u, or pids.max of the container)"
    )]
    Keeper(#[source] io::Error),
}

impl From<StoreError> for LeaseError {
    fn from(error: StoreError) -> Self {
        Self::Store(Box::new(error))
    }
}

impl From<BuildError> for LeaseError {
    fn from(error: BuildError) -> Self {
        Self::Build(Box::new(error))
    }
}

impl From<LayoutError> for LeaseError {
    fn from(error: LayoutError) -> Self {
        Self::Block(Box::new(error))
    }
}

/// Formats a time in seconds, rounded up to the next tenth.
fn seconds(time: Duration) -> String {
    format!("{:.1}", (time.as_secs_f64() * 10.0).ceil() / 10.0)
}

const fn why_early(recorded: bool) -> &'static str {
    if recorded {
        "an earlier process reserved ids up to that time, so the clock was set back or is not \
         advancing; correct the clock, wait, or use another node id that no other machine uses"
    } else {
        "ids of a new store begin one longest window after it was created, so that they cannot \
         repeat ids from a deleted store; wait, or correct the clock if it was set back or is not \
         advancing"
    }
}

/// Formats a number of ticks together with their duration.
fn ticks(count: u64, tick: Option<Duration>) -> String {
    let ticks = if count == 1 { "1 tick".into() } else { format!("{count} ticks") };
    let Some(tick) = tick else { return ticks };

    let tick_nanos = u64::try_from(tick.as_nanos()).unwrap_or(u64::MAX);
    let time = Duration::from_nanos(count.saturating_mul(tick_nanos));
    format!("{ticks} ({time:?})")
}
