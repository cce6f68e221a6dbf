//! Chooses the singular or the plural for counts in messages.

use std::fmt::Display;

/// Formats a number of rows: "1 row", "2 rows".
pub(crate) fn rows(count: i64) -> String {
    counted(count, "row", "rows")
}

/// Formats a count with its singular or plural text: "1 row has", "2 rows have".
pub(crate) fn counted(count: impl Display, one: &str, many: &str) -> String {
    let count = count.to_string();
    format!("{count} {}", if count == "1" { one } else { many })
}

/// Returns `one` if `count` is 1, and `many` otherwise.
pub(crate) const fn form(count: i64, one: &'static str, many: &'static str) -> &'static str {
    if count == 1 { one } else { many }
}
