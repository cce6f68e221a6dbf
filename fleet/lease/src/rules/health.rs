//! The health and the events of a lease, for logs and monitoring.

use core::time::Duration;
use std::fmt;
use std::sync::{Arc, Weak};

use idgen_core::clock::Gap;
use idgen_core::{Name, Scheme, UnixTime};

use crate::{Block, StoreError};

/// The state of a lease.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub enum Health {
    /// Windows are renewed well before they end, or the lease is [idle](crate::Idle) and needs
    /// none.
    #[default]
    Good,
    /// The last renewal failed, and the keeper thread retries. The generator issues ids until its
    /// current window ends, and then from its [reserve](ReserveHealth) if it has one.
    Degraded {
        /// Why the renewal failed.
        error: Arc<StoreError>,
        /// The first tick after the current window.
        end: u64,
    },
    /// This process has no node id, and the keeper thread keeps trying to get one. This happens in
    /// a forked child until it has its own node id, and in a process that lost its node id while no
    /// other is free.
    Homeless {
        /// Why the process has no node id.
        error: Arc<StoreError>,
    },
    /// Ids go on and are unique, but their time is more than 5 s from wall time. Only `Ids` and
    /// `AnyIds` report this, because a lease can have any clock.
    WrongTime {
        /// How far wall time is from the time in ids.
        gap: Gap,
    },
}

impl Health {
    /// Whether nothing needs attention.
    #[must_use]
    pub const fn is_good(&self) -> bool {
        matches!(self, Self::Good)
    }

    /// What is wrong with the store, if anything is.
    #[must_use]
    pub fn error(&self) -> Option<&Arc<StoreError>> {
        match self {
            Self::Good | Self::WrongTime { .. } => None,
            Self::Degraded { error, .. } | Self::Homeless { error } => Some(error),
        }
    }
}

/// A human-readable description.
///
/// ```
/// assert_eq!(idgen_lease::Health::Good.to_string(), "windows are renewed");
/// ```
impl fmt::Display for Health {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Good => f.write_str("windows are renewed"),
            Self::Degraded { error, end } => {
                write!(f, "windows are not renewed, and ids stop at tick {end}: {error}")
            }
            Self::WrongTime { gap } => {
                let side = if gap.seconds() > 0.0 { "behind" } else { "ahead of" };
                let seconds = gap.seconds().abs();
                write!(f, "the time in ids is {seconds:.0} s {side} wall time; check the clock")
            }
            Self::Homeless { error } => write!(f, "this process has no node id: {error}"),
        }
    }
}

/// The state of a lease's [reserve](crate::fleet::Reserve).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ReserveHealth {
    /// The outage that the reserve is meant for.
    pub outage: Duration,
    /// The node ids of the reserve; `None` if the process has no usable window there.
    pub block: Option<Block>,
    /// How long ids can go on from now without the store.
    pub left: Duration,
    /// Whether ids come from the reserve at the moment.
    pub is_in_use: bool,
    /// Why the reserve was not extended the last time, such as that no node id was free.
    pub error: Option<Arc<StoreError>>,
}

impl fmt::Display for ReserveHealth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let left = self.left.as_secs();
        match self.block {
            Some(block) if self.is_in_use => {
                write!(f, "ids come from the reserve, {block}, for up to {left} s")?
            }
            Some(block) => write!(f, "the reserve, {block}, would last {left} s")?,
            None if self.error.is_some() => f.write_str("this process has no reserve")?,
            None => f.write_str("this process has no reserve at the moment")?,
        }

        if let Some(error) = &self.error {
            write!(f, "; {error}")?;
        }
        Ok(())
    }
}

/// Reads the state of a lease for the metrics, without asking the store or acquiring a node id.
pub trait LeaseProbe: Send + Sync {
    /// Returns the present state, or `None` if the lease is closed.
    fn report(&self) -> Option<LeaseReport>;
}

/// What a [`LeaseProbe`] reads.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct LeaseReport {
    /// The namespace of the configuration that is in force.
    pub namespace: Name,
    /// The scheme, if a vote has begun that configuration.
    pub voted_scheme: Option<Scheme>,
    /// Whether the process's own settings do not name that configuration.
    pub is_unsettled: bool,
    /// Whether this is a forked child that has neither acquired a node id nor failed to.
    pub is_new_child: bool,
    /// The node ids that the process holds.
    pub block: Option<Block>,
    /// The first tick after their window, or 0.
    pub window_end: u64,
    /// Why renewals fail.
    pub error: Option<Arc<StoreError>>,
    /// The reserve, once the lease has asked for one.
    pub reserve: Option<ReserveHealth>,
    /// How far the system clock was ahead of the store's in a recent answer.
    pub clock_offset_seconds: Option<f64>,
}

/// An event that a lease reports to its `Watch` callback.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Event {
    /// The process took a block of node ids.
    Acquired {
        /// The block.
        block: Block,
        /// A number that grows each time the block is taken.
        term: u64,
    },
    /// The store granted a window.
    Granted {
        /// First tick.
        start: u64,
        /// The first tick after the window.
        end: u64,
    },
    /// A renewal failed. Further failures are not reported until a renewal has succeeded.
    Failed {
        /// Why.
        error: Arc<StoreError>,
    },
    /// Renewals work again, or ids no longer come from the reserve.
    Recovered,
    /// The process lost its node id, and looks for another.
    Lost {
        /// How it was lost.
        error: Arc<StoreError>,
    },
    /// The process forked, and this child looks for a node id of its own.
    Forked,
    /// The record of the node id is older than a day. The machine was off, or its clock is wrong.
    OldRecord {
        /// The block of the record.
        block: Block,
        /// When it was written.
        written: UnixTime,
    },
    /// A record could not be read. If a second folder has a readable copy, the store uses that
    /// copy. Otherwise the process takes another node id.
    Damaged {
        /// Why it cannot be read.
        error: Arc<StoreError>,
    },
    /// The store has no records. It may be new, or it may have lost the records of windows that are
    /// still in use. To be safe, the first ids are delayed until any such window has ended.
    NewStore {
        /// The time of the first ids; `None` if ids contain no time.
        begins: Option<UnixTime>,
    },
    /// The system's clock is far behind the time that an earlier holder of the node id had reached.
    /// The generator does not wait for the clock to catch up, but continues from that holder's
    /// time. The time in new ids is then ahead of the system's clock.
    ClockBehind {
        /// How far it is behind, in seconds.
        seconds: f64,
    },
    /// The first id has to wait for the clock.
    Waiting {
        /// The expected wait, in seconds. The real wait is longer if the clock is running slow to
        /// correct itself.
        seconds: f64,
    },
    /// The process gave back the ticks that it did not use.
    Released {
        /// The block that it held.
        block: Block,
    },
    /// The process may be a restored snapshot, so it has dropped its window. A jump of wall time
    /// looks the same.
    Restored,
    /// The usual window has ended, and ids now come from the reserve. A rest is not reported.
    OnReserve {
        /// The node ids of the reserve.
        block: Block,
    },
    /// The lease has tried to extend its reserve, or has given it up.
    Reserve {
        /// Its state afterwards; `None` if the store has ended the reserve.
        health: Option<ReserveHealth>,
    },
    /// The process has voted on a [change of configuration](crate::change).
    Voted {
        /// The number of the proposed configuration.
        number: u32,
        /// Whether the process can follow.
        is_yes: bool,
        /// Why.
        reason: String,
    },
    /// The process has started in a configuration other than the first, or has changed to one. The
    /// ticks of later events are those of this scheme.
    Configured {
        /// The number of the configuration.
        number: u32,
        /// The namespace that has its node ids.
        namespace: Name,
        /// The scheme of the ids.
        scheme: Box<Scheme>,
        /// What the process's own settings lack, if they do not name this configuration yet. The
        /// fleet then depends on the store's record of the change.
        unsettled: Option<String>,
    },
    /// The system clock is more than 2 s from the clock of a remote store. This is not reported again
    /// until the clocks have agreed.
    StoreClockDiffers {
        /// How far the system clock is ahead, in seconds. It is negative if the clock is behind.
        seconds: f64,
    },
}

/// Receives the events of a lease. It may be called on the caller's thread, or on the background
/// threads that start, keep and release the lease.
///
/// These threads block signals. For [`Event::Lost`] and [`Event::Failed`], they use the signal mask of
/// the thread that started the lease, so the watch can stop the program with `raise(SIGTERM)`.
pub trait Watch: Send + Sync {
    /// Handles one event.
    fn event(&self, event: &Event);

    /// Whether the program shows [`Event::Waiting`] in its own way. Otherwise the lease writes a long
    /// wait to standard error.
    #[doc(hidden)]
    fn shows_waits(&self) -> bool {
        true
    }

    /// Receives the probe of the lease, once the lease has started.
    #[doc(hidden)]
    fn attach(&self, probe: Weak<dyn LeaseProbe>) {
        let _ = probe;
    }

    /// Whether the watch may raise a signal or start a process. Otherwise signals stay blocked.
    #[doc(hidden)]
    fn may_use_signals(&self) -> bool {
        true
    }
}

impl<F: Fn(&Event) + Send + Sync> Watch for F {
    fn event(&self, event: &Event) {
        self(event);
    }
}
