//! The parts of a plan that only this crate sees, and that are not specific to one engine.
//!
//! `store/format/properties.rs` must list each field that is stored. A plan that was stored without a
//! field gets its default.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::mariadb::Drift;
use super::sparse::{ByName, ByTable};
use super::{Column, Repairs, Role, Settings};
use crate::object::Object;

/// What the database has shown, beyond the plan's public lists.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Details {
    pub(crate) tables: ByTable<TableDetails>,
    /// Whether the plan records every detail that the migration copies, such as the settings of
    /// columns. If not, a detail may differ from the plan although the app has changed nothing.
    pub(crate) are_complete: bool,
    /// The sequence of the old ids, if it has only 16 or 32 bits.
    pub(crate) narrow_sequence: Option<NarrowSequence>,
    /// Whether nine tenths of the numbers of the key's AUTO_INCREMENT are used.
    pub(crate) is_nearly_full: bool,
    /// Whether the operator may not create views, so that the migration has no lookup.
    pub(crate) lacks_view_rights: bool,
    /// The schema of views that shows this migration's new ids.
    pub(crate) view_schema: Option<String>,
    /// Whether inserts through views may have generated ids, with the backfill's node id.
    pub(crate) views_make_ids: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct TableDetails {
    /// By the name of the old column.
    pub(crate) columns: ByName<ColumnDetails>,
    pub(crate) indexes: ByName<IndexDetails>,
    pub(crate) foreign_keys: ByName<ForeignKeyDetails>,
    /// Whether the server cannot change the table without blocking writers.
    pub(crate) needs_lock: bool,
    /// Whether the table has `REPLICA IDENTITY USING INDEX`.
    pub(crate) has_identity_index: bool,
    /// If the table is partitioned, an SQL array with the object ids of the partitions that hold its
    /// rows.
    pub(crate) partitions: Option<String>,
    /// Whether an interrupted last phase has already dropped the table's old ids.
    pub(crate) has_lost_old_ids: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ColumnDetails {
    /// The operator's declaration that the column is a reference.
    pub(crate) declared: Option<Declared>,
    /// Whether the column was part of a foreign key that the app has changed or dropped.
    pub(crate) had_foreign_key: bool,
    /// The settings that the old and the new column had when they last agreed.
    pub(crate) settings: Settings,
}

/// Which values of a declared column are ids of the migrated table.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Declared {
    /// For a polymorphic reference: the column that names the referenced table, and the values that
    /// stand for the migrated table.
    pub(crate) when: Option<(Column, Vec<String>)>,
    /// Whether 0 stands for no row.
    pub(crate) zero: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct IndexDetails {
    /// If the index is more than a list of columns, the SQL that defines it on the new columns.
    pub(crate) shape: Option<String>,
    /// What ends the names of the index's twins, if another migration shares the index and uses our
    /// suffix.
    pub(crate) mark: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ForeignKeyDetails {
    /// Whether the foreign key is NOT VALID, so that its twin is not validated either.
    pub(crate) is_not_valid: bool,
    /// Its comment. This is only recorded for a partitioned table.
    pub(crate) comment: Option<String>,
}

/// A sequence as it was before the migration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NarrowSequence {
    /// The name, quoted for SQL.
    pub(crate) name: String,
    pub(crate) least: i64,
    pub(crate) greatest: i64,
}

/// What the operator has declared or accepted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Declarations {
    /// The zone of creation times that are stored without one: an offset, or a name.
    pub(crate) zone: Option<String>,
    /// The roles of columns, by their full names. If `:TYPE_COLUMN=VALUE` follows a name, the role is
    /// that of the rows of this type, and takes precedence over the role of the whole column.
    pub(crate) roles: ByName<Option<Role>>,
    /// The columns and types that were dismissed without a role, named as in `roles`. Such a text
    /// column may still be a text reference.
    pub(crate) dismissed: ByName<bool>,
    /// The name of each accepted check, with the object for which it was accepted.
    pub(crate) accepted: BTreeSet<(&'static str, Object)>,
}

/// What one command leaves for later ones, beside the phase.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Progress {
    /// The Unix millisecond before which lie all ids of the attempts that were rolled back.
    pub(crate) used_until: Option<i64>,
    /// If an adoption is unfinished, the plan's extent before it.
    pub(crate) adoption: Option<Extent>,
    /// The repairs of that adoption.
    pub(crate) repairs: Option<Repairs>,
    /// Whether rows were inserted during the backfill while the key had no trigger, so that no chunk
    /// has them.
    pub(crate) has_unplanned_rows: bool,
    /// Whether the copies of a widening are replacing their tables, and the check after that has not
    /// passed yet.
    pub(crate) is_exchanging: bool,
}

/// The lengths of a plan's lists before an adoption appends to them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Extent {
    pub(crate) tables: usize,
    pub(crate) carriers: usize,
    pub(crate) indexes: usize,
    pub(crate) references: usize,
}

/// What each command derives from the database anew. It is never stored.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Derived {
    /// The digest that the schema had at its last comparison.
    pub(crate) schema_digest: Option<String>,
    /// The digest that the migration's triggers had before the gate.
    pub(crate) trigger_digest: Option<String>,
    /// The indexes of the plan that are other migrations' twins of a shared index, by table and name.
    pub(crate) variants: BTreeSet<(usize, String)>,
    /// The name of the twin of each shared index.
    pub(crate) twin_names: BTreeMap<String, String>,
    /// The [`kept_name`](super::Plan::kept_name) of each shared primary key.
    pub(crate) kept_names: BTreeMap<String, String>,
    /// What the app has dropped or renamed of the tables that a widening copies.
    pub(crate) drift: Drift,
}
