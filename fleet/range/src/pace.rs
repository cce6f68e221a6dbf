//! How fast a process uses a sequence, and the size of range that suits this rate.
//!
//! Time is sampled only at refills and when the status is read, so no timer is needed.

use core::time::Duration;

use crate::options::Options;

/// Limits a new range to `GROWTH` times the numbers issued since the last refill.
///
/// A range is sized to last for a minute by default. Without this limit, a burst of a few
/// milliseconds would count as a steady rate, and the next range would be far too large.
pub(crate) const GROWTH: u64 = 8;

/// The shortest time between two samples for the reported rate.
const BETWEEN_SAMPLES: Duration = Duration::from_secs(30);

/// How many numbers had been issued at a monotonic time.
#[derive(Clone, Copy)]
struct Sample {
    at: Duration,
    issued: u64,
}

pub(crate) struct Pace {
    pub(crate) issued: u64,
    /// The size that was chosen at the last refill.
    pub(crate) size: u64,
    refilled: Sample,
    /// The last two samples. The rate is measured from `older` until now, because `newer` may be
    /// only an instant old.
    older: Sample,
    newer: Sample,
}

impl Pace {
    pub(crate) const fn new(now: Duration) -> Self {
        let start = Sample { at: now, issued: 0 };
        Self { issued: 0, size: 0, refilled: start, older: start, newer: start }
    }

    /// The size of the next range: enough for `range_lasts`, at the rate since the last refill.
    pub(crate) fn next_size(&self, now: Duration, options: &Options) -> u64 {
        let used = self.issued - self.refilled.issued;
        let nanos = now.saturating_sub(self.refilled.at).as_nanos().max(1);
        let ideal = u128::from(used).saturating_mul(options.range_lasts.as_nanos()) / nanos;
        let ideal = u64::try_from(ideal).unwrap_or(u64::MAX);
        ideal.min(used.saturating_mul(GROWTH)).clamp(options.smallest, options.largest)
    }

    /// Stops counting numbers that were lent and not used. A sample may have counted them too.
    pub(crate) fn take_back(&mut self, count: u64) {
        self.issued = self.issued.saturating_sub(count);
        for sample in [&mut self.refilled, &mut self.older, &mut self.newer] {
            sample.issued = sample.issued.min(self.issued);
        }
    }

    pub(crate) fn note_refill(&mut self, now: Duration, size: u64) {
        self.size = size;
        self.refilled = Sample { at: now, issued: self.issued };
        self.sample(now);
    }

    pub(crate) const fn refilled_at(&self) -> Duration {
        self.refilled.at
    }

    /// Returns how many numbers are issued per second, measured over at least one second.
    pub(crate) fn rate(&mut self, now: Duration) -> f64 {
        self.sample(now);
        let seconds = now.saturating_sub(self.older.at).as_secs_f64();
        (self.issued - self.older.issued) as f64 / seconds.max(1.0)
    }

    fn sample(&mut self, now: Duration) {
        if now.saturating_sub(self.newer.at) >= BETWEEN_SAMPLES {
            self.older = self.newer;
            self.newer = Sample { at: now, issued: self.issued };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_follow_the_rate_up_and_down() {
        let (mut now, mut pace) = (Duration::ZERO, Pace::new(Duration::ZERO));
        let sizes = [1, 2_000, 2_000, 2_000, 2_000, 1_000_000, 1_000_000, 1_000_000, 100, 1];
        let sizes = sizes.map(|rate| {
            pace.issued += pace.size;
            now += Duration::from_secs(pace.size) / rate;
            pace.note_refill(now, pace.next_size(now, &Options::new()));
            pace.size / 1_000
        });
        assert_eq!(sizes, [1, 8, 64, 120, 120, 960, 7_680, 10_000, 6, 1]);
    }

    #[test]
    fn numbers_that_return_after_a_refill_count_as_unused() {
        let (mut pace, minute) = (Pace::new(Duration::ZERO), Duration::from_secs(60));
        pace.issued = 600;
        pace.note_refill(minute, 8_000);
        pace.take_back(100);
        assert_eq!(pace.next_size(2 * minute, &Options::new()), 1_000);
        assert_eq!(pace.rate(2 * minute), 0.0);
    }

    #[test]
    fn the_rate_falls_to_zero_at_rest() {
        let mut pace = Pace::new(Duration::ZERO);
        pace.issued = 600;
        assert_eq!([10, 30, 60].map(|at| pace.rate(Duration::from_secs(at))), [60.0, 20.0, 0.0]);
    }
}
