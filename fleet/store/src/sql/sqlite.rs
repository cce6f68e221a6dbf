//! The SQL that is specific to SQLite. Only processes on the same machine can share such a store.

use futures_util::future::BoxFuture;
use sqlx::{AssertSqlSafe, Sqlite};

use super::engine::{Batch, Engine, Row, Value, results};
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
