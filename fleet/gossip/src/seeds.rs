//! The addresses to join, called *seeds*, and this member's own address.

use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs, UdpSocket};

pub(crate) fn is_loopback(address: SocketAddr) -> bool {
    address.ip().to_canonical().is_loopback()
}

pub(crate) fn invalid(message: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, message)
}

/// Checks that a seed has the form `HOST:PORT`. The host need not exist yet.
pub(crate) fn check(seed: &str) -> io::Result<()> {
    let is_host = |host: &str| !host.is_empty() && !host.contains([':', '/', '@', ' ']);
    let is_named = |(host, port): (_, &str)| is_host(host) && port.parse::<u16>().is_ok();
    if seed.parse::<SocketAddr>().is_ok() || seed.rsplit_once(':').is_some_and(is_named) {
        return Ok(());
    }
    Err(invalid("an address to join must be a host with a port, such as ids-1:7474".into()))
}

/// Looks up the seeds, and returns the addresses of the same IP version as `listen`. The call may
/// wait for a name server.
pub(crate) fn resolve(seeds: &[String], listen: SocketAddr) -> Vec<SocketAddr> {
    let found = seeds.iter().flat_map(|seed| seed.to_socket_addrs().unwrap_or_default());
    let mut found: Vec<_> = found.filter(|address| address.is_ipv4() == listen.is_ipv4()).collect();
    found.sort_unstable();
    found.dedup();
    found
}

/// The address at which the other members reach a socket that is bound to `local`.
pub(crate) fn own_address(local: SocketAddr, seeds: &[SocketAddr]) -> io::Result<SocketAddr> {
    if !local.ip().is_unspecified() {
        return Ok(local);
    }

    // Connecting a UDP socket sends nothing. It only makes the system choose a route.
    let source_for = |seed: &SocketAddr| {
        let socket = UdpSocket::bind((local.ip(), 0)).ok()?;
        socket.connect(seed).and_then(|()| socket.local_addr()).ok().map(|source| source.ip())
    };
    let source = seeds.iter().filter_map(source_for).min_by_key(IpAddr::is_loopback);
    source.map(|ip| SocketAddr::new(ip, local.port())).ok_or_else(|| {
        invalid(format!(
            "gossip listens on {local}, and this machine's address cannot be determined from the \
             addresses to join; set the address to advertise"
        ))
    })
}
