//! Takes numbers from SQLite's AUTOINCREMENT.
//!
//! A table must have AUTOINCREMENT before apps can reserve segments (ranges of ids) from it.
//! Without AUTOINCREMENT, SQLite gives a new row the greatest rowid in the table plus one, and that
//! number may lie in a segment that another process has reserved.

use super::parser::parse;
use super::{Dialect, Sqlite};
use crate::Error;
use crate::engine::numbers::{Grant, Numbers, unsupported_counter};
use crate::engine::reader::Answer;
use crate::schema::{Column, CountedKey, Counter, Table};
use crate::session::Session;

impl Numbers for Sqlite {
    fn counter<'a>(
        &self,
        session: &'a mut Session,
        table: &'a Table,
        _key: &'a Column,
    ) -> Answer<'a, Option<Counter>> {
        Box::pin(async {
            let query = "SELECT sql FROM sqlite_schema WHERE type = 'table' AND name = ?";
            let Some(sql) = session.text(query, &[table.name.as_str().into()]).await? else {
                return Ok(None);
            };
            Ok(parse(&sql)?.autoincrements().then_some(Counter::Rowid))
        })
    }

    fn take(&self, source: &CountedKey, grant: &Grant) -> Result<(String, &'static str), Error> {
        let table = counted_table(source)?;
        let Grant { size, record, granting, .. } = grant;
        // `sqlite_sequence` has no entry for a table until its first row, so insert the entry if
        // necessary.
        let batch = format!(
            "BEGIN IMMEDIATE; INSERT INTO sqlite_sequence (name, seq) SELECT {table}, 0 \
             WHERE NOT EXISTS (SELECT 1 FROM sqlite_sequence WHERE name = {table}); {record}; \
             UPDATE sqlite_sequence SET seq = seq + {size} WHERE name = {table} AND {granting} \
             RETURNING seq - {size} + 1, seq; COMMIT"
        );
        Ok((batch, "ROLLBACK"))
    }

    fn position(&self, source: &CountedKey) -> Result<(String, i64), Error> {
        let table = counted_table(source)?;
        Ok((format!("SELECT seq FROM sqlite_sequence WHERE name = {table}"), 0))
    }
}

/// The name of the table, as a literal.
fn counted_table(source: &CountedKey) -> Result<String, Error> {
    match source.counter {
        Counter::Rowid => Ok(Sqlite.literal(&source.name)),
        _ => Err(unsupported_counter(source)),
    }
}
