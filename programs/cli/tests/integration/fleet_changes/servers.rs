//! The servers that `scripts/test` has started.

use std::env;
use std::sync::atomic::{AtomicU32, Ordering};

/// The address of a fleet of its own on the shared server that this variable names.
pub(crate) fn shared(variable: &str) -> String {
    static FLEETS: AtomicU32 = AtomicU32::new(0);
    let server = env::var(variable).unwrap_or_else(|_| panic!("{variable}: scripts/test stores"));
    format!(
        "{server}?idgen=changes{}x{}",
        std::process::id(),
        FLEETS.fetch_add(1, Ordering::Relaxed)
    )
}

/// A fleet of its own on each kind of shared server.
pub(crate) fn every_shared() -> [String; 5] {
    ["POSTGRES", "MYSQL", "REDIS", "ETCD", "ZOOKEEPER"]
        .map(|it| shared(&format!("IDGEN_TEST_{it}")))
}
