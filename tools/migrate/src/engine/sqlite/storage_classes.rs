//! The SQL that inspects and converts storage classes.

use super::Sqlite;
use crate::engine::{Dialect, StorageClasses};
use crate::schema::Kind;
use crate::target::Target;

impl StorageClasses for Sqlite {
    fn of_new_ids(&self, target: &Target) -> &'static str {
        if target.is_uuid() { "blob" } else { "integer" }
    }

    fn has_other_class(&self, column: &str, class: &str) -> String {
        format!("typeof({column}) NOT IN ('{class}', 'null')")
    }

    fn read_any(&self, column: &str) -> String {
        let text = self.read(column, Kind::Text);
        format!("iif(typeof({column}) = 'blob', quote({column}), {text})")
    }

    fn read_text_or_bytes(&self, column: &str) -> String {
        let text = self.read(column, Kind::Text);
        // GLOB stops at the first NUL.
        let is_binary =
            format!("length({column}) = 16 OR instr({column}, x'00') OR {text} GLOB '*[^ -~]*'");
        format!("iif(typeof({column}) = 'blob' AND ({is_binary}), quote({column}), {text})")
    }

    fn convert_uuids(&self, table: &str, column: &str, condition: &str) -> String {
        let bytes = format!("unhex({column}, '-')");
        format!("UPDATE {table} SET {column} = {bytes} WHERE {condition} AND length({bytes}) = 16")
    }

    fn without_foreign_keys(&self, statements: &[String]) -> String {
        let before = ["PRAGMA foreign_keys = OFF", "BEGIN"].map(String::from);
        let after = ["COMMIT", "PRAGMA foreign_keys = ON"].map(String::from);
        [&before, statements, &after].concat().join("; ")
    }

    /// By SQLite's rules for type affinity, every other column converts `'007'` to a number.
    fn keeps_text(&self, sql_type: &str) -> bool {
        let sql_type = sql_type.to_ascii_uppercase();
        let has_no_affinity = matches!(&*sql_type, "" | "ANY") || sql_type.contains("BLOB");
        let is_text = ["CHAR", "CLOB", "TEXT"].iter().any(|word| sql_type.contains(word));
        !sql_type.contains("INT") && (has_no_affinity || is_text)
    }

    /// The new column may not exist yet, so the query imitates it. A value equals its own cast only
    /// if all of it is a number, and an INT column stores a whole number as an integer.
    fn changed_values(&self, table: &str, column: &str, condition: &str) -> String {
        format!(
            "SELECT count(*) OVER () AS row_count, original, converted FROM (\
                SELECT CAST(v AS TEXT) AS original, CAST(iif(n = CAST(n AS INTEGER), CAST(n AS INTEGER), n) AS TEXT) AS converted \
                FROM (SELECT {column} AS v, CAST({column} AS NUMERIC) AS n FROM {table} WHERE {condition}) WHERE v = n) \
             WHERE original <> converted COLLATE BINARY LIMIT 1"
        )
    }
}
