//! A clock that reads the CPU's time-stamp counter.

use core::time::Duration;
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};

use super::{Clock, SystemClock};
use crate::UnixTime;

/// How long the counter is used before the clock reads wall time again.
const TRUSTED_NANOS: u64 = 1_000_000;

/// A fast clock that reads the CPU's time-stamp counter.
///
/// A `CounterClock` takes about half as long to read as the operating system's clock. Use it if the
/// generator reads the time for every id. Once a millisecond, it corrects itself against a
/// *reference clock*, which is the operating system's clock by default.
///
/// The clock handles these special cases:
///
/// - If the reference clock jumps, this clock follows within a millisecond.
/// - If the counter stood still while the machine slept, the time is corrected within a
///   millisecond.
/// - If the counter was reset while the machine slept, the time is corrected at once.
/// - If the CPU has no steady counter, the operating system's monotonic clock replaces it.
///
/// # Example
/// ```
/// use idgen_core::clock::{Clock, CounterClock, SystemClock};
///
/// let clock = CounterClock::new();
/// let apart = clock.wall().as_millis() - SystemClock.wall().as_millis();
/// assert!(apart.abs() < 1_000);
/// ```
pub struct CounterClock<C = SystemClock> {
    counter: quanta::Clock,
    wall: C,
    /// The value to add to the counter's nanoseconds (modulo 2^64) to get nanoseconds since 1970.
    offset: AtomicU64,
    /// The last reading of the reference clock `wall`, in nanoseconds since 1970.
    ///
    /// With relaxed ordering, a thread may see a new `offset` with an old `last_read`, or the
    /// reverse. That is harmless, because the thread checks the time that it computes from
    /// `offset`. Unless that time is within `TRUSTED_NANOS` after `last_read`, the thread reads the
    /// reference clock instead.
    last_read: AtomicU64,
}

impl CounterClock {
    /// Creates a clock whose reference clock is the operating system's wall clock.
    ///
    /// Do not fork while another thread is creating the process's first `CounterClock`. That call
    /// measures the counter's frequency, which takes a moment. A child that is forked during the
    /// measurement waits forever if it creates a `CounterClock` itself.
    #[must_use]
    pub fn new() -> Self {
        Self::against(SystemClock)
    }
}

impl Default for CounterClock {
    fn default() -> Self {
        Self::new()
    }
}

impl<C: Clock> CounterClock<C> {
    /// Creates a clock that corrects the counter against the clock `wall`.
    pub fn against(wall: C) -> Self {
        // Start with a last reading far in the past, so that the first call reads the clock `wall`.
        let last_read = AtomicU64::new(i64::MIN.cast_unsigned());
        Self { counter: quanta::Clock::new(), wall, offset: AtomicU64::new(0), last_read }
    }

    /// The counter's nanoseconds since it was 0.
    #[inline]
    fn nanos(&self) -> u64 {
        self.counter.delta_as_nanos(0, self.counter.raw())
    }

    #[cold]
    fn read_wall(&self) -> UnixTime {
        let nanos = self.nanos();
        let wall = self.wall.wall();

        // Nanoseconds in an `i64` reach only 292 years before and after 1970. A time outside that
        // range is not stored, so the next call reads the reference clock again.
        if let Ok(since_1970) = i64::try_from(wall.as_nanos()) {
            let offset = since_1970.cast_unsigned().wrapping_sub(nanos);
            self.offset.store(offset, Ordering::Relaxed);
            self.last_read.store(since_1970.cast_unsigned(), Ordering::Relaxed);
        }
        wall
    }
}

impl<C: Clock> Clock for CounterClock<C> {
    #[inline]
    fn wall(&self) -> UnixTime {
        let since_1970 = self.nanos().wrapping_add(self.offset.load(Ordering::Relaxed));
        // This check also catches a counter that went back: the difference then wraps around to a
        // huge number.
        if since_1970.wrapping_sub(self.last_read.load(Ordering::Relaxed)) >= TRUSTED_NANOS {
            return self.read_wall();
        }
        UnixTime::from_nanos(since_1970.cast_signed().into())
    }

    fn monotonic(&self) -> Duration {
        self.wall.monotonic()
    }

    fn wait(&self, duration: Duration) {
        self.wall.wait(duration);
    }
}

impl<C: fmt::Debug> fmt::Debug for CounterClock<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CounterClock").field("wall", &self.wall).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clock::ScriptedClock;

    #[test]
    fn a_counter_that_was_reset_does_not_set_the_clock_back() {
        let ten_days = Duration::from_secs(10 * 86_400);
        let script = ScriptedClock::at(UnixTime::from_seconds(1_000_000));
        let (counter, cpu_counter) = quanta::Clock::mock();
        let clock = CounterClock { counter, ..CounterClock::against(&script) };

        cpu_counter.increment(ten_days);
        assert_eq!(clock.wall(), script.wall());
        cpu_counter.decrement(ten_days);
        assert_eq!(clock.wall(), script.wall());
        cpu_counter.increment(Duration::from_nanos(5));
        assert_eq!(clock.wall().as_nanos(), script.wall().as_nanos() + 5);
    }

    #[test]
    fn it_follows_every_step_of_the_other_clock() {
        let script = ScriptedClock::at(UnixTime::from_seconds(1_000));
        let clock = CounterClock::against(&script);
        for seconds in [1_000, 5_000, 2_000, -7] {
            let shown = UnixTime::from_seconds(seconds);
            script.set(shown);
            // The counter clock notices the step only when it next reads `script`, which can take a
            // millisecond. Wait for that.
            while clock.wall() != shown {
                std::thread::yield_now();
            }
            let later = clock.wall().as_nanos() - shown.as_nanos();
            assert!((0..=1_000_000).contains(&later), "{later} ns after {seconds} s");
        }
    }
}
