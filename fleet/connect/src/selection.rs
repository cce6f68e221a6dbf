//! The options with which an app selects its schema or database, such as Prisma's `schema=`.
//!
//! A takeover or a migration changes the app's own data, so it must honour these options. For
//! compatibility, a store must ignore them, as earlier releases do. Otherwise, old and new
//! processes with the same address would keep their records in two places, and generate duplicate
//! ids.

use idgen_address::with_options;

use crate::escapes::{decoded, decoded_value, encoded_value, letters, name_and_value};
use crate::kind::Kind;
use crate::parts::{Parts, host_and_port};
use crate::table::{Effect, Row};

/// The options that lead to other data in some client library.
const SELECTORS: [&str; 7] = ["schema", "db", "database", "dbname", "host", "port", "socket"];

/// Rewrites these options in a URL to those that our client libraries read.
pub(crate) fn followed(url: &str) -> Result<String, String> {
    let Some((place, query)) = url.split_once('?') else { return Ok(url.into()) };
    let kind = Kind::of_scheme(place.split(':').next().unwrap_or_default());

    let mut place = place.to_owned();
    let mut options = Vec::new();
    for option in query.split('&') {
        let (name, value) = name_and_value(option);
        let name = decoded(name);
        match (kind, &*letters(&name)) {
            _ if value.is_empty() => options.push(option.to_owned()),
            (Some(Kind::Postgres), "schema") => {
                let quoted = format!("\"{}\"", decoded_value(value).replace('"', "\"\""));
                options.push(format!("options[search_path]={}", encoded_value(&quoted)));
            }
            (Some(Kind::Postgres), "currentschema" | "searchpath" | "schemasearchpath") => {
                options.push(format!("options[search_path]={value}"));
            }
            (Some(Kind::MySql), "unixsocket" | "socketpath") => {
                options.push(format!("socket={value}"));
            }
            (Some(Kind::Redis), "db" | "database") if !place.contains("unix://") => {
                place = with_database(&place, value)?;
            }
            // Prisma's templates leave `schema=` in MySQL addresses, where Prisma ignores it.
            (Some(Kind::MySql), "schema") => {}
            (_, word) if repeats(url, word, value) && !is_followed(kind, &name) => {}
            _ if is_followed(kind, &name) => options.push(format!("{name}={value}")),
            _ => options.push(option.to_owned()),
        }
    }

    Ok(with_options(&place, options.iter().map(String::as_str)))
}

/// Whether the table has exactly this name for a part of the target.
fn is_followed(kind: Option<Kind>, name: &str) -> bool {
    Row::find(kind, name).is_some_and(|row| row.has_name(name) && row.effect != Effect::Unread)
}

/// Whether an option only repeats the host, the port or the database of the URL.
fn repeats(url: &str, name: &str, value: &str) -> bool {
    let Parts { hosts, path, .. } = Parts::of(url);
    let (host, port) = host_and_port(hosts);
    match name {
        "host" => value == host,
        "port" => value == port,
        "db" | "database" | "dbname" => value == path,
        _ => false,
    }
}

/// Fails if an ignored option could lead the app to other data than idgen.
pub(crate) fn check_ignored(names: &[String]) -> Result<(), String> {
    match names.iter().find(|name| SELECTORS.contains(&&*letters(name))) {
        Some(name) => Err(format!(
            "idgen does not support the option '{name}'; name the server and the database before \
             the ?, and remove the option"
        )),
        None => Ok(()),
    }
}

/// Puts the number of a database into the path of a Redis address.
fn with_database(place: &str, database: &str) -> Result<String, String> {
    let number: u32 = database.parse().or(Err("the option db must be a number, such as db=3"))?;
    let place = place.trim_end_matches('/');

    // Behind Sentinels, the name of the primary comes first.
    let is_named = place.split("://").next().is_some_and(|scheme| scheme.ends_with("sentinel"));
    match place.split('/').nth(3 + usize::from(is_named)) {
        None => Ok(format!("{place}/{number}")),
        Some(named) if named.parse() == Ok(number) => Ok(place.into()),
        Some(_) => Err("the path and the option db name different databases; remove one".into()),
    }
}
