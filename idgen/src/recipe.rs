//! `Recipe`: a scheme with its settings.

use idgen_core::Scheme;
use idgen_core::blueprint::Method;
use idgen_core::catalog::{Entry, Settings};
use idgen_core::generator::{AnyGenerator, BuildError, ErasedGenerator, Start};
use idgen_core::succession::Succession;

use crate::factory::GeneratorFactory;
use crate::schemes::built_in;

/// A scheme that is chosen at run time, with the settings of its generator.
///
/// # Example
/// ```
/// # #[cfg(feature = "snowflake")] {
/// let mut recipe = idgen::Recipe::named("twitter").expect("a scheme of the catalog");
/// assert!(recipe.needs_node());
/// recipe.settings.node = Some(1_024);
/// assert!(recipe.check().is_err()); // the layout has ten bits for the node id
/// # }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Recipe {
    /// The scheme of the ids to generate.
    pub scheme: Scheme,
    /// The generator's settings. The node id may be unset.
    pub settings: Settings,
    /// The old scheme, the new scheme and the changeover time, if this scheme replaces another. The
    /// recipe's generators then issue no ids with an earlier timestamp.
    pub succession: Option<Succession>,
}

impl Recipe {
    /// Creates a recipe for this scheme, with default settings.
    #[must_use]
    pub fn of(scheme: Scheme) -> Self {
        Self { scheme, settings: Settings::default(), succession: None }
    }

    /// Returns the recipe for the built-in scheme with this name, or `None` if there is no such
    /// scheme or it has no generator.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        crate::schemes::find(name)
            .filter(|entry| entry.generates())
            .map(|entry| Self::of(entry.scheme))
    }

    /// Returns a recipe for each built-in scheme and preset that has a generator.
    pub fn built_in() -> impl Iterator<Item = Self> {
        built_in().filter(|entry| entry.generates()).map(|entry| Self::of(entry.scheme))
    }

    /// Returns `true` if generators that run at the same time need different node ids. Otherwise,
    /// they rely on random bits and need no store.
    #[must_use]
    pub fn needs_node(&self) -> bool {
        if self.settings.node.is_some() {
            return true;
        }

        match GeneratorFactory::new(&self.scheme) {
            Ok(factory) => factory.needs_lease(),
            // The caller gets this error when it builds the generator.
            Err(_) => true,
        }
    }

    /// Validates the settings by building a generator and discarding it. This does not wait or
    /// record anything.
    ///
    /// # Errors
    /// Returns an error if a setting does not fit the scheme, the current time is outside the
    /// scheme's lifetime, or its ids need data such as a shard.
    pub fn check(&self) -> Result<(), BuildError> {
        self.scheme.refuse_data()?;
        self.check_settings()
    }

    /// Builds a generator that uses the system clock and no store.
    ///
    /// **Nothing checks that its node id is unique.** Ids can repeat if another generator uses the
    /// same one, or if the clock is set back between two runs. Prefer `AnyIds`, which leases it.
    ///
    /// # Errors
    /// Returns an error if the node id is missing, the current time is outside the scheme's
    /// lifetime, or the ids need data such as a shard.
    pub fn generator(&self) -> Result<Box<dyn ErasedGenerator>, BuildError> {
        self.scheme.refuse_data()?;
        self.build(&self.settings).map(|generator| Box::new(generator) as _)
    }

    /// Returns the scheme's catalog entry if the scheme needs a special kind of generator, which
    /// only that entry can build. Returns `None` if the generator can be derived from the layout.
    #[must_use]
    pub fn entry(&self) -> Option<&'static Entry> {
        let Ok(GeneratorFactory::Catalog(entry)) = GeneratorFactory::new(&self.scheme) else {
            return None;
        };
        (Method::of(&self.scheme) != Ok(Method::Shared)).then_some(entry)
    }

    /// Returns when the scheme replaced its predecessor, if it has one.
    pub(crate) fn since(&self) -> Option<idgen_core::UnixTime> {
        self.succession.map(|succession| succession.change())
    }

    /// Validates the settings like [`check`](Self::check), but also accepts a scheme whose ids need
    /// data.
    ///
    /// # Errors
    /// Returns an error if a setting does not fit the scheme, or the current time is outside the
    /// scheme's lifetime.
    pub fn check_settings(&self) -> Result<(), BuildError> {
        let mut settings = self.settings;
        if self.needs_node() {
            settings.node.get_or_insert(0);
            settings.start = Start::Nothing;
        }
        self.build(&settings).map(drop)
    }

    /// Adds the recipe's requirements to `settings`, which may come from a lease that the caller
    /// configured without the recipe.
    pub(crate) fn completed(&self, settings: &Settings) -> Settings {
        let mut demands = self.settings;
        demands.not_before = demands.not_before.max(self.since());
        settings.with_demands_of(demands)
    }

    fn build(&self, settings: &Settings) -> Result<AnyGenerator, BuildError> {
        GeneratorFactory::new(&self.scheme)?.generator(&self.completed(settings))
    }
}
