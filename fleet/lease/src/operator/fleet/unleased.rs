//! Tells a database that generates ids without a lease whether a process can have its node id.

use idgen_core::Name;

use super::Records;
use crate::rules::granted::GrantedNodes;
use crate::rules::stored_scheme::is_same_space;
use crate::{Block, Realm, StoreError};

/// Returns a namespace with the ids of `realm` in which a process holds this node id. Writes nothing.
///
/// # Errors
/// If the store cannot be reached.
pub fn held_in(store: &dyn Records, realm: &Realm, node: u64) -> Result<Option<Name>, StoreError> {
    let names = store.likely_namespaces()?;
    let described = realm.describe();

    for (name, contents) in names.iter().zip(store.contents_of_each(&names)?) {
        let Some(contents) = contents else { continue };
        let mut held = contents.nodes.iter().filter(|found| found.record.has_holder());
        if is_same_space(&contents.realm, &described)
            && held.any(|found| found.block().overlaps(Block::containing(node, 0)))
        {
            return Ok(Some(*name));
        }
    }
    Ok(None)
}

/// Returns whether the store can grant this node id to a lease that accepts any. Writes nothing.
///
/// # Errors
/// If the store cannot be reached.
pub fn may_grant(store: &dyn Records, realm: &Realm, node: u64) -> Result<bool, StoreError> {
    // An unused store takes its range and its reserve from the address of its first process.
    let named = store.named_terms();
    let fleet = store.fleet()?.or_from_address(named.nodes, named.reserve);

    // An error means that the range has no node id of this layout.
    let Ok(granted) = GrantedNodes::of_store(fleet.nodes, &realm.scheme().layout, store) else {
        return Ok(false);
    };
    let (usual, reserve) = granted.split(realm, fleet.reserve());
    Ok([usual].iter().chain(&reserve).any(|part| part.for_any(realm, 0).nodes.contains(&node)))
}
