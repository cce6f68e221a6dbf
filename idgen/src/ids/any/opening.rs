//! The ways to open an `AnyIds`.

use std::sync::Arc;

use idgen_core::generator::{AnyGenerator, ErasedGenerator};
use idgen_core::succession::Succession;
use idgen_lease::{Lease, LeaseError};

use super::AnyIds;
use crate::ids::any_id::interned;
use crate::ids::backend::Backend;
use crate::ids::builder::{Choices, IdsBuilder, Origin};
use crate::ids::data::Data;
use crate::ids::handle::Handle;
use crate::ids::opening::Opening;
use crate::ids::setup;
use crate::{OpenError, Place, Recipe};

impl AnyIds {
    /// Returns a builder for configuring a handle for this scheme, like
    /// [`Ids::builder`](crate::Ids::builder).
    pub fn builder(scheme: &str) -> IdsBuilder<Self> {
        IdsBuilder::for_scheme(scheme)
    }

    /// Opens a handle that is configured by environment variables, like
    /// [`Ids::from_env`](crate::Ids::from_env).
    ///
    /// # Errors
    /// Returns an error if the scheme is unknown, a variable is invalid, the store is unreachable,
    /// or no node id is available.
    #[doc(alias = "new")]
    pub fn from_env(scheme: &str) -> Result<Self, OpenError> {
        Self::builder(scheme).from_env()
    }

    /// Opens a handle like [`from_env`](Self::from_env), but without blocking the thread. It works
    /// with any async runtime, and dropping the future cancels it.
    ///
    /// See [`Ids::from_env_async`](crate::Ids::from_env_async) for an example.
    ///
    /// # Errors
    /// Returns the same errors as [`from_env`](Self::from_env).
    pub async fn from_env_async(scheme: &str) -> Result<Self, OpenError> {
        Self::builder(scheme).from_env_async().await
    }

    /// Opens a handle that leases its node id from the given store: a server address, or the path
    /// of [a folder](Place::at).
    ///
    /// See [`Ids::open`](crate::Ids::open) for an example.
    ///
    /// # Errors
    /// Returns an error if the scheme is unknown, the address is invalid, the store is unreachable,
    /// or no node id is available.
    pub fn open(scheme: &str, store: &str) -> Result<Self, OpenError> {
        Self::builder(scheme).open(store)
    }

    /// Opens a handle like [`open`](Self::open), but without blocking the thread. It works with any
    /// async runtime, and dropping the future cancels it.
    ///
    /// See [`Ids::open_async`](crate::Ids::open_async) for an example.
    ///
    /// # Errors
    /// Returns the same errors as [`open`](Self::open).
    pub async fn open_async(scheme: &str, store: &str) -> Result<Self, OpenError> {
        Self::builder(scheme).open_async(store).await
    }

    /// Opens a handle for a [`Recipe`], without blocking the thread. If `place` is `None`,
    /// environment variables select the store, as in [`from_env`](Self::from_env).
    ///
    /// # Errors
    /// Returns an error if the recipe's scheme or settings are invalid, the store is unreachable,
    /// or no node id is available. If `place` is `None`, an invalid environment variable is also an
    /// error.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "uuid")] {
    /// use idgen::{AnyIds, Recipe};
    ///
    /// # idgen_testkit::block_on(async {
    /// let ids = AnyIds::open_recipe(Recipe::load("uuid-v7")?, None).await?;
    /// assert!(ids.generate()? < ids.generate()?);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// # })?;
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub async fn open_recipe(recipe: Recipe, place: Option<Place>) -> Result<Self, OpenError> {
        Self::open_adjusted(recipe, place, |lease| lease).await
    }

    /// Like [`open_recipe`](Self::open_recipe), but lets the caller adjust the lease before it
    /// starts.
    #[doc(hidden)]
    pub async fn open_adjusted(
        recipe: Recipe,
        place: Option<Place>,
        adjust: impl FnOnce(Lease) -> Lease,
    ) -> Result<Self, OpenError> {
        let origin = place.map_or(Origin::Environment, |place| Origin::Place(place.into()));
        let mut opening = opening(&Choices::default(), recipe, origin)?;
        opening.lease = opening.lease.map(adjust);
        Ok(Self::opened_async(opening).await?)
    }

    /// Creates a deterministic handle for tests, like [`Ids::for_test`](crate::Ids::for_test). The
    /// ids of a [successor](crate::succession) start at its change time.
    ///
    /// # Errors
    /// Returns an error if the scheme is unknown or has no generator.
    #[doc(alias = "create_test_generator")]
    pub fn for_test(scheme: &str, seed: u64) -> Result<Self, OpenError> {
        let recipe = setup::recipe(scheme)?;
        let mut ids = Self::with_backend(Backend::repeatable(&recipe, seed), recipe.succession);
        ids.handle.data = Data::for_test(&ids.handle.scheme.layout);
        Ok(ids)
    }

    /// Opens a handle with a [`Lease`] that you have configured, for example with an event
    /// callback.
    ///
    /// The generator uses the lease's settings, and `IDGEN_NODE` unless they have a node id. If the recipe [needs no node
    /// id](Recipe::needs_node), the lease is not used.
    ///
    /// See [`Ids::start`](crate::Ids::start) for an example.
    ///
    /// # Errors
    /// Returns an error if no generator can be built from the recipe, or if the lease is for
    /// another layout, epoch or tick. Otherwise returns the same errors as [`Lease::start`].
    pub fn start(recipe: Recipe, lease: Lease) -> Result<Self, LeaseError> {
        if !recipe.needs_node() {
            return Self::without_lease(recipe);
        }
        Self::opened(Opening::new(recipe)?.with_callers_lease(lease))
    }

    /// Like [`start`](Self::start), for a caller that has already handled `IDGEN_NODE`.
    #[doc(hidden)]
    pub fn start_bare(recipe: Recipe, lease: Lease) -> Result<Self, LeaseError> {
        let opening = Opening::new(recipe)?;
        Self::opened(if recipe.needs_node() { opening.with_lease(lease) } else { opening })
    }

    /// Opens a handle that uses no store.
    ///
    /// **If the scheme needs a node id, nothing checks that it is unique.** Ids can repeat if
    /// another generator uses the recipe's node id, or if the clock is set back between two runs.
    ///
    /// # Errors
    /// Returns [`LeaseError::Build`] if the recipe's node id is missing or a setting does not fit
    /// the scheme, or if the current time is outside the scheme's lifetime.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "uuid")] {
    /// use idgen::{AnyIds, Recipe};
    ///
    /// let ids = AnyIds::without_lease(Recipe::load("uuid-v7")?)?;
    /// assert_eq!(ids.node(), None);
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn without_lease(recipe: Recipe) -> Result<Self, LeaseError> {
        Self::opened(Opening::new(recipe)?)
    }

    fn opened(mut opening: Opening) -> Result<Self, LeaseError> {
        let succession = opening.recipe.succession;
        let backend = match opening.lease.take() {
            Some(lease) => Backend::Leased(lease.start_any(opening.any_maker())?),
            None => opening.unleased(Opening::build)?,
        };
        Ok(Self::with_backend(backend, succession))
    }

    async fn opened_async(mut opening: Opening) -> Result<Self, LeaseError> {
        let succession = opening.recipe.succession;
        let backend = match opening.lease.take() {
            Some(lease) => Backend::Leased(lease.start_any_async(opening.any_maker()).await?),
            None => opening.unleased(Opening::build)?,
        };
        Ok(Self::with_backend(backend, succession))
    }

    fn with_backend(backend: Backend<AnyGenerator>, configured: Option<Succession>) -> Self {
        let scheme = interned(match &backend {
            Backend::Leased(leased) => leased.scheme(),
            Backend::Unleased { generator, .. } => generator.scheme(),
        });
        let handle = Handle::new(backend, scheme, Data::of(&scheme.layout));
        Self::new(handle, configured.map(Arc::new))
    }
}

impl IdsBuilder<AnyIds> {
    /// Opens the handle like [`AnyIds::from_env`], with these settings.
    ///
    /// # Errors
    /// Returns the same errors as `AnyIds::from_env`, or an error if a setting does not apply to
    /// the scheme.
    #[doc(alias = "build")]
    pub fn from_env(self) -> Result<AnyIds, OpenError> {
        Ok(AnyIds::opened(self.opening(Origin::Environment)?)?)
    }

    /// Opens the handle like [`AnyIds::from_env_async`], with these settings.
    ///
    /// # Errors
    /// Returns the same errors as [`from_env`](Self::from_env).
    pub async fn from_env_async(self) -> Result<AnyIds, OpenError> {
        Ok(AnyIds::opened_async(self.opening(Origin::Environment)?).await?)
    }

    /// Opens the handle like [`AnyIds::open`], with these settings.
    ///
    /// # Errors
    /// Returns the same errors as `AnyIds::open`, or an error if a setting does not apply to the
    /// scheme.
    #[doc(alias = "build")]
    pub fn open(self, store: &str) -> Result<AnyIds, OpenError> {
        Ok(AnyIds::opened(self.opening(Origin::Text(store))?)?)
    }

    /// Opens the handle like [`AnyIds::open_async`], with these settings.
    ///
    /// # Errors
    /// Returns the same errors as [`open`](Self::open).
    pub async fn open_async(self, store: &str) -> Result<AnyIds, OpenError> {
        Ok(AnyIds::opened_async(self.opening(Origin::Text(store))?).await?)
    }

    fn opening(&self, origin: Origin<'_>) -> Result<Opening, OpenError> {
        opening(&self.choices, setup::recipe(&self.scheme)?, origin)
    }
}

/// Applies the builder's settings, and validates them before a node id is leased.
fn opening(choices: &Choices, recipe: Recipe, origin: Origin<'_>) -> Result<Opening, OpenError> {
    let opening = choices.apply(Opening::new(recipe)?, origin)?;
    if opening.lease.is_some() {
        opening.recipe.check_settings()?;
    }
    Ok(opening)
}
