//! Connects to PostgreSQL as libpq would.

mod driver;
#[cfg(feature = "tls")]
mod files;
mod host;
mod passfile;
#[cfg(feature = "tls")]
mod tunnel;

use core::fmt;
use core::time::Duration;
use std::io::ErrorKind;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard};

use idgen_fork::IgnorePoison;
use sqlx::{Executor as _, PgConnection};

use crate::Fault;
use crate::address::Address;
use host::Host;

/// How long one of several hosts may take to accept a connection.
const NEXT_HOST_AFTER: Duration = Duration::from_secs(3);

/// Opens connections to the server of an address. It sends no startup option that PgBouncer
/// refuses, unless the address has one.
pub struct Connector {
    hosts: Vec<Host>,
    /// The index of the host to try first, modulo their number. No other memory depends on it.
    first: AtomicUsize,
    /// The address's `connect_timeout`. It applies to each host, until one has answered. From then on
    /// it is zero, because a running process must leave a failed host early.
    first_timeout: Mutex<Duration>,
}

impl Connector {
    /// Creates a connector, without connecting yet.
    ///
    /// # Errors
    /// If the address is invalid, or names an authority that cannot be read.
    pub fn new(address: &Address) -> Result<Self, Fault> {
        if address.target.servers.is_empty() {
            return Err("write :// after postgres".into());
        }
        let hosts = address.target.servers.iter().map(|server| Host::new(address, server));
        Ok(Self::of_hosts(hosts.collect::<Result<_, _>>()?, address.connect_timeout()))
    }

    const fn of_hosts(hosts: Vec<Host>, first_timeout: Duration) -> Self {
        Self { hosts, first: AtomicUsize::new(0), first_timeout: Mutex::new(first_timeout) }
    }

    fn first_timeout(&self) -> MutexGuard<'_, Duration> {
        self.first_timeout.lock().ignore_poison()
    }

    /// The `application_name` of the address or of its environment.
    #[must_use]
    pub fn application_name(&self) -> Option<&str> {
        self.hosts.first()?.application_name()
    }

    /// The `application_name` that idgen's own connections show, if the address leaves it open.
    #[doc(hidden)]
    #[must_use]
    pub fn default_name(&self) -> Option<&'static str> {
        if self.hosts.iter().any(Host::is_named) { None } else { Some("idgen") }
    }

    /// A connector for each host alone, with the host's name and port.
    #[doc(hidden)]
    #[must_use]
    pub fn into_each(self) -> Vec<(String, Self)> {
        let alone = |host| Self::of_hosts(vec![host], Duration::ZERO);
        self.hosts.into_iter().map(|host| (host.server(), alone(host))).collect()
    }

    /// Opens a connection. Of several hosts, it takes one that accepts writes.
    ///
    /// # Errors
    /// With the failure of the last host that it tried.
    pub async fn connect(&self) -> sqlx::Result<PgConnection> {
        self.open(None).await
    }

    /// Like [`connect`](Self::connect), but logs in with this `application_name`.
    ///
    /// # Errors
    /// With the failure of the last host that it tried.
    pub async fn connect_as(&self, application_name: &str) -> sqlx::Result<PgConnection> {
        self.open(Some(application_name)).await
    }

    async fn open(&self, name: Option<&str>) -> sqlx::Result<PgConnection> {
        if let [host] = &self.hosts[..] {
            return host.connect(name).await;
        }

        let limit = NEXT_HOST_AFTER.max(*self.first_timeout());
        let mut failure = sqlx::Error::Protocol("each host is read-only".into());
        for _ in &self.hosts {
            // Advance the index before connecting. If this host hangs and the caller cancels the
            // attempt, the next attempt then starts with another host.
            let index = self.first.fetch_add(1, Ordering::Relaxed);
            let host = &self.hosts[index % self.hosts.len()];
            match tokio::time::timeout(limit, connect_if_writable(host, name)).await {
                Ok(Ok(Some(connection))) => {
                    self.first.store(index, Ordering::Relaxed);
                    *self.first_timeout() = Duration::ZERO;
                    return Ok(connection);
                }
                Ok(Ok(None)) => {}
                Ok(Err(error)) => failure = error,
                Err(_) => failure = sqlx::Error::Io(ErrorKind::TimedOut.into()),
            }
        }
        Err(failure)
    }
}

impl fmt::Debug for Connector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connector").finish_non_exhaustive()
    }
}

/// The statement that gives a session the address's [search path](Address::search_path), or with
/// `is_local` only its transaction. It is empty if the address has none.
#[must_use]
pub fn set_search_path(address: &Address, is_local: bool) -> String {
    address.search_path().map_or_else(String::new, |path| {
        // In hexadecimal, no character can end the literal, whatever the server's settings are.
        let hex: String = path.bytes().map(|byte| format!("{byte:02x}")).collect();
        let path = format!("convert_from(decode('{hex}', 'hex'), 'UTF8')");
        format!("SELECT set_config('search_path', {path}, {is_local})")
    })
}

async fn connect_if_writable(
    host: &Host,
    name: Option<&str>,
) -> sqlx::Result<Option<PgConnection>> {
    let mut connection = host.connect(name).await?;
    // With a second statement, Pgpool-II sends the query to its primary.
    let is_writable =
        "SELECT 1 WHERE current_setting('transaction_read_only') = 'off'; SELECT 1 WHERE false";
    let rows = connection.fetch_all(is_writable).await?;
    Ok((!rows.is_empty()).then_some(connection))
}
