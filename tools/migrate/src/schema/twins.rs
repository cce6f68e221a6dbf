//! The indexes and foreign keys that a migration adds. A *twin* is a copy of an existing one that
//! uses the new columns.
//!
//! If two migrations change columns of one index, each sees the other's twin as a *variant* of that
//! index.

use super::{Catalog, Index, Plan, ROOT, Reference};

impl Plan {
    /// The indexes that the phase `constrained` adds.
    pub(crate) fn added_indexes(&self) -> impl Iterator<Item = Index> {
        self.indexes_added_for(&self.indexes)
    }

    /// Those of [`added_indexes`](Self::added_indexes) that belong to these `originals`.
    pub(crate) fn indexes_added_for(&self, originals: &[Index]) -> impl Iterator<Item = Index> {
        let twins = originals.iter().map(|original| self.twin_index(original));
        let replaced = originals.iter().filter(|original| original.primary && !self.keep_key);
        twins.chain(replaced.map(|primary| self.kept_index(primary)))
    }

    /// Those of [`added_indexes`](Self::added_indexes) that should exist, but do not. A primary key
    /// that has moved to the new ids needs no twin.
    pub(crate) fn missing_indexes(&self, catalog: &Catalog) -> Vec<Index> {
        let find = |table: usize, name: &str| catalog.index(&self.tables[table], name);
        let has_moved = |twin: &Index| {
            let key = self.primaries().find(|key| twin.primary && key.table == twin.table);
            let key = key.and_then(|key| find(key.table, &key.name));
            let is_twin =
                self.carriers_of(twin.table).any(|carrier| twin.columns.contains(&carrier.new));
            is_twin && key.is_some_and(|key| key.columns == twin.columns)
        };

        let missing = self.added_indexes().filter(|index| find(index.table, &index.name).is_none());
        missing.filter(|index| !has_moved(index)).collect()
    }

    /// The suffix that this migration gives to the names of the twins of an index.
    pub(crate) fn mark(&self, table: usize, index: &str) -> &str {
        self.details.tables[table].indexes[index].mark.as_deref().unwrap_or(&self.suffix)
    }

    pub(crate) fn is_variant(&self, index: &Index) -> bool {
        self.derived.variants.contains(&(index.table, index.name.clone()))
    }

    /// Removes the variants and their names, which were derived from the state of other migrations.
    pub(crate) fn forget_variants(&mut self) {
        for (table, name) in std::mem::take(&mut self.derived.variants) {
            self.indexes.retain(|index| index.table != table || index.name != name);
            self.details.tables[table].indexes[&name].shape = None;
        }
        self.derived.twin_names.clear();
        self.derived.kept_names.clear();
    }

    pub(crate) fn twin_index(&self, original: &Index) -> Index {
        let columns = self.twin_columns(original.table, &original.columns);
        Index { name: self.twin_name(&original.name), columns, ..original.clone() }
    }

    /// The index that keeps the old ids unique once they are no longer the primary key.
    pub(crate) fn kept_index(&self, primary: &Index) -> Index {
        Index { name: self.kept_name(&primary.name), ..primary.clone() }
    }

    /// The index by which the backfill reads old rows in order: see [`Plan::order_index`].
    pub(crate) fn backfill_index(&self) -> Option<Index> {
        let (name, columns) = self.order_index()?;
        let columns = columns.into_iter().map(String::from).collect();
        Some(Index { table: ROOT, name, columns, primary: false, unique: false, constraint: false })
    }

    /// Returns the SQL that follows the table name in the definition of the index `twin`. Returns
    /// `None` if the index is a plain list of columns.
    pub(crate) fn shape_of_twin(&self, table: usize, twin: &str) -> Option<&str> {
        let is_original =
            |index: &&Index| index.table == table && self.twin_name(&index.name) == twin;
        self.shape(table, &self.indexes.iter().find(is_original)?.name)
    }

    pub(crate) fn twin_reference(&self, original: &Reference) -> Reference {
        Reference {
            name: self.twin_name(&original.name),
            columns: self.twin_columns(original.table, &original.columns),
            to_columns: self.twin_columns(original.to, &original.to_columns),
            cleared: self.twin_columns(original.table, &original.cleared),
            ..original.clone()
        }
    }

    /// Returns a foreign key with each new column replaced by its old one. Its name stays.
    pub(crate) fn reference_on_old_columns(&self, key: &Reference) -> Reference {
        Reference {
            columns: self.old_columns(key.table, &key.columns),
            to_columns: self.old_columns(key.to, &key.to_columns),
            cleared: self.old_columns(key.table, &key.cleared),
            ..key.clone()
        }
    }

    /// Returns `columns`, with each new column replaced by its old one.
    pub(crate) fn old_columns(&self, table: usize, columns: &[String]) -> Vec<String> {
        columns.iter().map(|column| self.old_column(table, column).into()).collect()
    }

    /// The inverse of [`Plan::twin`].
    fn old_column<'a>(&'a self, table: usize, column: &'a str) -> &'a str {
        let carrier = self.carriers_of(table).find(|carrier| carrier.new == column);
        carrier.map_or(column, |carrier| &carrier.column.name)
    }

    /// Like [`Plan::twins`], with owned names.
    pub(crate) fn twin_columns(&self, table: usize, columns: &[String]) -> Vec<String> {
        columns.iter().map(|column| self.twin(table, column).into()).collect()
    }
}
