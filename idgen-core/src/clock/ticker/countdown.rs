//! Uses the CPU's timestamp counter to prove that the tick cannot have changed.
//!
//! A *count* is a reading of that counter, which is cheaper than a reading of the clock.
//!
//! The counter only decides when to read the clock. If it is wrong, an id can get an old time, but
//! it is still unique.
//!
//! The counter is used on Linux on x86-64, if the kernel trusts it.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

/// The clock is read again after this many nanoseconds, even if ticks are longer.
pub(super) const LONGEST_NANOS: u64 = 1_000_000;

/// A tick, and the range of counts during which it is current. The fields guard no other memory.
#[derive(Debug, Default)]
pub struct Countdown {
    tick: AtomicU64,
    /// The last count that was seen. A counter that stands still or goes back does not pass it.
    after: AtomicU64,
    /// The last count at which `tick` is still taken to be current.
    before: AtomicU64,
    /// A checksum, which shows that `tick` and `before` come from the same call of `start`.
    check: AtomicU64,
}

impl Countdown {
    /// Records that the clock, read just after `count`, had `nanos_left` until the end of `tick`.
    ///
    /// One count is taken as one nanosecond. Real counters are faster, so the countdown ends early.
    /// That costs a few more readings, and saves measuring the counter's rate.
    #[inline(always)]
    pub fn start(&self, count: u64, tick: u64, nanos_left: u64) {
        let before = count.wrapping_add(nanos_left.min(LONGEST_NANOS));
        self.after.store(count, Relaxed);
        self.tick.store(tick, Relaxed);
        self.before.store(before, Relaxed);
        self.check.store(before ^ tick.rotate_left(32), Relaxed);
    }

    /// Returns the tick at this count, or `None` if the caller must read the clock.
    #[inline(always)]
    pub fn tick_at(&self, count: u64) -> Option<u64> {
        let tick = self.tick.load(Relaxed);
        let before = self.before.load(Relaxed);
        let holds = before.checked_sub(count).is_some_and(|left| left < LONGEST_NANOS)
            && self.after.load(Relaxed) < count
            && self.check.load(Relaxed) == before ^ tick.rotate_left(32);
        holds.then(|| {
            self.after.store(count, Relaxed);
            tick
        })
    }

    /// Makes the next caller read the clock.
    pub fn stop(&self) {
        self.after.store(u64::MAX, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_counter_that_moves_on_a_little_keeps_the_tick() {
        let countdown = Countdown::default();
        assert_eq!([0, 5].map(|count| countdown.tick_at(count)), [None; 2]);
        countdown.start(1_000, 7, 500);
        let kept = [1_000, 1_100, 1_100, 1_050, 1_501, u64::MAX, 0, 1_499]
            .map(|count| countdown.tick_at(count).is_some());
        assert_eq!(kept, [false, true, false, false, false, false, false, true]);
    }

    #[test]
    fn a_late_write_of_an_old_tick_is_not_used() {
        let countdown = Countdown::default();
        countdown.start(1_000, 7, 500);
        countdown.tick.store(3, Relaxed);
        assert_eq!(countdown.tick_at(1_100), None);
    }
}
