//! Waiting for an id, up to a limit.

use core::time::Duration;

use super::wait::blocking::block_alone;
use super::wait::fill_in_parts;
use crate::clock::Ticks;
use crate::{FillError, GenerateError, Name, Stall};

/// A retry loop with a timeout, for a generator that has no id available.
///
/// Depending on the `Stall`, it waits until a later tick begins or until a window is granted, but
/// no longer than a limit. The wait ends even if the clock stands still. The waiting thread holds
/// no lock. `Patience` is not fair among threads; this crate's generators add a queue for that.
///
/// # Example
/// ```
/// use core::time::Duration;
/// use idgen_core::clock::{Clock, ClockTicks, ScriptedClock};
/// use idgen_core::generator::Patience;
/// use idgen_core::{Name, Stall, Timebase, UnixTime};
///
/// let millis = Timebase::new(UnixTime::EPOCH, Duration::from_millis(1));
/// let clock = ScriptedClock::at(UnixTime::from_millis(1_000));
/// let ticks = ClockTicks::new(&clock, millis);
/// let patience = Patience::new(&ticks, Duration::from_millis(5), Name::new("snowflake"));
///
/// let stall = Stall::SequenceExhausted { now: 1_000, last: 1_010, retry: 1_003 };
/// assert_eq!(patience.until(stall, || Ok(7)), Ok(7));
/// assert_eq!(clock.wall(), UnixTime::from_millis(1_003));
/// let far = Stall::SequenceExhausted { now: 1_003, last: 1_999, retry: 2_000 };
/// assert!(patience.until(far, || Err::<(), _>(far)).is_err());
/// assert_eq!(clock.wall(), UnixTime::from_millis(1_008));
/// ```
#[doc(alias("Retry", "Timeout"))]
#[derive(Debug)]
pub struct Patience<'a, T> {
    ticks: &'a T,
    max_wait: Duration,
    scheme: Name,
}

impl<'a, T: Ticks> Patience<'a, T> {
    /// Creates a `Patience` that uses `ticks` to wait, for at most `max_wait` each time. The name
    /// `scheme` appears in errors.
    pub const fn new(ticks: &'a T, max_wait: Duration, scheme: Name) -> Self {
        Self { ticks, max_wait, scheme }
    }

    /// Fills `out` by calling `attempt` repeatedly. Each call fills a part. After a stall, waits
    /// before the next call.
    ///
    /// # Errors
    /// Returns an error if no further id becomes available within the time limit. The error reports
    /// how many ids were written.
    #[inline]
    pub fn fill<I>(
        &self,
        out: &mut [I],
        attempt: impl Fn(&mut [I]) -> Result<usize, Stall>,
    ) -> Result<(), FillError> {
        fill_in_parts(out, &attempt, |stall, rest| self.until(stall, || attempt(rest)))
    }

    /// Waits and retries until an attempt succeeds or the limit is reached.
    ///
    /// # Errors
    /// Returns an error if no attempt succeeds within the time limit, or immediately if waiting
    /// cannot help.
    #[cold]
    pub fn until<R>(
        &self,
        stall: Stall,
        attempt: impl FnMut() -> Result<R, Stall>,
    ) -> Result<R, GenerateError> {
        let wait_for = |tick, at_most| self.ticks.wait_for(tick, at_most);
        block_alone(self.scheme, stall, self.max_wait, wait_for, attempt)
    }
}

#[cfg(all(test, feature = "std", not(loom)))]
#[allow(clippy::unwrap_used, reason = "a wait that succeeds should panic")]
mod tests {
    use core::cell::Cell;
    use std::sync::Mutex;

    use super::*;
    use crate::clock::{Clock, ClockTicks};
    use crate::{Timebase, UnixTime};

    const MAX_WAIT: Duration = Duration::from_secs(1);

    /// A clock that always shows the same time. It records how long each wait should be.
    #[derive(Debug, Default)]
    struct Frozen {
        waits: Mutex<Vec<Duration>>,
    }

    impl Clock for Frozen {
        fn wall(&self) -> UnixTime {
            UnixTime::from_millis(1_000)
        }

        fn monotonic(&self) -> Duration {
            Duration::ZERO
        }

        fn wait(&self, duration: Duration) {
            self.waits.lock().unwrap().push(duration);
        }
    }

    fn wait_until_timeout(ticks: &impl Ticks, stall: Stall) -> (GenerateError, u32) {
        let patience = Patience::new(ticks, MAX_WAIT, Name::new("frozen"));
        let attempts = Cell::new(0);
        let attempt = || {
            attempts.set(attempts.get() + 1);
            assert!(attempts.get() <= 2_000_000, "the wait does not end");
            Err::<(), _>(stall)
        };
        (patience.until(stall, attempt).unwrap_err(), attempts.get())
    }

    /// A frozen clock cannot measure how long a pause took, so each pause counts with its requested
    /// length. These lengths must add up to exactly `MAX_WAIT`.
    #[test]
    fn a_wait_on_a_clock_that_stands_still_ends_at_the_limit() {
        let stalls = [
            Stall::WindowEnded { now: 1_000, end: 900 },
            Stall::SequenceExhausted { now: 1_000, last: 1_010, retry: 1_001 },
            Stall::ClockRegressed { now: 1_000, last: 90_000, retry: 80_000 },
        ];
        for stall in stalls {
            let clock = Frozen::default();
            let base = Timebase::new(UnixTime::EPOCH, Duration::from_millis(1));
            wait_until_timeout(&ClockTicks::new(&clock, base), stall);
            let waits: Duration = clock.waits.lock().unwrap().iter().sum();
            assert_eq!(waits, MAX_WAIT, "{stall:?}");
        }
    }

    /// A source of ticks that reports that each wait took no time.
    #[derive(Debug)]
    struct Instant;

    impl Ticks for Instant {
        fn now(&self) -> u64 {
            1_000
        }

        fn wait_for(&self, _: u64, _: Duration) -> Duration {
            Duration::ZERO
        }
    }

    #[test]
    fn pauses_of_no_length_are_counted() {
        let (_, attempts) =
            wait_until_timeout(&Instant, Stall::WindowEnded { now: 1_000, end: 900 });
        assert_eq!(attempts, 1_000_000);
    }
}
