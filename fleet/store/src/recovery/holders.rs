//! Tests an operator's word that all processes are stopped.
//!
//! A record of a node id does not prove that its process runs. The process may have been killed, or
//! the record may come from a backup. Only a renewal does.

use core::time::Duration;

use idgen_core::Name;
use idgen_core::clock::{Clock, SystemClock};
use idgen_lease::StoreError;
use idgen_lease::fleet::{Records, Reserve};
use idgen_lease::remote::Node;
use idgen_range::Error;

use crate::Source;

const LOOK_EVERY: Duration = Duration::from_millis(500);

/// How late a heartbeat may be.
const GRACE: Duration = Duration::from_secs(5);

pub(super) fn names(store: &Source) -> Result<Vec<String>, StoreError> {
    let records = store.records();
    let held = held(&*records, &records.likely_namespaces()?)?;
    Ok(held.into_iter().map(|(_, node)| node.holder).collect())
}

/// Fails if a process that holds a node id still runs.
pub(super) fn check_stopped(store: &Source) -> Result<(), Error> {
    let Some((namespace, node)) = running(store).map_err(Error::unavailable)? else {
        return Ok(());
    };
    let why = format!(
        "not all processes are stopped: {} holds the node id {} of {namespace}, and may hold \
         numbers; stop it, or leave out --all-stopped; if no running process uses these sequences, \
         give --skip 0 instead",
        node.holder.escape_debug(),
        node.first
    );
    Err(Error::BadValue { why })
}

fn running(store: &Source) -> Result<Option<(Name, Node)>, StoreError> {
    let records = store.records();
    let mut first = held(&*records, &records.likely_namespaces()?)?;
    // In a folder, a process holds a lock, which ends with it.
    let Source::Server(server) = store else { return Ok(first.pop()) };
    let mut namespaces: Vec<_> = first.iter().map(|&(namespace, _)| namespace).collect();
    namespaces.dedup();
    // Even a resting holder sends a heartbeat after a third of its time to live.
    let end = SystemClock.monotonic() + server.client.terms.time_to_live / 3 + GRACE;
    let is_silent = |(namespace, node): &(Name, Node)| {
        first.iter().any(|(other, old)| other == namespace && old.record == node.record)
    };
    let mut is_held = !first.is_empty();
    while is_held && SystemClock.monotonic() < end {
        SystemClock.wait(LOOK_EVERY);
        let present = held(&*records, &namespaces)?;
        is_held = !present.is_empty();
        if let Some(renewed) = present.into_iter().find(|it| !is_silent(it)) {
            return Ok(Some(renewed));
        }
    }
    Ok(None)
}

/// The blocks that have a holder. A holder of the reserve also has a usual one.
fn held(store: &dyn Records, namespaces: &[Name]) -> Result<Vec<(Name, Node)>, StoreError> {
    let mut all = Vec::new();
    for &namespace in namespaces.iter().filter(|&&name| !Reserve::is_namespace(name)) {
        let nodes = store.contents(namespace)?.into_iter().flat_map(|contents| contents.nodes);
        all.extend(nodes.filter(|node| node.record.stamp != 0).map(|node| (namespace, node)));
    }
    Ok(all)
}
