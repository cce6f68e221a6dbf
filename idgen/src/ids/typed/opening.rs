//! The ways to open an `Ids`.

use idgen_core::catalog::Settings;
use idgen_core::generator::{AnyGenerator, BuildError, Builder, ErasedGenerator, Shared};
use idgen_core::{IdScheme, Scheme};
use idgen_lease::{Lease, Realm};

use super::{Engine, Ids};
use crate::ids::any::AnyIds;
use crate::ids::builder::{IdsBuilder, Opening, Origin};
use crate::ids::setup;
use crate::recipe::is_plain;
use crate::schemes::built_in;
use crate::warning::warn;
use crate::{OpenError, Recipe};

impl<S: IdScheme> Ids<S> {
    /// Begins the settings of a handle: its node id, namespace, wait, drift and spread.
    pub fn builder() -> IdsBuilder<Self> {
        IdsBuilder::new(S::NAME)
    }

    /// Takes the node id from where the environment says. The call blocks until the first id can be
    /// made: 2 s in a new folder, and 12 s on a new server without `idgen store setup`.
    ///
    /// | variable | the node id is |
    /// |---|---|
    /// | `IDGEN_STORE` | a free one from the server with this address |
    /// | `IDGEN_NODE` | this one; it is recorded on that server, or else in the state folder |
    /// | neither | a free one from the [state folder](crate::state_folder) |
    ///
    /// Other machines and containers do not see a state folder. So in a container, the last case
    /// warns once. A scheme that needs no node id reads no variable.
    ///
    /// # Errors
    /// If a variable is empty or wrong, or the store grants no node id.
    pub fn from_env() -> Result<Self, OpenError> {
        Self::builder().from_env()
    }

    /// [`from_env`](Self::from_env) without blocking, on any runtime. Dropping the future cancels
    /// the start.
    ///
    /// # Errors
    /// As for [`from_env`](Self::from_env).
    pub async fn from_env_async() -> Result<Self, OpenError> {
        Self::builder().from_env_async().await
    }

    /// Takes the node id from this store: the address of a server, or [a folder](crate::Place::at).
    /// The call does not read `IDGEN_NODE`.
    ///
    /// # Errors
    /// If the address is wrong, or the store grants no node id.
    pub fn open(store: &str) -> Result<Self, OpenError> {
        Self::builder().open(store)
    }

    /// [`open`](Self::open) without blocking, on any runtime. Dropping the future cancels the start.
    ///
    /// # Errors
    /// As for [`open`](Self::open).
    pub async fn open_async(store: &str) -> Result<Self, OpenError> {
        Self::builder().open_async(store).await
    }

    /// Starts with a lease that the caller has set up, for example with a watch or a store of its own. If
    /// the scheme needs no node id, the lease is not used. For settings, use [`builder`](Self::builder).
    ///
    /// # Errors
    /// If the lease is for a scheme with another epoch or tick, or as for [`Lease::start`].
    pub fn start(lease: Lease) -> Result<Self, OpenError> {
        let lease = needs_node::<S>()?.then_some(lease);
        lease.as_ref().map_or(Ok(()), |lease| check_scheme(Scheme::of::<S>(), lease.realm()))?;
        Self::opened(Opening { recipe: Recipe::of(Scheme::of::<S>()), lease })
    }

    /// Makes the same ids in every run, on every machine. It reads no clock and needs no store.
    ///
    /// The ids are valid and distinct, and their time begins at 2026-01-01. The seed selects their
    /// random bits, and its low bits are their node id. Never use them outside of tests.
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
    pub fn for_test(seed: u64) -> Self {
        Self(Engine::Other(AnyIds::repeatable(Scheme::of::<S>(), seed)))
    }

    fn opened(Opening { recipe, lease }: Opening) -> Result<Self, OpenError> {
        Ok(Self(match lease {
            None => Engine::Other(unleased::<S>(recipe)?),
            Some(lease) if suits_plain::<S>() => Engine::Plain(lease.start(plain)?),
            Some(lease) => Engine::Other(AnyIds::leased(lease.start(special::<S>)?)),
        }))
    }

    async fn opened_async(Opening { recipe, lease }: Opening) -> Result<Self, OpenError> {
        Ok(Self(match lease {
            None => Engine::Other(unleased::<S>(recipe)?),
            Some(lease) if suits_plain::<S>() => Engine::Plain(lease.start_async(plain).await?),
            Some(lease) => Engine::Other(AnyIds::leased(lease.start_async(special::<S>).await?)),
        }))
    }
}

impl<S: IdScheme> IdsBuilder<Ids<S>> {
    /// [`Ids::from_env`] with these settings.
    ///
    /// # Errors
    /// As for that call, or if a setting does not fit the scheme.
    pub fn from_env(self) -> Result<Ids<S>, OpenError> {
        Ids::opened(self.opening(Origin::Environment)?)
    }

    /// [`Ids::from_env_async`] with these settings.
    ///
    /// # Errors
    /// As for [`from_env`](Self::from_env).
    pub async fn from_env_async(self) -> Result<Ids<S>, OpenError> {
        Ids::opened_async(self.opening(Origin::Environment)?).await
    }

    /// [`Ids::open`] with these settings.
    ///
    /// # Errors
    /// As for that call, or if a setting does not fit the scheme.
    pub fn open(self, store: &str) -> Result<Ids<S>, OpenError> {
        Ids::opened(self.opening(Origin::Text(store))?)
    }

    /// [`Ids::open_async`] with these settings.
    ///
    /// # Errors
    /// As for [`open`](Self::open).
    pub async fn open_async(self, store: &str) -> Result<Ids<S>, OpenError> {
        Ids::opened_async(self.opening(Origin::Text(store))?).await
    }

    fn opening(&self, origin: Origin<'_>) -> Result<Opening, OpenError> {
        self.choices.opening(Recipe::of(Scheme::of::<S>()), needs_node::<S>()?, origin)
    }
}

/// Whether the scheme needs a node id even if it is given none. Fails if it has no generator.
fn needs_node<S: IdScheme>() -> Result<bool, OpenError> {
    match built_in().find(|entry| entry.scheme == Scheme::of::<S>()) {
        Some(entry) => setup::refuse_names(entry).map(|()| entry.needs_node()),
        None => Ok(S::LAYOUT.node_bits() > 0 || S::LAYOUT.payload_bits() == 0),
    }
}

/// Whether `plain` builds the scheme's generator. `Hlc` has a plain layout, but a drift of its own.
fn suits_plain<S: IdScheme>() -> bool {
    is_plain(&Scheme::of::<S>()) && Recipe::of(Scheme::of::<S>()).needs_node()
}

/// Refuses a lease whose ticks are not those of the scheme, because its windows would protect other
/// times. With the same ticks, the lease still keeps its own holders apart.
fn check_scheme(scheme: Scheme, realm: &Realm) -> Result<(), OpenError> {
    if realm.has_same_ids(&Realm::of(scheme)) {
        return Ok(());
    }
    let message = format!(
        "the handle is for {}, but its lease is for {}; use Ids::builder(), which takes the scheme \
         only once",
        scheme.name,
        realm.scheme().name
    );
    if realm.scheme().timebase != scheme.timebase {
        return Err(OpenError::Setting(message));
    }
    warn(&message);
    Ok(())
}

fn unleased<S: IdScheme>(recipe: Recipe) -> Result<AnyIds, OpenError> {
    if recipe.own_entry().is_some() {
        return Ok(AnyIds::without_lease(recipe)?);
    }
    Ok(AnyIds::unleased(special::<S>(&recipe.settings)?, recipe.settings.max_wait))
}

fn plain<S: IdScheme>(settings: &Settings) -> Result<Shared<S>, BuildError> {
    Builder::<S>::new().settings(settings).shared()
}

/// Builds the generator of a scheme that `plain` does not suit: from the catalog, or else by its layout.
fn special<S: IdScheme>(settings: &Settings) -> Result<AnyGenerator, BuildError> {
    let recipe = Recipe::of(Scheme::of::<S>());
    if recipe.own_entry().is_some() || S::LAYOUT.shard_field().is_some() {
        return recipe.build(settings);
    }
    let builder = Builder::<S>::new().settings(settings);
    let generator: Box<dyn ErasedGenerator> = if S::LAYOUT.payload_bits() > 0 {
        Box::new(builder.refined(S::LINE).tailed()?)
    } else {
        Box::new(builder.ticked()?)
    };
    Ok(generator.into())
}
