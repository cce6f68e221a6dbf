//! The part of a plan that concerns only SQLite.

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SqliteDetails {
    /// Whether the database stores strings in UTF-16.
    pub(crate) is_utf16: bool,
    /// Whether in `swapped`, the tables keep the keys on old ids that no trigger can imitate: a rowid
    /// that SQLite generates, and foreign keys whose parent row may come later.
    pub(crate) keeps_old_keys: bool,
    /// Whether the primary key has moved from the old key, which was the rowid, to the new id, while
    /// the old column still exists.
    pub(crate) has_moved_rowid: bool,
}
