//! The names of all checks and findings. A *check* runs before a phase change, and a *finding* is a
//! problem found while planning. To continue despite either, the operator passes its name to
//! `--accept`.
//!
//! Stored text: plans and audit trails store these names. The gates and `status` look them up
//! there, and operators' scripts pass them to `--accept`.

use serde::Serialize;

/// The schema is still what the plan was made for.
pub(crate) const SCHEMA: &str = "schema";
/// Every running instance of the app has switched to the migration's current phase.
pub(crate) const INSTANCES: &str = "instances";
/// No client still writes an old id without the new id.
pub(crate) const OLD_WRITERS: &str = "old-writers";
/// In every shadow read, both ids led to the same row. A shadow read is a test in which the app
/// looks a row up by its old id and again by its new id.
pub(crate) const SHADOW: &str = "shadow";
/// New ids are in the order of creation.
pub(crate) const ORDER: &str = "order";
/// The clocks of the operator and of all app instances have reached the *fence*: the first tick
/// that apps may use for new ids.
pub(crate) const FENCE: &str = "fence";
/// Every row has a new id.
pub(crate) const MISSING: &str = "missing";
/// The old and the new id of each reference belong to the same row.
pub(crate) const REFERENCES: &str = "references";
/// No two rows have the same new id.
pub(crate) const DUPLICATES: &str = "duplicates";
/// Objects that depend on the old columns. Either the database would refuse to drop the columns, or
/// the objects would break. The operator cannot accept this finding, since the last phase would
/// stop halfway.
pub(crate) const DEPENDENTS: &str = "dependents";
/// Column defaults that produce wrong ids. The operator cannot accept this finding. There are two
/// cases:
///
/// - A referring column has a default that the triggers cannot recognise. If an INSERT leaves the
///   column out, the triggers would mistake the default for an id that the app wrote. The row would
///   then refer to the wrong parent.
/// - The key column has a constant default. All new rows would then get the same old id.
pub(crate) const DEFAULTS: &str = "defaults";
/// Id columns whose type has its own comparison operators, such as `citext`. This finding cannot be
/// accepted: the triggers use only built-in operators, and would refuse correct rows.
pub(crate) const OPERATORS: &str = "operators";
/// Id columns whose type is an SQL domain that refuses NULL, or refuses the old ids that the
/// triggers generate. This finding cannot be accepted, because the app could not write a row with
/// only its new id.
pub(crate) const DOMAINS: &str = "domains";
/// Views, triggers and routines that mention an old column in their SQL text.
pub(crate) const READERS: &str = "readers";
/// Objects, such as check constraints, that would be dropped together with the old columns.
pub(crate) const LOST: &str = "lost";
/// References to old ids from tables that the migration cannot change.
pub(crate) const OUTSIDE: &str = "outside";
/// Tables that can only be changed under a lock. If an operator accepts this finding, writers wait
/// while the server copies the tables.
pub(crate) const LOCKED: &str = "locked";
/// The app's own UPDATE triggers. They would fire for every row that the backfill fills.
pub(crate) const ON_UPDATE: &str = "on-update";
/// Composite foreign keys with ON UPDATE CASCADE, on MariaDB. During the migration, each foreign
/// key has a copy on the new ids. MariaDB cannot cascade an update through both, and refuses it.
pub(crate) const CASCADES: &str = "cascades";
/// Key columns that are too short. When the app writes a row with only its new id, a trigger has to
/// generate an old id, and that id would not fit. This finding cannot be accepted.
pub(crate) const ROOM: &str = "room";
/// Cases in which the app can write a child row before its parent row, but could not do so during
/// the migration. Deferred foreign keys, for example, allow writes in that order.
pub(crate) const LATE: &str = "late";
/// Most rows have a creation time outside the plausible range.
pub(crate) const OUTLYING: &str = "outlying";
/// The operator lacks a privilege, or a server setting would make a step fail. This finding cannot
/// be accepted.
pub(crate) const RIGHTS: &str = "rights";
/// The counter that generates the table's keys, such as a sequence, has reached the greatest key in
/// the table. It therefore cannot generate a key that is already in use.
pub(crate) const ABOVE: &str = "above";
/// Columns that hold old ids without a foreign key, and that the operator has not declared.
pub(crate) const UNLINKED: &str = "unlinked";
/// Declarations of polymorphic columns that would replace the ids of other tables.
pub(crate) const TYPES: &str = "types";
/// Stored programs that rely on the number of a table's columns, and fail once columns are added.
pub(crate) const COLUMNS: &str = "columns";
/// The database generates the old ids, but cannot generate the new ones.
pub(crate) const KEY_DEFAULT: &str = "key-default";
/// The views for the next version of an app have the columns, defaults and privileges of their tables.
pub(crate) const VIEWS: &str = "views";

/// No client takes numbers from the old key's sequence, and writes them as new ids.
pub(crate) const SEQUENCE: &str = "sequence";

/// The tables of a widening still had their triggers when their copies replaced them.
pub(crate) const TRIGGERS: &str = "triggers";

/// On SQLite, the old key stops being the rowid in the phase `swapped`, so `last_insert_rowid()`
/// may no longer return the old id.
pub(crate) const ROWID: &str = "rowid";

/// On SQLite, the new column of a polymorphic reference changes no id of another table.
pub(crate) const CONVERSION: &str = "conversion";

/// On SQLite, all new ids have the storage class of their column.
pub(crate) const STORAGE: &str = "storage";

/// The new id of a row is the old id of another row.
pub(crate) const OVERLAP: &str = "overlap";

/// Checks that only warn.
const WARNINGS: [&str; 2] = [ROWID, OVERLAP];

/// Findings and checks that cannot be accepted.
pub(crate) const FIRM: [&str; 6] = [DEPENDENTS, DEFAULTS, OPERATORS, DOMAINS, ROOM, RIGHTS];

/// The result of one check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Check {
    /// Name of the check, by which it can be accepted.
    pub name: &'static str,
    /// What was found.
    pub found: String,
    /// Whether the check passed.
    pub open: bool,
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
    ];

    /// The first twelve of [`ACCEPTABLE`](Self::ACCEPTABLE). This array cannot grow, because its
    /// length is part of its type.
    pub const NAMES: [&str; 12] = *Self::ACCEPTABLE.first_chunk().unwrap();

    /// The names of the checks whose failure the operator may override with `--accept`, when a
    /// table switches to segments (ranges of numbers that the app hands out itself).
    pub const OF_SEGMENTS: [&str; 2] = [ABOVE, OLD_WRITERS];

    pub(crate) fn new(name: &'static str, open: bool, found: impl Into<String>) -> Self {
        let names = [Self::ACCEPTABLE, &Self::OF_SEGMENTS, &FIRM, &WARNINGS];
        debug_assert!(names.concat().contains(&name), "{name} is missing in the names of checks");
        Self { name, found: found.into(), open }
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
