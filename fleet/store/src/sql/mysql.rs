//! The SQL that is specific to MariaDB and MySQL.

use core::time::Duration;

use futures_util::future::BoxFuture;
use idgen_connect::mysql::session::{self, Purpose};
use sqlx::{AssertSqlSafe, Executor, MySql};

use super::engine::{Backend, Batch, Configured, Ending, Engine, Row, Value, results};
use super::evidence::CANARY_COLUMN;
use crate::client::Refusal;

/// Reads whether the session commits each write, whether the server logs statements, and whether a
/// bare COMMIT does more than commit.
const SELECT_MODES: &str = "SELECT CAST(@@autocommit AS SIGNED), \
    CAST(@@log_bin AND @@binlog_format = 'STATEMENT' AS SIGNED), \
    CAST(CONCAT(@@completion_type) IN ('CHAIN', 'RELEASE') AS SIGNED) LIMIT 1";

/// Builds the statements that end a transaction with these words, and undo `Engine::BEGIN`.
macro_rules! ending {
    ($words:literal) => {
        Ending { commit: ending!("COMMIT", $words), rollback: ending!("ROLLBACK", $words) }
    };
    ($verb:literal, $words:literal) => {
        concat!(
            $verb,
            $words,
            "; SET SESSION wait_timeout = @idgen_idle, innodb_lock_wait_timeout = @idgen_lock"
        )
    };
}

/// For a session whose `completion_type` would begin another transaction, or close the connection.
/// Other sessions do without these words, because Vitess may lack them.
const EXPLICIT_ENDING: Ending = ending!(" AND NO CHAIN NO RELEASE");

/// A client that renews a lease updates the block's record, and only reads the namespace's record.
/// At the default isolation level, that read would take a lock too. A client that acquires a block
/// locks the same two records in the opposite order, so the two clients could deadlock.
///
/// A server that logs statements (`binlog_format = STATEMENT`) refuses writes at `READ COMMITTED`.
/// There the default level applies, and the loser of a deadlock tries again.
const READ_COMMITTED: &str = "TRANSACTION ISOLATION LEVEL READ COMMITTED";

/// Stores the id of the server that the client is connected to in a variable of the session.
///
/// If the server logs statements, its replicas run each write again, with [`Engine::WRITABLE`]. On
/// a read-only replica, that condition would raise its error and stop the replication. The log
/// carries this variable along with the statement. So the condition sees that a replica has another
/// id, and raises no error there.
const SET_ORIGIN: &str = "SET @idgen_origin = @@global.server_id";

/// The seconds after which the server closes an idle connection of our own.
const IDLE_SECONDS: u64 = 60;

impl Engine for MySql {
    const DIALECT: super::Dialect = super::Dialect::MySql;

    const NOW: &'static str = super::MYSQL_NOW;
    const TEXT: &'static str = "varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin";
    const LONG_TEXT: &'static str = "varchar(1000) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin";

    // Only InnoDB has row locks, and only its newer row formats allow keys of this length.
    const TABLE_OPTIONS: &'static str = " ENGINE = InnoDB ROW_FORMAT = DYNAMIC";
    const OVERRIDES_TABLE_OPTIONS: Option<&'static str> = Some(
        "SHOW VARIABLES WHERE variable_name = 'enforce_storage_engine' \
         AND LENGTH(value) > 0 AND value <> 'InnoDB'",
    );

    const REPORT_CHANGE: &'static str = "";
    const IDLE_LIMIT: Option<Duration> = Some(Duration::from_secs(IDLE_SECONDS));

    // The server lets an administrator write despite `read_only`, so the statement must fail by
    // itself. No SQL function raises an error, so this condition causes an overflow: `~0` is the
    // greatest unsigned number, and a read-only server adds 1 to it. `is_read_only` recognises that
    // error. `SET_ORIGIN` explains `@idgen_origin`, which is NULL unless statements are logged.
    // Newer versions of MariaDB show `read_only` as a word, so it is compared as text.
    const WRITABLE: &'static str = "~0 + (CONCAT(@@read_only) NOT IN ('0', 'OFF') \
        AND COALESCE(@idgen_origin = @@global.server_id, 1)) > 0";

    const READ_ONLY: Option<&'static str> =
        Some("SELECT '' FROM DUAL WHERE CONCAT(@@read_only) NOT IN ('0', 'OFF')");

    const SERVER_ID: Option<&'static str> = Some("SELECT CONCAT(@@server_id) FROM DUAL");

    // MySQL cannot set time limits for one transaction. So `BEGIN` saves and changes those of the
    // session, and `ENDING` restores them.
    const BEGIN: &'static str = "SET @idgen_idle = @@session.wait_timeout, \
        @idgen_lock = @@session.innodb_lock_wait_timeout; \
        SET SESSION wait_timeout = 10, innodb_lock_wait_timeout = 1; START TRANSACTION";
    const ENDING: Ending = ending!("");

    const CONNECTION_LIMIT: &'static str = "SELECT \
        IF(own BETWEEN 1 AND most, 'max_user_connections', 'max_connections'), \
        CONCAT(IF(own BETWEEN 1 AND most, own, most)), NULL \
        FROM (SELECT @@max_user_connections AS own, @@max_connections AS most) AS limits";

    fn identity_sql(prefix: &str) -> String {
        format!("(SELECT CONCAT(@@server_id, '-', token) FROM {prefix}_server)")
    }

    /// Clients detect possible lost writes by watching the server's identity. The identity consists
    /// of `server_id` and a random token in this table.
    ///
    /// After a failover, the replica has a copy of the token, but a different `server_id`. A
    /// restart is detected separately, by the evidence.
    ///
    /// For compatibility: earlier releases created this as a `MEMORY` table, which a restart
    /// empties. This release does not, because managed services and Group Replication forbid that
    /// engine.
    fn token_table_sql(prefix: &str) -> String {
        format!(
            "CREATE TABLE IF NOT EXISTS {prefix}_server \
             (one bigint PRIMARY KEY, token bigint NOT NULL, {CANARY_COLUMN})"
        )
    }

    fn unique_keys(table: &str) -> Option<String> {
        let is_ours = format!("table_schema = DATABASE() AND table_name = '{table}'");
        // MariaDB adds a column to each key of a system-versioned table, which has another type.
        let is_ordinary = format!(
            "EXISTS (SELECT 1 FROM information_schema.tables \
             WHERE {is_ours} AND table_type = 'BASE TABLE')"
        );

        // The first `SELECT` lists the unique indexes. A user with privileges on single columns may
        // not see those. So the second derives the primary key from the columns, and returns a row
        // for any ordinary table.
        Some(format!(
            "SELECT GROUP_CONCAT(LOWER(column_name) ORDER BY column_name) \
             FROM information_schema.statistics WHERE {is_ours} AND non_unique = 0 \
             AND {is_ordinary} GROUP BY index_name UNION ALL \
             SELECT GROUP_CONCAT(IF(column_key = 'PRI', LOWER(column_name), NULL) \
             ORDER BY column_name) \
             FROM information_schema.columns WHERE {is_ours} AND {is_ordinary} \
             GROUP BY table_name"
        ))
    }

    /// Returns `CONNECTION_ID()` as the tag by which `sweep` finds this connection later.
    fn configure(connection: &mut Self::Connection) -> BoxFuture<'_, sqlx::Result<Configured>> {
        Box::pin(async {
            // MySQL 8 and later would show a table's time of change from a cache, and that time is
            // part of the evidence. Only those versions run the `/*!80003 … */` comment, which turns
            // the cache off.
            let settings = format!(
                "SET /*!80003 information_schema_stats_expiry = 0, */ \
                 wait_timeout = {IDLE_SECONDS}, lock_wait_timeout = 10, innodb_lock_wait_timeout = 10; \
                 SET SESSION {READ_COMMITTED}"
            );
            let prepared = session::prepare(connection, Purpose::Store, &settings).await?;
            crate::request::restart_timeout();

            if prepared.logs_statements {
                // Such a server refuses writes at `READ COMMITTED`, so go back to the default
                // level.
                let usual = "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ";
                Self::rows(connection, &format!("{usual}; {SET_ORIGIN}"), &[]).await?;
            }
            Ok(Configured { tag: prepared.id, refusal: prepared.refusal })
        })
    }

    /// Prepares a connection from the program's pool for one transaction. The session's settings
    /// belong to the program, so this fails if `autocommit` is off instead of turning it on.
    fn configure_write(connection: &mut Self::Connection) -> BoxFuture<'_, sqlx::Result<Ending>> {
        Box::pin(async {
            let modes = Self::rows(connection, SELECT_MODES, &[]).await?.pop().unwrap_or_default();
            let [autocommit, logs_statements, has_completion] = modes.columns();
            if !is_true(autocommit) {
                let why = "the pool's connections commit no write; run `SET autocommit = 1` in its \
                    `after_connect`, or connect by an address";
                return Err(sqlx::Error::Configuration(Refusal(why.into()).into()));
            }

            let setting = if is_true(logs_statements) {
                SET_ORIGIN.into()
            } else {
                format!("SET {READ_COMMITTED}")
            };
            Self::rows(connection, &setting, &[]).await?;

            Ok(if is_true(has_completion) { EXPLICIT_ENDING } else { Self::ENDING })
        })
    }

    /// Lists the *backends*, the server's threads for connections that we have given up. Ends none.
    ///
    /// An idle backend shows no statement, so it could belong to another client. If it is ours, the
    /// session's `wait_timeout` ends it. A busy backend may be waiting for a replica, and `KILL`
    /// would commit its write without that confirmation.
    fn sweep<'a>(
        connection: &'a mut Self::Connection,
        tags: &'a [u64],
    ) -> BoxFuture<'a, sqlx::Result<Option<Vec<Backend>>>> {
        Box::pin(async move {
            // After a restart or a failover, another client can have one of our old ids. So a
            // backend counts as busy only if its statement looks like ours: it is a commit, or it
            // has a hexadecimal literal from `with_values`.
            let ids: Vec<_> = tags.iter().map(u64::to_string).collect();
            let sql = format!(
                "SELECT CAST(id AS SIGNED), CAST(info REGEXP '^COMMIT|_utf8mb4 X' AS SIGNED) \
                 FROM information_schema.processlist \
                 WHERE id IN ({}) AND id <> CONNECTION_ID() AND user = SUBSTRING_INDEX(USER(), '@', 1)",
                ids.join(", ")
            );
            let rows = Self::rows(connection, &sql, &[]).await?;

            let backend = |row: &Row| {
                let [id, runs_our_statement] = row.columns();
                Some(Backend { tag: id.unsigned()?, is_busy: is_true(runs_our_statement) })
            };
            Ok(Some(rows.iter().filter_map(backend).collect()))
        })
    }

    /// MySQL's `UPDATE` has no `RETURNING`. To return the server's time anyway, the statement
    /// passes it to `LAST_INSERT_ID()`, whose value is sent with the statement's result.
    ///
    /// The key must be outside of the subquery, or the server reads every record.
    fn update(prefix: &str, changes: &str, record: &str, guards: &str) -> String {
        format!(
            "UPDATE {prefix}_nodes AS node SET {changes}, written = LAST_INSERT_ID({now}) \
             WHERE {record} AND EXISTS (SELECT 1 FROM {prefix}_namespaces AS space WHERE {guards})",
            now = Self::NOW
        )
    }

    fn batch<'a>(
        connection: &'a mut Self::Connection,
        statements: &'a Batch<'a>,
    ) -> BoxFuture<'a, sqlx::Result<Vec<Vec<Row>>>> {
        // Put the values into the text, because a prepared statement would take a second round
        // trip.
        let all: Vec<_> = statements.iter().map(|(sql, values)| with_values(sql, values)).collect();
        Box::pin(async move {
            let sql = all.join("; ");
            // MariaDB gives the result of `CAST(… AS SIGNED)` the type `INT` if that is wide
            // enough.
            results!(connection, AssertSqlSafe(sql), "BIGINT" | "INT").await
        })
    }

    fn run_update<'a>(
        connection: &'a mut Self::Connection,
        sql: &'a str,
        values: &'a [Value],
    ) -> BoxFuture<'a, sqlx::Result<Option<i64>>> {
        Box::pin(async move {
            let done = connection.execute(AssertSqlSafe(with_values(sql, values))).await?;
            if done.rows_affected() == 0 {
                return Ok(None);
            }
            Ok(Some(done.last_insert_id().cast_signed()))
        })
    }
}

fn is_true(value: &Value) -> bool {
    value.number() == Some(1)
}

/// Replaces each `?` by a value. Text is written in hexadecimal, so no character of it can end its
/// literal, whatever the server's settings are.
fn with_values(sql: &str, values: &[Value]) -> String {
    let mut parts = sql.splitn(values.len() + 1, '?');
    let mut filled = parts.next().unwrap_or_default().to_owned();
    for (value, rest) in values.iter().zip(parts) {
        filled += &literal(value);
        filled += rest;
    }
    filled
}

fn literal(value: &Value) -> String {
    match value {
        Value::Null => "NULL".into(),
        Value::Number(number) => number.to_string(),
        Value::Text(text) => {
            let hex: String = text.bytes().map(|byte| format!("{byte:02x}")).collect();
            format!("_utf8mb4 X'{hex}' COLLATE utf8mb4_bin")
        }
    }
}
