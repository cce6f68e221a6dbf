//! Connects to the database that contains the counter to be stopped. Closing the connection
//! releases all its locks.

use idgen_connect::postgres::{Connector, set_search_path};
use idgen_connect::{Address, Kind, explained, mysql};
use sqlx::{Executor, MySql, MySqlConnection, PgConnection, Postgres};

use crate::client::Fault;
use crate::sql::{Engine, Row, Value};

pub(super) enum Database {
    Postgres(PgConnection),
    MySql(MySqlConnection),
}

impl Database {
    /// Connects, and sets a lock timeout of 5 s. While this connection waits for a lock, the
    /// applications that use the counter queue up behind it, so the wait must be short.
    pub(super) async fn connect(address: &Address) -> Result<Self, Fault> {
        let failed = |error| explained(address, error);
        match address.kind() {
            Some(Kind::Postgres) => {
                let connector = Connector::new(&address.without_schema())?;
                let mut database = Self::Postgres(connector.connect().await.map_err(failed)?);

                // Set everything for one transaction only, so that a pooler passes nothing on.
                let is_local = true;
                let settings = format!(
                    "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL lock_timeout = '5s'; \
                     SET LOCAL synchronous_commit = on; {}",
                    set_search_path(address, is_local)
                );
                database.run(&settings).await?;
                Ok(database)
            }
            Some(Kind::MySql) => {
                let options = mysql::options(address)?;
                let mut database = Self::MySql(mysql::connect(&options).await.map_err(failed)?);

                // The server's default for `sql_select_limit` could silently hide counters.
                let settings = "SET lock_wait_timeout = 5, autocommit = 1, \
                    sql_select_limit = 18446744073709551615";
                database.run(settings).await?;
                Ok(database)
            }
            _ => Err("the address must begin with postgres:// or mysql://".into()),
        }
    }

    pub(super) async fn run(&mut self, sql: &str) -> sqlx::Result<()> {
        match self {
            Self::Postgres(connection) => connection.execute(sql).await.map(drop),
            Self::MySql(connection) => connection.execute(sql).await.map(drop),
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
