//! Tells the fleet's own store from a copy, for an address that was printed for another place.
//!
//! Such an address leads to a proxy of the store, or to a copy. A restored dump shows in the server's
//! evidence. A copy of the server's files shows only as a crash, and so does a promoted standby.
//!
//! So the store keeps a note of the last [visit](crate::visit). A proxy leads to the run of the server
//! that it names. A copy has the note too, but is another run.

use idgen_lease::StoreError;
use idgen_lease::fleet::Records;
use idgen_lease::remote::Server;
use idgen_range::Entry;

use super::Connection;
use crate::client::Shelf;
use crate::visit::{VISIT, Visit, run_of};

/// The server's identity and its last restore. Every entry has them, even a missing one.
fn present(server: &Connection) -> Result<Entry, StoreError> {
    server.entry("read sequences", Shelf::Sequences, "any")
}

fn is_visited(server: &Connection) -> bool {
    server.client().is_ok_and(|client| client.is_visited())
}

/// See [`Server::is_copy`].
pub(crate) fn is_copy(server: &Connection) -> Result<bool, StoreError> {
    // A negative number stands for a recovery from an archive. A standby can be promoted that way.
    let restore = present(server)?.restore.filter(|restore| restore.cast_signed() > 0);
    let Some(restore) = restore else { return Ok(false) };
    let note = server.note(VISIT)?;
    Ok(note.as_deref().and_then(Visit::parse).is_none_or(|visit| visit.restore != Some(restore)))
}

/// Whether the server has crashed or was replaced since the last visit. Writes nothing.
pub(crate) fn may_be_copy(server: &Connection) -> Result<bool, StoreError> {
    if is_visited(server) {
        return Ok(false);
    }
    let (present, note) = (present(server)?, server.note(VISIT)?);
    if let Some(visit) = note.as_deref().and_then(Visit::parse) {
        return Ok(visit.run != run_of(&present.incarnation));
    }
    // An earlier release has set the store up. Its namespaces show whether this run was ever used.
    let names = server.likely_namespaces()?;
    for &name in &names {
        if server.read(name, None)?.current().is_some() {
            return Ok(false);
        }
    }
    Ok(!names.is_empty())
}

/// The warning for [`may_be_copy`]: a fact, and the remedy.
pub(crate) fn warning(store: &dyn Records) -> (&'static str, String) {
    let flag = idgen_lease::shell::flag_for(&store.advised_address());
    let fact = "the server may be a copy of the store, so ids and numbers could repeat: the address \
        was printed for another place, and no process has come from there since the server's last \
        crash or replacement";
    let remedy = format!(
        "if you have only added or renamed hosts of the same store, deploy the line that \
         `idgen store setup {flag}` prints; \
         if it is the store behind a proxy, start one process with the printed address; if it \
         replaces the store, run `idgen store recover --moved-here {flag}`; if it is for other ids, \
         as in staging, run that with --new-fleet instead"
    );
    (fact, remedy)
}

/// See [`Server::record_visit`].
pub(crate) fn record_visit(server: &Connection, identity: &str) -> Result<bool, StoreError> {
    if is_visited(server) {
        return Ok(false);
    }
    let (old, present) = (server.note(VISIT)?, present(server)?);
    let visit = Visit { run: run_of(identity), restore: present.restore };
    let is_needed = old.as_deref().and_then(Visit::parse).as_ref() != Some(&visit);
    // If the write is refused, another process has just recorded its visit.
    Ok(is_needed
        && visit.run == run_of(&present.incarnation)
        && server.replace_note(VISIT, old.as_deref(), &visit.to_string())?)
}

/// See [`Server::presume_visit`].
pub(crate) fn presume_visit(server: &Connection, identity: &str) -> Result<(), StoreError> {
    if !is_visited(server) {
        let visit = Visit { run: run_of(identity), restore: None };
        server.replace_note(VISIT, None, &visit.to_string())?;
    }
    Ok(())
}
