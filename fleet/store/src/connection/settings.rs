//! Detects that a server may have lost writes despite `durable=true`, because of its settings.
//!
//! That is so after a restart or a failover, if the settings can lose writes now or could before. The
//! server forgets its earlier settings, so the store records the last *run* (see `crate::visit`) in
//! which a process found unsafe ones. If an operator corrects them within that run, nothing was lost.

use core::time::Duration;

use idgen_core::clock::{Clock, SystemClock};
use idgen_fork::IgnorePoison;
use idgen_lease::StoreError;
use idgen_lease::remote::Server;
use idgen_range::{Entry, moving};

use super::Connection;
use crate::visit::run_of;

/// The key of the note. Its text is `1.RUN`, where 1 is the format, or else [`NO_RUN`].
const UNSAFE_RUN: &str = "unsafe-run";
const NO_RUN: &str = "1.none";

const REFUSAL: &str = "the address says durable=true, but the server has settings that can lose \
    writes; correct those that `idgen store check` names, or remove durable=true";

/// How long a process relies on having found safe settings.
const TRUSTED_FOR: Duration = Duration::from_secs(1);

fn text(identity: &str) -> String {
    format!("1.{}", run_of(identity))
}

/// Returns `false` also if the server hides its settings.
fn are_unsafe(server: &Connection, identity: &str) -> Result<bool, StoreError> {
    let are_safe = server
        .query("read the server's settings", |client| client.has_safe_settings(identity.into()))?;
    Ok(are_safe == Some(false))
}

/// Whether the note names another run than that of this identity.
fn names_earlier_run(note: Option<&str>, identity: &str) -> bool {
    note.is_some_and(|note| note != NO_RUN && note != text(identity))
}

/// Sets [`Entry::is_unsafe`] in entries that one request has read. Asks the server only if that
/// can change a verdict.
pub(crate) fn mark_unsafe(server: &Connection, entries: &mut [Entry]) -> Result<(), StoreError> {
    let Some(outdated) = entries.iter().find(|entry| moving::is_outdated(entry)) else {
        return Ok(());
    };

    let identity = &outdated.incarnation;
    let note = server.note(UNSAFE_RUN)?;
    if names_earlier_run(note.as_deref(), identity) || are_unsafe(server, identity)? {
        for entry in entries {
            entry.is_unsafe = true;
        }
    }
    Ok(())
}

/// Brings the note up to date. If it is about to lose evidence against sequences from an earlier run,
/// first calls `stop_sequences`.
pub(crate) fn review(
    server: &Connection,
    identity: &str,
    stop_sequences: impl FnOnce() -> Result<(), StoreError>,
) -> Result<(), StoreError> {
    let old = server.note(UNSAFE_RUN)?;
    let is_unsafe = are_unsafe(server, identity)?;
    let new = if is_unsafe { text(identity) } else { NO_RUN.into() };
    if old.as_deref().unwrap_or(NO_RUN) == new {
        return Ok(());
    }

    if is_unsafe || names_earlier_run(old.as_deref(), identity) {
        stop_sequences()?;
    }
    // If the write is refused, another process has just done the same.
    server.replace_note(UNSAFE_RUN, old.as_deref(), &new).map(drop)
}

/// Refuses a write to a sequence while the settings are unsafe. A crash could lose that write and
/// the note together, and bring back the safe settings of the server's configuration file.
pub(crate) fn require_safe(server: &Connection) -> Result<(), StoreError> {
    let found_safe = || server.shared().found_safe.lock().ignore_poison();
    let now = SystemClock.monotonic();
    if found_safe().is_some_and(|found| now < found + TRUSTED_FOR) {
        return Ok(());
    }

    if are_unsafe(server, "")? {
        return Err(server.failed("write a sequence", REFUSAL.into()));
    }
    *found_safe() = Some(now);
    Ok(())
}
