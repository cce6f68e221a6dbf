//! The table of all checks and findings. A *check* runs before a phase change, and a *finding* is a
//! problem found while planning. To continue despite either, the operator passes its name to
//! `--accept`.
//!
//! Stored text: plans and audit trails store these names. The gates and `status` look them up
//! there, and operators' scripts pass them to `--accept`.

use serde::Serialize;

use crate::object::Object;

/// What the code does with a check or a finding of some name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rule {
    /// It closes a gate of a migration, unless it is accepted. Listed in [`Check::ACCEPTABLE`].
    Gate,
    /// It stops a plan, unless it is accepted. Listed in `Finding::ACCEPTABLE`.
    Finding,
    /// It stops the switch to segments, unless it is accepted. Listed in [`Check::OF_SEGMENTS`].
    Segments,
    /// It also stops the rename, unless it is accepted. Listed in [`Check::OF_RENAME`].
    Rename,
    /// It closes a gate or stops a plan, and cannot be accepted.
    Firm,
    /// It stops `idgen migrate views`, unless it is accepted. Listed in [`Check::OF_VIEWS`].
    Views,
    /// It can pass without the operator's help, so a gate waits for it.
    PassesByItself,
    /// It needs a running app, which a copy does not have. A rehearsal ignores it.
    NeedsApp,
    /// A rehearsal reports it as an obstacle, and continues.
    RehearsalAccepts,
}

impl Rule {
    pub(crate) fn applies_to(self, name: &str) -> bool {
        self.names().any(|listed| listed == name)
    }

    /// Lists the names to which this rule applies, in the order of the table.
    pub(crate) fn names(self) -> impl Iterator<Item = &'static str> {
        TABLE.iter().filter(move |(_, rules)| rules.contains(&self)).map(|(name, _)| *name)
    }
}

/// Declares a constant for each name, and the `TABLE` of their rules.
macro_rules! table {
    ($($(#[$doc:meta])* $constant:ident = $name:literal: [$($rule:ident),+];)*) => {
        $($(#[$doc])* pub(crate) const $constant: &str = $name;)*

        const TABLE: &[(&str, &[Rule])] = &[$(($constant, &[$(Rule::$rule),+])),*];
    };
}

table! {
    /// The schema is still what the plan was made for.
    SCHEMA = "schema": [Gate];

    /// A stored property of the plan cannot be read. Only `status` reports this as a check.
    DAMAGED = "damaged": [Firm];

    /// Every running instance of the app has switched to the migration's current phase.
    INSTANCES = "instances": [Gate, Rename, PassesByItself, NeedsApp];

    /// In every shadow read, both ids led to the same row. A shadow read is a test in which the app
    /// looks a row up by its old id and again by its new id.
    SHADOW = "shadow": [Gate, NeedsApp];

    /// No client still writes an old id without the new id.
    OLD_WRITERS = "old-writers": [Gate, Segments, PassesByItself, NeedsApp];

    /// New ids are in the order of creation.
    ORDER = "order": [Gate];

    /// The clocks of the operator and of all app instances have reached the *fence*: the first tick
    /// that apps may use for new ids.
    FENCE = "fence": [Gate, PassesByItself];

    /// Every row has a new id.
    MISSING = "missing": [Gate];

    /// The old and the new id of each reference belong to the same row.
    REFERENCES = "references": [Gate];

    /// No two rows have the same new id.
    DUPLICATES = "duplicates": [Gate];

    /// Objects that depend on the old columns. Either the database would refuse to drop the
    /// columns, or the objects would break. The operator cannot accept this finding, since the last
    /// phase would stop halfway.
    DEPENDENTS = "dependents": [Firm];

    /// Column defaults that produce wrong ids. The operator cannot accept this finding. There are
    /// two cases:
    ///
    /// - A referring column has a default that the triggers cannot recognise. If an INSERT leaves
    ///   the column out, the triggers would mistake the default for an id that the app wrote. The
    ///   row would then refer to the wrong parent.
    /// - The key column has a constant default. All new rows would then get the same old id.
    DEFAULTS = "defaults": [Firm];

    /// Id columns whose type has its own comparison operators, such as `citext`. This finding
    /// cannot be accepted: the triggers use only built-in operators, and would refuse correct rows.
    OPERATORS = "operators": [Firm];

    /// Id columns whose type is an SQL domain that refuses NULL, or refuses the old ids that the
    /// triggers generate. This finding cannot be accepted, because the app could not write a row
    /// with only its new id.
    DOMAINS = "domains": [Firm];

    /// Views, triggers and routines that mention an old column in their SQL text.
    READERS = "readers": [Gate, Rename, Views, RehearsalAccepts];

    /// Objects, such as check constraints, that would be dropped together with the old columns.
    LOST = "lost": [Gate, Finding];

    /// References to old ids from tables that the migration cannot change.
    OUTSIDE = "outside": [Finding];

    /// Tables that can only be changed under a lock. If an operator accepts this finding, writers
    /// wait while the server copies the tables.
    LOCKED = "locked": [Gate, Finding, Rename];

    /// The app's own UPDATE triggers. They would fire for every row that the backfill fills.
    ON_UPDATE = "on-update": [Gate, Finding];

    /// Composite foreign keys with ON UPDATE CASCADE, on MariaDB. During the migration, each
    /// foreign key has a copy on the new ids. MariaDB cannot cascade an update through both, and
    /// refuses it.
    CASCADES = "cascades": [Finding];

    /// Key columns that are too short. When the app writes a row with only its new id, a trigger
    /// has to generate an old id, and that id would not fit. This finding cannot be accepted.
    ROOM = "room": [Firm];

    /// Cases in which the app can write a child row before its parent row, but could not do so
    /// during the migration. Deferred foreign keys, for example, allow writes in that order.
    LATE = "late": [Finding];

    /// Most rows have a creation time outside the plausible range.
    OUTLYING = "outlying": [Finding];

    /// The operator lacks a privilege, or a server setting would make a step fail. This finding
    /// cannot be accepted.
    RIGHTS = "rights": [Firm];

    /// The counter that generates the table's keys, such as a sequence, has reached the greatest
    /// key in the table. It therefore cannot generate a key that is already in use.
    ABOVE = "above": [Segments];

    /// Columns that hold old ids without a foreign key, and that the operator has not declared.
    /// Also text references that hold old ids before the last phase, or new ids before a rollback
    /// to `planned`.
    UNLINKED = "unlinked": [Gate, Finding];

    /// Declarations that would replace the ids of other tables.
    TYPES = "types": [Gate, Finding];

    /// Stored programs that rely on the number of a table's columns, and fail once columns are
    /// added.
    COLUMNS = "columns": [Gate, RehearsalAccepts];

    /// The database generates the old ids, but cannot generate the new ones.
    KEY_DEFAULT = "key-default": [Gate, RehearsalAccepts];

    /// The views for the next version of an app have the columns, defaults and privileges of their
    /// tables.
    VIEWS = "views": [Gate, Views];

    /// No client takes numbers from the old key's sequence, and writes them as new ids.
    SEQUENCE = "sequence": [Gate];

    /// The tables of a widening still had their triggers when their copies replaced them.
    TRIGGERS = "triggers": [Gate];

    /// On SQLite, the old key stops being the rowid in the phase `swapped`, so
    /// `last_insert_rowid()` may no longer return the old id.
    ROWID = "rowid": [Gate, Finding];

    /// On SQLite, the new column of a polymorphic reference changes no id of another table.
    CONVERSION = "conversion": [Gate, Finding];

    /// On SQLite, all new ids have the storage class of their column.
    STORAGE = "storage": [Gate];

    /// The new id of a row is the old id of another row.
    OVERLAP = "overlap": [Gate, RehearsalAccepts];

    /// The backfill could give other rows the ids of an attempt that was rolled back.
    REUSE = "reuse": [Gate, Finding];

    /// Something else generates ids with one of the migration's node ids, for another table.
    SHARED_IDS = "shared-ids": [Gate, Finding];

    /// The id columns move to the end of their tables.
    COLUMN_ORDER = "column-order": [Gate, Finding];

    /// On SQLite, a deferred foreign key acts at once on a changed old id, from the phase `swapped` on.
    DEFERRED_KEY = "deferred-key": [Gate, Finding];

    /// The app's framework would lose updates or miss rows, unless its models are changed.
    ORM = "orm": [Gate, Finding];

    /// The creation times may be local ones, and the operator has not named their zone.
    ZONE = "zone": [Firm];

    /// On SQLite, the creation times are strings that do not sort by time.
    TIMES = "times": [Finding];

    /// The lookup of an earlier migration would be replaced, although an app may still read it.
    LOOKUP = "lookup": [Finding];

    /// Logical subscribers must change their columns first, or they silently diverge.
    SUBSCRIBERS = "subscribers": [Gate, Rename, NeedsApp];

    /// Row-security policies that read only old ids, which an app on the views does not have.
    POLICIES = "policies": [Views];

    /// The app's own views, which keep showing old ids to an app on the migration's views.
    APP_VIEWS = "app-views": [Views];
}

/// The result of one check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Check {
    /// Name of the check, by which it can be accepted.
    pub name: &'static str,
    /// What was found.
    pub found: String,
    /// Whether the check passed.
    pub open: bool,
    /// What the operator accepts with this check, if the plan records that.
    #[serde(skip)]
    pub(crate) object: Option<Object>,
}

impl Check {
    /// The names of the checks that the operator can override with `--accept` during a migration.
    pub const ACCEPTABLE: &[&str] = &[
        SCHEMA,
        ON_UPDATE,
        INSTANCES,
        FENCE,
        MISSING,
        REFERENCES,
        DUPLICATES,
        ORDER,
        SHADOW,
        OLD_WRITERS,
        READERS,
        LOST,
        UNLINKED,
        COLUMNS,
        SEQUENCE,
        KEY_DEFAULT,
        VIEWS,
        LOCKED,
        TRIGGERS,
        CONVERSION,
        STORAGE,
        ROWID,
        OVERLAP,
        REUSE,
        ORM,
        SUBSCRIBERS,
        TYPES,
        SHARED_IDS,
        COLUMN_ORDER,
        DEFERRED_KEY,
    ];

    /// The names of the checks whose failure the operator may override with `--accept`, when a
    /// table switches to segments (ranges of numbers that the app hands out itself).
    pub const OF_SEGMENTS: [&str; 2] = [ABOVE, OLD_WRITERS];

    /// The names of the checks whose failure the operator may override with `--accept`, when
    /// [`Migration::rename`](crate::Migration::rename) gives the new columns the old names.
    pub const OF_RENAME: &[&str] = &[INSTANCES, READERS, LOCKED, SUBSCRIBERS];

    /// The names of the hazards that the operator may accept when creating [`Views`](crate::Views).
    pub const OF_VIEWS: &[&str] = &[POLICIES, READERS, APP_VIEWS, VIEWS];

    pub(crate) fn new(name: &'static str, open: bool, found: impl Into<String>) -> Self {
        let rules = [Rule::Gate, Rule::Segments, Rule::Firm, Rule::Views];
        debug_assert!(
            rules.iter().any(|rule| rule.applies_to(name)),
            "{name} is not listed as a check"
        );
        Self { name, found: found.into(), open, object: None }
    }

    /// Creates a check that passes with the text `fine` if `found` is empty. Otherwise `fault` gets
    /// the list, and returns the text of the failure.
    pub(crate) fn of_list(
        name: &'static str,
        found: &[String],
        fine: &str,
        fault: impl FnOnce(String) -> String,
    ) -> Self {
        let text = if found.is_empty() { fine.into() } else { fault(found.join(", ")) };
        Self::new(name, found.is_empty(), text)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::schema::Finding;

    #[test]
    fn the_public_lists_agree_with_the_table() {
        for (rule, list) in [
            (Rule::Gate, Check::ACCEPTABLE),
            (Rule::Finding, Finding::ACCEPTABLE),
            (Rule::Segments, &Check::OF_SEGMENTS),
            (Rule::Rename, Check::OF_RENAME),
            (Rule::Views, Check::OF_VIEWS),
        ] {
            let listed = BTreeSet::from_iter(list.iter().copied());
            assert_eq!(listed, BTreeSet::from_iter(rule.names()), "{rule:?}");
        }
    }

    #[test]
    fn each_name_has_one_entry() {
        let names = BTreeSet::from_iter(TABLE.iter().map(|(name, _)| name));
        assert_eq!(names.len(), TABLE.len());
    }
}
