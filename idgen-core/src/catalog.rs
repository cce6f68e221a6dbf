//! Catalog entries, which let a program list schemes or choose one at run time.

use alloc::boxed::Box;

#[cfg(feature = "std")]
use crate::blueprint::{Blueprint, Shape};
#[cfg(feature = "std")]
use crate::generator::{AnyGenerator, Builder};
use crate::generator::{BuildError, ErasedGenerator};
use crate::{IdScheme, Scheme};

#[doc(hidden)]
pub use crate::generator::settings::Overrides;
pub use crate::generator::settings::{Setting, Settings};

/// A scheme with a human-readable description and, usually, a way to build its generator.
///
/// Scheme crates define their entries as constants; the `idgen` crate gathers them in one list.
///
/// # Example
/// This example uses a fixed node id. Nothing stops a second generator from using the same one and
/// issuing duplicate ids, so applications should use `idgen::Ids`, which leases its node id.
/// ```
/// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
/// # use {idgen_core::Id, schemes::*};
/// use idgen_core::catalog::{Entry, Settings};
///
/// const ENTRY: Entry = Entry::positional::<Snowflake>("an example", "this page", "the node id");
/// let ids = ENTRY.generator(&Settings::with_node(7)).unwrap()?;
/// assert_eq!(ENTRY.scheme.layout.unpack(ids.generate_word()?).node, 7);
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Entry {
    /// The scheme that this entry describes.
    pub scheme: Scheme,
    /// A one-line description of the scheme.
    pub about: &'static str,
    /// A reference to the scheme's specification or original implementation.
    pub source: &'static str,
    /// A description of the conditions under which the scheme's ids are unique.
    pub rests_on: &'static str,
    type_name: fn() -> &'static str,
    make: Option<Make>,
    /// Whether `make` builds a plain `Shared` generator, which its run-time twin can replace.
    is_positional: bool,
    needs_node: bool,
    successor: Option<Successor>,
}

/// A function that builds a generator from settings.
pub type Make = fn(&Settings) -> Result<Box<dyn ErasedGenerator>, BuildError>;

/// Takes an id and returns the next id of the same tick, or `None` if it is the tick's last id.
type Successor = fn(u128) -> Option<u128>;

impl Entry {
    /// Creates an entry that has no generator. This suits a scheme whose ids are only decoded, or
    /// are computed from names.
    ///
    /// `about` describes the scheme in one line, `source` names its specification or original
    /// implementation, and `rests_on` states the conditions under which its ids are unique.
    #[must_use]
    pub const fn new<S: IdScheme>(
        about: &'static str,
        source: &'static str,
        rests_on: &'static str,
    ) -> Self {
        let scheme = Scheme::of::<S>();
        let type_name = core::any::type_name::<S>;
        Self {
            scheme,
            about,
            source,
            rests_on,
            type_name,
            make: None,
            is_positional: false,
            needs_node: true,
            successor: None,
        }
    }

    /// Creates the entry for a scheme whose ids consist only of a tick, a node id and a sequence.
    ///
    /// The arguments are the same as for [`new`](Self::new).
    #[cfg(feature = "std")]
    #[must_use]
    pub const fn positional<S: IdScheme>(
        about: &'static str,
        source: &'static str,
        rests_on: &'static str,
    ) -> Self {
        const {
            let is_shared = matches!(Shape::of_type::<S>(), Some(Shape::Shared));
            assert!(is_shared, "this layout needs another generator; use `new` and `made_by`");
        }

        let entry = Self::new::<S>(about, source, rests_on)
            .made_by(|settings| Ok(Box::new(Builder::<S>::new().settings(settings).shared()?)));
        Self { is_positional: true, ..entry }
    }

    /// Sets the function that builds a generator for this entry.
    #[must_use]
    pub const fn made_by(mut self, make: Make) -> Self {
        self.make = Some(make);
        self.is_positional = false;
        self
    }

    /// Declares that the scheme's generators need no node id, because random bits make their ids
    /// unique. A node id is still accepted if the layout has a field for it.
    #[must_use]
    pub const fn without_node(mut self) -> Self {
        self.needs_node = false;
        self
    }

    /// Sets the successor function, which takes an id and returns the next id of the same tick.
    #[must_use]
    pub const fn followed_by(mut self, successor: fn(u128) -> Option<u128>) -> Self {
        self.successor = Some(successor);
        self
    }

    /// Returns `true` if generators that run at the same time need different node ids.
    ///
    /// If this is `true` but the layout has no node field, two generators could issue the same ids,
    /// so you must run only one at a time.
    #[must_use]
    pub const fn needs_node(&self) -> bool {
        self.needs_node
    }

    /// Returns the name of the scheme's Rust type, as [`core::any::type_name`] reports it.
    #[must_use]
    pub fn type_name(&self) -> &'static str {
        (self.type_name)()
    }

    /// Returns `true` if the entry can build a generator.
    #[must_use]
    pub const fn generates(&self) -> bool {
        self.make.is_some()
    }

    /// Returns `true` if `Ids` can generate this scheme. That includes schemes that need data from
    /// the caller, for which the entry itself has no generator.
    #[doc(hidden)]
    #[must_use]
    pub fn makes_ids(&self) -> bool {
        self.generates() || self.scheme.layout.data_fields().next().is_some()
    }

    /// Builds a generator for the scheme, or returns `None` if the entry has no generator.
    #[must_use]
    pub fn generator(
        &self,
        settings: &Settings,
    ) -> Option<Result<Box<dyn ErasedGenerator>, BuildError>> {
        self.make.map(|make| make(settings))
    }

    /// Builds the same generator as [`generator`](Self::generator), as a type that is faster to
    /// call.
    #[cfg(feature = "std")]
    #[must_use]
    pub fn any_generator(&self, settings: &Settings) -> Option<Result<AnyGenerator, BuildError>> {
        if self.is_positional && self.scheme.layout.width() == 64 {
            return Some(Blueprint::new(self.scheme).and_then(|made| made.generator(settings)));
        }
        self.generator(settings).map(|made| made.map(AnyGenerator::from))
    }

    /// Returns the id that follows `word` in the same tick, according to the scheme's
    /// specification.
    ///
    /// Returns `None` if the scheme does not specify which id follows, and `Some(None)` if `word`
    /// is the last id of its tick.
    #[must_use]
    pub fn successor(&self, word: u128) -> Option<Option<u128>> {
        self.successor.map(|successor| successor(word))
    }
}
