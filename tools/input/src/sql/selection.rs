//! Finds the selected column among the tables of a dump.

use std::collections::HashMap;

use idgen_support::escape::excerpt;

use super::row::ColumnPosition;
use crate::error::{Error, listed};
use crate::name::is_same_name;

/// The columns of this many tables are listed in an error.
const LISTED_TABLES: usize = 1_000;

/// What the rows of a table need to know about its columns.
#[derive(Clone, Debug, Default)]
struct Columns {
    /// The index of the column with the selected name.
    index: Option<usize>,
    count: usize,
    /// Whether the rows may omit a column that is not the last.
    has_generated: bool,
    /// The names, for an error.
    names: Vec<String>,
}

#[derive(Debug, Default)]
pub(super) struct Selection {
    /// The two parts of a selection such as `orders.id`. A `*` at the end of a table or database
    /// name is a wildcard.
    table: Option<String>,
    column: Option<String>,
    /// The columns of each `CREATE TABLE` so far, by the table's name, and by that in lower case.
    created: HashMap<String, Columns>,
    folded: HashMap<String, Columns>,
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
    pub(super) fn create(
        &mut self,
        table: &str,
        written: &str,
        names: Vec<String>,
        has_generated: bool,
    ) {
        let index = self.index_among(&names);
        let count = names.len();
        let names = if self.created.len() < LISTED_TABLES { names } else { Vec::new() };

        let columns = Columns { index, count, has_generated, names };
        for name in [written, table] {
            self.folded.insert(name.to_ascii_lowercase(), columns.clone());
            self.created.insert(name.into(), columns.clone());
        }
    }

    fn index_among(&self, names: &[String]) -> Option<usize> {
        let wanted = self.column.as_deref().unwrap_or("id");
        let exact = names.iter().position(|name| name == wanted);
        exact.or_else(|| names.iter().position(|name| is_same_name(name, wanted)))
    }

    /// Whether two names mean one table. Letter case matters only if the dump creates both.
    fn is_same_table(&self, one: &str, other: &str) -> bool {
        let are_created = || [one, other].iter().all(|name| self.created.contains_key(*name));
        one == other || (one.eq_ignore_ascii_case(other) && !are_created())
    }

    /// Whether the table may be the selected one. `table` is its whole name, and `written` the name
    /// in the statement, which may lack the database.
    pub(super) fn allows(&self, table: &str, written: &str) -> bool {
        let Some(wanted) = &self.table else { return true };
        let fits = |(wanted, name): (&str, &&str)| match wanted.strip_suffix('*') {
            Some(start) => {
                name.get(..start.len()).is_some_and(|own| own.eq_ignore_ascii_case(start))
            }
            None => name.eq_ignore_ascii_case(wanted),
        };

        let parts: Vec<_> = table.split('.').collect();
        // A statement may omit the schema, so `orders` may be `public.orders`.
        if parts.len() < wanted.split('.').count() && !wanted.contains('*') {
            return wanted.rsplit('.').zip(parts.iter().rev()).all(fits);
        }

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
    ) -> Result<Option<ColumnPosition>, Error> {
        let created = if columns.is_empty() { self.columns_of(table, written) } else { None };
        let may_be_short = created.is_some_and(|created| !created.has_generated);
        let (by_name, count, names) = match created {
            Some(created) => (created.index, created.count, &*created.names),
            None => (self.index_among(columns), columns.len(), columns),
        };
        let wanted = self.column.as_deref().unwrap_or("id");
        let count = Some(count).filter(|&count| count > 0);

        let index = match wanted.parse::<usize>() {
            _ if !self.allows(table, written) => None,
            Ok(number) => number.checked_sub(1).filter(|&at| count.is_none_or(|all| at < all)),
            Err(_) if count.is_none() => {
                return Err(problem(format!("it does not name the columns of {}", excerpt(table))));
            }
            Err(_) => by_name,
        };
        let Some(index) = index else {
            let names = if self.others.len() <= 30 { names } else { &[] };
            for name in Vec::from_iter(names.iter().map(|column| format!("{table}.{column}"))) {
                if self.others.len() <= 30 && !self.others.contains(&name) {
                    self.others.push(name);
                }
            }
            return Ok(None);
        };

        // Equal ids in two tables are usually harmless, so the caller must ask for several tables.
        // Tables with the same name in several databases are usually shards.
        self.chosen.get_or_insert_with(|| (table.into(), written.into()));
        if let Some((chosen, name)) = &self.chosen
            && !self.is_same_table(chosen, table)
            && !self.table.as_deref().is_some_and(|pattern| pattern.contains('*'))
        {
            if !self.is_same_table(name, written) {
                let [wanted, one, other] = [wanted, chosen, table].map(excerpt);
                return Err(problem(format!("both {one} and {other} have the column '{wanted}'")));
            }
            self.namesake.get_or_insert_with(|| table.into());
        }
        Ok(Some(ColumnPosition { index, count, may_be_short }))
    }

    fn columns_of(&self, table: &str, written: &str) -> Option<&Columns> {
        let of = |name: &str| {
            self.created.get(name).or_else(|| self.folded.get(&name.to_ascii_lowercase()))
        };
        of(table).or_else(|| of(written))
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
