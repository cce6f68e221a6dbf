//! Distinguishes the fleet's own store from a copy of it.
//!
//! `idgen store setup` prints an address that records the server's location, its *place*. If the
//! address now leads elsewhere, that is either a proxy of the store or a copy. A restored dump can be
//! recognised. But a copy of the server's files looks like a crash, and so does a promoted standby.
//!
//! So a process that connects at the printed place writes a [visit](crate::visit) note to the
//! store. The note has the server's current *run*: an id that changes when the server crashes or is
//! replaced. Through a proxy, the run still matches the note. A copy contains the same note, but
//! has a different run.

use idgen_lease::StoreError;
use idgen_lease::fleet::Records;
use idgen_lease::remote::Server;
use idgen_range::Entry;

use super::Connection;
use crate::check::Concern;
use crate::client::{KeySpace, StoreClient};
use crate::visit::{VISIT, Visit, run_of};

/// The server's identity and its last restore. Every entry has them, even a missing one.
fn server_state(server: &Connection) -> Result<Entry, StoreError> {
    server.entry("read sequences", KeySpace::Sequences, "any")
}

fn is_visit_recorded(server: &Connection) -> bool {
    // If no client can be created, the caller's next request reports why.
    server.client().is_ok_and(|client| client.is_visit_recorded())
}

/// See [`Server::is_copy`].
pub(crate) fn is_copy(server: &Connection) -> Result<bool, StoreError> {
    let Entry { restore: Some(restore), is_provisional, .. } = server_state(server)? else {
        return Ok(false);
    };
    // A replica can look like a restored dump, and the advice for a copy would harm its primary.
    if is_provisional {
        server.query("read sequences", StoreClient::refuse_split_reads)?;
    }

    // A negative number means that the server was recovered from an archive of its log. The fleet's
    // own standby can be promoted that way, so it does not prove a copy.
    if restore.cast_signed() <= 0 {
        return Ok(false);
    }

    // A visit after the restore shows that the backup was restored into the fleet's own store.
    let note = server.note(VISIT)?;
    let visit = note.as_deref().and_then(Visit::parse);
    let was_visited_since = visit.is_some_and(|visit| visit.restore == Some(restore));
    Ok(!was_visited_since)
}

/// Whether the server has crashed or was replaced since the last visit. Writes nothing.
pub(crate) fn may_be_copy(server: &Connection) -> Result<bool, StoreError> {
    if is_visit_recorded(server) {
        return Ok(false);
    }

    let server_state = server_state(server)?;
    let note = server.note(VISIT)?;
    if let Some(visit) = note.as_deref().and_then(Visit::parse) {
        return Ok(visit.run != run_of(&server_state.incarnation));
    }

    // For compatibility: a store that an earlier release set up has no note. If a namespace was
    // recorded under the server's current identity, the fleet has used this run.
    let names = server.likely_namespaces()?;
    for &name in &names {
        if server.read(name, None)?.current().is_some() {
            return Ok(false);
        }
    }
    Ok(!names.is_empty())
}

/// The warning for [`may_be_copy`].
pub(crate) fn warning(store: &dyn Records) -> Concern {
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
    Concern::new(fact, remedy)
}

/// See [`Server::record_visit`].
pub(crate) fn record_visit(server: &Connection, identity: &str) -> Result<bool, StoreError> {
    if is_visit_recorded(server) {
        return Ok(false);
    }

    let old = server.note(VISIT)?;
    let server_state = server_state(server)?;
    let visit = Visit { run: run_of(identity), restore: server_state.restore };

    let is_recorded = old.as_deref().and_then(Visit::parse).is_some_and(|old| old == visit);
    let has_server_changed = visit.run != run_of(&server_state.incarnation);
    if is_recorded || has_server_changed {
        return Ok(false);
    }

    // If the write is refused, another process has just recorded its visit.
    server.replace_note(VISIT, old.as_deref(), &visit.to_string())
}

/// See [`Server::presume_visit`].
pub(crate) fn presume_visit(server: &Connection, identity: &str) -> Result<(), StoreError> {
    if !is_visit_recorded(server) {
        let visit = Visit { run: run_of(identity), restore: None };
        // The write is refused if any visit is recorded already, which is as intended.
        server.replace_note(VISIT, None, &visit.to_string())?;
    }
    Ok(())
}
