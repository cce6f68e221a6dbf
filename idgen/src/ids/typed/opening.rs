//! The ways to open an `Ids`.

use idgen_core::IdScheme;
use idgen_core::blueprint::Inlined;
use idgen_lease::Lease;

use super::Ids;
use crate::OpenError;
use crate::ids::backend::Backend;
use crate::ids::builder::{IdsBuilder, Origin};
use crate::ids::data::Data;
use crate::ids::handle::Handle;
use crate::ids::opening::Opening;

impl<S: IdScheme> Ids<S> {
    /// Returns a builder for configuring a handle's node id, namespace, timeout, drift and spread.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use std::time::Duration;
    ///
    /// use idgen::prelude::*;
    ///
    /// let ids = Ids::<Snowflake>::builder().max_wait(Duration::from_secs(5)).from_env()?;
    /// println!("{}", ids.generate()?);
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn builder() -> IdsBuilder<Self> {
        IdsBuilder::for_scheme(S::NAME)
    }

    /// Opens a handle that is configured by environment variables.
    ///
    /// | variable | the node id is |
    /// |---|---|
    /// | `IDGEN_STORE=postgres://…` | a free one, leased from the server at this address |
    /// | `IDGEN_STORE=this-machine` | a free one, leased from the local [state folder](crate::state_folder) |
    /// | `IDGEN_NODE` | exactly this one; it is recorded in that store, or else in the state folder |
    ///
    /// If neither variable is set, the call fails, because a process cannot tell whether it has
    /// replicas. **On several machines or in containers, set `IDGEN_STORE` to a server,** and enable
    /// the matching `store-*` feature. Use `this-machine` only if every process that generates these
    /// ids uses that folder. Schemes that need no node id, such as UUIDs and ULIDs, need no variable.
    ///
    /// The call blocks until it can no longer repeat the ids of an earlier process. An empty store
    /// may have lost its records, so the call waits 2 s when a state folder is first used, and 12 s
    /// on a new server that was not prepared with `idgen store setup`. Any start, including a
    /// restart, can also take up to two ticks (units of the id's timestamp), which is noticeable if
    /// a tick lasts a second or more. A wait of more than 15 s logs a warning, through `tracing` or
    /// else on standard error.
    ///
    /// # Errors
    /// Returns an error if no store is set, a variable is empty or invalid, the store is unreachable,
    /// or no node id is available.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// let ids = Ids::<Snowflake>::from_env()?;
    /// println!("{}", ids.generate()?);
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[doc(alias("new", "generator"))]
    pub fn from_env() -> Result<Self, OpenError> {
        Self::builder().from_env()
    }

    /// Opens a handle like [`from_env`](Self::from_env), but without blocking the thread. It works
    /// with any async runtime, and dropping the future cancels it.
    ///
    /// # Errors
    /// Returns the same errors as [`from_env`](Self::from_env).
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// # idgen_testkit::block_on(async {
    /// let ids = Ids::<Snowflake>::from_env_async().await?;
    /// println!("{}", ids.generate_async().await?);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// # })?;
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub async fn from_env_async() -> Result<Self, OpenError> {
        Self::builder().from_env_async().await
    }

    /// Opens a handle that leases its node id from the given store. `IDGEN_STORE` is ignored, but
    /// `IDGEN_NODE` still chooses the node id.
    ///
    /// `store` is either a server address such as `redis://cache`, which needs the matching
    /// `store-*` feature, or the path of [a folder](crate::Place::at). The path must be absolute or
    /// start with a dot, and the folder must survive restarts.
    ///
    /// # Errors
    /// Returns an error if the address is invalid, the store is unreachable, or no node id is
    /// available.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// # let folder = tempfile::tempdir()?;
    /// # let store = folder.path().to_str().unwrap();
    /// use idgen::prelude::*;
    ///
    /// let ids = Ids::<Snowflake>::open(store)?; // for example "postgres://app@db/shop"
    /// println!("{}", ids.generate()?);
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn open(store: &str) -> Result<Self, OpenError> {
        Self::builder().open(store)
    }

    /// Opens a handle like [`open`](Self::open), but without blocking the thread. It works with any
    /// async runtime, and dropping the future cancels it.
    ///
    /// # Errors
    /// Returns the same errors as [`open`](Self::open).
    pub async fn open_async(store: &str) -> Result<Self, OpenError> {
        Self::builder().open_async(store).await
    }

    /// Opens a handle with a [`Lease`] that you have configured, for example with a custom store or
    /// an event callback. If the scheme needs no node id, the lease is not used. Unless the lease
    /// has a fixed node id, it asks for the one in `IDGEN_NODE`.
    ///
    /// To change only settings, use [`builder`](Self::builder) instead.
    ///
    /// # Errors
    /// Returns an error if the lease is for a scheme with a different layout, epoch or tick, and
    /// otherwise the same errors as [`Lease::start`].
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// # let folder = tempfile::tempdir()?;
    /// use idgen::lease::{FileStore, Lease};
    /// use idgen::prelude::*;
    ///
    /// let lease = Lease::of::<Snowflake>(FileStore::new(folder.path()));
    /// let ids = Ids::<Snowflake>::start(lease)?;
    /// println!("{}", ids.generate()?);
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn start(lease: Lease) -> Result<Self, OpenError> {
        let opening = Opening::of::<S>()?;
        if !opening.factory.needs_lease() {
            return Self::opened(opening);
        }
        Self::opened(opening.with_callers_lease(lease))
    }

    /// Creates a deterministic handle for tests, which generates the same ids in every run and on
    /// every machine. It uses neither a clock nor a store.
    ///
    /// The ids are valid and distinct, and their timestamps start at 2026-01-01. The seed
    /// determines their random bits, and its low bits become their node id. Never use these ids in
    /// production, because every process repeats them.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// let id = Ids::<Snowflake>::for_test(7).generate()?;
    /// assert_eq!((id.to_string().as_str(), id.node()), ("794354201395228672", 7));
    /// # }
    /// # Ok::<(), idgen::GenerateError>(())
    /// ```
    #[must_use]
    #[doc(alias = "create_test_generator")]
    pub fn for_test(seed: u64) -> Self {
        let backend = Backend::repeatable(&crate::Recipe::of(*Self::SCHEME), seed);
        Self(Handle::new(backend, Self::SCHEME, Data::for_test(&Self::SCHEME.layout)))
    }

    fn opened(mut opening: Opening) -> Result<Self, OpenError> {
        opening.check_epoch()?;
        Ok(Self::with_backend(match opening.lease.take() {
            Some(lease) => Backend::Leased(lease.start(opening.typed_maker())?),
            None => opening.unleased(Opening::build_typed)?,
        }))
    }

    async fn opened_async(mut opening: Opening) -> Result<Self, OpenError> {
        opening.check_epoch()?;
        Ok(Self::with_backend(match opening.lease.take() {
            Some(lease) => Backend::Leased(lease.start_async(opening.typed_maker()).await?),
            None => opening.unleased(Opening::build_typed)?,
        }))
    }

    pub(super) fn with_backend(backend: Backend<Inlined<S>>) -> Self {
        Self(Handle::new(backend, Self::SCHEME, Data::of(&Self::SCHEME.layout)))
    }
}

impl<S: IdScheme> IdsBuilder<Ids<S>> {
    /// Opens the handle like [`Ids::from_env`], with these settings.
    ///
    /// # Errors
    /// Returns the same errors as `Ids::from_env`, or an error if a setting does not apply to the
    /// scheme.
    #[doc(alias = "build")]
    pub fn from_env(self) -> Result<Ids<S>, OpenError> {
        Ids::opened(self.opening(Origin::Environment)?)
    }

    /// Opens the handle like [`Ids::from_env_async`], with these settings.
    ///
    /// # Errors
    /// Returns the same errors as [`from_env`](Self::from_env).
    pub async fn from_env_async(self) -> Result<Ids<S>, OpenError> {
        Ids::opened_async(self.opening(Origin::Environment)?).await
    }

    /// Opens the handle like [`Ids::open`], with these settings.
    ///
    /// # Errors
    /// Returns the same errors as `Ids::open`, or an error if a setting does not apply to the
    /// scheme.
    #[doc(alias = "build")]
    pub fn open(self, store: &str) -> Result<Ids<S>, OpenError> {
        Ids::opened(self.opening(Origin::Text(store))?)
    }

    /// Opens the handle like [`Ids::open_async`], with these settings.
    ///
    /// # Errors
    /// Returns the same errors as [`open`](Self::open).
    pub async fn open_async(self, store: &str) -> Result<Ids<S>, OpenError> {
        Ids::opened_async(self.opening(Origin::Text(store))?).await
    }

    fn opening(&self, origin: Origin<'_>) -> Result<Opening, OpenError> {
        self.choices.apply(Opening::of::<S>()?, origin)
    }
}
