//! Turns the addresses of libpq, JDBC and ORMs into URLs with one of our schemes.
//!
//! Invariant: if an earlier release accepted a URL, its scheme, hosts and path are kept exactly as
//! written, because the `place=` option is a checksum of that text. Only JDBC's failover mode is
//! removed.

use idgen_address::password::has_host_after_options;
use idgen_address::with_options;
use idgen_core::environment::Environment;

use crate::escapes::{decoded_value, encoded_name, encoded_value, letters, name_and_value};
use crate::home::variable;
use crate::kind::Kind;
use crate::options::OURS;
use crate::service;
use crate::table::Row;
use crate::warning::Warning;

/// Earlier releases accepted libpq's `keyword=value` form only if it began with one of these.
const FIRST_KEYWORDS: [&str; 7] =
    ["host", "hostaddr", "port", "dbname", "user", "password", "sslmode"];

/// The kind of server that an address names, in any spelling. The rest may still be invalid.
#[must_use]
pub fn kind_of(address: &str) -> Option<Kind> {
    if has_keywords(address) {
        return Some(Kind::Postgres);
    }
    Kind::of_scheme(scheme_and_rest(address)?.0)
}

/// Returns the address as a URL. No error shows a part of the address.
pub(crate) fn url(address: &str) -> Result<String, String> {
    if has_keywords(address) {
        return Ok(of_keywords(&with_service(keywords(address)?)));
    }

    let Some((scheme, rest)) = scheme_and_rest(address) else { return Ok(address.into()) };
    let kind = Kind::of_scheme(scheme);
    let rest = if kind == Some(Kind::MySql) { without_jdbc_mode(rest) } else { rest };
    let rest = match rest.strip_prefix("//") {
        Some(rest) if kind != Some(Kind::Sqlite) => rest,
        _ => return Ok(format!("{scheme}:{rest}")),
    };

    let has_split_password = has_host_after_options(rest) && !has_known_first_option(rest, kind);
    let rest = with_escaped_options(rest);
    let (login, _) = rest.rsplit_once('@').unwrap_or_default();
    // A client library would end the login at such a character, and mistake a part of the password
    // for the host, the path or an option. That part could then leak into an error message.
    if has_split_password || login.contains(['/', '?', '#']) {
        return Err("the address has / ? or # before an @; in a password write them as %2F, %3F \
            and %23, and elsewhere write @ as %40"
            .into());
    }

    let rest = match kind {
        Some(Kind::MySql) => of_mysql(&rest),
        Some(Kind::Redis) if rest.contains("#insecure") => {
            with_options(&rest.replacen("#insecure", "", 1), ["ssl_cert_reqs=none"])
        }
        _ => rest,
    };
    Ok(format!("{scheme}://{rest}"))
}

/// Removes the failover mode from the `sequential://db` of `jdbc:mariadb:sequential://db`. The mode
/// only chooses among several hosts.
fn without_jdbc_mode(rest: &str) -> &str {
    let after_mode = rest.trim_start_matches(|c: char| c.is_ascii_alphabetic() || c == '-');
    after_mode.strip_prefix(':').filter(|place| place.starts_with("//")).unwrap_or(rest)
}

/// The warning for a form whose driver finds its servers in the SRV records of the host.
pub(crate) fn srv_warning(address: &str) -> Option<Warning> {
    let fact = "idgen does not look up SRV records, and treats the name as a host name";
    address.starts_with("jdbc:mysql+srv:").then(|| Warning::new(fact, "name the primary"))
}

/// Returns our scheme for that of the address, and the text after its colon.
fn scheme_and_rest(address: &str) -> Option<(&str, &str)> {
    let (scheme, rest) = address.strip_prefix("jdbc:").unwrap_or(address).split_once(':')?;
    // SQLAlchemy appends the driver, as in `postgresql+psycopg`.
    let scheme = match scheme.split('+').next()? {
        server @ ("postgres" | "postgresql" | "mysql" | "mariadb") => server,
        "postgis" => "postgres",
        "mysql2" | "mysqlgis" | "trilogy" => "mysql",
        _ => scheme,
    };
    Some((scheme, rest))
}

/// Returns whether the text after the first `?` begins with the name of a real option, as in
/// `?sessionVariables=@@time_zone='+00:00'`. That `?` is then no part of a password.
fn has_known_first_option(rest: &str, kind: Option<Kind>) -> bool {
    let first = rest.split_once('?').and_then(|(_, options)| options.split_once('='));
    first.is_some_and(|(name, _)| OURS.contains(&name) || Row::find(kind, name).is_some())
}

/// Escapes each `@` in the options, as in JDBC's `?user=app@corp`. `rest` follows the `//`. If the
/// `?` may belong to a password, nothing changes.
fn with_escaped_options(rest: &str) -> String {
    let Some((place, query)) = rest.split_once('?') else { return rest.into() };
    let Some((authority, _)) = place.split_once('/') else { return rest.into() };
    let host = authority.rsplit(['@', ']', ',']).next().unwrap_or_default();
    let is_host = host.split_once(':').is_none_or(|(_, port)| port.parse::<u16>().is_ok());
    let begins_with_option = query.chars().find(|&c| "=@".contains(c)) == Some('=');
    match is_host && begins_with_option {
        true => format!("{place}?{}", query.replace('@', "%40")),
        false => rest.into(),
    }
}

/// Takes a missing login from the options, where JDBC has it. Without a host, also takes the socket
/// under the names that other drivers use.
fn of_mysql(rest: &str) -> String {
    let Some((place, query)) = rest.split_once('?') else { return rest.into() };
    let (login, host) = place.rsplit_once('@').unwrap_or(("", place));

    let mut user = login.to_owned();
    let mut password = String::new();
    let mut options = Vec::new();
    for option in query.split('&') {
        let (name, value) = name_and_value(option);
        match &*letters(name) {
            "user" if login.is_empty() => user = encoded_name(&decoded_value(value)),
            "password" if login.is_empty() => {
                password = format!(":{}", encoded_name(&decoded_value(value)));
            }
            "unixsocket" | "socketpath" if host.starts_with('/') => {
                options.push(format!("socket={value}"));
            }
            _ => options.push(option.to_owned()),
        }
    }

    let at = if user.is_empty() && password.is_empty() && host == place { "" } else { "@" };
    with_options(&format!("{user}{password}{at}{host}"), options.iter().map(String::as_str))
}

/// Returns whether the address is in libpq's `keyword=value` form.
fn has_keywords(address: &str) -> bool {
    let is_keyword = |word: &str| {
        let is_word = word.chars().all(|c| c.is_ascii_lowercase() || "_-".contains(c));
        is_word && (OURS.contains(&word) || Row::find(Some(Kind::Postgres), word).is_some())
    };
    address.split_once('=').is_some_and(|(first, _)| is_keyword(first.trim()))
}

/// Fills in the host, port, database, user and `options` from libpq's service file. The printed
/// address then names the store directly, and means the same to every release.
///
/// Adds nothing if the first keyword is one that earlier releases accepted, because they connected
/// without reading the service file. If that leads elsewhere, the address has two meanings.
fn with_service(mut pairs: Vec<(&str, String)>) -> Vec<(&str, String)> {
    if pairs.first().is_some_and(|(first, _)| FIRST_KEYWORDS.contains(first)) {
        return pairs;
    }

    let environment = Environment::current();
    let named = pairs.iter().rfind(|(name, _)| *name == "service").map(|(_, value)| value.clone());
    let named = named.or_else(|| variable(&environment, "PGSERVICE"));
    let options = named.and_then(|name| service::options(&name, &environment)).unwrap_or_default();

    for keyword in ["host", "hostaddr", "port", "dbname", "user", "options"] {
        if pairs.iter().any(|(name, _)| *name == keyword) {
            continue;
        }

        let mut value =
            options.iter().find(|(name, _)| name == keyword).map(|(_, value)| value.clone());
        // With a login and no host, a URL would lead to localhost.
        if value.is_none() && keyword == "host" {
            value = variable(&environment, "PGHOST");
        }
        pairs.extend(value.map(|value| (keyword, value)));
    }
    pairs
}

/// Splits libpq's form, such as `host=db password='it\'s'`, into keywords and values.
fn keywords(address: &str) -> Result<Vec<(&str, String)>, String> {
    let is_letter = |c: char| c.is_ascii_alphanumeric() || "_-".contains(c);
    let mut pairs = Vec::new();
    let mut rest = address.trim_start();
    while !rest.is_empty() {
        let (keyword, after) = rest
            .split_once('=')
            .map(|(keyword, after)| (keyword.trim_end(), after.trim_start()))
            .filter(|(keyword, _)| keyword.chars().all(is_letter))
            .ok_or("write KEYWORD=VALUE, and put a value with spaces in single quotes")?;

        let is_quoted = after.starts_with('\'');
        let mut chars = after[usize::from(is_quoted)..].chars();
        let mut value = String::new();
        loop {
            match chars.next() {
                None if is_quoted => return Err("a quote in the address is not closed".into()),
                None => break,
                Some('\\') => value.extend(chars.next()),
                Some('\'') if is_quoted => break,
                Some(c) if c.is_whitespace() && !is_quoted => break,
                Some(c) => value.push(c),
            }
        }

        pairs.push((keyword, value));
        rest = chars.as_str().trim_start();
    }
    Ok(pairs)
}

/// Builds a `postgres://` URL from libpq's keywords and values.
fn of_keywords(pairs: &[(&str, String)]) -> String {
    let value =
        |name| pairs.iter().rfind(|(keyword, _)| *keyword == name).map_or("", |(_, value)| value);
    let login = match (encoded_name(value("user")), encoded_name(value("password"))) {
        (user, password) if !password.is_empty() => format!("{user}:{password}@"),
        (user, _) if !user.is_empty() => format!("{user}@"),
        _ => String::new(),
    };

    let mut used = vec!["user", "password", "dbname"];
    let mut hosts = Vec::new();
    // The folder of a socket stays an option.
    if !value("host").is_empty() && !value("host").starts_with('/') {
        used.extend(["host", "port"]);
        // A single port applies to every host.
        for (host, port) in value("host").split(',').zip(value("port").split(',').cycle()) {
            let host = if host.contains(':') { format!("[{host}]") } else { encoded_name(host) };
            let colon = if port.is_empty() { "" } else { ":" };
            hosts.push(format!("{host}{colon}{}", encoded_name(port)));
        }
    }

    let place = format!("postgres://{login}{}/{}", hosts.join(","), encoded_name(value("dbname")));
    let options = pairs.iter().filter(|(name, value)| !used.contains(name) && !value.is_empty());
    let options: Vec<_> =
        options.map(|(name, value)| format!("{name}={}", encoded_value(value))).collect();
    with_options(&place, options.iter().map(String::as_str))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_forms_of_other_programs_become_urls() {
        for (address, expected) in [
            ("postgresql+psycopg://app@db/shop", "postgresql://app@db/shop"),
            ("mysql2://app@db/shop?pool=5", "mysql://app@db/shop?pool=5"),
            ("jdbc:postgresql://db/shop?user=a@b", "postgresql://db/shop?user=a%40b"),
            ("jdbc:mariadb://db/shop?user=a&password=b@c/&x=1", "mariadb://a:b%40c%2F@db/shop?x=1"),
            ("mysql+pymysql://app@/shop?unix_socket=/s", "mysql://app@/shop?socket=/s"),
            ("jdbc:mysql://db:1/shop?init-command=@a:=1", "mysql://db:1/shop?init-command=%40a:=1"),
            ("host=db dbname=shop", "postgres://db/shop"),
            ("host=a,::1 port = 7 user=me", "postgres://me@a:7,[::1]:7/"),
            (
                r"password='it\'s &x=1' host=/run port=7",
                "postgres://:it%27s%20%26x%3D1@/?host=/run&port=7",
            ),
            ("rediss://cache/#insecure", "rediss://cache/?ssl_cert_reqs=none"),
        ] {
            assert_eq!(url(address).unwrap(), expected);
            assert_eq!(url(expected).unwrap(), expected);
        }
    }

    /// The forms are those in the manuals of pgJDBC, MariaDB Connector/J and MySQL Connector/J.
    #[test]
    fn a_migration_reads_a_form_of_jdbc_as_its_driver_does_or_refuses_it() {
        let read = |form: &str| {
            let address = crate::Address::of_app(&format!("jdbc:{form}?user=app&password=secret"))?;
            let crate::targets::Target { servers, database, user, passwords, .. } = address.target;
            let hosts: Vec<_> = servers.iter().filter_map(|server| server.route()).collect();
            Ok::<_, String>((user, passwords, hosts.join(","), database))
        };
        let login = |host: &str| {
            Ok((Some("app".into()), vec!["secret".into()], host.into(), Some("shop".into())))
        };
        for protocol in [
            "mariadb",
            "mariadb:sequential",
            "mariadb:replication",
            "mariadb:loadbalance",
            "mariadb:aurora",
            "mysql",
            "mysql:loadbalance",
            "mysql:replication",
            "postgresql",
        ] {
            assert_eq!(read(&format!("{protocol}://db/shop")), login("db"), "{protocol}");
            assert_eq!(read(&format!("{protocol}://[::1]:7/shop")), login("::1"), "{protocol}");
        }
        assert_eq!(read("postgresql://a:1,b:2/shop"), login("a,b"));
        for form in [
            "mariadb:sequential://a,b/shop",
            "mariadb://address=(host=db)(port=7)(type=master)/shop",
            "mysql://(host=db)/shop",
            "mysql://(host=db,port=7)/shop",
            "mysql://[a,b]/shop",
        ] {
            assert!(read(form).is_err_and(|error| !error.contains("secret")), "{form}");
        }
        let srv = crate::Address::of_app("jdbc:mysql+srv:replication://db/shop").unwrap();
        assert!(srv.warnings()[0].fact.contains("not look up SRV records"));
    }

    #[test]
    fn an_error_shows_no_part_of_a_password() {
        for address in [
            "host=db password=my secret user=me",
            "host=db password='secret",
            "postgres://me:secret/a?b=c@db/shop",
            "redis://:secret?secret@cache",
        ] {
            assert!(!url(address).unwrap_err().contains("secret"), "{address}");
        }
    }
}
