//! Detects from a lender's calls whether its store is failing.
//!
//! A borrower (a process that leases its node id through this server) has only a few seconds to
//! find a replica that works. It must not spend them on a replica that is waiting for a failed
//! store, so the lender shortens its waits during an outage.

use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use idgen_fork::IgnorePoison;
use tokio::time::Instant;

/// The store is failing if calls are running, but none has ended for this long. A borrower retries
/// after 2 s.
const SILENT_FOR: Duration = Duration::from_millis(1_500);

/// After this time, a failed call says nothing about the store.
const REMEMBERED_FOR: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(crate) struct Outage(Mutex<Calls>);

#[derive(Default)]
struct Calls {
    running: usize,
    /// Since when calls have been running, while none has ended.
    waiting_since: Option<Instant>,
    /// When the last call ended, if the store failed it.
    failed_at: Option<Instant>,
}

impl Outage {
    pub(crate) fn begin_call(&self, now: Instant) {
        let mut calls = self.calls();
        calls.running += 1;
        calls.waiting_since.get_or_insert(now);
    }

    pub(crate) fn end_call(&self, has_failed: bool, now: Instant) {
        let mut calls = self.calls();
        calls.running -= 1;
        calls.waiting_since = (calls.running > 0).then_some(now);
        calls.failed_at = has_failed.then_some(now);
    }

    pub(crate) fn is_going_on(&self, now: Instant) -> bool {
        let calls = self.calls();
        calls.failed_at.is_some_and(|time| now - time < REMEMBERED_FOR)
            || calls.waiting_since.is_some_and(|time| now - time >= SILENT_FOR)
    }

    fn calls(&self) -> MutexGuard<'_, Calls> {
        self.0.lock().ignore_poison()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outage_begins_with_silence_or_a_failure_and_ends_with_an_answer() {
        let outage = Outage::default();
        let begun = Instant::now();
        let at = |seconds| begun + Duration::from_secs(seconds);
        outage.begin_call(at(0));
        outage.begin_call(at(1));
        assert_eq!([1, 2].map(|second| outage.is_going_on(at(second))), [false, true]);
        outage.end_call(false, at(2));
        assert!(!outage.is_going_on(at(3)));
        outage.end_call(true, at(3));
        assert_eq!([3, 12, 13].map(|second| outage.is_going_on(at(second))), [true, true, false]);
    }
}
