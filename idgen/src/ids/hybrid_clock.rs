//! The time of a hybrid logical clock (`Hlc`) without a lease.
//!
//! The process's clock ignores a large forward jump of wall time. If the jump is real, ids from
//! peers with the new time would be rejected forever as too far ahead. So when an observed id
//! confirms the jump, the handle follows it.
//!
//! **Invariant:** the handle's own clock never goes back, and never moves that of the process.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use idgen_core::clock::{CachedTicks, Clock, SystemClock, Ticks};

/// The length of a tick of `Hlc`.
const TICK_NANOS: u64 = 1_000_000;

/// A clock that follows wall time as far as a peer has confirmed it. If wall time then goes back,
/// the clock runs at half speed until the two meet.
///
/// Both atomics hold nanoseconds since 1970. They only grow, and guard no other memory.
#[derive(Default)]
pub(super) struct HybridClock<C = SystemClock> {
    system: C,
    /// Confirmed wall time minus monotonic time, or 0 before the first jump.
    confirmed: AtomicU64,
    /// The time that the clock has shown, minus half of monotonic time.
    shown: AtomicU64,
}

impl<C: Clock> HybridClock<C> {
    /// Follows wall time if it is within `max_drift` ticks of the tick `remote`.
    pub(super) fn confirm(&self, remote: u64, max_drift: u64) {
        // In this order, a pause between the readings cannot leave the clock behind wall time.
        let monotonic = self.monotonic();
        let wall = self.wall();
        if remote.abs_diff(wall / TICK_NANOS) <= max_drift {
            self.confirmed.fetch_max(wall.saturating_sub(monotonic), Relaxed);
        }
    }

    /// Returns the current tick, or `None` before the first jump.
    #[inline]
    fn tick(&self) -> Option<u64> {
        let confirmed = self.confirmed.load(Relaxed);
        if confirmed == 0 {
            return None;
        }

        let wall = self.wall();
        let monotonic = self.monotonic();
        let confirmed_wall = wall.min(confirmed.saturating_add(monotonic));

        // `shown` never falls, so the result advances at least at half the speed of monotonic time.
        let wanted = confirmed_wall.saturating_sub(monotonic / 2);
        let shown = self.shown.fetch_max(wanted, Relaxed).max(wanted);
        Some(shown.saturating_add(monotonic / 2) / TICK_NANOS)
    }

    fn wall(&self) -> u64 {
        self.system.wall().as_nanos().try_into().unwrap_or(0)
    }

    fn monotonic(&self) -> u64 {
        self.system.monotonic().as_nanos().try_into().unwrap_or(u64::MAX)
    }
}

/// The ticks of the process, or those of the handle's clock if they are later.
pub(super) struct HybridTicks {
    process: CachedTicks,
    pub(super) own: HybridClock,
    /// How many ticks `own` was ahead at the last reading. This lets the generator read that clock
    /// only when the process's tick changes. It guards no other memory.
    lead: AtomicU64,
}

impl HybridTicks {
    pub(super) fn new(process: CachedTicks) -> Self {
        Self { process, own: HybridClock::default(), lead: AtomicU64::new(0) }
    }

    #[inline]
    fn at_least(&self, of_process: u64) -> u64 {
        let Some(own) = self.own.tick() else { return of_process };
        self.lead.store(own.saturating_sub(of_process), Relaxed);
        own.max(of_process)
    }
}

impl Ticks for HybridTicks {
    #[inline]
    fn now(&self) -> u64 {
        self.at_least(self.process.now())
    }

    #[inline(always)]
    fn peek(&self) -> u64 {
        self.process.peek().saturating_add(self.lead.load(Relaxed))
    }

    #[inline(always)]
    fn unchanged_tick(&self) -> Option<u64> {
        Some(self.process.unchanged_tick()? + self.lead.load(Relaxed))
    }

    fn read(&self) -> u64 {
        self.at_least(self.process.read())
    }

    fn wait_for(&self, tick: u64, at_most: Duration) -> Duration {
        self.process.wait_for(tick.saturating_sub(self.lead.load(Relaxed)), at_most)
    }
}

#[cfg(test)]
mod tests {
    use idgen_core::UnixTime;
    use idgen_core::clock::ScriptedClock;

    use super::*;

    fn at(millis: i64) -> HybridClock<ScriptedClock> {
        let system = ScriptedClock::at(UnixTime::from_millis(millis));
        HybridClock { system, confirmed: 0.into(), shown: 0.into() }
    }

    #[test]
    fn each_jump_needs_an_id_that_agrees_with_wall_time() {
        let clock = at(100_000);
        clock.confirm(100_501, 500);
        clock.confirm(99_499, 500);
        assert_eq!(clock.tick(), None);
        clock.confirm(100_500, 500);
        assert_eq!(clock.tick(), Some(100_000));

        clock.system.set(UnixTime::from_millis(900_000));
        clock.system.advance(Duration::from_secs(1));
        assert_eq!(clock.tick(), Some(101_000));
        clock.confirm(901_000, 500);
        assert_eq!(clock.tick(), Some(901_000));
    }

    #[test]
    fn after_a_step_back_it_slows_down_until_wall_time_has_caught_up() {
        let clock = at(100_000);
        clock.confirm(100_000, 500);
        assert_eq!(clock.tick(), Some(100_000));
        clock.system.set(UnixTime::from_millis(90_000));
        for tick in [100_000, 105_000, 110_000, 120_000] {
            assert_eq!(clock.tick(), Some(tick));
            clock.system.advance(Duration::from_secs(10));
        }
    }
}
