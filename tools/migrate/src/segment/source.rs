//! Reserves segments (ranges of numbers) from a key's counter, and prepares the table to accept
//! these numbers.

use core::time::Duration;

use crate::Error;
use crate::engine::{Dialect, Grant, Step, dialect};
use crate::schema::{CountedKey, Counter};
use crate::session::{Session, Value};
use crate::survey::locate;

/// How many times to retry while the counter reads as NULL, and the pause between attempts.
const TRIES: u32 = 50;
const PAUSE: Duration = Duration::from_millis(20);

/// Finds the counter of a table's key.
///
/// # Errors
/// If the key has no counter from which ranges can be taken, or the counter's increment is not 1.
pub async fn find(
    session: &mut Session,
    table: &str,
    key: Option<&str>,
) -> Result<CountedKey, Error> {
    let (found, column) = locate(session, table, key).await?;
    let engine = session.engine();
    let sql = dialect(engine);
    let counter = sql.counter(session, &found, &column).await?;
    let counter = counter.ok_or_else(|| {
        Error::Schema(format!(
            "{table}.{column} has no counter from which to take ranges of numbers; use a \
             sequence, an identity column, AUTO_INCREMENT or SQLite's AUTOINCREMENT",
            table = found.name,
            column = column.name
        ))
    })?;

    Ok(CountedKey {
        engine,
        table: sql.name_of(&found),
        name: found.name,
        key: sql.quote(&column.name),
        counter,
    })
}

/// What reading a counter has shown.
pub(super) struct CounterPosition {
    /// The counter's last value.
    pub(super) last: i64,
    /// How many numbers the reading itself has used up. For example, `nextval` uses one.
    pub(super) used_by_reading: i64,
}

impl CountedKey {
    fn sql(&self) -> &'static dyn Dialect {
        dialect(self.engine)
    }

    /// Reserves a segment of `size` numbers from the counter, in one round trip.
    ///
    /// The numbers need not be consecutive, so they are returned as a list of ranges
    /// `(first, last)`. The list is empty while the table is in the stage `planned`, because apps
    /// are not yet allowed to take segments.
    pub(crate) async fn take(
        &self,
        session: &mut Session,
        name: &str,
        size: i64,
    ) -> Result<Vec<(i64, i64)>, Error> {
        let table = self.sql().own_name("segment");
        let name = self.sql().literal(name);
        let grant = Grant {
            size,
            record: format!(
                "UPDATE {table} SET granted = granted + {size}, claims = claims + 1 WHERE name = {name} AND stage <> 'planned'"
            ),
            granting: format!("(SELECT stage FROM {table} WHERE name = {name}) <> 'planned'"),
            table,
        };

        let (take, cleanup) = self.sql().take(self, &grant)?;
        let mut taken = Vec::new();
        for row in session.batch(&take, cleanup).await? {
            // Depending on the engine, a row has a single number, or the two ends of a range.
            taken.push((row.integer(0)?, row.integer(row.0.len() - 1)?));
        }
        Ok(merge_ranges(taken))
    }

    /// Reads the counter.
    pub(super) async fn position(&self, session: &mut Session) -> Result<CounterPosition, Error> {
        let (query, used_by_reading) = self.sql().position(self)?;
        if matches!(self.counter, Counter::AutoIncrement) {
            // MariaDB answers NULL while another client changes the table.
            for _ in 0..TRIES {
                match session.row(&query, &[]).await? {
                    Some(row) if row.0.first() != Some(&Value::Null) => {
                        return Ok(CounterPosition { last: row.integer(0)?, used_by_reading });
                    }
                    _ => tokio::time::sleep(PAUSE).await,
                }
            }
        }

        // Other counters need no retry. If all retries above gave NULL, another NULL reads as 0.
        Ok(CounterPosition { last: session.number(&query, &[]).await?, used_by_reading })
    }

    /// The greatest number in the table.
    pub(crate) async fn greatest(&self, session: &mut Session) -> Result<i64, Error> {
        session.number(&format!("SELECT max({}) FROM {}", self.key, self.table), &[]).await
    }

    /// Returns the steps that let the app write its own key values.
    pub(super) fn steps_to_allow_keys(&self) -> Vec<Step> {
        self.set_generated("BY DEFAULT")
    }

    /// Returns the steps that undo `steps_to_allow_keys`.
    pub(super) fn steps_to_forbid_keys(&self) -> Vec<Step> {
        self.set_generated("ALWAYS")
    }

    /// Only a column that was GENERATED ALWAYS needs this step.
    fn set_generated(&self, how: &str) -> Vec<Step> {
        let Counter::Identity { always: true, .. } = self.counter else { return Vec::new() };
        let title = format!("generate the numbers of {} {how}", self.name);
        vec![self.alter(&format!("SET GENERATED {how}"), title)]
    }

    /// Returns the steps that drop the key's default, so that rows without a key value are refused.
    pub(super) fn steps_to_drop_default(&self) -> Vec<Step> {
        let Counter::Sequence { .. } = self.counter else { return Vec::new() };
        vec![self.alter("DROP DEFAULT", format!("refuse rows without a number in {}", self.name))]
    }

    /// Returns the steps that undo `steps_to_drop_default`.
    pub(super) fn steps_to_restore_default(&self) -> Vec<Step> {
        let Counter::Sequence { default, .. } = &self.counter else { return Vec::new() };
        let title = format!("fill in missing numbers by default in {}", self.name);
        vec![self.alter(&self.sql().set_default(default), title)]
    }

    fn alter(&self, change: &str, title: String) -> Step {
        let sql = format!("ALTER TABLE {} ALTER COLUMN {} {change}", self.table, self.key);
        let transaction = self.sql().facts().ddl_in_transactions;
        Step { transaction, ..Step::exclusive(title, vec![sql]) }
    }
}

/// Sorts the ranges, and merges those that are adjacent.
fn merge_ranges(mut taken: Vec<(i64, i64)>) -> Vec<(i64, i64)> {
    taken.sort_unstable();
    let mut joined: Vec<(i64, i64)> = Vec::new();
    for (first, last) in taken {
        match joined.last_mut() {
            Some((_, end)) if *end + 1 == first => *end = last,
            _ => joined.push((first, last)),
        }
    }
    joined
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn adjacent_ranges_are_merged() {
        let taken = vec![(7, 7), (3, 3), (4, 4), (6, 6), (10, 19), (20, 20)];
        assert_eq!(merge_ranges(taken), [(3, 4), (6, 7), (10, 20)]);
        assert_eq!(merge_ranges(Vec::new()), []);
    }
}
