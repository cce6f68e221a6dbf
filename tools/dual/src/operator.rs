//! The operator's calls, which create the phase record and move it.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use idgen_core::clock::{Clock, SystemClock};

use crate::blocking::{Blocking, finish};
use crate::{
    AsyncPhaseStore, Declaration, Phase, PhaseError, PhaseRecord, PhaseStore, phase_store,
};

const DEFAULT_LIMIT_MILLIS: u32 = 10_000;

/// A phase settles after this many staleness limits. An instance can start a request in the previous
/// phase during the first, and that request has the other two to finish.
const LIMITS_TO_SETTLE: u32 = 3;

/// Creates the [`PhaseRecord`] of a migration, and moves it through the phases.
///
/// An `Operator` keeps no state, so any process can continue what another has begun. Each call
/// returns the record as it left it. A call that is refused changes nothing.
///
/// # Example
/// ```
/// use std::ops::ControlFlow;
///
/// use idgen_dual::{Backfill, BackfillError, BackfillStore, Dual, Operator, Phase};
///
/// /// Advances or rolls back by one phase.
/// fn step<S: BackfillStore<u32, u64>>(
///     ids: &Dual<u32, u64>,
///     store: &mut S,
///     to: Phase,
/// ) -> Result<(), BackfillError<S::Error>> {
///     let operator = Operator::new();
///     if operator.settle(store)?.needs_clean_pass(to) {
///         Backfill::new(ids).run(store, |_progress, _cursor| ControlFlow::Continue(()))?;
///     }
///     operator.set_phase(store, to)?;
///     Ok(())
/// }
/// ```
#[derive(Clone)]
pub struct Operator {
    limit_millis: u32,
    clock: Arc<dyn Clock>,
}

impl Operator {
    /// Creates an operator with the default staleness limit of 10 seconds.
    #[must_use]
    pub fn new() -> Self {
        Self { limit_millis: DEFAULT_LIMIT_MILLIS, clock: Arc::new(SystemClock) }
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
    /// `swapped`, the first step needs a clean pass. From `old-writes-stopped`, roll back to
    /// `swapped` for that pass.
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
