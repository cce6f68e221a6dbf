//! Sessions with SQLite.

use std::borrow::Cow;
use std::fs::{File, TryLockError};
use std::io::{Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::str::FromStr as _;
use std::time::Duration;

use futures_util::future::BoxFuture;
use sqlx::error::DatabaseError;
use sqlx::sqlite::{
    SqliteConnectOptions, SqliteConnection, SqliteError, SqliteRow, SqliteSynchronous,
};
use sqlx::{Connection as _, Row as _, Sqlite};

use super::driver::{Codes, Driver, Facts, WriteBehind, driver};
use super::{CONNECTING, Engine, Row, Value};
use crate::Error;

driver!(Sqlite);

pub(super) static FACTS: Facts = Facts {
    engine: Engine::Sqlite,
    connection: None,
    replica_lag: None,
    // With this setting, a commit writes to the write-ahead log but does not wait for the disk. Its
    // changes become durable when a later transaction does wait, because that flushes the whole
    // log.
    write_behind: Some(WriteBehind {
        sql: "PRAGMA synchronous = NORMAL",
        query: "PRAGMA journal_mode",
        value: "wal",
    }),
    codes: Codes {
        code,
        // SQLITE_BUSY and SQLITE_LOCKED, with their extended codes.
        lock_timeout: &[("5", ""), ("261", ""), ("517", ""), ("773", ""), ("6", ""), ("262", "")],
        conflict: &[],
        // SQLite uses code 1 for every kind of invalid statement, so match the message too.
        no_table: &[("1", "no such table")],
        invalid_text: &[],
        disconnected: &[],
        broken_triggers: &[],
    },
};

fn code(error: &dyn DatabaseError) -> Option<String> {
    error.try_downcast_ref::<SqliteError>()?.code().map(Cow::into_owned)
}

/// How much of the database a session may cache, in KiB. The cache is large because the backfill
/// looks rows up in random order.
const CACHE_KIB: u32 = 128 << 10;

/// How many rows a query reads ahead of its consumer.
const ROWS_AHEAD: usize = 1_000;

/// A connection, and the path of its database, from which the lock file's path is derived.
#[derive(Debug)]
struct Connected {
    connection: SqliteConnection,
    file: PathBuf,
    /// The open lock file, while this session holds the lock that keeps other operators out.
    held: Option<File>,
}

pub(super) async fn connect(address: &str) -> Result<Box<dyn Driver>, Error> {
    // Do not create a missing database file, and enforce foreign keys on our own writes. Do not set
    // a journal mode, so that the database keeps the mode that the app chose.
    let options = SqliteConnectOptions::from_str(address)
        .map_err(Error::database(CONNECTING))?
        .create_if_missing(false)
        .foreign_keys(true)
        // With weaker settings, a power failure can undo a commit, such as that of a segment.
        .synchronous(SqliteSynchronous::Extra)
        .pragma("fullfsync", "ON")
        .busy_timeout(Duration::from_secs(5))
        // A negative size means KiB, not pages. It is only a limit: the cache grows as pages are
        // read.
        .pragma("cache_size", format!("-{CACHE_KIB}"))
        // sqlx reads the rows on a separate thread, and buffers this many.
        .row_buffer_size(ROWS_AHEAD);

    let file = options.get_filename().to_owned();
    let connection = SqliteConnection::connect_with(&options)
        .await
        .map_err(|error| connection_error(&file, error))?;
    Ok(Box::new(Connected { connection, file, held: None }))
}

/// Says whether the file is missing. SQLite returns the same error for a missing file and for one
/// that it may not read, and does not name the file.
fn connection_error(file: &Path, error: sqlx::Error) -> Error {
    let doing = match file.try_exists() {
        Ok(false) => format!("{CONNECTING}, because the file {} does not exist", file.display()),
        _ => CONNECTING.into(),
    };
    Error::database(doing)(error)
}

/// Tries to take the lock that keeps two operators from changing a migration at once. Returns
/// `None` on success, or else a description of the current holder.
///
/// SQLite has no advisory locks, so we take an OS lock on a file beside the database, and write our
/// process id into that file. The OS releases the lock when the process ends, even if it crashes.
async fn try_lock(connected: &mut Connected, _name: &str) -> Result<Option<String>, Error> {
    if connected.held.is_some() {
        return Ok(None);
    }

    let mut path = connected.file.clone().into_os_string();
    path.push("-idgen-migrate.lock");
    let failed = |error| {
        let doing = format!("cannot lock {}", path.display());
        Error::database(doing)(sqlx::Error::Io(error))
    };
    let open = File::options().read(true).write(true).create(true).truncate(false).open(&path);
    let mut file = open.map_err(failed)?;

    match file.try_lock() {
        Ok(()) => {}
        // Windows lets nobody else read a locked file.
        Err(TryLockError::WouldBlock) if cfg!(windows) => {
            return Ok(Some("another process".into()));
        }
        Err(TryLockError::WouldBlock) => {
            let mut holder = String::new();
            file.read_to_string(&mut holder).map_err(failed)?;
            return Ok(Some(holder));
        }
        Err(TryLockError::Error(error)) => return Err(failed(error)),
    }

    let me = format!("process {}", std::process::id());
    file.set_len(0).and_then(|()| file.write_all(me.as_bytes())).map_err(failed)?;
    connected.held = Some(file);
    Ok(None)
}

fn as_sent(sql: &str) -> Cow<'_, str> {
    Cow::Borrowed(sql)
}

fn statement(sql: &str) -> Cow<'_, str> {
    Cow::Borrowed(sql)
}

fn value(row: &SqliteRow, index: usize, kind: &str) -> sqlx::Result<Value> {
    Ok(match kind {
        "INTEGER" | "BOOLEAN" => Value::Integer(row.try_get_unchecked(index)?),
        "REAL" => Value::Text(row.try_get_unchecked::<f64, _>(index)?.to_string()),
        _ => Value::Text(row.try_get_unchecked(index)?),
    })
}
