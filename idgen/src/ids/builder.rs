//! `IdsBuilder`: a handle's settings, and the store from which it leases its node id.

use std::fmt;
use std::marker::PhantomData;
use std::time::Duration;

use idgen_core::Name;
use idgen_core::catalog::{Overrides, Setting};

use super::opening::Opening;
use super::setup;
use crate::node_variable::assigned_node;
use crate::{OpenError, Place};

/// A builder for a handle with custom settings. Create one with
/// [`Ids::builder`](crate::Ids::builder) or [`AnyIds::builder`](crate::AnyIds::builder), and finish
/// with `from_env` or `open`.
///
/// These settings override those in a configuration file. If a setting does not apply to the
/// scheme, opening fails with an [`Invalid`](crate::ErrorKind::Invalid) error.
///
/// # Example
/// ```
/// # #[cfg(all(feature = "snowflake", feature = "uuid"))] {
/// use std::time::Duration;
///
/// use idgen::prelude::*;
///
/// let ids = Ids::<Snowflake>::builder().max_wait(Duration::from_secs(5)).spread(true).from_env()?;
/// assert!(ids.generate()? < ids.generate()?);
/// assert!(Ids::<UuidV7>::builder().node(7).from_env().is_err()); // a UUID has no node id
/// # }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[must_use = "a builder does nothing until you call `from_env` or `open`"]
pub struct IdsBuilder<H> {
    /// The name of the scheme, or the path of its file.
    pub(super) scheme: String,
    pub(super) choices: Choices,
    handle: PhantomData<fn() -> H>,
}

/// The settings that were set on the builder.
#[derive(Clone, Debug, Default)]
pub(super) struct Choices {
    namespace: Option<String>,
    settings: Overrides,
}

/// Where a handle gets its node id from.
pub(super) enum Origin<'a> {
    Environment,
    /// The address of a store, or the path of a folder.
    Text(&'a str),
    Place(Box<Place>),
}

impl<H> IdsBuilder<H> {
    pub(super) fn for_scheme(scheme: &str) -> Self {
        Self { scheme: scheme.into(), choices: Choices::default(), handle: PhantomData }
    }

    /// Uses exactly this node id, instead of a free one or the one in `IDGEN_NODE`. For
    /// `Instagram`, the node id is the shard.
    ///
    /// The store records the node id, and opening fails while another handle holds it. A state
    /// folder protects only one machine, so on several machines, either share a store or assign
    /// each a different node id.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// # let folder = tempfile::tempdir()?;
    /// # let store = folder.path().to_str().unwrap();
    /// use idgen::prelude::*;
    ///
    /// let ids = Ids::<Snowflake>::builder().node(7).open(store)?;
    /// assert_eq!(ids.generate()?.node(), 7);
    ///
    /// // The node id is in use, so a second handle cannot take it.
    /// assert!(Ids::<Snowflake>::builder().node(7).open(store).is_err());
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn node(mut self, node: u64) -> Self {
        self.choices.settings.node = Some(node);
        self
    }

    /// Leases the node id from this namespace of the store. The default namespace is the scheme's
    /// name.
    ///
    /// Each namespace has its own full set of node ids. Ids from different namespaces can therefore
    /// be equal, and must not share a column.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// let payments = Ids::<Snowflake>::builder().namespace("payments").from_env()?;
    /// println!("{}", payments.generate()?);
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn namespace(mut self, namespace: &str) -> Self {
        self.choices.namespace = Some(namespace.into());
        self
    }

    /// Sets how long a call may wait for an id before it fails. The default is 1 s, or two ticks if
    /// that is longer.
    ///
    /// See [`IdsBuilder`] for an example.
    pub fn max_wait(mut self, wait: Duration) -> Self {
        self.choices.settings.max_wait = Some(wait);
        self
    }

    /// Sets how far the timestamps in ids may run ahead of the clock, which lets the generator
    /// absorb bursts without waiting.
    ///
    /// The default is 10 ms for 64-bit ids, and 500 ms for `Hlc`, which also rejects observed ids
    /// that are further ahead.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use std::time::Duration;
    ///
    /// use idgen::prelude::*;
    ///
    /// let ids = Ids::<Snowflake>::builder().max_drift(Duration::from_millis(100)).from_env()?;
    /// let burst = ids.generate_batch(10_000)?;
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn max_drift(mut self, drift: Duration) -> Self {
        self.choices.settings.max_drift = Some(drift);
        self
    }

    /// Distributes `id % n` evenly for every `n` up to 64, even at low rates. Enable this if you
    /// shard rows by that value.
    ///
    /// Without it, most ids are the first of their tick, so `id % 4` is nearly always 0. See
    /// [`Builder::spread`](idgen_core::generator::Builder::spread) for details.
    ///
    /// # Example
    /// ```
    /// # #[cfg(feature = "snowflake")] {
    /// use idgen::prelude::*;
    ///
    /// let ids = Ids::<Snowflake>::builder().spread(true).from_env()?;
    /// println!("table orders_{}", ids.generate()?.word() % 4);
    /// # }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn spread(mut self, spread: bool) -> Self {
        self.choices.settings.spread = Some(spread);
        self
    }
}

impl Choices {
    /// Applies the settings to the recipe, and creates a lease if the recipe needs one.
    pub(super) fn apply(
        &self,
        mut opening: Opening,
        origin: Origin<'_>,
    ) -> Result<Opening, OpenError> {
        let recipe = &mut opening.recipe;
        let settings = &mut recipe.settings;
        *settings = settings.overridden_by(self.settings);
        if self.settings.max_drift.is_some() && recipe.scheme.timebase.is_none() {
            settings.refuse(recipe.scheme.name, &[Setting::MaxDrift])?;
        }

        let namespace = self.namespace.as_deref().map(namespace).transpose()?;
        if !opening.factory.needs_lease() && settings.node.is_none() {
            return match namespace {
                None => Ok(opening),
                Some(_) => Err(OpenError::Setting(format!(
                    "a namespace has no effect, because {} ids have no leased node id; omit it",
                    recipe.scheme.name
                ))),
            };
        }

        // A node id from the program wins over `IDGEN_NODE`, which wins over one from a file. The
        // recipe that comes with a place is the program's.
        let has_own_node = match origin {
            Origin::Place(_) => settings.node.is_some(),
            _ => self.settings.node.is_some(),
        };
        if !has_own_node {
            settings.node = assigned_node(recipe.scheme)?.or(settings.node);
        }

        let place = match origin {
            Origin::Environment if settings.node.is_some() => Place::from_env_or_folder()?,
            Origin::Environment => Place::from_env()?,
            Origin::Text(store) => Place::at(store)?,
            Origin::Place(place) => *place,
        };
        let lease = setup::lease(*recipe, place)?;

        let realm = match namespace {
            Some(name) => lease.realm().named(name),
            None => *lease.realm(),
        };
        Ok(opening.with_lease(lease.in_realm(realm)))
    }
}

fn namespace(text: &str) -> Result<Name, OpenError> {
    Name::try_new(text)
        .map_err(|error| OpenError::Setting(format!("invalid namespace {text:?}: {error}")))
}

impl<H> Clone for IdsBuilder<H> {
    fn clone(&self) -> Self {
        Self { scheme: self.scheme.clone(), choices: self.choices.clone(), handle: PhantomData }
    }
}

impl<H> fmt::Debug for IdsBuilder<H> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut shown = f.debug_struct("IdsBuilder");
        shown.field("scheme", &self.scheme).field("settings", &self.choices).finish()
    }
}
