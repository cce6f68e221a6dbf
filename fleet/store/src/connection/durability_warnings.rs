//! Warns of evidence against `durable=true` that is too weak to stop sequences.

use idgen_lease::StoreError;
use idgen_lease::remote::Server;

use super::{Connection, settings};
use crate::client::{DurabilityWarnings, StoreClient};
use crate::suspicion::{CLOSED, FACT, KEY, REMEDY};

/// The warning about unsafe settings. It asks for a manual recovery, because a server that restarts
/// with safe settings no longer shows that it may have lost writes.
const UNSAFE_SETTINGS: &str = "the address says durable=true, but the server's settings can lose writes, \
    so numbers can repeat after a crash; `idgen store check` names the settings; unless you correct \
    them in the running server, run `idgen store recover` after its next restart, before any process \
    connects";

fn read(server: &Connection) -> Result<DurabilityWarnings, StoreError> {
    server.query("inspect the server", StoreClient::durability_warnings)
}

/// The warnings for a starting process whose address has `durable=true`.
pub(crate) fn warnings(server: &Connection) -> Vec<String> {
    // A failed request must not keep the process from starting, so it yields no warnings.
    let Ok(durability_warnings) = read(server) else { return Vec::new() };

    let mut warnings = Vec::new();
    if durability_warnings.has_unsafe_settings && settings::deserve_warning(server) {
        warnings.push(UNSAFE_SETTINGS.into());
    }
    if durability_warnings.suspects_recovery {
        warnings.push(format!("{FACT}; {REMEDY} `idgen store recover`"));
    }
    warnings
}

/// Closes the [suspicion](crate::suspicion), because an operator has dealt with it.
pub(crate) fn close_suspicion(server: &Connection) -> Result<(), StoreError> {
    if read(server)?.suspects_recovery {
        // If nothing was written since the event, a later write would open the note again.
        server.prepare()?;
        // If the write is refused, another recovery has just closed the note.
        server.replace_note(KEY, server.note(KEY)?.as_deref(), CLOSED)?;

        // The client has cached the open note. Without a client, nothing is cached.
        if let Ok(client) = server.client() {
            client.clear_cache();
        }
    }
    Ok(())
}
