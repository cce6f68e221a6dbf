//! The operator's calls, which create the phase record and move it.

use std::fmt;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use idgen_core::clock::{Clock, SystemClock};

use crate::backfill::Waiting;
use crate::blocking::{Blocking, finish};
use crate::{
    AsyncBackfillStore, AsyncPhaseStore, Backfill, BackfillError, BackfillStore, Declaration, Dual,
    Event, Phase, PhaseError, PhaseRecord, PhaseStore, phase_store,
};

pub(crate) const DEFAULT_LIMIT_MILLIS: u32 = 10_000;

/// A phase settles after this many staleness limits. An instance can start a request in the previous
/// phase during the first, and that request has the other two to finish.
const LIMITS_TO_SETTLE: u32 = 3;

/// Creates the [`PhaseRecord`] of a migration, and moves it through the phases.
///
/// An `Operator` keeps no state, so any process can continue what another has begun. Each call
/// returns the record as it left it. [`advance`](Self::advance) and [`rollback`](Self::rollback) run
/// the whole procedure. They are built from [`settle`](Self::settle), [`Backfill`] and
/// [`set_phase`](Self::set_phase).
///
/// # Example
/// ```
/// use idgen_dual::{BackfillError, BackfillStore, Dual, Operator, Phase};
///
/// fn backfill<S: BackfillStore<u32, u64>>(
///     ids: &Dual<u32, u64>,
///     store: &mut S,
/// ) -> Result<(), BackfillError<S::Error>> {
///     let record = Operator::new().advance(ids, store, Phase::Verified, |event| println!("{event}"))?;
///     assert_eq!(record.phase(), Phase::Verified);
///     Ok(())
/// }
/// ```
#[derive(Clone)]
pub struct Operator {
    limit_millis: u32,
    max_dangling: u64,
    clock: Arc<dyn Clock>,
}

/// The phase at which a procedure ends, and the direction in which the caller expects it.
#[derive(Clone, Copy)]
pub(crate) enum Goal {
    Advance(Phase),
    Rollback(Phase),
}

impl Operator {
    /// Creates an operator with the default staleness limit of 10 seconds.
    #[must_use]
    pub fn new() -> Self {
        Self { limit_millis: DEFAULT_LIMIT_MILLIS, max_dangling: 0, clock: Arc::new(SystemClock) }
    }

    /// Sets the staleness limit that [`create`](Self::create) and [`import`](Self::import) put into
    /// the record. It is rounded up to whole milliseconds, and capped at 49 days.
    ///
    /// An instance stops writing if it cannot read the record for this long. Each phase takes three
    /// times the limit to settle, and a request must not take longer than twice the limit.
    #[must_use]
    pub fn limit(self, limit: Duration) -> Self {
        let millis = limit.as_nanos().div_ceil(1_000_000);
        Self { limit_millis: u32::try_from(millis).unwrap_or(u32::MAX), ..self }
    }

    /// Sets how many references may have neither a target nor a new id when
    /// [`advance`](Self::advance) goes beyond `swapped`, after which they read as cleared. The
    /// default is 0. See [`Backfill::max_dangling`].
    #[must_use]
    pub fn max_dangling(self, references: u64) -> Self {
        Self { max_dangling: references, ..self }
    }

    /// Waits by `clock` instead of the system clock, for idgen's own tests.
    #[doc(hidden)]
    #[must_use]
    pub fn clock(self, clock: Arc<dyn Clock>) -> Self {
        Self { clock, ..self }
    }

    /// Creates the record in `planned`. This declares that no new id has ever been written, so call
    /// it once, and never from an instance's startup code.
    ///
    /// # Errors
    /// Returns an error if the store fails or already has a record, or if the limit is zero.
    pub fn create(&self, store: &mut impl PhaseStore) -> Result<PhaseRecord, PhaseError> {
        finish(self.create_async(&mut Blocking(store)))
    }

    /// Creates the record like [`create`](Self::create), but in an async store.
    ///
    /// # Errors
    /// Returns the same errors as `create`.
    pub async fn create_async(
        &self,
        store: &mut impl AsyncPhaseStore,
    ) -> Result<PhaseRecord, PhaseError> {
        insert(store, PhaseRecord::created(self.limit_millis)).await
    }

    /// Creates the record for a migration that is already in `phase`, because it began without a
    /// record or has lost it.
    ///
    /// Then restart every instance and job, and declare
    /// [`NoEarlierProcessRuns`](Declaration::NoEarlierProcessRuns). From `backfilling` through
    /// `swapped`, the first step needs a clean pass.
    ///
    /// # Errors
    /// Returns the same errors as [`create`](Self::create).
    pub fn import(
        &self,
        store: &mut impl PhaseStore,
        phase: Phase,
    ) -> Result<PhaseRecord, PhaseError> {
        finish(self.import_async(&mut Blocking(store), phase))
    }

    /// Imports a phase like [`import`](Self::import), but into an async store.
    ///
    /// # Errors
    /// Returns the same errors as `import`.
    pub async fn import_async(
        &self,
        store: &mut impl AsyncPhaseStore,
        phase: Phase,
    ) -> Result<PhaseRecord, PhaseError> {
        insert(store, PhaseRecord::imported(phase, self.limit_millis)).await
    }

    /// Reads the record.
    ///
    /// # Errors
    /// Returns an error if the store fails, or has no readable record.
    pub fn status(&self, store: &mut impl PhaseStore) -> Result<PhaseRecord, PhaseError> {
        finish(self.status_async(&mut Blocking(store)))
    }

    /// Reads the record like [`status`](Self::status), but from an async store.
    ///
    /// # Errors
    /// Returns the same errors as `status`.
    pub async fn status_async(
        &self,
        store: &mut impl AsyncPhaseStore,
    ) -> Result<PhaseRecord, PhaseError> {
        phase_store::read(store).await
    }

    /// Moves the migration forwards to `to`, and returns when every instance follows that phase.
    ///
    /// For each phase on the way, it waits for the instances, lets the store
    /// [prepare](BackfillStore::prepare_for), runs a fresh pass if the step needs one, and takes the
    /// step. After an error or a crash, call it again. It does not ask before `contracted`, which
    /// cannot be rolled back.
    ///
    /// `progress` is called with each [`Event`], and can sleep to throttle the backfill.
    ///
    /// # Errors
    /// Returns an error if the record is missing, is already past `to`, or is
    /// [final](PhaseRecord::is_final) in another phase. Also returns the errors of
    /// [`settle`](Self::settle) and [`Backfill::run`]. The record stays in the last phase it reached.
    pub fn advance<O: Clone + PartialEq, N: Clone + PartialEq, S: BackfillStore<O, N>>(
        &self,
        ids: &Dual<O, N>,
        store: &mut S,
        to: Phase,
        progress: impl FnMut(Event),
    ) -> Result<PhaseRecord, BackfillError<S::Error>> {
        let sleep = |duration| async move { self.clock.wait(duration) };
        let store = &mut Blocking(store);
        finish(self.go(ids, store, Goal::Advance(to), Waiting::Blocks, sleep, progress))
    }

    /// Moves the migration like [`advance`](Self::advance), but in an async store. `sleep` is your
    /// runtime's timer, such as `tokio::time::sleep`.
    ///
    /// # Errors
    /// Returns the same errors as `advance`.
    pub async fn advance_async<O, N, S, F>(
        &self,
        ids: &Dual<O, N>,
        store: &mut S,
        to: Phase,
        sleep: impl FnMut(Duration) -> F,
        progress: impl FnMut(Event),
    ) -> Result<PhaseRecord, BackfillError<S::Error>>
    where
        O: Clone + PartialEq,
        N: Clone + PartialEq,
        S: AsyncBackfillStore<O, N>,
        F: Future<Output = ()>,
    {
        self.go(ids, store, Goal::Advance(to), Waiting::Yields, sleep, progress).await
    }

    /// Moves the migration back to `to`, in the same way as [`advance`](Self::advance). Its passes
    /// add the old ids that were not written in `swapped` and `old-writes-stopped`.
    ///
    /// # Errors
    /// Returns an error if the record has not reached `to`, and otherwise the errors of `advance`.
    pub fn rollback<O: Clone + PartialEq, N: Clone + PartialEq, S: BackfillStore<O, N>>(
        &self,
        ids: &Dual<O, N>,
        store: &mut S,
        to: Phase,
        progress: impl FnMut(Event),
    ) -> Result<PhaseRecord, BackfillError<S::Error>> {
        let sleep = |duration| async move { self.clock.wait(duration) };
        let store = &mut Blocking(store);
        finish(self.go(ids, store, Goal::Rollback(to), Waiting::Blocks, sleep, progress))
    }

    /// Moves the migration like [`rollback`](Self::rollback), but in an async store. `sleep` is your
    /// runtime's timer, such as `tokio::time::sleep`.
    ///
    /// # Errors
    /// Returns the same errors as `rollback`.
    pub async fn rollback_async<O, N, S, F>(
        &self,
        ids: &Dual<O, N>,
        store: &mut S,
        to: Phase,
        sleep: impl FnMut(Duration) -> F,
        progress: impl FnMut(Event),
    ) -> Result<PhaseRecord, BackfillError<S::Error>>
    where
        O: Clone + PartialEq,
        N: Clone + PartialEq,
        S: AsyncBackfillStore<O, N>,
        F: Future<Output = ()>,
    {
        self.go(ids, store, Goal::Rollback(to), Waiting::Yields, sleep, progress).await
    }

    pub(crate) async fn go<O, N, S, F>(
        &self,
        ids: &Dual<O, N>,
        store: &mut S,
        goal: Goal,
        waiting: Waiting,
        mut sleep: impl FnMut(Duration) -> F,
        mut progress: impl FnMut(Event),
    ) -> Result<PhaseRecord, BackfillError<S::Error>>
    where
        O: Clone + PartialEq,
        N: Clone + PartialEq,
        S: AsyncBackfillStore<O, N>,
        F: Future<Output = ()>,
    {
        loop {
            // Refuse a wrong goal before the wait.
            let found = ids.refresh_async(store).await?;
            let next = goal.step_from(found)?;
            if !found.is_settled() {
                found.check_confirmed()?;
                let wait = found.limit() * LIMITS_TO_SETTLE;
                progress(Event::Settling { phase: found.phase(), wait });
            }
            let record = self.settle_async(store, &mut sleep).await?;
            record.check_unchanged(found)?;

            let Some(to) = next else { return Ok(ids.refresh_async(store).await?) };
            let phase = record.phase();
            if to > phase {
                store.prepare_for(to).await.map_err(BackfillError::Store)?;
            }

            // An earlier clean pass says nothing about what a job without `Dual` has written since.
            if record.step_has_pass(to) {
                let mut pass =
                    Backfill::new(ids).max_dangling(self.max_dangling).before_step_to(to);
                while pass.prepare_page(ControlFlow::Continue(()))? {
                    pass.repair_page(store, waiting).await?;
                    progress(Event::Page { phase, progress: pass.progress() });
                }
                progress(Event::Clean { phase, report: pass.to_string() });
            }

            let step = |stored: PhaseRecord| {
                stored.check_unchanged(record)?;
                let moved = stored.moved_to(to)?;

                // One declaration serves all passes on the way, but none of a later call.
                if stored.may_be_empty() && to != goal.phase() {
                    return moved.declared(Declaration::StoreIsEmpty);
                }
                Ok(moved)
            };
            phase_store::update(store, step).await?;
        }
    }

    /// Waits until no instance or job can still be acting on the previous phase, and marks the
    /// record as settled. This blocks for three times the record's staleness limit, unless the
    /// phase is already settled.
    ///
    /// # Errors
    /// Returns the same errors as [`status`](Self::status). Also fails if the phase changes during
    /// the wait, or if an imported record [is unconfirmed](PhaseRecord::is_unconfirmed).
    pub fn settle(&self, store: &mut impl PhaseStore) -> Result<PhaseRecord, PhaseError> {
        let sleep = |duration| async move { self.clock.wait(duration) };
        finish(self.settle_async(&mut Blocking(store), sleep))
    }

    /// Settles the phase like [`settle`](Self::settle), but in an async store. `sleep` is your
    /// runtime's timer, such as `tokio::time::sleep`.
    ///
    /// # Errors
    /// Returns the same errors as `settle`.
    pub async fn settle_async<F: Future<Output = ()>>(
        &self,
        store: &mut impl AsyncPhaseStore,
        mut sleep: impl FnMut(Duration) -> F,
    ) -> Result<PhaseRecord, PhaseError> {
        let before = phase_store::read(store).await?;
        if before.is_settled() {
            return Ok(before);
        }
        before.check_confirmed()?;

        // The wait starts after the read, because only then is the phase known to have begun.
        let end = self.clock.monotonic().saturating_add(before.limit() * LIMITS_TO_SETTLE);
        loop {
            let left = end.saturating_sub(self.clock.monotonic());
            if left.is_zero() {
                break;
            }
            sleep(left).await;
        }

        let mark = |record: PhaseRecord| {
            record.check_unchanged(before)?;
            record.check_confirmed()?;
            Ok(record.marked_settled())
        };
        phase_store::update(store, mark).await
    }

    /// Moves the record to the next phase, or back to the previous one. Setting the current phase
    /// again does nothing.
    ///
    /// # Errors
    /// Returns the same errors as [`status`](Self::status). Also fails if the step would skip a
    /// phase or leave a [final](PhaseRecord::is_final) one, if the current phase is not
    /// [settled](Self::settle), or if the step [needs a clean pass](PhaseRecord::needs_clean_pass).
    pub fn set_phase(
        &self,
        store: &mut impl PhaseStore,
        to: Phase,
    ) -> Result<PhaseRecord, PhaseError> {
        finish(self.set_phase_async(&mut Blocking(store), to))
    }

    /// Moves the record like [`set_phase`](Self::set_phase), but in an async store.
    ///
    /// # Errors
    /// Returns the same errors as `set_phase`.
    pub async fn set_phase_async(
        &self,
        store: &mut impl AsyncPhaseStore,
        to: Phase,
    ) -> Result<PhaseRecord, PhaseError> {
        phase_store::update(store, |record| record.moved_to(to)).await
    }

    /// Records a fact that idgen cannot check.
    ///
    /// # Errors
    /// Returns the same errors as [`status`](Self::status). Also fails if `swapped` is declared
    /// final in another phase, or before it has settled.
    pub fn declare(
        &self,
        store: &mut impl PhaseStore,
        fact: Declaration,
    ) -> Result<PhaseRecord, PhaseError> {
        finish(self.declare_async(&mut Blocking(store), fact))
    }

    /// Records a fact like [`declare`](Self::declare), but in an async store.
    ///
    /// # Errors
    /// Returns the same errors as `declare`.
    pub async fn declare_async(
        &self,
        store: &mut impl AsyncPhaseStore,
        fact: Declaration,
    ) -> Result<PhaseRecord, PhaseError> {
        phase_store::update(store, |record| record.declared(fact)).await
    }
}

impl Default for Operator {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Debug for Operator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Operator").field("limit_millis", &self.limit_millis).finish_non_exhaustive()
    }
}

impl Goal {
    pub(crate) fn phase(self) -> Phase {
        let (Self::Advance(phase) | Self::Rollback(phase)) = self;
        phase
    }

    /// Returns the next phase on the way from `record`, or `None` if it has arrived.
    pub(crate) fn step_from(self, record: PhaseRecord) -> Result<Option<Phase>, PhaseError> {
        let from = record.phase();
        let to = self.phase();
        let next = match self {
            _ if from == to => return Ok(None),
            _ if from == Phase::Contracted => return Err(PhaseError::Unreachable { from, to }),
            _ if record.is_final() => return Err(PhaseError::Final),
            Self::Advance(_) if from < to => from.next(),
            Self::Rollback(_) if from > to => from.previous(),
            _ => return Err(PhaseError::WrongDirection { from, to }),
        };
        Ok(next)
    }
}

async fn insert(
    store: &mut impl AsyncPhaseStore,
    record: PhaseRecord,
) -> Result<PhaseRecord, PhaseError> {
    if record.limit().is_zero() {
        return Err(PhaseError::ZeroLimit);
    }

    if store.replace_phase(None, &record.to_string()).await.map_err(PhaseError::Store)? {
        return Ok(record);
    }
    Err(PhaseError::Exists { phase: phase_store::read(store).await?.phase() })
}
