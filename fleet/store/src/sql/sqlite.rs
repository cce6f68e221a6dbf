//! The SQL that is specific to SQLite. Only processes on the same machine can share such a store.

use futures_util::future::BoxFuture;
use sqlx::{AssertSqlSafe, Sqlite};

use super::engine::{Batch, Ending, Engine, Row, Value, results};
use super::evidence::EvidenceSource;

impl EvidenceSource for Sqlite {}

impl Engine for Sqlite {
    const DIALECT: super::Dialect = super::Dialect::Sqlite;

    const NOW: &'static str = "CAST(unixepoch('subsec') * 1000000 AS integer)";
    const BEGIN: &'static str = "BEGIN IMMEDIATE";
    /// No clause for row locks is needed, because SQLite locks the whole database.
    const LOCK: &'static str = "";

    /// The server's identity must change whenever writes may have been lost. A file never loses a
    /// write that was synced to the disk, so its identity is a constant.
    fn identity_sql(_prefix: &str) -> String {
        "'file'".into()
    }

    fn token_table_sql(_prefix: &str) -> String {
        String::new()
    }

    /// Gives the program's connection the settings of our own, so that a commit is on the disk.
    fn configure_write(connection: &mut Self::Connection) -> BoxFuture<'_, sqlx::Result<Ending>> {
        Box::pin(async {
            Self::rows(connection, "PRAGMA synchronous = EXTRA; PRAGMA fullfsync = ON", &[])
                .await?;
            Ok(Self::ENDING)
        })
    }

    fn save_settings(
        connection: &mut Self::Connection,
    ) -> BoxFuture<'_, sqlx::Result<Option<String>>> {
        Box::pin(async {
            let sql = "SELECT printf('PRAGMA synchronous = %d; PRAGMA fullfsync = %d', synchronous, \
                fullfsync) FROM pragma_synchronous, pragma_fullfsync";
            sqlx::query_scalar(sql).fetch_optional(connection).await
        })
    }

    fn batch<'a>(
        connection: &'a mut Self::Connection,
        statements: &'a Batch<'a>,
    ) -> BoxFuture<'a, sqlx::Result<Vec<Vec<Row>>>> {
        Box::pin(async move {
            let mut all = Vec::new();
            for (sql, values) in statements {
                let mut query = sqlx::query(AssertSqlSafe(*sql));
                for value in *values {
                    query = match value {
                        Value::Null => query.bind(None::<i64>),
                        Value::Number(number) => query.bind(*number),
                        Value::Text(text) => query.bind(text.clone()),
                    };
                }
                all.extend(results!(&mut *connection, query, "INTEGER").await?);
            }
            Ok(all)
        })
    }
}
