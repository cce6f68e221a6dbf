//! Sessions with PostgreSQL.

use std::borrow::Cow;

use futures_util::future::BoxFuture;
use idgen_connect::Address;
use idgen_connect::postgres::{Connector, set_search_path};
use sqlx::error::DatabaseError;
use sqlx::postgres::{PgConnection, PgDatabaseError, PgRow};
use sqlx::{AssertSqlSafe, Executor as _, Postgres, Row as _};

use super::driver::{Codes, Connection, Driver, Facts, driver, take_lock};
use super::primary::{COMMENT, connect_unbalanced};
use super::{Engine, Row, Value, connection_error, invalid_address_error};
use crate::{Error, fnv};

driver!(Postgres);

pub(super) static FACTS: Facts = Facts {
    engine: Engine::Postgres,
    connection: Some(Connection {
        id: "SELECT pg_backend_pid()",
        is_idle: "SELECT state LIKE 'idle%' FROM pg_stat_activity WHERE pid = ?::bigint",
        end: "SELECT pg_terminate_backend(?)",
    }),
    // An archiver such as pg_receivewal replays nothing, so its `replay_lag` only grows.
    replica_lag: Some(
        "SELECT (extract(epoch FROM replay_lag) * 1000)::bigint AS millis, \
         coalesce(nullif(application_name, ''), 'process ' || pid) || coalesce(' at ' || host(client_addr), '') AS replica \
         FROM pg_stat_replication WHERE replay_lag IS NOT NULL AND replay_lsn IS NOT NULL \
         ORDER BY replay_lag DESC, pid LIMIT 1",
    ),
    write_behind: None,
    codes: Codes {
        code,
        lock_timeout: &[("55P03", "")],
        // A deadlock, or a serialisation failure.
        conflict: &[("40P01", ""), ("40001", "")],
        invalid_text: &[("22P02", "")],
        // The table or its schema does not exist.
        no_table: &[("42P01", ""), ("3F000", "")],
        // The server was shut down, has crashed, or accepts no connections yet.
        disconnected: &[("57P01", ""), ("57P02", ""), ("57P03", "")],
        broken_triggers: &[],
    },
};

fn code(error: &dyn DatabaseError) -> Option<String> {
    Some(error.try_downcast_ref::<PgDatabaseError>()?.code().to_owned())
}

#[derive(Debug)]
struct Connected {
    connection: PgConnection,
}

pub(super) async fn connect(address: &Address) -> Result<Box<dyn Driver>, Error> {
    let connection =
        open_connection(&connector(address)?, address).await.map_err(connection_error(address))?;
    Ok(Box::new(Connected { connection }))
}

/// Connects without changing the server's session, which a pooler may share with other clients.
/// Also returns the SQL that begins a read-only transaction with our settings.
pub(super) async fn connect_to_read(address: &Address) -> Result<(Box<dyn Driver>, String), Error> {
    let connection = connector(address)?.connect().await.map_err(connection_error(address))?;
    let path = set_search_path(address, true);
    let begin = format!("BEGIN READ ONLY; {}; {path}", settings("SET LOCAL"));
    Ok((Box::new(Connected { connection }), begin))
}

/// The session sets its search path later, because PgBouncer refuses it as a startup option.
fn connector(address: &Address) -> Result<Connector, Error> {
    Connector::new(&address.without_schema()).map_err(invalid_address_error)
}

/// Returns statements that begin with `set`, and that:
///
/// - limit how long a statement waits for a lock, but not how long it runs, since it may read a
///   whole table;
/// - use UTC, a fixed date style and all digits of a float;
/// - turn `row_security` off, so that a policy that would silently hide rows causes an error;
/// - turn JIT off, because compiling the catalog queries takes longer than running them.
fn settings(set: &str) -> String {
    let all = [
        "lock_timeout = 5000",
        "statement_timeout = 0",
        "timezone = 'UTC'",
        "datestyle = 'ISO, MDY'",
        "extra_float_digits = 2",
        "row_security = off",
        "standard_conforming_strings = on",
        "jit = off",
    ];
    all.map(|setting| format!("{set} {setting}")).join("; ")
}

async fn open_connection(connector: &Connector, address: &Address) -> sqlx::Result<PgConnection> {
    let mut connection = connect_unbalanced(connector).await?;
    let settings = format!("{}; {}", settings("SET"), set_search_path(address, false));
    connection.execute(AssertSqlSafe(settings)).await?;

    // Keep an idle session alive, because the operator's lock would be lost with it. Turn off the
    // server's timeouts, and send keepalive packets so that routers do not drop the connection.
    // Older servers lack some of these settings, so change only those that `pg_settings` lists.
    let keep_alive = "SELECT set_config(name, CASE WHEN name LIKE 'tcp%' THEN '60' ELSE '0' END, false) \
        FROM pg_settings WHERE name IN ('idle_session_timeout', 'idle_in_transaction_session_timeout', \
        'transaction_timeout', 'tcp_keepalives_idle', 'tcp_keepalives_interval')";
    connection.execute(keep_alive).await?;
    Ok(connection)
}

/// Tries to take the operator's lock, which keeps two commands from changing one migration at the
/// same time. It is a PostgreSQL advisory lock.
///
/// The lock's key is a hash of the migration's name and the word `operator`. That word keeps it
/// apart from the migration's other advisory locks, whose keys use a different word.
async fn try_lock(connected: &mut Connected, name: &str) -> Result<Option<String>, Error> {
    let key = fnv::hash(format!("idgen-migrate operator {name}").as_bytes());
    let take = format!("pg_try_advisory_lock({})", key.cast_signed());
    let holder = format!(
        "(SELECT string_agg('pid ' || a.pid || ', since ' || a.backend_start::text, '; ') \
         FROM pg_locks l JOIN pg_stat_activity a USING (pid) WHERE l.locktype = 'advisory' AND l.granted \
         AND l.classid::bigint = {high_half} AND l.objid::bigint = {low_half})",
        high_half = key >> 32,
        low_half = key & 0xffff_ffff
    );

    take_lock(connected, &take, &holder, &[]).await
}

fn as_sent(sql: &str) -> Cow<'_, str> {
    Cow::Owned(format!("{COMMENT}{sql}"))
}

/// Writes `$1`, `$2`, … for each `?` outside of quoted names and strings.
fn statement(sql: &str) -> Cow<'_, str> {
    let mut text = String::with_capacity(sql.len());
    let mut quote = None;
    let mut number = 0;
    for c in sql.chars() {
        match quote {
            None if c == '?' => {
                number += 1;
                text += &format!("${number}");
                continue;
            }
            None if matches!(c, '"' | '\'') => quote = Some(c),
            // An escaped (doubled) quote needs no special case: it closes the text and reopens it.
            Some(open) if c == open => quote = None,
            _ => {}
        }
        text.push(c);
    }
    Cow::Owned(text)
}

/// Reads a field that is not NULL. `kind` is the name of its SQL type.
fn value(row: &PgRow, index: usize, kind: &str) -> sqlx::Result<Value> {
    Ok(match kind {
        "BOOL" => Value::Integer(row.try_get::<bool, _>(index)?.into()),
        "INT2" => Value::Integer(row.try_get::<i16, _>(index)?.into()),
        "INT4" => Value::Integer(row.try_get::<i32, _>(index)?.into()),
        "INT8" => Value::Integer(row.try_get(index)?),
        _ => Value::Text(row.try_get_unchecked(index)?),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_question_marks_outside_quotes_are_parameters() {
        let sql = r#"SELECT "is it?", 'so?''?', "a""?" FROM t WHERE a = ? AND b = ?"#;
        let numbered = r#"SELECT "is it?", 'so?''?', "a""?" FROM t WHERE a = $1 AND b = $2"#;
        assert_eq!(statement(sql), numbered);
    }
}
