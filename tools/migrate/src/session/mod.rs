//! A session with a database. Everything else in this crate reaches a database through it.
//!
//! Statements are text, with `?` for each parameter. Parameters and results are integers and strings,
//! and the statements cast them to other types. Engine-specific code is in the file of each driver.

mod address;
mod codes;
mod driver;
#[cfg(feature = "mysql")]
mod mysql;
mod named;
#[cfg(feature = "postgres")]
mod pooler;
#[cfg(feature = "postgres")]
mod postgres;
#[cfg(feature = "postgres")]
mod primary;
mod row;
mod silent;
#[cfg(feature = "sqlite")]
mod sqlite;

use std::sync::Arc;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

pub(crate) use address::{Address, file_of};
pub use address::{engine_of, warnings_about};
pub use idgen_lease::password::without_password;
pub use row::{Row, Value};

use crate::Error;
use driver::{Driver, Each, WriteBehind};
use silent::{Patience, Watched, in_time};

/// A kind of database.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Engine {
    /// PostgreSQL 13 or later.
    Postgres,
    /// MariaDB 10.6 or later, or MySQL 8.4 or later. [`Session::is_mysql`] tells them apart.
    MariaDb,
    /// SQLite, which is built into this crate.
    ///
    /// The migration's triggers also run in the app's own SQLite library, which must be version
    /// 3.35 or later. Version 3.41 or later is needed if the new ids are UUIDs and the database
    /// uses UTF-16.
    Sqlite,
}

/// How long a session tries to take the lock that keeps other operators out. After the previous
/// operator's process ends, the server can take a while to release the lock.
const OPERATOR_LOCK_TIMEOUT: Duration = Duration::from_secs(5);

/// The pause between two attempts to take the operator's lock.
const LOCK_RETRY_PAUSE: Duration = Duration::from_millis(20);

/// The start of the error message for a failed connection attempt.
const CONNECTING: &str = "cannot connect to the database";

/// How long a server may take to accept a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// How long an app waits for the database's answer. This exceeds the session's lock timeout of 5 s,
/// so that a wait for a lock is not mistaken for a lost connection.
pub(crate) const ANSWER_WITHIN: Duration = Duration::from_secs(7);

/// A row of the query [`Facts::replica_lag`](driver::Facts::replica_lag).
#[derive(Deserialize)]
struct ReplicaLag {
    millis: i64,
    replica: String,
}

/// A connection to a database.
#[derive(Debug)]
pub struct Session {
    connection: Box<dyn Driver>,
    /// How long a statement waits for its answer.
    patience: Patience,
    is_mysql: bool,
    /// If a pooler may share the server's session, the SQL that begins a transaction for reading.
    begin_reading: Option<String>,
}

impl Session {
    /// Connects to the database at this address: `postgres://`, `mysql://` or `sqlite:PATH`. The
    /// forms of libpq, JDBC and ORMs work too.
    ///
    /// # Errors
    /// If the database cannot be reached, or the address names no engine that was built in.
    pub async fn connect(address: &str) -> Result<Self, Error> {
        in_time(Patience::Within(CONNECT_TIMEOUT), Self::open(address)).await
    }

    /// Like `connect`, for a session that runs only this crate's statements. They need the isolation
    /// level `READ COMMITTED` even outside of a transaction, whereas an app's own statements must
    /// keep PostgreSQL's default.
    pub(crate) async fn connect_own(address: &str) -> Result<Self, Error> {
        let mut session = Self::connect(address).await?;
        if session.engine() == Engine::Postgres {
            let set = session.run("SET default_transaction_isolation = 'read committed'");
            in_time(Patience::Within(CONNECT_TIMEOUT), set).await?;
        }
        Ok(session)
    }

    fn new(connection: Box<dyn Driver>) -> Self {
        Self { connection, patience: Patience::Endless, is_mysql: false, begin_reading: None }
    }

    /// Like `connect`, but also works through a pooler that lends its sessions for one transaction
    /// at a time. All statements must run between `begin_reading` and `end_reading`.
    pub(crate) async fn connect_to_read(address: &str) -> Result<Self, Error> {
        #[cfg(feature = "postgres")]
        if engine_of(address) == Some(Engine::Postgres) {
            let address = parse_address(address)?;
            let open = postgres::connect_to_read(&address);
            let (connection, begin) = in_time(Patience::Within(CONNECT_TIMEOUT), open).await?;
            return Ok(Self { begin_reading: Some(begin), ..Self::new(connection) });
        }

        Self::connect(address).await
    }

    /// Begins a transaction if the session is from `connect_to_read`, and needs one.
    pub(crate) async fn begin_reading(&mut self) -> Result<(), Error> {
        let Some(begin) = self.begin_reading.clone() else { return Ok(()) };
        self.run(&begin).await
    }

    /// Rolls back the transaction of `begin_reading`, so that no setting stays, and returns `read`.
    pub(crate) async fn end_reading<T>(&mut self, read: Result<T, Error>) -> Result<T, Error> {
        if self.begin_reading.is_none() {
            return read;
        }

        let ended = self.run("ROLLBACK").await;
        read.and_then(|found| ended.map(|()| found))
    }

    async fn open(address: &str) -> Result<Self, Error> {
        let refused = || Error::Address { address: address::scheme_only(address) };
        match engine_of(address).ok_or_else(refused)? {
            #[cfg(feature = "postgres")]
            Engine::Postgres => postgres::connect(&parse_address(address)?).await.map(Self::new),
            #[cfg(feature = "mysql")]
            Engine::MariaDb => mysql::connect(&parse_address(address)?).await,
            #[cfg(feature = "sqlite")]
            Engine::Sqlite => sqlite::connect(parse_address(address)?.url()).await.map(Self::new),
            #[cfg(not(feature = "postgres"))]
            Engine::Postgres => Err(refused()),
            #[cfg(not(feature = "mysql"))]
            Engine::MariaDb => Err(refused()),
            #[cfg(not(feature = "sqlite"))]
            Engine::Sqlite => Err(refused()),
        }
    }

    /// Sets a time limit for every answer from the database. Use this only for statements that are
    /// always quick. If an answer takes longer than `limit`, the connection counts as lost.
    pub(crate) fn answering_within(self, limit: Duration) -> Self {
        Self { patience: Patience::Within(limit), ..self }
    }

    /// Opens a session for long statements, without a fixed timeout. While a statement runs, a
    /// second connection polls the server. The session gives up only if the server is unreachable,
    /// no longer lists the first connection, or shows it as idle.
    pub(crate) async fn connect_for_long(address: &str) -> Result<Self, Error> {
        let mut session = Self::connect_own(address).await?;
        let Some(queries) = &session.connection.facts().connection else { return Ok(session) };

        let id = session.number(queries.id, &[]).await?;
        let watched = Watched::new(address.into(), id, queries.end);
        Ok(Self { patience: Patience::While(Arc::new(watched)), ..session })
    }

    /// The engine of the database.
    #[must_use]
    pub fn engine(&self) -> Engine {
        self.connection.facts().engine
    }

    /// Whether the server is MySQL. Its [`engine`](Self::engine) is [`Engine::MariaDb`].
    #[must_use]
    pub fn is_mysql(&self) -> bool {
        self.is_mysql
    }

    /// Runs statements without parameters.
    ///
    /// # Errors
    /// If the database refuses one of them.
    pub async fn run(&mut self, sql: &str) -> Result<(), Error> {
        in_time(self.patience.clone(), self.connection.run(sql))
            .await
            .map_err(Error::database(shortened(sql)))
    }

    /// Ends a transaction: commits if `done` is `Ok`, and rolls back otherwise.
    pub(crate) async fn commit_or_roll_back<T>(
        &mut self,
        done: Result<T, Error>,
    ) -> Result<T, Error> {
        let ended = match done {
            Ok(found) => self.run("COMMIT").await.map(|()| found),
            Err(error) => Err(error),
        };

        if ended.is_err() {
            // If SQLite is busy, a COMMIT fails and leaves the transaction open too. Report the
            // original error, even if the ROLLBACK fails.
            let _ = self.run("ROLLBACK").await;
        }
        ended
    }

    /// Lets commits return before they are on the disk, if the engine can do that safely.
    ///
    /// If the machine crashes, this session's last transactions may be lost, but each is lost as a
    /// whole. The setting does not put the transactions of other sessions at risk.
    pub(crate) async fn enable_async_commit(&mut self) -> Result<(), Error> {
        let Some(behind) = &self.connection.facts().write_behind else { return Ok(()) };
        let WriteBehind { sql, query, value } = behind;

        // `query` reads a setting of the database. The change is safe only if that setting has
        // `value`.
        let mode = self.text(query, &[]).await?;
        if mode.as_deref() == Some(*value) { self.run(sql).await } else { Ok(()) }
    }

    /// Takes the lock that lets only one operator work on a migration. The lock is released when
    /// the session ends.
    ///
    /// Returns `None` on success. If another session still has the lock after
    /// `OPERATOR_LOCK_TIMEOUT`, returns a description of that session.
    pub(crate) async fn lock_or_get_holder(&mut self, name: &str) -> Result<Option<String>, Error> {
        let begun = tokio::time::Instant::now();
        loop {
            let holder = self.try_lock_or_get_holder(name).await?;
            if holder.is_none() || begun.elapsed() >= OPERATOR_LOCK_TIMEOUT {
                return Ok(holder);
            }
            tokio::time::sleep(LOCK_RETRY_PAUSE).await;
        }
    }

    /// Like `lock_or_get_holder`, without waiting.
    pub(crate) async fn try_lock_or_get_holder(
        &mut self,
        name: &str,
    ) -> Result<Option<String>, Error> {
        in_time(self.patience.clone(), self.connection.try_lock(name)).await
    }

    /// How many milliseconds the slowest replica lags behind, and the replica's name. None if no
    /// replica lags, or if the engine does not know.
    pub(crate) async fn replica_lag(&mut self) -> Result<Option<(i64, String)>, Error> {
        let Some(query) = self.connection.facts().replica_lag else { return Ok(None) };
        let lag = self.row_as::<ReplicaLag>(query, &[]).await?;
        Ok(lag.map(|lag| (lag.millis, lag.replica)))
    }

    /// Runs one statement and returns the number of rows that it changed.
    ///
    /// # Errors
    /// If the database refuses it.
    pub async fn execute(&mut self, sql: &str, parameters: &[Value]) -> Result<u64, Error> {
        let done = in_time(self.patience.clone(), self.connection.execute(sql, parameters)).await;
        done.map_err(Error::database(shortened(sql)))
    }

    /// Calls `each` for every row of a query as it arrives.
    ///
    /// # Errors
    /// If the database refuses the query, or `each` returns an error.
    pub async fn stream(
        &mut self,
        sql: &str,
        parameters: &[Value],
        each: &mut (dyn FnMut(Row) -> Result<(), Error> + Send),
    ) -> Result<(), Error> {
        self.fetch(sql, Some(parameters), &mut |_, row| each(row)).await
    }

    /// Calls `each` for every row. If `parameters` is `None`, `sql` may contain several statements.
    async fn fetch(
        &mut self,
        sql: &str,
        parameters: Option<&[Value]>,
        each: &mut Each<'_>,
    ) -> Result<(), Error> {
        let patience = &self.patience;
        let mut counted = |names: &[String], row| {
            patience.record_row();
            each(names, row)
        };
        in_time(patience.clone(), self.connection.stream(sql, parameters, &mut counted)).await
    }

    /// Runs several statements without parameters in one round trip, and returns their rows. If a
    /// statement fails, runs the SQL `cleanup`, unless that is empty.
    pub(crate) async fn batch(&mut self, sql: &str, cleanup: &str) -> Result<Vec<Row>, Error> {
        self.collect_batch(sql, cleanup, |_, row| Ok(row)).await
    }

    /// Like `batch`, but reads each row as `rows_as` does.
    pub(crate) async fn batch_as<T: DeserializeOwned + Send>(
        &mut self,
        sql: &str,
        cleanup: &str,
    ) -> Result<Vec<T>, Error> {
        self.collect_batch(sql, cleanup, |names, row| read_by_name(sql, names, row)).await
    }

    async fn collect_batch<T: Send>(
        &mut self,
        sql: &str,
        cleanup: &str,
        read: impl Fn(&[String], Row) -> Result<T, Error> + Sync,
    ) -> Result<Vec<T>, Error> {
        let mut rows = Vec::new();
        let mut keep = |names: &[String], row| {
            rows.push(read(names, row)?);
            Ok(())
        };
        let ended = self.fetch(sql, None, &mut keep).await;

        if ended.is_err() && !cleanup.is_empty() {
            // Report the original error, even if the cleanup fails too.
            let _ = self.run(cleanup).await;
        }
        ended.map(|()| rows)
    }

    /// Like `stream`, but sends the SQL as it is, without preparing it.
    pub(crate) async fn stream_batch(
        &mut self,
        sql: &str,
        each: &mut (dyn FnMut(Row) -> Result<(), Error> + Send),
    ) -> Result<(), Error> {
        self.fetch(sql, None, &mut |_, row| each(row)).await
    }

    /// The rows of a query.
    ///
    /// # Errors
    /// If the database refuses it.
    pub async fn rows(&mut self, sql: &str, parameters: &[Value]) -> Result<Vec<Row>, Error> {
        let mut rows = Vec::new();
        let mut keep = |row| {
            rows.push(row);
            Ok(())
        };
        self.stream(sql, parameters, &mut keep).await?;
        Ok(rows)
    }

    /// The first row of a query, if there is one.
    ///
    /// # Errors
    /// If the database refuses it.
    pub async fn row(&mut self, sql: &str, parameters: &[Value]) -> Result<Option<Row>, Error> {
        Ok(self.rows(sql, parameters).await?.into_iter().next())
    }

    /// Like `stream`, but reads each row as `rows_as` does.
    pub(crate) async fn stream_as<T: DeserializeOwned>(
        &mut self,
        sql: &str,
        parameters: &[Value],
        each: &mut (dyn FnMut(T) -> Result<(), Error> + Send),
    ) -> Result<(), Error> {
        let mut read = |names: &[String], row| each(read_by_name(sql, names, row)?);
        self.fetch(sql, Some(parameters), &mut read).await
    }

    /// Reads each row of a query into a struct whose fields are named after the columns. The module
    /// [`named`] lists the types that a field can have.
    pub(crate) async fn rows_as<T: DeserializeOwned + Send>(
        &mut self,
        sql: &str,
        parameters: &[Value],
    ) -> Result<Vec<T>, Error> {
        let mut rows = Vec::new();
        let mut keep = |row| {
            rows.push(row);
            Ok(())
        };
        self.stream_as(sql, parameters, &mut keep).await?;
        Ok(rows)
    }

    /// The first of `rows_as`, if there is one.
    pub(crate) async fn row_as<T: DeserializeOwned + Send>(
        &mut self,
        sql: &str,
        parameters: &[Value],
    ) -> Result<Option<T>, Error> {
        Ok(self.rows_as(sql, parameters).await?.into_iter().next())
    }

    /// Runs a query for a single value. Returns `None` if there is no row, or the value is NULL.
    pub(crate) async fn text(
        &mut self,
        sql: &str,
        parameters: &[Value],
    ) -> Result<Option<String>, Error> {
        Ok(self.row(sql, parameters).await?.and_then(|row| row.optional(0)))
    }

    /// Returns the quoted name `table` if there is such a table or view.
    pub(crate) async fn if_exists(&mut self, table: String) -> Result<Option<String>, Error> {
        match self.run(&format!("SELECT 1 FROM {table} LIMIT 1")).await {
            Ok(()) => Ok(Some(table)),
            Err(error) if error.is_no_table() => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// The first field of each row of a query.
    pub(crate) async fn texts(&mut self, sql: &str) -> Result<Vec<String>, Error> {
        self.rows(sql, &[]).await?.iter().map(|row| row.text(0)).collect()
    }

    /// Runs a query and returns the integer in the first column of its first row. Returns 0 if
    /// there is no row, or if the value is NULL.
    ///
    /// # Errors
    /// If the database refuses it.
    pub async fn number(&mut self, sql: &str, parameters: &[Value]) -> Result<i64, Error> {
        match self.row(sql, parameters).await? {
            Some(row) if row.0.first() != Some(&Value::Null) => row.integer(0),
            _ => Ok(0),
        }
    }
}

/// Reads a row of the query `sql` into a struct.
fn read_by_name<T: DeserializeOwned>(sql: &str, names: &[String], row: Row) -> Result<T, Error> {
    named::read(names, row)
        .map_err(|mismatch| Error::Kept(format!("{}: {mismatch}", shortened(sql))))
}

fn parse_address(address: &str) -> Result<idgen_connect::Address, Error> {
    idgen_connect::Address::of_app(address).map_err(|why| invalid_address_error(why.into()))
}

/// The error for a connection that could not be opened.
#[cfg(any(feature = "postgres", feature = "mysql"))]
fn connection_error(address: &idgen_connect::Address) -> impl Fn(sqlx::Error) -> Error {
    move |error| Error::database(CONNECTING)(idgen_connect::explained(address, error))
}

/// The error for an address that names an engine, but is invalid.
fn invalid_address_error(why: idgen_connect::Fault) -> Error {
    Error::database(CONNECTING)(sqlx::Error::Configuration(why))
}

/// The beginning of a statement, for errors.
pub(crate) fn shortened(sql: &str) -> String {
    let line = sql.split_whitespace().collect::<Vec<_>>().join(" ");
    match line.char_indices().nth(100) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line,
    }
}
