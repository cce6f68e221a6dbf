//! Sessions with MariaDB and MySQL.

use std::borrow::Cow;

use futures_util::future::BoxFuture;
use idgen_connect::Address;
use idgen_connect::mysql::session::{self, Purpose};
use sqlx::error::DatabaseError;
use sqlx::mysql::{MySqlConnection, MySqlDatabaseError, MySqlRow};
use sqlx::{MySql, Row as _};

use super::driver::{Codes, Connection, Facts, driver, take_lock};
use super::{Engine, Row, Session, Value, connection_error, invalid_address_error};
use crate::Error;

driver!(MySql);

pub(super) static FACTS: Facts = Facts {
    engine: Engine::MariaDb,
    connection: Some(Connection {
        id: "SELECT CONNECTION_ID()",
        is_idle: "SELECT command = 'Sleep' FROM information_schema.processlist WHERE id = ?",
        end: "KILL ?",
    }),
    replica_lag: None,
    write_behind: None,
    codes: Codes {
        code,
        lock_timeout: &[("1205", "")],
        // - 1213: a deadlock.
        // - 1020: a row changed after the transaction took its snapshot.
        // - 1146: a missing table, if the table is one of ours. A statement that was prepared
        //   before our triggers existed can fail once with this error.
        // - 1412: a table was rebuilt or indexed after the transaction took its snapshot.
        // - 1615: a table changed several times while MySQL prepared a statement again.
        conflict: &[
            ("1213", ""),
            ("1020", ""),
            ("1412", ""),
            ("1615", ""),
            ("1146", "idgen_migrate_"),
        ],
        invalid_text: &[],
        no_table: &[("1146", "")],
        // The connection was killed, the server is shutting down, or the client was idle too long.
        disconnected: &[("1927", ""), ("1053", ""), ("4031", "")],
        broken_triggers: &[("1064", " has an error in its body")],
    },
};

/// Returns MariaDB's error number, which is more specific than the SQLSTATE.
fn code(error: &dyn DatabaseError) -> Option<String> {
    Some(error.try_downcast_ref::<MySqlDatabaseError>()?.number().to_string())
}

#[derive(Debug)]
struct Connected {
    connection: MySqlConnection,
    is_mysql: bool,
    /// Why this session must change nothing, if the server has kept a harmful setting.
    refusal: Option<String>,
}

/// Connects to the server. A MySQL that is too old is refused before anything is changed.
pub(super) async fn connect(address: &Address) -> Result<Session, Error> {
    let failed = || connection_error(address);
    let options = idgen_connect::mysql::options(address).map_err(invalid_address_error)?;
    let mut connection = idgen_connect::mysql::connect(&options).await.map_err(failed())?;

    // The LIMIT overrides `sql_select_limit`, which may be 0.
    let version = sqlx::query_scalar("SELECT CAST(VERSION() AS CHAR) LIMIT 1");
    let version: String = version.fetch_one(&mut connection).await.map_err(failed())?;
    let is_mysql = !is_mariadb(&version);
    if is_mysql && !is_recent_mysql(&version) {
        return Err(Error::Server { version });
    }

    // These settings:
    //
    // - limit how long a statement waits for a lock;
    // - lift the timeouts for idle and slow sessions, because the operator's lock would be lost if
    //   the server ended the session;
    // - use UTC;
    // - let each statement see what other sessions have committed;
    // - refuse a value that does not fit its column;
    // - on MySQL, read current counters from the catalog.
    let server_specific = if is_mysql {
        "max_execution_time = 0, information_schema_stats_expiry = 0"
    } else {
        "idle_transaction_timeout = 0, idle_readonly_transaction_timeout = 0, \
        idle_write_transaction_timeout = 0, max_statement_time = 0"
    };
    let settings = format!(
        "SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5, time_zone = '+00:00', \
        wait_timeout = 31536000, net_read_timeout = 3600, net_write_timeout = 3600, \
        {server_specific}, sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES'); \
        SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED"
    );
    let prepared = session::prepare(&mut connection, Purpose::AppTables, &settings);
    let refusal = prepared.await.map_err(failed())?.refusal;

    Ok(Session { is_mysql, ..Session::new(Box::new(Connected { connection, is_mysql, refusal })) })
}

/// Tries to take the operator's lock, which is a named lock of the server. Lock names are shared by
/// all databases on the server and have at most 64 characters. So the lock's name is a hash of the
/// database's name and the migration's name.
async fn try_lock(connected: &mut Connected, name: &str) -> Result<Option<String>, Error> {
    // Only commands that change a migration take the lock.
    if let Some(why) = &connected.refusal {
        return Err(Error::Schema(why.clone()));
    }

    // MySQL 9.6 has no `sha1`. On MariaDB the name must stay as it is, because all operators of a
    // migration must take the same lock.
    let lock = match connected.is_mysql {
        true => "concat('idgen migrate ', left(sha2(concat(DATABASE(), '/', ?), 256), 40))",
        false => "concat('idgen migrate ', sha1(concat(DATABASE(), '/', ?)))",
    };

    let take = format!("GET_LOCK({lock}, 0) = 1");
    let holder = format!("CONCAT('connection ', IS_USED_LOCK({lock}))");
    // Both expressions contain the lock's name, so the parameter is bound twice.
    take_lock(connected, &take, &holder, &[name.into(), name.into()]).await
}

/// Whether a version string comes from MariaDB, such as `10.11.19-MariaDB-0+deb12u1`.
fn is_mariadb(version: &str) -> bool {
    version.to_ascii_lowercase().contains("mariadb")
}

/// Whether a version string of MySQL, such as `8.4.3-commercial`, is 8.4 or later.
fn is_recent_mysql(version: &str) -> bool {
    // A part that is not a number becomes `None`, which compares as too old.
    let mut numbers = version.split('.').map(|number| number.parse::<u32>().ok());
    (numbers.next().flatten(), numbers.next().flatten()) >= (Some(8), Some(4))
}

fn as_sent(sql: &str) -> Cow<'_, str> {
    Cow::Borrowed(sql)
}

/// The server takes `?` as it is.
fn statement(sql: &str) -> Cow<'_, str> {
    Cow::Borrowed(sql)
}

/// Reads a field that is not NULL. `kind` is the name of its SQL type.
fn value(row: &MySqlRow, index: usize, kind: &str) -> sqlx::Result<Value> {
    Ok(match kind {
        "TINYINT UNSIGNED" | "SMALLINT UNSIGNED" | "INT UNSIGNED" | "BIGINT UNSIGNED" => {
            let number: u64 = row.try_get_unchecked(index)?;
            // A number of 2^63 or more is passed on as its digits.
            i64::try_from(number).map_or_else(|_| Value::Text(number.to_string()), Value::Integer)
        }
        "BOOLEAN" | "TINYINT" | "SMALLINT" | "MEDIUMINT" | "INT" | "BIGINT" => {
            Value::Integer(row.try_get_unchecked(index)?)
        }
        _ => Value::Text(row.try_get_unchecked(index)?),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mariadb_is_distinguished_from_mysql() {
        for version in ["10.11.19-MariaDB-0+deb12u1", "5.5.5-10.6.4-mariadb-log", "12.0.2-MariaDB"]
        {
            assert!(is_mariadb(version), "{version}");
        }
        assert!(!is_mariadb("8.4.3") && !is_mariadb("9.1.0-commercial"));
    }

    #[test]
    fn mysql_before_8_4_is_too_old() {
        assert!(["8.4.0", "9.1.0-commercial", "10.0.1"].into_iter().all(is_recent_mysql));
        assert!(!["8.0.40", "5.7.44-log", ""].into_iter().any(is_recent_mysql));
    }
}
