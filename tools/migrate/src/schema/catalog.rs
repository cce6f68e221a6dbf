//! A database's schema, as it was read.

use std::collections::BTreeMap;

use super::per_table::PerTable;
use super::{
    Column, FoundDefinition, FoundIndex, FoundReference, FoundTables, Made, Settings, Table,
    TableId,
};

/// A database's schema, as it was read.
#[derive(Clone, Debug, Default)]
pub(crate) struct Catalog {
    pub(crate) tables: FoundTables,
    pub(crate) columns: PerTable<(TableId, Column)>,
    pub(crate) indexes: PerTable<FoundIndex>,
    pub(crate) references: PerTable<FoundReference>,
    /// The foreign keys that are NOT VALID, by table and name.
    pub(crate) unvalidated: Vec<(TableId, String)>,
    /// The settings of the columns that have any, by table and name.
    pub(crate) settings: BTreeMap<(TableId, String), Settings>,
    pub(crate) definitions: Vec<FoundDefinition>,
    pub(crate) unsupported: Vec<UnsupportedFeature>,
    pub(crate) lossy_indexes: Vec<LossyIndex>,
    /// Each partition, with the partitioned table at the top of its tree.
    pub(crate) partitions: BTreeMap<TableId, TableId>,
    /// The columns by which such a table is partitioned, at any level.
    pub(crate) partition_keys: Vec<(TableId, String)>,
    /// The columns of the app's tables that cannot be migrated, such as MariaDB's partitioned
    /// tables and SQLite's virtual ones. These tables are not in `tables`.
    pub(crate) unmigratable: Vec<(Table, Column)>,
}

/// A feature of the schema that the migration cannot handle, such as a foreign key from another
/// database. The plan reports it to the operator only if one of its `columns` holds migrated ids.
#[derive(Clone, Debug)]
pub(crate) struct UnsupportedFeature {
    pub(crate) table: TableId,
    pub(crate) columns: Vec<String>,
    /// The name by which the operator can accept this finding.
    pub(crate) name: &'static str,
    pub(crate) what: String,
}

/// An index whose twin would lack one of its features, such as a sort order.
#[derive(Clone, Debug)]
pub(crate) struct LossyIndex {
    pub(crate) table: TableId,
    pub(crate) name: String,
    pub(crate) columns: Vec<String>,
    /// The message for the operator.
    pub(crate) what: String,
}

impl Catalog {
    pub(crate) fn columns_of(&self, table: TableId) -> impl Iterator<Item = &Column> {
        self.columns.of(table).map(|(_, column)| column)
    }

    pub(crate) fn column(&self, table: &Table, name: &str) -> Option<&Column> {
        self.columns_of(self.tables.id_of(table)?).find(|column| column.name == name)
    }

    /// Returns those of [`all_columns`](Self::all_columns) that belong to this table.
    pub(crate) fn all_columns_of(&self, table: &Table) -> impl Iterator<Item = &Column> {
        let id = self.tables.id_of(table).filter(|&id| self.top_level_table(id) == id);
        let unmigratable = self.unmigratable.iter().filter(|(other, _)| other.is_same(table));
        let known = id.into_iter().flat_map(|id| self.columns_of(id));
        known.chain(unmigratable.map(|(_, column)| column))
    }

    pub(crate) fn indexes_of(&self, table: &Table) -> impl Iterator<Item = &FoundIndex> {
        self.tables.id_of(table).into_iter().flat_map(|id| self.indexes.of(id))
    }

    pub(crate) fn index(&self, table: &Table, name: &str) -> Option<&FoundIndex> {
        self.indexes.of(self.tables.id_of(table)?).find(|found| found.name == name)
    }

    pub(crate) fn foreign_key(&self, table: &Table, name: &str) -> Option<&FoundReference> {
        self.references.of(self.tables.id_of(table)?).find(|key| key.name == name)
    }

    /// Appends to these columns every column that refers to one of them, directly or through other
    /// foreign keys. A column is given as its table's id and its name. The search omits
    /// the columns in `except`.
    pub(crate) fn with_referring(
        &self,
        mut found: Vec<(TableId, String)>,
        except: &[(TableId, String)],
    ) -> Vec<(TableId, String)> {
        // A breadth-first search: `found` is also the queue.
        let mut i = 0;
        while i < found.len() {
            let (table, column) = found[i].clone();
            for reference in self.references.iter().filter(|reference| reference.to == table) {
                for (from, to) in reference.columns.iter().zip(&reference.to_columns) {
                    let carrier = (reference.table, from.clone());
                    if *to == column && !found.contains(&carrier) && !except.contains(&carrier) {
                        found.push(carrier);
                    }
                }
            }
            i += 1;
        }
        found
    }

    /// Returns the partitioned table at the top if `table` is a partition, and otherwise `table`.
    pub(crate) fn top_level_table(&self, table: TableId) -> TableId {
        self.partitions.get(&table).copied().unwrap_or(table)
    }

    /// Whether a table is at the top of a tree of partitions.
    pub(crate) fn is_partitioned(&self, table: TableId) -> bool {
        self.partition_keys.iter().any(|(whole, _)| *whole == table)
    }

    /// Whether this column alone is the primary key of its table.
    pub(crate) fn is_primary_key(&self, table: &Table, column: &Column) -> bool {
        self.indexes_of(table).any(|index| index.primary && index.columns == [column.name.as_str()])
    }

    /// Whether an index begins with this column.
    pub(crate) fn is_indexed(&self, table: &Table, column: &Column) -> bool {
        self.indexes_of(table).any(|index| index.columns.first() == Some(&column.name))
    }

    /// Every column that holds values, with its table. A partitioned table stands for its partitions.
    pub(crate) fn all_columns(&self) -> impl Iterator<Item = (&Table, &Column)> {
        let known = self.columns.iter().filter(|(table, _)| self.top_level_table(*table) == *table);
        let known = known.map(|(table, column)| (&self.tables[*table], column));
        known.chain(self.unmigratable.iter().map(|(table, column)| (table, column)))
    }

    /// Keeps the SQL that created an object.
    pub(crate) fn define(&mut self, table: TableId, what: Made, name: &str, sql: String) {
        self.definitions.push(FoundDefinition { table, what, name: name.into(), sql });
    }
}
