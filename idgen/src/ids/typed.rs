//! `Ids<S>`: the handle for a scheme that is known at compile time.

mod opening;

use std::fmt;

use idgen_core::blueprint::Method;
use idgen_core::clock::Gap;
use idgen_core::generator::{BoxedGenerate, ErasedGenerator, Generator, Shared};
use idgen_core::hint::cold_path;
use idgen_core::layout::WordError;
use idgen_core::{FillError, GenerateError, Id, IdScheme, ParseIdError, Scheme, Stall, Word};
use idgen_lease::{Health, Leased, ReserveHealth};

use super::any::AnyIds;
use super::any::data::{SHARD, wrong_value};
use super::{clock, installed};

/// A batch of a scheme with a special generator is converted in pieces of this many ids.
const PIECE: usize = 256;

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
pub struct Ids<S: IdScheme>(pub(super) Dispatch<S>);

/// How the calls of an `Ids` reach its generator.
pub(super) enum Dispatch<S: IdScheme> {
    /// For ids of a time, a node id and a sequence. The compiler can inline this generator.
    Static(Leased<Shared<S>>),
    /// For all other schemes, and for tests.
    Dynamic(AnyIds),
}

impl<S: IdScheme> Ids<S> {
    /// Whether the layout suits the generator of `Dispatch::Static`.
    const IS_SHARED: bool = matches!(Method::of(&Scheme::of::<S>()), Ok(Method::Shared));

    /// Returns the next id. If none is available yet, waits for up to `max_wait`, by default 1 s.
    ///
    /// # Errors
    /// If there was no id within that time. The error says why.
    #[inline(always)]
    #[doc(alias = "next_id")]
    pub fn generate(&self) -> Result<Id<S>, GenerateError> {
        // An `Option` stays in registers. A `Result` that the arms share would pass through memory.
        let at_once = match &self.0 {
            Dispatch::Static(ids) => ids.generator().try_generate().ok(),
            // Such a scheme gets here only in tests, so that code stays out of the caller's loop.
            Dispatch::Dynamic(_) if const { Self::IS_SHARED && S::Word::BITS == 64 } => {
                cold_path();
                None
            }
            Dispatch::Dynamic(ids) => ids.try_generate_word_now().map(typed),
        };
        match at_once {
            Some(id) => Ok(id),
            None => self.wait_for_id(),
        }
    }

    /// [`generate`](Self::generate) without blocking, on any runtime.
    ///
    /// # Errors
    /// As for [`generate`](Self::generate).
    pub async fn generate_async(&self) -> Result<Id<S>, GenerateError> {
        match &self.0 {
            Dispatch::Static(ids) => ids.generate_async().await,
            Dispatch::Dynamic(ids) => ids.generate_async().await.map(|id| typed(id.word())),
        }
    }

    /// Returns the next id, without waiting.
    ///
    /// # Errors
    /// If there is no id at the moment. The error says why.
    #[inline]
    pub fn try_generate(&self) -> Result<Id<S>, Stall> {
        match &self.0 {
            Dispatch::Static(ids) => ids.try_generate(),
            Dispatch::Dynamic(ids) => ids.try_generate_word().map(typed),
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
        let ids = self.handle_for_field(SHARD, shard)?;
        match ids.try_word_for(shard) {
            Some(word) => Ok(typed(word)),
            None => ids.wait_for_word_for(shard).map(typed),
        }
    }

    /// [`generate_for`](Self::generate_for) without blocking, on any runtime.
    ///
    /// # Errors
    /// As for [`generate_for`](Self::generate_for).
    pub async fn generate_for_async(&self, shard: u64) -> Result<Id<S>, GenerateError> {
        self.handle_for_field(SHARD, shard)?
            .generate_for_async(shard)
            .await
            .map(|id| typed(id.word()))
    }

    /// A clone whose calls all make ids for this shard. Use it for batches, and wherever a [`Generator`]
    /// is needed. It is `with_field("shard", shard)`.
    ///
    /// # Errors
    /// If the scheme has no such shard.
    pub fn for_shard(&self, shard: u64) -> Result<Self, GenerateError> {
        Ok(Self(Dispatch::Dynamic(self.handle_for_field(SHARD, shard)?.for_shard(shard)?)))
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
        Ok(Self(Dispatch::Dynamic(self.handle_for_field(name, value)?.with_field(name, value)?)))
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
        let mut words = vec![0; count];
        match &self.0 {
            Dispatch::Static(ids) => ids.fill_words_async(&mut words).await?,
            Dispatch::Dynamic(ids) => ids.fill_words_async(&mut words).await?,
        }
        Ok(words.into_iter().map(typed).collect())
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
        const { &Scheme::of::<S>() }
    }

    /// The node id that this process has leased; `None` if it holds none at the moment, or needs
    /// none.
    #[must_use]
    pub fn node(&self) -> Option<u64> {
        match &self.0 {
            Dispatch::Static(ids) => ids.held().map(|(block, _)| block.first()),
            Dispatch::Dynamic(ids) => ids.node(),
        }
    }

    /// Whether the store renews the lease, and ids have the right time.
    #[must_use]
    pub fn health(&self) -> Health {
        match &self.0 {
            Dispatch::Static(ids) => clock::health(ids.health(), clock::gap(ids)),
            Dispatch::Dynamic(ids) => ids.health(),
        }
    }

    /// Whether a call would get an id now. That can be so while [`health`](Self::health) is bad.
    #[must_use]
    pub fn can_generate(&self) -> bool {
        match &self.0 {
            Dispatch::Static(ids) => ids.can_generate(),
            Dispatch::Dynamic(ids) => ids.can_generate(),
        }
    }

    /// How far wall time is from the time in new ids. It is zero if they have no time.
    #[must_use]
    pub fn clock_gap(&self) -> Gap {
        match &self.0 {
            Dispatch::Static(ids) => clock::gap(ids),
            Dispatch::Dynamic(ids) => ids.clock_gap(),
        }
    }

    /// How long ids would go on without the store, and whether they do so now. `None` unless the
    /// store has a reserve, as with `outage=1h` in its address.
    #[must_use]
    pub fn reserve(&self) -> Option<ReserveHealth> {
        match &self.0 {
            Dispatch::Static(ids) => ids.reserve(),
            Dispatch::Dynamic(ids) => ids.reserve(),
        }
    }

    /// Keeps the window renewed while no ids are made, also in a folder. A call that does not wait
    /// then finds an id after any pause, unless the store fails.
    pub fn never_rest(&self) {
        match &self.0 {
            Dispatch::Static(ids) => ids.never_rest(),
            Dispatch::Dynamic(ids) => ids.never_rest(),
        }
    }

    /// Gives back the node id, so that no clone gets another id. The call waits at most one second
    /// for the store. Without a lease it does nothing.
    pub fn close(&self) {
        match &self.0 {
            Dispatch::Static(ids) => ids.close(),
            Dispatch::Dynamic(ids) => ids.close(),
        }
    }

    /// Makes this the process's handle for `S`, and returns it. If another handle was installed
    /// first, drops this one and returns the other.
    ///
    /// An installed handle gives back its node id when `main` returns, and on Unix also in
    /// [`std::process::exit`].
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

    /// The inner handle, which can fill data fields. A `Static` one has none, so the value is
    /// refused.
    #[inline(always)]
    fn handle_for_field(&self, name: &str, value: u64) -> Result<&AnyIds, GenerateError> {
        match &self.0 {
            Dispatch::Static(_) => Err(wrong_value(self.scheme(), name, value)),
            Dispatch::Dynamic(ids) => Ok(ids),
        }
    }

    #[cold]
    #[inline(never)]
    fn wait_for_id(&self) -> Result<Id<S>, GenerateError> {
        match &self.0 {
            Dispatch::Static(ids) => ids.generate(),
            Dispatch::Dynamic(ids) => ids.wait_for_word().map(typed),
        }
    }
}

#[inline]
fn typed<S: IdScheme>(word: u128) -> Id<S> {
    match S::Word::from_u128(word).map(Id::from_word) {
        Some(Ok(id)) => id,
        _ => unreachable!("a generator makes only ids of its scheme"),
    }
}

impl<S: IdScheme> Generator for Ids<S> {
    type Scheme = S;

    #[inline]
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
        let ids = match &self.0 {
            Dispatch::Static(ids) => return ids.try_fill(out),
            Dispatch::Dynamic(ids) => ids,
        };
        let mut words = [0; PIECE];
        let made = ids.try_fill_words(&mut words[..out.len().min(PIECE)])?;
        out.iter_mut().zip(&words[..made]).for_each(|(id, &word)| *id = typed(word));
        Ok(made)
    }

    fn fill(&self, out: &mut [Id<S>]) -> Result<(), FillError> {
        let ids = match &self.0 {
            Dispatch::Static(ids) => return ids.fill(out),
            Dispatch::Dynamic(ids) => ids,
        };
        let mut words = [0; PIECE];
        let asked = out.len();
        for (number, piece) in out.chunks_mut(PIECE).enumerate() {
            let failed = ids.fill_words(&mut words[..piece.len()]).err();
            let made = failed.as_ref().map_or(piece.len(), |failed| failed.filled);
            piece.iter_mut().zip(&words[..made]).for_each(|(id, &word)| *id = typed(word));
            if let Some(failed) = failed {
                return Err(FillError::new(number * PIECE + made, asked, failed.error));
            }
        }
        Ok(())
    }
}

impl<S: IdScheme> installed::Handle for Ids<S> {
    fn close(&self) {
        self.close();
    }
}

impl<S: IdScheme> Clone for Ids<S> {
    fn clone(&self) -> Self {
        Self(match &self.0 {
            Dispatch::Static(ids) => Dispatch::Static(ids.clone()),
            Dispatch::Dynamic(ids) => Dispatch::Dynamic(ids.clone()),
        })
    }
}

impl<S: IdScheme> fmt::Debug for Ids<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut shown = f.debug_struct("Ids");
        shown.field("scheme", &S::NAME).field("node", &self.node()).finish_non_exhaustive()
    }
}
