//! Remembers the connections that a process has given up, because their backends can live on.
//!
//! A *backend* is the server's process or thread for a connection, and a *tag* is the number by
//! which we find it. A backend that waits for a standby or a lock does not notice that its client
//! has left. Nor does an idle one behind a broken network. Without a limit, retries would use up
//! the server's connections.
//!
//! **Invariant:** a process sends no request while the server shows that an old backend is busy, and
//! it gives up no connection while two old backends may live. So it occupies at most three.

use core::time::Duration;
use std::sync::{Mutex, MutexGuard};

use idgen_core::clock::{Clock, SystemClock};
use idgen_fork::IgnorePoison;

use super::Engine;

/// The most backends that a process occupies.
pub(super) const MOST_BACKENDS: usize = 3;

/// How long to assume that an abandoned backend is alive, if the server has no idle timeout.
pub(super) const UNSEEN_FOR: Duration = Duration::from_secs(360);

#[derive(Clone, Copy)]
struct Leftover {
    tag: u64,
    /// When the backend was last known to live, by the monotonic clock.
    seen: Duration,
    /// Whether we closed the connection while it was idle, so that its backend has probably ended.
    was_closed: bool,
}

/// The connections whose backends may still live.
#[derive(Default)]
pub(super) struct Leftovers(Mutex<Vec<Leftover>>);

impl Leftovers {
    fn all(&self) -> MutexGuard<'_, Vec<Leftover>> {
        self.0.lock().ignore_poison()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.all().is_empty()
    }

    pub(super) fn add(&self, tag: u64) {
        self.push(Leftover { tag, seen: SystemClock.monotonic(), was_closed: false });
    }

    /// Adds an idle connection that we close. It is forgotten unless the next sweep finds its backend.
    pub(super) fn add_closed(&self, tag: u64) {
        self.push(Leftover { tag, seen: SystemClock.monotonic(), was_closed: true });
    }

    fn push(&self, leftover: Leftover) {
        let mut all = self.all();
        // Keep only the latest ones. `backoff` has made the process wait until older ones timed
        // out.
        let expired = all.len().saturating_sub(MOST_BACKENDS - 1);
        all.drain(..expired);
        all.push(leftover);
    }

    pub(super) fn inherit(&self, old: &Self) {
        let old = old.all().clone();
        self.all().extend(old);
    }

    /// Returns how long to wait before opening another connection, if the current one is abandoned
    /// too. Zero unless that would exceed `MOST_BACKENDS`.
    pub(super) fn backoff<DB: Engine>(&self) -> Duration {
        // With this many old backends and the present one, the process is at its limit.
        const MOST_LEFTOVERS: usize = MOST_BACKENDS - 1;
        let Some([oldest, ..]) = self.all().last_chunk::<MOST_LEFTOVERS>().copied() else {
            return Duration::ZERO;
        };

        // Wait until the oldest of them has timed out on the server.
        let gone_at = oldest.seen + DB::IDLE_LIMIT.unwrap_or(UNSEEN_FOR);
        gone_at.saturating_sub(SystemClock.monotonic())
    }

    /// Ends the old backends where that is safe, and forgets those that are gone. Returns whether
    /// one is still busy.
    pub(super) async fn sweep<DB: Engine>(
        &self,
        connection: &mut DB::Connection,
    ) -> sqlx::Result<bool> {
        let tags: Vec<_> = self.all().iter().map(|leftover| leftover.tag).collect();
        if tags.is_empty() {
            return Ok(false);
        }

        let live_backends = match DB::sweep(connection, &tags).await {
            Ok(Some(live_backends)) => live_backends,
            // The server does not show its backends, or not to this user.
            Ok(None) | Err(sqlx::Error::Database(_)) => {
                self.all().retain(|leftover| !leftover.was_closed);
                return Ok(false);
            }
            Err(error) => return Err(error),
        };

        self.all().retain_mut(|leftover| {
            let Some(backend) = live_backends.iter().find(|backend| backend.tag == leftover.tag)
            else {
                return false;
            };
            if backend.is_busy {
                leftover.seen = SystemClock.monotonic();
            }
            true
        });
        Ok(live_backends.iter().any(|backend| backend.is_busy))
    }
}
