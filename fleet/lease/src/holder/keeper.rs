//! The keeper: a background thread that renews a lease's window before it is used up, and takes
//! another node id when one is lost.
//!
//! A *window* is the range of ticks in which the generator may issue ids, and a *line* is the
//! generator's counter. A window is *dropped* if the process may be a restored snapshot, because
//! another copy of the process may be using it. An idle lease *rests*: it keeps its node id, but
//! renews no window. The *reserve* is a second node id for outages of the store.
//!
//! A [`Period`] is the lease's state in one configuration of the fleet. There is usually just one.

mod monitoring;
mod successor;

use core::time::Duration;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, TryLockError};
use std::thread;

use idgen_core::clock::{Clock, SystemClock};
use idgen_core::generator::ErasedGenerator;
use idgen_core::{UnixTime, Windowed};
use idgen_fork::Thread;

use super::generators::{Generators, MANY_GENERATORS, Make, cause};
use super::node::{LeasedNode, NodeRequest};
use super::reserve::FirstAttempt;
use super::rest::Phase;
use super::state::{LeaseState, Period};
use crate::process::lock;
use crate::{Event, Health, Lease, LeaseError, ReserveHealth, StoreError};

/// The shortest and the longest time between two checks while the keeper has something to watch. A
/// generator that runs out of ids wakes the keeper early.
const MIN_POLL: Duration = Duration::from_millis(1);
const MAX_POLL: Duration = Duration::from_millis(50);

/// If the keeper oversleeps by more than this, the process was frozen.
const MIN_FREEZE: Duration = Duration::from_secs(1);

impl<G: ErasedGenerator + 'static> LeaseState<G> {
    /// Starts the lease, in the configuration that is in force. Another thread can cancel the start
    /// by setting `is_cancelled`.
    pub(crate) fn begin(
        lease: Lease,
        make: Make<G>,
        is_cancelled: &AtomicBool,
    ) -> Result<Arc<Self>, LeaseError> {
        let generators = Generators::new(make);
        let (lease, node) = LeasedNode::begin(lease, &generators, is_cancelled)?;

        let state = Self::new(lease, generators);
        state.install(state.current_period(), node);
        state.start_monitoring(state.advance_period());

        if state.lease().has_keeper {
            state.start_keeper().map_err(LeaseError::Keeper)?;
        }
        Ok(state)
    }

    /// Runs one round of the keeper:
    ///
    /// - If half of the window is used up, renews the window.
    /// - If the node id is lost, takes another one.
    /// - If the lease is idle, holds on to the node id without renewing the window.
    /// - If all that has worked, extends the reserve.
    /// - Takes part in a change of configuration.
    pub(crate) fn keep(&self) {
        if self.has_ended() {
            return;
        }

        let period = self.advance_period();
        let node = period.node();
        let phase = self.decide_rest(&period.lease, node.as_deref());
        match node.filter(|node| !node.is_abandoned()) {
            Some(node) => self.keep_node(period, &node, phase),
            None => self.replace_node(period),
        }
        self.observe_store_clock(period);

        // The next configuration can take effect during any step, so look up the period each time.
        self.vote_and_follow(self.advance_period());
        let period = self.advance_period();

        if self.health().is_good() && !self.has_ended() {
            self.rest().end_round(phase);
            self.keep_reserve(period);
        }
    }

    /// Decides whether the lease rests in this round. Only a healthy lease may, and only if both its
    /// store and its settings allow that.
    fn decide_rest(&self, lease: &Lease, node: Option<&LeasedNode>) -> Phase {
        if let Some(node) = node
            && node.rest_period.is_some()
            && self.health().is_good()
            && let Some(idle_limit) = lease.idle_limit()
        {
            let activity = node.activity(lease, self.generators.line(node.index));
            self.rest().begin_round(activity, idle_limit)
        } else {
            self.rest().interrupt()
        }
    }

    fn keep_reserve(&self, period: &Period) {
        let lease = &period.lease;
        let now = self.line().now();

        let has_changed =
            period.reserve().extend_if_due(lease, &self.generators, now, FirstAttempt::Delayed);
        if has_changed {
            let health = self.reserve_health();
            self.observe_reserve(health.as_ref());
            lease.report(&Event::Reserve { health });
        }
    }

    pub(crate) fn reserve_health(&self) -> Option<ReserveHealth> {
        let period = self.current_period();
        period.reserve().health(&period.lease, &self.generators)
    }

    /// Renews the window of a node id, or only keeps the node id if the lease rests. Updates the
    /// health.
    fn keep_node(&self, period: &Period, node: &LeasedNode, phase: Phase) {
        let lease = &period.lease;
        if phase != Phase::Resting && node.has_dropped_window() {
            self.report_dropped_window(lease, node);

            // With its present node id, the lease would have to wait for the end of the dropped
            // window. Another node id has a window at once, so take one if the settings allow it.
            // But each jump of the clock looks like a restore, so limit how many node ids that can
            // use up.
            let accepts_any_node = lease.settings.node.is_none();
            if accepts_any_node
                && self.generators.built_in_this_process(lease).count() < MANY_GENERATORS
            {
                return self.replace_node(period);
            }
        }

        let outcome = match phase {
            Phase::Resting => {
                let outcome = node.keep_resting(self.generators.line(node.index));
                if outcome.is_err() {
                    self.rest().interrupt();
                }
                outcome.map(|()| None)
            }
            Phase::Awake | Phase::Waking => node.renew(lease, &self.generators),
        };

        // The order of the error arms matters: `is_lost` is also true for `Reassigned`, which must
        // not be reported as a loss.
        match outcome.map_err(Arc::new) {
            Ok(None) => self.report_healthy(),
            Ok(Some(window)) => {
                lease.report(&Event::Granted { start: window.start(), end: window.end() });
                self.report_healthy();
                self.notify_new_window();
            }
            // A voted change ends this namespace as planned, which is no failure.
            Err(error) if error.is_replaced() && self.can_continue_despite_change(lease) => {
                self.report_healthy()
            }
            // The store has moved this process to another node id on purpose, so report no loss.
            Err(error) if matches!(*error, StoreError::Reassigned { .. }) => {
                self.replace_node(period);
            }
            Err(error) if error.is_lost() => {
                lease.report(&Event::Lost { error: Arc::clone(&error) });
                self.set_health(Health::Homeless { error });
                self.replace_node(period);
            }
            Err(error) => {
                if self.health().is_good() {
                    lease.report(&Event::Failed { error: Arc::clone(&error) });
                }
                self.set_health(Health::Degraded { error, end: node.end() });
            }
        }
    }

    /// Reports `Event::Restored`, once for each dropped window.
    fn report_dropped_window(&self, lease: &Lease, node: &LeasedNode) {
        let last_reported = &self.process.here().last_dropped_end;
        if last_reported.swap(node.end(), Ordering::Relaxed) != node.end() {
            lease.report(&Event::Restored);
        }
    }

    /// Takes another node id, because this process has none that can issue ids.
    fn replace_node(&self, period: &Period) {
        let lease = &period.lease;
        let old = period.node();
        let switch = &self.generators.switch;

        // Stop the old generator. The new one continues after its last tick, so ids stay in order.
        let from = if self.uses_parents_generator() {
            // This is a forked child, and the old node id stays its parent's. After a failed attempt
            // the health is bad, so the fork is reported only once.
            if self.health().is_good() {
                lease.report(&Event::Forked);
            }
            switch.lock().seal(switch.current())
        } else {
            old.as_ref().map_or(0, |old| old.abandon(&self.generators))
        };

        let request = NodeRequest {
            from,
            is_restored: old.is_some_and(|old| old.has_dropped_window()),
            ended: &switch.is_closed,
            announce_wait: &|begins| self.report_waiting(begins),
            announce_failure: &|error| {
                self.set_health(Health::Homeless { error });
            },
        };
        match LeasedNode::acquire(lease, &self.generators, request) {
            Ok(node) => {
                self.install(period, node);
                self.report_healthy();
                self.notify_new_window();
            }
            // A vote has ended this namespace. Later in this round, `vote_and_follow` takes a node
            // id in the next one, and sets the health.
            Err(LeaseError::Store(error))
                if error.is_replaced() && self.can_continue_despite_change(lease) => {}
            Err(error) => self.report_homeless(error),
        }
    }

    fn report_homeless(&self, error: LeaseError) {
        if !matches!(error, LeaseError::Ended) {
            self.set_health(Health::Homeless { error: cause(error) });
        }
    }

    /// The lease has found a node id, and waits for its first window. Puts that into the health in
    /// place of the outdated error. The wait is no new failure, so nothing is traced.
    fn report_waiting(&self, begins: UnixTime) {
        if let Health::Homeless { error } = &mut *lock(&self.process.here().health) {
            let why = format!("earlier windows may last until {begins}, and ids resume then");
            *error = Arc::new(StoreError::NotStarted { why });
        }
    }

    fn report_healthy(&self) {
        if self.has_ended() {
            return;
        }

        let has_left_reserve = self.take_return_from_reserve();
        let was_unhealthy = !self.set_health(Health::Good).is_good();
        if was_unhealthy || has_left_reserve {
            self.lease().report(&Event::Recovered);
        }
    }

    /// Returns `true` once after each reported use of the reserve has ended. Callers can turn to the
    /// reserve while the health is good, as when a window arrives only after its end.
    fn take_return_from_reserve(&self) -> bool {
        let is_reported = &self.process.here().is_reserve_reported;
        if !is_reported.load(Ordering::Relaxed) {
            return false;
        }

        let is_still_in_use = self.rest().phase() != Phase::Resting
            && self.reserve_health().is_some_and(|reserve| reserve.is_in_use);
        if is_still_in_use {
            return false;
        }
        is_reported.swap(false, Ordering::Acquire)
    }

    /// Sets the health, and returns its previous value.
    fn set_health(&self, health: Health) -> Health {
        let before = std::mem::replace(&mut *lock(&self.process.here().health), health);
        #[cfg(feature = "tracing")]
        super::trace::health(&self.lease().realm, &before, &self.health());

        // Renewals have just begun to fail. Wake the async calls that wait for a window.
        if before.is_good() && !self.health().is_good() {
            self.changed.raise();
        }
        before
    }

    /// Starts a keeper thread in this process, unless one runs or is being started.
    #[inline(never)] // lets a crate reuse the keeper that one of its dependencies has compiled
    pub(crate) fn start_keeper(self: &Arc<Self>) -> std::io::Result<()> {
        let mut keeper = match self.process.here().keeper.try_lock() {
            Ok(keeper) => keeper,
            Err(TryLockError::Poisoned(keeper)) => keeper.into_inner(),
            Err(TryLockError::WouldBlock) => return Ok(()),
        };

        // If a panic in an event callback ended the thread, another one takes its place.
        if keeper.as_ref().is_none_or(Thread::is_finished) {
            let state = Arc::clone(self);
            *keeper = Some(idgen_fork::spawn("idgen-keeper", move || state.run())?);
        }
        Ok(())
    }

    fn run(&self) {
        while !self.has_ended() {
            self.keep();
            // A user's store or watch can park this thread, and swallow an `unpark` that was
            // meant for this loop. So check for the end and compute the pause only now, after `keep`.
            // Otherwise the thread could sleep through that wake-up.
            let pause = self.pause();
            if !self.has_ended() {
                self.sleep(pause);
            }
        }
    }

    /// Parks the keeper thread, and notices if the process was frozen until its window had expired.
    fn sleep(&self, pause: Duration) {
        let began = SystemClock.monotonic();
        let window_left = self.window_left();
        #[allow(clippy::disallowed_methods, reason = "this is our own thread")]
        thread::park_timeout(pause);

        let slept = SystemClock.monotonic().saturating_sub(began);
        let was_frozen = slept > pause.saturating_add(MIN_FREEZE);
        if was_frozen && window_left.is_some_and(|left| slept >= left) {
            self.process.here().grace.note_thaw();
        }
    }

    /// Returns the time until the window expires. Returns `None` if the scheme has no clock, or if an
    /// outage has already ended the window.
    fn window_left(&self) -> Option<Duration> {
        let realm = &self.lease().realm;
        realm.scheme().timebase?;
        let ticks = self.current_period().node()?.end().saturating_sub(self.line().now());
        if ticks == 0 && !self.health().is_good() { None } else { Some(realm.duration(ticks)) }
    }

    /// Returns how long the keeper thread sleeps before its next check.
    ///
    /// A lease reserves a certain time ahead of its ids, called its interval. The pause is a
    /// sixteenth of that, within `MIN_POLL..=MAX_POLL`. If nothing needs watching, the keeper also
    /// sleeps through the time until its next task.
    fn pause(&self) -> Duration {
        let Some(node) = self.current_period().node() else { return MAX_POLL };
        let realm = &self.lease().realm;
        let has_clock = realm.scheme().timebase.is_some();
        let interval = realm.duration(node.interval());
        let line = self.line();
        let poll = (interval / 16).clamp(MIN_POLL, MAX_POLL);

        match (self.rest().phase(), node.rest_period) {
            // A caller is waiting for the first window after a rest.
            (Phase::Waking, _) if self.health().is_good() => Duration::ZERO,
            // The lease is idle, but its window has not expired yet. A caller that makes an id in
            // that window does not wake the keeper. So the keeper has to poll for new ids.
            (Phase::Resting, Some(rest_period)) if has_clock && self.line().now() < node.end() => {
                (interval / 4).min(rest_period).max(MIN_POLL)
            }
            (Phase::Resting, Some(rest_period)) => rest_period,
            // Sleep until the next renewal, heartbeat or idle check. The renewal is due when only
            // its margin is left, and ids can get there `max_drift` ticks before the clock.
            (Phase::Awake, _) if !self.needs_polling(&node, line) => {
                let lead = line.max_drift().saturating_add(node.renewal_margin());
                let renewal_tick = node.end().saturating_sub(lead);
                let until_renewal = realm.duration(renewal_tick.saturating_sub(line.now()));
                let until_idle_check = match self.lease().idle_limit() {
                    Some(limit) => limit / 4,
                    None => Duration::MAX,
                };
                poll + until_renewal.min(node.keep_period).min(until_idle_check)
            }
            _ => poll,
        }
    }

    /// Whether the keeper may have work before the next renewal is due.
    fn needs_polling(&self, node: &LeasedNode, line: &dyn Windowed) -> bool {
        let is_changing = self.lease().ending_change().is_some_and(|change| !change.is_aborted());

        // Some clocks have a thread that notices a restored snapshot. Otherwise the keeper must.
        let must_detect_restore = !line.looks_for_restore();
        must_detect_restore || !self.health().is_good() || is_changing || node.has_dropped_window()
    }
}

#[cfg(test)]
mod tests;
