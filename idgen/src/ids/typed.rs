//! `Ids<S>`: the handle for a scheme that is known at compile time.

mod opening;
mod scripted;
#[cfg(test)]
#[cfg(all(feature = "all-schemes", feature = "config"))]
mod tests;

use std::fmt;

use idgen_core::blueprint::Inlined;
use idgen_core::clock::Gap;
use idgen_core::generator::{BoxedGenerate, Generator};
use idgen_core::layout::{Field, WordError};
use idgen_core::{
    FillError, GenerateError, Id, IdScheme, Inspection, ParseIdError, Scheme, Stall, Word,
};
use idgen_lease::{Health, ReserveHealth};

use super::backend::{Backend, typed};
use super::data::shard_and_others;
use super::handle::Handle;
use super::installed;

/// A thread-safe generator for ids of the scheme `S`. It has the same API for every scheme.
///
/// If the scheme needs a node id (worker ID), as snowflakes do, the handle leases one from a
/// *store*: a local folder, or a server that your machines share. A background thread renews the
/// lease, and ids are generated in memory. Schemes that rely on random bits, such as UUIDs and
/// ULIDs, need no store.
///
/// Open one handle at startup, and clone it wherever you need ids. Clones share one generator, and
/// dropping the last clone releases the node id. A forked child process leases its own node id.
///
/// | to | call |
/// |---|---|
/// | open a handle | [`from_env`](Self::from_env), [`open`](Self::open), or [`builder`](Self::builder) for settings |
/// | generate ids | [`generate`](Self::generate), [`generate_async`](Self::generate_async), [`generate_batch`](Self::generate_batch) |
/// | decode an id | [`parse`](Self::parse), [`inspect`](Self::inspect) |
/// | monitor it | [`health`](Self::health), [`can_generate`](Self::can_generate) |
/// | use it as a global | [`install`](Self::install), [`installed`](Self::installed) |
/// | write tests | [`for_test`](Self::for_test) |
///
/// # Example
/// ```
/// # #[cfg(all(feature = "snowflake", feature = "uuid"))] {
/// use idgen::prelude::*;
///
/// let ids = Ids::<Snowflake>::from_env()?;
/// assert!(ids.generate()? < ids.generate()?);
///
/// let ids = Ids::<UuidV7>::from_env()?; // only the scheme's name differs
/// assert_eq!(ids.generate_batch(1_000)?.len(), 1_000);
/// # }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct Ids<S: IdScheme>(pub(super) Handle<Inlined<S>>);

impl<S: IdScheme> Ids<S> {
    const SCHEME: &'static Scheme = &Scheme::of::<S>();
    const SHARD: Option<Field> = shard_and_others(&S::LAYOUT).0;
    const HAS_OTHER_DATA: bool = shard_and_others(&S::LAYOUT).1;

    /// If the layout has no data fields, `data` is never read.
    const HAS_DATA: bool = Self::SHARD.is_some() || Self::HAS_OTHER_DATA;

    /// Returns the next id. If none is available yet, blocks for up to
    /// [`max_wait`](crate::IdsBuilder::max_wait), which defaults to 1 s.
    ///
    /// # Errors
    /// Returns an error if no id becomes available within `max_wait`, for example because the store
    /// is unreachable or the clock is behind. Also fails if the handle is closed, the layout has
    /// expired, or the scheme needs [a shard](Self::generate_for) or [other
    /// data](Self::with_field).
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// let ids = Ids::<Snowflake>::from_env()?;
    /// let first = ids.generate()?;
    /// let second = ids.generate()?;
    /// assert!(first < second);
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[inline(always)]
    #[doc(alias = "next_id")]
    pub fn generate(&self) -> Result<Id<S>, GenerateError> {
        // An `Option` stays in registers. A `Result` that the arms share would pass through memory.
        match self.at_once() {
            Some(id) => Ok(id),
            None => self.wait_for_id(),
        }
    }

    /// Returns the next id, like [`generate`](Self::generate), but waits without blocking the
    /// thread. It works with any async runtime, and the future can be dropped at any time.
    ///
    /// # Errors
    /// Returns the same errors as [`generate`](Self::generate).
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// async fn order_link(ids: &Ids<Snowflake>) -> Result<String, idgen::GenerateError> {
    ///     let id = ids.generate_async().await?;
    ///     Ok(format!("/orders/{id}"))
    /// }
    /// # idgen_testkit::block_on(order_link(&Ids::from_env()?))?;
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub async fn generate_async(&self) -> Result<Id<S>, GenerateError> {
        match self.at_once().or_else(|| self.untimed()) {
            Some(id) => Ok(id),
            None => self.0.word_async(None).await.map(typed),
        }
    }

    /// Returns the next id if one is available right now. It never waits.
    ///
    /// A handle that uses a state folder stops renewing its lease after 5 s without ids. The next
    /// call then fails and restarts the renewal. Either retry it, or call
    /// [`never_rest`](Self::never_rest) after opening.
    ///
    /// # Errors
    /// Returns a [`Stall`] with the reason if no id is available, for example because all ids of
    /// the current tick have been used.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// let ids = Ids::<Snowflake>::from_env()?;
    /// ids.never_rest();
    /// match ids.try_generate() {
    ///     Ok(id) => println!("{id}"),
    ///     Err(stall) => println!("try again later: {stall}"),
    /// }
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[inline(always)]
    pub fn try_generate(&self) -> Result<Id<S>, Stall> {
        match self.at_once() {
            Some(id) => Ok(id),
            None => self.try_again(),
        }
    }

    /// Returns the next id for the given shard. The scheme must have a [data
    /// field](Self::with_field) named `shard`, as `Sharded` does. All shards share the handle's
    /// lease and its maximum rate.
    ///
    /// # Errors
    /// Returns an error if the scheme has no shard field or the shard is out of range, and
    /// otherwise the same errors as [`generate`](Self::generate).
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "instagram")] {
    /// use idgen::prelude::*;
    ///
    /// let photos = Ids::<Sharded>::from_env()?;
    /// assert_eq!(photos.generate_for(42)?.word() % 1_024, 42);
    /// assert!(photos.generate_for(1_024).is_err() && photos.generate().is_err());
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[inline(always)]
    pub fn generate_for(&self, shard: u64) -> Result<Id<S>, GenerateError> {
        match self.at_once_for(shard) {
            Some(id) => Ok(id),
            None => self.wait_for_id_for(shard),
        }
    }

    /// Returns the next id for the given shard, like [`generate_for`](Self::generate_for), but
    /// waits without blocking the thread.
    ///
    /// # Errors
    /// Returns the same errors as [`generate_for`](Self::generate_for).
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "instagram")] {
    /// use idgen::prelude::*;
    ///
    /// # idgen_testkit::block_on(async {
    /// let photos = Ids::<Sharded>::from_env_async().await?;
    /// assert_eq!(photos.generate_for_async(42).await?.field("shard"), Some(42));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// # })?;
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub async fn generate_for_async(&self, shard: u64) -> Result<Id<S>, GenerateError> {
        match self.at_once_for(shard).or_else(|| self.untimed_for(shard)) {
            Some(id) => Ok(id),
            None => self.0.word_async(Some(shard)).await.map(typed),
        }
    }

    /// Returns a clone that generates all of its ids for the given shard. Use it for batches, or
    /// where a [`Generator`] is required. It is short for `with_field("shard", shard)`.
    ///
    /// # Errors
    /// Returns an error if the scheme has no shard field, or the shard is out of range.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "instagram")] {
    /// use idgen::prelude::*;
    ///
    /// let photos = Ids::<Sharded>::from_env()?;
    /// let batch = photos.for_shard(42)?.generate_batch(10)?;
    /// assert!(batch.iter().all(|id| id.field("shard") == Some(42)));
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn for_shard(&self, shard: u64) -> Result<Self, GenerateError> {
        self.0.for_shard(shard).map(Self)
    }

    /// Returns a clone that puts `value` into the [data
    /// field](idgen_core::layout::Layout::data_fields) `name` of every id.
    ///
    /// The clone is cheap: it shares this handle's lease and generator, and keeps the values of the
    /// other fields. A handle cannot generate ids until every data field has a value.
    ///
    /// # Errors
    /// Returns an error if the layout has no data field with this name, or the value is too large
    /// for it.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "instagram")] {
    /// use idgen::prelude::*;
    ///
    /// let photos = Ids::<Sharded>::from_env()?;
    /// assert_eq!(photos.with_field("shard", 42)?.generate()?.field("shard"), Some(42));
    /// assert!(photos.with_field("tenant", 42).is_err());
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn with_field(&self, name: &str, value: u64) -> Result<Self, GenerateError> {
        self.0.with_field(name, value).map(Self)
    }

    /// Returns `count` ids. This is faster than calling [`generate`](Self::generate) in a loop.
    ///
    /// # Errors
    /// Returns an error in the same cases as [`generate`](Self::generate). `max_wait` limits each
    /// wait for more ids, so a large batch may take longer in total.
    ///
    /// # Panics
    /// Like [`Vec::with_capacity`], panics or aborts if `count` ids do not fit in memory.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// let ids = Ids::<Snowflake>::from_env()?;
    /// let batch = ids.generate_batch(1_000)?;
    /// assert_eq!(batch.len(), 1_000);
    /// assert!(batch.is_sorted());
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[doc(alias = "iter")]
    pub fn generate_batch(&self, count: usize) -> Result<Vec<Id<S>>, FillError> {
        Generator::generate_batch(self, count)
    }

    /// Returns `count` ids, like [`generate_batch`](Self::generate_batch), but waits without
    /// blocking the thread.
    ///
    /// # Errors
    /// Returns the same errors as [`generate_batch`](Self::generate_batch).
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// # idgen_testkit::block_on(async {
    /// let ids = Ids::<Snowflake>::from_env_async().await?;
    /// assert_eq!(ids.generate_batch_async(1_000).await?.len(), 1_000);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// # })?;
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub async fn generate_batch_async(&self, count: usize) -> Result<Vec<Id<S>>, FillError> {
        let mut words = vec![0; count];
        self.0.fill_async(&mut words).await?;
        Ok(words.into_iter().map(typed).collect())
    }

    /// Parses an id from a string in the scheme's default encoding. This is the same as
    /// `str::parse`.
    ///
    /// # Errors
    /// Returns an error if the string is not a valid id of this scheme.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// let ids = Ids::<Snowflake>::from_env()?;
    /// assert_eq!(ids.parse("794354201395228672")?.node(), 7);
    /// assert!(ids.parse("not an id").is_err());
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn parse(&self, text: &str) -> Result<Id<S>, ParseIdError> {
        text.parse()
    }

    /// Converts an integer to an id, like [`Id::from_word`].
    ///
    /// # Errors
    /// Returns an error if the integer is not a valid id of this scheme.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// let ids = Ids::<Snowflake>::from_env()?;
    /// assert_eq!(ids.id_of(794_354_201_395_228_672_u64)?.node(), 7);
    /// assert!(ids.id_of(u64::MAX).is_err()); // a snowflake's top bit is always 0
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn id_of(&self, word: impl Into<u128>) -> Result<Id<S>, WordError> {
        let word = word.into();
        let too_wide = WordError::Width { width: S::LAYOUT.width() };
        Id::from_word(S::Word::from_u128(word).ok_or(too_wide)?)
    }

    /// Returns an id's timestamp and fields, in a value that displays them as a diagram. This is the
    /// same as [`Id::inspect`].
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// let ids = Ids::<Snowflake>::for_test(7);
    /// let parts = ids.inspect(ids.generate()?);
    /// assert_eq!((parts.node(), parts.sequence()), (7, 0));
    /// assert!(parts.to_string().starts_with("snowflake 794354201395228672\n2026-01-01T00:00:00"));
    /// # }
    /// # Ok::<(), idgen::GenerateError>(())
    /// ```
    #[must_use]
    pub fn inspect(&self, id: Id<S>) -> Inspection {
        id.inspect()
    }

    /// Returns the scheme as a value: its name, layout, epoch, tick length and text form.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// let ids = Ids::<Snowflake>::from_env()?;
    /// assert_eq!(ids.scheme().name.as_str(), "snowflake");
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub const fn scheme(&self) -> &'static Scheme {
        Self::SCHEME
    }

    /// Returns the node id that this handle has leased, or `None` if it needs no lease or currently
    /// has none.
    ///
    /// # Example
    /// ```
    /// # #[cfg(all(feature = "snowflake", feature = "uuid"))] {
    /// use idgen::prelude::*;
    ///
    /// let ids = Ids::<Snowflake>::from_env()?;
    /// let id = ids.generate()?;
    /// assert_eq!(ids.node(), Some(id.node()));
    /// assert_eq!(Ids::<UuidV7>::from_env()?.node(), None);
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn node(&self) -> Option<u64> {
        self.backend().node()
    }

    /// Returns the handle's health: whether the lease is being renewed, and whether the timestamps
    /// in new ids are correct.
    ///
    /// It reports problems before generation stops, so use it for alerts. For a readiness probe,
    /// use [`can_generate`](Self::can_generate).
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// let ids = Ids::<Snowflake>::from_env()?;
    /// let health = ids.health();
    /// if !health.is_good() {
    ///     eprintln!("id generation is at risk: {health}");
    /// }
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn health(&self) -> Health {
        self.backend().health()
    }

    /// Returns `true` if [`generate`](Self::generate) is expected to succeed. Use it for a
    /// readiness probe.
    ///
    /// This can be true even while [`health`](Self::health) reports a problem. After an idle
    /// period, [`try_generate`](Self::try_generate) can still fail.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// let ids = Ids::<Snowflake>::from_env()?;
    /// let http_status = if ids.can_generate() { 200 } else { 503 };
    /// assert_eq!(http_status, 200);
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn can_generate(&self) -> bool {
        self.backend().can_generate()
    }

    /// Returns the difference between wall time and the timestamps in new ids. It is zero if the
    /// scheme has no timestamp.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// let ids = Ids::<Snowflake>::from_env()?;
    /// println!("timestamps are off by {:?}", ids.clock_gap().size());
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn clock_gap(&self) -> Gap {
        self.backend().clock_gap()
    }

    /// Returns how long generation can continue during a store outage, and whether the reserve is
    /// in use.
    ///
    /// Returns `None` unless the store has a reserve, which you enable with an option such as
    /// `outage=1h` in its address.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// let ids = Ids::<Snowflake>::from_env()?;
    /// if let Some(reserve) = ids.reserve() {
    ///     println!("can continue for {:?} without the store", reserve.left);
    /// }
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn reserve(&self) -> Option<ReserveHealth> {
        self.backend().lease()?.reserve()
    }

    /// Keeps renewing the lease while the handle is idle, so that
    /// [`try_generate`](Self::try_generate) does not fail after a pause.
    ///
    /// This matters only with a state folder, where an idle handle otherwise stops writing to disk.
    /// See [`try_generate`](Self::try_generate) for an example.
    pub fn never_rest(&self) {
        self.backend().lease().inspect(|leased| leased.never_rest());
    }

    /// Releases the node id, and waits at most 1 s for the store. This handle and all of its clones
    /// then fail to generate ids.
    ///
    /// If the handle has no lease, as with UUIDs and ULIDs, this does nothing and generation
    /// continues. Dropping the last clone also releases the node id, so you need this method only
    /// for a handle that is never dropped, such as one in a `static`.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// let ids = Ids::<Snowflake>::from_env()?;
    /// ids.close();
    /// assert!(ids.generate().is_err());
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn close(&self) {
        self.backend().lease().inspect(|leased| leased.close());
    }

    /// Installs this handle as the process-wide handle for `S`, and returns a reference to it.
    ///
    /// The first call wins: if a handle is already installed, this one is dropped and the installed
    /// one is returned. `cargo test` runs many tests in one process, so they all share the first
    /// handle and cannot each expect the same ids from it. The exception is a real handle, which
    /// replaces a [test handle](Self::for_test).
    ///
    /// An installed handle releases its node id when `main` returns, and on Unix also in
    /// [`std::process::exit`]. Blocking calls on other threads then wait up to 1 s before they
    /// fail, so the process normally exits first.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// Ids::<Snowflake>::for_test(7).install(); // in `main`: `from_env()?.install()`
    /// let id = Ids::<Snowflake>::installed().expect("installed above").generate()?;
    /// assert_eq!(id.node(), 7);
    /// # }
    /// # Ok::<(), idgen::GenerateError>(())
    /// ```
    pub fn install(self) -> &'static Self {
        installed::install(&self)
    }

    /// Returns the process-wide handle for `S`, or `None` if none has been installed. See
    /// [`install`](Self::install) for an example.
    #[must_use]
    #[inline]
    pub fn installed() -> Option<&'static Self> {
        installed::get()
    }

    #[inline(always)]
    pub(super) fn backend(&self) -> &Backend<Inlined<S>> {
        self.0.backend()
    }

    /// The fast path for one id. It does not wake an idle lease.
    #[inline(always)]
    fn attempt(&self, backend: &Backend<Inlined<S>>) -> Option<Id<S>> {
        if const { !Self::HAS_DATA } {
            return backend.try_inlined();
        }
        let values = self.0.data.values().ok()?;
        Some(typed(values.put_into(backend.try_inlined()?.into())))
    }

    /// The fast path of `generate_for`, which adds the shard to the id from `attempt`.
    #[inline(always)]
    fn attempt_for(&self, shard: u64, attempt: impl FnOnce() -> Option<Id<S>>) -> Option<Id<S>> {
        let field = Self::SHARD?;
        let shards = self.0.data.shards()?;
        if shard > field.max() {
            return None;
        }
        let others = if const { Self::HAS_OTHER_DATA } { shards.others } else { 0 };
        let word: u128 = attempt()?.into();
        Some(typed(word | others | u128::place(shard, field.offset().into())))
    }

    #[inline(always)]
    fn at_once(&self) -> Option<Id<S>> {
        self.attempt(self.0.unmeasured()?)
    }

    #[inline(always)]
    fn at_once_for(&self, shard: u64) -> Option<Id<S>> {
        self.attempt_for(
            shard,
            #[inline(always)]
            || self.0.unmeasured()?.try_inlined(),
        )
    }

    #[inline(always)]
    fn untimed(&self) -> Option<Id<S>> {
        self.0.untimed(
            #[inline(always)]
            |backend| self.attempt(backend),
        )
    }

    fn untimed_for(&self, shard: u64) -> Option<Id<S>> {
        self.attempt_for(shard, || self.0.untimed(Backend::try_inlined))
    }

    #[cold]
    #[inline(never)]
    fn try_again(&self) -> Result<Id<S>, Stall> {
        match self.untimed() {
            Some(id) => Ok(id),
            None => self.0.try_word().map(typed),
        }
    }

    #[cold]
    #[inline(never)]
    fn wait_for_id(&self) -> Result<Id<S>, GenerateError> {
        match self.untimed() {
            Some(id) => Ok(id),
            None => self.timed_id(None),
        }
    }

    #[cold]
    #[inline(never)]
    fn wait_for_id_for(&self, shard: u64) -> Result<Id<S>, GenerateError> {
        match self.untimed_for(shard) {
            Some(id) => Ok(id),
            None => self.timed_id(Some(shard)),
        }
    }

    /// This is a separate function, so that an untimed id does not pay for its stack frame.
    #[inline(never)]
    fn timed_id(&self, shard: Option<u64>) -> Result<Id<S>, GenerateError> {
        self.0.word(shard).map(typed)
    }
}

impl<S: IdScheme> Generator for Ids<S> {
    type Scheme = S;

    #[inline(always)]
    fn try_generate(&self) -> Result<Id<S>, Stall> {
        self.try_generate()
    }

    #[inline(always)]
    fn generate(&self) -> Result<Id<S>, GenerateError> {
        self.generate()
    }

    fn generate_boxed(&self) -> BoxedGenerate<'_, S> {
        Box::pin(self.generate_async())
    }

    fn try_fill(&self, out: &mut [Id<S>]) -> Result<usize, Stall> {
        self.0.try_fill(out)
    }

    fn fill(&self, out: &mut [Id<S>]) -> Result<(), FillError> {
        self.0.fill(out)
    }

    #[cfg(feature = "metrics")]
    fn reports_to(&self, meter: usize) -> bool {
        self.0.reports_to(meter)
    }
}

impl<S: IdScheme> installed::Installable for Ids<S> {
    fn is_for_test(&self) -> bool {
        self.backend().is_for_test()
    }

    fn close_at_exit(&self) {
        if let Some(leased) = self.backend().lease() {
            leased.close_at_exit();
        }
    }
}

impl<S: IdScheme> Clone for Ids<S> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<S: IdScheme> fmt::Debug for Ids<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut shown = f.debug_struct("Ids");
        shown.field("scheme", &S::NAME).field("node", &self.node());
        if self.backend().is_for_test() {
            shown.field("for_test", &true);
        }
        shown.finish_non_exhaustive()
    }
}
