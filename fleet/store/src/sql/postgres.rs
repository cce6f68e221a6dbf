//! The SQL that is specific to PostgreSQL, version 13 and later.

use futures_util::future::BoxFuture;
use sqlx::Postgres;
use sqlx::postgres::{PgConnectOptions, PgSslMode};

use super::engine::{Engine, OtherTables, Row, Value, rows};
use super::schemas::{self, Schemas};
use crate::address::Address;
use crate::client::{Fault, Pending};

impl Engine for Postgres {
    const NOW: &'static str = "CAST(extract(epoch FROM clock_timestamp()) * 1000000 AS bigint)";

    // Sets `synchronous_commit` to `on` for the transaction, unless it is already `on` or the even
    // stricter `remote_apply`. Also lets the warning of a cancelled wait through.
    const DURABLE: &'static str = "(current_setting('synchronous_commit') IN ('on', 'remote_apply') \
        OR set_config('synchronous_commit', 'on', true) = 'on') \
        AND (current_setting('client_min_messages') <> 'error' \
        OR set_config('client_min_messages', 'warning', true) <> '')";

    const IS_STANDBY: &'static str =
        "SELECT CAST(1 AS bigint) WHERE current_setting('transaction_read_only') = 'on'";

    fn server(prefix: &str) -> String {
        format!("(SELECT CAST(token AS text) FROM {prefix}_server)")
    }

    /// This table holds a token that must disappear whenever the server may have lost writes. So
    /// the table is unlogged: PostgreSQL empties it after a crash, on a promoted standby, and in a
    /// restored base backup. The token survives a clean restart.
    fn server_table(prefix: &str) -> String {
        format!(
            "CREATE UNLOGGED TABLE IF NOT EXISTS {prefix}_server \
             (one bigint PRIMARY KEY, token bigint NOT NULL)"
        )
    }

    fn make_tables<'a>(connection: &'a mut Self::Connection, prefix: &'a str) -> Pending<'a, ()> {
        Box::pin(schemas::make_tables(connection, prefix))
    }

    fn other_tables<'a>(
        connection: &'a mut Self::Connection,
        prefix: &'a str,
    ) -> Pending<'a, Option<OtherTables>> {
        Box::pin(async move { Ok(Schemas::read(connection, prefix).await?.conflict(prefix)) })
    }

    fn rows<'a>(
        connection: &'a mut Self::Connection,
        sql: &'a str,
        values: &'a [Value],
    ) -> BoxFuture<'a, sqlx::Result<Vec<Row>>> {
        // A pooler may run each message on another connection to the server. A prepared statement
        // takes several messages, and a plain query only one.
        let sql = with_values(sql, values);
        rows!(connection, sql.as_str(), "INT8")
    }
}

/// Replaces `$1`, `$2` and so on by the values. Text is written in hexadecimal, so no character of it
/// can end its literal, whatever the server's settings are.
fn with_values(sql: &str, values: &[Value]) -> String {
    let mut parts = sql.split('$');
    let start = parts.next().unwrap_or_default().to_owned();
    parts.fold(start, |sql, part| {
        let rest = part.trim_start_matches(|c: char| c.is_ascii_digit());
        let number = part[..part.len() - rest.len()].parse::<usize>().ok();
        match number.and_then(|number| values.get(number.checked_sub(1)?)) {
            None => format!("{sql}${part}"),
            Some(Value::Null) => format!("{sql}CAST(NULL AS bigint){rest}"),
            Some(Value::Number(number)) => format!("{sql}CAST('{number}' AS bigint){rest}"),
            Some(Value::Text(text)) => {
                let hex: String = text.bytes().map(|byte| format!("{byte:02x}")).collect();
                format!("{sql}convert_from(decode('{hex}', 'hex'), 'UTF8'){rest}")
            }
        }
    })
}

/// The hosts of an address. This accepts the forms of libpq that sqlx does not.
pub(crate) fn hosts(address: &Address) -> Result<Vec<super::Host<Postgres>>, Fault> {
    let (path, query) = address.url().split_once('?').unwrap_or((address.url(), ""));
    let (scheme, rest) = path.split_once("://").ok_or("write :// after postgres")?;
    let (login, rest) = rest.split_at(rest.rfind('@').map_or(0, |at| at + 1));
    let (hosts, database) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let named = super::authority::named(address);
    let authority = named.clone().or_else(|| address.environment.text("PGSSLROOTCERT"));
    let has_mode =
        address.option("sslmode").is_some() || address.environment.text("PGSSLMODE").is_some();
    let trusts_system = authority.as_deref() == Some("system") && (named.is_some() || !has_mode);
    // libpq ignores the variable's file if it is missing, unless the mode verifies.
    let has_file = named.is_some() || authority.iter().any(|it| std::path::Path::new(it).exists());
    let query = match trusts_system {
        true => format!("sslmode=verify-full&{}", query.replace("sslrootcert=system", "")),
        false => query.into(),
    };
    let options = |host: &str| {
        let defaults = defaults(address, login, host, database);
        // With `?host=/folder` there is no host, but a URL with a login needs one.
        let host = if host.is_empty() && !login.is_empty() { "localhost" } else { host };
        let mut options: PgConnectOptions =
            format!("{scheme}://{login}{host}{database}?{defaults}{query}").parse()?;
        if trusts_system && !matches!(options.get_ssl_mode(), PgSslMode::VerifyFull) {
            return Err("sslrootcert=system needs sslmode=verify-full".into());
        }
        if matches!(options.get_ssl_mode(), PgSslMode::Require) && has_file {
            options = options.ssl_mode(PgSslMode::VerifyCa);
        }
        let verifies =
            matches!(options.get_ssl_mode(), PgSslMode::VerifyCa | PgSslMode::VerifyFull);
        super::authority::check(address, verifies, "sslmode=verify-full")?;
        let host = options.get_host().trim_matches(['[', ']']).to_owned();
        // PgBouncer refuses a connection that sets the precision of floats.
        let options = options.host(&host).extra_float_digits(None);
        #[cfg(feature = "tls")]
        return Ok(super::tunnel::host(options, authority.clone().filter(|_| verifies), address));
        #[cfg(not(feature = "tls"))]
        Ok(super::direct::<Postgres>(options))
    };
    hosts.split(',').map(options).collect()
}

/// sqlx reads libpq's variables from the process. This returns options for those that only the
/// address's environment has, unless a part of the address says otherwise.
fn defaults(address: &Address, login: &str, host: &str, database: &str) -> String {
    let has_port = host.rsplit(']').next().is_some_and(|end| end.contains(':'));
    let all = [
        ("PGUSER", "user", !login.is_empty()),
        ("PGPASSWORD", "password", login.contains(':')),
        ("PGHOST", "host", !host.is_empty()),
        ("PGPORT", "port", has_port),
        ("PGDATABASE", "dbname", database.len() > 1),
        ("PGOPTIONS", "options", false),
        ("PGSSLMODE", "sslmode", false),
        ("PGSSLCERT", "sslcert", false),
        ("PGSSLKEY", "sslkey", false),
    ];
    let option = |(variable, option, is_given): (&str, &str, bool)| {
        let value = address.environment.text(variable).filter(|_| !is_given)?;
        let encoded: String = value.bytes().map(|byte| format!("%{byte:02x}")).collect();
        (std::env::var(variable) != Ok(value)).then(|| format!("{option}={encoded}&"))
    };
    all.into_iter().filter_map(option).collect()
}
