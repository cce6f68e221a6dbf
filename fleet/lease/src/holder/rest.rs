//! Decides when a lease rests. A resting lease keeps its node id, but renews no window.
//!
//! Resting only skips renewals. The generator checks each id against its window as always, so
//! uniqueness does not depend on anything here.

use core::time::Duration;
use std::sync::{Condvar, Mutex};

use idgen_fork::IgnorePoison;

use crate::process::lock;

/// What a lease does while no ids are made.
///
/// A lease that *rests* keeps its node id, but lets its window (the ticks that it may issue)
/// expire. If its store is a folder, it writes nothing. If its store is a server, it sends only
/// heartbeats. The next request for an id has to wait until the store has granted a new window.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Idle {
    /// Rests when idle, provided that the program can afford to wait for the next window.
    ///
    /// The lease never rests if it has no keeper thread, or if its `max_wait` is less than a
    /// second.
    ///
    /// Calls such as `try_generate` normally do not wait. But if such a call finds no window
    /// because the lease rested, it waits up to `max_wait` for a new window instead of failing. The
    /// lease then never rests again, so this happens only once.
    #[default]
    Auto,
    /// Rests when idle. A non-blocking call such as `try_generate` wakes the lease, but does not
    /// wait for the new window. It returns [`Stall::WindowEnded`](idgen_core::Stall::WindowEnded),
    /// so the caller has to try again. These calls then never block, whatever the store does.
    Rest,
    /// Never rests. The window is always renewed in advance, so calls wait for a window only if the
    /// store fails. Calls such as `try_generate` never block.
    Renew,
    /// `Rest`, or `Renew` if `max_wait` is too short to wait for a window.
    #[doc(hidden)]
    RestIfCallsWait,
}

/// A sample of a generator's progress, from which the keeper thread detects an idle lease.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Activity {
    /// The time since some fixed instant.
    pub(crate) now: Duration,
    /// The generator's first unused tick. If it differs between two samples, ids were made in
    /// between.
    ///
    /// This tick also changes when the generator jumps to the start of a new window, which must not
    /// count as activity. So the value is `None` from such a jump until the next id.
    pub(crate) used: Option<u64>,
}

/// Tracks whether a lease is resting in this process. The mutex is never held during a call to the
/// store.
#[derive(Default)]
pub(crate) struct Rest {
    state: Mutex<Idleness>,
    woken: Condvar,
}

#[derive(Default)]
struct Idleness {
    phase: Phase,
    /// The sample that was taken when the lease was last seen in use. Idle time counts from it.
    last_active: Option<Activity>,
    has_rested: bool,
    is_forbidden: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Phase {
    #[default]
    Awake,
    Resting,
    /// The lease has stopped resting, and waits for the keeper thread to get a window.
    Waking,
}

impl Rest {
    pub(crate) fn phase(&self) -> Phase {
        lock(&self.state).phase
    }

    /// Decides whether the lease rests. The keeper thread calls this at the start of each round of
    /// its renewal loop. The lease begins to rest once no id has been made for the duration
    /// `after`.
    pub(crate) fn begin_round(&self, sample: Activity, after: Duration) -> Phase {
        let mut state = lock(&self.state);
        let has_no_ids_since =
            |last_active: Activity| sample.used.is_none() || sample.used == last_active.used;

        match state.last_active {
            Some(last_active) if has_no_ids_since(last_active) => {
                let is_idle = sample.now.abs_diff(last_active.now) >= after;
                if is_idle && state.phase == Phase::Awake && !state.is_forbidden {
                    state.phase = Phase::Resting;
                    state.has_rested = true;
                }
            }
            // Ids were made since the last sample, or there is none. The idle time starts again.
            _ => {
                state.end_rest();
                state.last_active = Some(sample);
            }
        }
        state.phase
    }

    /// Records that a round of the keeper thread has succeeded. `began` is the phase at the start
    /// of that round. If it was `Waking`, the lease now has a window again, so this wakes the calls
    /// that wait for one.
    pub(crate) fn end_round(&self, began: Phase) {
        if began == Phase::Waking {
            lock(&self.state).phase = Phase::Awake;
            self.woken.notify_all();
        }
    }

    /// Stops resting, and restarts the idle timer. Returns the new phase.
    pub(crate) fn interrupt(&self) -> Phase {
        let mut state = lock(&self.state);
        state.end_rest();
        state.phase
    }

    pub(crate) fn has_rested(&self) -> bool {
        lock(&self.state).has_rested
    }

    /// Ends a rest and forbids further rests.
    pub(crate) fn forbid(&self) {
        let mut state = lock(&self.state);
        state.is_forbidden = true;
        state.end_rest();
    }

    /// Ends all rests and all waits for good, because the lease has ended.
    pub(crate) fn stop(&self) {
        let mut state = lock(&self.state);
        state.is_forbidden = true;
        state.phase = Phase::Awake;
        self.woken.notify_all();
    }

    /// Blocks while the lease is `Waking`: until the keeper thread has a new window, or `at_most`
    /// has passed.
    pub(crate) fn wait_until_awake(&self, at_most: Duration) {
        let is_waking = |state: &mut Idleness| state.phase == Phase::Waking;
        let waited = self.woken.wait_timeout_while(lock(&self.state), at_most, is_waking);
        let (mut state, wait) = waited.ignore_poison();
        if wait.timed_out() {
            // The store did not answer in time. Let the other waiting calls return too.
            state.phase = Phase::Awake;
            self.woken.notify_all();
        }
    }
}

impl Idleness {
    fn end_rest(&mut self) {
        self.last_active = None;
        if self.phase == Phase::Resting {
            self.phase = Phase::Waking;
        }
    }
}
