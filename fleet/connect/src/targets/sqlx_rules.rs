//! Resolves a target exactly as earlier releases of idgen did, which passed the URL to sqlx 0.8.
//!
//! Those releases stop parsing at the first `#`, and do not read the service file. Of `host` and
//! `hostaddr`, the last one wins, and a socket overrides both. The result shows whether a store's
//! address has two meanings, and which store a refusal must name.

use url::Url;

use super::{Destination, Reader, Target, libpq};
use crate::escapes::decoded;
use crate::home::variable;
use crate::kind::Kind;
use crate::parts::{Parts, host_and_port};

/// Returns `None` if no earlier release could connect with this address.
pub(super) fn target(reader: &Reader<'_>) -> Option<Target> {
    let (place, query) = reader.url.split_once('?').unwrap_or((reader.url, ""));
    let (_, rest) = place.split_once("://")?;
    let (login, rest) = rest.split_at(rest.rfind('@').map_or(0, |at| at + 1));
    let (hosts, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    if reader.kind == Kind::MySql && hosts.contains([',', '(']) {
        return None;
    }

    let mut target = Target::default();
    let mut servers = Vec::new();
    for host in hosts.split(',') {
        // A URL with a login needs a host.
        let stand_in = if host.is_empty() && !login.is_empty() { "localhost" } else { "" };
        let mark = if query.is_empty() && reader.kind == Kind::MySql { "" } else { "?" };
        let url = Url::parse(&format!("sql://{login}{host}{stand_in}{path}{mark}{query}")).ok()?;
        servers.push(match reader.kind {
            Kind::Postgres => postgres_server(reader, &url, !stand_in.is_empty())?,
            _ => Destination {
                host: host_of(&url),
                address: None,
                port: url.port().unwrap_or(reader.default_port()),
            },
        });
        target = without_server(reader, &url);
    }

    let has_options = !Parts::of(place).path.contains('#') && !hosts.contains('#');
    let read = if has_options { query.split('#').next().unwrap_or_default() } else { "" };
    Some(Target { servers, arguments: libpq::arguments_in(reader, read), ..target })
}

fn without_server(reader: &Reader<'_>, url: &Url) -> Target {
    let option =
        |name| url.query_pairs().filter(|pair| pair.0 == name).last().map(|pair| pair.1.into());
    let value = |name, in_url: &str, variable_name| {
        let in_url = Some(decoded(in_url)).filter(|text| !text.is_empty());
        let of_variable = || match reader.kind {
            Kind::Postgres => variable(reader.environment, variable_name),
            _ => None,
        };
        option(name).or(in_url).or_else(of_variable).filter(|text: &String| !text.is_empty())
    };

    let password = value("password", url.password().unwrap_or_default(), "PGPASSWORD");
    Target {
        socket: option("socket"),
        database: value("dbname", url.path().trim_start_matches('/'), "PGDATABASE"),
        user: value("user", url.username(), "PGUSER"),
        passwords: password.into_iter().collect(),
        ..Target::default()
    }
}

/// Resolves one PostgreSQL server. `has_stand_in` means that the address has no host, and that
/// `url` contains `localhost` only as a placeholder.
fn postgres_server(reader: &Reader<'_>, url: &Url, has_stand_in: bool) -> Option<Destination> {
    let of_variable = variable(reader.environment, "PGHOST");
    // In earlier releases, a PGHOST supplied by a language package replaced the placeholder, but
    // one from the process's environment did not.
    let of_package =
        of_variable.clone().filter(|host| std::env::var("PGHOST").as_ref() != Ok(host));

    let mut server = Destination::default();
    match (host_of(url), of_package) {
        (Some(host), None) => server.host = Some(host),
        (Some(host), Some(_)) if !has_stand_in => server.host = Some(host),
        (_, Some(host)) => server.host = Some(host),
        (None, None) => {
            server.host = of_variable;
            if let Ok(address) = std::env::var("PGHOSTADDR") {
                server.address = address.parse().ok();
            }
        }
    }

    let default_port = variable(reader.environment, "PGPORT").and_then(|port| port.parse().ok());
    server.port = url.port().or(default_port).unwrap_or(reader.default_port());

    let mut socket = host_of(url).filter(|host| host.starts_with('/'));
    for (name, value) in url.query_pairs() {
        match &*name {
            "host" if value.starts_with('/') => socket = Some(value.into()),
            "host" => (server.host, server.address) = (Some(value.into()), None),
            "hostaddr" => {
                server.address = Some(value.parse().ok()?);
                // The stand-in is not a name that the certificate must have.
                if has_stand_in && !url.query_pairs().any(|pair| pair.0 == "host") {
                    server.host = variable(reader.environment, "PGHOST");
                }
            }
            "port" => server.port = value.parse().ok()?,
            _ => {}
        }
    }
    if socket.is_some() {
        server.host = socket;
        server.address = None;
    }

    let is_one_host = server.route().is_none_or(|host| !host.is_empty() && !host.contains(','));
    is_one_host.then_some(server)
}

fn host_of(url: &Url) -> Option<String> {
    url.host_str().map(|host| decoded(host_and_port(host).0))
}
