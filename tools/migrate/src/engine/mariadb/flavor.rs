//! The differences between MariaDB and MySQL, which otherwise share all the code in this folder.

use super::catalog;
use crate::schema::Plan;

/// The abilities and the SQL of one of the two servers.
pub(super) struct Flavor {
    /// Whether ALTER TABLE has `IF EXISTS` and `IF NOT EXISTS`.
    pub(super) has_if_exists: bool,
    /// Whether the server has CREATE SEQUENCE.
    pub(super) has_sequences: bool,
    /// Whether an UPDATE with a join may have a LIMIT.
    pub(super) allows_limit_with_join: bool,
    /// Whether the server has CREATE OR REPLACE TRIGGER.
    pub(super) replaces_triggers: bool,
    /// Whether an AUTO_INCREMENT or an indexed column can be dropped without a copy of the table.
    pub(super) drops_in_place: bool,
    /// Whether the server copies a table to add or drop a column whenever the statement allows it.
    pub(super) copies_if_allowed: bool,
    /// Whether a table with stored or indexed generated columns can be altered without a lock.
    pub(super) alters_generated_online: bool,
    /// Whether only tables of InnoDB can be migrated.
    pub(super) needs_innodb: bool,
    /// Whether RENAME TABLE works under LOCK TABLES.
    pub(super) renames_under_lock: bool,
    /// Whether a check follows a renamed column, and keeps its name in the copy of a table.
    pub(super) keeps_checks: bool,
    /// Whether an index can have an expression.
    pub(super) indexes_expressions: bool,
    /// The clause that changes only the schema. MySQL refuses any LOCK clause in it.
    pub(super) instant: &'static str,
    /// How the catalog shows a foreign key without an action.
    pub(super) default_action: &'static str,
    /// The rest of a query for checks: the column `is_plain`, and the FROM and WHERE clauses.
    pub(super) checks: &'static str,
    /// Turns a check's text in the catalog into a condition in parentheses.
    pub(super) condition: fn(&str) -> String,
    /// A query that returns more than 0 if a dropped FULLTEXT index has left its hidden column in a
    /// table. The parameter is the table's name.
    ///
    /// InnoDB's catalog lists tables by their encoded file names. MySQL has no SQL for that
    /// encoding, so its query replaces each special character with a wildcard.
    pub(super) hidden_column: &'static str,
    /// Builds a REPLACE … SELECT that skips locked rows. The arguments are a setting for that
    /// statement, such as `sql_mode = '…'`, and the statement's text after the word REPLACE.
    pub(super) replace_skipping_locked: fn(&str, &str) -> String,
    /// The name of the warning that prepared statements may fail, and its text for a table.
    pub(super) prepared: (&'static str, fn(&str) -> String),
}

/// Returns the flavor of the server for which a plan was made.
pub(super) fn flavor(plan: &Plan) -> &'static Flavor {
    if plan.mariadb.is_mysql { &MYSQL } else { &MARIADB }
}

static MARIADB: Flavor = Flavor {
    has_if_exists: true,
    has_sequences: true,
    allows_limit_with_join: true,
    replaces_triggers: true,
    drops_in_place: true,
    copies_if_allowed: false,
    alters_generated_online: false,
    needs_innodb: false,
    renames_under_lock: false,
    keeps_checks: true,
    indexes_expressions: false,
    instant: "ALGORITHM=INSTANT, LOCK=NONE",
    default_action: "RESTRICT",
    checks: "level = 'Table' AS is_plain FROM information_schema.check_constraints WHERE TRUE",
    condition: |shown| format!("({shown})"),
    hidden_column: "SELECT count(*) FROM information_schema.innodb_sys_tables t \
        JOIN information_schema.innodb_sys_columns c USING (table_id) WHERE c.name = 'FTS_DOC_ID' \
        AND BINARY t.name = CONCAT(BINARY CONVERT(DATABASE() USING filename), '/', BINARY CONVERT(? USING filename))",
    replace_skipping_locked: |mode, rest| {
        format!(
            "SET STATEMENT {mode}, innodb_lock_wait_timeout = 0 FOR REPLACE{rest} LOCK IN SHARE MODE SKIP LOCKED"
        )
    },
    prepared: ("prepared-insert", |table| {
        format!(
            "an INSERT into {table} that was prepared before this phase may fail once (error \
             1146): retry it, or reconnect"
        )
    }),
};

static MYSQL: Flavor = Flavor {
    has_if_exists: false,
    has_sequences: false,
    allows_limit_with_join: false,
    replaces_triggers: false,
    drops_in_place: false,
    copies_if_allowed: true,
    alters_generated_online: true,
    needs_innodb: true,
    renames_under_lock: true,
    keeps_checks: false,
    indexes_expressions: true,
    instant: "ALGORITHM=INSTANT",
    default_action: "NO ACTION",
    checks: "enforced = 'YES' AS is_plain FROM information_schema.check_constraints \
        JOIN information_schema.table_constraints USING (constraint_schema, constraint_name) \
        WHERE constraint_type = 'CHECK'",
    condition: catalog::unescaped,
    hidden_column: "SELECT count(*) FROM information_schema.innodb_tables t \
            JOIN information_schema.innodb_tables f \
            ON f.name = CONCAT(SUBSTRING_INDEX(t.name, '/', 1), '/fts_', lower(lpad(hex(t.table_id), 16, '0')), '_config') \
            WHERE t.name LIKE REGEXP_REPLACE(CONCAT(DATABASE(), '/', ?), '[^0-9A-Za-z_/]', '%')",
    replace_skipping_locked: |mode, rest| {
        format!("REPLACE /*+ SET_VAR({mode}) */{rest} FOR SHARE OF c SKIP LOCKED")
    },
    prepared: ("prepared-again", |_| {
        "while a step changes a table, a prepared statement on it may fail once (error 1615): \
         retry it"
            .into()
    }),
};
