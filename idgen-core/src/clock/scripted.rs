//! A clock for tests, which shows the time that the test sets.

use core::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use core::time::Duration;

use super::{Clock, NtpState};
use crate::UnixTime;

/// A fake clock for tests, which only moves when the test moves it. Waiting on this clock advances
/// it instead of blocking.
///
/// It keeps wall time in 64 bits of nanoseconds, so it covers the years 1677 to 2262.
///
/// # Example
/// ```
/// use core::time::Duration;
/// use idgen_core::UnixTime;
/// use idgen_core::clock::{Clock, ScriptedClock};
///
/// let clock = ScriptedClock::at(UnixTime::from_seconds(1_700_000_000));
/// clock.wait(Duration::from_millis(5));
/// assert_eq!(clock.wall(), UnixTime::from_millis(1_700_000_000_005));
///
/// clock.set(UnixTime::from_seconds(1_600_000_000)); // a step back
/// assert_eq!(clock.monotonic(), Duration::from_millis(5)); // monotonic time goes on
/// ```
#[doc(alias("MockClock", "FakeClock"))]
#[derive(Debug)]
pub struct ScriptedClock {
    /// Wall time in nanoseconds. The test writes it. Relaxed ordering is enough, as readers need
    /// only the number.
    wall: AtomicI64,
    /// Nanoseconds that have passed. Relaxed ordering is enough, as for `wall`.
    monotonic: AtomicU64,
    /// The report of the time service. Relaxed ordering is enough, as for `wall`.
    ntp: AtomicU64,
}

impl ScriptedClock {
    /// Creates a clock that shows the given time.
    #[must_use]
    pub const fn at(time: UnixTime) -> Self {
        Self {
            wall: AtomicI64::new(nanos(time)),
            monotonic: AtomicU64::new(0),
            ntp: AtomicU64::new(NtpState::Unknown.word()),
        }
    }

    /// Steps wall time, forward or back. Monotonic time does not change.
    pub fn set(&self, time: UnixTime) {
        self.wall.store(nanos(time), Ordering::Relaxed);
    }

    /// Sets the synchronisation state that this clock reports.
    pub fn set_ntp(&self, state: NtpState) {
        self.ntp.store(state.word(), Ordering::Relaxed);
    }

    /// Advances both wall time and monotonic time.
    pub fn advance(&self, duration: Duration) {
        let nanos = u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX);
        self.wall.fetch_add(i64::try_from(nanos).unwrap_or(i64::MAX), Ordering::Relaxed);
        self.monotonic.fetch_add(nanos, Ordering::Relaxed);
    }
}

impl Clock for ScriptedClock {
    fn wall(&self) -> UnixTime {
        UnixTime::from_nanos(self.wall.load(Ordering::Relaxed).into())
    }

    fn monotonic(&self) -> Duration {
        Duration::from_nanos(self.monotonic.load(Ordering::Relaxed))
    }

    /// Advances the clock at once, without blocking.
    fn wait(&self, duration: Duration) {
        self.advance(duration);
    }

    fn ntp(&self) -> NtpState {
        NtpState::of_word(self.ntp.load(Ordering::Relaxed))
    }
}

/// The time in nanoseconds, clamped to the range of `i64`.
#[expect(clippy::cast_possible_truncation, reason = "clamped to the range before")]
const fn nanos(time: UnixTime) -> i64 {
    let nanos = time.as_nanos();
    if nanos > i64::MAX as i128 {
        i64::MAX
    } else if nanos < i64::MIN as i128 {
        i64::MIN
    } else {
        nanos as i64
    }
}
