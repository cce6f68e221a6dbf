//! Holds the fetched batches, and decides when to request the next batch and how large it is.
//!
//! A batch expires `max_age` after it arrives. It is sized to last for one *period*: a second, or
//! `max_age / 4` if that is shorter. The next batch is due when less than one batch is left. So at
//! a steady rate the buffer lasts for one to two periods.
//!
//! All instants are monotonic time and come from the caller.

use core::ops::RangeInclusive;
use core::time::Duration;
use std::collections::VecDeque;

use crate::batch::Batch;

const LONGEST_PERIOD: Duration = Duration::from_secs(1);

/// Limits how fast the batch size grows. If callers took n values since the previous request, the
/// size grows to at most `GROWTH * n`. Without this limit, two calls in the same microsecond would
/// look like a rate of millions per second, and trigger a huge batch.
const GROWTH: usize = 4;

pub(crate) struct Buffer {
    /// Each batch with the instant at which it expires, the oldest first. No batch is empty.
    batches: VecDeque<(Batch, Duration)>,
    /// Values in all batches.
    len: usize,
    max_age: Duration,
    sizes: RangeInclusive<usize>,
    /// The current batch size, which stays within `sizes`.
    size: usize,
    /// When `size` was last adjusted.
    sized_at: Duration,
    /// Values that callers took since `sized_at`.
    used: usize,
    /// How many values were dropped because of their age.
    expired: u64,
}

impl Buffer {
    pub(crate) fn new(sizes: RangeInclusive<usize>, max_age: Duration) -> Self {
        Self {
            batches: VecDeque::new(),
            len: 0,
            max_age,
            size: *sizes.start(),
            sizes,
            sized_at: Duration::ZERO,
            used: 0,
            expired: 0,
        }
    }

    pub(crate) const fn len(&self) -> usize {
        self.len
    }

    pub(crate) const fn batch_size(&self) -> usize {
        self.size
    }

    pub(crate) const fn expired(&self) -> u64 {
        self.expired
    }

    pub(crate) fn push(&mut self, batch: Batch, now: Duration) {
        self.len += batch.len();
        self.batches.push_back((batch, now.saturating_add(self.max_age)));
    }

    pub(crate) fn drop_expired(&mut self, now: Duration) {
        while let Some((batch, _)) = self.batches.front().filter(|(_, expiry)| *expiry <= now) {
            self.len -= batch.len();
            self.expired += batch.len() as u64;
            self.batches.pop_front();
        }
    }

    pub(crate) fn clear(&mut self) {
        self.batches.clear();
        self.len = 0;
    }

    /// Fills the front of `out` from the oldest batch. Returns the number of values and the instant
    /// at which they expire, or `None` if the buffer is empty.
    #[inline]
    pub(crate) fn take(&mut self, out: &mut [u128]) -> Option<(usize, Duration)> {
        let (batch, expiry) = self.batches.front_mut()?;
        let count = batch.take(out);
        let expiry = *expiry;
        if batch.len() == 0 {
            self.batches.pop_front();
        }
        self.len -= count;
        self.used += count;
        Some((count, expiry))
    }

    /// Whether it is time to request another batch. That is so if fewer values are left than one
    /// batch has, or if even the newest batch is halfway to its expiry.
    pub(crate) fn needs_batch(&self, now: Duration) -> bool {
        let newest = self.batches.back().map_or(Duration::ZERO, |(_, expiry)| *expiry);
        self.len < self.size || newest.saturating_sub(now) <= self.max_age / 2
    }

    /// Adjusts the batch size to the rate of use since the last adjustment, and returns how many
    /// values to request. `missing` is the number of values that a waiting caller still needs.
    pub(crate) fn plan_batch(&mut self, missing: usize, now: Duration) -> usize {
        let least = *self.sizes.start();
        let most = *self.sizes.end();

        // Size the batch to last for one period. The buffer holds up to two batches, so at a steady
        // rate an id is used within two periods, which is at most `max_age / 2`. Ids therefore
        // expire only if the rate of use drops by more than half.
        let period = LONGEST_PERIOD.min(self.max_age / 4);
        let elapsed = now.saturating_sub(self.sized_at).as_nanos().max(1);
        let per_period = self.used as u128 * period.as_nanos() / elapsed;

        // In one step, the size shrinks by at most half, and grows only as far as `GROWTH` allows.
        self.size = usize::try_from(per_period)
            .unwrap_or(usize::MAX)
            .clamp(self.size / 2, self.size.max(self.used.saturating_mul(GROWTH)))
            .clamp(least, most);

        self.used = 0;
        self.sized_at = now;
        missing.clamp(self.size, most)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// A buffer with a server that answers at once.
    struct Scripted {
        buffer: Buffer,
        now: Duration,
        next: u64,
    }

    impl Scripted {
        fn new() -> Self {
            Self { buffer: Buffer::new(16..=5_000, 5 * SECOND), now: SECOND, next: 0 }
        }

        /// Simulates `calls` calls that each take one value, with `pause` between them. Returns how
        /// many calls found the buffer empty.
        fn misses(&mut self, calls: u32, pause: Duration) -> u32 {
            let mut misses = 0;
            for _ in 0..calls {
                self.now += pause;
                self.buffer.drop_expired(self.now);
                misses += u32::from(self.buffer.take(&mut [0]).is_none());
                if self.buffer.needs_batch(self.now) {
                    let count = self.buffer.plan_batch(0, self.now);
                    self.buffer.push(Batch::Run { first: self.next, step: 1, count }, self.now);
                    self.next += count as u64;
                }
            }
            misses
        }
    }

    #[test]
    fn the_size_follows_the_rate_up_and_down_within_its_limits() {
        let mut script = Scripted::new();
        for (rate, seconds, size) in [(1_000, 5, 1_000), (20_000, 2, 5_000), (100, 40, 100)] {
            script.misses(rate * seconds, SECOND / rate);
            assert_eq!(script.buffer.batch_size(), size, "at {rate} per second");
        }
    }

    #[test]
    fn at_a_steady_rate_only_the_first_call_waits_and_nothing_expires() {
        let mut script = Scripted::new();
        assert_eq!(script.misses(30_000, SECOND / 1_000), 1);
        assert_eq!(script.buffer.expired(), 0);
    }

    #[test]
    fn a_slow_caller_gets_a_new_batch_before_the_last_one_expires() {
        assert_eq!(Scripted::new().misses(100, 2 * SECOND), 1);
    }

    #[test]
    fn a_few_quick_calls_do_not_fetch_a_large_batch() {
        let mut script = Scripted::new();
        script.misses(5, Duration::from_nanos(10));
        assert_eq!(script.next, 32);
    }

    #[test]
    fn a_batch_expires_exactly_at_the_age_limit() {
        let mut buffer = Buffer::new(1..=9, 5 * SECOND);
        buffer.push(Batch::Narrow(vec![1, 2, 3].into_iter()), SECOND);
        buffer.push(Batch::Wide(vec![7, 8].into_iter()), 2 * SECOND);
        buffer.drop_expired(6 * SECOND - Duration::from_nanos(1));
        assert_eq!(buffer.len(), 5);
        buffer.drop_expired(6 * SECOND);
        let mut out = [0; 3];
        assert_eq!(buffer.take(&mut out), Some((2, 7 * SECOND)));
        assert_eq!((out, buffer.expired()), ([7, 8, 0], 3));
    }
}
