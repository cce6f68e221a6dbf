//! Checks the authority that the address of a SQL server names.

use crate::Fault;
use crate::address::Address;

const OPTIONS: [&str; 4] = ["sslrootcert", "ssl-root-cert", "ssl-ca", "sslca"];

/// The authority that the address names. A mode that requires TLS must verify it, as in libpq.
pub(crate) fn named(address: &Address) -> Option<String> {
    OPTIONS.iter().find_map(|option| address.option(option))
}

/// Fails if sqlx would ignore the authority, or would report its missing file as a fault of the
/// network. `verifies` is whether the address's mode checks certificates, and `mode` is one that does.
pub(crate) fn check(address: &Address, verifies: bool, mode: &str) -> Result<(), Fault> {
    for option in OPTIONS {
        let Some(path) = address.option(option) else { continue };
        if !verifies {
            return Err(format!("{option} would have no effect; add {mode}, or remove it").into());
        }
        // sqlx also takes the certificate itself in place of a path.
        if path != "system" && !path.starts_with("-----BEGIN") {
            std::fs::File::open(&path)
                .map_err(|error| format!("{option} is {path}, which cannot be read: {error}"))?;
        }
    }
    Ok(())
}
