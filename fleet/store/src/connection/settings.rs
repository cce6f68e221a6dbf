//! Detects a server that has restarted with settings that can lose writes.
//!
//! Suppose that an operator enables safe settings at run time only, and adds `durable=true` to the
//! address. A restart reverts the settings, and `durable=true` is then wrong. To detect that, the
//! store records the last *run* of the server (see `crate::visit`) whose settings were safe.
//!
//! If the settings are unsafe now, there are three cases:
//!
//! - The record names an earlier run: writes may have been lost, so sequences stop.
//! - It names the current run: nothing has been lost yet.
//! - There is no record: the settings were never safe, and the operator has accepted that.

use idgen_lease::StoreError;
use idgen_lease::remote::Server;
use idgen_range::{Entry, moving};

use super::Connection;
use crate::visit::run_of;

/// The key of the note. Its text is `1.RUN`, where 1 is the format.
const SAFE_RUN: &str = "safe-run";

fn text(identity: &str) -> String {
    format!("1.{}", run_of(identity))
}

fn are_safe(server: &Connection, identity: &str) -> Result<Option<bool>, StoreError> {
    server.query("read the server's settings", |client| client.has_safe_settings(identity.into()))
}

/// Sets [`Entry::is_unsafe`] in entries that one request has read. Asks the server only if that
/// can change a verdict.
pub(crate) fn mark_unsafe(server: &Connection, entries: &mut [Entry]) -> Result<(), StoreError> {
    let Some(outdated) = entries.iter().find(|entry| moving::is_outdated(entry)) else {
        return Ok(());
    };

    let this_run = text(&outdated.incarnation);
    let was_earlier_run_safe = server.note(SAFE_RUN)?.is_some_and(|note| note != this_run);
    if was_earlier_run_safe && are_safe(server, &outdated.incarnation)? == Some(false) {
        for entry in entries {
            entry.is_unsafe = true;
        }
    }
    Ok(())
}

/// Records the server's current run if its settings are safe. Returns `true` if they are unsafe
/// now, but were safe in an earlier run.
pub(crate) fn review(server: &Connection, identity: &str) -> Result<bool, StoreError> {
    let old = server.note(SAFE_RUN)?;
    let new = text(identity);
    if old.as_ref() == Some(&new) {
        return Ok(false);
    }

    match are_safe(server, identity)? {
        // If the write is refused, another process has just noted the run.
        Some(true) => server.replace_note(SAFE_RUN, old.as_deref(), &new).map(|_| false),
        Some(false) => Ok(old.is_some()),
        None => Ok(false),
    }
}

/// Returns whether a starting process should warn about settings that are unsafe now. If they have
/// never been safe, only the first process in each run of the server warns.
pub(super) fn deserve_warning(server: &Connection) -> bool {
    // A failed request must not keep the process from starting, so it counts as "no".
    let is_first_process = server.client().is_ok_and(|client| !client.is_visit_recorded());
    is_first_process || matches!(server.note(SAFE_RUN), Ok(Some(_)))
}
