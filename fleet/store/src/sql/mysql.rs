//! The SQL that is specific to MariaDB and MySQL.

use futures_util::future::BoxFuture;
use sqlx::MySql;

use super::engine::{Engine, Row, Value, rows};

impl Engine for MySql {
    const NOW: &'static str = super::MYSQL_NOW;
    const TEXT: &'static str = "varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin";
    const LONG_TEXT: &'static str = "varchar(1000) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin";
    const REPORT_CHANGE: &'static str = "";

    fn server(prefix: &str) -> String {
        format!("(SELECT CONCAT(@@server_id, '-', token) FROM {prefix}_server)")
    }

    /// Clients detect possible lost writes by watching the server's identity. The identity consists
    /// of `server_id` and a random token in this table.
    ///
    /// - A restart empties a `MEMORY` table, so the token changes.
    /// - After a failover, the replica has a copy of the token, but a different `server_id`.
    fn server_table(prefix: &str) -> String {
        format!(
            "CREATE TABLE IF NOT EXISTS {prefix}_server \
             (one bigint PRIMARY KEY, token bigint NOT NULL) ENGINE = MEMORY"
        )
    }

    /// Without `autocommit`, a write would never become durable, and a read would stay in the past.
    fn configure(connection: &mut Self::Connection) -> BoxFuture<'_, sqlx::Result<()>> {
        Box::pin(async { Self::rows(connection, "SET autocommit = 1", &[]).await.map(drop) })
    }

    /// Uses `READ COMMITTED` to avoid deadlocks.
    ///
    /// A client that renews a lease updates the block's record, and only reads the namespace's
    /// record. At the default isolation level, that read would take a lock too. A client that
    /// acquires a block locks the same two records in the opposite order, so the two clients could
    /// deadlock. A server that logs statements refuses writes at this level. There the default level
    /// stays, and the loser of a deadlock tries again.
    fn isolate(connection: &mut Self::Connection) -> BoxFuture<'_, sqlx::Result<()>> {
        Box::pin(async {
            let logs = "SELECT 1 FROM DUAL WHERE @@log_bin AND @@binlog_format = 'STATEMENT'";
            if sqlx::query(logs).fetch_optional(&mut *connection).await?.is_some() {
                return Ok(());
            }
            let sql = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED";
            sqlx::query(sql).execute(connection).await.map(drop)
        })
    }

    /// MySQL's `UPDATE` has no `RETURNING`. To return the server's time anyway, the statement
    /// passes it to `LAST_INSERT_ID()`, whose value is sent with the statement's result.
    fn update(prefix: &str, changes: &str, condition: &str) -> String {
        format!(
            "UPDATE {prefix}_nodes AS node SET {changes}, written = LAST_INSERT_ID({now}) \
             WHERE EXISTS (SELECT 1 FROM {prefix}_namespaces AS space WHERE {condition})",
            now = Self::NOW
        )
    }

    fn rows<'a>(
        connection: &'a mut Self::Connection,
        sql: &'a str,
        values: &'a [Value],
    ) -> BoxFuture<'a, sqlx::Result<Vec<Row>>> {
        rows!(connection, sql, values, "BIGINT")
    }

    fn updated<'a>(
        connection: &'a mut Self::Connection,
        sql: &'a str,
        values: &'a [Value],
    ) -> BoxFuture<'a, sqlx::Result<Option<i64>>> {
        Box::pin(async move {
            let query = values.iter().fold(sqlx::query(sql), |query, value| match value {
                Value::Null => query.bind(None::<i64>),
                Value::Number(number) => query.bind(*number),
                Value::Text(text) => query.bind(text.clone()),
            });
            let done = query.execute(connection).await?;
            Ok((done.rows_affected() > 0).then(|| done.last_insert_id().cast_signed()))
        })
    }
}
