//! The plan of a migration: what was found in the schema, and what the new ids are.
//!
//! **Invariant:** a plan is made once and kept in the target database. The steps of all phases are
//! derived only from the plan, so they are the same before and after a crash.

use std::time::Duration;

use idgen_core::UnixTime;
use serde::{Deserialize, Serialize};

use super::goal::{Goal, Wording};
use super::mariadb::MariaDbDetails;
use super::postgres::PostgresDetails;
use super::sqlite::SqliteDetails;
use super::{
    Carrier, Column, Declarations, Definition, Derived, Details, Finding, Fingerprint, Index,
    Progress, Reference, Table, Unread,
};
use crate::session::Engine;
use crate::target::{Target, TargetError};
use crate::{Phase, slot};

/// The position of the migrated table in `plan.tables`.
pub(crate) const ROOT: usize = 0;

/// The position of the migrated key in `plan.carriers`. The other carriers refer to it.
pub(crate) const KEY: usize = 0;

/// The greatest length of a suffix, in bytes. A whole name may have 63 bytes, and `suffixed` needs
/// 9 of them for the hash that it adds when it shortens a name.
pub(crate) const LONGEST_SUFFIX: usize = 54;

/// The suffix of the index that keeps the old ids unique once they are no longer the primary key.
pub(crate) const KEPT: &str = "_old";

/// Time that is added to the fence (the first tick that apps may use for new ids). It covers the
/// delay between choosing the fence and running the steps that create the new columns.
const FENCE_MARGIN: Duration = Duration::from_secs(1);

/// The plan of a migration, from which all its steps follow.
// `store/format` implements `Serialize` and `Deserialize`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    /// The migration's name.
    pub name: String,
    /// The database's kind.
    pub engine: Engine,
    /// The scheme of the new ids.
    pub target: Target,
    /// The suffix of the names of new columns.
    pub suffix: String,
    /// The order in which old rows get their new ids.
    pub order: Order,
    /// The migrated table, then the tables that refer to it.
    pub tables: Vec<Table>,
    /// The migrated key, then the columns that refer to it.
    pub carriers: Vec<Carrier>,
    /// Primary keys, unique constraints and indexes that include a column of migrated ids.
    pub indexes: Vec<Index>,
    /// Foreign keys that include a column of migrated ids.
    pub references: Vec<Reference>,
    /// What the operator should know before the migration begins.
    pub findings: Vec<Finding>,
    /// The first tick that apps and triggers may use for new ids. All backfilled ids lie before
    /// this tick. `None` until the new columns are added.
    pub fence: Option<u64>,
    /// Whether the old id stays the primary key. The new id is then an additional unique column.
    pub keep_key: bool,
    /// The SQL of the tables and other objects that the migration must recreate. Only SQLite needs
    /// these definitions.
    pub definitions: Vec<Definition>,
    /// The schema as it was when the plan was made.
    pub fingerprint: Fingerprint,

    pub(crate) details: Details,
    pub(crate) postgres: PostgresDetails,
    pub(crate) mariadb: MariaDbDetails,
    pub(crate) sqlite: SqliteDetails,
    pub(crate) declarations: Declarations,
    pub(crate) progress: Progress,
    pub(crate) derived: Derived,
    pub(crate) unread: Unread,
}

/// The order in which old rows get their new ids.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Order {
    /// By a column with the time of creation, and by the key if two times are equal.
    Time {
        /// The column.
        column: Column,
        /// The earliest and the latest time of creation that is accepted, in Unix milliseconds. A
        /// row whose time is outside this range, for example in the future, is treated as created
        /// at the nearer end of the range.
        believed: (i64, i64),
    },
    /// By the key. All rows count as created at the same time.
    Key {
        /// The assumed time of creation, in Unix milliseconds.
        millis: i64,
    },
    /// By the key, where the old key is itself an id that contains its time of creation, such as a
    /// snowflake.
    Id {
        /// The scheme of the old ids. Its fields `backfill_lane` and `trigger_lane` are ignored.
        source: Target,
        /// The earliest and the latest time of creation that is accepted, in Unix milliseconds. An
        /// id whose time is outside this range is treated as created at the nearer end of the
        /// range.
        believed: (i64, i64),
    },
}

impl Plan {
    /// Creates a plan without tables. Its order is a placeholder, until the rows have been read.
    pub(crate) fn new(name: String, engine: Engine, target: Target, suffix: String) -> Self {
        Self {
            name,
            engine,
            target,
            suffix,
            order: Order::Key { millis: 0 },
            tables: Vec::new(),
            carriers: Vec::new(),
            indexes: Vec::new(),
            references: Vec::new(),
            findings: Vec::new(),
            fence: None,
            keep_key: false,
            definitions: Vec::new(),
            fingerprint: Fingerprint::default(),
            details: Details::default(),
            postgres: PostgresDetails::default(),
            mariadb: MariaDbDetails::default(),
            sqlite: SqliteDetails::default(),
            declarations: Declarations::default(),
            progress: Progress::default(),
            derived: Derived::default(),
            unread: Unread::default(),
        }
    }

    /// Whether the migration recreates the tables in order to change their keys, as SQLite
    /// requires.
    #[must_use]
    pub fn is_rebuilt(&self) -> bool {
        !self.definitions.is_empty() && !self.keep_key
    }

    /// Whether the migration keeps the ids and only widens their columns: see [`Target::bigint`].
    #[must_use]
    pub fn widens(&self) -> bool {
        self.goal() == Goal::Widening
    }

    /// The phases of this migration, in order. A widening has none of the phases that concern apps.
    /// If the old key stays, the last phase is
    /// `reading-new`, in which the app writes both ids.
    pub fn phases(&self) -> impl Iterator<Item = Phase> {
        let last = if self.keep_key { Phase::ReadingNew } else { Phase::Contracted };
        self.goal().phases().iter().copied().filter(move |phase| *phase <= last)
    }

    /// Returns the fence for a backfill whose times end at `latest`.
    pub(crate) fn fence_at(&self, latest: UnixTime) -> Result<u64, TargetError> {
        let lanes = self.target.lanes()?;

        // The ids for all old rows must fit below the fence. The app may insert more rows before
        // the new columns exist, and the backfill needs ids for those rows too. So leave room for
        // twice the planned number of rows, plus as many ids as fit in 1,000 ticks.
        let rows = self.root().rows.saturating_mul(2).saturating_add(lanes.per_tick() * 1_000);
        let last = slot::bound(rows, lanes.begin(latest)) / lanes.per_tick();
        let margin = i64::try_from(lanes.timebase().ticks_in(FENCE_MARGIN)).unwrap_or(i64::MAX);
        // The sum is never negative.
        Ok(last.saturating_add(margin).unsigned_abs())
    }

    pub(crate) fn has_phase(&self, phase: Phase) -> bool {
        self.phases().any(|own| own == phase)
    }

    /// Match on this wherever each goal has code of its own. [`widens`](Self::widens) is for the code
    /// that one goal skips.
    pub(crate) fn goal(&self) -> Goal {
        if self.target == Target::bigint() { Goal::Widening } else { Goal::NewIds }
    }

    pub(crate) fn wording(&self) -> &'static Wording {
        self.goal().wording()
    }

    /// The migrated table.
    ///
    /// # Panics
    /// If the plan was made by hand and has no table.
    #[must_use]
    pub fn root(&self) -> &Table {
        &self.tables[ROOT]
    }

    /// The migrated key.
    ///
    /// # Panics
    /// If the plan was made by hand and `carriers` is empty.
    #[must_use]
    pub fn key(&self) -> &Carrier {
        &self.carriers[KEY]
    }

    /// The columns of this table that hold migrated ids.
    pub fn carriers_of(&self, table: usize) -> impl Iterator<Item = &Carrier> {
        self.carriers.iter().filter(move |carrier| carrier.table == table)
    }

    /// The columns of this foreign key that hold migrated ids.
    pub fn carriers_in<'a>(
        &'a self,
        reference: &'a Reference,
    ) -> impl Iterator<Item = &'a Carrier> {
        let all = self.carriers_of(reference.table);
        all.filter(|carrier| reference.columns.contains(&carrier.column.name))
    }

    /// The foreign keys that include this column.
    pub(crate) fn references_through<'a>(
        &'a self,
        carrier: &'a Carrier,
    ) -> impl Iterator<Item = &'a Reference> {
        let own = self.references.iter().filter(|reference| reference.table == carrier.table);
        own.filter(|reference| reference.columns.contains(&carrier.column.name))
    }

    /// The number of a table in this plan.
    pub(crate) fn table_number(&self, table: &Table) -> Option<usize> {
        self.tables.iter().position(|own| own.is_same(table))
    }

    /// Whether one of these columns of a table holds old ids.
    pub(crate) fn holds_old_ids(&self, table: &Table, columns: &[String]) -> bool {
        let Some(table) = self.table_number(table) else { return false };
        self.carriers_of(table).any(|carrier| columns.contains(&carrier.column.name))
    }

    /// Whether one of these columns of a table holds new ids.
    pub(crate) fn holds_new_ids(&self, table: &Table, columns: &[String]) -> bool {
        let Some(table) = self.table_number(table) else { return false };
        self.carriers_of(table).any(|carrier| columns.contains(&carrier.new))
    }

    /// Whether this column of `self.tables[table]` holds old ids, and so has a new column.
    pub(crate) fn migrates_column(&self, table: usize, column: &str) -> bool {
        self.twin(table, column) != column
    }

    /// Returns the plan with the names of the old and the new columns exchanged. Code that leads from
    /// old columns to new ones then leads back.
    pub(crate) fn mirrored(&self) -> Self {
        let mut mirrored = self.clone();
        for carrier in &mut mirrored.carriers {
            std::mem::swap(&mut carrier.column.name, &mut carrier.new);
        }
        mirrored
    }

    /// If `column` holds old ids, returns the name of its new column. Otherwise returns `column`
    /// unchanged.
    #[must_use]
    pub fn twin<'a>(&'a self, table: usize, column: &'a str) -> &'a str {
        let carrier = self.carriers_of(table).find(|carrier| carrier.column.name == column);
        carrier.map_or(column, |carrier| &carrier.new)
    }

    /// Returns `columns`, with each column of old ids replaced by its new column.
    #[must_use]
    pub fn twins<'a>(&'a self, table: usize, columns: &'a [String]) -> Vec<&'a str> {
        columns.iter().map(|column| self.twin(table, column)).collect()
    }

    /// Given the name of an index or a constraint, returns the name of its twin: its copy on the
    /// new columns.
    #[must_use]
    pub fn twin_name(&self, name: &str) -> String {
        // If another migration changes the same index, the plan has a name that avoids a clash.
        let shared = self.derived.twin_names.get(name).cloned();
        shared.unwrap_or_else(|| suffixed(name, &self.suffix))
    }

    /// The name of the index that keeps the old ids unique once they are no longer the primary key.
    #[must_use]
    pub fn kept_name(&self, name: &str) -> String {
        self.derived.kept_names.get(name).cloned().unwrap_or_else(|| suffixed(name, KEPT))
    }

    /// The columns by which old rows are ordered.
    #[must_use]
    pub fn order_columns(&self) -> Vec<&Column> {
        let key = &self.key().column;
        match &self.order {
            Order::Time { column, .. } => vec![column, key],
            Order::Key { .. } | Order::Id { .. } => vec![key],
        }
    }

    /// Returns the name and the columns of an index that lets the backfill read old rows in order.
    /// The migration must create this index. Returns `None` if an existing index is suitable.
    #[must_use]
    pub fn order_index(&self) -> Option<(String, Vec<&str>)> {
        let Order::Time { column, .. } = &self.order else { return None };
        let columns = vec![column.name.as_str(), &self.key().column.name];
        // The index must be on the migrated table, and be a plain list of exactly these columns.
        // One with a shape has more, such as a condition or a sort order.
        let serves = |index: &Index| {
            index.table == ROOT
                && index.columns.iter().eq(columns.iter().copied())
                && self.shape(ROOT, &index.name).is_none()
        };
        if self.indexes.iter().any(serves) {
            None
        } else {
            Some((self.order_index_name(), columns))
        }
    }

    pub(crate) fn order_index_name(&self) -> String {
        suffixed(&self.root().name, "_idgen_order")
    }

    /// If an index is more than a list of columns, returns the SQL that defines it on the new columns.
    pub(crate) fn shape(&self, table: usize, index: &str) -> Option<&str> {
        self.details.tables[table].indexes[index].shape.as_deref()
    }

    pub(crate) fn is_partitioned(&self, table: usize) -> bool {
        self.details.tables[table].partitions.is_some()
    }

    pub(crate) fn is_not_valid(&self, reference: &Reference) -> bool {
        self.details.tables[reference.table].foreign_keys[&reference.name].is_not_valid
    }

    /// The primary keys that include a column of migrated ids.
    pub fn primaries(&self) -> impl Iterator<Item = &Index> {
        self.indexes.iter().filter(|index| index.primary)
    }

    /// The primary keys that the migration replaces.
    pub fn replaced(&self) -> impl Iterator<Item = &Index> {
        let replaced = if self.keep_key { None } else { Some(self.primaries()) };
        replaced.into_iter().flatten()
    }
}

/// Appends a suffix to a name. The result has at most 63 bytes, a length that every engine allows.
/// If the name must be shortened, its hash is added, so that different names stay different.
pub(crate) fn suffixed(name: &str, suffix: &str) -> String {
    let room = 63 - suffix.len().min(LONGEST_SUFFIX);
    if name.len() <= room {
        return format!("{name}{suffix}");
    }

    // The hash is the 32-bit FNV-1a. With its underscore, it takes 9 bytes.
    let fold = |hash: u32, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    let hash = name.bytes().fold(0x811c_9dc5, fold);
    let end = (0..=room - 9).rev().find(|end| name.is_char_boundary(*end));
    format!("{}_{hash:08x}{suffix}", &name[..end.unwrap_or(0)])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_cut_to_the_length_that_engines_allow() {
        assert_eq!(suffixed("orders_pkey", "_new"), "orders_pkey_new");
        let long = |end: &str| suffixed(&format!("{}{end}", "ü".repeat(40)), "_new");
        assert!(
            long("a").len() <= 63 && long("a").ends_with("_new") && long("a").starts_with("üü")
        );
        assert_ne!(long("a"), long("b"), "two names stay two");
    }
}
