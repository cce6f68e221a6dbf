//! The SQL statements, for one kind of database and one prefix of table names.
//!
//! The server's *identity* changes whenever it may have lost writes, and a namespace then begins a new
//! *incarnation*. In a block's record, the *stamp* identifies the holder (0 for none), and the *mark*
//! is the end of all granted windows.
//!
//! `(SELECT 1 AS one) AS one` is a table with one row on every database. It lets an `INSERT` have a
//! condition, and a `LEFT JOIN` return a row for a missing record.

use idgen_core::Name;
use idgen_lease::remote::Update;

use super::engine::{Dialect, Engine, Value, schema};
use super::evidence::{EVIDENCE_NOTE, RESTORE_NOTE};
use super::records::micros;
use crate::paging::PAGE_SIZE;

/// Ends each query that lists records. Without a LIMIT, MySQL's `sql_select_limit` setting silently
/// cuts the result short. We cannot change that setting on a connection from the program's pool.
const ALL_ROWS: &str = "LIMIT 9223372036854775807";

/// The store's SQL statements, with a `?` for each parameter, or `$1` and so on for PostgreSQL.
pub(crate) struct Statements {
    /// Creates the tables that do not exist yet.
    pub(super) schema: String,
    /// Reads the server's identity, the server's time and the namespace's record. If there is no
    /// record, it still returns a row, with NULL in the record's columns.
    pub(super) read_namespace: String,
    /// Reads and locks the same record. Returns no row if there is none.
    pub(super) lock: String,
    /// Locks a row, which on PostgreSQL writes to the log without changing data. Its commit
    /// therefore waits for the synchronous standby.
    pub(super) touch: String,
    /// Records a namespace.
    pub(super) add_namespace: String,
    /// Replaces the format and the incarnation of a namespace.
    pub(super) update_namespace: String,
    /// Lists the names in the table of namespaces, those of notes included.
    pub(super) namespaces: String,
    /// Lists the namespaces that have granted a node id.
    pub(super) used_namespaces: String,
    /// Reads one block of a namespace. It serves to find out whether the table of blocks exists.
    pub(super) any_node: String,
    /// Reads, inserts and replaces a note. A note is stored as a row in the table of namespaces,
    /// with its text in the column `realm`. This is for compatibility: a database that an earlier
    /// release has set up needs no new table.
    pub(super) note: String,
    pub(super) add_note: String,
    pub(super) replace_note: String,
    /// Reads the server's identity and a note. It returns a row even if the note is missing.
    pub(super) identified_note: String,
    /// Reads the records of blocks that overlap a range of node ids. Each row begins with the
    /// server's identity. If there is no record, it still returns a row, with only the identity.
    pub(super) nodes: String,
    /// Reads and locks the same records, without the identity.
    pub(super) lock_nodes: String,
    /// Removes the holder of a block.
    pub(super) vacate_block: String,
    /// Gives a block a holder: `take_block` if the block has a record, `add_block` if it has none.
    pub(super) take_block: String,
    pub(super) add_block: String,
    /// Updates a block's record for a renewal, a heartbeat or a release.
    pub(super) update: String,
    /// `sequence` reads the key and record of one sequence, and `sequences` those of the page after a
    /// key. Each row also has the server's identity and its last restore. If there is no record, both
    /// still return a row, with only these two.
    pub(super) sequence: String,
    pub(super) sequences: String,
    /// Inserts or replaces the record of a sequence. Does nothing if the server's identity has
    /// changed since the client read it, because writes may have been lost.
    pub(super) add_sequence: String,
    pub(super) replace_sequence: String,
}

impl Statements {
    /// Returns the parameters of the `update` statement, in the order of its placeholders.
    pub(super) fn update_parameters(namespace: Name, update: Update) -> [Value; 9] {
        let (old_stamp, old_mark) = update.read;
        let (new_stamp, new_mark) = update.write;
        [
            // The SET clause.
            new_stamp.into(),
            new_mark.into(),
            // The conditions `unchanged_block` and `may_update_block` below.
            namespace.to_string().into(),
            update.block.first().into(),
            i64::from(update.block.bits()).into(),
            old_stamp.into(),
            old_mark.into(),
            update.incarnation.into(),
            micros(update.not_before).into(),
        ]
    }

    /// `identity` is an SQL expression for the server's identity. `restore_id` identifies a restore
    /// that is not noted yet.
    pub(super) fn new<DB: Engine>(prefix: &str, identity: &str, restore_id: Option<i64>) -> Self {
        let now = DB::NOW;
        let lock = DB::LOCK;
        let durable = DB::DURABLE;
        let writable = DB::WRITABLE;

        let namespace_columns =
            "format, realm, longest_window, max_skew, server_skew, incarnation, server, first_seen";
        let node_columns = "first_node, bits, stamp, mark, term, written, holder";
        let overlapping = "namespace = ? AND last_node >= ? AND first_node <= ?";
        let unchanged_block = "node.namespace = ? AND node.first_node = ? AND node.bits = ? \
            AND node.stamp = ? AND node.mark = ?";
        let may_update_block = format!(
            "space.namespace = node.namespace AND space.incarnation = ? \
             AND space.server = {identity} AND {now} >= ? AND {writable} AND {durable}"
        );

        let restore = match restore_id {
            Some(token) => format!("'{token}'"),
            None => format!(
                "(SELECT realm FROM {prefix}_namespaces WHERE namespace = '{RESTORE_NOTE}')"
            ),
        };
        let sequences =
            format!("SELECT {identity}, name, record, {restore} FROM (SELECT 1 AS one) AS one");

        // These end the `WHERE` clause of a write, and make it report whether it changed a row.
        let write_suffix = format!("{writable} AND {durable}{}", DB::REPORT_CHANGE);
        let is_same_server = format!("{identity} = ? AND {write_suffix}");
        // The wait after a loss counts from `first_seen`, so it must not lie in the past. The
        // parameters are whether this is a loss (1 or 0), and twice the time from the client.
        let first_seen = format!("CASE WHEN ? = 1 AND {now} > ? THEN {now} ELSE ? END");

        let all = Self {
            schema: schema::<DB>(prefix),
            read_namespace: format!(
                "SELECT {identity}, {now}, {namespace_columns} FROM (SELECT 1 AS one) AS one \
                 LEFT JOIN {prefix}_namespaces AS space ON space.namespace = ?"
            ),
            lock: format!(
                "SELECT {identity}, {now}, {namespace_columns} FROM {prefix}_namespaces \
                 WHERE namespace = ? AND {durable}{lock}"
            ),
            touch: format!(
                "SELECT format FROM {prefix}_namespaces WHERE namespace = '{EVIDENCE_NOTE}' AND {durable} FOR SHARE"
            ),
            add_namespace: format!(
                "INSERT INTO {prefix}_namespaces (namespace, {namespace_columns}) \
                 SELECT ?, ?, ?, ?, ?, ?, ?, ?, {first_seen} FROM (SELECT 1 AS one) AS one \
                 WHERE {write_suffix}"
            ),
            update_namespace: format!(
                "UPDATE {prefix}_namespaces SET format = ?, incarnation = ?, server = ?, \
                 first_seen = {first_seen} WHERE namespace = ? AND incarnation = ? AND {write_suffix}"
            ),
            namespaces: format!("SELECT namespace FROM {prefix}_namespaces {ALL_ROWS}"),
            used_namespaces: format!("SELECT DISTINCT namespace FROM {prefix}_nodes {ALL_ROWS}"),
            any_node: format!("SELECT bits FROM {prefix}_nodes WHERE namespace = ? LIMIT 1"),
            note: format!("SELECT realm FROM {prefix}_namespaces WHERE namespace = ?"),
            add_note: format!(
                "INSERT INTO {prefix}_namespaces (realm, namespace, format, longest_window, \
                 max_skew, server_skew, incarnation, server) \
                 SELECT ?, ?, 0, 0, 0, 0, 0, '' FROM (SELECT 1 AS one) AS one WHERE {write_suffix}"
            ),
            replace_note: format!(
                "UPDATE {prefix}_namespaces SET realm = ? \
                 WHERE namespace = ? AND realm = ? AND {write_suffix}"
            ),
            identified_note: format!(
                "SELECT {identity}, realm FROM (SELECT 1 AS one) AS one \
                 LEFT JOIN {prefix}_namespaces ON namespace = ?"
            ),
            // The derived table makes the server compute its identity once, and not for each row.
            nodes: format!(
                "SELECT server_identity, {node_columns} \
                 FROM (SELECT {identity} AS server_identity) AS one \
                 LEFT JOIN {prefix}_nodes ON {overlapping} {ALL_ROWS}"
            ),
            lock_nodes: format!(
                "SELECT {node_columns} FROM {prefix}_nodes WHERE {overlapping} {ALL_ROWS}{lock}"
            ),
            vacate_block: format!(
                "UPDATE {prefix}_nodes SET stamp = 0 \
                 WHERE namespace = ? AND first_node = ? AND bits = ? AND {writable}"
            ),
            take_block: format!(
                "UPDATE {prefix}_nodes SET stamp = ?, mark = ?, term = ?, written = ?, holder = ? \
                 WHERE namespace = ? AND first_node = ? AND bits = ? AND last_node = ? \
                 AND {writable}"
            ),
            add_block: format!(
                "INSERT INTO {prefix}_nodes (stamp, mark, term, written, holder, namespace, \
                 first_node, bits, last_node) \
                 SELECT ?, ?, ?, ?, ?, ?, ?, ?, ? FROM (SELECT 1 AS one) AS one WHERE {writable}"
            ),
            update: DB::update(prefix, "stamp = ?, mark = ?", unchanged_block, &may_update_block),
            sequence: format!("{sequences} LEFT JOIN {prefix}_sequences ON name = ?"),
            sequences: format!(
                "{sequences} LEFT JOIN (SELECT name, record FROM {prefix}_sequences \
                 WHERE name > ? ORDER BY name LIMIT {PAGE_SIZE}) AS listed ON 1 = 1 \
                 ORDER BY name {ALL_ROWS}"
            ),
            add_sequence: format!(
                "INSERT INTO {prefix}_sequences (record, name) \
                 SELECT ?, ? FROM (SELECT 1 AS one) AS one WHERE {is_same_server}"
            ),
            replace_sequence: format!(
                "UPDATE {prefix}_sequences SET record = ? \
                 WHERE name = ? AND record = ? AND {is_same_server}"
            ),
        };

        all.numbered::<DB>()
    }

    /// Applies [`numbered`] to each statement that has parameters.
    fn numbered<DB: Engine>(mut self) -> Self {
        let with_parameters = [
            &mut self.read_namespace,
            &mut self.lock,
            &mut self.add_namespace,
            &mut self.update_namespace,
            &mut self.any_node,
            &mut self.note,
            &mut self.add_note,
            &mut self.replace_note,
            &mut self.identified_note,
            &mut self.nodes,
            &mut self.lock_nodes,
            &mut self.vacate_block,
            &mut self.take_block,
            &mut self.add_block,
            &mut self.update,
            &mut self.sequence,
            &mut self.sequences,
            &mut self.add_sequence,
            &mut self.replace_sequence,
        ];
        for sql in with_parameters {
            *sql = numbered::<DB>(sql);
        }
        self
    }
}

/// For PostgreSQL, replaces each `?` by `$1`, `$2` and so on. Nothing else may contain a `?`.
pub(super) fn numbered<DB: Engine>(sql: &str) -> String {
    if DB::DIALECT != Dialect::Postgres {
        return sql.into();
    }

    let parts = sql.split('?').enumerate();
    parts.map(|(i, part)| if i == 0 { part.into() } else { format!("${i}{part}") }).collect()
}
