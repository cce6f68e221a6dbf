//! Detects duplicate node ids and clock skew, by gossip between the processes of a fleet. See
//! `docs/guides/gossip.md` in the repository for a guide.
//!
//! ```
//! # #[cfg(feature = "snowflake")] {
//! # let folder = tempfile::tempdir()?;
//! use idgen::gossip::{self, Settings};
//! use idgen::{AnyIds, Place, Recipe};
//!
//! let fleet = Settings::new("127.0.0.1:0".parse()?).join()?; // add `.seeds(["ids-1:7474"])`
//! let recipe = Recipe::named("snowflake").expect("a scheme of the catalog");
//! let ids = AnyIds::start(recipe, gossip::lease(&fleet, recipe, &Place::in_folder(folder.path())))?;
//! ids.generate()?;
//! assert_eq!(ids.node(), Some(*fleet.status().members[0].holdings[0].nodes.start()));
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#[doc(inline)]
pub use idgen_gossip::{
    Conflict, Gossip, Holding, Member, SECRET_VARIABLE, Settings, Span, Status,
};
use idgen_lease::Lease;

use crate::node_variable::assigned_node;
use crate::{OpenError, Place, Recipe};

/// Like [`lease`], on the store that [`Ids::from_env`](crate::Ids::from_env) would use. With a fixed
/// node id, from the recipe or from `IDGEN_NODE`, `IDGEN_STORE` may be unset.
///
/// # Errors
/// Returns an error if the node id is not fixed and `IDGEN_STORE` is unset, or if one of these
/// variables is invalid.
pub fn lease_from_env(gossip: &Gossip, recipe: Recipe) -> Result<Lease, OpenError> {
    let is_fixed = recipe.settings.node.is_some() || assigned_node(recipe.scheme)?.is_some();
    let place = if is_fixed { Place::from_env_or_folder()? } else { Place::from_env()? };
    Ok(lease(gossip, recipe, &place))
}

/// Creates a lease on `place` that announces its node id by gossip. Pass it to
/// [`Ids::start`](crate::Ids::start) or [`AnyIds::start`](crate::AnyIds::start).
///
/// If the place is a folder, this also writes the [`promise`] to the gossip log.
pub fn lease(gossip: &Gossip, recipe: Recipe, place: &Place) -> Lease {
    if place.folder().is_some() && recipe.needs_node() {
        gossip.log(&promise(place));
    }
    place.clone().with_gossip(gossip.clone()).lease(recipe)
}

/// Returns a message that explains among which processes ids are unique, when their node ids come
/// from `place` and are announced by gossip.
#[must_use]
pub fn promise(place: &Place) -> String {
    format!(
        "ids are unique among all users of {place}; elsewhere, gossip avoids the node ids that other \
         members announce, but that is no guarantee: ids can repeat while members cannot reach each \
         other"
    )
}
