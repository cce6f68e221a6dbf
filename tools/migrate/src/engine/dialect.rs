//! Lets the rest of the crate build SQL without knowing which database engine it talks to.
//!
//! Each engine implements `Dialect`, whose methods return SQL, and fills in `Facts`, its constant
//! flags and SQL fragments. The steps of each phase are not here: they come from a `Method`.
//!
//! A *chunk* is a range of rows that the backfill fills in one transaction, and its *bounds* are
//! the key values at its two ends. The *ledger* is the table of completed chunks.

use serde::Deserialize;

use super::method::Method;
use super::numbers::Numbers;
use super::reader::{Answer, Reader};
use super::rehearsing::Rehearsing;
use super::repairing::Repairing;
use super::row_locations::RowLocations;
use super::step::Step;
use super::storage_classes::StorageClasses;
use super::tokens::Syntax;
use super::viewing::Viewing;
use crate::schema::{Carrier, Column, Kind, Plan, Reference, Table};
use crate::session::Session;
use crate::target::{Lanes, Target};

/// The SQL that differs between database engines.
pub(crate) trait Dialect: Reader + Numbers + Repairing + Sync {
    /// The engine's flags and SQL fragments.
    fn facts(&self) -> &'static Facts;

    /// Returns the engine's implementation of a migration to new ids.
    fn new_ids(&self) -> &'static dyn Method;

    /// Returns the engine's implementation of a widening: a migration that keeps the ids, and only
    /// makes their columns 64 bits wide. `None` if all its integers already have 64 bits.
    fn wider_key(&self) -> Option<&'static dyn Method> {
        None
    }

    /// Returns the engine's implementation of the view schema, in which apps see the new ids under
    /// the old column names. `None` if the engine does not support it.
    fn viewing(&self) -> Option<&'static dyn Viewing> {
        None
    }

    /// Returns `None` if a column can only hold values of its declared type.
    fn storage_classes(&self) -> Option<&'static dyn StorageClasses> {
        None
    }

    /// Whether a column can only hold values of its declared type.
    fn enforces_types(&self) -> bool {
        self.storage_classes().is_none()
    }

    /// Whether each new column of a table is added next to its old column, and not at the end.
    fn adds_columns_in_place(&self, _plan: &Plan, _table: usize) -> bool {
        false
    }

    /// Returns a query for the functions of `idgen sql` that have the layout and the epoch of `lanes`,
    /// and one of these node ids.
    fn id_functions(&self, _lanes: &Lanes, _nodes: [u64; 2]) -> Option<String> {
        None
    }

    /// Returns a query for the GRANTs that the migrated table's owner lacks to dump its database.
    /// Each row is a [`DumpGrant`].
    fn grants_for_dump(&self, _plan: &Plan) -> Option<String> {
        None
    }

    /// Returns a query for the roles that were granted SELECT on the ledger, which all migrations
    /// share, but may not read the migrated table. It omits roles that may write the ledger, because
    /// those are apps that take part in a migration.
    fn other_ledger_readers(&self, _plan: &Plan) -> Option<String> {
        None
    }

    /// Returns a query for the roles that own a trigger function which this session may not replace.
    fn other_owners(&self, _plan: &Plan) -> Option<String> {
        None
    }

    /// Quotes an identifier, such as the name of a table or a column.
    fn quote(&self, name: &str) -> String;

    /// Returns `text` as an SQL string literal.
    fn literal(&self, text: &str) -> String {
        format!("'{}'", text.replace('\'', "''"))
    }

    /// Returns the qualified, quoted name of a table, function or sequence that this crate creates
    /// for its own use.
    fn own_name(&self, name: &str) -> String;

    /// Returns SQL that reads a column as text or as an integer.
    fn read(&self, expression: &str, kind: Kind) -> String;

    /// Returns SQL that converts a text or integer parameter to the column's type.
    fn write(&self, parameter: &str, column: &Column) -> String;

    /// Returns SQL that reads a key column, so that its value can be stored as a chunk's bound.
    fn read_bound(&self, expression: &str, column: &Column) -> String {
        self.read(expression, column.kind)
    }

    /// Converts a stored bound back to a value of `column`. Returns an SQL expression with one
    /// parameter, and the string to bind to that parameter. The expression must compare with the
    /// column in the order of the column's index.
    fn write_bound<'a>(&self, bound: &'a str, column: &Column) -> (String, &'a str) {
        (self.write("?", column), bound)
    }

    /// If the column's type is one of the app's domains (PostgreSQL's CREATE DOMAIN), returns
    /// `expression` in a type that does not depend on that domain.
    fn without_domain(&self, expression: &str, _column: &Column) -> String {
        expression.into()
    }

    /// Returns the statement that creates the function `name`, which yields the pairs of old and
    /// new ids that `query` selects.
    ///
    /// On PostgreSQL, a view prevents dropping the columns that it reads, so the lookup view reads
    /// this function instead of the table. `None` if the engine needs no such function.
    fn pairs_function(&self, _plan: &Plan, _name: &str, _query: &str) -> Option<String> {
        None
    }

    /// Returns SQL that the server has printed, in a form that stays the same when the server parses
    /// and prints it again. Compare expressions only in this form.
    fn normalized(&self, printed: &str) -> String {
        printed.into()
    }

    /// Returns a new id as an SQL constant, for use in a trigger.
    fn constant(&self, id: &str, column: &Column) -> String {
        self.write(&self.literal(id), column)
    }

    /// Returns the definition of a column that holds new ids. Its SQL type depends on the engine,
    /// and on whether `target` is a UUID or a 64-bit id.
    fn new_column(&self, target: &Target, name: &str) -> Column {
        let Facts { uuid_type, integer_type, .. } = *self.facts();
        let (sql_type, kind) =
            if target.is_uuid() { uuid_type } else { (integer_type, Kind::Integer) };
        Column::new(name, sql_type, kind)
    }

    /// Returns SQL that converts a column to Unix milliseconds, rounded down. The column holds
    /// timestamps, or numbers as in [`millis_of_number`].
    fn millis(&self, expression: &str, column: &Column) -> String;

    /// Whether a time column stores instants, rather than the readings of some local clock.
    fn stores_instants(&self, _column: &Column) -> bool {
        false
    }

    /// Returns SQL that converts a time from the zone with this name to UTC, or `None` if the engine
    /// knows no zones.
    fn in_utc(&self, _expression: &str, _zone: &str) -> Option<String> {
        None
    }

    /// Returns `None` if the engine does not expose the physical locations of rows.
    fn row_locations(&self) -> Option<&'static dyn RowLocations> {
        None
    }

    /// Returns SQL that writes new ids into the column `new` of the migrated table, where that
    /// column is NULL.
    ///
    /// The statement's only parameter is JSON, in which all ids are strings. If the engine has a
    /// [`Facts::row_locator`], it is an object that maps each locator to a new id. Otherwise it is a
    /// list of pairs of an old and a new id.
    fn assign(&self, plan: &Plan, new: &Column) -> String;

    /// Returns an UPDATE that copies new ids from the migrated table into a referring table. It
    /// changes only the rows that lack their new id and match `condition`. In `condition`, the
    /// referring table has the alias `c`.
    fn follow(&self, link: &Link<'_>, condition: &str) -> String {
        let Link { child, reference, new, root, root_old, root_new, .. } = link;
        if let Some((value, is_ready)) = link.fill_for_mixed_values("c") {
            return format!(
                "UPDATE {child} AS c SET {new} = {value} WHERE {is_ready} AND {condition}"
            );
        }

        format!(
            "UPDATE {child} AS c SET {new} = r.{root_new} FROM {root} AS r \
             WHERE r.{root_old} = c.{reference} AND c.{new} IS NULL AND r.{root_new} IS NOT NULL \
             AND {condition}"
        )
    }

    /// Like [`follow`](Self::follow), but fills at most `rows` rows anywhere in the table, instead
    /// of the rows that match a condition.
    fn sweep(&self, plan: &Plan, link: &Link<'_>, rows: i64) -> String;

    /// Whether a foreign key is MATCH FULL, which means that it also checks rows in which only some
    /// of its columns are NULL.
    fn matches_fully(&self, _reference: &Reference) -> bool {
        false
    }

    /// Whether a built-in function with this many arguments accepts an `integer` but not a
    /// `bigint`. Passing it an id would then fail once the key is widened.
    fn takes_no_bigint(&self, _function: &str, _arguments: usize) -> bool {
        false
    }

    /// Returns SQL for an integer division.
    fn quotient(&self, number: &str, by: u128) -> String {
        format!("({number} / {by})")
    }

    /// Returns SQL that selects the tick at which the triggers last advanced their id counter.
    ///
    /// The triggers advance the counter whenever a client writes an old id without the new id. So
    /// the tick tells when that last happened.
    fn trigger_tick(&self, plan: &Plan, lanes: &Lanes) -> String;

    /// Returns SQL that sets the session's lock timeout. [`lock_wait`](Self::lock_wait) gives the
    /// timeout that really applies.
    fn wait_for_locks(&self, millis: u64) -> String;

    /// How many milliseconds the engine really waits when asked to wait `millis`.
    fn lock_wait(&self, millis: u64) -> u64 {
        millis
    }

    /// Returns SQL that describes each transaction that may block these statements, oldest first.
    /// `None` if the engine does not expose that.
    fn lock_holders(&self, _statements: &str) -> Option<String> {
        None
    }

    /// Runs one statement of a step. MariaDB and MySQL override this to poll for table locks before
    /// they wait for them.
    fn run<'a>(&self, session: &'a mut Session, sql: &'a str) -> Answer<'a, ()> {
        Box::pin(session.run(sql))
    }

    /// Whether the new key has a default that generates ids, once the last phase has dropped the
    /// triggers. This matters only if the old key has a default.
    fn generates_keys(&self, plan: &Plan) -> bool;

    /// Returns the steps that give the new columns, indexes and foreign keys the names of the old
    /// ones, after the last phase.
    fn rename(&self, plan: &Plan) -> Vec<Step>;

    /// Returns the quoted name of `plan.tables[table]`, with its schema.
    fn table(&self, plan: &Plan, table: usize) -> String {
        self.name_of(&plan.tables[table])
    }

    /// Returns a table's quoted name, with its schema.
    fn name_of(&self, table: &Table) -> String {
        self.full_name(table.schema.as_deref(), &table.name)
    }

    /// A name, quoted, with its schema if it has one.
    fn full_name(&self, schema: Option<&str>, name: &str) -> String {
        match schema {
            Some(schema) => format!("{}.{}", self.quote(schema), self.quote(name)),
            None => self.quote(name),
        }
    }

    /// Returns the clause of ALTER TABLE that gives a new column the name of the old one.
    fn rename_column(&self, carrier: &Carrier) -> String {
        let old = self.quote(&carrier.column.name);
        let new = self.quote(&carrier.new);
        format!("RENAME COLUMN {new} TO {old}")
    }

    /// Like `rename_column`, as a statement of its own.
    fn rename_statement(&self, plan: &Plan, carrier: &Carrier) -> String {
        format!("ALTER TABLE {} {}", self.table(plan, carrier.table), self.rename_column(carrier))
    }

    /// Names, quoted and separated by commas.
    fn quote_all(&self, names: &[String]) -> String {
        names.iter().map(|name| self.quote(name)).collect::<Vec<_>>().join(", ")
    }

    /// Returns the definition of a foreign key, without its name and its clauses.
    fn foreign_key(&self, plan: &Plan, reference: &Reference) -> String {
        let from = self.quote_all(&reference.columns);
        let to = self.quote_all(&reference.to_columns);
        format!("FOREIGN KEY ({from}) REFERENCES {} ({to})", self.table(plan, reference.to))
    }

    /// Returns SQL that counts the rows that violate a foreign key.
    fn dangling(&self, plan: &Plan, reference: &Reference) -> String {
        let mut not_null = Vec::new();
        let mut same = Vec::new();
        for (from, to) in reference.columns.iter().zip(&reference.to_columns) {
            let from = self.quote(from);
            not_null.push(format!("c.{from} IS NOT NULL"));
            same.push(format!("p.{} = c.{from}", self.quote(to)));
        }

        let child = self.table(plan, reference.table);
        let parent = self.table(plan, reference.to);
        let is_checked =
            not_null.join(if self.matches_fully(reference) { " OR " } else { " AND " });
        let is_parent = same.join(" AND ");
        format!(
            "SELECT count(*) FROM {child} c WHERE ({is_checked}) AND NOT EXISTS (SELECT 1 FROM {parent} p WHERE {is_parent})"
        )
    }
}

/// A row of [`Dialect::grants_for_dump`].
#[derive(Deserialize)]
pub(crate) struct DumpGrant {
    pub(crate) statement: String,
    /// Whether the GRANT gives no access to another migration's data.
    pub(crate) is_safe: bool,
}

/// The flags and SQL fragments that differ between engines.
pub(crate) struct Facts {
    /// How the engine's SQL is split into tokens.
    pub(crate) syntax: Syntax,
    /// The queries of a rehearsal.
    pub(crate) rehearsing: Rehearsing,
    /// Begins a transaction that is going to write.
    pub(crate) begin: &'static str,
    /// SQL for the current time in Unix milliseconds.
    pub(crate) now: &'static str,
    /// The type of a column of new UUIDs, and the kind of its values.
    pub(crate) uuid_type: (&'static str, Kind),
    /// The type of a column of new 64-bit ids.
    pub(crate) integer_type: &'static str,
    /// An idempotent statement that must run before this crate can create its own tables.
    pub(crate) prepare: Option<&'static str>,
    /// The opening keywords of a statement that atomically creates or replaces a view. `None` if a
    /// transaction must drop and create the view instead.
    pub(crate) replace_view: Option<&'static str>,
    /// The type of strings of any length.
    pub(crate) long_text: &'static str,
    /// The options that end the CREATE TABLE statements for this crate's own tables.
    pub(crate) table_options: &'static str,
    /// SQL that lists the statements that bring the migrations' own tables up to date.
    pub(crate) table_upgrades: Option<&'static str>,
    /// The warning that the plan shows for the phase `expanded`: how the new columns and triggers
    /// affect apps.
    pub(crate) expanding: &'static str,
    /// Whether `SELECT *` omits the new columns until the last phase.
    pub(crate) hides_new_columns: bool,
    /// Whether an INSERT without a list of columns fails once the new columns exist.
    pub(crate) inserts_need_names: bool,
    /// Whether a single INTEGER primary key always auto-increments, even if the app did not ask for
    /// that.
    pub(crate) integer_keys_count: bool,
    /// A column, such as `rowid`, by which the engine finds a row faster than by its key. Its value
    /// must stay valid until the transaction ends. `None` if the engine cannot guarantee this,
    /// because its rows can move.
    pub(crate) row_locator: Option<&'static str>,
    /// The names of two SQL functions, such as `json_group_array` and `json_array`. The first
    /// aggregates rows into a JSON array, and must accept ORDER BY. The second builds a JSON array
    /// from its arguments. `None` if the engine may truncate such an array.
    pub(crate) json_lists: Option<[&'static str; 2]>,
    /// Whether `(a, b) > (1, 2)` uses an index.
    pub(crate) compares_rows: bool,
    /// Whether only one transaction can write at a time. Several workers would then only wait for
    /// each other.
    pub(crate) writes_alone: bool,
    /// Whether a statement that waits for a table lock always blocks other clients. If true, all
    /// later statements on the table queue behind it, even if it waits for only a weak lock.
    pub(crate) queues: bool,
    /// Whether inserting NULL into an auto-incrementing key generates a key, instead of failing.
    pub(crate) null_generates_key: bool,
    /// Whether [`Dialect::write`] fails for a number that the column's type cannot hold, even in a
    /// comparison.
    pub(crate) casts_check_range: bool,
    /// Whether changes of the schema can be part of a transaction.
    pub(crate) ddl_in_transactions: bool,
    /// Whether two tables of a schema may have indexes with the same name.
    pub(crate) indexes_are_named_by_table: bool,
    /// Whether two tables of a schema may have foreign keys with the same name.
    pub(crate) references_are_named_by_table: bool,
    /// Whether renaming a column also renames it in the text of triggers and views.
    pub(crate) renames_in_programs: bool,
    /// Whether the phase `swapped` drops the index that foreign keys to the old ids need.
    pub(crate) swap_drops_index: bool,
    /// Whether a new column can be dropped only together with the migration's triggers.
    pub(crate) triggers_need_columns: bool,
    /// Whether the statement with which a rollback drops the new columns also drops their indexes.
    pub(crate) drops_indexes_with_columns: bool,
    /// Whether a foreign key needs an index on its referring columns.
    pub(crate) references_need_indexes: bool,
    /// The statement that lets a session rename objects although a trigger refers to a missing
    /// table or column. `None` if the engine does not check triggers during a rename.
    pub(crate) allow_broken_triggers: Option<&'static str>,
    /// A description, for the operator, of the constraints that the phase `constrained` adds to the
    /// new columns.
    pub(crate) constraints: &'static str,
    /// The queries that find transactions with an old snapshot. Triggers in those transactions can
    /// miss new ids that the backfill has committed. `None` if triggers always see all committed
    /// rows.
    pub(crate) old_transactions: Option<OldTransactions>,
}

/// Two queries: one marks a moment, and the other finds the open transactions that began before it.
pub(crate) struct OldTransactions {
    /// SQL that returns a marker for the current moment.
    pub(crate) mark: &'static str,
    /// SQL that describes each open transaction that began before a given moment. Its parameter is
    /// the result of the query `mark`.
    pub(crate) older: &'static str,
}

/// The quoted names that SQL needs to join a referring column to the migrated key.
pub(crate) struct Link<'a> {
    /// The referring table.
    pub(crate) child: &'a str,
    /// Its column of old ids.
    pub(crate) reference: &'a str,
    /// Its column of new ids.
    pub(crate) new: &'a str,
    /// The referring table's columns with ON UPDATE CURRENT_TIMESTAMP. An update changes them
    /// unless it assigns them explicitly.
    pub(crate) touched: &'a [String],
    /// The migrated table.
    pub(crate) root: &'a str,
    /// Its old key.
    pub(crate) root_old: &'a str,
    /// Its new key.
    pub(crate) root_new: &'a str,
    /// Given the referring table's alias, returns the SQL condition under which a row's value is
    /// copied to the new column unchanged, because it is not an id of the migrated table. For
    /// example, a declared reference may use 0 for "no row". Returns `None` if no value is copied
    /// that way.
    pub(crate) keeps_value_condition: &'a dyn Fn(&str) -> Option<String>,
}

impl Link<'_> {
    /// For a column that also holds values that are not ids, returns two pieces of SQL about the
    /// row `alias`: the value of its new column, and a condition that the row is ready to be
    /// filled. Returns `None` for any other column.
    pub(super) fn fill_for_mixed_values(&self, alias: &str) -> Option<(String, String)> {
        let Link { reference, new, root, root_old, root_new, .. } = self;
        let keeps_value = (self.keeps_value_condition)(alias)?;
        let value = format!(
            "CASE WHEN {keeps_value} THEN {alias}.{reference} \
             ELSE (SELECT r.{root_new} FROM {root} r WHERE r.{root_old} = {alias}.{reference}) END",
        );
        let is_ready = format!("{alias}.{new} IS NULL AND {value} IS NOT NULL");
        Some((value, is_ready))
    }

    /// Returns SQL that selects `column` from at most `rows` referring rows that are ready to be
    /// filled. A row is ready if it lacks its new id, and the row that it refers to has one.
    pub(super) fn fillable_rows(&self, column: &str, rows: i64) -> String {
        let Link { child, reference, new, root, root_old, root_new, .. } = self;
        if let Some((_, is_ready)) = self.fill_for_mixed_values("o") {
            return format!("SELECT o.{column} FROM {child} AS o WHERE {is_ready} LIMIT {rows}");
        }

        format!(
            "SELECT o.{column} FROM {child} AS o JOIN {root} AS r ON r.{root_old} = o.{reference} \
             WHERE o.{new} IS NULL AND r.{root_new} IS NOT NULL LIMIT {rows}"
        )
    }
}

/// Returns SQL that converts an integer to Unix milliseconds. Values whose magnitude is below 10^11
/// are read as seconds, and others as milliseconds. 10^11 milliseconds is in 1973, and 10^11
/// seconds is after the year 5000.
pub(super) fn millis_of_number(number: &str) -> String {
    format!(
        "CASE WHEN {number} BETWEEN -99999999999 AND 99999999999 THEN {number} * 1000 ELSE {number} END"
    )
}
