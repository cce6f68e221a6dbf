//! Lets an app instance read the migration's phase, and report that it follows this phase.

use std::fmt;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use idgen_core::clock::{Clock, SystemClock};
use idgen_dual::Freshness;
use idgen_fork::IgnorePoison;

use super::{Moment, Stale};
use crate::session::{ANSWER_WITHIN, Session};
use crate::store::{self, Report};
use crate::target::Lanes;
use crate::{Error, Phase, millis};

/// How long an app instance may keep using a phase without reading it again.
///
/// The migration waits longer than this for a silent instance before it continues without that
/// instance. So the instance stops writing before the migration moves on.
const STALE_AFTER: Duration = Duration::from_secs(10);

/// Keeps an app instance informed of the migration's current phase.
///
/// `Live` reads the phase over its own database connection. Over the same connection it reports
/// which phase this app instance follows, and the results of its shadow reads (see
/// [`compare`](Self::compare)).
///
/// From `expanded` on, the migration waits until all instances follow the current phase before it
/// advances. But if an instance stays silent for too long, the migration gives up on it, and the
/// instance could miss a change.
///
/// **Invariant:** an instance stops using its last known phase before the migration gives up on it.
/// This has two consequences:
///
/// - A refresh succeeds only if the instance's report is stored. The one exception is a report that
///   is blocked by the migration's own locks. The refresh succeeds anyway, because time spent in
///   the migration's steps does not count as silence.
/// - After a long silence, a refresh reads the phase, reports, and then reads the phase again.
///   Until the report arrives, the migration is not waiting for this instance, so the first result
///   may already be out of date.
pub struct Live {
    address: String,
    name: String,
    instance: String,
    clock: Arc<dyn Clock>,
    connection: tokio::sync::Mutex<Connection>,
    last_seen: Mutex<Seen>,
    freshness: Freshness,
    /// The number of shadow reads that were compared, and the number that differed. These counters
    /// guard no other data, so relaxed ordering is enough.
    compared: AtomicI64,
    mismatches: AtomicI64,
}

/// The database connection, and what this process has reported over it so far.
#[derive(Default)]
struct Connection {
    session: Option<Session>,
    /// Whether the database has a report of this instance.
    reported: bool,
    /// The shadow reads that the reports have included so far.
    sent: ShadowReads,
}

/// Counts of shadow reads: see [`Live::compare`].
#[derive(Clone, Copy, Default)]
struct ShadowReads {
    compared: i64,
    mismatches: i64,
}

/// What this instance has last read about the migration.
#[derive(Clone, Copy, Debug)]
struct Seen {
    phase: Phase,
    fence: Option<u64>,
    lanes: Option<Lanes>,
}

impl Live {
    /// Joins the migration `name`. `instance` identifies this app instance, and must be unique.
    ///
    /// The migration need not exist yet, so a mistyped `name` is not an error. You can spot the
    /// typo in the migration's status, which shows that no instance has joined.
    ///
    /// # Errors
    /// If the database cannot be reached.
    pub async fn join(address: &str, name: &str, instance: &str) -> Result<Self, Error> {
        Self::join_on(address, name, instance, Arc::new(SystemClock)).await
    }

    /// Like `join`, but reads `clock` instead of the system clock.
    ///
    /// # Errors
    /// If the database cannot be reached.
    pub async fn join_on(
        address: &str,
        name: &str,
        instance: &str,
        clock: Arc<dyn Clock>,
    ) -> Result<Self, Error> {
        let seen = Seen { phase: Phase::Planned, fence: None, lanes: None };
        let live = Self {
            address: address.into(),
            name: name.into(),
            instance: instance.into(),
            freshness: Freshness::new(STALE_AFTER, clock.monotonic()),
            clock,
            connection: tokio::sync::Mutex::default(),
            last_seen: Mutex::new(seen),
            compared: AtomicI64::new(0),
            mismatches: AtomicI64::new(0),
        };

        live.refresh().await?;
        Ok(live)
    }

    /// Reads the phase from the database, and reports that this instance follows it from now on.
    ///
    /// # Errors
    /// If the database cannot be reached, or a migration in progress has disappeared from it. The
    /// next call reconnects.
    pub async fn refresh(&self) -> Result<Phase, Error> {
        let mut connection = self.connection.lock().await;
        let mut session = match connection.session.take() {
            Some(session) => session,
            None => Session::connect_own(&self.address).await?.answering_within(ANSWER_WITHIN),
        };

        let has_reported_recently =
            connection.reported && self.freshness.check(&*self.clock).is_ok();
        if !has_reported_recently {
            // The phase may change before this report arrives, so it is read again below. Once the
            // report is stored, the migration waits for this instance.
            self.read_and_report(&mut connection, &mut session, has_reported_recently).await?;
        }

        let began = self.clock.monotonic();
        let phase =
            self.read_and_report(&mut connection, &mut session, has_reported_recently).await?;
        self.freshness.renew(began);
        connection.session = Some(session);
        Ok(phase)
    }

    /// Reads the phase, adopts it, and reports the adopted phase to the database.
    ///
    /// If this instance has reported recently, the migration waits for it before changing the phase.
    async fn read_and_report(
        &self,
        connection: &mut Connection,
        session: &mut Session,
        has_reported_recently: bool,
    ) -> Result<Phase, Error> {
        let before = self.seen();
        let state = match store::load(session, &self.name).await {
            Ok(state) => Some(state),
            // The migration has no record in the database. It may not exist yet, or it may have
            // been abandoned or completed. Assuming `planned` in every case would send an app back
            // to old ids after a completed migration, so decide from the last known phase.
            Err(Error::Unknown { .. }) if phase_without_record(before.phase).is_some() => None,
            Err(error) => return Err(error),
        };

        let seen = match &state {
            Some(state) => Seen {
                phase: state.phase,
                fence: state.plan.fence,
                lanes: Some(state.plan.target.lanes()?),
            },
            None => {
                Seen { phase: phase_without_record(before.phase).unwrap_or(before.phase), ..before }
            }
        };

        // Switch to the new phase at once, but do not renew `freshness` yet. The report below can
        // still fail, and a failed refresh must not postpone the `Stale` error.
        *self.last_seen.lock().ignore_poison() = seen;

        let (compared, mismatches) = self.compared();
        let totals = ShadowReads { compared, mismatches };
        if state.is_none() || seen.phase < before.phase {
            // The migration was rolled back or is gone. Mark all shadow reads so far as reported,
            // so that they do not count in a later attempt.
            connection.sent = totals;
        }

        let Some(state) = state else {
            connection.reported = false;
            return Ok(seen.phase);
        };
        let report = self.report(seen.phase, totals, connection.sent);
        match store::report(session, &self.name, &report).await {
            Ok(()) => {
                connection.reported = true;
                connection.sent = totals;
            }
            // The migration's own locks may block the report, which does not count as silence.
            Err(error) if has_reported_recently && !state.is_idle() && error.is_lock_timeout() => {}
            Err(error) => return Err(error),
        }
        Ok(seen.phase)
    }

    /// Refreshes the phase in an endless loop. Spawn this future as a background task. Each phase
    /// change waits until every instance has refreshed, so choose an interval of a second or less.
    pub async fn keep_fresh(&self, every: Duration) {
        loop {
            // If the database does not answer, the instance continues for a while with the last
            // known phase.
            let _ = self.refresh().await;
            tokio::time::sleep(every).await;
        }
    }

    /// Returns the current phase. Call this once at the start of each request, and use the result
    /// for the whole request.
    ///
    /// # Errors
    /// If the last successful refresh was too long ago.
    pub fn moment(&self) -> Result<Moment, Stale> {
        self.freshness.check(&*self.clock)?;
        Ok(Moment::of(self.seen().phase))
    }

    /// Records the outcome of a shadow read, and returns whether its two results are equal.
    ///
    /// In a shadow read, the app looks up the same row twice: by its old id and by its new id.
    /// `one` and `other` are the two results.
    ///
    /// Start shadow reads in the phase [`Constrained`](crate::Phase::Constrained), in which the new
    /// ids get their index. In earlier phases, a lookup by new id scans the whole table.
    pub fn compare<T: PartialEq>(&self, one: &T, other: &T) -> bool {
        let same = one == other;
        self.compared.fetch_add(1, Ordering::Relaxed);
        self.mismatches.fetch_add(i64::from(!same), Ordering::Relaxed);
        same
    }

    /// Returns how many shadow reads this process has compared, and how many of them differed.
    #[must_use]
    pub fn compared(&self) -> (i64, i64) {
        (self.compared.load(Ordering::Relaxed), self.mismatches.load(Ordering::Relaxed))
    }

    pub(super) fn fence_and_lanes(&self) -> (Option<u64>, Option<Lanes>) {
        let seen = self.seen();
        (seen.fence, seen.lanes)
    }

    /// Blocks the calling thread for about this long, by this instance's clock.
    pub(super) fn wait(&self, duration: Duration) {
        self.clock.wait(duration);
    }

    /// Like `wait`, on another thread, because a `Clock` can wait only by blocking.
    pub(super) async fn wait_async(&self, duration: Duration) {
        let clock = Arc::clone(&self.clock);
        // If the runtime cancels the wait, the caller's next id is checked like any other.
        let _ = tokio::task::spawn_blocking(move || clock.wait(duration)).await;
    }

    fn seen(&self) -> Seen {
        *self.last_seen.lock().ignore_poison()
    }

    /// Builds this instance's report. It counts only the shadow reads that are not reported yet:
    /// the counts in `totals` minus those in `sent`.
    fn report(&self, phase: Phase, totals: ShadowReads, sent: ShadowReads) -> Report<'_> {
        Report {
            instance: &self.instance,
            phase,
            wall_millis: millis::of_instant(self.clock.wall()),
            compared: totals.compared - sent.compared,
            mismatches: totals.mismatches - sent.mismatches,
        }
    }
}

/// Returns the phase to use if the migration's record is gone, given the last known phase.
///
/// - If that phase was before `dual-write`, the migration was abandoned. The instance keeps using
///   old ids.
/// - If it was `old-writes-stopped` or later, the migration was completed. The instance keeps using
///   new ids.
/// - For the phases in between, the instance cannot tell what happened, and the result is `None`.
fn phase_without_record(last_seen: Phase) -> Option<Phase> {
    match last_seen {
        Phase::Planned | Phase::Expanded => Some(Phase::Planned),
        Phase::OldWritesStopped | Phase::Contracted => Some(Phase::Contracted),
        _ => None,
    }
}

impl fmt::Debug for Live {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Live")
            .field("name", &self.name)
            .field("instance", &self.instance)
            .field("phase", &self.seen().phase)
            .finish_non_exhaustive()
    }
}
