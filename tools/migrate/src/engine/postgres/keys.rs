//! The keys of the properties that only the code for PostgreSQL uses.

use crate::schema::property::{Flag, Json, Key, PerObject, PerTable, Text, Whole};

/// PostgreSQL's logical replication may identify this table's rows by their old ids. The table is
/// published, is written by a subscription, or has an index as its replica identity.
pub(crate) const REPLICATED: Key<PerTable, Flag> = Key::stored("replicated");

/// The foreign key with this name belongs to a partitioned table. The value is its comment.
pub(crate) const FOREIGN_KEY_COMMENT: Key<PerObject, Text> = Key::stored("comment");

/// A publication includes this table.
pub(crate) const PUBLISHED: Key<PerTable, Flag> = Key::stored("published");

/// A subscription writes this table.
pub(crate) const SUBSCRIBED: Key<PerTable, Flag> = Key::stored("subscribed");

/// The rows' creation time is in a generated column. The value is a list of the columns from which
/// that time is computed.
pub(crate) const TIME_INPUTS: Key<Whole, Json<Vec<String>>> = Key::stored("time-inputs");

/// The key's `NARROW_SEQUENCE` continues with negative numbers when it has run out.
pub(crate) const WRAPS: Key<Whole, Flag> = Key::stored("wraps");

/// Another migration replaces a column of this table's key.
pub(crate) const UNSTABLE_KEY: Key<PerTable, Flag> = Key::stored("unstable-key");
