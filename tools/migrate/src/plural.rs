//! Chooses the singular or the plural for counts in messages.

pub(crate) use idgen_support::prose::counted_as;

/// Formats a number of rows: "1 row", "2 rows".
pub(crate) fn rows(count: i64) -> String {
    counted_as(count, "row", "rows")
}

/// Returns `one` if `count` is 1, and `many` otherwise.
pub(crate) const fn form(count: i64, one: &'static str, many: &'static str) -> &'static str {
    if count == 1 { one } else { many }
}
