//! SQLite's part of the script that replaces ids stored as text.

use super::{Dialect, Sqlite};
use crate::engine::repairing::{Repairing, Update};

impl Repairing for Sqlite {
    fn as_text(&self, expression: &str, _length: usize) -> String {
        format!("(CAST({expression} AS TEXT) COLLATE BINARY)")
    }

    fn has_only(&self, text: &str, class: &str) -> String {
        format!("{text} NOT GLOB '*[^{class}]*'")
    }

    /// OR ABORT overrides a constraint's own ON CONFLICT, which could delete or skip rows. The CASE
    /// hides an index on the type column. The planner takes it for selective, and could read all rows
    /// of the type once for each value.
    fn update_statements(&self, update: &Update<'_>) -> String {
        let Update { table, assignments, changes, join, is_of_type } = update;
        let assignments = assignments.join(", ");
        format!(
            "UPDATE OR ABORT {table} AS c SET {assignments}\n\
             FROM (\n{changes}\n) m\n\
             WHERE CASE WHEN {is_of_type} THEN 1 END AND {join};\n",
            table = self.name_of(table)
        )
    }
}
