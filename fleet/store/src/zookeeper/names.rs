//! Looks up the host names of an address for the client library.
//!
//! That library gives each host 2 s, including the lookup, and tries only the first address of a
//! name if that drops packets or has no quorum. So where it would fail, it gets an IP address in place of the name.

use core::time::Duration;
use std::io;
use std::net::SocketAddr;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use idgen_connect::lookup::{self, Found};
use idgen_connect::with_port;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

/// The longest status that is read, in bytes.
const LONGEST_STATUS: u64 = 4_096;

/// How long an address may leave its status unanswered before the next one is asked too.
const STATUS_PATIENCE: Duration = Duration::from_secs(1);

/// Once one host is known, how long to wait for a further one.
const NEXT_WITHIN: Duration = Duration::from_millis(250);

/// `list` has commas between the hosts, and so has the result.
pub(super) async fn resolved(list: &str) -> String {
    let mut hosts: Vec<_> = list.split(',').map(String::from).collect();
    let mut lookups = FuturesUnordered::new();
    for (index, host) in list.split(',').enumerate() {
        lookups.push(async move { (index, replacement(host).await) });
    }

    let mut limit = Duration::MAX;
    while let Ok(Some((index, found))) = timeout(limit, lookups.next()).await {
        // The library reports a host that has no address, or that refuses connections.
        if let Some(host) = found {
            hosts[index] = host;
            limit = NEXT_WITHIN;
        }
    }
    hosts.join(",")
}

/// Returns the host itself if the library can reach it, and otherwise its address that answers.
async fn replacement(host: &str) -> Option<String> {
    let host_and_port = with_port(host, 2_181);
    let (name, port) = host_and_port.rsplit_once(':')?;
    let Found { addresses, was_slow } = lookup::find(name, port.parse().ok()?).await.ok()?;

    // The library would shuffle several addresses, and wait for each dead one.
    let live = match addresses[..] {
        [only] => only,
        _ => lookup::log_in_to_first(&addresses, STATUS_PATIENCE, |_| false, if_serving)
            .await
            .ok()?,
    };

    // A name is better, because the library looks it up again when it reconnects.
    let is_name_enough = live == addresses[0] && !was_slow;
    Some(if is_name_enough { host.into() } else { live.to_string() })
}

/// Returns the server's address, unless it says that it serves no clients.
async fn if_serving(server: TcpStream) -> io::Result<SocketAddr> {
    let address = server.peer_addr()?;
    if status(server).await?.contains("not currently serving") {
        return Err(io::Error::other("the server has no quorum"));
    }
    Ok(address)
}

/// Sends `srvr`, the one command of four letters that every server allows.
pub(super) async fn status(mut server: TcpStream) -> io::Result<String> {
    server.write_all(b"srvr").await?;
    let mut status = String::new();
    server.take(LONGEST_STATUS).read_to_string(&mut status).await?;
    Ok(status)
}
