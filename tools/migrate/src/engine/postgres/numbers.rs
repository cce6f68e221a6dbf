//! Takes numbers from PostgreSQL's sequences.

use super::{Dialect, Postgres, counters};
use crate::Error;
use crate::engine::numbers::{Cache, Grant, Numbers, check_increment, unsupported_counter};
use crate::engine::reader::Answer;
use crate::schema::{Column, Counter, Source, Table};
use crate::session::Session;

/// Finds the sequence that generates a column's values. Unless the column is an identity column,
/// the query reads the sequence's name from the column's default. A serial column also owns a
/// sequence, but its default might have been changed to use a different one.
const FIND: &str = "\
    SELECT CASE WHEN a.attidentity <> '' THEN pg_get_serial_sequence(?::text, ?::text) \
    ELSE (SELECT format('%I.%I', n.nspname, s.relname) FROM pg_class s JOIN pg_namespace n ON n.oid = s.relnamespace \
    WHERE s.oid = to_regclass(replace(substring(pg_get_expr(d.adbin, d.adrelid) \
    from 'nextval\\(''((?:[^'']|'''')+)'''), '''''', ''''))) END, a.attidentity::text, \
    pg_get_expr(d.adbin, d.adrelid) FROM pg_attribute a \
    LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum \
    WHERE a.attrelid = (?::text)::regclass AND a.attname = ?::text";

const SETTINGS: &str =
    "SELECT seqincrement, seqcycle::int FROM pg_sequence WHERE seqrelid = (?::text)::regclass";

/// Reads the last and the greatest value of the ascending sequence that fills a column.
const COUNTED: &str = "\
    SELECT coalesce(pg_sequence_last_value(s.seqrelid), 0), s.seqmax FROM pg_attribute a, pg_sequence s \
    WHERE a.attrelid = to_regclass(?::text) AND a.attname = ?::text AND s.seqincrement > 0 \
    AND has_sequence_privilege(s.seqrelid, 'SELECT, USAGE') AND s.seqrelid IN";

impl Numbers for Postgres {
    fn counted<'a>(
        &self,
        session: &'a mut Session,
        table: &'a Table,
        column: &'a Column,
    ) -> Answer<'a, Option<(i128, i128)>> {
        Box::pin(async {
            let table = Self.name_of(table);
            let query = format!("{COUNTED} {} ORDER BY 2", counters::feeding());
            let row = session.row(&query, &[table.into(), column.name.as_str().into()]).await?;
            let Some(row) = row else { return Ok(None) };
            Ok(Some((row.integer(0)?.into(), Self.greatest(column).min(row.integer(1)?.into()))))
        })
    }

    fn greatest(&self, column: &Column) -> i128 {
        match column.stored_type() {
            "smallint" => i16::MAX.into(),
            "integer" => i32::MAX.into(),
            _ => i64::MAX.into(),
        }
    }

    fn counter<'a>(
        &self,
        session: &'a mut Session,
        table: &'a Table,
        key: &'a Column,
    ) -> Answer<'a, Option<Counter>> {
        Box::pin(async {
            let table = Self.name_of(table);
            let parameters =
                [&table, &key.name, &table, &key.name].map(|name| name.as_str().into());
            let Some(row) = session.row(FIND, &parameters).await? else { return Ok(None) };
            let Some(name) = row.optional(0) else { return Ok(None) };
            if let Some(row) = session.row(SETTINGS, &[name.as_str().into()]).await? {
                check_increment(&name, row.integer(0)?, row.integer(1)? == 1)?;
            }
            Ok(match (row.optional(1).as_deref(), row.optional(2)) {
                (Some("a"), _) => Some(Counter::Identity { name, always: true }),
                (Some("d"), _) => Some(Counter::Identity { name, always: false }),
                (_, Some(default)) => Some(Counter::Sequence { name, default }),
                _ => None,
            })
        })
    }

    fn take(&self, source: &Source, grant: &Grant) -> Result<(String, &'static str), Error> {
        let query = format!(
            "WITH kept AS ({} RETURNING name) SELECT nextval({}::regclass) FROM kept, generate_series(1, {})",
            grant.record,
            self.literal(sequence(source)?),
            grant.size
        );
        Ok((query, ""))
    }

    fn position(&self, source: &Source) -> Result<(String, i64), Error> {
        // Also read the sequence's last value, because `nextval` may return a much older number
        // from this session's cache.
        let sequence = self.literal(sequence(source)?);
        let query = format!(
            "SELECT greatest(nextval(seqrelid), CASE WHEN seqcache > 1 THEN pg_sequence_last_value(seqrelid) END) \
             FROM pg_sequence WHERE seqrelid = {sequence}::regclass"
        );
        Ok((query, 1))
    }

    fn cache(&self, source: &Source) -> Option<Cache> {
        let name = sequence(source).ok()?;
        let literal = self.literal(name);
        Some(Cache {
            size: format!("SELECT seqcache FROM pg_sequence WHERE seqrelid = {literal}::regclass"),
            resize: format!("ALTER SEQUENCE {name} CACHE"),
        })
    }
}

/// The name of the sequence.
fn sequence(source: &Source) -> Result<&str, Error> {
    match &source.counter {
        Counter::Sequence { name, .. } | Counter::Identity { name, .. } => Ok(name),
        Counter::AutoIncrement | Counter::Rowid => Err(unsupported_counter(source)),
    }
}
