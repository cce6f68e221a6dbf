//! The state machine for one waiting call. Its inputs are the stall, the caller's place in the
//! queue and the elapsed time. Its output is a sleep, a retry or a failure.
//!
//! **Invariant:** only this module counts `max_wait`.
//!
//! A *stall* is the reason why a generator has no id at the moment. A *window* is the range of
//! ticks in which it may issue ids.

use core::time::Duration;

use crate::{GenerateError, Name, Stall};

/// How long a caller waits for those ahead of it before checking the generator itself.
pub(super) const LONGEST_TURN: Duration = Duration::from_millis(50);

/// The shortest and longest sleep while waiting for a window. A lease wakes the caller when the
/// window arrives, so the retries only serve to restart a keeper thread that has exited.
const WINDOW_SLEEPS: (Duration, Duration) = (Duration::from_millis(1), Duration::from_millis(250));

/// The longest oversleep that counts towards `max_wait`. Beyond this, we assume that the process was
/// suspended, so no other thread had a chance to end the stall.
const LONGEST_OVERRUN: Duration = Duration::from_millis(10);

/// If the clock stands still, a sleep may seem to take no time, and the wait would never end. So
/// each sleep counts as at least a millionth of `max_wait`, within these limits.
const LEAST_COUNTED: (Duration, Duration) = (Duration::from_nanos(1), Duration::from_micros(1));

/// One call that has found no id, and how long it has waited.
#[derive(Debug)]
pub(super) struct Wait {
    scheme: Name,
    /// The result of the caller's latest attempt.
    pub(super) stall: Stall,
    pub(super) waited: Duration,
}

/// What a driver sleeps for. It may wake up earlier.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Until {
    /// The start of this tick.
    Tick(u64),
    /// A new window.
    Window,
    /// Another caller has served this one, or has made it the first in the queue.
    Turn,
}

/// The attempt that follows a sleep.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(not(feature = "std"), allow(dead_code, reason = "only a queue reads it"))]
pub(super) struct Retry {
    /// The caller has used a quarter of its `max_wait`, so the queue must serve it next.
    pub(super) is_urgent: bool,
    /// This is the final attempt, so the caller tries the generator even if it is not the first.
    pub(super) is_last: bool,
}

impl Wait {
    pub(super) const fn new(scheme: Name, stall: Stall) -> Self {
        Self { scheme, stall, waited: Duration::ZERO }
    }

    /// Returns what to sleep for, and how long at most. Fails if the time is over, or if waiting
    /// cannot help.
    pub(super) fn sleep(
        &self,
        is_first: bool,
        max_wait: Duration,
    ) -> Result<(Until, Duration), GenerateError> {
        let left = max_wait.saturating_sub(self.waited);
        if left.is_zero() || matches!(self.stall, Stall::LayoutEnded { .. }) {
            return Err(GenerateError::from_stall(self.scheme, self.stall, self.waited));
        }

        let for_window = (max_wait / 8).clamp(WINDOW_SLEEPS.0, WINDOW_SLEEPS.1);
        let (until, at_most) = match (self.stall.retry_tick(), is_first) {
            (Some(tick), true) => (Until::Tick(tick), left),
            (Some(_), false) => (Until::Turn, LONGEST_TURN),
            (None, true) => (Until::Window, for_window),
            (None, false) => (Until::Turn, for_window),
        };

        // Callers ahead in the queue see that this caller is urgent only when it retries. So if it is
        // waiting for its turn, it must wake up as soon as it becomes urgent.
        let until_urgent = urgent_after(max_wait).saturating_sub(self.waited);
        let wakes_when_urgent = until == Until::Turn && !until_urgent.is_zero();
        Ok((until, at_most.min(if wakes_when_urgent { until_urgent } else { left })))
    }

    /// Counts a sleep that was to take at most `planned`, and took `elapsed`.
    pub(super) fn woke(
        &mut self,
        planned: Duration,
        elapsed: Duration,
        max_wait: Duration,
    ) -> Retry {
        let least = (max_wait / 1_000_000).clamp(LEAST_COUNTED.0, LEAST_COUNTED.1);
        let counted = elapsed.clamp(least, planned.saturating_add(LONGEST_OVERRUN));
        self.waited = self.waited.saturating_add(counted);
        Retry { is_urgent: self.waited >= urgent_after(max_wait), is_last: self.waited >= max_wait }
    }
}

fn urgent_after(max_wait: Duration) -> Duration {
    max_wait / 4
}
