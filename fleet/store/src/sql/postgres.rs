//! The SQL that is specific to PostgreSQL, version 13 and later.

use futures_util::future::BoxFuture;
use sqlx::Postgres;

use super::engine::{Engine, OtherTables, Row, Value, rows};
use super::schemas::{self, Schemas};
use crate::client::Pending;

impl Engine for Postgres {
    const NOW: &'static str = "CAST(extract(epoch FROM clock_timestamp()) * 1000000 AS bigint)";

    // Sets `synchronous_commit` to `on` for the transaction, unless it is already `on` or the even
    // stricter `remote_apply`.
    const DURABLE: &'static str = "(current_setting('synchronous_commit') IN ('on', 'remote_apply') \
        OR set_config('synchronous_commit', 'on', true) = 'on')";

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
        rows!(connection, sql, values, "INT8")
    }
}
