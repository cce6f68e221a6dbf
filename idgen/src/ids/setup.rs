//! Turns the arguments of `open`, and the environment, into a recipe and a lease.

use idgen_core::catalog::Entry;
use idgen_lease::Lease;

use crate::warning::warn;
use crate::{OpenError, Place, Recipe};

impl Recipe {
    /// Looks up a scheme by name, or else reads the configuration file at this path, in the same
    /// way as [`AnyIds::open`](crate::AnyIds::open).
    ///
    /// # Errors
    /// Returns an error if there is no such scheme or file, the file is invalid, the scheme has no
    /// generator, or its ids need data such as a shard.
    pub fn load(scheme: &str) -> Result<Self, OpenError> {
        let recipe = recipe(scheme)?;
        recipe.scheme.refuse_data()?;
        Ok(recipe)
    }

    /// Loads a recipe like [`load`](Self::load), but also accepts a scheme whose ids need data.
    /// Only an [`AnyIds`](crate::AnyIds) can generate such ids.
    ///
    /// # Errors
    /// Returns an error if there is no such scheme or file, the file is invalid, or the scheme is
    /// name-based and so has no generator.
    pub fn load_with_data(scheme: &str) -> Result<Self, OpenError> {
        recipe(scheme)
    }
}

/// Finds a scheme by its name, or else reads the configuration file with this path.
pub(super) fn recipe(scheme: &str) -> Result<Recipe, OpenError> {
    if let Some(entry) = crate::schemes::find(scheme) {
        return require_generator(entry).map(|()| Recipe::of(entry.scheme));
    }

    #[cfg(feature = "config")]
    if std::path::Path::new(scheme).exists() {
        let failed = |why: &dyn std::fmt::Display| OpenError::Setting(format!("{scheme}: {why}"));
        let file = std::fs::File::open(scheme).map_err(|error| failed(&error))?;
        let text = idgen_input::read_text(file, crate::config::MAX_CONFIG_BYTES);
        let text = text.map_err(|error| failed(&error))?;
        return crate::config::validate_config(&text).map_err(|error| failed(&error));
    }

    if let Some(remedy) = crate::schemes::missing_feature(scheme) {
        return Err(OpenError::Setting(format!(
            "{scheme:?} is not a scheme of this build; {remedy}"
        )));
    }

    let entries = crate::schemes::built_in().filter(|entry| require_generator(entry).is_ok());
    let names: Vec<_> = entries.map(|entry| entry.scheme.name.to_string()).collect();
    let or_file = if cfg!(feature = "config") { " or an existing file" } else { "" };
    Err(OpenError::Setting(format!(
        "{scheme:?} is not a scheme{or_file}; the available schemes are {}",
        names.join(", ")
    )))
}

/// Fails if the scheme has no generator, because its ids are hashes of names.
pub(super) fn require_generator(entry: &Entry) -> Result<(), OpenError> {
    if entry.makes_ids() {
        return Ok(());
    }
    let scheme = entry.scheme.name;
    Err(OpenError::Setting(format!("{scheme} ids are made from names, so they have no generator")))
}

/// Creates a lease on this place, which follows the fleet if it moves to another store.
pub(super) fn lease(recipe: Recipe, place: Place) -> Result<Lease, OpenError> {
    let place = place.following()?;
    let lease = place.bare_lease(recipe);
    if place.folder().is_some() {
        return Ok(lease);
    }

    // Querying the server can take seconds, so do it in the background. If the thread cannot start,
    // the lease's own thread will fail too and report that.
    let warnings = move || place.warnings().iter().for_each(|warning| warn(warning));
    let _ = idgen_fork::spawn("idgen-check", warnings);
    Ok(lease)
}
