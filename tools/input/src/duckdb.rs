//! Recognises the lines that DuckDB adds to a boxed table: the column types and the row count.

use crate::number::is_digits;

/// The first word of each type's name, without a number of bits.
const TYPES: [&str; 21] = [
    "int",
    "uint",
    "bignum",
    "double",
    "float",
    "decimal",
    "boolean",
    "bit",
    "varchar",
    "uuid",
    "blob",
    "json",
    "time",
    "timestamp",
    "date",
    "interval",
    "enum",
    "struct",
    "map",
    "union",
    "\"null\"",
];

/// Returns whether a line directly below a box's header has the types of its columns. SQLite's box
/// has a border there, and other programs have the first row.
pub(crate) fn is_row_of_types(line: &str) -> bool {
    let Some(inner) = line.trim_end().strip_prefix('│').and_then(|rest| rest.strip_suffix('│'))
    else {
        return false;
    };

    // In a wide table, DuckDB cuts names short and leaves columns out.
    let cells = inner.split('│').map(str::trim);
    let mut whole = cells.filter(|cell| !cell.is_empty() && !cell.ends_with('…')).peekable();
    whole.peek().is_some() && whole.all(is_type)
}

fn is_type(cell: &str) -> bool {
    let word = cell.split([' ', '(', '[', '_']).next().unwrap_or_default();
    TYPES.contains(&word.trim_end_matches(|letter: char| letter.is_ascii_digit()))
}

/// Returns whether the line is a footer such as `12 rows  3 columns`. One that adds `(40 shown)` is
/// not, because rows are missing then.
pub(crate) fn is_footer(line: &str) -> bool {
    let inner = line.trim_matches('│');
    if inner.contains('│') {
        return false; // a row with several cells
    }

    let words: Vec<_> = inner.split_whitespace().collect();
    match *words {
        [count, "row" | "rows"] | [count, "row" | "rows", _, "column" | "columns", ..] => {
            is_digits(count)
        }
        _ => false,
    }
}
