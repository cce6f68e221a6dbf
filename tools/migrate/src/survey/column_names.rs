//! Writes and looks up the names by which the operator refers to columns.
//!
//! A *pattern* is a name with `*` in place of the table, as in `*.create_uid`.

use std::collections::HashSet;

use crate::schema::{Catalog, Column, Table};
use crate::{Error, schema};

/// The columns that are in a foreign key, each with its schema and its table.
pub(super) struct ForeignKeyColumns<'a>(HashSet<(Option<&'a str>, &'a str, &'a str)>);

impl<'a> ForeignKeyColumns<'a> {
    /// The foreign key of a partition counts for its whole table.
    pub(super) fn of(catalog: &'a Catalog) -> Self {
        let mut columns = HashSet::new();
        for key in &catalog.references {
            let table = &catalog.tables[catalog.top_level_table(key.table)];
            for column in &key.columns {
                columns.insert((table.schema.as_deref(), table.name.as_str(), column.as_str()));
            }
        }
        Self(columns)
    }

    pub(super) fn contains(&self, table: &Table, column: &Column) -> bool {
        self.0.contains(&(table.schema.as_deref(), &table.name, &column.name))
    }
}

/// Lists the columns without a foreign key that a pattern matches. Returns `None` if `name` is not a
/// pattern, and an error if no table has such a column.
pub(super) fn matching<'a>(
    catalog: &'a Catalog,
    name: &str,
) -> Result<Option<Vec<(&'a Table, &'a Column)>>, Error> {
    let Some(wanted) = name.strip_prefix("*.") else { return Ok(None) };
    let mut found: Vec<_> =
        catalog.all_columns().filter(|(_, column)| column.name == wanted).collect();
    if found.is_empty() {
        return Err(Error::Schema(format!("no table has a column {wanted}; check its spelling")));
    }

    let foreign_keys = ForeignKeyColumns::of(catalog);
    found.retain(|(table, column)| !foreign_keys.contains(table, column));
    Ok(Some(found))
}

/// Splits `table.column:type_column=value` before the colon. The second part may be empty.
pub(super) fn split_type(name: &str) -> (&str, &str) {
    // The value may contain colons too.
    let colon = name.split_once('=').and_then(|(left, _)| left.rfind(':'));
    name.split_at(colon.unwrap_or(name.len()))
}

/// Finds the column of `table.column` or `table.column:type_column=value`. Also returns the part from
/// the colon on, which may be empty.
pub(super) fn find_column_and_type<'a>(
    catalog: &'a Catalog,
    name: &'a str,
) -> Result<(&'a Table, &'a Column, &'a str), Error> {
    let (name, of_type) = split_type(name);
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
