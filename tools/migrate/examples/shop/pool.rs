//! The shop's database: a PostgreSQL server or an SQLite file. SQL that both understand is written
//! once.

use std::str::FromStr as _;
use std::time::Duration;

use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{AssertSqlSafe, PgPool, Row as _, SqlitePool};

/// A connection pool for PostgreSQL or SQLite.
pub(crate) enum Pool {
    Postgres(PgPool),
    Sqlite(SqlitePool),
}

impl Pool {
    pub(crate) async fn connect(address: &str) -> sqlx::Result<Self> {
        if !address.starts_with("sqlite:") {
            return Ok(Self::Postgres(PgPool::connect(address).await?));
        }
        // SQLite blocks all writes while the migration copies tables. If a request waited until the
        // copy is done, it could write to columns that no longer exist. With a short timeout the
        // request fails instead, and its retry sees the migration's new phase.
        let options = SqliteConnectOptions::from_str(address)?
            .foreign_keys(true)
            .busy_timeout(Duration::from_millis(250));
        Ok(Self::Sqlite(SqlitePool::connect_with(options).await?))
    }

    /// The type of old ids.
    pub(crate) fn old_type(&self) -> &'static str {
        match self {
            Self::Postgres(_) => "uuid",
            Self::Sqlite(_) => "TEXT",
        }
    }

    /// Whether a statement timed out waiting for another writer.
    pub(crate) fn is_busy(&self, error: &sqlx::Error) -> bool {
        let code = || error.as_database_error()?.code()?.parse::<i32>().ok();
        // SQLITE_BUSY and its extended codes.
        matches!(self, Self::Sqlite(_)) && code().is_some_and(|code| code & 0xff == 5)
    }

    /// Runs a statement and returns how many rows it changed. All parameters are passed as text, so
    /// the statement must cast them to the right types.
    pub(crate) async fn execute(&self, sql: &str, parameters: &[String]) -> sqlx::Result<u64> {
        // Callers put only constants into the statement, and bind every value.
        let sql = AssertSqlSafe(sql);
        Ok(match self {
            Self::Postgres(pool) => {
                let query =
                    parameters.iter().fold(sqlx::query(sql), |query, text| query.bind(text));
                query.execute(pool).await?.rows_affected()
            }
            Self::Sqlite(pool) => {
                let query =
                    parameters.iter().fold(sqlx::query(sql), |query, text| query.bind(text));
                query.execute(pool).await?.rows_affected()
            }
        })
    }

    /// Runs a query, and returns the `N` text columns of its first row, if there is one.
    pub(crate) async fn find<const N: usize>(
        &self,
        sql: &str,
        parameter: &str,
    ) -> sqlx::Result<Option<[Option<String>; N]>> {
        // Callers put only constants into the statement, and bind every value.
        let sql = AssertSqlSafe(sql);
        Ok(match self {
            Self::Postgres(pool) => {
                let row = sqlx::query(sql).bind(parameter).fetch_optional(pool).await?;
                row.map(|row| std::array::from_fn(|column| row.get(column)))
            }
            Self::Sqlite(pool) => {
                let row = sqlx::query(sql).bind(parameter).fetch_optional(pool).await?;
                row.map(|row| std::array::from_fn(|column| row.get(column)))
            }
        })
    }
}
