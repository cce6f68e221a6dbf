//! The node id that an operator assigns to a process in `IDGEN_NODE`.

use idgen_core::Scheme;
use idgen_core::environment::variable;
use idgen_lease::{Lease, Realm};

use crate::OpenError;

/// The environment variable that assigns a fixed node id to this process.
pub const NODE_VARIABLE: &str = "IDGEN_NODE";

/// Returns the node id in `IDGEN_NODE`, if that is set. Fails unless it is valid for the scheme.
pub(crate) fn assigned_node(scheme: Scheme) -> Result<Option<u64>, OpenError> {
    let Some(text) = variable(NODE_VARIABLE) else { return Ok(None) };
    let last = Realm::of(scheme).last_node();
    match text.to_str().and_then(|text| text.trim().parse().ok()) {
        Some(node) if node <= last => Ok(Some(node)),
        _ => Err(OpenError::Setting(format!(
            "{NODE_VARIABLE} is {text:?}, but a {} node id must be a number from 0 to {last}; set \
             a different one for each process; only if all machines share one store, unset the \
             variable, or ids can repeat",
            scheme.name
        ))),
    }
}

/// Gives the node id in `IDGEN_NODE` to a lease that has no fixed one. If the variable is invalid, the
/// lease refuses to start.
pub(crate) fn with_assigned_node(lease: Lease) -> Lease {
    if lease.fixed_node().is_some() {
        return lease;
    }
    match assigned_node(*lease.realm().scheme()) {
        Ok(Some(node)) => lease.node(node),
        Ok(None) => lease,
        Err(error) => lease.refusing(&error.to_string()),
    }
}
