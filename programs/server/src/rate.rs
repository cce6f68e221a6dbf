//! A rate limit in ids per second, implemented as a token bucket in one atomic integer.
//!
//! A batch may be larger than the bucket. The caller then goes into debt, and has to wait longer
//! for its next batch.

use std::num::NonZeroU64;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};

use crate::refusal::{Reason, Refusal};

/// One second in nanoseconds. The bucket holds as many ids as the rate allows in this time.
const SECOND_NANOS: u64 = 1_000_000_000;

/// Clones share one bucket.
#[derive(Clone, Debug)]
pub(crate) struct Rate {
    pub(crate) per_second: NonZeroU64,
    /// When the bucket will be full again, in nanoseconds of monotonic time.
    full_at: Arc<AtomicU64>,
}

impl Rate {
    /// A rate that takes over the bucket of `old`, so that a reload forgives no debt.
    pub(crate) fn new(per_second: NonZeroU64, old: Option<&Self>) -> Self {
        Self { per_second, full_at: old.map(|old| Arc::clone(&old.full_at)).unwrap_or_default() }
    }

    pub(crate) const fn per_minute(&self) -> u64 {
        self.per_second.get().saturating_mul(60)
    }

    /// Takes `count` ids from the bucket, unless it is empty.
    pub(crate) fn charge(&self, count: u64) -> Result<(), Refusal> {
        self.take(count, SystemClock.monotonic()).map_err(|wait| {
            let limit = self.per_second;
            let millis = wait.as_millis() + 1;
            let message =
                format!("the rate is limited to {limit} per second; retry in {millis} ms");
            Reason::RateLimited(wait).because(message)
        })
    }

    /// If the bucket is empty, returns how long to wait.
    fn take(&self, count: u64, now: Duration) -> Result<(), Duration> {
        let now = u64::try_from(now.as_nanos()).unwrap_or(u64::MAX);
        let cost = self.cost(count);
        let limit = now.saturating_add(SECOND_NANOS);

        let pay = |full_at: u64| (full_at < limit).then(|| full_at.max(now).saturating_add(cost));
        match self.full_at.try_update(Relaxed, Relaxed, pay) {
            Ok(_) => Ok(()),
            Err(full_at) => Err(Duration::from_nanos(full_at - limit)),
        }
    }

    /// Puts ids that were taken, but not issued, back into the bucket.
    pub(crate) fn refund(&self, count: u64) {
        let cost = self.cost(count);
        _ = self.full_at.try_update(Relaxed, Relaxed, |at| Some(at.saturating_sub(cost)));
    }

    /// In how many nanoseconds the bucket gains this many ids.
    const fn cost(&self, count: u64) -> u64 {
        count.saturating_mul(SECOND_NANOS).div_ceil(self.per_second.get())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEN: NonZeroU64 = NonZeroU64::new(10).unwrap();

    #[test]
    fn a_burst_after_a_long_pause_is_limited_to_one_second_of_ids() {
        let rate = Rate::new(TEN, None);
        let taken_at = |millis| {
            (0..99).filter(|_| rate.take(1, Duration::from_millis(millis)).is_ok()).count()
        };
        assert_eq!([5_000, 5_300, 60_000].map(taken_at), [10, 3, 10]);
    }

    #[test]
    fn a_large_batch_is_paid_for_afterwards() {
        let rate = Rate::new(TEN, None);
        assert_eq!(rate.take(100, Duration::ZERO), Ok(()));
        assert_eq!(rate.take(1, Duration::from_secs(2)), Err(Duration::from_secs(7)));
        assert_eq!(rate.take(1, Duration::from_millis(9_001)), Ok(()));
    }
}
