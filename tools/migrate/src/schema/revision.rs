//! How a running migration follows a change of the app's schema. An [`Edit`] changes the plan, and
//! a `Repair` changes the database. For example, if the app drops an index, an edit removes it
//! from the plan, and a repair drops its twin.
//!
//! In all types here, a `table` is a position in `plan.tables`, and a `carrier` in `plan.carriers`.

use super::fingerprint::index_fact;
use super::{Index, Plan, Reference, Repairs, Setting};

/// An index as a plan records it.
#[derive(Clone, Debug)]
pub(crate) struct PlannedIndex {
    pub(crate) index: Index,
    /// See [`Plan::shape`].
    pub(crate) shape: Option<String>,
}

/// A change of a plan.
#[derive(Clone, Debug)]
pub(crate) enum Edit {
    /// Replaces the index with this name, or removes it.
    Index {
        table: usize,
        name: String,
        now: Option<PlannedIndex>,
    },
    /// Replaces the foreign key with this name, or removes it.
    ForeignKey {
        table: usize,
        name: String,
        now: Option<Reference>,
    },
    Nullable {
        carrier: usize,
        nullable: bool,
    },
    /// Records the value that a setting has on both columns of a carrier.
    Setting {
        carrier: usize,
        setting: Setting,
        value: Option<String>,
    },
}

impl Plan {
    pub(crate) fn apply(&mut self, edit: &Edit) {
        match edit.clone() {
            Edit::Index { table, name, now } => self.replace_index(table, &name, now),
            Edit::ForeignKey { table, name, now } => self.replace_foreign_key(table, &name, now),
            Edit::Nullable { carrier, nullable } => {
                self.carriers[carrier].column.nullable = nullable;
            }
            Edit::Setting { carrier, setting, value } => {
                let settings = self.settings_mut(carrier);
                match value {
                    Some(value) => settings.insert(setting, value),
                    None => settings.remove(&setting),
                };
            }
        }
    }

    /// The repairs that an unfinished adoption still has to make.
    pub(crate) fn repairs(&self) -> Repairs {
        self.progress.repairs.clone().unwrap_or_default()
    }

    /// Finds a planned index by the name of its original.
    pub(crate) fn index_named(&self, table: usize, name: &str) -> Option<&Index> {
        self.indexes.iter().find(|index| index.table == table && index.name == name)
    }

    /// Finds a planned foreign key by the name of its original.
    pub(crate) fn foreign_key_named(&self, table: usize, name: &str) -> Option<&Reference> {
        self.references.iter().find(|reference| reference.table == table && reference.name == name)
    }

    fn replace_index(&mut self, table: usize, name: &str, now: Option<PlannedIndex>) {
        let found =
            self.indexes.iter().position(|index| index.table == table && index.name == name);
        let Some(position) = found else { return };

        // Remove what the plan has stored under the index's former name.
        self.details.tables[table].indexes[name].shape = None;
        let is_dropped_or_renamed = now.as_ref().is_none_or(|now| now.index.name != name);
        if is_dropped_or_renamed {
            self.details.tables[table].indexes[name].mark = None;
            self.fingerprint.remove(&index_fact(name, &self.tables[table]));
        }

        match now {
            Some(PlannedIndex { index, shape }) => {
                self.details.tables[table].indexes[&index.name].shape = shape;
                self.indexes[position] = index;
            }
            None => drop(self.indexes.remove(position)),
        }
    }

    fn replace_foreign_key(&mut self, table: usize, name: &str, now: Option<Reference>) {
        let found = self.references.iter().position(|key| key.table == table && key.name == name);
        let Some(position) = found else { return };

        let before = self.references.remove(position);
        let is_not_valid = self.is_not_valid(&before);
        self.details.tables[table].foreign_keys[name].is_not_valid = false;
        if let Some(now) = now {
            self.details.tables[table].foreign_keys[&now.name].is_not_valid = is_not_valid;
            self.references.insert(position, now);
        }

        // These columns are still migrated, even if no foreign key is left on them. The plan then
        // treats them like references that the operator has declared.
        for column in &before.columns {
            self.details.tables[table].columns[column].had_foreign_key = true;
        }
    }
}
