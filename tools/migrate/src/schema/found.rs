//! The tables, indexes, foreign keys and definitions of a catalog.
//!
//! A plan numbers its few tables in its own order. So these types name a table by a [`TableId`],
//! which cannot index a plan, and `numbering.rs` converts them to the plan's types.

use std::collections::HashMap;
use std::fmt;
use std::ops;

use super::{Made, Table};

/// Identifies a table in the catalog that it came from, and in copies of that catalog.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TableId(usize);

/// The tables of a catalog, in the order in which they were read.
#[derive(Clone, Debug, Default)]
pub(crate) struct FoundTables {
    all: Vec<Table>,
    /// The tables of each name, in any schema.
    by_name: HashMap<String, Vec<TableId>>,
}

impl FoundTables {
    pub(crate) fn add(&mut self, table: Table) -> TableId {
        let id = TableId(self.all.len());
        self.by_name.entry(table.name.clone()).or_default().push(id);
        self.all.push(table);
        id
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Table> {
        self.all.iter()
    }

    pub(crate) fn with_ids(&self) -> impl Iterator<Item = (TableId, &Table)> {
        self.all.iter().enumerate().map(|(position, table)| (TableId(position), table))
    }

    /// Finds a table of a plan or of another catalog by its name.
    pub(crate) fn id_of(&self, table: &Table) -> Option<TableId> {
        self.named(&table.name).iter().copied().find(|&id| self[id].is_same(table))
    }

    /// Returns the tables with this name, in any schema.
    pub(crate) fn named(&self, name: &str) -> &[TableId] {
        self.by_name.get(name).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn contains(&self, table: &Table) -> bool {
        self.id_of(table).is_some()
    }
}

impl FromIterator<Table> for FoundTables {
    fn from_iter<I: IntoIterator<Item = Table>>(tables: I) -> Self {
        let mut found = Self::default();
        for table in tables {
            found.add(table);
        }
        found
    }
}

impl ops::Index<TableId> for FoundTables {
    type Output = Table;

    fn index(&self, id: TableId) -> &Table {
        &self.all[id.0]
    }
}

/// A table's name must not change, because `by_name` would miss that.
impl ops::IndexMut<TableId> for FoundTables {
    fn index_mut(&mut self, id: TableId) -> &mut Table {
        &mut self.all[id.0]
    }
}

/// An index, as it was read. The first six fields are those of an [`Index`](super::Index).
#[derive(Clone, Debug)]
pub(crate) struct FoundIndex {
    pub(crate) table: TableId,
    pub(crate) name: String,
    pub(crate) columns: Vec<String>,
    pub(crate) primary: bool,
    pub(crate) unique: bool,
    pub(crate) constraint: bool,
    /// What is special about this index, for example that it is partial. `None` for an index that
    /// is a plain list of columns.
    pub(crate) odd: Option<Oddity>,
    /// How many of the index's leading columns together form a unique key. For example, this is 2
    /// for a unique index on `(a, b) INCLUDE (c)`. It is 0 if the index is not unique, is partial,
    /// or contains an expression. The columns may be nullable.
    pub(crate) unique_by: usize,
    /// The part of the index's SQL that follows the table name. Set only if that SQL is more than a
    /// list of columns, and can be reused for the index on the new ids.
    pub(crate) shape: Option<String>,
}

/// What makes an index more than a plain list of columns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Oddity {
    Exclusion,
    Partial,
    Expression,
    Covering,
    Prefix,
    NotBTree,
}

/// Writes the words that follow the index's name in a message.
impl fmt::Display for Oddity {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Exclusion => "belongs to an exclusion constraint",
            Self::Partial => "is a partial index",
            Self::Expression => "is an expression index",
            Self::Covering => "has INCLUDE columns",
            Self::Prefix => "covers only a prefix of a column",
            Self::NotBTree => "is not a B-tree",
        })
    }
}

/// A foreign key, as it was read. The fields are those of a [`Reference`](super::Reference).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FoundReference {
    pub(crate) table: TableId,
    pub(crate) name: String,
    pub(crate) columns: Vec<String>,
    pub(crate) to: TableId,
    pub(crate) to_columns: Vec<String>,
    pub(crate) clauses: String,
    pub(crate) cleared: Vec<String>,
}

/// The SQL of an object, as it was read. The fields are those of a
/// [`Definition`](super::Definition).
#[derive(Clone, Debug)]
pub(crate) struct FoundDefinition {
    pub(crate) table: TableId,
    pub(crate) what: Made,
    pub(crate) name: String,
    pub(crate) sql: String,
}
