//! The SQL that is specific to PostgreSQL, version 13 and later.

use futures_util::future::BoxFuture;
use sqlx::Postgres;

use super::engine::{Engine, OtherTables, Row, Value, rows};
use super::schemas::{self, Schemas};
use crate::client::Pending;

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
