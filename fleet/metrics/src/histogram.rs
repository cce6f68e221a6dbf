//! Histograms of durations.
//!
//! `History` needs to add histograms together and to compute quantiles. The histogram type of
//! `prometheus-client` supports neither, so this crate has its own.

use core::time::Duration;

/// Upper bounds of the buckets, in nanoseconds.
///
/// The alert thresholds, 10 µs and 1 s, are bucket bounds on purpose. Quantiles are interpolated
/// within a bucket, so a threshold inside a bucket could put an estimate on the wrong side of it.
#[rustfmt::skip]
const BOUNDS_NANOS: [u64; 20] = [
    3, 10, 30, 100, 300,
    1_000, 3_000, 10_000, 30_000, 100_000, 300_000,
    1_000_000, 3_000_000, 10_000_000, 30_000_000, 100_000_000, 300_000_000,
    1_000_000_000, 3_000_000_000, 10_000_000_000,
];

/// Counts of durations from 3 ns to 10 s, in two buckets for each power of ten.
#[derive(Clone, Debug, Default)]
pub struct Histogram {
    /// One count for each bound, and a last count for all longer durations.
    counts: [u64; BOUNDS_NANOS.len() + 1],
    sum_nanos: u128,
}

impl Histogram {
    /// The number of recorded durations.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.counts.iter().sum()
    }

    /// Estimates a quantile by linear interpolation within a bucket. `share` is from 0 to 1: 0.99
    /// gives the 99th percentile. `None` if the histogram is empty.
    #[must_use]
    pub fn quantile_seconds(&self, share: f64) -> Option<f64> {
        let mut rank = share.clamp(0.0, 1.0) * self.count() as f64;
        let mut lower = 0.0;
        for (upper, count) in self.buckets() {
            if count > 0 && rank <= count as f64 {
                let width = if upper.is_finite() { upper - lower } else { 0.0 };
                return Some(lower + width * rank / count as f64);
            }
            rank -= count as f64;
            lower = upper;
        }
        None
    }

    pub(crate) fn record(&mut self, duration: Duration) {
        self.record_nanos(nanos(duration));
    }

    #[inline]
    pub(crate) fn record_nanos(&mut self, nanos: u64) {
        self.record_many(1, nanos);
    }

    /// Records `count` equal durations.
    #[inline]
    pub(crate) fn record_many(&mut self, count: u64, nanos: u64) {
        // Most calls fall into one of the first buckets, so this is faster than a binary search.
        let bucket = BOUNDS_NANOS.iter().take_while(|&&bound| bound < nanos).count();
        self.counts[bucket] += count;
        self.sum_nanos += u128::from(count) * u128::from(nanos);
    }

    pub(crate) fn add(&mut self, other: &Self) {
        for (count, more) in self.counts.iter_mut().zip(other.counts) {
            *count += more;
        }
        self.sum_nanos += other.sum_nanos;
    }

    /// Returns the sum of the recorded durations.
    #[must_use]
    pub fn sum_seconds(&self) -> f64 {
        self.sum_nanos as f64 / 1e9
    }

    /// Returns each bucket's upper bound in seconds, and its count. The last bound is infinite. Unlike
    /// in Prometheus, a count does not include the lower buckets.
    pub fn buckets(&self) -> impl Iterator<Item = (f64, u64)> {
        let bounds = BOUNDS_NANOS.iter().map(|&nanos| nanos as f64 / 1e9);
        bounds.chain([f64::INFINITY]).zip(self.counts)
    }
}

/// Converts a duration to nanoseconds, saturating at 584 years.
pub(crate) fn nanos(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX)
}
