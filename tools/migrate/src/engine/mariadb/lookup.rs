//! Queries of the information schema. Each `has_*` query yields 1 if its object exists.

use super::{Dialect, MariaDb};
use crate::engine::Side;
use crate::schema::Plan;

/// Returns a WHERE condition that selects the rows of an `information_schema` view that describe
/// this table.
pub(super) fn describes_table(table: &str) -> String {
    format!("table_schema = DATABASE() AND table_name = {}", MariaDb.literal(table))
}

/// Like `describes_table`, for `information_schema.triggers`.
pub(super) fn is_trigger_of(table: &str) -> String {
    format!("event_object_schema = DATABASE() AND event_object_table = {}", MariaDb.literal(table))
}

/// Returns a query whose column `name` lists a table's triggers.
pub(super) fn triggers_of(table: &str) -> String {
    format!(
        "SELECT trigger_name AS name FROM information_schema.triggers WHERE {}",
        is_trigger_of(table)
    )
}

pub(super) fn has_table(table: &str) -> String {
    format!("SELECT 1 FROM information_schema.tables WHERE {}", describes_table(table))
}

pub(super) fn has_column(table: &str, column: &str) -> String {
    let about = describes_table(table);
    let column = MariaDb.literal(column);
    format!("SELECT 1 FROM information_schema.columns WHERE {about} AND column_name = {column}")
}

/// Returns a query that yields 1 if the table has its id columns of this `side`. One statement adds
/// or drops them all, so it is enough to check the first.
pub(super) fn has_id_columns(plan: &Plan, table: usize, side: Side) -> String {
    let first = plan.carriers_of(table).next();
    let column = first.map_or("", |carrier| side.column(carrier));
    has_column(&plan.tables[table].name, column)
}

pub(super) fn has_index(table: &str, name: &str) -> String {
    let about = describes_table(table);
    let name = MariaDb.literal(name);
    format!("SELECT 1 FROM information_schema.statistics WHERE {about} AND index_name = {name}")
}

pub(super) fn has_reference(table: &str, name: &str) -> String {
    let table = MariaDb.literal(table);
    let name = MariaDb.literal(name);
    format!(
        "SELECT 1 FROM information_schema.referential_constraints WHERE constraint_schema = DATABASE() \
         AND table_name = {table} AND constraint_name = {name}"
    )
}

/// Returns SQL that selects the number that AUTO_INCREMENT gives next.
pub(super) fn next_auto_increment(table: &str) -> String {
    format!("SELECT auto_increment FROM information_schema.tables WHERE {}", describes_table(table))
}
