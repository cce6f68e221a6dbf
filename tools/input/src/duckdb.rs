//! Recognises the lines that DuckDB adds to a boxed table: the column types and the row count.

use crate::number::is_digits;

/// How the names of the usual types begin.
const TYPES: [&str; 11] = [
    "int", "uint", "varchar", "uuid", "blob", "time", "date", "double", "float", "decimal",
    "boolean",
];

/// Returns whether a line directly below a box's header has the types of its columns. SQLite's box
/// has a border there.
pub(crate) fn is_row_of_types(line: &str) -> bool {
    let mut cells = line.split('│').map(str::trim);
    line.starts_with('│') && cells.any(|cell| TYPES.iter().any(|name| cell.starts_with(name)))
}

/// Returns whether the line is a footer such as `12 rows  3 columns`. One that adds `(40 shown)` is
/// not, because rows are missing then.
pub(crate) fn is_footer(line: &str) -> bool {
    let words: Vec<_> = line.trim_matches('│').split_whitespace().collect();
    match *words {
        [count, "row" | "rows"] | [count, "row" | "rows", _, "column" | "columns", ..] => {
            is_digits(count)
        }
        _ => false,
    }
}
