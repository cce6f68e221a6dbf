//! Waiting for an id, up to a limit.

use core::time::Duration;

#[cfg(feature = "std")]
use super::queue::{Place, Served};
use crate::clock::Ticks;
use crate::{FillError, GenerateError, Name, Stall};

/// How often a waiting generator checks for a new window.
const WINDOW_POLL: Duration = Duration::from_millis(1);

/// The largest number of pauses in one wait. A wait ends when its pauses add up to `max_wait`. If
/// the clock stands still, a pause may seem to take no time, and the wait would never end. So every
/// pause counts as at least `max_wait / MOST_PAUSES`.
const MOST_PAUSES: u32 = 1_000_000;

/// Waits and retries when a generator cannot issue an id at the moment.
///
/// Depending on the `Stall`, it waits until a later tick begins or until a window is granted, but
/// no longer than a limit. The wait ends even if the clock stands still. The waiting thread holds
/// no lock. `Patience` alone serves threads in no order; the generators of this crate add a queue.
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
    /// If `out` could not be filled within the allowed wait. The error says why, and how many ids
    /// were written.
    #[inline]
    pub fn fill<I>(
        &self,
        out: &mut [I],
        attempt: impl Fn(&mut [I]) -> Result<usize, Stall>,
    ) -> Result<(), FillError> {
        let mut filled = 0;
        while filled < out.len() {
            filled += match attempt(&mut out[filled..]) {
                Ok(len) => len,
                Err(stall) => self
                    .until(stall, || attempt(&mut out[filled..]))
                    .map_err(|error| FillError::new(filled, out.len(), error))?,
            };
        }
        Ok(())
    }

    /// Waits and retries until an attempt succeeds or the limit is reached.
    ///
    /// # Errors
    /// If no attempt succeeded within the limit. If waiting cannot help, this returns immediately.
    #[cold]
    pub fn until<R>(
        &self,
        mut stall: Stall,
        mut attempt: impl FnMut() -> Result<R, Stall>,
    ) -> Result<R, GenerateError> {
        let mut waited = Duration::ZERO;
        loop {
            waited += self.counted(self.pause(stall, self.time_left(stall, waited)?));
            match attempt() {
                Ok(made) => return Ok(made),
                Err(again) => stall = again,
            }
        }
    }

    /// Like `until`, for a caller in a queue. `attempt` calls [`Place::attempt`] with its arguments.
    #[cfg(feature = "std")]
    #[doc(hidden)]
    #[cold]
    pub fn in_turn<'q, R>(
        &self,
        place: &mut Place<'q>,
        mut stall: Stall,
        mut attempt: impl FnMut(&mut Place<'q>, bool) -> Option<Result<Served<R>, Stall>>,
    ) -> Result<Served<R>, GenerateError> {
        let mut waited = Duration::ZERO;
        loop {
            let left = self.time_left(stall, waited)?;
            let paused = if place.is_first() { self.pause(stall, left) } else { place.sleep(left) };
            waited += self.counted(paused);
            match attempt(place, waited >= self.max_wait) {
                Some(Ok(served)) => return Ok(served),
                Some(Err(again)) => stall = again,
                None => {}
            }
        }
    }

    /// Fails if the time is over, or if waiting cannot help.
    fn time_left(&self, stall: Stall, waited: Duration) -> Result<Duration, GenerateError> {
        let left = self.max_wait.saturating_sub(waited);
        if left.is_zero() || matches!(stall, Stall::LayoutEnded { .. }) {
            return Err(GenerateError::from_stall(self.scheme, stall, waited));
        }
        Ok(left)
    }

    fn pause(&self, stall: Stall, left: Duration) -> Duration {
        match stall.retry_tick() {
            Some(tick) => self.ticks.wait_for(tick, left),
            None => self.ticks.wait_for(u64::MAX, left.min(WINDOW_POLL)),
        }
    }

    /// How much of `max_wait` a pause has used.
    fn counted(&self, paused: Duration) -> Duration {
        paused.max(self.max_wait / MOST_PAUSES).max(Duration::from_nanos(1))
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
