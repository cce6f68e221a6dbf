//! Distinguishes the fleet's own store from a copy of it.
//!
//! A restored dump can be recognised. But a copy of the server's files looks like a crash, and so
//! does a promoted standby. For those, the fleet's processes keep a [visit](crate::visit) note with the
//! server's current *run*. `idgen_lease::remote::Client::admit_place` decides by it.

use idgen_lease::StoreError;
use idgen_lease::remote::Server;
use idgen_range::Entry;

use super::Connection;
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

/// Whether this [restore](Entry::restore) was a recovery from the server's log, and not a dump.
pub(crate) const fn is_from_log(restore: u64) -> bool {
    restore.cast_signed() <= 0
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

    // The fleet's own standby can be promoted from an archive, so that does not prove a copy.
    if is_from_log(restore) {
        return Ok(false);
    }

    // A visit after the restore shows that the backup was restored into the fleet's own store.
    let note = server.note(VISIT)?;
    let visit = note.as_deref().and_then(Visit::parse);
    let was_visited_since = visit.is_some_and(|visit| visit.restore == Some(restore));
    Ok(!was_visited_since)
}

/// See [`Server::is_run_visited`].
pub(crate) fn is_run_visited(server: &Connection) -> Result<bool, StoreError> {
    if is_visit_recorded(server) {
        return Ok(true);
    }

    let server_state = server_state(server)?;
    let note = server.note(VISIT)?;
    let visit = note.as_deref().and_then(Visit::parse);
    let is_visited = visit.is_some_and(|visit| visit.run == run_of(&server_state.incarnation));

    // A replica looks like another run, and the advice for a copy would harm its primary.
    if !is_visited {
        server.query("read sequences", StoreClient::refuse_split_reads)?;
    }
    Ok(is_visited)
}

/// See [`Server::record_visit`].
pub(crate) fn record_visit(server: &Connection, identity: &str) -> Result<(), StoreError> {
    if is_visit_recorded(server) {
        return Ok(());
    }

    let old = server.note(VISIT)?;
    let server_state = server_state(server)?;
    let visit = Visit { run: run_of(identity), restore: server_state.restore };

    let is_recorded = old.as_deref().and_then(Visit::parse).is_some_and(|old| old == visit);
    let has_server_changed = visit.run != run_of(&server_state.incarnation);
    if !is_recorded && !has_server_changed {
        // If the write is refused, another process has just recorded its visit.
        server.replace_note(VISIT, old.as_deref(), &visit.to_string())?;
    }
    Ok(())
}
