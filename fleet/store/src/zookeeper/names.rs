//! Looks up the host names of an address for the client library.
//!
//! That library gives each host 2 s, including the lookup, and tries only the first address of a
//! name if that drops packets. So where it would fail, it gets IP addresses in place of the name.

use core::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use idgen_connect::lookup::{self, Found};
use idgen_connect::with_port;
use tokio::time::timeout;

/// Once one host is known, how long to wait for the lookup of a further one.
const NEXT_WITHIN: Duration = Duration::from_millis(250);

/// `list` has commas between the hosts, and so has the result.
pub(super) async fn resolved(list: &str) -> String {
    let mut hosts: Vec<_> = list.split(',').map(String::from).collect();
    let mut lookups = FuturesUnordered::new();
    for (index, host) in list.split(',').enumerate() {
        lookups.push(async move { (index, find(host).await) });
    }

    let mut limit = Duration::MAX;
    while let Ok(Some((index, found))) = timeout(limit, lookups.next()).await {
        // The library reports a host that has no address.
        let Some(Found { addresses, was_slow }) = found else { continue };
        limit = NEXT_WITHIN;

        // A name is better otherwise, because the library looks it up again when it reconnects.
        if addresses.len() > 1 || was_slow {
            hosts[index] = Vec::from_iter(addresses.iter().map(ToString::to_string)).join(",");
        }
    }
    hosts.join(",")
}

async fn find(host: &str) -> Option<Found> {
    let host = with_port(host, 2_181);
    let (name, port) = host.rsplit_once(':')?;
    lookup::find(name, port.parse().ok()?).await.ok()
}
