//! Names what the app has added to its schema during a migration.

use crate::schema::{Table, index_fact, reference_fact};

/// An index or a foreign key on old ids that the plan lacks.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Addition(pub(super) String);

impl Addition {
    pub(super) fn index(table: &Table, name: &str) -> Self {
        Self(index_fact(name, table))
    }

    pub(super) fn foreign_key(table: &Table, name: &str) -> Self {
        Self(reference_fact(name, table))
    }
}
