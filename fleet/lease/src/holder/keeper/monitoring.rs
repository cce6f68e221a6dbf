//! The keeper's early warnings, and the state that a scrape reads.
//!
//! **Invariant:** a scrape takes no lock that is held during a request to the store.

use std::sync::atomic::Ordering;
use std::sync::{Arc, MutexGuard};
use std::time::Duration;

use idgen_core::clock::{Clock, SystemClock};
use idgen_core::generator::ErasedGenerator;

use crate::holder::state::{LeaseState, Observations, Period};
use crate::process::lock;
use crate::{ClockOffset, Event, LeaseProbe, LeaseReport, ReserveHealth};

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
        let lease = &period.lease;
        let is_voted = lease.beginning_change().is_some();
        let node = period.node().filter(|node| !node.is_abandoned());
        let error = self.health().error().cloned();
        let Observations { clock_offset, has_asked_for_reserve, .. } = *self.observations();

        let mut reserve = if has_asked_for_reserve { self.reserve_health() } else { None };
        if let Some(reserve) = &mut reserve {
            // The reserve also serves the first call after an idle period, which is not an outage.
            let is_reported = self.process.here().is_reserve_reported.load(Ordering::Relaxed);
            reserve.is_in_use &= is_reported || error.is_some();
        }

        Some(LeaseReport {
            namespace: lease.realm.namespace(),
            voted_scheme: is_voted.then(|| *lease.realm.scheme()),
            is_unsettled: is_voted && lease.check_settings().is_err(),
            is_new_child: self.uses_parents_generator() && error.is_none(),
            block: node.as_ref().and_then(|node| node.held()).map(|(block, _)| block),
            window_end: node.map_or(0, |node| node.end()),
            error,
            reserve,
            clock_offset_seconds: clock_offset
                .and_then(|offset| offset.recent_seconds(&SystemClock)),
        })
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
