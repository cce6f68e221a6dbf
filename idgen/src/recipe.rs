//! `Recipe`: a scheme with its settings. It decides which kind of generator the scheme needs.

use idgen_core::Scheme;
use idgen_core::catalog::{Entry, Settings};
use idgen_core::generator::{AnyGenerator, BuildError, Builder, ErasedGenerator, Start};
use idgen_core::succession::Succession;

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
    /// The scheme.
    pub scheme: Scheme,
    /// The settings of its generator. The node id may still be missing.
    pub settings: Settings,
    /// If the scheme replaces another one: both schemes, and the time of the change. The recipe's
    /// generators then issue no id from before that time.
    pub succession: Option<Succession>,
}

impl Recipe {
    /// This scheme, with default settings.
    #[must_use]
    pub fn of(scheme: Scheme) -> Self {
        Self { scheme, settings: Settings::default(), succession: None }
    }

    /// The built-in scheme with this name, if it has a generator.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        crate::schemes::find(name).filter(|it| it.generates()).map(|it| Self::of(it.scheme))
    }

    /// The schemes of the catalog and the presets that have a generator.
    pub fn built_in() -> impl Iterator<Item = Self> {
        built_in().filter(|entry| entry.generates()).map(|entry| Self::of(entry.scheme))
    }

    /// Whether generators that run at the same time need different node ids. The other generators
    /// rely on random bits, and need no store.
    #[must_use]
    pub fn needs_node(&self) -> bool {
        self.settings.node.is_some() || self.own_entry().is_none_or(Entry::needs_node)
    }

    /// Checks the settings by building a generator and dropping it unused. The check waits for
    /// nothing and records nothing.
    ///
    /// # Errors
    /// If a setting does not fit the scheme, the current time is outside the scheme's, or its ids need
    /// a shard.
    pub fn check(&self) -> Result<(), BuildError> {
        refuse_shard(&self.scheme)?;
        self.check_settings()
    }

    /// Builds a generator on the system clock, without a lease on its node id.
    ///
    /// # Errors
    /// If the node id is missing, the current time is before the epoch or after the last tick, or the
    /// ids need a shard.
    pub fn generator(&self) -> Result<Box<dyn ErasedGenerator>, BuildError> {
        refuse_shard(&self.scheme)?;
        self.build(&self.settings).map(|generator| Box::new(generator) as _)
    }

    /// Returns the scheme's catalog entry if the scheme needs a special kind of generator, which
    /// only that entry can build. Returns `None` if [`Builder::of`] can build the generator.
    #[must_use]
    pub fn entry(&self) -> Option<&'static Entry> {
        self.own_entry().filter(|_| !is_plain(&self.scheme))
    }

    /// When the scheme replaced its predecessor, if it has one.
    pub(crate) fn since(&self) -> Option<idgen_core::UnixTime> {
        self.succession.map(|both| both.change())
    }

    /// [`check`](Self::check) for a handle, which can take a shard.
    pub(crate) fn check_settings(&self) -> Result<(), BuildError> {
        let mut settings = self.settings;
        if self.needs_node() {
            settings.node.get_or_insert(0);
            settings.start = Start::Nothing;
        }
        self.build(&settings).map(drop)
    }

    /// If the layout has a field for the caller's shard, the generator leaves it 0.
    pub(crate) fn build(&self, settings: &Settings) -> Result<AnyGenerator, BuildError> {
        // The settings may come from a lease that the caller has set up without the recipe.
        let mut settings = *settings;
        settings.not_before = settings.not_before.max(self.settings.not_before).max(self.since());
        settings.spread |= self.settings.spread;
        let settings = &settings;
        let own = self.own_entry().and_then(|entry| entry.any_generator(settings));
        own.unwrap_or_else(|| {
            let builder = Builder::of(self.scheme).settings(settings);
            match self.scheme.layout.shard_field() {
                Some(_) => builder.refined(self.scheme.layout.without_shard()).any(),
                None => builder.any(),
            }
        })
    }

    /// Like `build`, but for the scheme of a lease, which may have followed a change of the layout.
    #[cfg(feature = "lease")]
    pub(crate) fn build_for(
        &self,
        scheme: &Scheme,
        settings: &Settings,
    ) -> Result<AnyGenerator, BuildError> {
        if (scheme.layout, scheme.timebase) == (self.scheme.layout, self.scheme.timebase) {
            return self.build(settings);
        }
        // A handle keeps the shard's field of its start.
        let has_shard = |scheme: &Scheme| scheme.layout.shard_field().is_some();
        if self.entry().is_some() || has_shard(&self.scheme) || has_shard(scheme) {
            let setting = "another layout";
            return Err(BuildError::NoSetting { scheme: self.scheme.name, setting });
        }
        let mut next = Self::of(*scheme);
        next.settings.spread = self.settings.spread;
        next.build(settings)
    }

    pub(crate) fn own_entry(&self) -> Option<&'static Entry> {
        built_in().find(|entry| entry.generates() && entry.scheme == self.scheme)
    }
}

/// Fails if each id needs a shard, because only the handles take one.
pub(crate) fn refuse_shard(scheme: &Scheme) -> Result<(), BuildError> {
    match scheme.layout.shard_field() {
        Some(_) => Err(BuildError::NoShard { scheme: scheme.name }),
        None => Ok(()),
    }
}

/// Whether the scheme's ids consist of a time, a node id and a sequence that one counter can hold.
pub(crate) fn is_plain(scheme: &Scheme) -> bool {
    scheme.timebase.is_some()
        && scheme.layout.is_positional()
        && scheme.layout.tick_bits() + scheme.layout.sequence_bits() <= u64::BITS
}
