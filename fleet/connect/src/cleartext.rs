//! Keeps a build without TLS from falling back to plain text in silence.
//!
//! By default, a connection is encrypted if the server offers that. Without one of idgen's TLS
//! features, it has only the TLS that the app enables in our version of sqlx. An app that enables
//! it in another version would believe that its connections are encrypted.

use core::fmt;
use std::io;
use std::net::SocketAddr;

use crate::lookup;

/// Returns the addresses of a host, or none if it is a socket or on this machine's loopback.
pub(crate) async fn remote_addresses(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    if host.starts_with('/') {
        return Ok(Vec::new());
    }

    let mut addresses = lookup::find(host, port).await?.addresses;
    addresses.retain(|address| !address.ip().is_loopback());
    Ok(addresses)
}

/// Returns the error for a server that offers TLS. `option` turns TLS off in its address.
pub(crate) fn refusal(cause: &dyn fmt::Display, option: &str) -> sqlx::Error {
    let why = format!(
        "the server offers TLS, but the connection would not be encrypted ({cause}); enable idgen's \
         feature store-tls-aws-lc-rs or store-tls-ring (in idgen-migrate, tls-aws-lc-rs or tls-ring); \
         only if the network is trusted, add {option} to the address instead"
    );
    sqlx::Error::Configuration(why.into())
}
