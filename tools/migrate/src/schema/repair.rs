//! The changes of the database by which a running migration follows the app's schema.
//!
//! A `table` is a position in `plan.tables`, and a `carrier` in `plan.carriers`.

use serde::{Deserialize, Serialize};

use super::Setting;

/// A change of the database. Its names are those in the database, of originals or of twins. If it
/// creates something, the edited plan has the definition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Repair {
    RenameIndex {
        table: usize,
        from: String,
        to: String,
    },
    DropIndex {
        table: usize,
        name: String,
    },
    /// Creates the original of a planned index. Missing twins need no repair: each adoption builds them.
    CreateIndex {
        table: usize,
        name: String,
    },
    RenameForeignKey {
        table: usize,
        from: String,
        to: String,
    },
    DropForeignKey {
        table: usize,
        name: String,
    },
    /// Creates the original of a planned foreign key.
    CreateForeignKey {
        table: usize,
        name: String,
    },
    ValidateForeignKey {
        table: usize,
        name: String,
    },
    /// Lets the old or the new `column` of a carrier allow or refuse NULL, as the plan says.
    SetNullable {
        carrier: usize,
        column: String,
    },
    /// Gives the new column of a carrier a setting, or removes the setting.
    CopySetting {
        carrier: usize,
        setting: Setting,
        value: Option<String>,
    },
}

/// The repairs of an adoption. The plan stores them until they are done. Otherwise the outdated side
/// would look like the app's latest change after an interruption.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Repairs {
    /// These run first, and free names.
    pub(crate) early: Vec<Repair>,
    /// These run once the triggers follow the edited plan, and the new twins of indexes exist.
    pub(crate) late: Vec<Repair>,
    /// Whether the triggers depend on something that has changed.
    pub(crate) replaces_triggers: bool,
    /// The carriers that get their new columns, ids, triggers and twins again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) restored: Vec<usize>,
    /// The carriers that have lacked a trigger, so that their ids may disagree in some rows.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) unwatched: Vec<usize>,
}

impl Repairs {
    pub(crate) fn extend(&mut self, other: &Self) {
        self.early.extend_from_slice(&other.early);
        self.late.extend_from_slice(&other.late);
        self.replaces_triggers |= other.replaces_triggers;
        self.restored.extend_from_slice(&other.restored);
        self.unwatched.extend_from_slice(&other.unwatched);
    }

    /// Whether a repair drops or renames the index with this name.
    pub(crate) fn removes_index(&self, of_table: usize, index: &str) -> bool {
        self.early.iter().chain(&self.late).any(|repair| match repair {
            Repair::RenameIndex { table, from: name, .. } | Repair::DropIndex { table, name } => {
                *table == of_table && name == index
            }
            _ => false,
        })
    }

    /// Whether a repair drops or renames the foreign key with this name.
    pub(crate) fn removes_foreign_key(&self, of_table: usize, foreign_key: &str) -> bool {
        self.early.iter().any(|repair| match repair {
            Repair::RenameForeignKey { table, from: name, .. }
            | Repair::DropForeignKey { table, name } => *table == of_table && name == foreign_key,
            _ => false,
        })
    }
}
