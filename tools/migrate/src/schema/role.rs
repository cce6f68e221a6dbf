//! What the operator has declared about the columns that stay outside a migration.
//!
//! The declarations are properties of the plan, which every release can read past.

use serde::{Deserialize, Serialize};

use super::Plan;
use super::property::{Json, Key, PerName};

/// The role of the column with this full name. If `:TYPE_COLUMN=VALUE` follows the name, it is the
/// role of the rows of this type, and takes precedence over that of the whole column.
pub(crate) const ROLE: Key<PerName, Json<Role>> = Key::stored("role");

/// What a column without a foreign key holds, if the migration does not change it.
// Stored text: the names of the variants.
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

impl Plan {
    /// Lists the types of a column that have a role, each as `:TYPE_COLUMN=VALUE`. An empty string
    /// stands for the whole column.
    pub(crate) fn roles_of<'a>(&'a self, column: &str) -> Vec<(&'a str, Role)> {
        let mut roles = Vec::new();
        for name in ROLE.names_in(self) {
            if let Some(of_type) = name.strip_prefix(column)
                && (of_type.is_empty() || of_type.starts_with(':'))
                && let Some(role) = self.json_of(ROLE.of(name))
            {
                roles.push((of_type, role));
            }
        }
        roles
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::property::assert_json_is_stable;

    #[test]
    fn reference_roles_keep_their_names() {
        for text in [r#""no-ids""#, r#""text-reference""#, r#""old-ids""#] {
            assert_json_is_stable(ROLE.of("notes.owner_id"), text);
        }
    }
}
