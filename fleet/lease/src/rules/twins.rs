//! Keeps two built-in schemes that generate the same ids from using a node id at the same time.
//!
//! Such *twins* have separate namespaces, whose records cannot be merged while processes use them. So
//! a process first takes a node id in its own namespace, and then reads its twin's. If two processes
//! do that at once, at least one of them sees the other.

use idgen_core::{Name, UnixTime};

use crate::{Block, Realm, Remedy, Store, StoreError};

/// The names of twins. A test of the `idgen` crate compares this list with the catalog.
const TWINS: [[&str; 2]; 1] = [["twitter", "leaf"]];

impl Realm {
    /// Returns the realm of the other built-in scheme that generates the same ids, if there is one.
    /// Only the namespace counts, because either scheme can be told to use the other's.
    #[doc(hidden)]
    #[must_use]
    pub fn twin(&self) -> Option<Self> {
        let name = self.namespace();
        let pair = TWINS.iter().find(|pair| pair.contains(&name.as_str()))?;
        let other = pair.iter().find(|other| **other != name.as_str())?;
        Some(self.named(Name::new(other)))
    }
}

/// Returns whether a node id of the block has a holder in `twin`, or a window that has not ended.
pub(crate) fn is_open_in(
    store: &dyn Store,
    twin: &Realm,
    block: Block,
    now: UnixTime,
) -> Result<bool, StoreError> {
    let nodes = match store.nodes(twin) {
        // A lender lists no node ids. It makes this check for its borrowers.
        Err(StoreError::Unsupported { .. }) => return Ok(false),
        // An idgen server may have another layout under this name.
        Err(StoreError::Foreign { .. }) => return Ok(false),
        nodes => nodes?,
    };

    let now = twin.tick_at(now).unwrap_or(0);
    let mut overlapping = nodes.iter().filter(|node| node.block.overlaps(block));
    Ok(overlapping.any(|node| node.holder.is_some() || node.mark > now))
}

/// Returns the error for a fixed node id that is open in the twin's namespace.
pub(crate) fn in_use_error(realm: &Realm, twin: &Realm, block: Block) -> StoreError {
    let own = realm.namespace();
    let other = twin.namespace();
    let why = format!(
        "is in use by a process of the scheme {other}, which generates the same ids as {own}; use \
         one of these names in all processes, or pass a node id that no other process uses"
    );
    Remedy::Wait.error(&block.to_string(), why)
}
