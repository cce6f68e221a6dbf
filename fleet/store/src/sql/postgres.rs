//! The SQL that is specific to PostgreSQL, version 13 and later.
//!
//! Each of our connections has a random *tag*, and begins its statements with a comment that contains
//! it. If we give up a connection, its *backend* (the server's process) can live on. The next
//! connection finds that backend by the tag in `pg_stat_activity`, and ends it.

use core::time::Duration;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use idgen_connect::Address;
use idgen_connect::postgres::Connector;
use sqlx::postgres::PgConnectOptions;
use sqlx::{AssertSqlSafe, Connection as _, PgConnection, Postgres};

use super::engine::{Backend, Batch, Engine, OtherTables, Row, TableLocation, Value, results};
use super::opening::OpenConnection;
use super::schemas::{self, Schemas};
use crate::check::hosts::Hosts;
use crate::client::{Answer, Fault, Pending};
use crate::request;

/// Returns the function that connects to the server of an address.
pub(crate) fn host(address: &Address) -> Result<OpenConnection<Postgres>, Fault> {
    let connector = Arc::new(Connector::new(address)?);
    Ok(Arc::new(move |tag| {
        let connector = Arc::clone(&connector);
        Box::pin(async move {
            if let Some(name) = connector.default_name() {
                let login = tag.map_or(name.into(), login_name);
                return name_unless_pooled(connector.connect_as(&login).await?, login, name).await;
            }

            let Some(tag) = tag else { return connector.connect().await };
            // Log in under a random name, and then change to the user's. `old_backends` looks for
            // that name to tell whether a pooler is in between.
            let connection = connector.connect_as(&login_name(tag)).await?;
            restore_application_name(connection, connector.application_name()).await
        })
    }))
}

impl Engine for Postgres {
    const DIALECT: super::Dialect = super::Dialect::Postgres;

    const NOW: &'static str = "CAST(extract(epoch FROM clock_timestamp()) * 1000000 AS bigint)";

    // Sets `synchronous_commit` to `on` for the transaction, unless it is already `on` or the even
    // stricter `remote_apply`. It also makes sure that the server sends warnings, because only a
    // warning tells us that the wait for a standby was cancelled.
    const DURABLE: &'static str = "(current_setting('synchronous_commit') IN ('on', 'remote_apply') \
        OR set_config('synchronous_commit', 'on', true) = 'on') \
        AND (current_setting('client_min_messages') <> 'error' \
        OR set_config('client_min_messages', 'warning', true) <> '')";

    const READ_ONLY: Option<&'static str> =
        Some("SELECT '' WHERE current_setting('transaction_read_only') = 'on'");

    // Use `SET LOCAL`, because a pooler would pass a session's settings on to other clients.
    const BEGIN: &'static str = "BEGIN ISOLATION LEVEL READ COMMITTED; \
        SET LOCAL idle_in_transaction_session_timeout = '10s'; SET LOCAL lock_timeout = '1s'";

    const REPLACE_AFTER: Option<Duration> = Some(Duration::from_secs(60));

    const CONNECTION_LIMIT: &'static str = "SELECT name, CAST(most AS text), CAST(used AS text) FROM ( \
        SELECT 'max_connections' AS name, CAST(current_setting('max_connections') AS int) \
            - CAST(current_setting('superuser_reserved_connections') AS int) \
            - CAST(COALESCE(current_setting('reserved_connections', true), '0') AS int) AS most, \
            (SELECT sum(numbackends) FROM pg_stat_database) AS used \
        UNION ALL SELECT 'the role''s connection limit', rolconnlimit, NULL FROM pg_roles \
            WHERE rolname = session_user AND NOT rolsuper \
        UNION ALL SELECT 'the database''s connection limit', datconnlimit, NULL FROM pg_database \
            WHERE datname = current_database() AND current_setting('is_superuser') = 'off' \
        ) AS limits WHERE most >= 0 ORDER BY limits.most LIMIT 1";

    fn identity_sql(prefix: &str) -> String {
        format!("(SELECT CAST(token AS text) FROM {prefix}_server)")
    }

    /// This table holds a token that must disappear whenever the server may have lost writes. So
    /// the table is unlogged: PostgreSQL empties it after a crash, on a promoted standby, and in a
    /// restored base backup. The token survives a clean restart.
    fn token_table_sql(prefix: &str) -> String {
        format!(
            "CREATE UNLOGGED TABLE IF NOT EXISTS {prefix}_server \
             (one bigint PRIMARY KEY, token bigint NOT NULL)"
        )
    }

    fn unique_keys(table: &str) -> Option<String> {
        // The columns after the first `indnkeyatts` are those of `INCLUDE`.
        Some(format!(
            "SELECT (SELECT string_agg(CAST(attname AS text), ',' ORDER BY attname) \
             FROM pg_attribute, generate_series(0, indnkeyatts - 1) AS place \
             WHERE attrelid = indrelid AND attnum = indkey[place]) \
             FROM pg_class LEFT JOIN pg_index ON indrelid = pg_class.oid \
             AND indisunique AND indisvalid AND indpred IS NULL \
             WHERE pg_class.oid = to_regclass('{table}') AND relkind IN ('r', 'p')"
        ))
    }

    fn make_tables<'a>(
        connection: &'a mut Self::Connection,
        prefix: &'a str,
        is_schema_explicit: bool,
    ) -> Pending<'a, ()> {
        Box::pin(schemas::make_tables(connection, prefix, is_schema_explicit))
    }

    fn other_tables<'a>(
        connection: &'a mut Self::Connection,
        prefix: &'a str,
        is_schema_explicit: bool,
    ) -> Pending<'a, Option<OtherTables>> {
        Box::pin(async move {
            let schemas = Schemas::read(connection, prefix, is_schema_explicit).await?;
            Ok(schemas.conflict(prefix))
        })
    }

    fn hosts(address: Address) -> Answer<Hosts> {
        Box::pin(super::hosts::ask(address))
    }

    fn find_tables<'a>(
        connection: &'a mut Self::Connection,
        prefix: &'a str,
    ) -> BoxFuture<'a, sqlx::Result<TableLocation>> {
        Box::pin(schemas::find_tables(connection, prefix))
    }

    fn log_in(
        options: PgConnectOptions,
        tag: Option<u64>,
    ) -> BoxFuture<'static, sqlx::Result<PgConnection>> {
        Box::pin(async move {
            let Some(tag) = tag else { return PgConnection::connect_with(&options).await };
            let tagged = options.clone().application_name(&login_name(tag));
            let connection = PgConnection::connect_with(&tagged).await?;
            restore_application_name(connection, options.get_application_name()).await
        })
    }

    /// Ends the backends that [`old_backends`] selects.
    ///
    /// If the backend waits for a standby, its write then shows without a confirmation: see the
    /// module `standby`.
    fn sweep<'a>(
        connection: &'a mut Self::Connection,
        tags: &'a [u64],
    ) -> BoxFuture<'a, sqlx::Result<Option<Vec<Backend>>>> {
        Box::pin(async move {
            let old_backends_sql = old_backends(tags);

            // The session may have switched roles. Only the role that has logged in may see and end
            // its backends, so switch back for this transaction.
            let list = format!(
                "SET LOCAL ROLE NONE; SELECT current_setting('track_activities'); \
                 SELECT CAST(tag AS bigint), state {old_backends_sql}"
            );
            let listed = Self::batch(connection, &[(&list, &[])]).await?;
            let [_set_role, tracks, rows] = &listed[..] else { return Ok(None) };
            // Without this setting, the server shows no statements, and so no tags.
            if tracks.first().and_then(|row| row.text(0)) != Some("on") {
                return Ok(None);
            }

            // A backend that was told to end counts as busy until it is gone.
            let is_ending = !rows.is_empty() && terminate(connection, &old_backends_sql).await?;
            let backend = |row: &Row| {
                let [tag, state] = row.columns();
                Some(Backend {
                    tag: tag.unsigned()?,
                    is_busy: is_ending || state.text()? != "idle",
                })
            };
            Ok(Some(rows.iter().filter_map(backend).collect()))
        })
    }

    fn batch<'a>(
        connection: &'a mut Self::Connection,
        statements: &'a Batch<'a>,
    ) -> BoxFuture<'a, sqlx::Result<Vec<Vec<Row>>>> {
        // Put the values into the text instead of binding them. A prepared statement takes several
        // messages, and a pooler may send each to another backend.
        let mut all: Vec<_> =
            statements.iter().map(|(sql, values)| with_values(sql, values)).collect();

        // Pgpool-II may answer a single query from a standby or from its cache. It sends a message
        // of several statements to the primary.
        let is_padded = all.len() == 1;
        if is_padded {
            all.push("SELECT ''".into());
        }

        Box::pin(async move {
            let sql = request::tag().map(tag_comment).unwrap_or_default() + &all.join("; ");
            let mut results = results!(connection, AssertSqlSafe(sql), "INT8").await?;
            if is_padded {
                results.pop();
            }
            Ok(results)
        })
    }

    fn run_update<'a>(
        connection: &'a mut Self::Connection,
        sql: &'a str,
        values: &'a [Value],
    ) -> BoxFuture<'a, sqlx::Result<Option<i64>>> {
        Box::pin(async move {
            // These settings need no `BEGIN`: the statements of one message form one transaction.
            let settings =
                "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SET LOCAL lock_timeout = '10s'";
            let results = Self::batch(connection, &[(settings, &[]), (sql, values)]).await?;
            Ok(results.last().and_then(|rows| rows.first()?.number(0)))
        })
    }
}

/// The `FROM` and `WHERE` clauses that select the backends whose last statement has one of the tags.
///
/// A pooler can give an idle backend to another client at any moment. So idle backends count only
/// without a pooler. That is the case if the server itself has received this connection's login, with
/// its random name; a pooler logs in with settings of its own.
fn old_backends(tags: &[u64]) -> String {
    let rows: Vec<_> = tags.iter().map(|&tag| format!("({tag}, '{}')", tag_comment(tag))).collect();
    let login = login_name(request::tag().unwrap_or_default());
    format!(
        "FROM pg_stat_activity JOIN (VALUES {rows}) AS tags (tag, comment) \
         ON left(query, length(comment)) = comment \
         WHERE pid <> pg_backend_pid() AND (state <> 'idle' \
         OR (SELECT reset_val FROM pg_settings WHERE name = 'application_name') = '{login}')",
        rows = rows.join(", ")
    )
}

/// Tells the backends that the clauses `old_backends_sql` select to end. Returns whether the server
/// allows that.
async fn terminate(connection: &mut PgConnection, old_backends_sql: &str) -> sqlx::Result<bool> {
    let sql = format!(
        "SET LOCAL ROLE NONE; SELECT CAST(pg_terminate_backend(pid) AS text) {old_backends_sql}"
    );
    match Postgres::rows(connection, &sql, &[]).await {
        Ok(_) => Ok(true),
        // The role may not end backends, so the caller waits for them.
        Err(sqlx::Error::Database(_)) => Ok(false),
        Err(error) => Err(error),
    }
}

/// The `application_name` in the login of a connection that must end old backends.
fn login_name(tag: u64) -> String {
    format!("idgen {tag:016x}")
}

/// Gives a connection this `application_name`, if the server itself has received the name `login`.
/// PgBouncer would leave our name on its backend, for the app's sessions that have no name.
async fn name_unless_pooled(
    mut connection: PgConnection,
    login: String,
    name: &str,
) -> sqlx::Result<PgConnection> {
    let rename = "SELECT set_config('application_name', $2, false) \
        WHERE current_setting('application_name') = $1";
    let names = [Value::Text(login), Value::Text(name.into())];
    Postgres::batch(&mut connection, &[("RESET application_name", &[]), (rename, &names)]).await?;
    Ok(connection)
}

/// Gives a connection the `application_name` that the user has asked for.
async fn restore_application_name(
    mut connection: PgConnection,
    name: Option<&str>,
) -> sqlx::Result<PgConnection> {
    let name = Value::Text(name.unwrap_or_default().into());
    Postgres::rows(&mut connection, "SELECT set_config('application_name', $1, false)", &[name])
        .await?;
    Ok(connection)
}

/// The comment with which each message on the connection with this tag begins.
fn tag_comment(tag: u64) -> String {
    // The comment is a statement of its own. As a part of a `SET` or a `BEGIN`, it would give each
    // connection its own entries in `pg_stat_statements`.
    format!("/* idgen {tag:016x} */; ")
}

/// Replaces `$1`, `$2` and so on by the values. Text other than a plain key is written in
/// hexadecimal, so no character of it can end its literal, whatever the server's settings are.
fn with_values(sql: &str, values: &[Value]) -> String {
    let mut parts = sql.split('$');
    let mut filled = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let digits = part.bytes().take_while(u8::is_ascii_digit).count();
        let (number, rest) = part.split_at(digits);

        match number.parse::<usize>() {
            Ok(number) if (1..=values.len()).contains(&number) => {
                filled += &literal(&values[number - 1]);
                filled += rest;
            }
            // This `$` is not a parameter.
            _ => filled += &format!("${part}"),
        }
    }
    filled
}

fn literal(value: &Value) -> String {
    match value {
        Value::Null => "CAST(NULL AS bigint)".into(),
        Value::Number(number) => format!("CAST('{number}' AS bigint)"),
        // The result of `convert_from` has the collation "C". A comparison with it would use neither
        // the index nor the order of the column.
        Value::Text(text) if is_plain_key(text) => format!("CAST('{text}' AS text)"),
        Value::Text(text) => {
            let hex: String = text.bytes().map(|byte| format!("{byte:02x}")).collect();
            format!("convert_from(decode('{hex}', 'hex'), 'UTF8')")
        }
    }
}

/// Whether the text has only the characters of our keys, none of which needs an escape.
fn is_plain_key(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_./".contains(&byte))
}
