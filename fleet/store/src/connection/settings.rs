//! Notices a server that has come back with settings that can lose writes.
//!
//! A setting that was changed only in the running server is gone after a restart, and `durable=true`
//! is then wrong. So the store keeps a note of the last run of the server whose settings were safe.
//! Unsafe settings in that same run have lost nothing yet. Without the note, the operator has
//! accepted them from the start.

use idgen_lease::StoreError;
use idgen_lease::remote::Server;
use idgen_range::{Entry, moving};

use super::Connection;
use crate::client::Client;
use crate::visit::run_of;

/// The key of the note. Its text is `1.RUN`, where 1 is the format.
const SAFE_RUN: &str = "safe-run";

fn text(identity: &str) -> String {
    format!("1.{}", run_of(identity))
}

fn are_safe(server: &Connection) -> Result<Option<bool>, StoreError> {
    server.query("read the server's settings", Client::has_safe_settings)
}

/// Sets [`Entry::is_unsafe`] in entries that one request has read. Asks the server only if that
/// can change a verdict.
pub(crate) fn mark_unsafe(server: &Connection, entries: &mut [Entry]) -> Result<(), StoreError> {
    let Some(outdated) = entries.iter().find(|entry| moving::is_outdated(entry)) else {
        return Ok(());
    };

    let this_run = text(&outdated.incarnation);
    let was_earlier_run_safe = server.note(SAFE_RUN)?.is_some_and(|note| note != this_run);
    if was_earlier_run_safe && are_safe(server)? == Some(false) {
        for entry in entries {
            entry.is_unsafe = true;
        }
    }
    Ok(())
}

/// Notes this run if its settings are safe. Returns whether only an earlier run's were.
pub(crate) fn review(server: &Connection, identity: &str) -> Result<bool, StoreError> {
    let old = server.note(SAFE_RUN)?;
    let new = text(identity);
    if old.as_ref() == Some(&new) {
        return Ok(false);
    }

    match are_safe(server)? {
        // If the write is refused, another process has just noted the run.
        Some(true) => server.replace_note(SAFE_RUN, old.as_deref(), &new).map(|_| false),
        Some(false) => Ok(old.is_some()),
        None => Ok(false),
    }
}

/// Whether a starting process should hear of settings that are unsafe now. If the store has never
/// had safe ones, only the first process in a run of the server does.
pub(super) fn deserve_warning(server: &Connection) -> bool {
    // Warnings must not fail a start, so an error counts as "no".
    let is_first_process = server.client().is_ok_and(|client| !client.is_visit_recorded());
    is_first_process || matches!(server.note(SAFE_RUN), Ok(Some(_)))
}
