//! What the operator has declared about the columns that stay outside a migration.

use serde::{Deserialize, Serialize};

/// What a column without a foreign key holds, if the migration does not change it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Role {
    /// It holds no ids of the migrated table, even if its values look like them.
    NoIds,
    /// It holds ids as text, which the operator replaces with a
    /// [repair](crate::Migration::repair_script) before the last phase.
    TextReference,
    /// It keeps its old ids, as a history table or a JSON document may, and so needs the mapping.
    OldIds,
}
