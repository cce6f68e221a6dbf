//! Reserves ranges of numbers from MariaDB's sequences and from AUTO_INCREMENT.

use serde::Deserialize;

use super::lookup::next_auto_increment;
use super::{Dialect, MariaDb};
use crate::check::ROOM;
use crate::engine::numbers::{Grant, Numbers, check_increment, unsupported_counter};
use crate::engine::reader::Answer;
use crate::schema::{Column, CountedKey, Counter, Finding, Plan, Table};
use crate::session::Session;
use crate::{Error, plural};

/// What a sequence reports about itself.
#[derive(Deserialize)]
struct SequenceSettings {
    increment: i64,
    cycle_option: bool,
}

impl Numbers for MariaDb {
    /// Returns the counter's last number, and the greatest one that it can give this column.
    fn counted<'a>(
        &self,
        session: &'a mut Session,
        table: &'a Table,
        column: &'a Column,
    ) -> Answer<'a, Option<(i128, i128)>> {
        Box::pin(async {
            if !column.is_identity() {
                return Ok(None);
            }

            // Read the counter as text, because it may exceed an `i64`. Any such number parses.
            let query = "SELECT CAST(auto_increment AS CHAR) FROM information_schema.tables \
                WHERE table_schema = DATABASE() AND table_name = ?";
            let digits = session.text(query, &[table.name.as_str().into()]).await?;
            let next = digits.and_then(|digits| digits.parse::<i128>().ok());
            Ok(next.map(|next| (next - 1, Self.greatest(column))))
        })
    }

    fn greatest(&self, column: &Column) -> i128 {
        let sizes = [("tinyint", 8), ("smallint", 16), ("mediumint", 24), ("int", 32)];
        let size = sizes.iter().find(|(name, _)| column.sql_type.starts_with(name));
        let bits: u32 = size.map_or(64, |(_, bits)| *bits);
        let value_bits = if super::is_unsigned(&column.sql_type) { bits } else { bits - 1 };
        (1 << value_bits) - 1
    }

    fn counter<'a>(
        &self,
        session: &'a mut Session,
        _table: &'a Table,
        key: &'a Column,
    ) -> Answer<'a, Option<Counter>> {
        Box::pin(async {
            let Some(default) = &key.default else { return Ok(None) };
            if default == "identity" {
                let step = session.number("SELECT @@global.auto_increment_increment", &[]).await?;
                check_increment("AUTO_INCREMENT", step, false)?;
                return Ok(Some(Counter::AutoIncrement));
            }

            let inner = default.strip_prefix("nextval(").and_then(|rest| rest.strip_suffix(')'));
            let Some(name) = inner.map(str::to_owned) else { return Ok(None) };
            let settings = format!("SELECT increment, cycle_option FROM {name}");
            if let Some(row) = session.row_as::<SequenceSettings>(&settings, &[]).await? {
                check_increment(&name, row.increment, row.cycle_option)?;
            }
            Ok(Some(Counter::Sequence { name, default: default.clone() }))
        })
    }

    /// Returns the SQL that reserves a range, and the SQL that cleans up if it fails.
    fn take(&self, source: &CountedKey, grant: &Grant) -> Result<(String, &'static str), Error> {
        let Grant { size, record, granting, table: grants } = grant;
        match &source.counter {
            Counter::Sequence { name, .. } => {
                let batch = format!(
                    "START TRANSACTION; {record}; \
                     SELECT NEXTVAL({name}) FROM seq_1_to_{size} WHERE {granting}; COMMIT"
                );
                Ok((batch, "ROLLBACK"))
            }
            Counter::AutoIncrement => {
                // Under a table lock, read the counter and move it past the range. ALTER TABLE
                // takes no expression, so it is prepared from a string. If no grant was recorded,
                // `DO 0` runs instead.
                let table = &source.table;
                let alter = MariaDb.literal(&format!("ALTER TABLE {table} AUTO_INCREMENT = "));
                let batch = format!(
                    "LOCK TABLES {table} WRITE, {grants} WRITE; {record}; SET @idgen_taken = ROW_COUNT(); \
                     SET @idgen_first = ({next_number}); \
                     SET @idgen_sql = IF(@idgen_taken = 1, CONCAT({alter}, @idgen_first + {size}), 'DO 0'); \
                     PREPARE idgen FROM @idgen_sql; EXECUTE idgen; \
                     UNLOCK TABLES; \
                     SELECT CAST(@idgen_first AS SIGNED), CAST(@idgen_first + {size} - 1 AS SIGNED) FROM DUAL WHERE @idgen_taken = 1",
                    next_number = next_auto_increment(&source.name)
                );
                Ok((batch, "UNLOCK TABLES"))
            }
            Counter::Identity { .. } | Counter::Rowid => Err(unsupported_counter(source)),
        }
    }

    /// Returns a query for the counter's last value, and how many numbers that query uses up.
    fn position(&self, source: &CountedKey) -> Result<(String, i64), Error> {
        match &source.counter {
            Counter::Sequence { name, .. } => Ok((format!("SELECT NEXTVAL({name})"), 1)),
            Counter::AutoIncrement => Ok((
                format!("SELECT CAST(({}) AS SIGNED) - 1", next_auto_increment(&source.name)),
                0,
            )),
            Counter::Identity { .. } | Counter::Rowid => Err(unsupported_counter(source)),
        }
    }

    fn set_default(&self, default: &str) -> String {
        format!("SET DEFAULT ({default})")
    }
}

/// Returns a finding if an unsigned AUTO_INCREMENT key is nearly used up. The finding stops the
/// plan if the key would not last for a day at the rate of one second's inserts.
///
/// Every row needs an old id until the last phase. A signed key has its negative numbers for that.
/// An unsigned key has nothing left, so all inserts would fail in the middle of the migration.
pub(super) async fn unsigned_runs_out(
    session: &mut Session,
    plan: &Plan,
) -> Result<Option<Finding>, Error> {
    let root = plan.root();
    let key = &plan.key().column;
    let Some((before, greatest)) = MariaDb.counted(session, root, key).await? else {
        return Ok(None);
    };
    if !super::is_unsigned(&key.sql_type) || !is_nearly_full((before, greatest)) {
        return Ok(None);
    }

    // Measure how fast the counter moves.
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    let last = MariaDb.counted(session, root, key).await?.map_or(before, |(last, _)| last);

    // A day has 86,400 seconds. If no row was inserted in this one, assume one a minute: 1,440 a
    // day.
    let in_a_day = ((last - before) * 86_400).max(1_440);

    let left = i64::try_from(greatest - last).unwrap_or(i64::MAX).max(0);
    let fact = format!(
        "the unsigned key {key} of {table} has {numbers} left, and each insert needs one until the migration ends",
        key = key.name,
        table = root.name,
        numbers = plural::counted_as(left, "number", "numbers")
    );
    let advice = "widen the key first, with --to bigint";
    Ok(Some(match greatest - last < in_a_day {
        true => Finding::stop(ROOM, format!("{fact}: {advice}")),
        false => Finding::care(format!("{fact}: if they may run out by then, {advice}")),
    }))
}

/// Whether nine tenths of a counter's numbers are used, given its last and its greatest number.
pub(super) fn is_nearly_full((last, greatest): (i128, i128)) -> bool {
    last > greatest / 10 * 9
}
