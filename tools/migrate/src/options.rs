//! Sets how a migration is carried out: how long it waits, how fast it goes, and what it reports.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use idgen_core::clock::{Clock, SystemClock};

#[cfg(feature = "failpoints")]
use crate::failpoints::Failpoints;
use crate::{Acceptance, Error, Phase};

/// How a step retries when it cannot get its locks. Each attempt waits twice as long as the one
/// before, up to a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ladder {
    /// How long the first attempt waits.
    pub first: Duration,
    /// The longest time that any attempt waits for its locks. Keep it short: while an attempt
    /// waits, all later statements on the table queue up behind it.
    pub longest: Duration,
    /// How many attempts there are.
    pub attempts: u32,
    /// The minimum pause between two attempts, which lets other clients use the table. See
    /// [`rest`](Self::rest) for when the pause is longer.
    pub pause: Duration,
}

impl Default for Ladder {
    fn default() -> Self {
        Self {
            first: Duration::from_millis(50),
            longest: Duration::from_secs(2),
            attempts: 20,
            pause: Duration::from_millis(200),
        }
    }
}

impl Ladder {
    /// How long the attempt with this number waits for its locks. The first attempt has number 0.
    #[must_use]
    pub fn wait(&self, attempt: u32) -> Duration {
        self.first.saturating_mul(1_u32.checked_shl(attempt).unwrap_or(u32::MAX)).min(self.longest)
    }

    /// Returns how long to pause after a failed attempt: `held_up` or `pause`, whichever is longer.
    /// `held_up` is how long the attempt may have blocked other clients.
    ///
    /// The pause lets the blocked clients catch up. For example, if they keep the table busy half
    /// of the time, they need 2 s to catch up after being blocked for 2 s. On a busier table, they
    /// need longer than the pause.
    #[must_use]
    pub fn rest(&self, held_up: Duration) -> Duration {
        self.pause.max(held_up)
    }
}

/// Receives progress reports.
pub trait Watch: Send + Sync {
    /// Called when a step that changes the schema begins.
    fn step(&self, _title: &str) {}
    /// Called when the backfill has made progress in the column `what`: `done` rows are filled, and
    /// `of` is the total.
    fn rows(&self, _what: &str, _done: i64, _of: i64) {}
    /// Called with the reason whenever the backfill has to wait.
    fn waits(&self, _why: &str) {}
    /// Called while the migration waits to enter a phase. The text says what the migration waits
    /// for, which is one or more of these:
    ///
    /// - All app instances must follow the current phase.
    /// - All clocks must reach the first tick that apps may use for new rows.
    /// - Clients must stop writing only old ids.
    fn gate(&self, _into: Phase, _whom: &str) {}
}

/// Ignores all reports.
#[derive(Clone, Copy, Debug)]
pub struct Unwatched;

impl Watch for Unwatched {}

/// How a migration is carried out.
#[derive(Clone)]
pub struct Options {
    /// Name of the operator, for the audit trail.
    pub who: String,
    /// The timeouts and retries for the locks of each step.
    pub ladder: Ladder,
    /// The number of rows that the backfill fills in one transaction.
    pub chunk_rows: i64,
    /// The number of backfill workers that run concurrently.
    pub workers: usize,
    /// The fraction of time that a backfill worker is busy, from 0 to 1; it rests for the
    /// remainder. The default is 1, or 0.5 on engines with one writer at a time.
    pub duty: Option<f64>,
    /// How far any replica may lag before the backfill waits.
    pub max_lag: Duration,
    /// How long the backfill waits for a lagging replica before it stops with an error.
    pub lag_patience: Duration,
    /// How long to wait, after the backfill, for transactions that are still open. Their snapshots
    /// can be too old to include the backfill's writes.
    ///
    /// This is also the lock timeout of steps that block no other clients while they wait.
    pub patience: Duration,
    /// How long a phase change waits if a check fails only because it is too early.
    ///
    /// These checks pass by themselves after a while:
    ///
    /// - All app instances follow the current phase.
    /// - The clocks have reached the first tick that apps may use for new rows.
    /// - The [quiet](Self::quiet) time is over.
    pub gate_patience: Duration,
    /// How many times a chunk is tried again after a deadlock or a lost connection.
    pub retries: u32,
    /// How long a worker of the backfill waits for an answer before it reconnects.
    pub answer_within: Duration,
    /// An instance of the app counts as gone if it has not reported for this long.
    pub instance_gone: Duration,
    /// How much time must pass after the last write by a client that uses only old ids. Until then,
    /// the migration does not enter `old-writes-stopped`.
    pub quiet: Duration,
    /// Names of the findings and failed checks that the operator accepts, so that they do not stop
    /// the migration.
    pub accepted: Vec<String>,
    /// Like `accepted`, for single objects.
    pub answered: Vec<Acceptance>,
    /// Receives progress reports.
    pub watch: Arc<dyn Watch>,
    /// The operator's clock.
    pub clock: Arc<dyn Clock>,
    /// Where a test stops the migration.
    #[cfg(feature = "failpoints")]
    pub failpoints: Failpoints,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            who: "unknown user".into(),
            ladder: Ladder::default(),
            chunk_rows: 2_000,
            workers: 2,
            duty: None,
            max_lag: Duration::from_secs(5),
            lag_patience: Duration::from_secs(600),
            patience: Duration::from_secs(60),
            gate_patience: Duration::ZERO,
            retries: 20,
            answer_within: Duration::from_secs(300),
            instance_gone: Duration::from_secs(30),
            quiet: Duration::from_secs(60),
            accepted: Vec::new(),
            answered: Vec::new(),
            watch: Arc::new(Unwatched),
            clock: Arc::new(SystemClock),
            #[cfg(feature = "failpoints")]
            failpoints: Failpoints::default(),
        }
    }
}

#[cfg(feature = "failpoints")]
impl Options {
    /// Marks a place where a test may stop the migration. Returns an error if the test does so.
    pub(crate) fn crash_point(&self, place: impl Into<String>) -> Result<(), Error> {
        self.failpoints.pass(place.into())
    }

    /// Marks a place where a test may pause the migration, but not stop it.
    pub(crate) fn pause_point(&self, place: &str) {
        self.failpoints.visit(place);
    }
}

#[cfg(not(feature = "failpoints"))]
#[allow(
    clippy::unused_self,
    clippy::unnecessary_wraps,
    reason = "the signatures match those above"
)]
impl Options {
    pub(crate) fn crash_point(&self, _place: impl Into<String>) -> Result<(), Error> {
        Ok(())
    }

    pub(crate) fn pause_point(&self, _place: &str) {}
}

impl fmt::Debug for Options {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Options")
            .field("who", &self.who)
            .field("ladder", &self.ladder)
            .field("chunk_rows", &self.chunk_rows)
            .field("workers", &self.workers)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lock_timeouts_double_up_to_a_limit() {
        let ladder = Ladder::default();
        let waits: Vec<_> = (0..8).map(|attempt| ladder.wait(attempt).as_millis()).collect();
        assert_eq!(waits, [50, 100, 200, 400, 800, 1_600, 2_000, 2_000]);
        assert_eq!(ladder.wait(200), ladder.longest);
        let rests: Vec<_> = (0..8).map(|n| ladder.rest(ladder.wait(n)).as_millis()).collect();
        assert_eq!(rests, [200, 200, 200, 400, 800, 1_600, 2_000, 2_000]);
    }
}
