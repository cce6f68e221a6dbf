//! Looks up host names, and connects to the first of their addresses that answers.
//!
//! With one dead name server, a lookup takes 5 s, which is longer than a request waits. So a lookup
//! outlives its caller, and a later attempt to connect gets its answer.
//!
//! **Invariant:** a process has at most one lookup of each name under way. A new attempt looks the
//! name up again, unless a slow lookup has just ended.

use core::time::Duration;
use std::collections::HashMap;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::sync::{Arc, Mutex, MutexGuard};

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use idgen_core::clock::{Clock, SystemClock};
use idgen_fork::{IgnorePoison, PerProcess};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::address::Address;

/// A lookup is slow if it takes this long. Its caller may then have no time left to connect.
const SLOW: Duration = Duration::from_millis(500);

/// How long the answer of a slow lookup waits for the next attempt.
const KEPT_FOR: Duration = Duration::from_secs(30);

/// How much longer it is kept from that attempt on, whose request may be about to time out.
const KEPT_AFTER_CLAIM: Duration = Duration::from_secs(3);

/// How long an address may stay silent before the next one is tried too, as in RFC 8305.
const NEXT_ADDRESS_AFTER: Duration = Duration::from_millis(250);

/// The latest lookup of each name.
static LOOKUPS: PerProcess<Mutex<HashMap<String, Lookup>>> = PerProcess::new();

/// The addresses of a name.
#[derive(Clone, Debug)]
pub struct Found {
    /// In the resolver's order.
    pub addresses: Vec<SocketAddr>,
    /// Whether a second lookup would cost much time.
    pub was_slow: bool,
}

#[derive(Clone)]
struct Lookup {
    /// By the monotonic clock.
    begun: Duration,
    /// When an attempt first found the answer waiting.
    claimed: Option<Duration>,
    answer: watch::Receiver<Option<Answer>>,
}

#[derive(Clone)]
struct Answer {
    addresses: Result<Vec<SocketAddr>, Arc<io::Error>>,
    /// By the monotonic clock.
    arrived: Duration,
}

/// Returns the addresses of a host, each with this port.
///
/// # Errors
/// With the resolver's error.
pub async fn find(host: &str, port: u16) -> io::Result<Found> {
    if let Some(address) = as_ip_address(host) {
        return Ok(Found { addresses: vec![(address, port).into()], was_slow: false });
    }

    let mut lookup = join_or_begin(host);
    let answer = lookup.wait().await.ok_or_else(|| io::Error::other("the lookup was cancelled"))?;
    let mut addresses = answer.addresses.map_err(|error| io::Error::new(error.kind(), error))?;
    addresses.iter_mut().for_each(|address| address.set_port(port));
    Ok(Found { addresses, was_slow: lookup.is_slow() })
}

/// Connects to the first address that accepts. A silent address delays the next one only briefly.
///
/// # Errors
/// With the last failure, if every address has failed.
pub async fn connect_to_first(addresses: &[SocketAddr]) -> io::Result<TcpStream> {
    let mut untried = addresses.iter().copied();
    let mut attempts = FuturesUnordered::new();
    let mut failure = io::Error::new(ErrorKind::InvalidInput, "the host name has no address");

    loop {
        attempts.extend(untried.next().map(TcpStream::connect));
        match timeout(NEXT_ADDRESS_AFTER, attempts.next()).await {
            Ok(Some(Ok(stream))) => {
                stream.set_nodelay(true)?;
                return Ok(stream);
            }
            Ok(Some(Err(error))) => failure = error,
            Ok(None) => return Err(failure),
            Err(_still_silent) => {}
        }
    }
}

/// Connects to the first address that accepts, and runs `log_in` there. If that stays unanswered for
/// `patience`, or fails and `is_final` denies the error, tries the other addresses too. A frozen server
/// or a proxy without a backend accepts connections as well.
///
/// # Errors
/// With a final error, or with the first one if every address has failed.
pub async fn log_in_to_first<T, E: From<io::Error>, F: Future<Output = Result<T, E>>>(
    addresses: &[SocketAddr],
    patience: Duration,
    is_final: fn(&E) -> bool,
    log_in: impl Fn(TcpStream) -> F,
) -> Result<T, E> {
    let untried = Mutex::new(addresses.to_vec());
    let untried = || untried.lock().ignore_poison();
    let attempt = || async {
        let candidates = untried().clone();
        let stream = connect_to_first(&candidates).await.inspect_err(|_| untried().clear())?;
        let chosen = stream.peer_addr()?;
        untried().retain(|&address| address != chosen);
        log_in(stream).await
    };

    let mut attempts = FuturesUnordered::new();
    let mut first_failure = None;
    for begun in 0.. {
        if begun == 0 || (begun < addresses.len() && !untried().is_empty()) {
            attempts.push(attempt());
        }
        match timeout(patience, attempts.next()).await {
            Ok(Some(Err(error))) if !is_final(&error) => _ = first_failure.get_or_insert(error),
            Ok(Some(done)) => return done,
            Ok(None) => break,
            Err(_still_silent) => {}
        }
    }
    Err(first_failure.unwrap_or_else(|| io::Error::from(ErrorKind::TimedOut).into()))
}

/// If a slow lookup of one of the address's hosts is under way, returns that host.
#[must_use]
pub fn slow_host(address: &Address) -> Option<String> {
    let is_named = |host: &str| {
        let mut servers = address.target.servers.iter();
        address.parts().hosts.to_ascii_lowercase().contains(&host.to_ascii_lowercase())
            || servers.any(|server| server.host.as_deref() == Some(host))
    };
    let lookups = lookups();
    let mut slow = lookups.iter().filter(|(_, lookup)| lookup.is_pending() && lookup.is_slow());
    slow.find(|(host, _)| is_named(host)).map(|(host, _)| host.clone())
}

/// Waits for a slow lookup of this host. Returns whether the next attempt gets its answer.
pub async fn wait_if_slow(host: &str) -> bool {
    let slow = lookups().get(host).filter(|lookup| lookup.is_slow()).cloned();
    let Some(mut lookup) = slow else { return false };
    lookup.wait().await;
    lookup.has_kept_answer()
}

/// Parses an IP address, with or without the brackets of a URL.
pub(crate) fn as_ip_address(host: &str) -> Option<IpAddr> {
    host.trim_matches(['[', ']']).parse().ok()
}

fn lookups() -> MutexGuard<'static, HashMap<String, Lookup>> {
    LOOKUPS.here().lock().ignore_poison()
}

/// Returns the lookup that a new attempt to connect should use.
fn join_or_begin(host: &str) -> Lookup {
    let mut lookups = lookups();
    let lookup = match lookups.remove(host) {
        Some(lookup) if lookup.is_pending() => lookup,
        Some(lookup) if lookup.has_kept_answer() => {
            Lookup { claimed: lookup.claimed.or(Some(SystemClock.monotonic())), ..lookup }
        }
        _ => Lookup::begin(host.to_owned()),
    };
    lookups.insert(host.into(), lookup.clone());
    lookup
}

impl Lookup {
    fn begin(host: String) -> Self {
        let begun = SystemClock.monotonic();
        let (sender, answer) = watch::channel(None);
        tokio::task::spawn_blocking(move || {
            let addresses = (host.as_str(), 0).to_socket_addrs();
            let addresses = addresses.map(Iterator::collect).map_err(Arc::new);
            sender.send_replace(Some(Answer { addresses, arrived: SystemClock.monotonic() }));
        });
        Self { begun, claimed: None, answer }
    }

    /// Returns `None` if the runtime that began the lookup has ended without running it.
    async fn wait(&mut self) -> Option<Answer> {
        self.answer.wait_for(Option::is_some).await.ok()?.clone()
    }

    fn arrived(&self) -> Option<Duration> {
        self.answer.borrow().as_ref().map(|answer| answer.arrived)
    }

    fn is_pending(&self) -> bool {
        let has_sender = self.answer.has_changed().is_ok();
        has_sender && self.arrived().is_none()
    }

    fn is_slow(&self) -> bool {
        self.arrived().unwrap_or_else(|| SystemClock.monotonic()) >= self.begun + SLOW
    }

    fn has_kept_answer(&self) -> bool {
        let Some(arrived) = self.arrived() else { return false };
        let expires = self.claimed.map_or(arrived + KEPT_FOR, |claimed| claimed + KEPT_AFTER_CLAIM);
        self.is_slow() && SystemClock.monotonic() < expires
    }
}
