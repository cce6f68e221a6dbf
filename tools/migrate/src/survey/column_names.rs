//! Writes and looks up the names by which the operator refers to columns.

use crate::schema::{Catalog, Column, Table};
use crate::{Error, schema};

/// Finds the column of `table.column` or `table.column:type_column=value`. Also returns the part from
/// the colon on, which may be empty.
pub(super) fn find_column_and_type<'a>(
    catalog: &'a Catalog,
    name: &'a str,
) -> Result<(&'a Table, &'a Column, &'a str), Error> {
    // The value may contain colons too.
    let colon = name.split_once('=').and_then(|(left, _)| left.rfind(':'));
    let (name, of_type) = name.split_at(colon.unwrap_or(name.len()));

    let (table, column) = exactly_one(
        catalog.all_columns().filter(|(table, column)| has_name(table, column, name)),
        name,
    )?;
    Ok((table, column, of_type))
}

/// Returns `schema.table.column`, or `table.column` on an engine without schemas.
pub(super) fn full_name(table: &Table, column: &Column) -> String {
    format!("{}.{}", schema::full_name(table), column.name)
}

/// Returns `table.column`, with the schema only if several tables have this name.
pub(super) fn shortest_name(catalog: &Catalog, table: &Table, column: &Column) -> String {
    let is_ambiguous = catalog.tables.named(&table.name).len() > 1;
    if is_ambiguous { full_name(table, column) } else { format!("{}.{}", table.name, column.name) }
}

/// Compares whole strings, so the names may contain dots.
pub(super) fn has_name(table: &Table, column: &Column, name: &str) -> bool {
    name == full_name(table, column) || name == format!("{}.{}", table.name, column.name)
}

/// Returns the one column that was found for `name`.
pub(super) fn exactly_one<T>(mut found: impl Iterator<Item = T>, name: &str) -> Result<T, Error> {
    match (found.next(), found.next()) {
        (Some(column), None) => Ok(column),
        (None, _) => Err(Error::Schema(format!("there is no column {name}; write table.column"))),
        _ => Err(Error::Schema(format!("there are several columns {name}; write schema.{name}"))),
    }
}
