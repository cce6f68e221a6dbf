//! The error for an id that a logical clock rejects.

use core::fmt;

use idgen_core::{ErrorKind, Name, WindowError};

/// An error returned when a logical clock rejects a remote id. The clock is unchanged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ObserveError {
    /// The remote id's timestamp is ahead of the local clock by more than the allowed drift.
    Ahead {
        /// The remote id's timestamp, in ticks.
        remote: u64,
        /// The local clock's current time, in ticks.
        now: u64,
        /// The maximum number of ticks by which a remote id may be ahead of the local clock.
        max_drift: u64,
    },
    /// The remote id's counter is too far ahead of this Lamport clock. Accepting jumps of that size
    /// would soon exhaust the clock's counter.
    Leap {
        /// The counter value of the remote id.
        remote: u64,
        /// This clock's next counter value.
        next: u64,
        /// The maximum amount by which a remote id may advance the counter.
        max_leap: u64,
    },
    /// The remote id is beyond the last position that the layout allows a generator to issue.
    PastEnd(WindowError),
    /// The remote id's counter is ahead of the store's clock, and the store has not granted that
    /// value to any node.
    NotGranted {
        /// The counter value of the remote id.
        remote: u64,
        /// The lowest counter value that is currently rejected.
        limit: u64,
    },
    /// The remote id's counter is ahead of the store's clock, and the store could not confirm that
    /// it has granted that counter value.
    Unchecked {
        /// The counter value of the remote id.
        remote: u64,
        /// A short explanation of why the store could not confirm it.
        why: &'static str,
    },
    /// The handle's scheme is not a logical clock.
    NoClock {
        /// The name of the handle's scheme.
        scheme: Name,
    },
    /// The remote id belongs to a different scheme than the handle.
    OtherScheme {
        /// The name of the remote id's scheme.
        remote: Name,
        /// The name of the handle's scheme.
        scheme: Name,
    },
}

impl ObserveError {
    /// Returns the kind of error, which tells the caller whether a retry can help.
    ///
    /// | cause | kind |
    /// |---|---|
    /// | the store is unreachable | `Unavailable` |
    /// | the id is too far ahead, so it is corrupt or a machine's clock is wrong | `Refused` |
    /// | the id or the handle has the wrong scheme | `Invalid` |
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        match self {
            Self::Unchecked { .. } => ErrorKind::Unavailable,
            Self::Ahead { .. } | Self::Leap { .. } | Self::PastEnd(_) | Self::NotGranted { .. } => {
                ErrorKind::Refused
            }
            Self::NoClock { .. } | Self::OtherScheme { .. } => ErrorKind::Invalid,
        }
    }
}

impl fmt::Display for ObserveError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ahead { remote, now, max_drift } => write!(
                f,
                "the observed tick {remote} is {} ticks ahead of this clock (now {now}), but the \
                 limit is {max_drift} ticks (an hlc tick is 1 ms); check the time service on both \
                 machines, or increase max_drift",
                remote - now
            ),
            Self::Leap { remote, next, max_leap } => write!(
                f,
                "the observed counter {remote} is {} ahead of this clock (next {next}), but the \
                 limit is {max_leap}; if the counter is correct, grant the clock a window that \
                 starts there",
                remote - next
            ),
            Self::PastEnd(error) => error.fmt(f),
            Self::NotGranted { remote, limit } => write!(
                f,
                "the observed counter {remote} is ahead of the store's clock, and no node id was \
                 granted it (counters end before {limit}); drop the message if it is corrupt, or \
                 configure its sender with the same store and namespace"
            ),
            Self::Unchecked { remote, why } => write!(
                f,
                "the observed counter {remote} is ahead of the store's clock, and the store could \
                 not confirm it: {why}"
            ),
            Self::NoClock { scheme } => write!(
                f,
                "the {scheme} scheme has no logical clock; use lamport or hlc, or a leased layout \
                 with only a tick, a sequence and a node id, in that order"
            ),
            Self::OtherScheme { remote, scheme } => write!(
                f,
                "a {scheme} clock cannot observe a {remote} id; use the same scheme in both \
                 processes"
            ),
        }
    }
}

impl core::error::Error for ObserveError {}

impl From<WindowError> for ObserveError {
    fn from(error: WindowError) -> Self {
        Self::PastEnd(error)
    }
}
