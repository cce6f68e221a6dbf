//! The settings of a client, and their limits.

use core::ops::RangeInclusive;
use core::time::Duration;

use crate::error::Error;

/// Limits a batch to 16 MB.
const LARGEST_BATCH: usize = 1_000_000;

/// The lowest `max_age` that is allowed. With less, a batch would expire before the thread that is
/// waiting for it has woken up.
const SHORTEST_AGE: Duration = Duration::from_millis(10);

const TIMEOUTS: RangeInclusive<Duration> = Duration::from_millis(1)..=Duration::from_secs(3_600);

/// The methods of `Builder` explain the fields.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    pub(crate) batch_sizes: RangeInclusive<usize>,
    pub(crate) max_age: Duration,
    pub(crate) max_wait: Duration,
    pub(crate) request_timeout: Duration,
    pub(crate) fallback_after: Duration,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            batch_sizes: 16..=100_000,
            max_age: Duration::from_secs(5),
            max_wait: Duration::from_secs(30),
            request_timeout: Duration::from_secs(1),
            fallback_after: Duration::from_millis(100),
        }
    }
}

impl Settings {
    pub(crate) fn check(&self) -> Result<(), Error> {
        let Self { batch_sizes: sizes, max_age, request_timeout, .. } = self;
        let problem = if sizes.is_empty() || *sizes.start() == 0 || *sizes.end() > LARGEST_BATCH {
            format!("batch_sizes {sizes:?} is not a range within 1..={LARGEST_BATCH}")
        } else if *max_age < SHORTEST_AGE {
            format!("max_age {max_age:?} is less than {SHORTEST_AGE:?}")
        } else if !TIMEOUTS.contains(request_timeout) {
            format!("request_timeout {request_timeout:?} is not in {TIMEOUTS:?}")
        } else {
            return Ok(());
        };
        Err(Error::Setting(problem))
    }
}
