//! Converts readings of the CPU's timestamp counter, called *counts*, to durations.
//!
//! The counter is several times cheaper to read than the clock, but its rate is not known. The rate
//! is measured between clock readings that the metrics need anyway, so nothing waits for a
//! calibration.

use core::sync::atomic::AtomicU64;
use core::sync::atomic::Ordering::Relaxed;

/// A clock reading is reused for this many counts, which is at most about a millisecond.
const REUSE_COUNTS: u64 = 1 << 20;

/// A rate is in nanoseconds per count, as a fixed-point number with this many fractional bits.
const FRACTION_BITS: u32 = 32;

/// The counter's rate, and the latest clock reading.
///
/// A measurement of the rate is wrong if the machine slept, if the thread was preempted between
/// reading the counter and the clock, or if two threads wrote these fields at once. So a
/// measurement is used only if it is within 1 % of the previous one. The fields guard no other
/// memory, and relaxed ordering is enough.
#[derive(Debug, Default)]
pub(crate) struct CounterRate {
    /// The confirmed rate, or 0 if there is none yet.
    confirmed: AtomicU64,
    /// The latest measurement of the rate, which may be wrong.
    measured: AtomicU64,
    /// The count and the monotonic time of the latest clock reading.
    count: AtomicU64,
    nanos: AtomicU64,
}

impl CounterRate {
    /// Returns whether counts can be converted yet. Once they can, they always can.
    #[inline]
    pub(crate) fn is_known(&self) -> bool {
        self.confirmed.load(Relaxed) != 0
    }

    /// Converts a number of counts to nanoseconds.
    #[inline]
    pub(crate) fn nanos_in(&self, counts: u64) -> u64 {
        let scaled = u128::from(counts) * u128::from(self.confirmed.load(Relaxed));
        u64::try_from(scaled >> FRACTION_BITS).unwrap_or(u64::MAX)
    }

    /// Returns the latest clock reading in nanoseconds, unless it is too old at `count`.
    #[inline]
    pub(crate) fn recent_nanos(&self, count: u64) -> Option<u64> {
        // If the counter was reset, the difference wraps around and is also too large.
        let age = count.wrapping_sub(self.count.load(Relaxed));
        (age < REUSE_COUNTS).then(|| self.nanos.load(Relaxed))
    }

    /// Records that the clock showed `nanos` at `count`, and measures the rate since the last call.
    pub(crate) fn observe(&self, count: u64, nanos: u64) {
        let counts_passed = count.saturating_sub(self.count.load(Relaxed));
        let nanos_passed = nanos.saturating_sub(self.nanos.load(Relaxed));
        self.nanos.store(nanos, Relaxed);
        self.count.store(count, Relaxed);

        let scaled = u128::from(nanos_passed) << FRACTION_BITS;
        let Some(rate) = scaled.checked_div(counts_passed.into()) else { return };
        let rate = u64::try_from(rate).unwrap_or(0);

        if rate.abs_diff(self.measured.load(Relaxed)) < rate / 100 {
            self.confirmed.store(rate, Relaxed);
        }
        self.measured.store(rate, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MILLISECOND: u64 = 1_000_000;
    const HOUR: u64 = 3_600_000 * MILLISECOND;

    /// A counter at 2 GHz that started an hour before the clock.
    fn after_readings(readings: u64) -> CounterRate {
        let rate = CounterRate::default();
        for nanos in (1..=readings).map(|reading| reading * MILLISECOND) {
            rate.observe(2 * (HOUR + nanos), nanos);
        }
        rate
    }

    #[test]
    fn the_rate_is_known_after_two_equal_measurements() {
        assert!(!after_readings(2).is_known());

        let rate = after_readings(3);
        assert!(rate.is_known());
        assert_eq!(rate.nanos_in(50), 25);
        assert_eq!(rate.nanos_in(2 * HOUR), HOUR);
    }

    #[test]
    fn a_sleep_does_not_change_the_rate() {
        let stood_still = 2 * (HOUR + 4 * MILLISECOND);
        let was_reset = 5;
        for count in [stood_still, was_reset] {
            let rate = after_readings(3);
            rate.observe(count, HOUR);
            assert_eq!(rate.nanos_in(50), 25);
            rate.observe(count + 2 * MILLISECOND, HOUR + MILLISECOND);
            assert_eq!(rate.nanos_in(50), 25);
        }
    }

    #[test]
    fn a_clock_reading_is_reused_only_briefly() {
        let rate = after_readings(3);
        let count = 2 * (HOUR + 3 * MILLISECOND);
        assert_eq!(rate.recent_nanos(count + 1_000), Some(3 * MILLISECOND));
        assert_eq!(rate.recent_nanos(count + 2 * MILLISECOND), None);
        assert_eq!(rate.recent_nanos(5), None);
    }
}
