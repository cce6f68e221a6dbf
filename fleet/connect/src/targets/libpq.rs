//! Reads a target as libpq does: the options override the rest of the URL, which overrides the
//! service, which overrides the variables.

use super::{Destination, Reader, Target};
use crate::escapes::{decoded, encoded_value, name_and_value, trimmed_as_url};
use crate::parts::{Parts, host_and_port, port};
use crate::settings::Origin;
use crate::table::{Effect, Row};

/// How to read `#` and `+` within a value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Escapes {
    /// They stand for themselves.
    Libpq,
    /// As in JDBC and most ORMs, `#` ends the value, and `+` in an option is a space.
    Url,
}

pub(super) fn target(reader: &Reader<'_>, escapes: Escapes) -> Result<Target, String> {
    let place = reader.url.split('?').next().unwrap_or_default();
    // An address from a file may end with a line break, which no client would take for a name.
    let place =
        if escapes == Escapes::Url { trimmed_as_url(place) } else { place.trim_end().into() };
    let Parts { login, hosts, path } = Parts::of(&place);
    let path = if escapes == Escapes::Url { path.trim_start_matches('/') } else { path };

    // For compatibility, a URL with a login but no host connects to localhost over TCP.
    let default_host = login.is_some().then(|| "localhost".to_owned());
    let (user, password) = login.unwrap_or_default();
    let (hosts, ports): (Vec<_>, Vec<_>) = hosts.split(',').map(host_and_port).unzip();

    let values = Values { reader, escapes };
    let hosts = values.list(Effect::Host, decoded(&hosts.join(",")));
    let addresses = values.list(Effect::HostAddress, String::new());
    let ports = values.list(Effect::Port, decoded(&ports.join(",")));
    let count = hosts.len().max(addresses.len()).max(1);
    if [&hosts, &addresses].iter().any(|list| ![0, count].contains(&list.len())) {
        return Err("hostaddr or PGHOSTADDR must list one IP address for each host".into());
    }
    if ![0, 1, count].contains(&ports.len()) {
        return Err("the lists of hosts and ports differ in length; give each host its port".into());
    }

    let mut servers = Vec::new();
    for index in 0..count {
        let address = entry(&addresses, index).map(|address| address.parse()).transpose();
        let address = address.or(Err("hostaddr must be an IP address"))?;
        // A single port applies to every host.
        let port = port(ports.get(index).or(ports.first()).map_or("", String::as_str))?;
        let host = match entry(&hosts, index) {
            None if address.is_none() => default_host.clone(),
            host => host,
        };
        servers.push(Destination { host, address, port: port.unwrap_or(reader.default_port()) });
    }

    Ok(Target {
        servers,
        socket: values.get(Effect::Socket, String::new()),
        database: values.get(Effect::Database, decoded(path)),
        user: values.get(Effect::User, user),
        passwords: values.get(Effect::Password, password).into_iter().collect(),
        arguments: arguments(reader),
    })
}

/// Chooses each value from the settings or from the URL, by libpq's order of precedence.
struct Values<'a> {
    reader: &'a Reader<'a>,
    escapes: Escapes,
}

impl Values<'_> {
    /// Returns the value for `effect`, unless it is empty. `in_url` is what the URL says before its
    /// options.
    fn get(&self, effect: Effect, in_url: String) -> Option<String> {
        let is_in_url = in_url.contains(|c| c != ',');
        let value = match self.reader.settings.with(effect).next_back() {
            Some(setting) if setting.origin == Origin::Address || !is_in_url => {
                match self.escapes {
                    Escapes::Libpq => setting.value.trim_end_matches(['\r', '\n']).into(),
                    Escapes::Url => setting.url_value.clone(),
                }
            }
            _ => in_url,
        };
        if value.is_empty() { None } else { Some(value) }
    }

    /// Like `get`, for a list with commas.
    fn list(&self, effect: Effect, in_url: String) -> Vec<String> {
        let Some(list) = self.get(effect, in_url) else { return Vec::new() };
        list.split(',').map(Into::into).collect()
    }
}

/// Returns an entry of a list, unless it is missing or empty.
fn entry(list: &[String], index: usize) -> Option<String> {
    list.get(index).filter(|entry| !entry.is_empty()).cloned()
}

/// The arguments of the address, or else those of its service.
fn arguments(reader: &Reader<'_>) -> Vec<String> {
    let (_, query) = reader.url.split_once('?').unwrap_or_default();
    let own = arguments_in(reader, query);
    let service =
        reader.settings.get(Effect::Arguments).filter(|setting| setting.origin == Origin::Service);
    service.map_or(own, |setting| vec![format!("options={}", encoded_value(&setting.value))])
}

/// The options of a query that hold arguments for the server.
pub(super) fn arguments_in(reader: &Reader<'_>, query: &str) -> Vec<String> {
    let is_argument = |option: &&str| {
        let row = Row::find(Some(reader.kind), name_and_value(option).0);
        row.is_some_and(|row| row.effect == Effect::Arguments)
    };
    query.split('&').filter(is_argument).map(Into::into).collect()
}
