//! The SQL that is specific to MariaDB and MySQL.

use core::time::Duration;

use futures_util::future::BoxFuture;
use sqlx::{Executor, MySql};

use super::engine::{Backend, Batch, Engine, Row, Value, results};
use super::evidence::CANARY_COLUMN;
use crate::client::Refusal;

/// Reads whether the session commits each write, and whether the server logs statements.
const MODES: &str = "SELECT CAST(@@autocommit AS SIGNED), \
    CAST(@@log_bin AND @@binlog_format = 'STATEMENT' AS SIGNED)";

/// A client that renews a lease updates the block's record, and only reads the namespace's record.
/// At the default isolation level, that read would take a lock too. A client that acquires a block
/// locks the same two records in the opposite order, so the two clients could deadlock. A server that
/// logs statements refuses writes at this level. There the default level applies, and the loser of a
/// deadlock tries again.
const READ_COMMITTED: &str = "TRANSACTION ISOLATION LEVEL READ COMMITTED";

/// Remembers which server the client has asked.
///
/// If the server logs statements, its read-only replicas evaluate [`Engine::WRITABLE`] again, and
/// its failure would stop their replication. The log has this variable too, so the condition can
/// fail only on the original server.
const NOTE_ORIGIN: &str = "SET @idgen_origin = @@global.server_id";

/// The seconds after which the server closes an idle connection of our own.
const IDLE_SECONDS: u64 = 60;

impl Engine for MySql {
    const NOW: &'static str = super::MYSQL_NOW;
    const TEXT: &'static str = "varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin";
    const LONG_TEXT: &'static str = "varchar(1000) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin";
    const REPORT_CHANGE: &'static str = "";
    const IDLE_LIMIT: Option<Duration> = Some(Duration::from_secs(IDLE_SECONDS));

    // An administrator may write despite `read_only`. SQL has no function that raises an error, so
    // this adds 1 to the greatest number. Newer versions of MariaDB show the setting as a word.
    const WRITABLE: &'static str = "~0 + (CONCAT(@@read_only) NOT IN ('0', 'OFF') \
        AND COALESCE(@idgen_origin = @@global.server_id, 1)) > 0";

    const READ_ONLY: Option<&'static str> =
        Some("SELECT '' FROM DUAL WHERE CONCAT(@@read_only) NOT IN ('0', 'OFF')");

    // Only a session has time limits, so the end of the transaction restores them.
    const BEGIN: &'static str = "SET @idgen_idle = @@session.wait_timeout, \
        @idgen_lock = @@session.innodb_lock_wait_timeout; \
        SET SESSION wait_timeout = 10, innodb_lock_wait_timeout = 1; BEGIN";
    const COMMIT: &'static str =
        "COMMIT; SET SESSION wait_timeout = @idgen_idle, innodb_lock_wait_timeout = @idgen_lock";
    const ROLLBACK: &'static str =
        "ROLLBACK; SET SESSION wait_timeout = @idgen_idle, innodb_lock_wait_timeout = @idgen_lock";

    const CONNECTION_LIMIT: &'static str = "SELECT \
        IF(own BETWEEN 1 AND most, 'max_user_connections', 'max_connections'), \
        CONCAT(IF(own BETWEEN 1 AND most, own, most)), NULL \
        FROM (SELECT @@max_user_connections AS own, @@max_connections AS most) AS limits";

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

    /// The tag is the server's id of the connection.
    fn configure(connection: &mut Self::Connection) -> BoxFuture<'_, sqlx::Result<Option<u64>>> {
        Box::pin(async {
            // Without `autocommit`, a write would never become durable. MySQL 8 and later would
            // show a table's time of change from a cache; other servers skip the comment.
            let settings = format!(
                "SET /*!80003 information_schema_stats_expiry = 0, */ autocommit = 1, \
                 wait_timeout = {IDLE_SECONDS}, lock_wait_timeout = 10, innodb_lock_wait_timeout = 10; \
                 SET SESSION {READ_COMMITTED}; {MODES}, CAST(CONNECTION_ID() AS SIGNED)"
            );
            let row =
                Self::rows(connection, &settings, &[]).await?.pop().unwrap_or(Row(Vec::new()));
            let logs_statements = row.number(1) == Some(1);
            if logs_statements {
                let usual = "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ";
                Self::rows(connection, &format!("{usual}; {NOTE_ORIGIN}"), &[]).await?;
            }
            Ok(row.unsigned(2))
        })
    }

    fn configure_write(connection: &mut Self::Connection) -> BoxFuture<'_, sqlx::Result<()>> {
        Box::pin(async {
            let modes = Self::rows(connection, MODES, &[]).await?.pop().unwrap_or(Row(Vec::new()));
            let has_autocommit = modes.number(0) == Some(1);
            if !has_autocommit {
                let why = "the pool's connections commit no write; run `SET autocommit = 1` in its \
                    `after_connect`, or connect by an address";
                return Err(sqlx::Error::Configuration(Refusal(why.into()).into()));
            }
            let logs_statements = modes.number(1) == Some(1);
            let setting =
                if logs_statements { NOTE_ORIGIN.into() } else { format!("SET {READ_COMMITTED}") };
            Self::rows(connection, &setting, &[]).await.map(drop)
        })
    }

    /// Ends no backend. An idle one shows no statement, and `KILL` would commit the write of a busy
    /// one without its replica's confirmation. The session's time limits end the others.
    fn sweep<'a>(
        connection: &'a mut Self::Connection,
        tags: &'a [u64],
    ) -> BoxFuture<'a, sqlx::Result<Option<Vec<Backend>>>> {
        Box::pin(async move {
            // After a restart or a failover, another client can have an old id. Our statements are
            // those with a hexadecimal text, and the commit.
            let ids: Vec<_> = tags.iter().map(u64::to_string).collect();
            let sql = format!(
                "SELECT CAST(id AS SIGNED), CAST(info REGEXP '^COMMIT|_utf8mb4 X' AS SIGNED) \
                 FROM information_schema.processlist \
                 WHERE id IN ({}) AND id <> CONNECTION_ID() AND user = SUBSTRING_INDEX(USER(), '@', 1)",
                ids.join(", ")
            );
            let backend = |row: &Row| {
                Some(Backend { tag: row.unsigned(0)?, is_busy: row.number(1) == Some(1) })
            };
            Ok(Some(Self::rows(connection, &sql, &[]).await?.iter().filter_map(backend).collect()))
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

    fn batch<'a>(
        connection: &'a mut Self::Connection,
        statements: &'a Batch<'a>,
    ) -> BoxFuture<'a, sqlx::Result<Vec<Vec<Row>>>> {
        // A prepared statement would take a second round trip.
        let all: Vec<_> = statements.iter().map(|(sql, values)| with_values(sql, values)).collect();
        Box::pin(async move {
            let sql = all.join("; ");
            // MariaDB gives the result of `CAST(… AS SIGNED)` the type `INT` if that is wide enough.
            results!(connection, sql.as_str(), "BIGINT" | "INT").await
        })
    }

    fn updated<'a>(
        connection: &'a mut Self::Connection,
        sql: &'a str,
        values: &'a [Value],
    ) -> BoxFuture<'a, sqlx::Result<Option<i64>>> {
        Box::pin(async move {
            let done = connection.execute(with_values(sql, values).as_str()).await?;
            Ok((done.rows_affected() > 0).then(|| done.last_insert_id().cast_signed()))
        })
    }
}

/// Replaces each `?` by a value. Text is written in hexadecimal, so no character of it can end its
/// literal, whatever the server's settings are.
fn with_values(sql: &str, values: &[Value]) -> String {
    let mut parts = sql.splitn(values.len() + 1, '?');
    let start = parts.next().unwrap_or_default().to_owned();
    parts.zip(values).fold(start, |sql, (rest, value)| match value {
        Value::Null => format!("{sql}NULL{rest}"),
        Value::Number(number) => format!("{sql}{number}{rest}"),
        Value::Text(text) => {
            let hex: String = text.bytes().map(|byte| format!("{byte:02x}")).collect();
            format!("{sql}_utf8mb4 X'{hex}' COLLATE utf8mb4_bin{rest}")
        }
    })
}
