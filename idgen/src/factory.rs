//! Decides what builds a scheme's generator, and whether that generator needs a lease.

use idgen_core::Scheme;
use idgen_core::blueprint::Blueprint;
use idgen_core::catalog::{Entry, Settings};
use idgen_core::generator::{AnyGenerator, BuildError};

use crate::schemes::built_in;

pub(crate) enum GeneratorFactory {
    /// A built-in scheme has its own generator, which follows its standard. For example, `uuid-v6`
    /// picks a random node id.
    Catalog(&'static Entry),
    /// Any other scheme gets a generator that is derived from its layout.
    Layout(Box<Blueprint>),
}

impl GeneratorFactory {
    /// Returns the factory for a scheme that is chosen at run time.
    pub(crate) fn new(scheme: &Scheme) -> Result<Self, BuildError> {
        Self::choose(scheme, || Blueprint::new(*scheme))
    }

    /// Returns the factory for a scheme that is known at compile time.
    #[cfg(feature = "lease")]
    pub(crate) fn of<S: idgen_core::IdScheme>() -> Result<Self, BuildError> {
        Self::choose(&Scheme::of::<S>(), Blueprint::of::<S>)
    }

    /// Returns whether the generator needs a lease even if no node id is set.
    pub(crate) fn needs_lease(&self) -> bool {
        match self {
            Self::Catalog(entry) => entry.needs_node(),
            Self::Layout(blueprint) => blueprint.method().needs_lease(),
        }
    }

    /// Builds a generator. If the layout has data fields, the generator leaves them 0.
    pub(crate) fn generator(&self, settings: &Settings) -> Result<AnyGenerator, BuildError> {
        match self {
            Self::Catalog(entry) => entry
                .any_generator(settings)
                .unwrap_or_else(|| unreachable!("`choose` takes only entries with a generator")),
            Self::Layout(blueprint) => blueprint.generator(settings),
        }
    }

    fn choose(
        scheme: &Scheme,
        by_layout: impl FnOnce() -> Result<Blueprint, BuildError>,
    ) -> Result<Self, BuildError> {
        match built_in().find(|entry| entry.generates() && entry.scheme == *scheme) {
            Some(entry) => Ok(Self::Catalog(entry)),
            None => Ok(Self::Layout(by_layout()?.into())),
        }
    }
}
