//! The keeper: a background thread that renews a lease's window before it is used up, and takes
//! another node id when one is lost.

mod successor;

use core::time::Duration;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, TryLockError};
use std::thread;

use idgen_core::UnixTime;
use idgen_core::generator::ErasedGenerator;
use idgen_fork::Thread;

use super::generators::{Generators, MANY_GENERATORS, Make, cause};
use super::node::LeasedNode;
use super::rest::Phase;
use super::state::{LeaseState, Period};
use crate::process::lock;
use crate::rules::configuration::Stage;
use crate::{Event, Health, Lease, LeaseError, ReserveHealth, StoreError};

/// The shortest and the longest time between two checks while the keeper has something to watch. A
/// generator that runs out of ids wakes the keeper early.
const PAUSES: (Duration, Duration) = (Duration::from_millis(1), Duration::from_millis(50));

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
        state.install(state.present(), node);
        state.announce_period();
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
        let period = self.announce_period();
        let rest = self.rest();
        let lease = &period.lease;
        let node = period.node();
        let may_rest =
            node.as_ref().filter(|it| it.rest_period.is_some() && self.health().is_good());
        let phase = match may_rest.zip(lease.idle_limit()) {
            Some((node, limit)) => {
                rest.begin_round(node.activity(lease, self.generators.line(node.index)), limit)
            }
            None => rest.interrupt(),
        };
        match node.filter(|node| !node.is_abandoned()) {
            Some(node) => self.keep_node(period, &node, phase),
            None => self.replace_node(period),
        }
        self.vote_and_follow(self.announce_period());
        let period = self.announce_period();
        if self.health().is_good() && !self.has_ended() {
            rest.end_round(phase);
            if period.reserve().keep(&period.lease, &self.generators, self.line().now(), false) {
                period.lease.report(&Event::Reserve { health: self.reserve_health() });
            }
        }
    }

    pub(crate) fn reserve_health(&self) -> Option<ReserveHealth> {
        let period = self.present();
        period.reserve().health(&period.lease, &self.generators)
    }

    /// Renews the window of a node id, or only keeps the node id if the lease rests. Updates the
    /// health.
    fn keep_node(&self, period: &Period, node: &LeasedNode, phase: Phase) {
        let lease = &period.lease;
        if phase != Phase::Resting && node.is_dropped() {
            if self.process.here().reported.swap(node.end(), Ordering::Relaxed) != node.end() {
                lease.report(&Event::Restored);
            }
            // Another node id has a window at once. With its own node id, the lease has to wait
            // for the end of the dropped window, and the store decides which copy gets the next.
            // A clock that keeps jumping must not use up the node ids.
            if lease.settings.node.is_none() && self.generators.own(lease).count() < MANY_GENERATORS
            {
                return self.replace_node(period);
            }
        }
        let kept = match phase {
            Phase::Resting => {
                let kept = node.keep_resting(self.generators.line(node.index));
                kept.map(|()| None).inspect_err(|_| _ = self.rest().interrupt())
            }
            Phase::Awake | Phase::Waking => node.renew(lease, &self.generators),
        };
        match kept.map_err(Arc::new) {
            Ok(None) => self.report_healthy(),
            Ok(Some(window)) => {
                lease.report(&Event::Granted { start: window.start(), end: window.end() });
                self.report_healthy();
                self.notify_new_window();
            }
            Err(error) if error.is_replaced() && self.expects_ids(lease) => self.report_healthy(),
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

    /// Takes another node id, because this process has none that can issue ids.
    fn replace_node(&self, period: &Period) {
        let lease = &period.lease;
        let old = period.node();
        let switch = &self.generators.switch;
        let from = if self.is_inherited() {
            if self.health().is_good() {
                lease.report(&Event::Forked);
            }
            switch.lock().seal(switch.current())
        } else {
            old.as_ref().map_or(0, |old| old.abandon(&self.generators))
        };
        let is_restored = old.is_some_and(|it| it.is_dropped());
        let waits = |at| self.report_waiting(at);
        let fails = |error| _ = self.set_health(Health::Homeless { error });
        let ended = &switch.is_closed;
        match LeasedNode::acquire(lease, &self.generators, from, is_restored, ended, &waits, &fails)
        {
            Ok(node) => {
                self.install(period, node);
                self.report_healthy();
                self.notify_new_window();
            }
            // The start in the next configuration decides the health.
            Err(LeaseError::Store(error)) if error.is_replaced() && self.expects_ids(lease) => {}
            Err(error) => self.report_homeless(error),
        }
    }

    fn report_homeless(&self, error: LeaseError) {
        if !matches!(error, LeaseError::Ended) {
            self.set_health(Health::Homeless { error: cause(error) });
        }
    }

    /// Replaces a cause that no longer holds. The wait is no new failure, so nothing is traced.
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
        if !self.set_health(Health::Good).is_good() || has_left_reserve {
            self.lease().report(&Event::Recovered);
        }
    }

    /// Returns `true` once after each reported use of the reserve has ended. Callers can turn to the
    /// reserve while the health is good, as when a window arrives only after its end.
    fn take_return_from_reserve(&self) -> bool {
        let is_reported = &self.process.here().is_reserve_reported;
        let is_in_use = || {
            self.rest().phase() != Phase::Resting
                && self.reserve_health().is_some_and(|it| it.is_in_use)
        };
        is_reported.load(Ordering::Relaxed)
            && !is_in_use()
            && is_reported.swap(false, Ordering::Acquire)
    }

    /// Sets the health, and returns its previous value.
    fn set_health(&self, health: Health) -> Health {
        let before = std::mem::replace(&mut *lock(&self.process.here().health), health);
        #[cfg(feature = "tracing")]
        super::trace::health(&self.lease().realm, &before, &self.health());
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
                #[allow(clippy::disallowed_methods, reason = "this is our own thread")]
                thread::park_timeout(pause);
            }
        }
    }

    /// Returns how long the keeper thread sleeps before its next check.
    ///
    /// A lease reserves a certain time ahead of its ids, called its interval. The pause is a
    /// sixteenth of that, clamped to `PAUSES`. If all is calm, it begins only when a renewal can be
    /// due.
    fn pause(&self) -> Duration {
        let Some(node) = self.present().node() else { return PAUSES.1 };
        let realm = &self.lease().realm;
        let base = realm.scheme().timebase;
        let time = |ticks| realm.duration(ticks);
        let interval = time(node.interval());
        let line = self.line();
        let poll = (interval / 16).clamp(PAUSES.0, PAUSES.1);
        let is_calm = || {
            let is_changing = self.lease().change().is_some_and(|it| it.stage != Stage::Aborted);
            line.looks_for_restore()
                && self.health().is_good()
                && !is_changing
                && !node.is_dropped()
        };
        match (self.rest().phase(), node.rest_period) {
            (Phase::Waking, _) if self.health().is_good() => Duration::ZERO,
            // The lease is idle, but its window has not expired yet. A caller that makes an id in
            // that window does not wake the keeper. So the keeper has to poll for new ids.
            (Phase::Resting, Some(period)) if base.is_some() && self.line().now() < node.end() => {
                (interval / 4).min(period).max(PAUSES.0)
            }
            (Phase::Resting, Some(period)) => period,
            (Phase::Awake, _) if is_calm() => {
                let lead = line.max_drift().saturating_add(node.interval() / 2);
                let until_due = time(node.end().saturating_sub(lead).saturating_sub(line.now()));
                let until_rest = self.lease().idle_limit().map_or(Duration::MAX, |it| it / 4);
                poll + until_due.min(node.keep_period).min(until_rest)
            }
            _ => poll,
        }
    }
}

#[cfg(test)]
mod tests;
