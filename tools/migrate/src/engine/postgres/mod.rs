//! The SQL and the migration steps for PostgreSQL.

mod adopting;
mod app_triggers;
mod app_views;
mod breakages;
mod catalog;
mod checks;
mod clearing;
mod comparisons;
mod constraints;
mod contract;
mod counters;
mod dependents;
mod digest;
mod domains;
mod expected;
mod fired;
mod firing_order;
mod generated;
mod indexes;
mod key_default;
mod late;
mod locks;
mod logical;
mod mapping;
mod meaning;
mod names;
mod new_ids;
mod next;
mod nodes;
mod numbers;
mod old_ids;
mod owners;
mod partition_indexes;
mod partitions;
mod policies;
mod recreated;
mod references;
mod rehearsing;
mod rekey;
mod repairs;
mod rights;
mod routines;
mod server;
mod settle;
mod spelling;
mod stale_ids;
mod steps;
mod stored_rows;
mod template;
mod text_repair;
mod time_zone;
mod trial;
mod triggers;
mod view_schema;
mod widening;
mod wrapping;

use super::dialect::{Dialect, Facts, Link, OldTransactions, millis_of_number};
use super::method::Method;
use super::row_locations::RowLocations;
use super::step::Step;
use super::tokens::Syntax;
use super::viewing::Viewing;
use crate::schema::{Column, Kind, Plan, ROOT, Reference};
use crate::target::Lanes;

/// PostgreSQL's SQL.
pub(super) struct Postgres;

/// The schema in which this crate creates its own tables, functions and sequences.
const SCHEMA: &str = "idgen_migrate";

static FACTS: Facts = Facts {
    syntax: Syntax::POSTGRES,
    rehearsing: rehearsing::QUERIES,
    begin: "BEGIN ISOLATION LEVEL READ COMMITTED",
    now: "floor(extract(epoch FROM clock_timestamp()) * 1000)::bigint",
    uuid_type: ("uuid", Kind::Uuid),
    integer_type: "bigint",
    // With IF NOT EXISTS alone, the server requires the privilege to create a schema even if it
    // exists.
    prepare: Some(
        "DO $$ BEGIN IF to_regnamespace('idgen_migrate') IS NULL THEN \
         CREATE SCHEMA IF NOT EXISTS idgen_migrate; END IF; END $$",
    ),
    replace_view: Some("CREATE OR REPLACE VIEW"),
    long_text: "TEXT",
    table_options: "",
    table_upgrades: None,
    expanding: "each write calls a trigger from now on",
    hides_new_columns: false,
    inserts_need_names: false,
    integer_keys_count: false,
    row_locator: None,
    json_lists: Some(["json_agg", "json_build_array"]),
    compares_rows: true,
    writes_alone: false,
    queues: false,
    null_generates_key: false,
    casts_check_range: true,
    ddl_in_transactions: true,
    indexes_are_named_by_table: false,
    references_are_named_by_table: true,
    renames_in_programs: false,
    triggers_need_columns: true,
    drops_indexes_with_columns: true,
    references_need_indexes: false,
    allow_broken_triggers: None,
    swap_drops_index: true,
    constraints: "new ids: unique, NOT NULL, foreign keys",
    old_transactions: Some(OldTransactions {
        mark: "SELECT json_build_object('next', pg_current_xact_id(), 'open', \
            (SELECT json_agg(virtualtransaction) FROM pg_locks WHERE locktype = 'virtualxid' AND granted))::text",
        // Our role may lack the privilege to see another session's details, such as the age of its
        // transaction. That session's `backend_type` is then NULL, and we fall back on `pg_locks`.
        // The query `mark` above has listed the transactions that were open. Check whether the
        // session is still in one of those transactions.
        older: "SELECT DISTINCT 'pid ' || a.pid || ', in a transaction since ' || coalesce(a.xact_start::text, 'unknown') \
            FROM (SELECT ?::json AS at) AS mark, pg_stat_activity AS a \
            WHERE a.pid <> pg_backend_pid() AND a.datname = current_database() AND CASE a.backend_type \
            WHEN 'client backend' THEN greatest(age(a.backend_xmin), age(a.backend_xid)) > age((at ->> 'next')::xid8::xid) \
            ELSE a.backend_type IS NULL AND EXISTS (SELECT FROM pg_locks AS l WHERE l.pid = a.pid \
            AND l.virtualtransaction IN (SELECT json_array_elements_text(at -> 'open'))) END",
    }),
};

impl Dialect for Postgres {
    /// Parsed text: the name of such a function, and the arithmetic in its source, as
    /// `idgen sql` writes them (`idgen/src/sql/postgres.rs`).
    fn id_functions(&self, lanes: &Lanes, [first, second]: [u64; 2]) -> Option<String> {
        let base = lanes.timebase();
        Some(format!(
            "SELECT proname::text FROM pg_proc WHERE proname ~ '^idgen_[a-z0-9_]+_({first}|{second})$' \
             AND strpos(prosrc, '- ({epoch_micros})) / {tick_micros};') > 0 \
             AND prosrc ~ '[(]claimed / {per_tick}[)] [*] {tick_weight}[ ;]' ORDER BY 1",
            epoch_micros = base.epoch().as_nanos() / 1_000,
            tick_micros = base.tick_nanos() / 1_000,
            per_tick = lanes.per_tick(),
            tick_weight = lanes.tick_weight().ok()?
        ))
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

    fn viewing(&self) -> Option<&'static dyn Viewing> {
        Some(&Postgres)
    }

    fn quote(&self, name: &str) -> String {
        format!("\"{}\"", name.replace('"', "\"\""))
    }

    /// Uses the form `E'…'` if the text contains backslashes.
    ///
    /// This form means the same with any value of `standard_conforming_strings`. We cannot rely on
    /// that setting, because our trigger functions are parsed in the app's session, where it may be
    /// off.
    fn literal(&self, text: &str) -> String {
        let escapes = if text.contains('\\') { "E" } else { "" };
        format!("{escapes}'{}'", text.replace('\\', "\\\\").replace('\'', "''"))
    }

    fn matches_fully(&self, reference: &Reference) -> bool {
        reference.clauses.contains("MATCH FULL")
    }

    fn takes_no_bigint(&self, function: &str, arguments: usize) -> bool {
        const INTEGER_FUNCTIONS: &str = "chr hashint4 left lpad make_date make_interval repeat right rpad \
            split_part substr substring";
        // An advisory lock takes one `bigint`, or two `integer`s.
        let is_lock = function.starts_with("pg_") && function.contains("_advisory_");
        INTEGER_FUNCTIONS.split(' ').any(|name| name == function) || (is_lock && arguments == 2)
    }

    fn own_name(&self, name: &str) -> String {
        format!("{SCHEMA}.{}", self.quote(name))
    }

    fn read(&self, expression: &str, kind: Kind) -> String {
        match kind {
            Kind::Integer => format!("{expression}::bigint"),
            _ => format!("{expression}::text"),
        }
    }

    fn write(&self, parameter: &str, column: &Column) -> String {
        // The parameter is always sent as text, so cast it to `text` first, and then to the
        // column's type. If that type is a domain (a type with constraints), use its underlying
        // type instead. The parameter may be just the boundary of a chunk, and a boundary need not
        // satisfy the domain's constraints.
        format!("{parameter}::text::{}", column.stored_type())
    }

    fn without_domain(&self, expression: &str, column: &Column) -> String {
        format!("{expression}::{}", column.stored_type())
    }

    fn normalized(&self, printed: &str) -> String {
        spelling::normalized(printed)
    }

    /// A view on the id columns would keep them from being dropped, but the server records no
    /// dependency for the text of a function. The planner inlines that text, so a lookup still uses
    /// the index.
    fn pairs_function(&self, plan: &Plan, name: &str, query: &str) -> Option<String> {
        Some(format!(
            "CREATE OR REPLACE FUNCTION {name}() RETURNS TABLE (old_id {old_type}, new_id {new_type}) LANGUAGE sql STABLE AS {body}",
            old_type = plan.key().column.stored_type(),
            new_type = self.new_column(&plan.target, "").sql_type,
            body = names::dollar_quoted(query)
        ))
    }

    fn stores_instants(&self, column: &Column) -> bool {
        column.stored_type().ends_with("with time zone")
    }

    fn in_utc(&self, expression: &str, zone: &str) -> Option<String> {
        Some(format!("({expression}::timestamp AT TIME ZONE {})", self.literal(zone)))
    }

    fn millis(&self, expression: &str, column: &Column) -> String {
        match column.kind {
            // Infinite times count as the first or the last instant of the type.
            Kind::Time => format!(
                "CASE {expression} WHEN 'infinity' THEN {LATEST_MILLIS} WHEN '-infinity' THEN {EARLIEST_MILLIS} \
                 ELSE floor(extract(epoch FROM {expression}) * 1000)::bigint END",
            ),
            _ => millis_of_number(&format!("{expression}::bigint")),
        }
    }

    fn row_locations(&self) -> Option<&'static dyn RowLocations> {
        Some(&Postgres)
    }

    fn assign(&self, plan: &Plan, new: &Column) -> String {
        let to = self.table(plan, ROOT);
        let old = &plan.key().column;
        let old_name = self.quote(&old.name);
        let new_name = self.quote(&new.name);
        format!(
            "UPDATE {to} AS t SET {new_name} = v.n FROM (SELECT {old_id} AS o, {new_id} AS n \
             FROM jsonb_array_elements(?::text::jsonb) AS e) AS v \
             WHERE t.{old_name} = v.o AND t.{new_name} IS NULL",
            old_id = self.write("(e ->> 0)", old),
            new_id = self.write("(e ->> 1)", new),
        )
    }

    /// Selects the rows by `ctid`, their physical location. A concurrent update can move a row, so
    /// that this statement misses it. The row then stays unfilled, and the next attempt finds it.
    fn sweep(&self, _: &Plan, link: &Link<'_>, rows: i64) -> String {
        self.follow(link, &format!("c.ctid = ANY (ARRAY ({}))", link.fillable_rows("ctid", rows)))
    }

    fn trigger_tick(&self, plan: &Plan, lanes: &Lanes) -> String {
        let sequence = self.literal(&names::positions(plan));
        format!("SELECT pg_sequence_last_value({sequence}::regclass) / {}", lanes.per_tick())
    }

    fn wait_for_locks(&self, millis: u64) -> String {
        format!("SET lock_timeout = {millis}")
    }

    /// Lists the sessions that hold a lock on a relation whose name occurs in `statements`.
    fn lock_holders(&self, statements: &str) -> Option<String> {
        Some(format!(
            "SELECT 'pid ' || a.pid || ' (' || coalesce(a.state, 'unknown') || ' since ' || a.xact_start || ')' \
             FROM pg_stat_activity a WHERE a.pid <> pg_backend_pid() AND a.xact_start IS NOT NULL \
             AND EXISTS (SELECT FROM pg_locks l JOIN pg_class c ON c.oid = l.relation \
             WHERE l.pid = a.pid AND l.granted AND l.database = (SELECT oid FROM pg_database WHERE datname = current_database()) \
             AND strpos({}, c.relname) > 0) ORDER BY a.xact_start, a.pid LIMIT 5",
            self.literal(statements)
        ))
    }

    fn generates_keys(&self, _plan: &Plan) -> bool {
        true
    }

    fn grants_for_dump(&self, plan: &Plan) -> Option<String> {
        Some(owners::grants_for_dump(plan))
    }

    fn other_ledger_readers(&self, plan: &Plan) -> Option<String> {
        Some(owners::other_ledger_readers(plan))
    }

    fn other_owners(&self, plan: &Plan) -> Option<String> {
        Some(owners::of_functions(plan))
    }

    fn rename(&self, plan: &Plan) -> Vec<Step> {
        steps::rename(plan)
    }
}

impl RowLocations for Postgres {
    fn column(&self) -> Column {
        Column::new("ctid", "tid", Kind::Other)
    }

    /// Splits the table into ranges of disk pages, which hold about `chunk_rows` rows on average.
    /// Counting off exactly `chunk_rows` rows would be slow, because finding the end of each chunk
    /// would read all remaining rows. In a partitioned table, a chunk has the same range of each
    /// partition.
    fn chunk_ends(&self, table: &str, chunk_rows: i64) -> String {
        format!(
            "SELECT format('(%s,0)', page) FROM (SELECT (SELECT count(*) FROM {table}) AS rows, \
             (SELECT max(pg_relation_size(part)) FROM {} AS tree (part)) / current_setting('block_size')::bigint AS pages) AS of, \
             LATERAL (SELECT greatest(1, {chunk_rows} * pages / greatest(1, rows)) AS each) AS chunk, \
             generate_series(each, pages - 1, each) AS page",
            partitions::tree(table)
        )
    }
}

/// The earliest and the latest time that a `timestamp` can hold, in Unix milliseconds. See section
/// 8.5 of PostgreSQL's documentation.
const EARLIEST_MILLIS: i64 = -210_866_803_200_000;
const LATEST_MILLIS: i64 = 9_224_318_015_999_999;
