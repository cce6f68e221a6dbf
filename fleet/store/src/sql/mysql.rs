//! The SQL that is specific to MariaDB and MySQL.

use futures_util::future::BoxFuture;
use sqlx::{MySql, MySqlConnection};

use super::engine::{Engine, Row, Value, rows};
use super::evidence::CANARY_COLUMN;
use crate::client::Refusal;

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
    /// After a failover, the replica has a copy of the token, but a different `server_id`. The
    /// evidence shows a restart. Released programs made this a `MEMORY` table, which a restart
    /// empties; managed services and Group Replication forbid that engine.
    fn server_table(prefix: &str) -> String {
        format!(
            "CREATE TABLE IF NOT EXISTS {prefix}_server \
             (one bigint PRIMARY KEY, token bigint NOT NULL, {CANARY_COLUMN}) ENGINE = InnoDB"
        )
    }

    fn configure(connection: &mut Self::Connection) -> BoxFuture<'_, sqlx::Result<()>> {
        Box::pin(async {
            // Without `autocommit`, a write would never become durable. MySQL 8 and later would
            // show a table's time of change from a cache; other servers skip the comment.
            let settings = "SET /*!80003 information_schema_stats_expiry = 0, */ autocommit = 1";
            Self::rows(connection, settings, &[]).await?;
            read_committed(connection, "SESSION").await
        })
    }

    fn configure_write(connection: &mut Self::Connection) -> BoxFuture<'_, sqlx::Result<()>> {
        Box::pin(read_committed(connection, ""))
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

/// Sets `READ COMMITTED` for the `SESSION`, or without a scope for the next transaction.
///
/// A client that renews a lease updates the block's record, and only reads the namespace's record.
/// At the default isolation level, that read would take a lock too. A client that acquires a block
/// locks the same two records in the opposite order, so the two clients could deadlock. A server that
/// logs statements refuses writes at this level. There the default level stays, and the loser of a
/// deadlock tries again.
async fn read_committed(connection: &mut MySqlConnection, scope: &str) -> sqlx::Result<()> {
    let settings = "SELECT CAST(@@autocommit AS SIGNED), \
        CAST(@@log_bin AND @@binlog_format = 'STATEMENT' AS SIGNED)";
    let (commits, logs_statements): (i64, i64) =
        sqlx::query_as(settings).fetch_one(&mut *connection).await?;
    if commits == 0 {
        let why = "the pool's connections commit no write; run `SET autocommit = 1` in its \
            `after_connect`, or connect by an address";
        return Err(sqlx::Error::Configuration(Refusal(why.into()).into()));
    }
    if logs_statements == 0 {
        let sql = format!("SET {scope} TRANSACTION ISOLATION LEVEL READ COMMITTED");
        sqlx::query(&sql).execute(connection).await?;
    }
    Ok(())
}
