//! A fake clock for tests. It counts in ticks, and records every wait.

use core::time::Duration;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard};
use std::thread::{self, ThreadId};

use idgen_core::clock::Ticks;
use idgen_fork::IgnorePoison;

use crate::pause::Pause;

/// After this many waits, the clock assumes that the generator is stuck, and panics.
const MANY_WAITS: usize = 1_000_000;

/// A fake clock that stands still until the test moves it or a generator waits on it.
///
/// A wait returns immediately, and advances the clock to the tick that the caller waits for. The
/// clock advances by at most the wait's time limit, but always by at least one tick. If the clock
/// is [frozen](Self::freeze), a wait does not move it, but still reports that the time has passed.
///
/// # Example
/// ```
/// use core::time::Duration;
/// use idgen_core::clock::Ticks;
/// use idgen_testkit::ScriptedTicks;
///
/// let ticks = ScriptedTicks::new(100, Duration::from_millis(1));
/// ticks.back(40);
/// assert_eq!(ticks.wait_for(70, Duration::from_secs(1)), Duration::from_millis(10));
/// assert_eq!((ticks.now(), ticks.highest()), (70, 100));
/// assert_eq!(ticks.take_waits()[0].tick, 70);
/// ```
#[derive(Debug)]
pub struct ScriptedTicks {
    /// The present tick. It is written under the lock of `script`. A reader needs only the number,
    /// so relaxed ordering is enough.
    now: AtomicU64,
    /// The highest tick that the clock has shown so far. `show` updates it before it updates `now`.
    highest: AtomicU64,
    tick_length: Duration,
    /// Whether `script` has a trap. Only the trapped thread writes it, and only that thread needs
    /// the right value, so relaxed ordering is enough.
    has_trap: AtomicBool,
    script: Mutex<Script>,
}

#[derive(Debug, Default)]
struct Script {
    frozen: bool,
    waits: Vec<Wait>,
    trap: Option<Trap>,
}

/// A pause that awaits a thread in one of its next readings of the clock.
#[derive(Debug)]
struct Trap {
    thread: ThreadId,
    /// Which reading pauses the thread. The next one is number 1.
    reading: u32,
    pause: Pause,
}

/// A record of one wait by a generator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Wait {
    /// The tick that the generator waited for.
    pub tick: u64,
    /// The maximum time that the generator was prepared to wait.
    pub at_most: Duration,
    /// The simulated duration of the wait.
    pub waited: Duration,
}

impl ScriptedTicks {
    /// Creates a fake clock that starts at tick `now`, with the given tick length.
    #[must_use]
    pub fn new(now: u64, tick_length: Duration) -> Self {
        Self {
            now: AtomicU64::new(now),
            highest: AtomicU64::new(now),
            tick_length: tick_length.max(Duration::from_nanos(1)),
            has_trap: AtomicBool::new(false),
            script: Mutex::default(),
        }
    }

    /// Advances the clock by `count` ticks.
    pub fn advance(&self, count: u64) {
        self.change(|now| now.saturating_add(count));
    }

    /// Moves the clock back by `count` ticks, stopping at tick 0.
    pub fn back(&self, count: u64) {
        self.change(|now| now.saturating_sub(count));
    }

    /// Sets the clock to this tick.
    pub fn set(&self, tick: u64) {
        self.change(|_| tick);
    }

    /// Freezes the clock, so that waits no longer advance it.
    pub fn freeze(&self) {
        self.script().frozen = true;
    }

    /// Unfreezes the clock, so that waits advance it again.
    pub fn thaw(&self) {
        self.script().frozen = false;
    }

    /// Returns the highest tick that the clock has reached.
    #[must_use]
    pub fn highest(&self) -> u64 {
        self.highest.load(Ordering::Relaxed)
    }

    /// Returns the tick length.
    #[must_use]
    pub const fn tick_length(&self) -> Duration {
        self.tick_length
    }

    /// Returns the waits that were recorded since the last call, and clears them.
    pub fn take_waits(&self) -> Vec<Wait> {
        core::mem::take(&mut self.script().waits)
    }

    /// Runs `call`, and pauses this thread in the reading of the clock that has this number,
    /// counted from 1. The reading returns the tick from before the pause.
    pub(crate) fn pausing<R>(&self, reading: u32, pause: Pause, call: impl FnOnce() -> R) -> R {
        self.script().trap = Some(Trap { thread: thread::current().id(), reading, pause });
        self.has_trap.store(true, Ordering::Relaxed);
        let result = call();
        self.has_trap.store(false, Ordering::Relaxed);
        self.script().trap = None;
        result
    }

    /// Counts a reading, and pauses the thread if the trap is set for this one.
    fn spring_trap(&self) {
        let sprung = self.script().trap.take_if(|trap| {
            trap.reading -= u32::from(trap.thread == thread::current().id());
            trap.reading == 0
        });
        if let Some(trap) = sprung {
            trap.pause.hold();
        }
    }

    /// The present tick. Unlike [`Ticks::now`], this never pauses.
    pub(crate) fn shown(&self) -> u64 {
        self.now.load(Ordering::Relaxed)
    }

    fn change(&self, to: impl FnOnce(u64) -> u64) {
        let _script = self.script();
        self.show(to(self.shown()));
    }

    /// Sets the clock to this tick. The caller holds the lock.
    fn show(&self, tick: u64) {
        self.highest.fetch_max(tick, Ordering::Relaxed);
        self.now.store(tick, Ordering::Relaxed);
    }

    /// Locks the script, and ignores poisoning. The lock is poisoned only after a panic during a
    /// wait. That panic is already reported, so a second one would add nothing.
    fn script(&self) -> MutexGuard<'_, Script> {
        self.script.lock().ignore_poison()
    }
}

impl Ticks for ScriptedTicks {
    fn now(&self) -> u64 {
        let now = self.shown();
        if self.has_trap.load(Ordering::Relaxed) {
            self.spring_trap();
        }
        now
    }

    /// Simulates a wait and returns immediately. See [`ScriptedTicks`] for how this advances the
    /// clock.
    ///
    /// # Panics
    /// Panics after a million waits without a call to `take_waits`, because the generator is then
    /// assumed to be stuck.
    fn wait_for(&self, tick: u64, at_most: Duration) -> Duration {
        let mut script = self.script();
        let allowed = at_most.as_nanos().div_ceil(self.tick_length.as_nanos());
        let allowed = u64::try_from(allowed).unwrap_or(u64::MAX);
        let count = tick.saturating_sub(self.shown()).min(allowed).max(1);

        if !script.frozen {
            self.show(self.shown().saturating_add(count));
        }

        let nanos = u128::from(count) * self.tick_length.as_nanos();
        let waited = Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX));
        script.waits.push(Wait { tick, at_most, waited });
        assert!(script.waits.len() < MANY_WAITS, "waited {MANY_WAITS} times without an end");
        waited
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MILLI: Duration = Duration::from_millis(1);

    #[test]
    fn a_wait_on_frozen_ticks_takes_time_but_does_not_move_them() {
        let ticks = ScriptedTicks::new(5, MILLI);
        ticks.freeze();
        assert_eq!(ticks.wait_for(8, 2 * MILLI), 2 * MILLI);
        assert_eq!(ticks.now(), 5);
        ticks.thaw();
        assert_eq!(ticks.wait_for(8, 2 * MILLI), 2 * MILLI);
        assert_eq!(ticks.now(), 7);
        assert_eq!(ticks.take_waits().len(), 2);
        assert!(ticks.take_waits().is_empty());
    }

    #[test]
    fn a_wait_is_at_least_one_tick() {
        let ticks = ScriptedTicks::new(5, Duration::from_secs(1));
        assert_eq!(ticks.wait_for(u64::MAX, MILLI), Duration::from_secs(1));
        assert_eq!(ticks.wait_for(0, Duration::ZERO), Duration::from_secs(1));
        assert_eq!(ticks.now(), 7);
    }

    #[test]
    fn nothing_wraps() {
        let ticks = ScriptedTicks::new(5, MILLI);
        ticks.back(6);
        assert_eq!(ticks.now(), 0);
        ticks.set(u64::MAX);
        ticks.advance(1);
        assert_eq!((ticks.now(), ticks.highest()), (u64::MAX, u64::MAX));
    }
}
