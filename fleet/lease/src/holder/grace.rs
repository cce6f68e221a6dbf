//! The grace period in which calls wait longer than usual, after a fork or a thaw.
//!
//! A forked child must connect to the store and acquire a node id. A *thawed* process was frozen
//! until its window had expired, and its first request may time out on a dead connection. Both can
//! take longer than the default `max_wait` on a healthy store.
//!
//! All calls share one period, so that an outage does not make each of them wait that long.

use core::time::Duration;
use std::sync::Mutex;

use crate::process::lock;

const LENGTH: Duration = Duration::from_secs(5);

/// The grace period of one process. All times are monotonic.
#[derive(Default)]
pub(crate) struct Grace(Mutex<GracePeriod>);

#[derive(Default)]
struct GracePeriod {
    /// Whether the process was thawed, and has had neither a window nor a waiting call since.
    is_thawed: bool,
    /// The end of the latest period.
    end: Option<Duration>,
}

impl Grace {
    pub(crate) fn note_thaw(&self) {
        lock(&self.0).is_thawed = true;
    }

    /// A period that has begun continues, because its calls may not have been served yet.
    pub(crate) fn note_window(&self) {
        lock(&self.0).is_thawed = false;
    }

    /// Notes that a call waits in a forked child without a node id. Only the first such call counts.
    pub(crate) fn note_stall_after_fork(&self, now: Duration) {
        lock(&self.0).end.get_or_insert(now + LENGTH);
    }

    /// Returns how long the period lets a call wait in all. The first call after a thaw begins one.
    pub(crate) fn wait_limit(&self, stalled_at: Duration, now: Duration) -> Duration {
        let mut state = lock(&self.0);
        if state.is_thawed {
            *state = GracePeriod { is_thawed: false, end: Some(now + LENGTH) };
        }

        // The call may have stalled before the process was frozen.
        state.end.unwrap_or_default().saturating_sub(stalled_at).min(LENGTH)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit_at(grace: &Grace, second: u64) -> u64 {
        let now = Duration::from_secs(second);
        grace.wait_limit(now, now).as_secs()
    }

    #[test]
    fn the_calls_of_a_child_share_one_period() {
        let grace = Grace::default();
        let limits = [100, 102, 106].map(|second| {
            grace.note_stall_after_fork(Duration::from_secs(second));
            limit_at(&grace, second)
        });
        assert_eq!(limits, [5, 3, 0]);
    }

    #[test]
    fn each_thaw_has_a_period_unless_a_window_arrives_first() {
        let grace = Grace::default();
        for start in [100, 200] {
            grace.note_thaw();
            assert_eq!([0, 2, 6].map(|later| limit_at(&grace, start + later)), [5, 3, 0]);
        }

        grace.note_thaw();
        grace.note_window();
        assert_eq!(limit_at(&grace, 300), 0);
    }
}
