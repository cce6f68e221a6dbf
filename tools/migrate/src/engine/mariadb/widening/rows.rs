//! Builds the SQL that fills a table's copy, keeps it equal, and compares it.
//!
//! In this SQL, `c` is the original, and `w` is its wide copy.

use super::super::lookup::triggers_of;
use super::super::{Dialect, INNODB, MariaDb, flavor};
use super::locks::{RELAX_SESSION, RESTORE_SESSION};
use super::originals;
use super::{TRIGGER_KIND, copy, is_exchanged, object_name, retired};
use crate::Error;
use crate::engine::expected::Expected;
use crate::engine::reader::Answer;
use crate::engine::table_copies::TableCopies;
use crate::engine::{Lock, Step, Work};
use crate::schema::Plan;
use crate::schema::mariadb::Originals;
use crate::session::Session;

const EVENTS: [&str; 3] = ["DELETE", "UPDATE", "INSERT"];

/// What a trigger does if the copy refuses a write.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Mode {
    /// It skips the write, because the copy may be incomplete or stale. A repair follows.
    Lenient,
    /// The client's statement fails.
    Strict,
}

/// The quoted names of a table, its copy, and their columns.
struct TableAndCopy {
    original: String,
    copy: String,
    key: Vec<String>,
    columns: Vec<String>,
    /// The columns that are widened.
    ids: Vec<String>,
}

impl TableAndCopy {
    fn new(plan: &Plan, originals: &Originals, table: usize) -> Self {
        // A trigger that named a dropped column would fail every write.
        let lost = &plan.derived.drift.lost_columns;
        let mut columns = originals.tables[table].columns.clone();
        columns.retain(|name| !lost.contains(&(table, name.clone())));

        Self {
            original: MariaDb.table(plan, table),
            copy: MariaDb.quote(&copy(plan, table)),
            key: plan.tables[table].key.iter().map(|column| MariaDb.quote(&column.name)).collect(),
            columns: columns.iter().map(|name| MariaDb.quote(name)).collect(),
            ids: plan
                .carriers_of(table)
                .map(|carrier| MariaDb.quote(&carrier.column.name))
                .collect(),
        }
    }

    /// A condition: two rows have the same key.
    fn same_key(&self, one: &str, other: &str) -> String {
        joined(&self.key, " AND ", |name| format!("{one}.{name} = {other}.{name}"))
    }

    /// The FROM and WHERE clauses for the original's rows without a copy.
    fn rows_without_copy(&self) -> String {
        let Self { original, copy, .. } = self;
        format!(
            "FROM {original} c WHERE NOT EXISTS (SELECT 1 FROM {copy} w WHERE {})",
            self.same_key("w", "c")
        )
    }

    /// The FROM and WHERE clauses for the copy's rows that equal no row of the original. Values are
    /// compared as bytes, because a collation may ignore case.
    fn stale_copies(&self) -> String {
        let Self { original, copy, .. } = self;

        // The columns of ids have different types in the two tables, so they are compared as
        // numbers.
        let equal = joined(&self.columns, " AND ", |name| match self.ids.contains(name) {
            true => format!("w.{name} <=> c.{name}"),
            false => format!("CAST(w.{name} AS BINARY) <=> CAST(c.{name} AS BINARY)"),
        });
        let same_key = self.same_key("c", "w");
        format!(
            "FROM {copy} w WHERE NOT EXISTS (SELECT 1 FROM {original} c WHERE {same_key} AND {equal})"
        )
    }

    /// Copies the rows whose keys are in the table `keys`. The caller appends a locking clause, so
    /// that no client changes a row before its copy is committed. If a row of the copy has the same
    /// value in a unique index, that row is stale, and is replaced.
    fn copy_rows(&self, keys: &str) -> String {
        format!(
            "REPLACE INTO {copy} ({columns}) SELECT {values} FROM {keys} k STRAIGHT_JOIN {original} c ON {same_key}",
            copy = self.copy,
            columns = self.columns.join(", "),
            values = qualified("c", &self.columns),
            original = self.original,
            same_key = self.same_key("c", "k")
        )
    }
}

fn joined(names: &[String], separator: &str, each: impl Fn(&String) -> String) -> String {
    names.iter().map(each).collect::<Vec<_>>().join(separator)
}

/// Lists the columns of a row, such as `NEW.a, NEW.b`.
fn qualified(row: &str, names: &[String]) -> String {
    joined(names, ", ", |name| format!("{row}.{name}"))
}

impl TableCopies for MariaDb {
    /// The statement skips the rows that clients have locked, so that it does not deadlock with
    /// them. The sweep after the last chunk copies those rows.
    fn fill(&self, plan: &Plan, table: usize, condition: &str) -> Result<String, Error> {
        let pair = TableAndCopy::new(plan, &Originals::of(plan)?, table);
        let keys = format!(
            "(SELECT {key} {rows_without_copy} AND {condition})",
            key = qualified("c", &pair.key),
            rows_without_copy = pair.rows_without_copy()
        );
        let replace = pair.copy_rows(&keys);

        // Without this SQL mode, a row whose id is 0 would get a new id in the copy.
        let mode = "sql_mode = 'NO_AUTO_VALUE_ON_ZERO'";
        // MariaDB sets the mode before the word REPLACE, and MySQL in a hint after it.
        Ok((flavor(plan).replace_skipping_locked)(mode, &replace["REPLACE".len()..]))
    }

    fn missing(&self, plan: &Plan, table: usize) -> Result<String, Error> {
        let pair = TableAndCopy::new(plan, &Originals::of(plan)?, table);
        Ok(format!("SELECT count(*) {}", pair.rows_without_copy()))
    }

    fn differing(&self, plan: &Plan, table: usize) -> Result<String, Error> {
        let pair = TableAndCopy::new(plan, &Originals::of(plan)?, table);
        Ok(format!(
            "SELECT (SELECT count(*) {missing}) + (SELECT count(*) {stale})",
            missing = pair.rows_without_copy(),
            stale = pair.stale_copies()
        ))
    }

    /// InnoDB shows the start of a transaction in the system's time zone, rounded down to a second.
    fn older_snapshots(&self) -> &'static str {
        "SELECT CONCAT('connection ', p.id, ', in a transaction since ', t.trx_started) \
         FROM information_schema.innodb_trx t JOIN information_schema.processlist p ON p.id = t.trx_mysql_thread_id \
         WHERE coalesce(p.db = DATABASE(), TRUE) AND t.trx_isolation_level = 'REPEATABLE READ' \
         AND TIMESTAMPDIFF(SECOND, '1970-01-01', CONVERT_TZ(t.trx_started, 'SYSTEM', '+00:00')) * 1000 <= ?"
    }

    fn is_linked_to(&self, plan: &Plan, table: &str) -> bool {
        // The caller asks about another migration's plan. If that is damaged, its own commands all
        // report the error, which must not block migrations of other tables.
        let Ok(originals) = Originals::of(plan) else { return false };
        originals.keys.iter().any(|key| key.table == table || key.to == table)
    }

    fn is_exchanged(&self, plan: &Plan) -> String {
        is_exchanged(plan)
    }

    fn retired_name(&self, plan: &Plan, table: usize) -> String {
        retired(plan, table)
    }

    fn retired_triggers(&self, plan: &Plan) -> Vec<Expected> {
        expected_triggers(plan, Mode::Strict, retired)
    }

    fn changes<'a>(
        &self,
        session: &'a mut Session,
        plan: &'a Plan,
    ) -> Answer<'a, Vec<(String, String)>> {
        Box::pin(originals::changes(session, plan))
    }
}

/// Returns the step that makes a copy equal to its original. It finds the differences without
/// locks, and then locks only those rows.
pub(super) fn repair(plan: &Plan, originals: &Originals, table: usize) -> Step {
    let pair = TableAndCopy::new(plan, originals, table);
    // A temporary table for the keys of the rows that differ.
    let keys = "idgen_migrate_keys";
    let TableAndCopy { original, copy, key, .. } = &pair;
    let drop = format!("DROP TEMPORARY TABLE IF EXISTS {keys}");
    let list = key.join(", ");

    let sql = vec![
        // Collect the keys of the stale rows and of the missing ones.
        format!("INSERT INTO {keys} SELECT {} {}", qualified("w", key), pair.stale_copies()),
        format!(
            "INSERT IGNORE INTO {keys} SELECT {} {}",
            qualified("c", key),
            pair.rows_without_copy()
        ),
        // Lock the original's rows first, as a client's write does, so that none changes before the
        // commit.
        format!(
            "SELECT count(*) FROM {keys} k STRAIGHT_JOIN {original} c ON {} LOCK IN SHARE MODE",
            pair.same_key("c", "k")
        ),
        // Replace the copies of those rows.
        format!("DELETE w FROM {keys} k STRAIGHT_JOIN {copy} w ON {}", pair.same_key("w", "k")),
        pair.copy_rows(keys) + " LOCK IN SHARE MODE",
    ];

    let create = format!(
        "CREATE TEMPORARY TABLE {keys} (PRIMARY KEY ({list})) {INNODB} SELECT {list} FROM {copy} LIMIT 0"
    );
    let setup = format!("{drop}; {create}; {RELAX_SESSION}");
    let restore = format!("{RESTORE_SESSION}; {drop}");

    let title = format!("compare {} with its copy, and repair the copy", plan.tables[table].name);
    let step = Step { lock: Lock::Beside, ..Step::exclusive(title, sql) };
    step.with_session_setup(setup, restore).on([table]).doing(Work::Read)
}

fn trigger_name(plan: &Plan, table: usize, event: &str, mode: Mode) -> String {
    let mode = if mode == Mode::Strict { "strict" } else { "lenient" };
    format!("{}_{}_{mode}", object_name(plan, TRIGGER_KIND, table), event.to_lowercase())
}

fn trigger(plan: &Plan, table: usize, event: &str, mode: Mode) -> String {
    MariaDb.quote(&trigger_name(plan, table, event, mode))
}

/// Lists the triggers that each table must have. `name` returns the table's present name. A strict
/// trigger can stand in for a lenient one.
pub(super) fn expected_triggers(
    plan: &Plan,
    mode: Mode,
    name: fn(&Plan, usize) -> String,
) -> Vec<Expected> {
    let each = (0..plan.tables.len()).map(|table| {
        let names =
            |event| [mode, Mode::Strict].map(|mode| trigger_name(plan, table, event, mode)).into();
        Expected::of_table(plan, table, triggers_of(&name(plan, table)), EVENTS.map(names).into())
    });
    each.collect()
}

/// The statements that give a table the triggers of this mode.
///
/// A successor is created before its predecessor is dropped, so a crash may leave both. The strict
/// trigger then fires first, and the lenient one finds nothing to do.
pub(super) fn triggers(
    plan: &Plan,
    originals: &Originals,
    table: usize,
    mode: Mode,
) -> Vec<String> {
    let pair = TableAndCopy::new(plan, originals, table);
    let TableAndCopy { original, copy, columns, .. } = &pair;
    let old_row = pair.same_key(copy, "OLD");
    let assigned = joined(columns, ", ", |name| format!("{name} = NEW.{name}"));

    // The rest of the DELETE, the UPDATE and the INSERT that repeat a write, in the order of
    // `EVENTS`.
    let bodies = [
        format!("FROM {copy} WHERE {old_row}"),
        format!("{copy} SET {assigned} WHERE {old_row}"),
        format!("INTO {copy} ({}) VALUES ({})", columns.join(", "), qualified("NEW", columns)),
    ];

    // If a connection is killed while MariaDB loads a trigger, a broken one can stay in its cache.
    // The backfill then runs these statements again, and OR REPLACE forces a reload.
    let how =
        if flavor(plan).replaces_triggers { "OR REPLACE TRIGGER" } else { "TRIGGER IF NOT EXISTS" };
    let mut sql = Vec::new();
    for (event, body) in EVENTS.into_iter().zip(bodies) {
        let [lenient, strict] =
            [Mode::Lenient, Mode::Strict].map(|mode| trigger(plan, table, event, mode));
        let when = format!("AFTER {event} ON {original} FOR EACH ROW");
        // The lenient trigger is created in both modes, because PRECEDES must name an existing one.
        sql.push(format!("CREATE {how} {lenient} {when} {event} IGNORE {body}"));
        if mode == Mode::Strict {
            sql.push(format!("CREATE {how} {strict} {when} PRECEDES {lenient} {event} {body}"));
        }
        let superseded = if mode == Mode::Strict { lenient } else { strict };
        sql.push(format!("DROP TRIGGER IF EXISTS {superseded}"));
    }
    sql
}

/// The statements that drop the triggers of both modes, in the reverse order of their creation.
pub(super) fn drop_triggers(plan: &Plan, table: usize) -> Vec<String> {
    let each = |event| [Mode::Lenient, Mode::Strict].map(|mode| trigger(plan, table, event, mode));
    EVENTS
        .into_iter()
        .rev()
        .flat_map(each)
        .map(|name| format!("DROP TRIGGER IF EXISTS {name}"))
        .collect()
}
