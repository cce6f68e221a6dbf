//! Resolves the address of a SQL server to its *target*: the server, the database and the user.
//!
//! libpq and earlier releases of idgen parse some addresses differently, such as those with a `#`.
//! If an upgrade changed a store's target, the old and new processes of a fleet would use two
//! stores, and generate duplicate ids.
//!
//! Invariant: if an earlier release could connect with a store's address, the target is unchanged.

mod libpq;
mod sqlx_rules;

use std::net::IpAddr;

use idgen_core::environment::Environment;

use crate::kind::Kind;
use crate::settings::{Origin, Settings};
use crate::table::Effect;
use crate::warning::Warning;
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
    /// Returns the target, and a warning if the server's own client or an earlier release of idgen
    /// would connect to a different one.
    pub(crate) fn target(&self, is_store: bool) -> Result<(Target, Option<Warning>), String> {
        // Use the target of earlier releases if they could connect, and otherwise libpq's. An app's
        // PostgreSQL address prefers libpq's. MySQL has no fallback.
        let released = sqlx_rules::target(self);
        let mut target = match (&released, libpq::target(self, Escapes::Url)) {
            (None, _) if self.kind == Kind::MySql => {
                return Err(
                    "the address needs one valid host, as in USER:PASSWORD@HOST:PORT".into()
                );
            }
            // A migration must find the app's data, so it follows libpq wherever the text is clear.
            (_, Ok(target)) if !is_store && self.kind == Kind::Postgres => target,
            (Some(released), _) => released.clone(),
            (None, target) => target?,
        };

        // Compare with what libpq itself would do. It takes `#` and `+` literally.
        let Ok(theirs) = libpq::target(self, Escapes::Libpq) else { return Ok((target, None)) };
        if let Some(part) = target.difference(&theirs) {
            let fact = format!(
                "other clients read another {part} from this address and its variables, but idgen \
                 keeps the {part} that its earlier releases used"
            );
            let advice = "name that one in the address, and write # as %23 and + as %2B";
            return Ok((target, Some(Warning::new(fact, advice))));
        }

        // Only now is it certain that libpq's password is meant for this server and this user.
        target.passwords.extend(theirs.passwords);
        target.passwords.dedup();

        // Warn if earlier releases used another target, unless the address names a service, which
        // they did not support.
        let names_service =
            self.settings.with(Effect::Service).any(|setting| setting.origin == Origin::Address);
        let moved = match released {
            Some(released) if !names_service => target.difference(&released),
            _ => None,
        };
        let warning = moved.map(|part| {
            let fact = format!(
                "earlier releases of idgen read another {part} from this address and its variables, \
                 but this one reads the same as psql"
            );
            Warning::new(fact, format!("name the {part} in the address, before any #"))
        });
        Ok((target, warning))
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
                (server.route().unwrap_or_else(|| "localhost".into()), server.port)
            };
            // A socket replaces the servers.
            let servers = if target.socket.is_none() { &target.servers[..] } else { &[] };
            (servers.iter().map(route).collect::<Vec<_>>(), target.socket.clone())
        };

        let parts = [
            ("server", routes(self) != routes(other)),
            ("user", self.user != other.user),
            ("database", self.database != other.database),
            ("value of `options`", self.arguments != other.arguments),
        ];
        parts.into_iter().find_map(|(part, differs)| differs.then_some(part))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Address;

    /// The route and the database, and whether the address has a warning.
    fn led(address: Result<Address, String>) -> (String, bool) {
        let address = address.unwrap();
        let Target { servers, database, .. } = &address.target;
        let place = format!("{}/{}", servers[0].route().unwrap(), database.as_ref().unwrap());
        (place, !address.warnings().is_empty())
    }

    #[test]
    fn a_store_keeps_its_released_target_and_a_migration_follows_libpq() {
        let variables = [("PGHOST".to_owned(), "db".to_owned())];
        for (text, of_store, of_app) in [
            ("postgres://db/a?dbname=b", ("db/b", false), ("db/b", false)),
            ("postgres://db/a?application_name=#&dbname=b", ("db/a", true), ("db/b", true)),
            ("postgres://db/a#1", ("db/a", true), ("db/a", true)),
            ("postgres://db/?dbname=a+b", ("db/a b", true), ("db/a b", true)),
            ("postgres:///a?hostaddr=::1&host=db", ("db/a", true), ("::1/a", true)),
            ("postgres:///a?host=db&hostaddr=::1", ("::1/a", false), ("::1/a", false)),
            ("postgres:///a?host=x,y&port=1,2", ("x/a", false), ("x/a", false)),
        ] {
            Environment::new(variables.clone(), true).apply(|| {
                assert_eq!(led(Address::read(text)), (of_store.0.into(), of_store.1), "{text}");
                assert_eq!(led(Address::of_app(text)), (of_app.0.into(), of_app.1), "{text}");
            });
        }
    }
}
