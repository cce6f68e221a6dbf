//! Makes the ids that the app's current phase writes, and starts lookups.

use std::error::Error;
use std::fmt;
use std::sync::atomic::{AtomicUsize, Ordering};

use idgen_core::{ErrorKind, GenerateError, Stall};

use crate::shadow::Counters;
use crate::source::{AnySource, Cause, erase};
use crate::{
    Known, Lookup, Moment, New, Old, Phase, PhaseError, ShadowReads, Source, Untimely, Writes,
};

/// An app's two generators and its phase. `O` is the type of the old ids, and `N` of the new.
///
/// All methods take `&self`, so threads and tasks can share a `Dual` in an `Arc`. The
/// [module's page](crate) has an example.
pub struct Dual<O, N> {
    old: Box<dyn AnySource<O>>,
    new: Box<dyn AnySource<N>>,
    /// A `VersionedPhase`, which `set_phase` and `try_set_phase` write. It guards no other data, so
    /// relaxed ordering is enough.
    versioned_phase: AtomicUsize,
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
            old: erase(old),
            new: erase(new),
            versioned_phase: AtomicUsize::new(phase as usize),
            counters: Counters::default(),
        }
    }

    /// Changes the phase for all later calls. Call this whenever the app's settings change.
    ///
    /// A `Dual` cannot see the other instances of the app. You must keep them at most one phase
    /// apart, forwards and backwards. [`try_set_phase`](Self::try_set_phase) refuses to skip one.
    pub fn set_phase(&self, phase: Phase) {
        self.change_phase(phase, |_| true);
    }

    /// Like [`set_phase`](Self::set_phase), but changes by at most one phase.
    ///
    /// # Errors
    /// If the change would skip a phase, or leave `contracted`. The phase then stays as it is.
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

    /// Enters `to` if `may_leave` accepts the present phase. Returns the phase that it saw.
    #[allow(deprecated, reason = "`try_update` needs Rust 1.95")]
    fn change_phase(&self, to: Phase, may_leave: impl Fn(Phase) -> bool) -> Phase {
        let change = |word| {
            let present = VersionedPhase(word);
            if may_leave(present.phase()) { Some(present.followed_by(to).0) } else { None }
        };

        let (Ok(seen) | Err(seen)) =
            self.versioned_phase.fetch_update(Ordering::Relaxed, Ordering::Relaxed, change);
        VersionedPhase(seen).phase()
    }

    pub(crate) fn versioned_phase(&self) -> VersionedPhase {
        VersionedPhase(self.versioned_phase.load(Ordering::Relaxed))
    }

    /// The current phase. Its methods choose the id to give to a client, and the ids of a
    /// reference.
    #[must_use]
    pub fn moment(&self) -> Moment {
        Moment::of(self.versioned_phase().phase())
    }

    /// Makes the ids of a new record: the old id, the new id or both. Store all of them in one
    /// write. The call blocks for as long as a generator waits.
    ///
    /// # Errors
    /// If a generator makes no id.
    pub fn mint(&self) -> Result<Known<O, N>, MintError> {
        self.complete(Known { old: None, new: None })
    }

    /// Like [`mint`](Self::mint), on any asynchronous runtime. `Ids` and other leased generators
    /// wait without blocking the thread. Any other source is called as in `mint`.
    ///
    /// # Errors
    /// If a generator makes no id.
    pub async fn mint_async(&self) -> Result<Known<O, N>, MintError> {
        self.complete_async(Known { old: None, new: None }).await
    }

    /// Like [`mint`](Self::mint), but `new` makes the new id, for example with the record's shard.
    /// It is called only if the phase writes new ids.
    ///
    /// # Errors
    /// If `new` fails, or the generator of old ids.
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

    /// Like [`mint_with`](Self::mint_with), but waits as [`mint_async`](Self::mint_async) does.
    ///
    /// # Errors
    /// As `mint_with`.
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

    /// Adds the ids that the current phase writes and a record lacks. It keeps the ids that the
    /// record has. Use it for a new record whose old id comes from the store.
    ///
    /// Each call makes other ids. So leave stored records to the [`Backfill`](crate::Backfill),
    /// which adds an id only if the record still lacks one.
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

    /// Like [`complete`](Self::complete), but waits as [`mint_async`](Self::mint_async) does.
    ///
    /// # Errors
    /// If a generator makes no id.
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

    /// Prepares a read by an [`Old`] id, a [`New`] id, [`Either`](crate::Either), or all
    /// [`Known`] ids of a record.
    ///
    /// # Errors
    /// If the phase allows none of these ids: new ids before `constrained`, or old ids after
    /// `swapped`.
    pub fn lookup(&self, known: impl Into<Known<O, N>>) -> Result<Lookup<'_, O, N>, Untimely> {
        Lookup::new(self.moment(), known.into(), &self.counters)
    }

    /// Prepares a read of a reference's target, given the two fields of the reference. Returns
    /// `None` if the reference leads nowhere: it is empty, or has only an id that the phase ignores.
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
/// [`GenerateError`].
#[derive(Debug)]
#[non_exhaustive]
pub enum MintError {
    /// The generator of old ids failed.
    Old(Cause),
    /// The generator of new ids failed.
    New(Cause),
}

impl MintError {
    /// What the caller can do about the error. It is the kind of the [`GenerateError`] or [`Stall`]
    /// among its sources. Any other error of a [`Fallible`](crate::Fallible) counts as `Unavailable`.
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

/// A phase, with a count of the changes so far. By the count, a pass of the
/// backfill notices a change there and back.
///
/// The low four bits are the phase's index in `Phase::ALL`. The others count the changes of phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct VersionedPhase(usize);

impl VersionedPhase {
    const PHASE_MASK: usize = 0b1111;

    pub(crate) fn phase(self) -> Phase {
        Phase::ALL[self.0 & Self::PHASE_MASK]
    }

    /// Setting the present phase again is no change, because apps do so whenever they poll.
    fn followed_by(self, phase: Phase) -> Self {
        if phase == self.phase() {
            return self;
        }
        Self((self.0 | Self::PHASE_MASK).wrapping_add(1) | phase as usize)
    }
}
