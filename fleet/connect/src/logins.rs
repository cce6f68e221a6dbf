//! Advice for logins that MariaDB's own client can make, but sqlx cannot.

use crate::address::Address;
use crate::kind::Kind;

/// Returns the way out, if this is the text of such a failure. sqlx has no error kinds for them.
#[must_use]
pub fn mariadb_advice(address: &Address, failure: &str) -> Option<&'static str> {
    if address.kind() != Some(Kind::MySql) {
        return None;
    }

    if failure.contains("unknown authentication plugin") {
        Some(
            "idgen supports neither ed25519 nor parsec, so give it an account with \
             mysql_native_password or caching_sha2_password",
        )
    } else if failure.contains("UnknownIssuer") {
        // From 11.4 on, a server without a certificate makes one up, and keeps it only in memory.
        Some(
            "if a private certificate authority signed the server's certificate, add ssl-ca=FILE; \
             MariaDB's automatic certificate has none, so set ssl_cert on the server, or encrypt \
             without a check with ssl-mode=REQUIRED",
        )
    } else {
        None
    }
}
