//! Finds the selected column among the tables of a dump.

use std::collections::HashMap;

use super::row::Place;
use crate::error::{Error, listed};
use crate::escape::excerpt;
use crate::name::is_same_name;

/// The maximum number of column names to remember, over all tables.
const MAX_NAMES: usize = 100_000;

#[derive(Debug, Default)]
pub(super) struct Selection {
    /// The two parts of a selection such as `orders.id`. A `*` at the end of a table or database
    /// name is a wildcard.
    table: Option<String>,
    column: Option<String>,
    /// The columns of each `CREATE TABLE` so far, and the number of all their names.
    created: HashMap<String, Vec<String>>,
    names: usize,
    /// The first table whose values are read: its whole name, and its name in the statement.
    chosen: Option<(String, String)>,
    /// A table with the same name in another database, which is read too.
    namesake: Option<String>,
    /// The first columns that were not selected, as `table.column`.
    others: Vec<String>,
}

impl Selection {
    pub(super) fn new(selection: Option<&str>) -> Self {
        let (table, column) = match selection.and_then(|name| name.rsplit_once('.')) {
            Some((table, column)) => (Some(table), Some(column)),
            None => (None, selection),
        };
        Self { table: table.map(Into::into), column: column.map(Into::into), ..Self::default() }
    }

    /// Remembers a table's columns. They also apply to tables of the same name in other
    /// databases, if the dump does not create those.
    pub(super) fn create(&mut self, table: &str, written: &str, columns: Vec<String>) {
        self.names += columns.len() + 1;
        if self.names <= MAX_NAMES {
            self.created.insert(written.into(), columns.clone());
            self.created.insert(table.into(), columns);
        }
    }

    /// Whether the table may be the selected one. `table` is its whole name, and `written` the name
    /// in the statement, which may lack the database.
    pub(super) fn allows(&self, table: &str, written: &str) -> bool {
        let Some(wanted) = &self.table else { return true };
        let fits = |(wanted, name): (&str, &&str)| match wanted.strip_suffix('*') {
            Some(start) => name.starts_with(start),
            None => name.eq_ignore_ascii_case(wanted),
        };

        let parts: Vec<_> = table.split('.').collect();
        // `shop.*` also stands for the tables in the schemas of that database.
        let places = if wanted.ends_with(".*") { parts.len() } else { 1 };
        let mut ends = parts.windows(wanted.split('.').count()).rev().take(places);
        // A `*` also covers a dot that the statement has: `tenant*` fits `tenant_1.orders`.
        fits((wanted, &written)) || ends.any(|end| wanted.split('.').zip(end).all(fits))
    }

    /// Returns the position of the selected column in a statement's rows, or `None` if the
    /// statement does not have that column. `columns` is empty if the statement has no column list.
    pub(super) fn place(
        &mut self,
        table: &str,
        written: &str,
        columns: &[String],
    ) -> Result<Option<Place>, Error> {
        let created = self.created.get(table).or(self.created.get(written));
        let created = created.map_or(&[][..], |names| names);
        let columns = if columns.is_empty() { created } else { columns };
        let wanted = self.column.as_deref().unwrap_or("id");
        let count = Some(columns.len()).filter(|&count| count > 0);

        let index = match wanted.parse::<usize>() {
            _ if !self.allows(table, written) => None,
            Ok(number) => number.checked_sub(1).filter(|&at| count.is_none_or(|all| at < all)),
            Err(_) if columns.is_empty() => {
                return Err(problem(format!("it does not name the columns of {}", excerpt(table))));
            }
            Err(_) => (columns.iter().position(|name| name == wanted))
                .or_else(|| columns.iter().position(|name| is_same_name(name, wanted))),
        };
        let Some(index) = index else {
            for name in columns.iter().map(|column| format!("{table}.{column}")) {
                if self.others.len() <= 30 && !self.others.contains(&name) {
                    self.others.push(name);
                }
            }
            return Ok(None);
        };

        // Equal ids in two tables are usually harmless, so the caller must ask for several tables.
        // Tables with the same name in several databases are usually shards.
        let (chosen, name) = self.chosen.get_or_insert_with(|| (table.into(), written.into()));
        if chosen != table && !self.table.as_deref().is_some_and(|pattern| pattern.contains('*')) {
            if name != written {
                let [wanted, one, other] = [wanted, chosen, table].map(excerpt);
                return Err(problem(format!("both {one} and {other} have the column '{wanted}'")));
            }
            self.namesake.get_or_insert_with(|| table.into());
        }
        Ok(Some(Place { index, count }))
    }

    /// Tells the user if the values come from several databases.
    pub(super) fn note(&self) -> Option<String> {
        let ((first, name), other) = self.chosen.as_ref().zip(self.namesake.as_ref())?;
        let [first, name, other] = [first, name, other].map(|name| excerpt(name));
        let column = excerpt(self.column.as_deref().unwrap_or("id"));
        Some(format!(
            "the table {name} was read in all databases, such as {first} and {other}; the column \
             {other}.{column} selects one"
        ))
    }

    /// Fails if no statement had the column.
    pub(super) fn end(&self) -> Result<(), Error> {
        if self.chosen.is_some() {
            return Ok(());
        }
        let table = self.table.as_deref().map(|name| format!("{name}.")).unwrap_or_default();
        let wanted = excerpt(&(table + self.column.as_deref().unwrap_or("id")));
        Err(problem(match &*self.others {
            [] => format!("it has no rows with the column '{wanted}'"),
            others => format!("no table with rows has the column '{wanted}' ({})", listed(others)),
        }))
    }
}

fn problem(problem: String) -> Error {
    Error::Dump { problem }
}
