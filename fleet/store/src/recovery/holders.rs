//! Verifies that no process uses a store, as `--all-stopped` and `--new-fleet` claim.
//!
//! A record of a node id does not prove that its process is running. The process may have been
//! killed, or the record may come from a backup. So this module watches the records for a renewal.

use core::time::Duration;

use idgen_core::Name;
use idgen_lease::fleet::{Records, Reserve};
use idgen_lease::remote::Node;
use idgen_lease::{Remedy, StoreError};
use idgen_range::Error;

use crate::Source;

/// How often to read the records again while watching for a renewal.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// How late a heartbeat may be.
const GRACE: Duration = Duration::from_secs(5);

/// A block of node ids whose record names a holder.
struct HeldBlock {
    namespace: Name,
    node: Node,
}

/// The names of the recorded holders, which need not be running.
pub(super) fn names(store: &Source) -> Result<Vec<String>, StoreError> {
    let records = store.records();
    let held_blocks = held_blocks(&*records, &records.likely_namespaces()?)?;
    Ok(held_blocks.into_iter().map(|block| block.node.holder).collect())
}

/// Fails if a process that holds a node id still runs.
pub(super) fn check_stopped(store: &Source) -> Result<(), Error> {
    let Some(HeldBlock { namespace, node }) =
        find_running_holder(store).map_err(Error::unavailable)?
    else {
        return Ok(());
    };

    let why = format!(
        "not all processes are stopped: {holder} holds the node id {node_id} of {namespace}, and \
         may hold numbers; stop it, or omit --all-stopped; for a sequence that no running \
         process uses, add --skip 0 to its --issued answer instead",
        holder = node.holder.escape_debug(),
        node_id = node.first
    );
    Err(Error::BadValue { why })
}

/// Fails if a process renews a lease in a store that is about to get another identity.
pub(super) fn check_unused(store: &Source) -> Result<(), Error> {
    let Some(running) = find_running_holder(store).map_err(Error::unavailable)? else {
        return Ok(());
    };

    let why = format!(
        "is in use: {} is renewing a lease, and a new identity would lock it out; check the \
         address; if this is the copy, stop its processes, and run this again",
        running.node.holder.escape_debug()
    );
    Err(Error::unavailable(Remedy::Redeploy.error(&store.place(), why)))
}

/// Watches the held blocks, and returns one whose holder proves to be running.
fn find_running_holder(store: &Source) -> Result<Option<HeldBlock>, StoreError> {
    let records = store.records();
    let mut at_start = held_blocks(&*records, &records.likely_namespaces()?)?;
    // In a folder, a holder has a file lock, which ends with its process. So any holder is running.
    let Source::Server(server) = store else { return Ok(at_start.pop()) };

    let mut namespaces: Vec<_> = at_start.iter().map(|block| block.namespace).collect();
    namespaces.dedup();

    // Even an idle holder sends a heartbeat after a third of its time to live.
    let clock = server.client.process_clock();
    let mut left = server.client.terms.time_to_live / 3 + GRACE;
    let is_unchanged = |block: &HeldBlock| {
        at_start
            .iter()
            .any(|old| old.namespace == block.namespace && old.node.record == block.node.record)
    };

    let mut is_held = !at_start.is_empty();
    while is_held && !left.is_zero() {
        clock.wait(LOOK_EVERY);
        left = left.saturating_sub(LOOK_EVERY);

        let present = held_blocks(&*records, &namespaces)?;
        is_held = !present.is_empty();
        if let Some(renewed) = present.into_iter().find(|block| !is_unchanged(block)) {
            return Ok(Some(renewed));
        }
    }
    Ok(None)
}

/// The blocks that have a holder. The namespaces of the outage reserve are skipped, because each of
/// their holders also has a block in an ordinary namespace.
fn held_blocks(store: &dyn Records, namespaces: &[Name]) -> Result<Vec<HeldBlock>, StoreError> {
    let mut all = Vec::new();
    for &namespace in namespaces.iter().filter(|&&name| !Reserve::is_namespace(name)) {
        let Some(contents) = store.contents(namespace)? else { continue };
        // The stamp 0 marks a block without a holder.
        let with_holder = contents.nodes.into_iter().filter(|node| node.record.stamp != 0);
        all.extend(with_holder.map(|node| HeldBlock { namespace, node }));
    }
    Ok(all)
}
