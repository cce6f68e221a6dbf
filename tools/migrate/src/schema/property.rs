//! Engine-specific facts about a database, which a plan records so that its steps can adapt.
//!
//! A *widening* is a migration that keeps the ids, and only makes their columns 64 bits wide. An
//! *adoption* (`idgen migrate adopt`) updates a running migration after the app has changed its
//! schema.
//!
//! **Invariant:** every property is optional, because plans stored by the first release have none.
//!
//! See [the terms](crate::schema#terms) for *twin*.

/// A fact about a database that a plan can record. In each variant, the `usize` identifies a table
/// by its position in `plan.tables`.
///
/// Most properties are either present or absent. Some also have a value, called the *stored text*
/// below, which `Plan::text_of` returns.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Property<'a> {
    /// The index with this name is not just a plain list of columns. The stored text is the SQL
    /// that defines the equivalent index on the new id columns.
    Shape(usize, &'a str),
    /// The server is MySQL, not MariaDB.
    MySql,
    /// A widening copies whole tables. The stored text is the JSON of their definitions.
    Originals,
    /// The server cannot change this table without blocking writers.
    Locked(usize),
    /// This table has no primary key, and InnoDB stores its rows in a unique index on old ids.
    Clustered(usize),
    /// This table has virtual columns.
    Virtual(usize),
    /// We do not know whether adding a column makes the server copy a table. InnoDB's catalog would
    /// tell us, but the operator lacks the privilege to read it.
    CopiesUnknown,
    /// The named new column exists and is not INVISIBLE, so `SELECT *` includes it.
    Visible(usize, &'a str),
    /// The operator has given this new column a default or a comment. The stored text is the SQL of
    /// these clauses.
    Added(usize, &'a str),
    /// One of this table's new id columns is NOT NULL, but lacks the placeholder default (the
    /// "blank") that lets an INSERT leave it out. The first release did not set this default.
    LacksBlanks(usize),
    /// The migration needs an extra trigger on this table, which fires before the app's own BEFORE
    /// INSERT triggers. The stored text is the name of the app's first trigger. If the app has
    /// dropped its triggers but our extra trigger still exists, the text is empty.
    FirstTrigger(usize),
    /// The triggers run as a different database user than the current operator.
    OtherDefiner,
    /// The server has the setting `innodb_snapshot_isolation`.
    SnapshotIsolation,
    /// PostgreSQL's logical replication may identify this table's rows by their old ids. The table
    /// is published, is written by a subscription, or has an index as its replica identity.
    Replicated(usize),
    /// This table has `REPLICA IDENTITY USING INDEX`.
    IdentityIndex(usize),
    /// This table is partitioned. The stored text is an SQL array with the object ids of the
    /// partitions that hold its rows.
    Partitioned(usize),
    /// The foreign key with this name belongs to a partitioned table. The stored text is its comment.
    Comment(usize, &'a str),
    /// The foreign key with this name is NOT VALID, so its twin is not validated either.
    NotValid(usize, &'a str),
    /// A publication includes this table.
    Published(usize),
    /// A subscription writes this table.
    Subscribed(usize),
    /// The rows' creation time is in a generated column. The stored text is a JSON list of the
    /// columns from which that time is computed.
    TimeInputs,
    /// The database stores strings in UTF-16.
    Utf16,
    /// In `swapped`, SQLite's tables keep the keys on old ids that no trigger can imitate: a rowid
    /// that SQLite generates, and foreign keys whose parent row may come later.
    KeepsOldKeys,
    /// On SQLite, the primary key has moved from the old key, which was the rowid, to the new id,
    /// while the old column still exists. Earlier releases of idgen, which ignore `KeepsOldKeys`,
    /// always swap that way.
    RowidMoved,
    /// The operator has declared this column a reference. The stored text is the JSON of a
    /// `Declared`.
    Declared(usize, &'a str),
    /// The operator has said that the column with this full name holds no old ids. If
    /// `:TYPE_COLUMN=VALUE` follows the name, that holds for the rows of this type.
    Dismissed(&'a str),
    /// This table has checks that mean the same on the new ids. The stored text is a JSON list of
    /// their twins.
    Checks(usize),
    /// The last phase drops views or triggers of the app, and creates them again. The stored text is
    /// a JSON list of them.
    Recreated,
    /// A sequence of 16 or 32 bits makes the old ids. The stored text is the JSON of its name and
    /// its original bounds.
    NarrowSequence,
    /// That sequence continues with negative numbers when it has run out.
    Wraps,
    /// Nine tenths of the numbers of the key's AUTO_INCREMENT are used.
    NearlyFull,
    /// The operator may not create views, so the migration has no lookup.
    LacksViewRights,
    /// A schema of views shows this migration's new ids. The stored text is the schema's name.
    Views,
    /// Inserts through views may have made ids, with the backfill's node id.
    ViewsMakeIds,
    /// An interrupted last phase has already dropped this table's old ids.
    Dropped(usize),
    /// The plan has a finding of this name about this object.
    Subject(&'a str, &'a str),
    /// The plan records the subjects of its findings.
    HasSubjects,
    /// The plan has searched for references in every spelling of a UUID. Earlier releases searched
    /// only for the spelling of a text key.
    SearchedSpellings,
    /// An adoption is unfinished. The stored text is the JSON of the plan's earlier `Extent`.
    Adopting,
    /// Another migration shares this index and uses our suffix. The stored text ends the names of
    /// our twins instead.
    Mark(usize, &'a str),
    /// This index is another migration's twin of a shared index. Never stored.
    Variant(usize, &'a str),
    /// The text is the name of the twin of this shared index. Never stored.
    TwinName(&'a str),
    /// The text is the `kept_name` of this shared primary key. Never stored.
    KeptName(&'a str),
    /// Another migration replaces a column of this table's key.
    UnstableKey(usize),
    /// The plan records every detail that the migration copies. Plans of earlier releases lack the
    /// settings of columns, and the first ones lack some details of indexes and foreign keys.
    WholeDefinitions,
    /// The stored text is the JSON of the settings of this old column: see `Plan::settings`.
    Settings(usize, &'a str),
    /// The stored text is the JSON of the `Repairs` of an unfinished adoption.
    Repairs,
    /// This column was part of a foreign key that the app has changed or dropped.
    HadForeignKey(usize, &'a str),
    /// This old or new column has a comment, which MariaDB's MODIFY must repeat. The stored text is
    /// the SQL of that clause.
    ColumnComment(usize, &'a str),
    /// The text is the digest that the schema had at its last comparison. Never stored.
    Digest,
    /// The text is the digest that the migration's triggers had before the gate. Never stored.
    TriggerDigest,
    /// Rows were inserted during the backfill while the key had no trigger, so no chunk has them.
    UnplannedRows,
    /// The copies of a widening are replacing their tables, and the check after that has not passed yet.
    Exchanging,
    /// The text is the JSON of what the app has left of the tables that a widening copies. Never stored.
    Remains,
}

impl Property<'_> {
    /// The key under which plans store this property.
    // Stored text: every later release looks the properties of a stored plan up by these keys.
    pub(super) fn name(self) -> String {
        match self {
            Self::Shape(table, index) => format!("shape {table} {index}"),
            Self::MySql => "mysql".into(),
            Self::Originals => "originals".into(),
            Self::Locked(table) => format!("locked {table}"),
            Self::Clustered(table) => format!("clustered {table}"),
            Self::Virtual(table) => format!("virtual {table}"),
            Self::CopiesUnknown => "copies-unknown".into(),
            Self::Visible(table, column) => format!("visible {table} {column}"),
            Self::Added(table, column) => format!("added {table} {column}"),
            Self::LacksBlanks(table) => format!("lacks-blanks {table}"),
            Self::FirstTrigger(table) => format!("first-trigger {table}"),
            Self::OtherDefiner => "other-definer".into(),
            Self::SnapshotIsolation => "snapshot-isolation".into(),
            Self::Replicated(table) => format!("replicated {table}"),
            Self::IdentityIndex(table) => format!("identity-index {table}"),
            Self::Partitioned(table) => format!("partitioned {table}"),
            Self::Comment(table, name) => format!("comment {table} {name}"),
            Self::NotValid(table, name) => format!("not-valid {table} {name}"),
            Self::Published(table) => format!("published {table}"),
            Self::Subscribed(table) => format!("subscribed {table}"),
            Self::TimeInputs => "time-inputs".into(),
            Self::Utf16 => "utf-16".into(),
            Self::KeepsOldKeys => "keeps-old-keys".into(),
            Self::RowidMoved => "rowid-moved".into(),
            Self::Declared(table, column) => format!("declared {table} {column}"),
            Self::Dismissed(column) => format!("dismissed {column}"),
            Self::Checks(table) => format!("checks {table}"),
            Self::Recreated => "recreated".into(),
            Self::NarrowSequence => "narrow-sequence".into(),
            Self::Subject(name, subject) => format!("subject {name} {subject}"),
            Self::HasSubjects => "has-subjects".into(),
            Self::SearchedSpellings => "searched-spellings".into(),
            Self::Adopting => "adopting".into(),
            Self::Mark(table, index) => format!("mark {table} {index}"),
            Self::Variant(table, index) => format!("variant {table} {index}"),
            Self::TwinName(index) => format!("twin-name {index}"),
            Self::KeptName(index) => format!("kept-name {index}"),
            Self::UnstableKey(table) => format!("unstable-key {table}"),
            Self::WholeDefinitions => "whole-definitions".into(),
            Self::Settings(table, column) => format!("settings {table} {column}"),
            Self::Repairs => "repairs".into(),
            Self::HadForeignKey(table, column) => format!("had-foreign-key {table} {column}"),
            Self::ColumnComment(table, column) => format!("column-comment {table} {column}"),
            Self::Digest => "digest".into(),
            Self::TriggerDigest => "trigger-digest".into(),
            Self::UnplannedRows => "unplanned-rows".into(),
            Self::Exchanging => "exchanging".into(),
            Self::Remains => "remains".into(),
            Self::Dropped(table) => format!("dropped {table}"),
            Self::LacksViewRights => "lacks-view-rights".into(),
            Self::Views => "views".into(),
            Self::ViewsMakeIds => "views-make-ids".into(),
            Self::Wraps => "wraps".into(),
            Self::NearlyFull => "nearly-full".into(),
        }
    }
}
