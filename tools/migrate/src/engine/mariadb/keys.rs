//! The keys of the properties that only the code for MariaDB and MySQL uses.

use crate::schema::property::{Flag, Key, PerObject, PerTable, Text, Whole};

/// This table has no primary key, and InnoDB stores its rows in a unique index on old ids.
pub(crate) const CLUSTERED: Key<PerTable, Flag> = Key::stored("clustered");

/// The server has RANDOM_BYTES, as MySQL and MariaDB 10.10 or later do.
pub(crate) const HAS_RANDOM_BYTES: Key<Whole, Flag> = Key::stored("random-bytes");

/// This table has virtual columns.
pub(crate) const HAS_VIRTUAL: Key<PerTable, Flag> = Key::stored("virtual");

/// We do not know whether adding a column makes the server copy a table. InnoDB's catalog would
/// tell us, but the operator lacks the privilege to read it.
pub(crate) const COPIES_UNKNOWN: Key<Whole, Flag> = Key::stored("copies-unknown");

/// The named new column exists and is not INVISIBLE, so `SELECT *` includes it.
pub(crate) const VISIBLE: Key<PerObject, Flag> = Key::stored("visible");

/// The operator has given this new column a default or a comment. The value is the SQL of these
/// clauses.
pub(crate) const ADDED_CLAUSES: Key<PerObject, Text> = Key::stored("added");

/// One of this table's new id columns is NOT NULL, but lacks the placeholder default (the "blank")
/// that lets an INSERT leave it out. The first release did not set this default.
pub(crate) const LACKS_BLANKS: Key<PerTable, Flag> = Key::stored("lacks-blanks");

/// The migration needs an extra trigger on this table, which fires before the app's own BEFORE
/// INSERT triggers. The value is the name of the app's first trigger. If the app has dropped its
/// triggers but our extra trigger still exists, the value is empty.
pub(crate) const FIRST_TRIGGER: Key<PerTable, Text> = Key::stored("first-trigger");

/// The triggers run as a different database user than the current operator.
pub(crate) const OTHER_DEFINER: Key<Whole, Flag> = Key::stored("other-definer");

/// The server has the setting `innodb_snapshot_isolation`.
pub(crate) const SNAPSHOT_ISOLATION: Key<Whole, Flag> = Key::stored("snapshot-isolation");

/// This old or new column has a comment, which MariaDB's MODIFY must repeat. The value is the SQL
/// of that clause.
pub(crate) const COLUMN_COMMENT: Key<PerObject, Text> = Key::stored("column-comment");
