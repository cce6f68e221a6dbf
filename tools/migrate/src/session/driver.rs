//! The interface between a session and one engine's connection. sqlx has different types for each
//! engine, so a macro generates the code that all drivers share.

use std::fmt;

use futures_util::future::BoxFuture;
use sqlx::error::DatabaseError;

use super::{Engine, Row, Value};
use crate::Error;

/// Takes the names of the columns, and each row of a result as it arrives.
pub(super) type Each<'a> = dyn FnMut(&[String], Row) -> Result<(), Error> + Send + 'a;

/// A connection to a database of one engine.
pub(super) trait Driver: fmt::Debug + Send + Sync {
    /// The engine-specific SQL and error codes that every session needs.
    fn facts(&self) -> &'static Facts;

    /// Runs statements without parameters, as they are.
    fn run<'a>(&'a mut self, sql: &'a str) -> BoxFuture<'a, sqlx::Result<()>>;

    /// Runs one statement and returns the number of rows that it changed.
    fn execute<'a>(
        &'a mut self,
        sql: &'a str,
        parameters: &'a [Value],
    ) -> BoxFuture<'a, sqlx::Result<u64>>;

    /// Calls `each` for every row of a query. If `parameters` is `None`, `sql` is not prepared, and
    /// may contain several statements.
    fn stream<'a>(
        &'a mut self,
        sql: &'a str,
        parameters: Option<&'a [Value]>,
        each: &'a mut Each<'a>,
    ) -> BoxFuture<'a, Result<(), Error>>;

    /// Tries once to take the lock that lets only one operator work on a migration. Returns `None`
    /// on success, or a description of the session that has the lock. The lock is released when the
    /// connection ends.
    fn try_lock<'a>(&'a mut self, name: &'a str) -> BoxFuture<'a, Result<Option<String>, Error>>;
}

/// The engine-specific SQL and error codes that every session needs.
pub(super) struct Facts {
    pub(super) engine: Engine,
    /// The queries that find a connection on the server; none where there is no server.
    pub(super) connection: Option<Connection>,
    /// SQL that returns the slowest replica's lag in milliseconds and its name, or no row if no
    /// replica lags. `None` if the engine does not report lag.
    pub(super) replica_lag: Option<&'static str>,
    /// How to let commits return before they reach the disk. `None` if that is not needed, because
    /// the engine already batches its commits.
    pub(super) write_behind: Option<WriteBehind>,
    /// What the engine's error codes mean.
    pub(super) codes: Codes,
}

/// A pattern for database errors: an error code, and a string that the error's message must contain.
/// The text is empty if the code alone is enough.
pub(super) type ErrorPattern = (&'static str, &'static str);

/// What an engine's error codes mean.
pub(super) struct Codes {
    /// Extracts the code from an error. Returns `None` for an error from another engine.
    pub(super) code: fn(&dyn DatabaseError) -> Option<String>,
    /// The statement did not get a lock in time.
    pub(super) lock_timeout: &'static [ErrorPattern],
    /// The same transaction may succeed if it is run again.
    pub(super) conflict: &'static [ErrorPattern],
    /// A table does not exist.
    pub(super) no_table: &'static [ErrorPattern],
    /// A literal is not a valid value of its type, such as an enum.
    pub(super) invalid_text: &'static [ErrorPattern],
    /// The server ended the connection.
    pub(super) disconnected: &'static [ErrorPattern],
    /// The server once failed to load a table's triggers and cached the failure, so statements on
    /// that table keep failing. Only MariaDB reports this.
    pub(super) broken_triggers: &'static [ErrorPattern],
}

/// The queries that identify a connection on the server.
pub(super) struct Connection {
    /// Yields this connection's id.
    pub(super) id: &'static str,
    /// Yields whether the connection with the id given as parameter is idle, also in a transaction.
    /// Yields no row if there is no such connection.
    pub(super) is_idle: &'static str,
    /// The statement that ends a connection, with `?` for its id. It is only shown to the operator.
    pub(super) end: &'static str,
}

/// The SQL that turns on asynchronous commits, which return before the data has reached the disk.
pub(super) struct WriteBehind {
    /// The statement that lets this connection commit without waiting for the disk.
    pub(super) sql: &'static str,
    /// Running `sql` is safe only if this query returns `value`.
    pub(super) query: &'static str,
    pub(super) value: &'static str,
}

/// Tries once to take a lock on the server. `take` is an SQL condition that is true if it got the
/// lock. `holder` is an expression that describes the session that has the lock.
pub(super) async fn take_lock(
    driver: &mut dyn Driver,
    take: &str,
    holder: &str,
    parameters: &[Value],
) -> Result<Option<String>, Error> {
    let query = format!("SELECT CASE WHEN {take} THEN NULL ELSE coalesce({holder}, 'unknown') END");

    let mut found = None;
    let mut keep = |_: &[String], row: Row| {
        found = row.optional(0);
        Ok(())
    };
    driver.stream(&query, Some(parameters), &mut keep).await?;
    Ok(found)
}

/// Implements [`Driver`] for `Connected`. The calling file must define these items:
///
/// - `Connected`, a struct with a `connection` field.
/// - `FACTS` and `try_lock`, to which the trait's methods forward.
/// - `as_sent`, which returns SQL as the server gets it.
/// - `statement`, which replaces each `?` in SQL with the driver's placeholder.
/// - `value`, which reads a field that is not NULL.
macro_rules! driver {
    ($database:ty) => {
        impl super::driver::Driver for Connected {
            fn facts(&self) -> &'static super::driver::Facts {
                &FACTS
            }

            fn run<'a>(&'a mut self, sql: &'a str) -> BoxFuture<'a, sqlx::Result<()>> {
                // sqlx does not prepare SQL that has no parameters, so `sql` can contain several
                // statements.
                Box::pin(async move {
                    let sent = as_sent(sql);
                    let sql = sqlx::AssertSqlSafe(&*sent);
                    sqlx::Executor::execute(&mut self.connection, sql).await.map(drop)
                })
            }

            fn execute<'a>(
                &'a mut self,
                sql: &'a str,
                parameters: &'a [Value],
            ) -> BoxFuture<'a, sqlx::Result<u64>> {
                Box::pin(async move {
                    let sent = as_sent(sql);
                    let sql = statement(&sent);
                    let query = bound(&sql, parameters);
                    Ok(query.execute(&mut self.connection).await?.rows_affected())
                })
            }

            fn stream<'a>(
                &'a mut self,
                sql: &'a str,
                parameters: Option<&'a [Value]>,
                each: &'a mut super::driver::Each<'a>,
            ) -> BoxFuture<'a, Result<(), Error>> {
                Box::pin(async move {
                    let connection = &mut self.connection;
                    let sent = as_sent(sql);
                    let Some(parameters) = parameters else {
                        let rows = sqlx::raw_sql(sqlx::AssertSqlSafe(&*sent)).fetch(connection);
                        return drain(sql, rows, value_or_hex, each).await;
                    };

                    let text = statement(&sent);
                    let rows = bound(&text, parameters).fetch(connection);
                    drain(sql, rows, value, each).await
                })
            }

            fn try_lock<'a>(
                &'a mut self,
                name: &'a str,
            ) -> BoxFuture<'a, Result<Option<String>, Error>> {
                Box::pin(try_lock(self, name))
            }
        }

        type Fetched = <$database as sqlx::Database>::Row;

        /// Like `value`. If that fails, as for bytes that are not UTF-8, returns them in
        /// hexadecimal.
        fn value_or_hex(row: &Fetched, index: usize, kind: &str) -> sqlx::Result<Value> {
            value(row, index, kind).or_else(|_| {
                let bytes: Vec<u8> = row.try_get_unchecked(index)?;
                Ok(Value::Text(bytes.iter().map(|byte| format!("{byte:02x}")).collect()))
            })
        }

        /// Decodes each row with `value`, and passes it to `each`.
        async fn drain(
            sql: &str,
            mut rows: futures_util::stream::BoxStream<'_, sqlx::Result<Fetched>>,
            value: fn(&Fetched, usize, &str) -> sqlx::Result<Value>,
            each: &mut super::driver::Each<'_>,
        ) -> Result<(), Error> {
            use futures_util::TryStreamExt as _;
            use sqlx::Column as _;

            let failed = |error| Error::database(super::shortened(sql))(error);
            let mut names: Vec<String> = Vec::new();
            while let Some(row) = rows.try_next().await.map_err(failed)? {
                // Copy the names only when they change, as between the statements of a batch.
                let current_names = row.columns().iter().map(|column| column.name());
                if !current_names.clone().eq(&names) {
                    names = current_names.map(String::from).collect();
                }

                each(&names, decoded(&row, value).map_err(failed)?)?;
            }
            Ok(())
        }

        fn decoded(
            row: &Fetched,
            value: fn(&Fetched, usize, &str) -> sqlx::Result<Value>,
        ) -> sqlx::Result<Row> {
            use sqlx::{Row as _, TypeInfo as _, ValueRef as _};

            let mut fields = Vec::with_capacity(row.len());
            for index in 0..row.len() {
                let raw = row.try_get_raw(index)?;
                fields.push(match raw.is_null() {
                    true => Value::Null,
                    false => value(row, index, raw.type_info().name())?,
                });
            }
            Ok(Row(fields))
        }

        /// Returns the query with its parameters bound.
        fn bound(
            sql: &str,
            parameters: &[Value],
        ) -> sqlx::query::Query<'static, $database, <$database as sqlx::Database>::Arguments> {
            // The schema changes during a session, so a cached statement could be out of date.
            let query = sqlx::query(sqlx::AssertSqlSafe(sql)).persistent(false);
            parameters.iter().fold(query, |query, value| match value {
                Value::Null => query.bind(None::<String>),
                Value::Integer(number) => query.bind(*number),
                Value::Text(text) => query.bind(text.clone()),
            })
        }
    };
}

pub(super) use driver;
