//! Generates the ids that the app's current phase writes, and starts lookups.

use std::error::Error;
use std::fmt;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use idgen_core::clock::{Clock, SystemClock};
use idgen_core::{ErrorKind, GenerateError, Stall};

use crate::blocking::{Blocking, finish};
use crate::follower::Follower;
use crate::shadow::Counters;
use crate::source::{AnySource, Cause, erase};
use crate::{
    AsyncPhaseStore, Known, Lookup, MemoryPhase, Moment, New, Old, Phase, PhaseError, PhaseRecord,
    PhaseStore, ShadowReads, Source, Stale, Untimely, Writes,
};

/// A generator for an app's old and new ids during a migration, which follows the migration's
/// [`PhaseRecord`]. `O` is the type of the old ids, and `N` is the type of the new ids.
///
/// Call [`mint`](Self::mint) when you insert a record, and [`lookup`](Self::lookup) when you read
/// one. Neither makes a request or takes a lock for the phase, which [`connect`](Self::connect)
/// refreshes in the background. All methods take `&self`, so threads and tasks can share a `Dual` in an
/// `Arc`. The [overview](crate#phases) lists the steps of a migration.
pub struct Dual<O, N> {
    old: Box<dyn AnySource<O>>,
    new: Box<dyn AnySource<N>>,
    follower: Arc<Follower>,
    counters: Counters,
}

impl<O, N> Dual<O, N> {
    /// Reads the phase record from `store`, and creates a `Dual` that follows it by itself. `old`
    /// and `new` can each be a generator such as `idgen::Ids`, or a closure.
    ///
    /// A background thread reads the record ten times per [staleness limit](PhaseRecord::limit),
    /// until the `Dual` is dropped. If a read fails, the thread reports the cause on standard error
    /// and keeps trying, so `store` must time out and reconnect, as the adapters do. A forked child
    /// has no such thread, so connect after forking.
    ///
    /// # Errors
    /// Returns an error if the store fails, or has no readable record. Only the
    /// [`Operator`](crate::Operator) creates one.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Dual, PhaseError, PhaseStore};
    ///
    /// fn start(store: impl PhaseStore + Send + 'static) -> Result<Dual<u8, char>, PhaseError> {
    ///     Dual::connect(|| 1, || 'a', store)
    /// }
    /// ```
    pub fn connect<A, B>(
        old: impl Source<A, Id = O>,
        new: impl Source<B, Id = N>,
        mut store: impl PhaseStore + Send + 'static,
    ) -> Result<Self, PhaseError> {
        let ids = Self::open(old, new, &mut store)?;

        let follower = Arc::downgrade(&ids.follower);
        let refresh = move || {
            let sleep = |duration| async move { SystemClock.wait(duration) };
            finish(Follower::keep_fresh(follower, &mut Blocking(&mut store), sleep));
        };
        let thread = thread::Builder::new().name("idgen-dual".into());
        thread.spawn(refresh).map_err(|error| PhaseError::Store(error.into()))?;
        Ok(ids)
    }

    /// Creates a `Dual` like [`connect`](Self::connect), but from an async store. It also returns
    /// the task that refreshes the phase, which you must spawn. `sleep` is your runtime's timer.
    ///
    /// ```text
    /// let (ids, refresh) = Dual::connect_async(old, new, store.clone(), tokio::time::sleep).await?;
    /// tokio::spawn(refresh);
    /// ```
    ///
    /// # Errors
    /// Returns the same errors as `connect`.
    pub async fn connect_async<A, B, F: Future<Output = ()>>(
        old: impl Source<A, Id = O>,
        new: impl Source<B, Id = N>,
        mut store: impl AsyncPhaseStore,
        sleep: impl FnMut(Duration) -> F,
    ) -> Result<(Self, impl Future<Output = ()>), PhaseError> {
        let ids = Self::open_async(old, new, &mut store).await?;
        let follower = Arc::downgrade(&ids.follower);
        Ok((ids, async move { Follower::keep_fresh(follower, &mut store, sleep).await }))
    }

    /// Creates a `Dual` like [`connect`](Self::connect), but leaves it to you to call
    /// [`refresh`](Self::refresh). Use it where no background thread can run.
    ///
    /// # Errors
    /// Returns the same errors as `connect`.
    pub fn open<A, B>(
        old: impl Source<A, Id = O>,
        new: impl Source<B, Id = N>,
        store: &mut impl PhaseStore,
    ) -> Result<Self, PhaseError> {
        finish(Self::open_async(old, new, &mut Blocking(store)))
    }

    /// Creates a `Dual` like [`open`](Self::open), but from an async store.
    ///
    /// # Errors
    /// Returns the same errors as `open`.
    pub async fn open_async<A, B>(
        old: impl Source<A, Id = O>,
        new: impl Source<B, Id = N>,
        store: &mut impl AsyncPhaseStore,
    ) -> Result<Self, PhaseError> {
        Self::open_on(old, new, store, Arc::new(SystemClock)).await
    }

    /// Like `open_async`, but reads `clock` instead of the system clock, for idgen's own tests.
    #[doc(hidden)]
    pub async fn open_on<A, B>(
        old: impl Source<A, Id = O>,
        new: impl Source<B, Id = N>,
        store: &mut impl AsyncPhaseStore,
        clock: Arc<dyn Clock>,
    ) -> Result<Self, PhaseError> {
        let follower = Follower::open(store, clock).await?;
        Ok(Self::following(old, new, Arc::new(follower)))
    }

    /// Creates a `Dual` that reads a record in memory directly, and so needs no refresh. See
    /// [`MemoryPhase`] for an example.
    pub fn in_memory<A, B>(
        old: impl Source<A, Id = O>,
        new: impl Source<B, Id = N>,
        record: &MemoryPhase,
    ) -> Self {
        Self::following(old, new, record.follower())
    }

    /// Creates a `Dual` that stays in `phase`, for tests. Never use it on real data: it would keep
    /// writing by its own phase after the migration has moved on.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Dual, Phase};
    ///
    /// assert_eq!(Dual::for_test(|| 1, || 'a', Phase::Expanded).phase(), Phase::Expanded);
    /// ```
    pub fn for_test<A, B>(
        old: impl Source<A, Id = O>,
        new: impl Source<B, Id = N>,
        phase: Phase,
    ) -> Self {
        Self::following(old, new, Arc::new(Follower::without_store(phase)))
    }

    fn following<A, B>(
        old: impl Source<A, Id = O>,
        new: impl Source<B, Id = N>,
        follower: Arc<Follower>,
    ) -> Self {
        Self { old: erase(old), new: erase(new), follower, counters: Counters::default() }
    }

    /// Reads the phase record again, and follows it however far it has moved. Call this several
    /// times per [staleness limit](PhaseRecord::limit), for example once a second.
    ///
    /// If the last successful refresh began longer ago than the limit, the calls that depend on the
    /// phase return [`Stale`] until a refresh succeeds. A [final](PhaseRecord::is_final) phase never
    /// becomes stale.
    ///
    /// # Errors
    /// Returns an error if the store fails or has no readable record, or if the record is older
    /// than one that this `Dual` has read.
    pub fn refresh(&self, store: &mut impl PhaseStore) -> Result<PhaseRecord, PhaseError> {
        finish(self.refresh_async(&mut Blocking(store)))
    }

    /// Reads the record like [`refresh`](Self::refresh), but from an async store.
    ///
    /// # Errors
    /// Returns the same errors as `refresh`.
    pub async fn refresh_async(
        &self,
        store: &mut impl AsyncPhaseStore,
    ) -> Result<PhaseRecord, PhaseError> {
        self.follower.refresh(store).await
    }

    /// Returns the phase that was last read, even if it is stale. Use it for logs and status pages,
    /// and take a [`moment`](Self::moment) for decisions.
    #[must_use]
    pub fn phase(&self) -> Phase {
        self.follower.last_phase()
    }

    /// Returns a snapshot of the current phase. Use its methods to choose which id to show to a
    /// client, and to write references. Take a new one for each request.
    ///
    /// # Errors
    /// Returns an error if the phase is stale.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Dual, Either, Old, Phase};
    ///
    /// let ids = Dual::for_test(|| 1, || 'a', Phase::DualWrite);
    /// let record = ids.mint()?;
    ///
    /// // Clients still get the old id in this phase.
    /// assert_eq!(ids.moment()?.choose(record), Some(Either::Old(Old(1))));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn moment(&self) -> Result<Moment, Stale> {
        self.follower.fresh_phase().map(Moment::of)
    }

    fn writes(&self) -> Result<Writes, MintError> {
        self.follower.fresh_phase().map(Phase::writes).map_err(MintError::Stale)
    }

    /// Generates the ids for a new record: the old id, the new id or both, depending on the phase.
    /// Store them all in one write. The call blocks while a generator waits.
    ///
    /// # Errors
    /// Returns an error if the phase is stale, or a generator fails.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Dual, New, Old, Phase};
    ///
    /// let ids = Dual::for_test(|| 1, || 'a', Phase::DualWrite);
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
    /// Returns an error if the phase is stale, or a generator fails.
    #[doc(alias = "generate_async")]
    pub async fn mint_async(&self) -> Result<Known<O, N>, MintError> {
        self.complete_async(Known { old: None, new: None }).await
    }

    /// Generates the ids for a new record like [`mint`](Self::mint), but includes an old id in every
    /// phase before `contracted`. Use it if the old id is the record's key: the backfill cannot
    /// change a key, so after a rollback the original app would not find a record without one.
    ///
    /// # Errors
    /// Returns an error if the phase is stale, or a generator fails.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Dual, Known, Phase};
    ///
    /// let ids = Dual::for_test(|| 1, || 'a', Phase::OldWritesStopped);
    /// assert_eq!(ids.mint_keyed()?, Known::new(Some(1), Some('a')));
    /// # Ok::<(), idgen_dual::MintError>(())
    /// ```
    pub fn mint_keyed(&self) -> Result<Known<O, N>, MintError> {
        self.complete_for(Known { old: None, new: None }, self.keyed_writes()?)
    }

    /// Generates the ids for a new record like [`mint_keyed`](Self::mint_keyed), but waits like
    /// [`mint_async`](Self::mint_async).
    ///
    /// # Errors
    /// Returns an error if the phase is stale, or a generator fails.
    pub async fn mint_keyed_async(&self) -> Result<Known<O, N>, MintError> {
        let writes = self.keyed_writes()?;
        self.complete_for_async(Known { old: None, new: None }, writes).await
    }

    fn keyed_writes(&self) -> Result<Writes, MintError> {
        match self.follower.fresh_phase().map_err(MintError::Stale)? {
            Phase::OldWritesStopped => Ok(Writes::Both),
            phase => Ok(phase.writes()),
        }
    }

    /// Generates the ids for a new record like [`mint`](Self::mint), but calls `new` for the new
    /// id, for example to include the record's shard. `new` is called only if the phase writes new
    /// ids.
    ///
    /// # Errors
    /// Returns an error if the phase is stale, or if `new` or the generator of old ids fails.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Dual, New, Phase};
    ///
    /// let ids = Dual::for_test(|| 1, || 'a', Phase::DualWrite);
    /// assert_eq!(ids.mint_with(|| "b".parse())?.new, Some(New('b')));
    /// # Ok::<(), idgen_dual::MintError>(())
    /// ```
    pub fn mint_with<E: Into<Cause>>(
        &self,
        new: impl FnOnce() -> Result<N, E>,
    ) -> Result<Known<O, N>, MintError> {
        self.complete_with(Known { old: None, new: None }, self.writes()?, new)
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
        let writes = self.writes()?;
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
    /// Returns an error if the phase is stale, or a generator fails.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Dual, Known, New, Old, Phase};
    ///
    /// let ids = Dual::for_test(|| 2, || 'a', Phase::Backfilling);
    /// assert_eq!(ids.complete(Old(1))?, Known { old: Some(Old(1)), new: Some(New('a')) });
    /// # Ok::<(), idgen_dual::MintError>(())
    /// ```
    pub fn complete(&self, known: impl Into<Known<O, N>>) -> Result<Known<O, N>, MintError> {
        self.complete_for(known.into(), self.writes()?)
    }

    pub(crate) fn complete_for(
        &self,
        known: Known<O, N>,
        writes: Writes,
    ) -> Result<Known<O, N>, MintError> {
        self.complete_with(known, writes, || self.new.make())
    }

    fn complete_with<E: Into<Cause>>(
        &self,
        mut known: Known<O, N>,
        writes: Writes,
        new: impl FnOnce() -> Result<N, E>,
    ) -> Result<Known<O, N>, MintError> {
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
    /// Returns an error if the phase is stale, or a generator fails.
    pub async fn complete_async(
        &self,
        known: impl Into<Known<O, N>>,
    ) -> Result<Known<O, N>, MintError> {
        let writes = self.writes()?;
        self.complete_for_async(known.into(), writes).await
    }

    pub(crate) async fn complete_for_async(
        &self,
        mut known: Known<O, N>,
        writes: Writes,
    ) -> Result<Known<O, N>, MintError> {
        if known.old.is_none() && writes != Writes::New {
            known.old = Some(Old(self.old.make_async().await.map_err(MintError::Old)?));
        }
        if known.new.is_none() && writes != Writes::Old {
            known.new = Some(New(self.new.make_async().await.map_err(MintError::New)?));
        }
        Ok(known)
    }

    /// Prepares to read a record by an [`Old`] id, a [`New`] id, [`Either`](crate::Either), or all
    /// of its [`Known`] ids. For a reference, call [`follow`](Self::follow) instead.
    ///
    /// A record never loses or changes its own ids. So a lookup works even if the phase is stale,
    /// and an old id works in every phase. A new id works from `dual-write` on. Before that, it
    /// finds nothing, and the store is not asked.
    ///
    /// # Errors
    /// Returns an error if there is no id. Also fails for a new id alone, if the phase that was last
    /// read is before `dual-write` and is stale.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Dual, Either, New, Old, Phase};
    ///
    /// let ids = Dual::for_test(|| 1, || 'a', Phase::DualWrite);
    ///
    /// // Your query, which returns `None` if no record has the id.
    /// let get = |id| Ok::<_, std::io::Error>((id == Either::Old(Old(1))).then_some("Ada"));
    /// assert_eq!(ids.lookup(Old(1))?.read(get)?, Some("Ada"));
    /// assert_eq!(ids.lookup(New('b'))?.read(get)?, None);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn lookup(&self, known: impl Into<Known<O, N>>) -> Result<Lookup<'_, O, N>, Untimely> {
        Lookup::of_record(&self.follower, known.into(), &self.counters)
    }

    /// Prepares to read a reference's target, given the reference's two fields. Returns `None` if
    /// the reference is empty, or has only an id that the phase ignores.
    ///
    /// # Errors
    /// Returns an error if the phase is stale, because the phase decides which field is right.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Dual, New, Phase};
    ///
    /// // An instance in `expanded` has cleared the reference, and could not erase the new id.
    /// let ids = Dual::for_test(|| 1, || 'a', Phase::DualWrite);
    /// assert!(ids.follow(New('b').into())?.is_none());
    /// # Ok::<(), idgen_dual::Stale>(())
    /// ```
    pub fn follow(&self, reference: Known<O, N>) -> Result<Option<Lookup<'_, O, N>>, Stale> {
        Ok(Lookup::of_reference(self.moment()?, reference, &self.counters))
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
        f.debug_struct("Dual").field("phase", &self.phase()).finish_non_exhaustive()
    }
}

/// An error from generating a record's ids. `Old` and `New` hold the generator's own error, such as
/// a [`GenerateError`].
#[derive(Debug)]
#[non_exhaustive]
pub enum MintError {
    /// The source of old ids failed to generate an id.
    Old(Cause),
    /// The source of new ids failed to generate an id.
    New(Cause),
    /// The phase may be out of date.
    Stale(Stale),
}

impl MintError {
    /// Returns the kind of the underlying [`GenerateError`] or [`Stall`], which tells you whether
    /// to retry. A stale phase, and any other error from a [`Fallible`](crate::Fallible) source,
    /// count as `Unavailable`.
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
            Self::Stale(stale) => stale.fmt(f),
        }
    }
}

impl Error for MintError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        match self {
            Self::Old(cause) | Self::New(cause) => Some(&**cause),
            Self::Stale(stale) => Some(stale),
        }
    }
}
