//! Makes the ids that the app's current phase writes, and starts lookups.

use std::error::Error;
use std::fmt;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::shadow::Counters;
use crate::source::Cause;
use crate::{Known, Lookup, Moment, New, Old, Phase, ShadowReads, Source, Untimely, Writes};

/// An app's two generators and its phase. `O` is the type of the old ids, and `N` of the new.
///
/// All methods take `&self`, so threads and tasks can share a `Dual` in an `Arc`. The
/// [module's page](crate) has an example.
pub struct Dual<O, N> {
    old: Box<dyn Fn() -> Result<O, Cause> + Send + Sync>,
    new: Box<dyn Fn() -> Result<N, Cause> + Send + Sync>,
    /// The phase's index in `Phase::ALL`, which `set_phase` writes. It guards no other data, so
    /// relaxed ordering is enough.
    phase: AtomicUsize,
    counters: Counters,
}

impl<O, N> Dual<O, N> {
    /// Creates a `Dual` that begins in `phase`. `old` and `new` are each a generator or a closure.
    pub fn new<A, B>(
        old: impl Source<A, Id = O>,
        new: impl Source<B, Id = N>,
        phase: Phase,
    ) -> Self {
        Self {
            old: Box::new(move || old.make()),
            new: Box::new(move || new.make()),
            phase: AtomicUsize::new(phase as usize),
            counters: Counters::default(),
        }
    }

    /// Changes the phase for all later calls. Call this whenever the app's settings change.
    ///
    /// A `Dual` cannot see the other instances of the app. You must keep them at most one phase
    /// apart, forwards and backwards.
    pub fn set_phase(&self, phase: Phase) {
        self.phase.store(phase as usize, Ordering::Relaxed);
    }

    /// The current phase. Its methods choose the id to give to a client, and the ids of a
    /// reference.
    #[must_use]
    pub fn moment(&self) -> Moment {
        Moment::of(Phase::ALL[self.phase.load(Ordering::Relaxed)])
    }

    /// Makes the ids of a new record: the old id, the new id or both. Store all of them in one
    /// write. The call blocks for as long as a generator waits.
    ///
    /// # Errors
    /// If a generator makes no id.
    pub fn mint(&self) -> Result<Known<O, N>, MintError> {
        self.complete(Known { old: None, new: None })
    }

    /// Adds the ids that the current phase writes and a record lacks. It keeps the ids that the
    /// record has. Use it for a backfill, and for a new record whose old id comes from the store.
    ///
    /// Each call makes other ids. So a backfill must store an id only if the record still lacks
    /// one, in a conditional write.
    ///
    /// # Errors
    /// If a generator makes no id.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Dual, Known, New, Old, Phase};
    ///
    /// let ids = Dual::new(|| 2, || 'a', Phase::Backfilling);
    /// assert_eq!(ids.complete(Old(1))?, Known { old: Some(Old(1)), new: Some(New('a')) });
    /// # Ok::<(), idgen_dual::MintError>(())
    /// ```
    pub fn complete(&self, known: impl Into<Known<O, N>>) -> Result<Known<O, N>, MintError> {
        let writes = self.moment().phase().writes();
        let mut known = known.into();
        if known.old.is_none() && writes != Writes::New {
            known.old = Some(Old((self.old)().map_err(MintError::Old)?));
        }
        if known.new.is_none() && writes != Writes::Old {
            known.new = Some(New((self.new)().map_err(MintError::New)?));
        }
        Ok(known)
    }

    /// Prepares a read by an [`Old`] id, a [`New`] id, [`Either`](crate::Either), or all
    /// [`Known`] ids of a record.
    ///
    /// # Errors
    /// If the phase allows none of these ids: new ids before `constrained`, or old ids after
    /// `swapped`.
    pub fn lookup(&self, known: impl Into<Known<O, N>>) -> Result<Lookup<'_, O, N>, Untimely> {
        Lookup::new(self.moment(), known.into(), &self.counters)
    }

    /// The counts of all shadow reads so far. They only grow, also after a rollback.
    #[must_use]
    pub fn shadow_reads(&self) -> ShadowReads {
        self.counters.totals()
    }
}

impl<O, N> fmt::Debug for Dual<O, N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Dual").field("phase", &self.moment().phase()).finish_non_exhaustive()
    }
}

/// Why a record gets no ids. Each variant has the generator's own error, such as a
/// [`GenerateError`](idgen_core::GenerateError).
#[derive(Debug)]
#[non_exhaustive]
pub enum MintError {
    /// The generator of old ids failed.
    Old(Cause),
    /// The generator of new ids failed.
    New(Cause),
}

impl fmt::Display for MintError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Old(cause) => write!(f, "cannot make the old id: {cause}"),
            Self::New(cause) => write!(f, "cannot make the new id: {cause}"),
        }
    }
}

impl Error for MintError {}
