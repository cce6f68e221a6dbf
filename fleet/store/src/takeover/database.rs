//! Connects to the database that contains the counter to be stopped. Closing the connection
//! releases all its locks.

use idgen_connect::mysql::session::{self, Purpose};
use idgen_connect::postgres::{Connector, set_search_path};
use idgen_connect::{Address, Kind, explained, mysql};
use sqlx::{AssertSqlSafe, Executor, MySql, MySqlConnection, PgConnection, Postgres, Row as _};

use super::report::Mode;
use super::role::Role;
use crate::client::Fault;
use crate::sql::{Engine, Row, Value};

pub(super) enum Database {
    Postgres(PgConnection),
    MySql(MySqlConnection),
}

impl Database {
    /// Connects, and sets a lock timeout of 5 s. While this connection waits for a lock, the
    /// applications that use the counter queue up behind it, so the wait must be short.
    pub(super) async fn connect(address: &Address, mode: Mode) -> Result<(Self, Role), Fault> {
        let failed = |error| explained(address, error);
        match address.kind() {
            Some(Kind::Postgres) => {
                let connector = Connector::new(&address.without_schema())?;
                let mut connection = connector.connect().await.map_err(failed)?;
                let role = postgres_role(&mut connection).await?;

                // Set everything for one transaction only, so that a pooler passes nothing on.
                // Without `row_security`, a policy that would hide counters causes an error.
                let is_local = true;
                let settings = format!(
                    "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL lock_timeout = '5s'; \
                     SET LOCAL idle_in_transaction_session_timeout = '20s'; \
                     SET LOCAL synchronous_commit = on; SET LOCAL row_security = off; {}",
                    set_search_path(address, is_local)
                );
                connection.execute(AssertSqlSafe(settings)).await?;
                Ok((Self::Postgres(connection), role))
            }
            Some(Kind::MySql) => {
                let options = mysql::options(address)?;
                let mut connection = mysql::connect(&options).await.map_err(failed)?;

                let settings = "SET lock_wait_timeout = 5; \
                    SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED";
                let prepared =
                    session::prepare(&mut connection, Purpose::AppTables, settings).await?;
                if let (Mode::Stop, Some(why)) = (mode, prepared.refusal) {
                    return Err(why.into());
                }

                let role = mysql_role(&mut connection).await?;
                Ok((Self::MySql(connection), role))
            }
            _ => Err("the address must begin with postgres:// or mysql://".into()),
        }
    }

    pub(super) async fn run(&mut self, sql: &str) -> sqlx::Result<()> {
        match self {
            Self::Postgres(connection) => connection.execute(AssertSqlSafe(sql)).await.map(drop),
            Self::MySql(connection) => connection.execute(AssertSqlSafe(sql)).await.map(drop),
        }
    }

    pub(super) async fn rows(&mut self, sql: &str, texts: &[&str]) -> sqlx::Result<Vec<Row>> {
        let values: Vec<_> = texts.iter().map(|&text| Value::Text(text.into())).collect();
        match self {
            Self::Postgres(connection) => Postgres::rows(connection, sql, &values).await,
            Self::MySql(connection) => MySql::rows(connection, sql, &values).await,
        }
    }

    /// The first field of the first row; `None` if there is no row, or the field is NULL.
    pub(super) async fn text(&mut self, sql: &str, texts: &[&str]) -> sqlx::Result<Option<String>> {
        Ok(self.rows(sql, texts).await?.first().and_then(|row| row.text(0)).map(Into::into))
    }

    /// Looks up a table or sequence, and returns its name with the quotes that it needs in SQL. On
    /// PostgreSQL, `name` follows SQL syntax and may include a schema, as in `shop."Orders"`.
    pub(super) async fn find(&mut self, name: &str) -> sqlx::Result<Option<String>> {
        let sql = match self {
            Self::Postgres(_) => "SELECT CAST(to_regclass($1) AS text)",
            Self::MySql(_) => {
                "SELECT CONCAT('`', REPLACE(table_name, '`', '``'), '`') \
                 FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = ?"
            }
        };
        self.text(sql, &[name]).await
    }
}

async fn postgres_role(connection: &mut PgConnection) -> sqlx::Result<Role> {
    if has_rows::<Postgres>(connection, "SELECT '' WHERE pg_is_in_recovery()").await? {
        return Ok(Role::Replica);
    }

    let subscriptions = "SELECT '' FROM pg_subscription JOIN pg_database ON pg_database.oid = subdbid \
        WHERE subenabled AND datname = current_database()";
    let is_replicating = unless_refused(has_rows::<Postgres>(connection, subscriptions).await)?;
    Ok(Role::of_database(is_read_only::<Postgres>(connection).await?, is_replicating))
}

async fn mysql_role(connection: &mut MySqlConnection) -> sqlx::Result<Role> {
    // Only MariaDB has this counter, and it shows it to every user. MySQL's statement needs the
    // privilege REPLICATION CLIENT.
    let running = MySql::rows(connection, "SHOW GLOBAL STATUS LIKE 'Slaves_running'", &[]).await;
    let is_replicating = match unless_refused(running)?.first() {
        Some(row) => row.text(1) != Some("0"),
        None => {
            let states =
                status_column(connection, "SHOW REPLICA STATUS", "Replica_SQL_Running").await?;
            states.iter().any(|state| state == "Yes")
        }
    };

    let role = Role::of_database(is_read_only::<MySql>(connection).await?, is_replicating);
    if matches!(role, Role::Replica) && is_half_of_pair(connection).await? {
        return Ok(Role::ReadOnlyHalf);
    }
    Ok(role)
}

/// Returns whether the servers that this one replicates from also replicate from it.
async fn is_half_of_pair(connection: &mut MySqlConnection) -> sqlx::Result<bool> {
    // MariaDB and MySQL each refuse the other's statement.
    let spellings = [
        ("SHOW ALL SLAVES STATUS", "Master_Server_Id", "SHOW SLAVE HOSTS", "Server_id"),
        ("SHOW REPLICA STATUS", "Source_Server_Id", "SHOW REPLICAS", "Server_Id"),
    ];
    for (show_sources, source_id, show_replicas, replica_id) in spellings {
        let sources = status_column(connection, show_sources, source_id).await?;
        if !sources.is_empty() {
            let replicas = status_column(connection, show_replicas, replica_id).await?;
            return Ok(sources.iter().all(|source| replicas.contains(source)));
        }
    }
    Ok(false)
}

/// Returns one column of a SHOW statement. It is empty if the server lacks or refuses either.
async fn status_column(
    connection: &mut MySqlConnection,
    show: &'static str,
    column: &str,
) -> sqlx::Result<Vec<String>> {
    let rows = unless_refused(connection.fetch_all(show).await)?;
    Ok(rows.iter().filter_map(|row| row.try_get_unchecked(column).ok()).collect())
}

async fn is_read_only<DB: Engine>(connection: &mut DB::Connection) -> sqlx::Result<bool> {
    let Some(sql) = DB::READ_ONLY else { return Ok(false) };
    has_rows::<DB>(connection, sql).await
}

async fn has_rows<DB: Engine>(connection: &mut DB::Connection, sql: &str) -> sqlx::Result<bool> {
    Ok(!DB::rows(connection, sql, &[]).await?.is_empty())
}

/// Treats a status that the user may not read as an empty one.
fn unless_refused<T: Default>(status: sqlx::Result<T>) -> sqlx::Result<T> {
    match status {
        Err(sqlx::Error::Database(_)) => Ok(T::default()),
        status => status,
    }
}
