//! Converts key values to strings and back, for the backfill, which stores the bounds of each chunk
//! (a range of rows) as strings. For these types, the default conversion would change the value or
//! its sort order:
//!
//! - The text of a BIT is raw bytes.
//! - An index sorts an ENUM or a SET by its number, but a comparison with a string uses its labels.
//! - The text of a FLOAT has six digits.
//! - The server may compare a DECIMAL with a string as two DOUBLEs, and a TIME as two strings.

use super::{Dialect, MariaDb};
use crate::engine::NUMBERED;
use crate::schema::{Column, Kind};

/// See [`Dialect::read_bound`].
pub(super) fn read(expression: &str, column: &Column) -> String {
    match type_name(column) {
        "bit" | "enum" | "set" => format!("CONCAT('{NUMBERED}', CAST({expression} AS UNSIGNED))"),
        "float" => MariaDb.read(&format!("CAST({expression} AS DOUBLE)"), Kind::Other),
        _ => MariaDb.read(expression, column.kind),
    }
}

/// See [`Dialect::write_bound`].
pub(super) fn write<'a>(bound: &'a str, column: &Column) -> (String, &'a str) {
    let cast = |sql_type: &str| format!("CAST(CONCAT(?) AS {sql_type})");
    match (type_name(column), bound.strip_prefix(NUMBERED)) {
        ("bit" | "enum" | "set", Some(number)) => (cast("UNSIGNED"), number),
        ("float", _) => (cast("DOUBLE"), bound),
        // Omit UNSIGNED and ZEROFILL, which a cast does not take.
        ("decimal", _) => (cast(column.sql_type.split(' ').next().unwrap_or_default()), bound),
        ("time", _) => (cast("TIME(6)"), bound),
        _ => (MariaDb.write("?", column), bound),
    }
}

/// Whether the values of a column have an order. Geometries have none.
pub(super) fn has_order(column: &Column) -> bool {
    let name = type_name(column);
    let name = name.strip_prefix("multi").unwrap_or(name);
    !name.starts_with("geom") && !["point", "linestring", "polygon"].contains(&name)
}

/// The name of a column's type, without its size and its options.
fn type_name(column: &Column) -> &str {
    column.sql_type.split(['(', ' ']).next().unwrap_or_default()
}
