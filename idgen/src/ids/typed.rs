//! `Ids<S>`: the handle for a scheme that is known at compile time.

mod inlined;
mod opening;

use std::fmt;

use idgen_core::clock::Gap;
use idgen_core::generator::{BoxedGenerate, Generator};
use idgen_core::layout::{Field, WordError};
use idgen_core::{FillError, GenerateError, Id, IdScheme, ParseIdError, Scheme, Stall, Word};
use idgen_lease::{Health, ReserveHealth};

use self::inlined::{Inlined, typed};
use super::backend::Backend;
use super::data::{Data, Values, shard_and_others};
use super::installed;

/// Makes ids of the scheme `S`. The type and its calls are the same for every scheme.
///
/// If the scheme needs a node id, the handle leases one from a store and renews the lease on a
/// thread. Ids are made in memory. Schemes with random bits, such as UUIDs, use no store.
///
/// Clones share one generator, and any thread may use them. Dropping the last clone gives back the
/// node id. A forked child takes a node id of its own.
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
pub struct Ids<S: IdScheme> {
    pub(super) backend: Backend<Inlined<S>>,
    data: Data,
}

impl<S: IdScheme> Ids<S> {
    const SCHEME: &'static Scheme = &Scheme::of::<S>();
    const SHARD: Option<Field> = shard_and_others(&S::LAYOUT).0;
    const HAS_OTHER_DATA: bool = shard_and_others(&S::LAYOUT).1;

    /// Without data fields, no call looks at `data`.
    const HAS_DATA: bool = Self::SHARD.is_some() || Self::HAS_OTHER_DATA;

    /// Returns the next id. If none is available yet, waits for up to `max_wait`, by default 1 s.
    ///
    /// # Errors
    /// If there was no id within that time. The error says why.
    #[inline(always)]
    #[doc(alias = "next_id")]
    pub fn generate(&self) -> Result<Id<S>, GenerateError> {
        // An `Option` stays in registers. A `Result` that the arms share would pass through memory.
        match self.at_once() {
            Some(id) => Ok(id),
            None => self.wait_for_id(),
        }
    }

    /// [`generate`](Self::generate) without blocking, on any runtime.
    ///
    /// # Errors
    /// As for [`generate`](Self::generate).
    pub async fn generate_async(&self) -> Result<Id<S>, GenerateError> {
        if let Some(id) = self.at_once() {
            return Ok(id);
        }
        let values = self.data.values_in(Self::SCHEME)?;
        Ok(typed(values.put_into(self.backend.word_async().await?)))
    }

    /// Returns the next id, without waiting.
    ///
    /// A handle with a state folder stops renewing its window after 5 s without ids. The next call then
    /// fails and starts the renewal, so retry it, or call [`never_rest`](Self::never_rest) after opening.
    ///
    /// # Errors
    /// If there is no id at the moment. The error says why.
    #[inline(always)]
    pub fn try_generate(&self) -> Result<Id<S>, Stall> {
        match self.at_once() {
            Some(id) => Ok(id),
            None => self.try_again(),
        }
    }

    /// Returns the next id for this shard, in a scheme such as `Sharded` that has a
    /// [data field](Self::with_field) named `shard`. All shards share the handle's lease and its rate.
    ///
    /// # Errors
    /// If the scheme has no such shard, or as for [`generate`](Self::generate).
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

    /// [`generate_for`](Self::generate_for) without blocking, on any runtime.
    ///
    /// # Errors
    /// As for [`generate_for`](Self::generate_for).
    pub async fn generate_for_async(&self, shard: u64) -> Result<Id<S>, GenerateError> {
        if let Some(id) = self.at_once_for(shard) {
            return Ok(id);
        }
        let values = self.data.values_for(Self::SCHEME, shard)?;
        Ok(typed(values.put_into(self.backend.word_async().await?)))
    }

    /// A clone whose calls all make ids for this shard. Use it for batches, and wherever a [`Generator`]
    /// is needed. It is `with_field("shard", shard)`.
    ///
    /// # Errors
    /// If the scheme has no such shard.
    pub fn for_shard(&self, shard: u64) -> Result<Self, GenerateError> {
        let data = self.data.for_shard(Self::SCHEME, shard)?;
        Ok(Self { backend: self.backend.clone(), data })
    }

    /// A clone whose ids all have this value in a [data field](idgen_core::layout::Layout::data_fields).
    /// It shares the lease and the generator, keeps the values of other fields, and starts no thread.
    ///
    /// A handle makes no id while one of its data fields has no value.
    ///
    /// # Errors
    /// If the layout has no such data field, or the value does not fit it.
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
        let data = self.data.with_field(Self::SCHEME, name, value)?;
        Ok(Self { backend: self.backend.clone(), data })
    }

    /// Returns `count` ids.
    ///
    /// # Errors
    /// If the generator had no id for `max_wait`.
    pub fn generate_batch(&self, count: usize) -> Result<Vec<Id<S>>, FillError> {
        Generator::generate_batch(self, count)
    }

    /// [`generate_batch`](Self::generate_batch) without blocking, on any runtime.
    ///
    /// # Errors
    /// As for [`generate_batch`](Self::generate_batch).
    pub async fn generate_batch_async(&self, count: usize) -> Result<Vec<Id<S>>, FillError> {
        let values = self.data.values_of_batch(Self::SCHEME, count)?;
        let mut words = vec![0; count];
        self.backend.fill_async(&mut words).await?;
        Ok(words.into_iter().map(|word| typed(values.put_into(word))).collect())
    }

    /// Reads an id from the scheme's text form, as `str::parse` does.
    ///
    /// # Errors
    /// If the text is not an id of the scheme.
    pub fn parse(&self, text: &str) -> Result<Id<S>, ParseIdError> {
        text.parse()
    }

    /// Reads an id from its number, as [`Id::from_word`] does.
    ///
    /// # Errors
    /// If the number is not an id of the scheme.
    pub fn id_of(&self, word: impl Into<u128>) -> Result<Id<S>, WordError> {
        let word = word.into();
        S::LAYOUT.check(word).map(|()| typed(word))
    }

    /// The scheme of the ids.
    #[must_use]
    pub const fn scheme(&self) -> &'static Scheme {
        Self::SCHEME
    }

    /// The node id that this process has leased; `None` if it holds none at the moment, or needs
    /// none.
    #[must_use]
    pub fn node(&self) -> Option<u64> {
        self.backend.node()
    }

    /// Whether the store renews the lease, and ids have the right time.
    #[must_use]
    pub fn health(&self) -> Health {
        self.backend.health()
    }

    /// Whether [`generate`](Self::generate) would get an id. That can be so while
    /// [`health`](Self::health) is bad. After an idle period, [`try_generate`](Self::try_generate) can
    /// still fail.
    #[must_use]
    pub fn can_generate(&self) -> bool {
        self.backend.can_generate()
    }

    /// How far wall time is from the time in new ids. It is zero if they have no time.
    #[must_use]
    pub fn clock_gap(&self) -> Gap {
        self.backend.clock_gap()
    }

    /// How long ids would go on without the store, and whether they do so now. `None` unless the
    /// store has a reserve, as with `outage=1h` in its address.
    #[must_use]
    pub fn reserve(&self) -> Option<ReserveHealth> {
        self.backend.lease()?.reserve()
    }

    /// Keeps the window renewed while no ids are made, also in a folder. A call that does not wait
    /// then finds an id after any pause, unless the store fails.
    pub fn never_rest(&self) {
        self.backend.lease().inspect(|leased| leased.never_rest());
    }

    /// Gives back the node id, so that no clone gets another id. The call waits at most one second
    /// for the store. Without a lease it does nothing.
    pub fn close(&self) {
        self.backend.lease().inspect(|leased| leased.close());
    }

    /// Makes this the process's handle for `S`, and returns it. If another handle was installed
    /// first, drops this one and returns the other.
    ///
    /// An installed handle gives back its node id when `main` returns, and on Unix also in
    /// [`std::process::exit`]. Blocking calls on other threads then wait up to 1 s before they fail, so the
    /// process normally ends first.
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

    /// The handle that was [installed](Self::install) for `S`, if any.
    #[must_use]
    #[inline]
    pub fn installed() -> Option<&'static Self> {
        installed::get()
    }

    /// The first attempt of a call for one id. It wakes no lease.
    #[inline(always)]
    fn at_once(&self) -> Option<Id<S>> {
        if const { !Self::HAS_DATA } {
            return Inlined::at_once(&self.backend);
        }
        let values = self.data.values().ok()?;
        Some(with_values(Inlined::at_once(&self.backend)?, values))
    }

    /// The first attempt of `generate_for`. It wakes no lease.
    #[inline(always)]
    fn at_once_for(&self, shard: u64) -> Option<Id<S>> {
        let field = Self::SHARD?;
        let shards = self.data.shards()?;
        if shard > field.max() {
            return None;
        }
        let others = if const { Self::HAS_OTHER_DATA } { shards.others } else { 0 };
        let word: u128 = Inlined::at_once(&self.backend)?.into();
        Some(typed(word | others | u128::place(shard, field.offset().into())))
    }

    #[cold]
    #[inline(never)]
    fn try_again(&self) -> Result<Id<S>, Stall> {
        let values = self.data.values()?;
        Ok(typed(values.put_into(self.backend.try_word()?)))
    }

    #[cold]
    #[inline(never)]
    fn wait_for_id(&self) -> Result<Id<S>, GenerateError> {
        let values = self.data.values_in(Self::SCHEME)?;
        Ok(typed(values.put_into(self.backend.word()?)))
    }

    #[cold]
    #[inline(never)]
    fn wait_for_id_for(&self, shard: u64) -> Result<Id<S>, GenerateError> {
        let values = self.data.values_for(Self::SCHEME, shard)?;
        Ok(typed(values.put_into(self.backend.word()?)))
    }
}

#[inline(always)]
fn with_values<S: IdScheme>(id: Id<S>, values: Values) -> Id<S> {
    typed(values.put_into(id.into()))
}

#[inline]
fn put_into_all<S: IdScheme>(ids: &mut [Id<S>], values: Values) {
    if const { Ids::<S>::HAS_DATA } {
        ids.iter_mut().for_each(|id| *id = with_values(*id, values));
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
        let values = self.data.values()?;
        let made = self.backend.try_fill_ids(out)?;
        put_into_all(&mut out[..made], values);
        Ok(made)
    }

    fn fill(&self, out: &mut [Id<S>]) -> Result<(), FillError> {
        // An empty batch needs no data.
        if out.is_empty() {
            return Ok(());
        }
        let values = self.data.values_of_batch(Self::SCHEME, out.len())?;
        let filled = self.backend.fill_ids(out);
        let made = filled.as_ref().err().map_or(out.len(), |failed| failed.filled);
        put_into_all(&mut out[..made], values);
        filled
    }
}

impl<S: IdScheme> installed::Handle for Ids<S> {
    fn close_at_exit(&self) {
        if let Some(leased) = self.backend.lease() {
            leased.close_at_exit();
        }
    }
}

impl<S: IdScheme> Clone for Ids<S> {
    fn clone(&self) -> Self {
        Self { backend: self.backend.clone(), data: self.data }
    }
}

impl<S: IdScheme> fmt::Debug for Ids<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut shown = f.debug_struct("Ids");
        shown.field("scheme", &S::NAME).field("node", &self.node()).finish_non_exhaustive()
    }
}
