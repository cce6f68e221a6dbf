//! How to build the generator of a namespace.

use std::path::Path;

use idgen::Scheme;
use idgen::catalog::{Entry, Settings};
use idgen::config::validate_config;
use idgen::generator::{BuildError, Builder, ErasedGenerator};

use crate::config::text;
use crate::error::Error;

/// A scheme with the settings of its generator. Clients select the generator by its namespace,
/// which is the scheme's name.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Recipe {
    pub(crate) scheme: Scheme,
    pub(crate) settings: Settings,
    /// The entry in the catalog; `None` if the generator is built from the layout alone.
    entry: Option<&'static Entry>,
}

impl Recipe {
    /// The schemes that `idgen generate` knows by name: those of the catalog, and the presets for
    /// other systems' ids.
    pub(crate) fn built_in() -> impl Iterator<Item = Self> {
        let entries = idgen::catalog().iter().filter(|entry| entry.generates());
        let presets = idgen_guess::PRESETS.iter().filter_map(|preset| Some((preset.scheme?, None)));
        let schemes = entries.map(|entry| (entry.scheme, Some(entry))).chain(presets);
        schemes.map(|(scheme, entry)| Self { scheme, settings: Settings::default(), entry })
    }

    /// Reads a value of `--generator`: the name of a scheme, or else the path of a file.
    pub(crate) fn from_flag(value: &str) -> Result<Self, Error> {
        if let Some(recipe) = Self::built_in().find(|recipe| recipe.namespace() == value) {
            return Ok(recipe);
        }
        let path = Path::new(value);
        if !path.exists() {
            return Err(Error::usage(format!(
                "--generator: '{value}' is neither a file nor a scheme with a generator; see \
                 `idgen schemes`"
            )));
        }
        let valid =
            validate_config(&text::read(path)?).map_err(|error| text::fault(path, error))?;
        Ok(Self { scheme: valid.scheme, settings: valid.settings, entry: valid.entry() })
    }

    pub(crate) fn namespace(&self) -> &str {
        self.scheme.name.as_str()
    }

    /// Whether the generator needs a leased node id. Generators that need none rely on random bits
    /// to make their ids unique.
    pub(crate) fn needs_node(&self) -> bool {
        self.settings.node.is_some() || self.entry.is_none_or(Entry::needs_node)
    }

    pub(crate) fn build(
        &self,
        settings: &Settings,
    ) -> Result<Box<dyn ErasedGenerator>, BuildError> {
        let of_layout = || Builder::of(self.scheme).settings(settings).erased();
        self.entry.and_then(|entry| entry.generator(settings)).unwrap_or_else(of_layout)
    }
}
