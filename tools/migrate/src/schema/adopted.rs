//! The part of a plan that was appended during the migration, and has not caught up yet.
//!
//! **Invariant:** a plan's lists of tables and carriers only grow, at their ends. The names of
//! triggers and the chunks of the backfill depend on the positions in these lists.

use serde::{Deserialize, Serialize};

use super::{Carrier, Plan, Property};

/// The lengths of a plan's lists before an adoption appends to them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Extent {
    pub(crate) tables: usize,
    pub(crate) carriers: usize,
    pub(crate) indexes: usize,
    pub(crate) references: usize,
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
    pub(crate) fn adopting(&self) -> Option<Extent> {
        self.json_of(Property::Adopting)
    }

    /// The columns of ids that the plan has gained since it had the extent `before`.
    pub(crate) fn carriers_since(&self, before: Extent) -> &[Carrier] {
        &self.carriers[before.carriers..]
    }

    /// The tables of [`carriers_since`](Self::carriers_since), each once.
    pub(crate) fn tables_since(&self, before: Extent) -> Vec<usize> {
        let has_gained =
            |table: &usize| self.carriers_since(before).iter().any(|it| it.table == *table);
        (0..self.tables.len()).filter(has_gained).collect()
    }
}
