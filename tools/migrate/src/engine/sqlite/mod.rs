//! The SQL and the migration steps for SQLite.

mod breakages;
mod catalog;
mod changes;
mod contents;
mod definition;
mod fired;
mod following;
mod index;
mod losses;
mod new_ids;
mod numbers;
mod parser;
#[cfg(test)]
mod real;
mod rehearsing;
mod rekey;
mod search_indexes;
mod steps;
mod storage_classes;
mod table;
mod text_repair;
mod tokens;
mod triggers;
mod words;

use super::dialect::{Dialect, Facts, Link, millis_of_number};
use super::method::Method;
use super::row_locations::RowLocations;
use super::step::Step;
use super::storage_classes::StorageClasses;
use super::tokens::Syntax;
use crate::schema::{Column, Kind, Plan, ROOT};
use crate::target::Lanes;

/// SQLite's SQL.
pub(super) struct Sqlite;

static FACTS: Facts = Facts {
    syntax: Syntax::SQLITE,
    rehearsing: rehearsing::QUERIES,
    // IMMEDIATE takes the write lock at the start. Otherwise, a transaction that reads and then
    // writes would fail if another transaction wrote in between.
    begin: "BEGIN IMMEDIATE",
    now: "CAST(strftime('%s', 'now') AS INTEGER) * 1000 + CAST(substr(strftime('%f', 'now'), 4) AS INTEGER)",
    uuid_type: ("BLOB", Kind::Bytes),
    // An INTEGER primary key would be an alias for the rowid, so SQLite would make up a number for
    // any row that is inserted without an id.
    integer_type: "INT",
    prepare: None,
    replace_view: None,
    long_text: "TEXT",
    table_options: "",
    table_upgrades: None,
    expanding: "each write calls a trigger from now on; INSERT without column names fails, \
        so name the columns first",
    hides_new_columns: false,
    inserts_need_names: true,
    integer_keys_count: true,
    row_locator: Some("rowid"),
    json_lists: Some(["json_group_array", "json_array"]),
    compares_rows: true,
    writes_alone: true,
    queues: false,
    null_generates_key: true,
    casts_check_range: false,
    ddl_in_transactions: true,
    indexes_are_named_by_table: false,
    references_are_named_by_table: true,
    renames_in_programs: true,
    triggers_need_columns: true,
    drops_indexes_with_columns: false,
    references_need_indexes: false,
    allow_broken_triggers: Some("PRAGMA writable_schema = ON"),
    swap_drops_index: false,
    constraints: "unique indexes on the new ids",
    old_transactions: None,
};

impl Dialect for Sqlite {
    fn facts(&self) -> &'static Facts {
        &FACTS
    }

    fn new_ids(&self) -> &'static dyn Method {
        &new_ids::NewIds
    }

    fn storage_classes(&self) -> Option<&'static dyn StorageClasses> {
        Some(&Sqlite)
    }

    /// Leaves a name unquoted if possible, and otherwise uses backticks. Double quotes are unsafe:
    /// if the name matches no column, SQLite treats it as a string.
    fn quote(&self, name: &str) -> String {
        let plain = name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
            && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
            && !words::RESERVED.iter().any(|word| name.eq_ignore_ascii_case(word));
        if plain { name.into() } else { format!("`{}`", name.replace('`', "``")) }
    }

    fn own_name(&self, name: &str) -> String {
        self.quote(&format!("idgen_migrate_{name}"))
    }

    fn read(&self, expression: &str, kind: Kind) -> String {
        match kind {
            Kind::Integer => format!("CAST({expression} AS INTEGER)"),
            // Format the bytes like a UUID, as hex digits with dashes. The last group takes all
            // remaining digits, so nothing is lost if the value is longer than 16 bytes.
            Kind::Bytes => {
                let part = |from, length| format!("substr(hex({expression}), {from}, {length})");
                let rest = format!("substr(hex({expression}), 21)");
                let parts = [part(1, 8), part(9, 4), part(13, 4), part(17, 4), rest];
                // `hex` would turn NULL into an empty text.
                format!(
                    "CASE WHEN {expression} IS NOT NULL THEN lower({}) END",
                    parts.join(" || '-' || ")
                )
            }
            _ => format!("CAST({expression} AS TEXT)"),
        }
    }

    fn write(&self, parameter: &str, column: &Column) -> String {
        match column.kind {
            Kind::Integer => format!("CAST({parameter} AS INTEGER)"),
            Kind::Bytes => format!("unhex(replace({parameter}, '-', ''))"),
            // The column converts the value to its own type.
            _ => parameter.into(),
        }
    }

    /// Writes bytes as a literal, because the triggers run in the app's own SQLite, which may lack
    /// `unhex`.
    fn constant(&self, id: &str, column: &Column) -> String {
        match column.kind {
            Kind::Bytes => format!("x{}", self.literal(&id.replace('-', ""))),
            _ => self.write(&self.literal(id), column),
        }
    }

    /// Converts a value to Unix milliseconds. Text is parsed as a date, and an integer is read as
    /// Unix time.
    ///
    /// Any other value gives NULL. Such values are refused when the plan is made. The backfill
    /// checks for them again when it plans its chunks, in case they were written in the meantime.
    fn millis(&self, expression: &str, _column: &Column) -> String {
        // 2440587.5 is the Julian day of the Unix epoch, and a day has 86400000 milliseconds.
        format!(
            "CASE typeof({expression}) \
             WHEN 'text' THEN CAST(round((julianday({expression}) - 2440587.5) * 86400000) AS INTEGER) \
             WHEN 'integer' THEN {} END",
            millis_of_number(expression)
        )
    }

    fn row_locations(&self) -> Option<&'static dyn RowLocations> {
        Some(&Sqlite)
    }

    fn assign(&self, plan: &Plan, new: &Column) -> String {
        let to = self.table(plan, ROOT);
        let new_name = self.quote(&new.name);
        format!(
            "UPDATE {to} AS t SET {new_name} = {new_id} FROM json_each(?) AS e \
             WHERE t.rowid = CAST(e.key AS INTEGER) AND t.{new_name} IS NULL",
            new_id = self.write("e.value", new),
        )
    }

    fn sweep(&self, _: &Plan, link: &Link<'_>, rows: i64) -> String {
        self.follow(link, &format!("c.rowid IN ({})", link.fillable_rows("rowid", rows)))
    }

    fn trigger_tick(&self, plan: &Plan, lanes: &Lanes) -> String {
        triggers::last_tick(plan, lanes)
    }

    fn wait_for_locks(&self, millis: u64) -> String {
        format!("PRAGMA busy_timeout = {millis}")
    }

    /// A default can neither keep a counter nor, before SQLite 3.41, assemble a blob.
    fn generates_keys(&self, _plan: &Plan) -> bool {
        false
    }

    fn rename(&self, plan: &Plan) -> Vec<Step> {
        steps::rename(plan)
    }
}

impl RowLocations for Sqlite {
    fn column(&self) -> Column {
        Column::new("rowid", "INTEGER", Kind::Integer)
    }

    fn chunk_ends(&self, table: &str, chunk_rows: i64) -> String {
        format!(
            "SELECT rowid FROM (SELECT rowid, row_number() OVER (ORDER BY rowid) AS n FROM {table}) \
             WHERE n % {chunk_rows} = 0 ORDER BY rowid"
        )
    }
}

/// Whether two lists have the same names in the same order. Like SQLite, this ignores ASCII case.
fn same_names(names: &[String], others: &[String]) -> bool {
    names.len() == others.len() && names.iter().zip(others).all(|(a, b)| a.eq_ignore_ascii_case(b))
}

/// Returns an SQL condition: an update changes a column.
fn changed(column: &str) -> String {
    let column = Sqlite.quote(column);
    format!("NEW.{column} IS NOT OLD.{column}")
}
