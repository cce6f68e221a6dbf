//! The limit on the counters that a leased Lamport clock observes.
//!
//! A Lamport clock has a counter instead of a time. When it *observes* another process's id, its own
//! counter jumps past that id's.
//!
//! If a store loses its records, it restarts such counters at the number of microseconds since
//! 1970, plus the longest window. That is safe only if no counter was ever higher. Observing a huge
//! counter from a faulty peer would break that rule in a folder, and would stall the clock on a
//! server. So the clock accepts a higher counter only if the store has already granted it.

use std::sync::atomic::{AtomicU64, Ordering};

use idgen_core::clock::{Clock, SystemClock};

use crate::rules::grant::first_after;
use crate::{Hold, Lease, StoreError};

/// What a lease knows of its store's counters. A forked child inherits it. The fields guard no other
/// memory, and an old value only causes a request to the store, so relaxed ordering is enough.
#[derive(Default)]
pub(crate) struct CounterLimit {
    /// The limit by the store's clock, minus the microseconds of the monotonic clock. It is 0 if the
    /// store tells no time.
    limit_offset: AtomicU64,
    /// The greatest end of a granted window that was read from the store.
    mark: AtomicU64,
}

impl CounterLimit {
    /// Notes the store's time, if the lease's scheme is a counter.
    pub(crate) fn note_store_time(&self, lease: &Lease, hold: &dyn Hold) {
        if lease.realm.scheme().timebase.is_none()
            && let Some(time) = hold.latest_time()
        {
            let limit = first_after(&lease.realm, time, lease.longest_window());
            self.limit_offset.store(limit.saturating_sub(monotonic_micros()), Ordering::Relaxed);
        }
    }

    /// Returns the limit below which counters can be accepted without asking the store.
    pub(crate) fn known(&self) -> u64 {
        let by_clock = match self.limit_offset.load(Ordering::Relaxed) {
            0 => 0,
            limit_offset => limit_offset.saturating_add(monotonic_micros()),
        };
        by_clock.max(self.mark.load(Ordering::Relaxed))
    }

    /// The first counter that the clock must refuse. The call reads the marks of all node ids only if it
    /// would otherwise refuse `counter`.
    pub(crate) fn limit(&self, lease: &Lease, counter: u64) -> Result<u64, StoreError> {
        let known = self.known();
        if counter < known {
            return Ok(known);
        }

        let nodes = lease.store.nodes(&lease.realm)?;
        let mark = nodes.iter().map(|node| node.mark).max().unwrap_or(0);
        self.mark.fetch_max(mark, Ordering::Relaxed);
        Ok(known.max(mark))
    }
}

fn monotonic_micros() -> u64 {
    u64::try_from(SystemClock.monotonic().as_micros()).unwrap_or(u64::MAX)
}
