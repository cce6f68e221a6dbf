//! What lies between idgen and its store: proxies, host names, certificates, disks, distance, and
//! the app's own use of the database. Each test starts its own servers.

mod busy_addresses;
mod copies;
mod disks;
mod names;
mod neighbours;
mod proxies;
mod reserves;
mod rotation;
mod split_reads;
mod zookeeper_versions;

use crate::fleet_changes::machine::Replica;

/// The same address on another port of 127.0.0.1.
fn with_port_of(address: &str, other: &str) -> String {
    let port = |url: &str| {
        let rest = url.split_once("127.0.0.1:").unwrap().1;
        format!("127.0.0.1:{}", rest.split(['/', '?']).next().unwrap())
    };
    address.replace(&port(address), &port(other))
}

/// Whether a server has taken a node id of the reserve, and has its long window.
fn has_reserve(server: &Replica) -> bool {
    let metrics = server.page("/metrics").unwrap_or_default();
    let mut gauges = metrics.lines().filter(|line| line.starts_with("idgen_reserve_remaining"));
    gauges.any(|line| line.rsplit(' ').next().unwrap().parse::<f64>().unwrap() > 0.0)
}
