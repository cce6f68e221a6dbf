//! The offset of the system clock from the clock of a remote store.

use core::time::Duration;

use idgen_core::UnixTime;
use idgen_core::clock::Clock;

/// An idle lease contacts its store every 20 s, so an older answer means an outage.
const MAX_AGE: Duration = Duration::from_secs(60);

/// How far the system clock was ahead of the store's clock in one answer.
#[derive(Clone, Copy, Debug)]
pub struct ClockOffset {
    pub(crate) seconds: f64,
    /// The monotonic time of the answer.
    received: Duration,
}

impl ClockOffset {
    /// An offset above this many seconds causes a warning. Some stores report whole seconds only.
    pub const TOLERANCE: f64 = 2.0;

    /// Compares `clock` with the time in an answer that has just arrived. `sent` is the monotonic time
    /// of the request.
    ///
    /// The store read its clock at an unknown moment of the round trip. The result is the smallest
    /// offset that explains the answer, so a slow network does not look like a wrong clock.
    #[must_use]
    pub fn measure(store_time: UnixTime, sent: Duration, clock: &dyn Clock) -> Self {
        let at_most = (clock.wall().as_nanos() - store_time.as_nanos()) as f64 / 1e9;
        let received = clock.monotonic();
        let at_least = at_most - received.saturating_sub(sent).as_secs_f64();
        Self { seconds: 0_f64.clamp(at_least, at_most), received }
    }

    /// Returns the offset in seconds, unless the answer is too old.
    pub(crate) fn recent_seconds(self, clock: &dyn Clock) -> Option<f64> {
        (clock.monotonic().saturating_sub(self.received) <= MAX_AGE).then_some(self.seconds)
    }
}

#[cfg(test)]
mod tests {
    use idgen_core::clock::ScriptedClock;

    use super::*;

    #[test]
    fn neither_a_slow_answer_nor_an_old_one_counts() {
        for (store_time, expected) in [(95, 5.0), (100, 0.0), (103, 0.0), (108, -5.0)] {
            let clock = ScriptedClock::at(UnixTime::from_seconds(100));
            let sent = clock.monotonic();
            clock.advance(Duration::from_secs(3));
            let offset = ClockOffset::measure(UnixTime::from_seconds(store_time), sent, &clock);
            assert_eq!(offset.recent_seconds(&clock), Some(expected));

            clock.advance(2 * MAX_AGE);
            assert_eq!(offset.recent_seconds(&clock), None);
        }
    }
}
