//! Resolves the address of a SQL server to its *target*: the server, the database and the user.
//!
//! libpq and earlier releases of idgen parse some addresses differently, such as those with a `#`.
//! If an upgrade changed a store's target, the old and new processes of a fleet would use two
//! stores, and generate duplicate ids. So such an address has *two meanings*, and is refused.
//!
//! Invariant: an accepted store's target is that of libpq and that of every earlier release, as far
//! as those can read the address.

mod libpq;
mod sqlx_rules;

use std::net::IpAddr;

use idgen_core::environment::Environment;

use crate::kind::Kind;
use crate::settings::Settings;
use libpq::Escapes;

/// The values with which a driver connects. `None` leaves a value to the driver.
#[derive(Clone, Default)]
#[cfg_attr(not(all(feature = "postgres", feature = "mysql")), allow(dead_code))]
pub(crate) struct Target {
    pub(crate) servers: Vec<Destination>,
    /// The socket of MariaDB or MySQL. On PostgreSQL, the host names the socket's folder.
    pub(crate) socket: Option<String>,
    pub(crate) database: Option<String>,
    pub(crate) user: Option<String>,
    /// The candidate passwords, one for each way to parse the address, in the order to try them.
    pub(crate) passwords: Vec<String>,
    /// The options that hold the server's arguments, as they stand in a URL.
    pub(crate) arguments: Vec<String>,
}

/// One of the servers of an address.
#[derive(Clone, Default)]
pub(crate) struct Destination {
    /// The name that the certificate must have.
    pub(crate) host: Option<String>,
    /// The IP address from `hostaddr`, which replaces the DNS lookup of `host`.
    pub(crate) address: Option<IpAddr>,
    pub(crate) port: u16,
}

impl Destination {
    /// The host, the IP address or the socket's folder to connect to.
    pub(crate) fn route(&self) -> Option<String> {
        self.address.map(|address| address.to_string()).or_else(|| self.host.clone())
    }
}

/// What a target is read from.
pub(crate) struct Reader<'a> {
    pub(crate) kind: Kind,
    /// The URL with the client library's options.
    pub(crate) url: &'a str,
    pub(crate) settings: &'a Settings,
    pub(crate) environment: &'a Environment,
}

impl Reader<'_> {
    /// Returns the target. For a store, it is that of the earlier releases if they could connect.
    pub(crate) fn target(&self, is_store: bool) -> Result<Target, String> {
        let mut target = match (self.kind, sqlx_rules::target(self)) {
            (Kind::MySql, released) => {
                released.ok_or("the address needs one valid host, as in USER:PASSWORD@HOST:PORT")?
            }
            (_, Some(released)) if is_store => released,
            _ => libpq::target(self, Escapes::Url)?,
        };

        // A password can have two readings too, but trying both does no harm.
        if let Ok(theirs) = libpq::target(self, Escapes::Libpq) {
            target.passwords.extend(theirs.passwords);
            target.passwords.dedup();
        }
        Ok(target)
    }

    /// Names the part of the target that the server's own client would read differently.
    pub(crate) fn ambiguous_part(&self, target: &Target) -> Option<&'static str> {
        target.difference(&libpq::target(self, Escapes::Libpq).ok()?)
    }

    /// Returns where 0.2.0 connected instead of a store's target, if it did. Its sqlx preferred the
    /// process's `PGHOSTADDR` to everything but a socket.
    pub(crate) fn redirected(&self, target: &Target) -> Option<Target> {
        let address = std::env::var("PGHOSTADDR").ok()?.parse().ok()?;
        let mut redirected = target.clone();
        for server in &mut redirected.servers {
            if !server.route().is_some_and(|route| route.starts_with('/')) {
                server.address = Some(address);
            }
        }
        (self.kind == Kind::Postgres && target.difference(&redirected).is_some())
            .then_some(redirected)
    }

    const fn default_port(&self) -> u16 {
        if matches!(self.kind, Kind::MySql) { 3_306 } else { 5_432 }
    }
}

impl Target {
    /// Names the first part in which two targets differ.
    fn difference(&self, other: &Self) -> Option<&'static str> {
        let routes = |target: &Self| {
            let route = |server: &Destination| {
                let route = server.route().unwrap_or_else(|| "localhost".into());
                // An IPv6 address has several spellings.
                (route.parse::<IpAddr>().map_err(|_| route), server.port)
            };
            // A socket replaces the servers.
            let servers = if target.socket.is_none() { &target.servers[..] } else { &[] };
            (servers.iter().map(route).collect::<Vec<_>>(), target.socket.clone())
        };

        let parts = [
            ("server", routes(self) != routes(other)),
            ("user", self.user != other.user),
            ("database", self.database != other.database),
        ];
        parts.into_iter().find_map(|(part, differs)| differs.then_some(part))
    }
}
