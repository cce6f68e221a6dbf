//! The ways to open an `Ids`.

use idgen_core::blueprint::Method;
use idgen_core::catalog::Settings;
use idgen_core::generator::{BuildError, Builder};
use idgen_core::{IdScheme, Scheme};
use idgen_lease::{Lease, Realm};

use super::Ids;
use super::inlined::Inlined;
use crate::OpenError;
use crate::ids::backend::Backend;
use crate::ids::builder::{IdsBuilder, Origin};
use crate::ids::data::Data;
use crate::ids::opening::Opening;
use crate::warning::warn;

impl<S: IdScheme> Ids<S> {
    /// Begins the settings of a handle: its node id, namespace, wait, drift and spread.
    pub fn builder() -> IdsBuilder<Self> {
        IdsBuilder::new(S::NAME)
    }

    /// Takes the node id from where the environment says. The call blocks until the first id can be
    /// made: 2 s in a new folder, and 12 s on a new server without `idgen store setup`. A scheme
    /// with long ticks waits for up to two ticks, also after a restart. A wait of over 15 s gives a
    /// warning with its length, through `tracing` or else on standard error.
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
        let opening = Opening::of::<S>()?;
        if !opening.factory.needs_lease() {
            return Self::opened(opening);
        }
        check_scheme(Scheme::of::<S>(), lease.realm())?;
        Self::opened(opening.with_lease(lease))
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
        let backend = Backend::repeatable(*Self::SCHEME, seed);
        Self { backend, data: Data::for_test(&Self::SCHEME.layout) }
    }

    fn opened(mut opening: Opening) -> Result<Self, OpenError> {
        Ok(Self::new(match opening.lease.take() {
            Some(lease) => Backend::Leased(lease.start(maker(opening))?),
            None => opening.unleased()?,
        }))
    }

    async fn opened_async(mut opening: Opening) -> Result<Self, OpenError> {
        Ok(Self::new(match opening.lease.take() {
            Some(lease) => Backend::Leased(lease.start_async(maker(opening)).await?),
            None => opening.unleased()?,
        }))
    }

    fn new(backend: Backend<Inlined<S>>) -> Self {
        Self { backend, data: Data::of(&Self::SCHEME.layout) }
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
        self.choices.apply(Opening::of::<S>()?, origin)
    }
}

/// Refuses a lease whose ticks are not those of the scheme, because its windows would protect other
/// times. With the same ticks, the lease still keeps its own holders apart.
fn check_scheme(scheme: Scheme, realm: &Realm) -> Result<(), OpenError> {
    if realm.has_same_ids(&Realm::of(scheme)) {
        return Ok(());
    }

    let message = format!(
        "the handle is for {}, but its lease is for {}; call Ids::builder() to specify the scheme \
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

/// The function that builds the generators of the handle's lease.
pub(super) fn maker<S: IdScheme>(
    opening: Opening,
) -> impl Fn(&Settings) -> Result<Inlined<S>, BuildError> + Send + Sync {
    // The factory would give a plain counter a layout that is known only at run time, which is slower.
    // So build that generator here, except for `Hlc`, which needs no lease and has a drift of its own.
    let is_plain = const { is_shared::<S>() } && opening.factory.needs_lease();
    let by_factory = if is_plain { None } else { Some(opening.typed_maker()) };

    move |settings| match &by_factory {
        Some(make) => make(settings).map(Inlined::from),
        None if const { is_shared::<S>() } => {
            Builder::<S>::new().settings(settings).shared().map(Inlined::Shared)
        }
        None => unreachable!("only a plain counter goes without the factory"),
    }
}

const fn is_shared<S: IdScheme>() -> bool {
    matches!(Method::of(&Scheme::of::<S>()), Ok(Method::Shared))
}
