//! The keys of the properties that are not private to one engine.

use super::property::{Flag, Json, Key, PerFinding, PerName, PerObject, PerTable, Text, Whole};

/// The index with this name is not just a plain list of columns. The value is the SQL that defines
/// the equivalent index on the new id columns.
pub(crate) const SHAPE: Key<PerObject, Text> = Key::stored("shape");

/// The server is MySQL, not MariaDB.
pub(crate) const IS_MYSQL: Key<Whole, Flag> = Key::stored("mysql");

/// The server cannot change this table without blocking writers.
pub(crate) const NEEDS_LOCK: Key<PerTable, Flag> = Key::stored("locked");

/// This table has `REPLICA IDENTITY USING INDEX`.
pub(crate) const IDENTITY_INDEX: Key<PerTable, Flag> = Key::stored("identity-index");

/// This table is partitioned. The value is an SQL array with the object ids of the partitions that
/// hold its rows.
pub(crate) const PARTITIONED: Key<PerTable, Text> = Key::stored("partitioned");

/// The foreign key with this name is NOT VALID, so its twin is not validated either.
pub(crate) const NOT_VALID: Key<PerObject, Flag> = Key::stored("not-valid");

/// In `swapped`, SQLite's tables keep the keys on old ids that no trigger can imitate: a rowid that
/// SQLite generates, and foreign keys whose parent row may come later.
pub(crate) const KEEPS_OLD_KEYS: Key<Whole, Flag> = Key::stored("keeps-old-keys");

/// On SQLite, the primary key has moved from the old key, which was the rowid, to the new id, while
/// the old column still exists. Earlier releases of idgen, which ignore `KEEPS_OLD_KEYS`, always
/// swap that way.
pub(crate) const ROWID_MOVED: Key<Whole, Flag> = Key::stored("rowid-moved");

/// A release before 0.2.0 has dismissed the column with this full name, or the type in
/// `:TYPE_COLUMN=VALUE` after it. Text references were dismissed too, so a text column is undecided.
pub(crate) const DISMISSED: Key<PerName, Flag> = Key::stored("dismissed");

/// The operator's zone for creation times that are stored without one: an offset, or a name.
pub(crate) const CREATED_ZONE: Key<Whole, Text> = Key::stored("created-zone");

/// The Unix millisecond before which lie all ids of the attempts that were rolled back.
pub(crate) const USED_UNTIL: Key<Whole, Json<i64>> = Key::stored("used-until");

/// A sequence of 16 or 32 bits makes the old ids. The value is its quoted name, and its original
/// least and greatest value.
pub(crate) const NARROW_SEQUENCE: Key<Whole, Json<(String, i64, i64)>> =
    Key::stored("narrow-sequence");

/// Nine tenths of the numbers of the key's AUTO_INCREMENT are used.
pub(crate) const NEARLY_FULL: Key<Whole, Flag> = Key::stored("nearly-full");

/// The operator may not create views, so the migration has no lookup.
pub(crate) const LACKS_VIEW_RIGHTS: Key<Whole, Flag> = Key::stored("lacks-view-rights");

/// A schema of views shows this migration's new ids. The value is the schema's name.
pub(crate) const VIEW_SCHEMA: Key<Whole, Text> = Key::stored("views");

/// Inserts through views may have made ids, with the backfill's node id.
pub(crate) const VIEWS_MAKE_IDS: Key<Whole, Flag> = Key::stored("views-make-ids");

/// An interrupted last phase has already dropped this table's old ids.
pub(crate) const OLD_IDS_DROPPED: Key<PerTable, Flag> = Key::stored("dropped");

/// The plan has a finding of this name about this object.
pub(crate) const SUBJECT: Key<PerFinding, Flag> = Key::stored("subject");

/// The plan records the subjects of its findings.
pub(crate) const HAS_SUBJECTS: Key<Whole, Flag> = Key::stored("has-subjects");

/// Another migration shares this index and uses our suffix. The value ends the names of our twins
/// instead.
pub(crate) const MARK: Key<PerObject, Text> = Key::stored("mark");

/// This index is another migration's twin of a shared index.
pub(crate) const VARIANT: Key<PerObject, Flag> = Key::transient("variant");

/// The name of the twin of this shared index.
pub(crate) const TWIN_NAME: Key<PerName, Text> = Key::transient("twin-name");

/// The `kept_name` of this shared primary key.
pub(crate) const KEPT_NAME: Key<PerName, Text> = Key::transient("kept-name");

/// The plan records every detail that the migration copies. Plans of earlier releases lack the
/// settings of columns, and the first ones lack some details of indexes and foreign keys.
pub(crate) const WHOLE_DEFINITIONS: Key<Whole, Flag> = Key::stored("whole-definitions");

/// This column was part of a foreign key that the app has changed or dropped.
pub(crate) const HAD_FOREIGN_KEY: Key<PerObject, Flag> = Key::stored("had-foreign-key");

/// The digest that the schema had at its last comparison.
pub(crate) const SCHEMA_DIGEST: Key<Whole, Text> = Key::transient("digest");

/// The digest that the migration's triggers had before the gate.
pub(crate) const TRIGGER_DIGEST: Key<Whole, Text> = Key::transient("trigger-digest");

/// Rows were inserted during the backfill while the key had no trigger, so no chunk has them.
pub(crate) const UNPLANNED_ROWS: Key<Whole, Flag> = Key::stored("unplanned-rows");

/// The copies of a widening are replacing their tables, and the check after that has not passed
/// yet.
pub(crate) const EXCHANGING: Key<Whole, Flag> = Key::stored("exchanging");
