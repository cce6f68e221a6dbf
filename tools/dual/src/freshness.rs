//! Decides whether an instance may still use the phase that it last read. `Live` in `idgen-migrate`
//! uses this too.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use idgen_core::ErrorKind;
use idgen_core::clock::Clock;

/// The age of an instance's last successful read of the phase.
///
/// The age counts from when the read *began*, because its answer may have been delayed. Store the
/// phase before you call `renew`, and load it after you call `check`.
#[doc(hidden)]
#[derive(Debug)]
pub struct Freshness {
    limit: Duration,
    /// The monotonic time at which the read began. The release in `renew` pairs with the acquire in
    /// `check`, so the caller then loads a phase that is at least as new as that read.
    began_nanos: AtomicU64,
}

impl Freshness {
    /// Starts with a read that began at this monotonic time.
    #[must_use]
    pub fn new(limit: Duration, began: Duration) -> Self {
        Self { limit, began_nanos: AtomicU64::new(nanos(began)) }
    }

    /// Records a successful read that began at this monotonic time.
    pub fn renew(&self, began: Duration) {
        self.began_nanos.fetch_max(nanos(began), Ordering::Release);
    }

    /// Checks the age, by reading `clock` once. A cached time would not do: after a process was
    /// frozen, a request can run before the thread that updates the cache.
    ///
    /// # Errors
    /// Returns an error if the age is above the limit.
    pub fn check(&self, clock: &dyn Clock) -> Result<(), Stale> {
        let began = Duration::from_nanos(self.began_nanos.load(Ordering::Acquire));
        let age = clock.monotonic().saturating_sub(began);
        if age > self.limit { Err(Stale { age }) } else { Ok(()) }
    }

    pub(crate) fn limit(&self) -> Duration {
        self.limit
    }
}

/// An error returned when the phase may be out of date, because the last successful refresh was too
/// long ago. The next successful refresh ends it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stale {
    age: Duration,
}

impl Stale {
    /// Returns the kind of error, which is always `Unavailable`.
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        ErrorKind::Unavailable
    }
}

impl fmt::Display for Stale {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "the phase of the migration was last refreshed {:.1?} ago; check that this instance \
             refreshes it in the background, and which error `refresh` returns",
            self.age
        )
    }
}

impl std::error::Error for Stale {}

fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}
