//! Tracks the state of a generator's lease for its meter.
//!
//! A scrape normally reads the lease through its *probe*, a weak reference that reports the lease's
//! current state. There is no probe yet while the lease is starting, and none at all if the program
//! forwards events from its own `Watch`. The meter then reconstructs the state from events.

use core::time::Duration;
use std::sync::{Arc, Weak};

use idgen_core::{Name, Scheme};
use idgen_lease::{Block, Event, LeaseProbe, LeaseReport, ReserveHealth, StoreError};

use crate::clock::SampledClock;

/// The state of a lease.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct LeaseSnapshot {
    /// The node ids that the lease holds.
    pub block: Option<Block>,
    /// How long ids can still be issued if the lease is not renewed again. `None` if the ids
    /// contain no time.
    pub time_left: Option<Duration>,
    /// Why renewals fail. `None` while they succeed.
    pub error: Option<Arc<StoreError>>,
    /// The reserve, once the lease has asked for one.
    pub reserve: Option<ReserveHealth>,
    /// A lower bound on how far the system clock is ahead of the store's clock. `None` unless a
    /// remote store has answered within the last minute.
    pub store_clock_offset_seconds: Option<f64>,
}

/// The facts about a lease that also hold in a forked child.
#[derive(Clone, Debug, Default)]
pub(crate) struct LeaseSetup {
    pub(crate) probe: Option<Weak<dyn LeaseProbe>>,
    /// The namespace of the lease, if the meter has another name.
    pub(crate) namespace: Option<Name>,
    /// The scheme after a change of configuration.
    pub(crate) voted_scheme: Option<Box<Scheme>>,
    /// Whether the process's own settings still lack that change.
    pub(crate) is_unsettled: bool,
}

impl LeaseSetup {
    /// Reads the lease. Returns `None` if there is no probe, or the lease is closed.
    pub(crate) fn report(&self) -> Option<LeaseReport> {
        self.probe.as_ref()?.upgrade()?.report()
    }
}

/// The state of a lease in one process.
#[derive(Clone, Debug, Default)]
pub(crate) struct LeaseView {
    lease: Option<LeaseSnapshot>,
    /// The first tick after the lease's window.
    window_end: u64,
    /// The monotonic time at which the lease last reported its reserve.
    reserve_at: Duration,
}

impl LeaseView {
    pub(crate) fn of_report(report: LeaseReport, now: Duration) -> Self {
        let lease = LeaseSnapshot {
            block: report.block,
            time_left: None,
            error: report.error,
            reserve: report.reserve,
            store_clock_offset_seconds: report.clock_offset_seconds,
        };
        let lease = if report.is_new_child { None } else { Some(lease) };
        Self { lease, window_end: report.window_end, reserve_at: now }
    }

    /// Applies an event that happened at the monotonic time `now`.
    pub(crate) fn apply(&mut self, event: &Event, now: Duration) {
        let lease = self.lease.get_or_insert_default();
        match event {
            Event::Acquired { block, .. } => lease.block = Some(*block),
            Event::Granted { end, .. } => {
                self.window_end = *end;
                lease.error = None;
                lease.reserve.iter_mut().for_each(|reserve| reserve.is_in_use = false);
            }
            Event::OnReserve { .. } => {
                lease.reserve.iter_mut().for_each(|reserve| reserve.is_in_use = true);
            }
            Event::Reserve { health } => {
                lease.reserve = health.clone();
                self.reserve_at = now;
            }
            Event::Configured { .. } => lease.reserve = None,
            Event::Recovered => lease.error = None,
            Event::Failed { error } => lease.error = Some(Arc::clone(error)),
            Event::Lost { error } => {
                self.window_end = 0;
                lease.block = None;
                lease.error = Some(Arc::clone(error));
            }
            Event::Released { block } if lease.block == Some(*block) => *self = Self::default(),
            _ => {}
        }
    }

    pub(crate) fn snapshot(self, scheme: &Scheme, clock: &SampledClock) -> Option<LeaseSnapshot> {
        let mut lease = self.lease?;
        lease.time_left = scheme.timebase.map(|base| {
            let nanos = (base.time_of(self.window_end).as_nanos() - clock.wall().as_nanos()).max(0);
            Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX))
        });

        if let Some(reserve) = &mut lease.reserve {
            let age = clock.monotonic().saturating_sub(self.reserve_at);
            reserve.left = reserve.left.saturating_sub(age);
            reserve.is_in_use &= !reserve.left.is_zero();
        }
        Some(lease)
    }
}
