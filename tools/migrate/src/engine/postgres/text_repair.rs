//! PostgreSQL's part of the script that replaces ids stored as text.

use super::{Dialect, Postgres};
use crate::engine::repairing::{Repairing, Update};

impl Repairing for Postgres {
    fn as_text(&self, expression: &str, _length: usize) -> String {
        format!("(({expression})::text COLLATE \"C\")")
    }

    fn has_only(&self, text: &str, class: &str) -> String {
        format!("{text} !~ '[^{class}]'")
    }

    /// Without `row_security`, a policy that hides rows causes an error. Their ids would otherwise
    /// count as those of deleted rows. Without nested loops, stale statistics cannot make the time
    /// quadratic.
    fn update_statements(&self, update: &Update<'_>) -> String {
        let Update { table, assignments, changes, join, is_of_type } = update;
        let assignments = assignments.join(", ");
        format!(
            "BEGIN;\n\
             SET LOCAL row_security = off;\n\
             SET LOCAL enable_nestloop = off;\n\
             UPDATE {table} AS c SET {assignments}\n\
             FROM (\n{changes}\n) m\n\
             WHERE {is_of_type} AND {join};\n\
             COMMIT;\n",
            table = self.name_of(table)
        )
    }
}
