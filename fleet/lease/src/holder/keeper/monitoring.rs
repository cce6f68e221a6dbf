//! The keeper's early warnings, and the report of a lease that a metrics scrape reads.
//!
//! The *keeper* is the thread that renews a lease. It warns of two things that do no harm yet: a
//! clock that differs from the store's, and a missing *reserve*, the second node id with which a
//! process outlasts an outage of the store. A [`Period`] is the part of a lease's life between two
//! changes that the fleet has voted for.
//!
//! **Invariant:** a scrape takes no lock that is held during a request to the store.

use std::sync::atomic::Ordering;
use std::sync::{Arc, MutexGuard};
use std::time::Duration;

use idgen_core::clock::{Clock, SystemClock};
use idgen_core::generator::ErasedGenerator;

use crate::holder::state::{LeaseState, Observations, Period};
use crate::process::lock;
use crate::{Block, ClockOffset, Event, Lease, LeaseProbe, LeaseReport, ReserveHealth};

/// How long a process may lack its reserve without a warning. A new reserve takes a while to open.
const RESERVE_GRACE: Duration = Duration::from_secs(20);

impl<G: ErasedGenerator + 'static> LeaseState<G> {
    pub(super) fn start_monitoring(self: &Arc<Self>, period: &Period) {
        self.observe_store_clock(period);
        if let Some(watch) = &period.lease.watch {
            watch.attach(Arc::<Self>::downgrade(self));
        }
    }

    /// Notes the clock offset in the store's last answer, and reports it if it has become too large.
    pub(super) fn observe_store_clock(&self, period: &Period) {
        let offset = period.node().and_then(|node| lock(&node.hold).as_ref()?.clock_offset());
        let Some(ClockOffset { seconds, .. }) = offset else { return };

        let mut observations = self.observations();
        observations.clock_offset = offset;

        // The two thresholds differ, so that a clock near the limit does not fill the log.
        if seconds.abs() < ClockOffset::TOLERANCE / 2.0 {
            observations.is_clock_reported = false;
        } else if seconds.abs() > ClockOffset::TOLERANCE && !observations.is_clock_reported {
            observations.is_clock_reported = true;
            drop(observations);
            period.lease.report(&Event::StoreClockDiffers { seconds });
        }
    }

    /// Notes the result of a request for the reserve, and warns if the process stays without one.
    pub(super) fn observe_reserve(&self, health: Option<&ReserveHealth>) {
        let mut observations = self.observations();
        observations.has_asked_for_reserve = health.is_some();

        let is_missing = health.is_some_and(|health| health.block.is_none());
        if !observations.take_reserve_warning(is_missing, SystemClock.monotonic()) {
            return;
        }
        drop(observations);

        #[cfg(feature = "tracing")]
        if let Some(health) = health {
            crate::holder::trace::missing_reserve(&self.lease().realm, health);
        }
    }

    /// Returns the state of the reserve, which counts as in use only during an outage.
    fn reserve_report(&self, is_failing: bool) -> Option<ReserveHealth> {
        let mut reserve = self.reserve_health()?;

        // The reserve also serves the first call after an idle period, which is not an outage.
        let was_outage_reported = self.process.here().is_reserve_reported.load(Ordering::Relaxed);
        reserve.is_in_use &= was_outage_reported || is_failing;
        Some(reserve)
    }

    fn observations(&self) -> MutexGuard<'_, Observations> {
        lock(&self.process.here().observations)
    }
}

impl<G: ErasedGenerator + 'static> LeaseProbe for LeaseState<G> {
    fn report(&self) -> Option<LeaseReport> {
        if self.has_ended() {
            return None;
        }

        let period = self.current_period();
        let vote = VoteState::of(&period.lease);
        let held = Held::in_period(period);
        let error = self.health().error().cloned();
        let is_failing = error.is_some();
        let Observations { clock_offset, has_asked_for_reserve, .. } = *self.observations();

        // A forked child takes a node id only when it needs one. Until then, it is healthy without.
        let is_new_child = self.uses_parents_generator() && !is_failing;
        let reserve = if has_asked_for_reserve { self.reserve_report(is_failing) } else { None };

        Some(LeaseReport {
            namespace: period.lease.realm.namespace(),
            voted_scheme: match vote {
                VoteState::NoVote => None,
                VoteState::Settled | VoteState::Unsettled => Some(*period.lease.realm.scheme()),
            },
            is_unsettled: vote == VoteState::Unsettled,
            is_new_child,
            block: held.block,
            window_end: held.window_end,
            error,
            reserve,
            clock_offset_seconds: clock_offset
                .and_then(|offset| offset.recent_seconds(&SystemClock)),
        })
    }
}

/// Where the layout, the range of node ids and the window length of a running lease come from.
#[derive(Clone, Copy, PartialEq, Eq)]
enum VoteState {
    /// From the process's own settings. The fleet has not voted for a change.
    NoVote,
    /// From a vote of the fleet, and the process's own settings say the same.
    Settled,
    /// From a vote alone. If the store forgot the vote, the process would restart with old settings.
    Unsettled,
}

impl VoteState {
    fn of(lease: &Lease) -> Self {
        if lease.beginning_change().is_none() {
            Self::NoVote
        } else if lease.check_settings().is_ok() {
            Self::Settled
        } else {
            Self::Unsettled
        }
    }
}

/// The node ids that the process holds, and how long it may use them.
struct Held {
    block: Option<Block>,
    /// The first tick after the window, or 0 without one.
    window_end: u64,
}

impl Held {
    fn in_period(period: &Period) -> Self {
        match period.node() {
            Some(node) if !node.is_abandoned() => {
                Self { block: node.held().map(|(block, _)| block), window_end: node.end() }
            }
            // The process has not taken a node id yet, or has given it up.
            _ => Self { block: None, window_end: 0 },
        }
    }
}

impl Observations {
    /// Notes whether the reserve is missing at the monotonic time `now`. Returns `true` once each time
    /// that it stays missing for [`RESERVE_GRACE`].
    fn take_reserve_warning(&mut self, is_missing: bool, now: Duration) -> bool {
        if !is_missing {
            self.reserve_missing_since = None;
            self.is_missing_reserve_reported = false;
            return false;
        }

        let since = *self.reserve_missing_since.get_or_insert(now);
        if now.saturating_sub(since) < RESERVE_GRACE || self.is_missing_reserve_reported {
            return false;
        }
        self.is_missing_reserve_reported = true;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_reserve_is_reported_once_after_20_seconds() {
        let mut observations = Observations::default();
        let mut warned_at = Vec::new();

        for second in 100..200 {
            let is_missing = second != 150;
            if observations.take_reserve_warning(is_missing, Duration::from_secs(second)) {
                warned_at.push(second);
            }
        }
        assert_eq!(warned_at, [120, 171]);
    }
}
