//! Converts the objects of a catalog to those of a plan, which numbers its tables differently.

use super::{
    Catalog, Definition, FoundDefinition, FoundIndex, FoundReference, Index, Plan, Reference,
    TableId,
};

impl Plan {
    /// Returns the position of a catalog's table in `self.tables`, or `None` if the plan lacks it.
    pub(crate) fn number_of(&self, catalog: &Catalog, table: TableId) -> Option<usize> {
        self.table_number(&catalog.tables[table])
    }

    /// Converts a foreign key, if the plan has the tables at both its ends.
    pub(crate) fn reference_from(
        &self,
        catalog: &Catalog,
        found: &FoundReference,
    ) -> Option<Reference> {
        Some(Reference {
            table: self.number_of(catalog, found.table)?,
            to: self.number_of(catalog, found.to)?,
            name: found.name.clone(),
            columns: found.columns.clone(),
            to_columns: found.to_columns.clone(),
            clauses: found.clauses.clone(),
            cleared: found.cleared.clone(),
        })
    }

    /// Converts a definition, if the plan has its table.
    pub(crate) fn definition_from(
        &self,
        catalog: &Catalog,
        found: &FoundDefinition,
    ) -> Option<Definition> {
        Some(Definition {
            table: self.number_of(catalog, found.table)?,
            what: found.what,
            name: found.name.clone(),
            sql: found.sql.clone(),
        })
    }
}

impl FoundIndex {
    /// Converts an index whose table is `plan.tables[table]`.
    pub(crate) fn in_plan(&self, table: usize) -> Index {
        Index {
            table,
            name: self.name.clone(),
            columns: self.columns.clone(),
            primary: self.primary,
            unique: self.unique,
            constraint: self.constraint,
        }
    }
}
