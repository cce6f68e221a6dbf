//! Estimates how long steps take and how much space they need.

use std::fmt;

use serde::Serialize;

use crate::engine::{Lock, Step, Work, dialect};
use crate::options::Ladder;
use crate::plural;
use crate::schema::Plan;

/// The assumptions of an estimate.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Settings {
    /// Rows per second that one worker fills.
    pub rows_per_second: f64,
    /// Number of concurrent workers. Single-writer engines use one.
    pub workers: u32,
    /// Rows in a chunk.
    pub chunk_rows: u32,
    /// Rows per second that are indexed or checked.
    pub checked_per_second: f64,
    /// How long a step holds a brief lock, in seconds.
    pub moment_seconds: f64,
    /// Whether the rates were measured on this database. Otherwise they are assumed.
    pub measured: bool,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            rows_per_second: 20_000.0,
            workers: 2,
            chunk_rows: 2_000,
            checked_per_second: 500_000.0,
            moment_seconds: 0.1,
            measured: false,
        }
    }
}

/// How long the steps of a plan take, and how much space they need.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Estimate {
    /// The assumptions.
    pub basis: Settings,
    /// The fraction of time that a worker is busy.
    pub duty: f64,
    /// The number of values that the backfill writes: one per row for each column of ids.
    pub cells: i64,
}

impl Estimate {
    /// The estimate for a plan.
    #[must_use]
    pub fn of(plan: &Plan, basis: Settings) -> Self {
        let cells = plan.carriers.iter().map(|carrier| plan.tables[carrier.table].rows).sum();
        // An engine with one writer at a time gets one worker. That worker is busy only half of the
        // time, so that the app can write too.
        let one_writer = dialect(plan.engine).facts().writes_alone;
        let workers = if one_writer { 1 } else { basis.workers };
        Self {
            basis: Settings { workers, ..basis },
            duty: if one_writer { 0.5 } else { 1.0 },
            cells,
        }
    }

    /// How long a step takes once it has its locks, in seconds.
    pub(super) fn seconds(&self, plan: &Plan, step: &Step) -> f64 {
        let rows: i64 = step.tables.iter().map(|table| plan.tables[*table].rows).sum();
        let of_index = |table: usize| plan.tables[table].rows;
        let indexes = plan.indexes.iter().filter(|index| step.tables.contains(&index.table));
        let indexed: i64 = indexes.map(|index| of_index(index.table)).sum();

        let basis = &self.basis;
        let seconds_for = |count: i64, rate: f64| count as f64 / rate.max(1.0);
        match step.work {
            Work::Schema if step.lock == Lock::None => 0.0,
            Work::Schema => basis.moment_seconds,
            Work::Read | Work::Index => seconds_for(rows, basis.checked_per_second),
            Work::Rewrite => seconds_for(rows + indexed, basis.checked_per_second),
            Work::Fill => seconds_for(
                rows,
                basis.rows_per_second * f64::from(basis.workers.max(1)) * self.duty,
            ),
        }
    }

    /// Estimates the longest continuous time for which a step blocks other clients, in seconds. The
    /// time that the step waits for its locks is not included.
    pub(super) fn held_seconds(&self, plan: &Plan, step: &Step) -> f64 {
        let basis = &self.basis;
        match step.lock {
            Lock::None | Lock::Beside => 0.0,
            Lock::Moment => basis.moment_seconds,
            Lock::Writers => self.seconds(plan, step).max(basis.moment_seconds),
            Lock::Chunk => f64::from(basis.chunk_rows) / basis.rows_per_second.max(1.0),
        }
    }

    /// Estimates how much disk space a step needs, in bytes. A step needs space if it builds an
    /// index, copies a table, or fills a column. Filling needs space for the new ids and for the
    /// old versions of the updated rows.
    pub(super) fn bytes(&self, plan: &Plan, step: &Step) -> i64 {
        let width = if plan.target.is_uuid() { 16 } else { 8 };
        let each = step.tables.iter().map(|number| {
            let table = &plan.tables[*number];
            match step.work {
                Work::Schema | Work::Read => 0,
                // An index entry holds the id plus about 16 bytes of overhead. Add a third, because
                // index pages are not completely full.
                Work::Index => table.rows * (width + 16) * 4 / 3,
                Work::Rewrite => table.bytes,
                Work::Fill if plan.table_copies().is_some() => table.bytes,
                Work::Fill => {
                    // Assume that old row versions take half of the table's size, shared among its
                    // columns of ids.
                    let columns = plan.carriers_of(*number).count();
                    table.rows * width
                        + table.bytes / 2 / i64::try_from(columns.max(1)).unwrap_or(1)
                }
            }
        });
        each.sum()
    }
}

/// Prints the assumptions, one on each line.
impl fmt::Display for Estimate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let basis = &self.basis;
        let from = if basis.measured {
            "as given"
        } else {
            "assumed; measure it on a copy, and set --rate"
        };
        let workers = match basis.workers {
            1 => "1 worker".into(),
            workers => format!("{workers} workers"),
        };
        let duty_note = match self.duty < 1.0 {
            true => " that works half of the time, since the database has one writer at a time",
            false => "",
        };

        writeln!(
            f,
            "{} filled at {}/s per worker ({from}), by {workers}{duty_note}",
            plural::counted_as(self.cells, "value is", "values are"),
            plural::counted_as(basis.rows_per_second, "row", "rows")
        )?;
        writeln!(
            f,
            "reading, indexing and copying run at {}/s (assumed); a brief lock lasts {} s \
             (assumed)",
            plural::counted_as(basis.checked_per_second, "row", "rows"),
            basis.moment_seconds
        )?;

        let Ladder { first, longest, attempts, .. } = Ladder::default();
        writeln!(
            f,
            "a step tries {attempts} times to get its locks; it waits {} ms at first, and up to {} \
             s later",
            first.as_millis(),
            longest.as_secs()
        )
    }
}

/// Formats a duration for the operator, such as `< 1 s`, `45 s` or `2.5 h`.
#[must_use]
pub fn span(seconds: f64) -> String {
    match seconds {
        seconds if seconds < 1.0 => "< 1 s".into(),
        seconds if seconds < 120.0 => format!("{seconds:.0} s"),
        seconds if seconds < 7_200.0 => format!("{:.0} min", seconds / 60.0),
        seconds => format!("{:.1} h", seconds / 3_600.0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Phase;
    use crate::schema::example;

    #[test]
    fn twice_the_rows_take_twice_as_long() {
        let mut plan = example();
        let once = plan.course(Settings::default()).unwrap();
        for table in &mut plan.tables {
            table.rows *= 2;
            table.bytes *= 2;
        }
        let twice = plan.course(Settings::default()).unwrap();
        for (once, twice) in once.iter().zip(&twice) {
            if matches!(once.phase, Phase::Backfilling | Phase::Backfilled | Phase::Verified) {
                assert!((twice.seconds / once.seconds - 2.0).abs() < 1e-9, "{}", once.phase);
            }
            assert!((twice.bytes - once.bytes * 2).abs() < 10, "equal except for rounding");
        }
    }

    #[test]
    fn a_lock_of_all_writers_lasts_as_long_as_its_work() {
        let plan = example();
        let estimate = Estimate::of(&plan, Settings::default());
        let step = |lock| {
            let step = Step { lock, ..Step::exclusive("", Vec::new()) };
            step.on([0]).doing(Work::Rewrite)
        };
        // A million rows plus a million index entries, at 500,000 per second, take 4 s.
        assert_eq!(estimate.held_seconds(&plan, &step(Lock::Writers)), 4.0);
        assert_eq!(estimate.held_seconds(&plan, &step(Lock::Moment)), 0.1);
        assert_eq!(estimate.held_seconds(&plan, &step(Lock::Beside)), 0.0);
        assert_eq!(estimate.held_seconds(&plan, &step(Lock::Chunk)), 0.1);
        assert_eq!(
            (span(0.2), span(59.6), span(7_199.0)),
            ("< 1 s".into(), "60 s".into(), "120 min".into())
        );
    }
}
