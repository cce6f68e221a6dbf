//! Reads a target as libpq does: the options override the rest of the URL, which overrides the
//! service, which overrides the variables.

use super::{Destination, Reader, Target};
use crate::escapes::{decoded, encoded_value, name_and_value, trimmed_as_url};
use crate::parts::{Parts, host_and_port, port};
use crate::settings::{Origin, Setting};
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
    let place = if escapes == Escapes::Url { trimmed_as_url(place) } else { place.into() };
    let Parts { login, hosts, path } = Parts::of(&place);
    let path = if escapes == Escapes::Url { path.trim_start_matches('/') } else { path };

    // For compatibility, a URL with a login but no host connects to localhost over TCP.
    let default_host = login.is_some().then(|| "localhost".to_owned());
    let (user, password) = login.unwrap_or_default();
    let (hosts, ports): (Vec<_>, Vec<_>) = hosts.split(',').map(host_and_port).unzip();

    let value = |effect, in_url: String| {
        let read = |setting: &Setting| match escapes {
            Escapes::Libpq => setting.value.clone(),
            Escapes::Url => setting.url_value.clone(),
        };
        let is_in_url = in_url.contains(|c| c != ',');
        let setting = reader.settings.with(effect).next_back();
        let setting = setting.filter(|setting| setting.origin == Origin::Address || !is_in_url);
        Some(setting.map_or(in_url, read)).filter(|value| !value.is_empty())
    };
    let list = |effect, in_url| -> Vec<String> {
        value(effect, in_url).iter().flat_map(|list| list.split(',')).map(Into::into).collect()
    };

    let hosts = list(Effect::Host, decoded(&hosts.join(",")));
    let addresses = list(Effect::HostAddress, String::new());
    let ports = list(Effect::Port, decoded(&ports.join(",")));
    let count = hosts.len().max(addresses.len()).max(1);
    if ![0, 1, count].contains(&ports.len())
        || [&hosts, &addresses].iter().any(|list| ![0, count].contains(&list.len()))
    {
        return Err("the lists of hosts and ports differ in length; give each host its port".into());
    }

    let server = |index: usize| {
        let entry = |list: &[String]| list.get(index).filter(|entry| !entry.is_empty()).cloned();
        let address = entry(&addresses).map(|address| address.parse()).transpose();
        let address = address.or(Err("hostaddr must be an IP address"))?;
        // A single port applies to every host.
        let port = port(ports.get(index).or(ports.first()).map_or("", String::as_str))?;
        let host = match entry(&hosts) {
            None if address.is_none() => default_host.clone(),
            host => host,
        };
        Ok(Destination { host, address, port: port.unwrap_or(reader.default_port()) })
    };

    Ok(Target {
        servers: (0..count).map(server).collect::<Result<_, String>>()?,
        socket: value(Effect::Socket, String::new()),
        database: value(Effect::Database, decoded(path)),
        user: value(Effect::User, user),
        passwords: value(Effect::Password, password).into_iter().collect(),
        arguments: arguments(reader),
    })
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
