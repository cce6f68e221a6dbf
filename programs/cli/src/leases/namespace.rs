//! Chooses the namespace for a scheme, so that every way of specifying that scheme uses the same
//! records.
//!
//! Node ids are leased per namespace. Suppose that one process runs `idgen generate snowflake`, and
//! another describes the same scheme with `--layout` and `--epoch`. In different namespaces, both
//! could lease the same node id and issue the same ids.

use std::time::Duration;

use idgen::lease::Realm;
use idgen::{AnyIds, Recipe, Scheme};

use crate::exit::Failure;
use crate::leases::state::{StoreFlags, failure, is_built_in};

/// Returns the scheme and the namespace under which node ids are leased.
///
/// If flags have derived the scheme from an `original`, its namespace is named after its layout.
/// The exception is flags that add up to a named scheme: they use that scheme's namespace.
pub(crate) fn realm(
    scheme: Scheme,
    original: Option<Scheme>,
    state: &StoreFlags,
) -> Result<Realm, Failure> {
    let own = if original.is_some() { Realm::by_layout(scheme) } else { Realm::of(scheme) };
    if let Some(namespace) = state.namespace {
        return Ok(own.named(namespace));
    }

    let known = original.and_then(|original| spelled_out(scheme, original));
    let Some(known) = known.map(Realm::of) else { return Ok(own) };

    // Early releases named the namespace after the layout in this case too. Their processes may still
    // be running, and may have reserved ticks that are recorded only there.
    let place = state.place()?;
    let earlier = || place.records().contents(own.namespace()).map_err(|error| failure(&error));
    if place.is_lender() || earlier()?.is_none() {
        return Ok(known);
    }

    let own_name = own.namespace();
    let known_name = known.namespace();
    let problem = format!(
        "these flags describe the scheme {known_name}, but their node ids are recorded in the \
         namespace {own_name}, so the ids could duplicate those of plain {known_name}"
    );
    let tip = "stop all processes that use these flags, and omit the flags from then on";
    Err(Failure::data(problem).tip(tip))
}

/// Leases a node id in the scheme's namespace, and warns if another namespace can issue the same
/// ids.
pub(crate) fn lease(
    recipe: Recipe,
    original: Option<Scheme>,
    state: &StoreFlags,
    window: Option<Duration>,
) -> Result<AnyIds, Failure> {
    let realm = realm(recipe.scheme, original, state)?;
    state.lease(recipe, realm, window)
}

/// Returns the named scheme that has the same layout, epoch and tick length as `scheme`, if any.
fn spelled_out(scheme: Scheme, original: Scheme) -> Option<Scheme> {
    let is_same = |other: &Scheme| Realm::of(*other).has_same_ids(&Realm::of(scheme));
    if is_same(&original) {
        return Some(original);
    }

    // A scheme from a file has its own namespaces.
    if !is_built_in(original.name.as_str()) {
        return None;
    }

    // twitter and leaf differ only in their field names, so prefer the scheme whose names match.
    let built_in = idgen::catalog().iter().chain(idgen::presets()).map(|entry| entry.scheme);
    built_in.filter(is_same).min_by_key(|known| known.layout != scheme.layout)
}
