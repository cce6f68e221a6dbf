//! MariaDB's and MySQL's part of the script that replaces ids stored as text.

use std::fmt::Write as _;

use super::lookup::describes_table;
use super::{Dialect, MariaDb, catalog, keep_timestamps};
use crate::engine::reader::Answer;
use crate::engine::repairing::{Repairing, Update};
use crate::schema::Table;
use crate::session::Session;

impl Repairing for MariaDb {
    /// The server indexes a subquery only by short columns. Without that index, it would compare
    /// every row with every id.
    fn as_text(&self, expression: &str, length: usize) -> String {
        format!("(LEFT(CONVERT({expression} USING utf8mb4), {length}) COLLATE utf8mb4_bin)")
    }

    fn without_collation(&self, expression: &str) -> String {
        format!("CONVERT({expression} USING utf8mb4) COLLATE utf8mb4_bin")
    }

    fn has_only(&self, text: &str, class: &str) -> String {
        format!("{text} NOT REGEXP '[^{class}]'")
    }

    /// In the SQL mode `EMPTY_STRING_IS_NULL`, an empty literal would make the result NULL.
    fn without_hyphens(&self, text: &str) -> String {
        format!("replace({text}, '-', space(0))")
    }

    fn concatenated(&self, parts: &[String]) -> String {
        format!("CONCAT({})", parts.join(", "))
    }

    /// A backslash depends on the SQL mode, and other characters on the client's character set.
    fn safer_literal(&self, text: &str) -> Option<String> {
        if text.is_ascii() && !text.contains('\\') {
            return None;
        }

        let mut digits = String::new();
        for byte in text.bytes() {
            let _ = write!(digits, "{byte:02x}");
        }
        Some(format!("_utf8mb4 x'{digits}'"))
    }

    fn update_statements(&self, update: &Update<'_>) -> String {
        let Update { table, assignments, changes, join, is_of_type } = update;
        let assignments = assignments.join(", c.");
        format!(
            "UPDATE {name} c STRAIGHT_JOIN (\n{changes}\n) m ON {join}\n\
             SET c.{assignments}{keep_timestamps}\n\
             WHERE {is_of_type};\n",
            name = self.name_of(table),
            keep_timestamps = keep_timestamps("c", &table.touched)
        )
    }

    fn inspect_for_repair<'a>(
        &self,
        session: &'a mut Session,
        table: &'a mut Table,
    ) -> Answer<'a, Option<String>> {
        Box::pin(async {
            // The catalog lacks these columns if the table is partitioned or system-versioned.
            catalog::record_auto_updated_columns(session, std::slice::from_mut(table)).await?;

            let query = format!(
                "SELECT engine FROM information_schema.tables WHERE {} AND engine NOT IN \
                 (SELECT engine FROM information_schema.engines WHERE transactions = 'YES')",
                describes_table(&table.name)
            );
            session.text(&query, &[]).await
        })
    }
}
