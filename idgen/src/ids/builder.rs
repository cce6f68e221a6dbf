//! `IdsBuilder`: the settings of a handle, and the store from which it takes its node id.

use std::fmt;
use std::marker::PhantomData;
use std::time::Duration;

use idgen_core::Name;
use idgen_core::catalog::{Overrides, Setting};

use super::opening::Opening;
use super::setup;
use crate::node_variable::assigned_node;
use crate::{OpenError, Place};

/// Opens the handle `H` with settings. [`Ids::builder`](crate::Ids::builder) and
/// [`AnyIds::builder`](crate::AnyIds::builder) make it.
///
/// A setting replaces that of a configuration file. If the scheme has no use for a setting, opening
/// fails with the kind `Invalid`.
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

/// The settings that the program has made.
#[derive(Clone, Debug, Default)]
pub(super) struct Choices {
    namespace: Option<String>,
    settings: Overrides,
}

/// Where a handle takes its node id.
pub(super) enum Origin<'a> {
    Environment,
    /// The address of a server, or the path of a folder.
    Text(&'a str),
    Place(Box<Place>),
}

impl<H> IdsBuilder<H> {
    pub(super) fn new(scheme: &str) -> Self {
        Self { scheme: scheme.into(), choices: Choices::default(), handle: PhantomData }
    }

    /// Takes exactly this node id, whatever `IDGEN_NODE` says. The store records it, and refuses it while
    /// another process holds it. For `Instagram`, the node id is the shard.
    pub fn node(mut self, node: u64) -> Self {
        self.choices.settings.node = Some(node);
        self
    }

    /// Takes the node id in this namespace of the store, instead of the one with the scheme's name.
    ///
    /// Each namespace has all node ids to itself. So ids of two namespaces can be equal, and must not
    /// share a column.
    pub fn namespace(mut self, namespace: &str) -> Self {
        self.choices.namespace = Some(namespace.into());
        self
    }

    /// Sets how long a call may wait for an id. The default is 1 s, and at least two ticks.
    pub fn max_wait(mut self, wait: Duration) -> Self {
        self.choices.settings.max_wait = Some(wait);
        self
    }

    /// Sets how far the time in an id may be ahead of the clock. The default is 10 ms for 64-bit ids, and
    /// 500 ms for `Hlc`, which also observes no id that is further ahead.
    pub fn max_drift(mut self, drift: Duration) -> Self {
        self.choices.settings.max_drift = Some(drift);
        self
    }

    /// Makes `id % n` even for every n up to 64, also at low rates: see
    /// [`Builder::spread`](idgen_core::generator::Builder::spread).
    pub fn spread(mut self, spread: bool) -> Self {
        self.choices.settings.spread = Some(spread);
        self
    }
}

impl Choices {
    /// Applies the settings to the recipe, and makes its lease if it needs one.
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

        let lease = match origin {
            Origin::Environment => {
                if self.settings.node.is_none() {
                    settings.node = assigned_node(recipe.scheme)?.or(settings.node);
                }
                setup::lease_from_env(*recipe)?
            }
            Origin::Text(store) => setup::lease(*recipe, Place::at(store)?)?,
            Origin::Place(place) => setup::lease(*recipe, *place)?,
        };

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
