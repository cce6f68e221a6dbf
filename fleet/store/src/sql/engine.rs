//! The trait that hides the differences between PostgreSQL, MySQL and SQLite.

use core::time::Duration;

use futures_util::future::BoxFuture;
use idgen_connect::Address;
use sqlx::{Connection, Database};

use super::evidence::EvidenceSource;
use crate::check::Concern;
use crate::check::hosts::Hosts;
use crate::client::{Answer, Pending, Refusal};

/// The server's process or thread for a connection that we have given up, as the server still shows
/// it.
pub(crate) struct Backend {
    /// The number that identifies the connection: see [`Engine::configure`].
    pub(super) tag: u64,
    pub(super) is_busy: bool,
}

/// A connection of our own, after [`Engine::configure`].
#[derive(Default)]
pub(crate) struct Configured {
    /// The number by which [`Engine::sweep`] finds its backend. With `None`, it gets a random one.
    pub(super) tag: Option<u64>,
    /// Why it must not write, if the server has kept a harmful setting.
    pub(super) refusal: Option<String>,
}

/// The statements that end a transaction of [`Engine::BEGIN`], and with it its time limits.
#[derive(Clone, Copy)]
pub(crate) struct Ending {
    pub(super) commit: &'static str,
    pub(super) rollback: &'static str,
}

/// Statements with their values.
pub(crate) type Batch<'a> = [(&'a str, &'a [Value])];

/// The values of a statement without parameters.
pub(super) const NO_VALUES: &[Value] = &[];

/// The databases, for code that differs in more than a piece of SQL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(dead_code, reason = "a build may have only some of the databases")]
pub(crate) enum Dialect {
    Postgres,
    /// MariaDB and MySQL.
    MySql,
    Sqlite,
}

/// A kind of database, with the parts of the SQL that differ.
///
/// Statements have a `?` for each parameter.
pub(crate) trait Engine: Database + EvidenceSource {
    const DIALECT: Dialect;

    /// An SQL expression for the server's time, in microseconds since 1970. The time must not be
    /// earlier than the start of the statement.
    const NOW: &'static str;

    /// Begins a transaction that writes. A server must end it after 10 s without a statement, so that
    /// a vanished client holds no lock. It must fail a statement that waits 1 s for a row's lock.
    const BEGIN: &'static str;

    /// Ends that transaction, unless [`configure_write`](Self::configure_write) says otherwise.
    const ENDING: Ending = Ending { commit: "COMMIT", rollback: "ROLLBACK" };

    /// The time after which the server closes an idle connection of our own, if it does.
    const IDLE_LIMIT: Option<Duration> = None;

    /// The idle time after which we replace a connection that the server would keep open. A firewall
    /// may have dropped it without telling either side.
    const REPLACE_AFTER: Option<Duration> = None;

    /// A query for the server's lowest limit on connections. It returns three strings: the limit's
    /// name, its value, and how many connections are open.
    const CONNECTION_LIMIT: &'static str = "";

    /// The suffix of a query that locks its rows until the transaction ends.
    const LOCK: &'static str = " FOR UPDATE";

    /// An always-true SQL condition that is included for its side effect: it makes the server flush
    /// the transaction to disk before answering. The default has no side effect.
    const DURABLE: &'static str = "1 = 1";

    /// An SQL condition for every statement that writes. It is true, or else it fails the statement
    /// because the server [is read-only](is_read_only). The default suits a server that makes no
    /// exception for its administrators.
    const WRITABLE: &'static str = "1 = 1";

    /// A query that returns a row if the server is a replica or read-only.
    const READ_ONLY: Option<&'static str> = None;

    /// A query whose answer differs between a primary and its replicas.
    const SERVER_ID: Option<&'static str> = None;

    /// The type of text columns. It must compare byte by byte.
    const TEXT: &'static str = "text";

    /// The type of text columns of up to 1,000 bytes. It must compare byte by byte.
    const LONG_TEXT: &'static str = "text";

    /// The end of each `CREATE TABLE`.
    const TABLE_OPTIONS: &'static str = "";

    /// A query that returns a setting's name and value if it would override `TABLE_OPTIONS`.
    const OVERRIDES_TABLE_OPTIONS: Option<&'static str> = None;

    /// The suffix for a statement that is passed to [`run_update`](Self::run_update). The default
    /// makes the statement return a row if it changed anything.
    const REPORT_CHANGE: &'static str = " RETURNING CAST(1 AS bigint)";

    /// Returns an SQL expression for the server's identity (`Incarnation::server`). The identity
    /// must change whenever the server may have lost writes.
    ///
    /// Except on SQLite, the identity is based on a random token that is stored in the database. If
    /// the token is missing, the expression is NULL, and the client must store a new token.
    fn identity_sql(prefix: &str) -> String;

    /// Returns the SQL that creates the table for the token that identifies the server.
    fn token_table_sql(prefix: &str) -> String;

    /// A query that returns, for each unique index of a table, its sorted columns joined by commas. It
    /// returns at least one row if the table exists. The default suits a database that cannot add a
    /// primary key to an existing table.
    fn unique_keys(_table: &str) -> Option<String> {
        None
    }

    /// Creates the missing tables. The last argument says that the user has chosen their schema
    /// explicitly, in which case they are created even if another schema already has a set.
    fn make_tables<'a>(
        connection: &'a mut Self::Connection,
        prefix: &'a str,
        _is_chosen: bool,
    ) -> Pending<'a, ()> {
        Box::pin(async move {
            if let Some(sql) = Self::OVERRIDES_TABLE_OPTIONS
                && let Some(row) = Self::rows(connection, sql, &[]).await?.first()
                && let [Some(setting), Some(value)] = row.texts()
            {
                let why = format!(
                    "with {setting} = {value}, idgen's tables would lack row locks, so two clients \
                     could take one node id; clear that setting while idgen creates its tables"
                );
                return Err(Refusal(why).into());
            }

            // `CREATE TABLE` takes no condition. So a query before it fails on a read-only server.
            let guard = format!("SELECT CASE WHEN {} THEN '' END", Self::WRITABLE);
            for sql in schema::<Self>(prefix).split_terminator(";\n") {
                Self::batch(connection, &[(&guard, &[]), (sql, &[])]).await?;
            }
            Ok(())
        })
    }

    /// Looks for idgen's tables in other schemas, which another user might reach with the same
    /// address.
    fn other_tables<'a>(
        _connection: &'a mut Self::Connection,
        _prefix: &'a str,
        _is_chosen: bool,
    ) -> Pending<'a, Option<OtherTables>> {
        Box::pin(async { Ok(None) })
    }

    /// See `StoreClient::hosts`. The default suits an address with one host.
    fn hosts(_address: Address) -> Answer<Hosts> {
        Box::pin(async { Ok(Hosts::default()) })
    }

    /// Looks for the tables of a prefix that begins with a schema.
    fn find_tables<'a>(
        _connection: &'a mut Self::Connection,
        _prefix: &'a str,
    ) -> BoxFuture<'a, sqlx::Result<TableLocation>> {
        Box::pin(async { Ok(TableLocation::NamedSchema) })
    }

    /// Opens a connection as an [`OpenConnection`](super::OpenConnection) does.
    fn log_in(
        options: <Self::Connection as Connection>::Options,
        _tag: Option<u64>,
    ) -> BoxFuture<'static, sqlx::Result<Self::Connection>> {
        Box::pin(async move { Self::Connection::connect_with(&options).await })
    }

    /// Changes the settings of a new connection of our own, if the server's defaults may not suit
    /// idgen.
    fn configure(_connection: &mut Self::Connection) -> BoxFuture<'_, sqlx::Result<Configured>> {
        Box::pin(async { Ok(Configured::default()) })
    }

    /// Lists the backends with these tags, and tells them to end where that is safe. Returns `None`
    /// if the server cannot list them.
    fn sweep<'a>(
        _connection: &'a mut Self::Connection,
        _tags: &'a [u64],
    ) -> BoxFuture<'a, sqlx::Result<Option<Vec<Backend>>>> {
        Box::pin(async { Ok(None) })
    }

    /// Like [`configure`](Self::configure) for a connection from the program's pool, whose settings
    /// must stay. It affects only the next transaction, and returns the statements that end it.
    fn configure_write(_connection: &mut Self::Connection) -> BoxFuture<'_, sqlx::Result<Ending>> {
        Box::pin(async { Ok(Self::ENDING) })
    }

    /// If the changes of [`configure_write`](Self::configure_write) outlast a transaction, returns
    /// the statements that restore the connection's present settings.
    fn save_settings(
        _connection: &mut Self::Connection,
    ) -> BoxFuture<'_, sqlx::Result<Option<String>>> {
        Box::pin(async { Ok(None) })
    }

    /// The SQL that updates one record, and returns the server's time. The condition `record` finds
    /// the row `node` by its key, and `guards` may also use its namespace's row `space`.
    fn update(prefix: &str, changes: &str, record: &str, guards: &str) -> String {
        format!(
            "UPDATE {prefix}_nodes AS node SET {changes}, written = {now} \
             FROM {prefix}_namespaces AS space WHERE {record} AND {guards} RETURNING written",
            now = Self::NOW
        )
    }

    /// Runs statements in one round trip until one fails, and returns the rows of each.
    fn batch<'a>(
        connection: &'a mut Self::Connection,
        statements: &'a Batch<'a>,
    ) -> BoxFuture<'a, sqlx::Result<Vec<Vec<Row>>>>;

    /// Runs a statement, and returns its rows.
    fn rows<'a>(
        connection: &'a mut Self::Connection,
        sql: &'a str,
        values: &'a [Value],
    ) -> BoxFuture<'a, sqlx::Result<Vec<Row>>> {
        Box::pin(async move {
            Ok(Self::batch(connection, &[(sql, values)]).await?.pop().unwrap_or_default())
        })
    }

    /// Runs a conditional write, and returns `None` if it has changed no row. For the statement of
    /// [`update`](Self::update), the number is the server's time.
    fn run_update<'a>(
        connection: &'a mut Self::Connection,
        sql: &'a str,
        values: &'a [Value],
    ) -> BoxFuture<'a, sqlx::Result<Option<i64>>> {
        Box::pin(async move {
            let rows = Self::rows(connection, sql, values).await?;
            Ok(rows.first().and_then(|row| row.number(0)))
        })
    }
}

/// Returns the SQL that creates all tables.
pub(super) fn schema<DB: Engine>(prefix: &str) -> String {
    let text = DB::TEXT;
    let statements = [
        format!(
            "CREATE TABLE IF NOT EXISTS {prefix}_namespaces (namespace {text} PRIMARY KEY, \
             format bigint NOT NULL, realm {text} NOT NULL, \
             longest_window bigint NOT NULL, max_skew bigint NOT NULL, \
             server_skew bigint NOT NULL, incarnation bigint NOT NULL, server {text} NOT NULL, \
             first_seen bigint)"
        ),
        format!(
            "CREATE TABLE IF NOT EXISTS {prefix}_nodes (namespace {text} NOT NULL, \
             first_node bigint NOT NULL, bits bigint NOT NULL, last_node bigint NOT NULL, \
             stamp bigint NOT NULL, mark bigint NOT NULL, term bigint NOT NULL, \
             written bigint NOT NULL, holder {text} NOT NULL, \
             PRIMARY KEY (namespace, first_node, bits))"
        ),
        format!(
            "CREATE TABLE IF NOT EXISTS {prefix}_sequences (name {text} PRIMARY KEY, \
             record {} NOT NULL)",
            DB::LONG_TEXT
        ),
        DB::token_table_sql(prefix),
    ];

    let statements = statements.iter().filter(|sql| !sql.is_empty());
    statements.map(|sql| format!("{sql}{};\n", DB::TABLE_OPTIONS)).collect()
}

/// Where a connection finds the tables of a prefix that begins with a schema.
#[derive(PartialEq, Eq)]
pub(crate) enum TableLocation {
    /// In that schema.
    NamedSchema,
    /// Not there, but in this schema of the session's search path.
    SearchPath(String),
    Nowhere,
}

/// A set of idgen's tables that a connection does not use.
pub(crate) struct OtherTables {
    /// Whether the connection has a schema to use anyway: one that has tables, or that the user has
    /// chosen. If not, it must create no tables.
    pub(crate) has_own_schema: bool,
    /// The schemas that have the other sets.
    pub(crate) schemas: String,
    /// The explanation for the operator.
    pub(crate) concern: Concern,
}

/// Whether the server aborted a transaction because it conflicted with another.
pub(super) fn is_conflict(error: &sqlx::Error) -> bool {
    let Some(error) = error.as_database_error() else { return false };
    #[cfg(feature = "mysql")]
    if let Some(error) = error.try_downcast_ref::<sqlx::mysql::MySqlDatabaseError>()
        && error.number() == 1020
    {
        // With `innodb_snapshot_isolation`, a row has changed since the statement's snapshot.
        return true;
    }
    // A serialization failure, or a deadlock.
    matches!(error.code().as_deref(), Some("40001" | "40P01"))
}

/// Whether a statement has waited for a lock as long as it may.
pub(super) fn is_lock_timeout(error: &sqlx::Error) -> bool {
    let Some(error) = error.as_database_error() else { return false };
    #[cfg(feature = "mysql")]
    if let Some(error) = error.try_downcast_ref::<sqlx::mysql::MySqlDatabaseError>() {
        return error.number() == 1205; // ER_LOCK_WAIT_TIMEOUT
    }
    error.code().as_deref() == Some("55P03") // lock_not_available
}

/// Whether a write has failed because the server is read-only.
pub(super) fn is_read_only(error: &sqlx::Error) -> bool {
    let Some(error) = error.as_database_error() else { return false };
    #[cfg(feature = "mysql")]
    if let Some(error) = error.try_downcast_ref::<sqlx::mysql::MySqlDatabaseError>() {
        // The first three report a read-only option, transaction or mode. 1690 is a numeric
        // overflow, which `Engine::WRITABLE` causes on purpose if the server is read-only.
        return matches!(error.number(), 1290 | 1792 | 1836 | 1690);
    }
    error.code().as_deref() == Some("25006") // read_only_sql_transaction
}

/// PostgreSQL and MySQL each have an SQLSTATE for a missing table. SQLite has only its message.
pub(crate) fn is_missing_table(error: &sqlx::Error) -> bool {
    error.as_database_error().is_some_and(|error| {
        matches!(error.code().as_deref(), Some("42P01" | "42S02"))
            || error.message().starts_with("no such table")
    })
}

/// A parameter, or a field of a row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Value {
    Null,
    Number(i64),
    Text(String),
}

/// Each method returns `None` for NULL, and for a value of another type.
impl Value {
    pub(crate) const fn number(&self) -> Option<i64> {
        match self {
            Self::Number(number) => Some(*number),
            _ => None,
        }
    }

    pub(crate) fn unsigned(&self) -> Option<u64> {
        self.number().map(i64::cast_unsigned)
    }

    pub(crate) fn text(&self) -> Option<&str> {
        match self {
            Self::Text(text) => Some(text),
            _ => None,
        }
    }
}

impl From<i64> for Value {
    fn from(number: i64) -> Self {
        Self::Number(number)
    }
}

impl From<String> for Value {
    fn from(text: String) -> Self {
        Self::Text(text)
    }
}

/// Some databases have no unsigned integers, so a `u64` is stored as the `i64` with the same bits.
/// Large values become negative. That does no harm, because the SQL only compares them for
/// equality.
impl From<u64> for Value {
    fn from(number: u64) -> Self {
        Self::Number(number.cast_signed())
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Row(pub(crate) Vec<Value>);

impl Row {
    /// The first `N` columns, so that a pattern can name them. Missing columns are NULL.
    pub(crate) fn columns<const N: usize>(&self) -> [&Value; N] {
        core::array::from_fn(|index| self.0.get(index).unwrap_or(&Value::Null))
    }

    /// Like [`columns`](Self::columns), for a row of strings.
    pub(crate) fn texts<const N: usize>(&self) -> [Option<&str>; N] {
        self.columns().map(Value::text)
    }

    pub(crate) fn number(&self, index: usize) -> Option<i64> {
        self.0.get(index)?.number()
    }

    pub(crate) fn text(&self, index: usize) -> Option<&str> {
        self.0.get(index)?.text()
    }
}

/// Runs a query, and returns the rows of each of its statements. It is a macro because sqlx has
/// separate types for each database. `$numbers` is the name of the database's integer type.
macro_rules! results {
    ($connection:expr, $query:expr, $numbers:pat) => {
        async {
            use futures_util::TryStreamExt as _;
            use sqlx::{Column as _, Executor as _, Row as _, TypeInfo as _, ValueRef as _};

            let steps: sqlx::Result<Vec<_>> = $connection.fetch_many($query).try_collect().await;
            if matches!(steps, Ok(_) | Err(sqlx::Error::Database(_))) {
                crate::request::restart_timeout();
            }

            // sqlx yields each row as `Right`, and the end of each statement as `Left`.
            let mut results = Vec::new();
            let mut rows = Vec::new();
            for step in steps? {
                let sqlx::Either::Right(row) = step else {
                    results.push(core::mem::take(&mut rows));
                    continue;
                };

                let fields = row.columns().iter().map(|column| {
                    let raw = row.try_get_raw(column.ordinal())?;
                    Ok(match raw.type_info().name() {
                        _ if raw.is_null() => Value::Null,
                        $numbers => Value::Number(row.try_get(column.ordinal())?),
                        // Skip the type check: MariaDB reports text with a binary collation as a
                        // binary type.
                        _ => Value::Text(row.try_get_unchecked(column.ordinal())?),
                    })
                });
                rows.push(Row(fields.collect::<sqlx::Result<_>>()?));
            }
            Ok::<_, sqlx::Error>(results)
        }
    };
}

pub(super) use results;
