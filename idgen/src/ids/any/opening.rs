//! The ways to open an `AnyIds`.

use idgen_core::generator::{AnyGenerator, ErasedGenerator};
use idgen_lease::{Lease, LeaseError, Realm};

use super::AnyIds;
use crate::ids::any_id::interned;
use crate::ids::backend::Backend;
use crate::ids::builder::{Choices, IdsBuilder, Origin};
use crate::ids::data::Data;
use crate::ids::opening::Opening;
use crate::ids::setup;
use crate::warning::warn;
use crate::{OpenError, Place, Recipe};

impl AnyIds {
    /// Begins the settings of a handle for this scheme, as [`Ids::builder`](crate::Ids::builder) does.
    pub fn builder(scheme: &str) -> IdsBuilder<Self> {
        IdsBuilder::new(scheme)
    }

    /// Takes the node id from where the environment says, as [`Ids::from_env`](crate::Ids::from_env)
    /// does.
    ///
    /// # Errors
    /// If the scheme is unknown, a variable is wrong, or the store grants no node id.
    pub fn from_env(scheme: &str) -> Result<Self, OpenError> {
        Self::builder(scheme).from_env()
    }

    /// [`from_env`](Self::from_env) without blocking, on any runtime. Dropping the future cancels
    /// the start.
    ///
    /// # Errors
    /// As for [`from_env`](Self::from_env).
    pub async fn from_env_async(scheme: &str) -> Result<Self, OpenError> {
        Self::builder(scheme).from_env_async().await
    }

    /// Takes the node id from this store: the address of a server, or [a folder](Place::at).
    ///
    /// # Errors
    /// If the scheme is unknown, the address is wrong, or the store grants no node id.
    pub fn open(scheme: &str, store: &str) -> Result<Self, OpenError> {
        Self::builder(scheme).open(store)
    }

    /// [`open`](Self::open) without blocking, on any runtime. Dropping the future cancels the start.
    ///
    /// # Errors
    /// As for [`open`](Self::open).
    pub async fn open_async(scheme: &str, store: &str) -> Result<Self, OpenError> {
        Self::builder(scheme).open_async(store).await
    }

    /// [`open_async`](Self::open_async) for a recipe whose settings the caller has changed. Without
    /// a place, the environment decides, as in [`from_env`](Self::from_env).
    ///
    /// # Errors
    /// As for [`open`](Self::open).
    pub async fn open_recipe(recipe: Recipe, place: Option<Place>) -> Result<Self, OpenError> {
        Self::open_adjusted(recipe, place, |lease| lease).await
    }

    /// [`open_recipe`](Self::open_recipe), with a change to the lease before it starts.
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

    /// Makes the same ids in every run, as [`Ids::for_test`](crate::Ids::for_test) does.
    ///
    /// # Errors
    /// If the scheme is unknown.
    pub fn for_test(scheme: &str, seed: u64) -> Result<Self, OpenError> {
        let ids = Self::new(Backend::repeatable(setup::recipe(scheme)?.scheme, seed));
        Ok(Self { data: Data::for_test(&ids.scheme.layout), ..ids })
    }

    /// Starts with a lease that the caller has set up, for example with a watch. The generator gets the
    /// lease's scheme and settings. If the recipe [needs no node id](Recipe::needs_node), the lease is not
    /// used.
    ///
    /// # Errors
    /// As for [`Lease::start`].
    pub fn start(recipe: Recipe, lease: Lease) -> Result<Self, LeaseError> {
        if !recipe.needs_node() {
            return Self::without_lease(recipe);
        }

        if !lease.realm().has_same_ids(&Realm::of(recipe.scheme)) {
            warn(&format!(
                "the recipe is for {}, but the lease is for {}, so the lease's scheme is used; call \
                 AnyIds::builder() to specify the scheme only once",
                recipe.scheme.name,
                lease.realm().scheme().name
            ));
        }

        Self::opened(Opening::new(recipe)?.with_lease(lease))
    }

    /// Starts without a store. If the scheme needs a node id, its ids are unique only if no other
    /// process has the recipe's node id, and the clock is never set back between two runs.
    ///
    /// # Errors
    /// [`LeaseError::Build`], as for [`Recipe::generator`].
    pub fn without_lease(recipe: Recipe) -> Result<Self, LeaseError> {
        Self::opened(Opening::new(recipe)?)
    }

    fn opened(mut opening: Opening) -> Result<Self, LeaseError> {
        Ok(Self::new(match opening.lease.take() {
            Some(lease) => Backend::Leased(lease.start_any(opening.any_maker())?),
            None => opening.unleased()?,
        }))
    }

    async fn opened_async(mut opening: Opening) -> Result<Self, LeaseError> {
        Ok(Self::new(match opening.lease.take() {
            Some(lease) => Backend::Leased(lease.start_any_async(opening.any_maker()).await?),
            None => opening.unleased()?,
        }))
    }

    fn new(backend: Backend<AnyGenerator>) -> Self {
        let scheme = interned(match &backend {
            Backend::Leased(leased) => leased.scheme(),
            Backend::Unleased { generator, .. } => generator.scheme(),
        });
        Self { backend, scheme, data: Data::of(&scheme.layout) }
    }
}

impl IdsBuilder<AnyIds> {
    /// [`AnyIds::from_env`] with these settings.
    ///
    /// # Errors
    /// As for that call, or if a setting does not fit the scheme.
    pub fn from_env(self) -> Result<AnyIds, OpenError> {
        Ok(AnyIds::opened(self.opening(Origin::Environment)?)?)
    }

    /// [`AnyIds::from_env_async`] with these settings.
    ///
    /// # Errors
    /// As for [`from_env`](Self::from_env).
    pub async fn from_env_async(self) -> Result<AnyIds, OpenError> {
        Ok(AnyIds::opened_async(self.opening(Origin::Environment)?).await?)
    }

    /// [`AnyIds::open`] with these settings.
    ///
    /// # Errors
    /// As for that call, or if a setting does not fit the scheme.
    pub fn open(self, store: &str) -> Result<AnyIds, OpenError> {
        Ok(AnyIds::opened(self.opening(Origin::Text(store))?)?)
    }

    /// [`AnyIds::open_async`] with these settings.
    ///
    /// # Errors
    /// As for [`open`](Self::open).
    pub async fn open_async(self, store: &str) -> Result<AnyIds, OpenError> {
        Ok(AnyIds::opened_async(self.opening(Origin::Text(store))?).await?)
    }

    fn opening(&self, origin: Origin<'_>) -> Result<Opening, OpenError> {
        opening(&self.choices, setup::recipe(&self.scheme)?, origin)
    }
}

/// Checks the settings before a lease takes a node id.
fn opening(choices: &Choices, recipe: Recipe, origin: Origin<'_>) -> Result<Opening, OpenError> {
    let opening = choices.apply(Opening::new(recipe)?, origin)?;
    if opening.lease.is_some() {
        opening.recipe.check_settings()?;
    }
    Ok(opening)
}
