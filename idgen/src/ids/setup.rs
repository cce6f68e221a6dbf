//! Turns the arguments of `open`, and the environment, into a recipe and a lease.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use idgen_core::environment::variable;
use idgen_lease::{Lease, Realm};

use crate::{OpenError, Place, Recipe, STORE_VARIABLE};

/// The environment variable for a node id that the operator has assigned to this process.
pub const NODE_VARIABLE: &str = "IDGEN_NODE";

/// Whether the warning about a folder in a container was given. It guards no other memory.
static HAS_WARNED: AtomicBool = AtomicBool::new(false);

impl Recipe {
    /// The scheme with this name, or else the configuration file with this path, as
    /// [`AnyIds::open`](crate::AnyIds::open) finds it.
    ///
    /// # Errors
    /// If there is neither, or the file is wrong, or the scheme has no generator.
    pub fn load(scheme: &str) -> Result<Self, OpenError> {
        recipe(scheme)
    }
}

/// Finds a scheme by its name, or else reads the configuration file with this path.
pub(super) fn recipe(scheme: &str) -> Result<Recipe, OpenError> {
    if let Some(recipe) = Recipe::named(scheme) {
        return Ok(recipe);
    }
    if crate::schemes::find(scheme).is_some() {
        return Err(made_from_names(scheme));
    }
    #[cfg(feature = "config")]
    if Path::new(scheme).exists() {
        let failed = |why: &dyn std::fmt::Display| OpenError::Setting(format!("{scheme}: {why}"));
        let file = std::fs::File::open(scheme).map_err(|error| failed(&error))?;
        let text = idgen_input::read_text(file, crate::config::MAX_CONFIG_BYTES);
        let text = text.map_err(|error| failed(&error))?;
        return crate::config::validate_config(&text).map_err(|error| failed(&error));
    }
    let names: Vec<_> = Recipe::built_in().map(|it| it.scheme.name.to_string()).collect();
    let or_file = if cfg!(feature = "config") { ", nor a file" } else { "" };
    Err(OpenError::Setting(format!(
        "{scheme:?} is not a scheme{or_file}; the enabled features have {}",
        names.join(", ")
    )))
}

pub(super) fn made_from_names(scheme: &str) -> OpenError {
    OpenError::Setting(format!("{scheme} ids are made from names, so they have no generator"))
}

/// The lease that the environment describes.
pub(super) fn lease_from_env(mut recipe: Recipe) -> Result<Lease, OpenError> {
    if let Some(text) = variable(NODE_VARIABLE) {
        let node = text.to_str().and_then(|text| text.trim().parse().ok());
        let last = Realm::of(recipe.scheme).last_node();
        recipe.settings.node = Some(node.filter(|&node| node <= last).ok_or_else(|| {
            OpenError::Setting(format!(
                "{NODE_VARIABLE} is {text:?}, but the node ids of {} are the numbers 0..={last}; \
                 give each process one of its own, or remove the variable",
                recipe.scheme.name
            ))
        })?);
    }
    let place = Place::from_env()?;
    if place.folder().is_some()
        && recipe.settings.node.is_none()
        && is_in_container()
        && !HAS_WARNED.swap(true, Ordering::Relaxed)
    {
        warn(&format!(
            "this process runs in a container, and its node id is unique within {place} only; set \
             {STORE_VARIABLE} to a server that all replicas share"
        ));
    }
    lease(recipe, place)
}

/// A lease from this place, which follows the fleet if it moves.
pub(super) fn lease(recipe: Recipe, place: Place) -> Result<Lease, OpenError> {
    let place = place.following()?;
    let lease = place.lease(recipe);
    if place.folder().is_some() {
        return Ok(lease);
    }
    // Asking the server can take seconds. If no thread starts, the lease reports that.
    let warnings = move || place.warnings().iter().for_each(|warning| warn(warning));
    let _ = idgen_fork::spawn("idgen-check", warnings);
    Ok(lease)
}

/// Looks for the marks that Docker, Podman, systemd and Kubernetes leave.
fn is_in_container() -> bool {
    ["KUBERNETES_SERVICE_HOST", "container"].iter().any(|name| variable(name).is_some())
        || ["/.dockerenv", "/run/.containerenv"].iter().any(|path| Path::new(path).exists())
}

/// Tells the operator of a risk. A program without a subscriber must not lose the warning.
fn warn(message: &str) {
    #[cfg(feature = "tracing")]
    if tracing::event_enabled!(target: "idgen", tracing::Level::WARN) {
        return tracing::warn!(target: "idgen", "{message}");
    }
    // Unlike `eprintln!`, this does not panic if standard error is closed.
    let line = format!("idgen: {message}\n");
    let _ = std::io::Write::write_all(&mut std::io::stderr(), line.as_bytes());
}
