//! Generates the ids that the app's current phase writes, and starts lookups.

use std::error::Error;
use std::fmt;
use std::sync::atomic::{AtomicUsize, Ordering};

use idgen_core::{ErrorKind, GenerateError, Stall};

use crate::shadow::Counters;
use crate::source::{AnySource, Cause, erase};
use crate::{
    Known, Lookup, Moment, New, Old, Phase, PhaseError, ShadowReads, Source, Untimely, Writes,
};

/// A generator for an app's old and new ids during a migration, which follows the app's current
/// [`Phase`]. `O` is the type of the old ids, and `N` is the type of the new ids.
///
/// Call [`mint`](Self::mint) when you insert a record, and [`lookup`](Self::lookup) when you read
/// one. All methods take `&self`, so threads and tasks can share a `Dual` in an `Arc`. The
/// [overview](crate#phases) lists the steps of a migration.
pub struct Dual<O, N> {
    old: Box<dyn AnySource<O>>,
    new: Box<dyn AnySource<N>>,
    /// A `VersionedPhase`, which `set_phase` and `try_set_phase` write. It guards no other data, so
    /// relaxed ordering is enough.
    versioned_phase: AtomicUsize,
    counters: Counters,
}

impl<O, N> Dual<O, N> {
    /// Creates a `Dual` that starts in `phase`. `old` and `new` can each be a generator such as
    /// `idgen::Ids`, or a closure.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Dual, Phase};
    ///
    /// # let next_object_id = || "507f1f77bcf86cd799439011";
    /// # let snowflakes = || 794_354_201_395_228_672_u64;
    /// // `snowflakes` is a generator, such as `idgen::Ids::<Snowflake>::from_env()?`.
    /// let phase: Phase = "expanded".parse()?; // from your app's settings
    /// let ids = Dual::new(next_object_id, snowflakes, phase);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn new<A, B>(
        old: impl Source<A, Id = O>,
        new: impl Source<B, Id = N>,
        phase: Phase,
    ) -> Self {
        Self {
            old: erase(old),
            new: erase(new),
            versioned_phase: AtomicUsize::new(phase as usize),
            counters: Counters::default(),
        }
    }

    /// Returns the current phase. Another thread may change it at any time, so take one
    /// [`moment`](Self::moment) for decisions that must agree with each other.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Dual, Phase};
    ///
    /// assert_eq!(Dual::new(|| 1, || 'a', Phase::Expanded).phase(), Phase::Expanded);
    /// ```
    #[must_use]
    pub fn phase(&self) -> Phase {
        self.versioned_phase().phase()
    }

    /// Sets the phase for all later calls. Call this whenever the app's settings change.
    ///
    /// A `Dual` cannot see the app's other instances, so you must keep them at most one phase
    /// apart, even during a rollback. Prefer [`try_set_phase`](Self::try_set_phase), which refuses
    /// to skip a phase.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Dual, Phase};
    ///
    /// let ids = Dual::new(|| 1, || 'a', Phase::Expanded);
    /// ids.set_phase(Phase::DualWrite);
    /// assert_eq!(ids.phase(), Phase::DualWrite);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn set_phase(&self, phase: Phase) {
        self.change_phase(phase, |_| true);
    }

    /// Sets the phase like [`set_phase`](Self::set_phase), but moves at most one step in either
    /// direction.
    ///
    /// # Errors
    /// Returns an error and keeps the current phase if the change would skip a phase, or leave
    /// `contracted`.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Dual, Phase};
    ///
    /// let ids = Dual::new(|| 1, || 'a', Phase::Expanded);
    /// assert!(ids.try_set_phase(Phase::ReadingNew).is_err());
    /// assert!(ids.try_set_phase(Phase::DualWrite).is_ok());
    /// ```
    pub fn try_set_phase(&self, phase: Phase) -> Result<(), PhaseError> {
        let before = self.change_phase(phase, |from| from.check_step(phase).is_ok());
        before.check_step(phase)
    }

    /// Enters `to` if `may_leave` accepts the current phase. Returns the phase before the change.
    #[allow(deprecated, reason = "`try_update` needs Rust 1.95")]
    fn change_phase(&self, to: Phase, may_leave: impl Fn(Phase) -> bool) -> Phase {
        let change = |word| {
            let current = VersionedPhase(word);
            if may_leave(current.phase()) { Some(current.followed_by(to).0) } else { None }
        };

        let (Ok(seen) | Err(seen)) =
            self.versioned_phase.fetch_update(Ordering::Relaxed, Ordering::Relaxed, change);
        VersionedPhase(seen).phase()
    }

    pub(crate) fn versioned_phase(&self) -> VersionedPhase {
        VersionedPhase(self.versioned_phase.load(Ordering::Relaxed))
    }

    /// Returns a snapshot of the current phase. Use its methods to choose which id to show to a
    /// client, and to write references.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Dual, Either, Old, Phase};
    ///
    /// let ids = Dual::new(|| 1, || 'a', Phase::DualWrite);
    /// let record = ids.mint()?;
    ///
    /// // Clients still get the old id in this phase.
    /// assert_eq!(ids.moment().choose(record), Some(Either::Old(Old(1))));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn moment(&self) -> Moment {
        Moment::of(self.phase())
    }

    /// Generates the ids for a new record: the old id, the new id or both, depending on the phase.
    /// Store them all in one write. The call blocks while a generator waits.
    ///
    /// # Errors
    /// Returns an error if a generator fails.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Dual, New, Old, Phase};
    ///
    /// let ids = Dual::new(|| 1, || 'a', Phase::DualWrite);
    /// let record = ids.mint()?;
    /// assert_eq!(record.old, Some(Old(1)));
    /// assert_eq!(record.new, Some(New('a')));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[doc(alias = "generate")]
    pub fn mint(&self) -> Result<Known<O, N>, MintError> {
        self.complete(Known { old: None, new: None })
    }

    /// Generates the ids for a new record like [`mint`](Self::mint), on any async runtime. `Ids`
    /// and other leased generators wait without blocking the thread. Any other source is called
    /// synchronously.
    ///
    /// # Errors
    /// Returns an error if a generator fails.
    #[doc(alias = "generate_async")]
    pub async fn mint_async(&self) -> Result<Known<O, N>, MintError> {
        self.complete_async(Known { old: None, new: None }).await
    }

    /// Generates the ids for a new record like [`mint`](Self::mint), but calls `new` for the new
    /// id, for example to include the record's shard. `new` is called only if the phase writes new
    /// ids.
    ///
    /// # Errors
    /// Returns an error if `new` or the generator of old ids fails.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Dual, New, Phase};
    ///
    /// let ids = Dual::new(|| 1, || 'a', Phase::DualWrite);
    /// assert_eq!(ids.mint_with(|| "b".parse())?.new, Some(New('b')));
    /// # Ok::<(), idgen_dual::MintError>(())
    /// ```
    pub fn mint_with<E: Into<Cause>>(
        &self,
        new: impl FnOnce() -> Result<N, E>,
    ) -> Result<Known<O, N>, MintError> {
        self.complete_with(Known { old: None, new: None }, new)
    }

    /// Generates the ids for a new record like [`mint_with`](Self::mint_with), but waits like
    /// [`mint_async`](Self::mint_async).
    ///
    /// # Errors
    /// Returns the same errors as `mint_with`.
    pub async fn mint_with_async<E: Into<Cause>, F: Future<Output = Result<N, E>>>(
        &self,
        new: impl FnOnce() -> F,
    ) -> Result<Known<O, N>, MintError> {
        let writes = self.moment().phase().writes();
        let mut known = Known { old: None, new: None };
        if writes != Writes::New {
            known.old = Some(Old(self.old.make_async().await.map_err(MintError::Old)?));
        }
        if writes != Writes::Old {
            known.new = Some(New(new().await.map_err(|cause| MintError::New(cause.into()))?));
        }
        Ok(known)
    }

    /// Adds any missing ids that the current phase writes, and keeps the existing ones. Use it for
    /// a new record whose old id is assigned by the database.
    ///
    /// Each call generates different ids, so do not use it on records that are already stored.
    /// Leave those to the [`Backfill`](crate::Backfill), which adds an id only if the record still
    /// lacks one.
    ///
    /// # Errors
    /// Returns an error if a generator fails.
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
        self.complete_with(known.into(), || self.new.make())
    }

    fn complete_with<E: Into<Cause>>(
        &self,
        mut known: Known<O, N>,
        new: impl FnOnce() -> Result<N, E>,
    ) -> Result<Known<O, N>, MintError> {
        let writes = self.moment().phase().writes();
        if known.old.is_none() && writes != Writes::New {
            known.old = Some(Old(self.old.make().map_err(MintError::Old)?));
        }
        if known.new.is_none() && writes != Writes::Old {
            known.new = Some(New(new().map_err(|cause| MintError::New(cause.into()))?));
        }
        Ok(known)
    }

    /// Adds any missing ids like [`complete`](Self::complete), but waits like
    /// [`mint_async`](Self::mint_async).
    ///
    /// # Errors
    /// Returns an error if a generator fails.
    pub async fn complete_async(
        &self,
        known: impl Into<Known<O, N>>,
    ) -> Result<Known<O, N>, MintError> {
        let writes = self.moment().phase().writes();
        let mut known = known.into();
        if known.old.is_none() && writes != Writes::New {
            known.old = Some(Old(self.old.make_async().await.map_err(MintError::Old)?));
        }
        if known.new.is_none() && writes != Writes::Old {
            known.new = Some(New(self.new.make_async().await.map_err(MintError::New)?));
        }
        Ok(known)
    }

    /// Prepares to read a record by an [`Old`] id, a [`New`] id, [`Either`](crate::Either), or all
    /// of its [`Known`] ids.
    ///
    /// # Errors
    /// Returns an error if the phase allows none of these ids. New ids are not allowed before
    /// `constrained`, and old ids are not allowed after `swapped`.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Dual, Either, New, Old, Phase};
    ///
    /// let ids = Dual::new(|| 1, || 'a', Phase::DualWrite);
    ///
    /// // Your query, which returns `None` if no record has the id.
    /// let get = |id| Ok::<_, std::io::Error>((id == Either::Old(Old(1))).then_some("Ada"));
    /// assert_eq!(ids.lookup(Old(1))?.read(get)?, Some("Ada"));
    ///
    /// // New ids are not complete or indexed yet.
    /// assert!(ids.lookup(New('a')).is_err());
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn lookup(&self, known: impl Into<Known<O, N>>) -> Result<Lookup<'_, O, N>, Untimely> {
        Lookup::new(self.moment(), known.into(), &self.counters)
    }

    /// Prepares to read a reference's target, given the reference's two fields. Returns `None` if
    /// the reference is empty, or has only an id that the phase ignores.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Dual, New, Phase};
    ///
    /// // An instance in `expanded` has cleared the reference, and could not erase the new id.
    /// let ids = Dual::new(|| 1, || 'a', Phase::DualWrite);
    /// assert!(ids.follow(New('b').into()).is_none());
    /// ```
    #[must_use]
    pub fn follow(&self, reference: Known<O, N>) -> Option<Lookup<'_, O, N>> {
        self.lookup(reference).ok()
    }

    /// Returns the counts of all [shadow reads](Lookup::shadow_read) so far. They are never reset,
    /// even by a rollback. See [`Lookup`] for an example.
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

/// An error from generating a record's ids. Each variant holds the generator's own error, such as a
/// [`GenerateError`].
#[derive(Debug)]
#[non_exhaustive]
pub enum MintError {
    /// The source of old ids failed to generate an id.
    Old(Cause),
    /// The source of new ids failed to generate an id.
    New(Cause),
}

impl MintError {
    /// Returns the kind of the underlying [`GenerateError`] or [`Stall`], which tells you whether
    /// to retry. Any other error from a [`Fallible`](crate::Fallible) source counts as
    /// `Unavailable`.
    #[must_use]
    pub fn kind(&self) -> ErrorKind {
        let known = |cause: &(dyn Error + 'static)| {
            let of_wait = cause.downcast_ref().map(GenerateError::kind);
            of_wait.or_else(|| cause.downcast_ref().map(Stall::kind))
        };
        let mut sources = std::iter::successors(self.source(), |&cause| cause.source());
        sources.find_map(known).unwrap_or(ErrorKind::Unavailable)
    }
}

impl fmt::Display for MintError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Old(cause) => write!(f, "cannot make the old id: {cause}"),
            Self::New(cause) => write!(f, "cannot make the new id: {cause}"),
        }
    }
}

impl Error for MintError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        let (Self::Old(cause) | Self::New(cause)) = self;
        Some(&**cause)
    }
}

/// A phase, and the number of phase changes so far. The count lets a backfill pass notice that the
/// phase changed and then changed back.
///
/// The low four bits are the phase's index in `Phase::ALL`. The others count the changes of phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct VersionedPhase(usize);

impl VersionedPhase {
    const PHASE_MASK: usize = 0b1111;

    pub(crate) fn phase(self) -> Phase {
        Phase::ALL[self.0 & Self::PHASE_MASK]
    }

    /// Returns the value after entering `phase`. Setting the same phase again does not count as a
    /// change, because apps do that whenever they poll their settings.
    fn followed_by(self, phase: Phase) -> Self {
        if phase == self.phase() {
            return self;
        }
        Self((self.0 | Self::PHASE_MASK).wrapping_add(1) | phase as usize)
    }
}
