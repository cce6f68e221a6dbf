//! The SQL and the migration steps for MariaDB and MySQL.
//!
//! Both servers take the same steps. `flavor.rs` lists their differences.

mod adopting;
mod alter;
mod blanks;
mod bounds;
mod cascades;
mod catalog;
mod checks;
mod constraints;
mod contract;
mod copies;
mod defaults;
mod dependents;
mod flavor;
mod indexes;
mod lookup;
mod mapping;
mod names;
mod new_ids;
mod numbers;
mod old_ids;
mod positions;
mod rehearsing;
mod repairs;
mod replaced;
mod server;
mod steps;
mod text_repair;
mod triggers;
mod widening;

use super::dialect::{Dialect, Facts, Link, millis_of_number};
use super::method::Method;
use super::reader::Answer;
use super::step::Step;
use super::tokens::Syntax;
use crate::schema::{Column, Kind, Plan, ROOT, suffixed};
use crate::session::Session;
use crate::target::Lanes;
use flavor::flavor;

/// MariaDB's SQL.
pub(super) struct MariaDb;

/// The options of our own tables, which must not depend on the server's defaults.
const INNODB: &str = "ENGINE = InnoDB ROW_FORMAT = DYNAMIC";

static FACTS: Facts = Facts {
    syntax: Syntax::MARIADB,
    rehearsing: rehearsing::QUERIES,
    begin: "START TRANSACTION",
    now: "(TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)) DIV 1000)",
    uuid_type: ("BINARY(16)", Kind::Bytes),
    integer_type: "BIGINT",
    prepare: None,
    // With the privileges of its definer, the view would break when that user is dropped.
    replace_view: Some("CREATE OR REPLACE SQL SECURITY INVOKER VIEW"),
    long_text: "LONGTEXT",
    table_options: " ENGINE = InnoDB ROW_FORMAT = DYNAMIC CHARACTER SET utf8mb4",
    table_upgrades: Some(
        "SELECT CONCAT('ALTER TABLE ', table_name, ' CONVERT TO CHARACTER SET utf8mb4') \
         FROM information_schema.tables WHERE table_schema = DATABASE() AND table_collation NOT LIKE 'utf8mb4%' \
         AND table_name REGEXP '^idgen_migrate_(state|ledger|audit|instance|edited|segment)$'",
    ),
    expanding: "each write calls a trigger from now on; the trigger runs as the database user that \
        advances the migration, so writes fail if that user is dropped (error 1449); new columns \
        are INVISIBLE until the phase contracted (permanently with --keep-key), so INSERT without \
        column names works, and SELECT * leaves them out",
    hides_new_columns: true,
    inserts_need_names: false,
    integer_keys_count: false,
    row_locator: None,
    json_lists: None,
    compares_rows: false,
    writes_alone: false,
    queues: true,
    null_generates_key: true,
    casts_check_range: false,
    ddl_in_transactions: false,
    indexes_are_named_by_table: true,
    references_are_named_by_table: false,
    renames_in_programs: false,
    triggers_need_columns: false,
    drops_indexes_with_columns: false,
    references_need_indexes: true,
    allow_broken_triggers: None,
    swap_drops_index: false,
    constraints: "new ids: unique, NOT NULL, foreign keys",
    old_transactions: None,
};

impl Dialect for MariaDb {
    /// The server cannot shift a virtual column without copying the table under a lock.
    fn adds_columns_in_place(&self, plan: &Plan, table: usize) -> bool {
        !plan.mariadb.tables[table].has_virtual_columns
    }

    fn facts(&self) -> &'static Facts {
        &FACTS
    }

    fn new_ids(&self) -> &'static dyn Method {
        &new_ids::NewIds
    }

    fn wider_key(&self) -> Option<&'static dyn Method> {
        Some(&widening::WiderKey)
    }

    fn quote(&self, name: &str) -> String {
        format!("`{}`", name.replace('`', "``"))
    }

    /// Doubles backslashes too, because the server reads a backslash as an escape.
    fn literal(&self, text: &str) -> String {
        format!("'{}'", text.replace('\\', "\\\\").replace('\'', "''"))
    }

    fn own_name(&self, name: &str) -> String {
        self.quote(&format!("idgen_migrate_{name}"))
    }

    fn read(&self, expression: &str, kind: Kind) -> String {
        match kind {
            // Cast to DECIMAL, because an UNSIGNED column may hold 2^63 or more.
            Kind::Integer => format!("CAST({expression} AS DECIMAL(20))"),
            // Format the bytes like a UUID: in hex, with four dashes. `insert` only adds
            // characters, so no digit is lost even if the value is not 16 bytes long.
            Kind::Bytes => format!(
                "lower(insert(insert(insert(insert(hex({expression}), 9, 0, '-'), 14, 0, '-'), 19, \
                 0, '-'), 24, 0, '-'))"
            ),
            Kind::Text => expression.into(),
            _ => format!("CAST({expression} AS CHAR)"),
        }
    }

    fn write(&self, parameter: &str, column: &Column) -> String {
        match column.kind {
            Kind::Integer if is_unsigned(&column.sql_type) => {
                // Without CONCAT, MySQL reads the parameter as a signed number first.
                format!("CAST(CONCAT({parameter}) AS UNSIGNED)")
            }
            Kind::Integer => format!("CAST({parameter} AS SIGNED)"),
            Kind::Bytes => format!("unhex(replace({parameter}, '-', ''))"),
            Kind::Uuid => format!("CAST({parameter} AS UUID)"),
            Kind::Time => format!("CAST({parameter} AS DATETIME(6))"),
            _ => in_character_set_of(column, parameter),
        }
    }

    fn read_bound(&self, expression: &str, column: &Column) -> String {
        bounds::read(expression, column)
    }

    fn write_bound<'a>(&self, bound: &'a str, column: &Column) -> (String, &'a str) {
        bounds::write(bound, column)
    }

    fn stores_instants(&self, column: &Column) -> bool {
        column.sql_type.starts_with("timestamp")
    }

    fn in_utc(&self, expression: &str, zone: &str) -> Option<String> {
        Some(format!("CONVERT_TZ({expression}, {}, '+00:00')", self.literal(zone)))
    }

    fn millis(&self, expression: &str, column: &Column) -> String {
        match column.kind {
            Kind::Time => {
                format!("(TIMESTAMPDIFF(MICROSECOND, '1970-01-01', {expression}) DIV 1000)")
            }
            _ => millis_of_number(&format!("CAST({expression} AS SIGNED)")),
        }
    }

    fn assign(&self, plan: &Plan, new: &Column) -> String {
        let old = &plan.key().column;
        let old_name = self.quote(&old.name);
        let new_name = self.quote(&new.name);
        format!(
            "UPDATE JSON_TABLE(?, '$[*]' COLUMNS (o VARCHAR(3072) CHARACTER SET utf8mb4 PATH '$[0]', n VARCHAR(40) PATH '$[1]')) v \
             STRAIGHT_JOIN {table} t ON t.{old_name} = {old_id} SET t.{new_name} = {new_id}{keep_timestamps} WHERE t.{new_name} IS NULL",
            table = self.table(plan, ROOT),
            old_id = self.write("v.o", old),
            new_id = self.write("v.n", new),
            keep_timestamps = keep_timestamps("t", &plan.root().touched),
        )
    }

    fn follow(&self, link: &Link<'_>, condition: &str) -> String {
        let Link { child, reference, new, touched, root, root_old, root_new, .. } = link;
        let keep_timestamps = keep_timestamps("c", touched);

        // A reference that may also hold values other than ids normally gets a subquery (see
        // below). If the table refers to itself, MySQL refuses that subquery, so use an outer join.
        if child == root
            && let Some(keeps_value) = (link.keeps_value_condition)("c")
        {
            let value = format!("CASE WHEN {keeps_value} THEN c.{reference} ELSE r.{root_new} END");
            return format!(
                "UPDATE {child} c LEFT JOIN {root} r ON r.{root_old} = c.{reference} SET c.{new} = {value}{keep_timestamps} \
                 WHERE c.{new} IS NULL AND {value} IS NOT NULL AND {condition}"
            );
        }

        // The column may also hold values that are not ids of the migrated table.
        if let Some((value, is_ready)) = link.fill_for_mixed_values("c") {
            return format!(
                "UPDATE {child} c SET c.{new} = {value}{keep_timestamps} WHERE {is_ready} AND {condition}"
            );
        }

        format!(
            "UPDATE {child} c STRAIGHT_JOIN {root} r ON r.{root_old} = c.{reference} SET c.{new} = r.{root_new}{keep_timestamps} \
             WHERE c.{new} IS NULL AND r.{root_new} IS NOT NULL AND {condition}"
        )
    }

    /// MySQL allows no LIMIT in an UPDATE with a join, so the statement depends on the server.
    fn sweep(&self, plan: &Plan, link: &Link<'_>, rows: i64) -> String {
        let Link { child, reference, new, touched, root, root_old, root_new, .. } = link;
        let allows_limit_with_join = flavor(plan).allows_limit_with_join;

        // For a table that refers to itself, put the LIMIT into a derived table of keys.
        if !allows_limit_with_join && child == root {
            let keys = link.fillable_rows(root_old, rows);
            return self.follow(link, &format!("c.{root_old} IN (SELECT * FROM ({keys}) k)"));
        }

        // For a column that also holds values other than ids, `follow` uses no join here, so MySQL
        // accepts the LIMIT too.
        if allows_limit_with_join || link.fill_for_mixed_values("c").is_some() {
            // `follow` puts the condition at the very end of the statement.
            return self.follow(link, &format!("1 = 1 LIMIT {rows}"));
        }

        // Replace the join with a subquery.
        let value =
            format!("(SELECT r.{root_new} FROM {root} r WHERE r.{root_old} = c.{reference})");
        format!(
            "UPDATE {child} c SET c.{new} = {value}{} WHERE c.{new} IS NULL AND {value} IS NOT NULL LIMIT {rows}",
            keep_timestamps("c", touched)
        )
    }

    fn quotient(&self, number: &str, by: u128) -> String {
        format!("({number} DIV {by})")
    }

    fn trigger_tick(&self, plan: &Plan, lanes: &Lanes) -> String {
        positions::last_tick(plan, lanes)
    }

    fn wait_for_locks(&self, millis: u64) -> String {
        let seconds = self.lock_wait(millis) / 1_000;
        format!("SET lock_wait_timeout = {seconds}, innodb_lock_wait_timeout = {seconds}")
    }

    /// Rounds up, because the server's lock timeouts are whole seconds.
    fn lock_wait(&self, millis: u64) -> u64 {
        millis.div_ceil(1_000).saturating_mul(1_000)
    }

    fn lock_holders(&self, _statements: &str) -> Option<String> {
        // List the oldest transactions of the whole database, because the server does not report
        // which tables a transaction has used.
        Some(
            "SELECT CONCAT('connection ', p.id, ' (', p.command, ' for ', p.time, ' s, in a transaction since ', t.trx_started, ')') \
             FROM information_schema.processlist p JOIN information_schema.innodb_trx t ON t.trx_mysql_thread_id = p.id \
             WHERE p.db = DATABASE() AND p.id <> CONNECTION_ID() ORDER BY t.trx_started, p.id LIMIT 5"
                .into(),
        )
    }

    fn run<'a>(&self, session: &'a mut Session, sql: &'a str) -> Answer<'a, ()> {
        Box::pin(widening::run(session, sql))
    }

    /// A default cannot call a stored function, so it can make UUIDs, but no ids that need a
    /// counter.
    fn generates_keys(&self, plan: &Plan) -> bool {
        plan.target.is_uuid() || defaults::operator_gave_one(plan)
    }

    fn rename(&self, plan: &Plan) -> Vec<Step> {
        names::rename(plan)
    }
}

/// Converts a value to the character set of a text column, or else its index would not be used.
fn in_character_set_of(column: &Column, value: &str) -> String {
    // The type ends in `CHARACTER SET name COLLATE name`.
    let Some(ending) = column.sql_type.split("CHARACTER SET ").nth(1) else { return value.into() };
    let mut words = ending.split_whitespace();
    let set = words.next().unwrap_or("utf8mb4");
    let converted = format!("CONVERT({value} USING {set})");

    // If the column has its own collation, name that too. Otherwise the converted value gets the
    // character set's default collation, and the server cannot decide which of the two to use.
    match words.next_back() {
        Some(collation) if collation != set => format!("{converted} COLLATE {collation}"),
        _ => converted,
    }
}

/// Returns assignments such as `, t.updated_at = t.updated_at`, to append to a SET clause.
///
/// `columns` are those with ON UPDATE CURRENT_TIMESTAMP. Assigning each column to itself stops the
/// server from setting it to the time of our update.
fn keep_timestamps(table: &str, columns: &[String]) -> String {
    let each = columns.iter().map(|column| MariaDb.quote(column));
    each.map(|column| format!(", {table}.{column} = {table}.{column}")).collect()
}

/// Whether a type has no negative numbers.
fn is_unsigned(sql_type: &str) -> bool {
    sql_type.to_ascii_lowercase().contains("unsigned")
}

/// Returns the quoted name of one of the migration's own objects, shortened to the server's length
/// limit.
fn own_name(plan: &Plan, suffix: &str) -> String {
    MariaDb.quote(&suffixed(&format!("idgen_migrate_{}", plan.name), suffix))
}
