//! The part of a plan that was appended during the migration, and has not caught up yet.
//!
//! **Invariant:** a plan's lists of tables and carriers only grow, at their ends. The names of
//! triggers and the chunks of the backfill depend on the positions in these lists.

use std::collections::BTreeSet;

use super::{Carrier, Extent, Index, Plan, Reference};

/// The part of a plan that an adoption brings to the phase of the rest.
#[derive(Clone, Debug)]
pub(crate) struct Backlog {
    pub(crate) carriers: Vec<Carrier>,
    pub(crate) indexes: Vec<Index>,
    pub(crate) references: Vec<Reference>,
}

impl Backlog {
    /// The tables of the carriers, each once.
    pub(crate) fn tables(&self) -> BTreeSet<usize> {
        self.carriers.iter().map(|carrier| carrier.table).collect()
    }
}

impl Plan {
    pub(crate) fn extent(&self) -> Extent {
        Extent {
            tables: self.tables.len(),
            carriers: self.carriers.len(),
            indexes: self.indexes.iter().filter(|index| !self.is_variant(index)).count(),
            references: self.references.len(),
        }
    }

    /// If an adoption is unfinished, returns the extent of the plan before it.
    pub(crate) fn unfinished_adoption(&self) -> Option<Extent> {
        self.progress.adoption
    }

    /// The columns of ids that the plan has gained since it had the extent `before`.
    pub(crate) fn carriers_since(&self, before: Extent) -> &[Carrier] {
        &self.carriers[before.carriers..]
    }

    /// Returns these carriers, with the indexes and foreign keys whose twins need their new columns.
    pub(crate) fn backlog_of(&self, carriers: &[usize]) -> Backlog {
        let carriers = Vec::from_iter(carriers.iter().map(|number| self.carriers[*number].clone()));
        let includes = |table: usize, columns: &[String]| {
            carriers
                .iter()
                .any(|carrier| carrier.table == table && columns.contains(&carrier.column.name))
        };

        let indexes = self.indexes.iter().filter(|index| includes(index.table, &index.columns));
        let references = self
            .references
            .iter()
            .filter(|key| includes(key.table, &key.columns) || includes(key.to, &key.to_columns));
        Backlog {
            indexes: indexes.cloned().collect(),
            references: references.cloned().collect(),
            carriers,
        }
    }

    /// Returns the `restored` carriers, and all that the plan has gained since it had the extent `before`.
    pub(crate) fn backlog(&self, before: Extent, restored: &[usize]) -> Backlog {
        let mut backlog = self.backlog_of(restored);
        let indexes = &self.indexes[before.indexes..];
        let references = &self.references[before.references..];

        // An added index or foreign key may also be on a restored column. List it only once.
        backlog.carriers.extend_from_slice(self.carriers_since(before));
        backlog.indexes.retain(|index| !indexes.contains(index));
        backlog.indexes.extend_from_slice(indexes);
        backlog.references.retain(|key| !references.contains(key));
        backlog.references.extend_from_slice(references);
        backlog
    }
}
