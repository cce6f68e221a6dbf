//! Builds the steps that enter each phase on SQLite, and the steps that roll it back. SQLite can
//! change the schema in a transaction, and has one writer at a time. To change keys and foreign
//! keys, a step recreates all tables in one transaction.
//!
//! # The two swap strategies
//! Both move the foreign keys to the new ids. They differ in the migrated table's primary key, and
//! `Plan::keeps_rowid` chooses between them:
//!
//! - Keep the rowid. This is the default if SQLite generates the old key, as an INTEGER PRIMARY
//!   KEY. The old key stays the primary key until the last phase, so `last_insert_rowid()` still
//!   returns the old id. The new id gets a UNIQUE constraint for the foreign keys to refer to.
//! - Move the primary key. If the old id was the primary key, the new id replaces it in the swap.
//!   If a row is inserted without an old id, a trigger generates one. This applies to all other
//!   keys, and with `--early-primary-key`.
//!
//! # Source
//! "Making Other Kinds Of Table Schema Changes", the twelve steps of SQLite's page on ALTER TABLE.
//!
//! Stored text: the error messages in these triggers are installed in the database, where they
//! outlive an upgrade. Apps match them to handle the errors.

use std::collections::BTreeSet;

use super::index::IndexSql;
use super::table::{self, Form};
use super::{Dialect, Sqlite, index, triggers};
use crate::engine::conditions::{Stage, and_refers};
use crate::engine::step::yields_no_row;
use crate::engine::{Lock, Side, Step, Work, lookup, mapping, missing, refit};
use crate::schema::{Catalog, Index, Made, Plan, ROOT};
use crate::target::Lanes;
use crate::{Error, Phase};

/// Creates a step that blocks all writers while it reads or writes whole tables.
fn write_blocking_step(title: impl Into<String>, sql: Vec<String>) -> Step {
    Step { lock: Lock::Writers, ..Step::exclusive(title, sql) }
}

fn index_step(table: usize, name: &str, sql: String) -> Step {
    write_blocking_step(format!("create index {name}"), vec![sql]).on([table]).doing(Work::Index)
}

fn all_tables(plan: &Plan) -> std::ops::Range<usize> {
    0..plan.tables.len()
}

/// A query that yields 1 if the object exists in the schema.
fn exists(kind: &str, name: &str) -> String {
    format!("SELECT 1 FROM sqlite_schema WHERE type = '{kind}' AND name = {}", Sqlite.literal(name))
}

/// Returns a query that yields 1 if the migration's copy of `index` exists under `name`.
///
/// The name alone is not proof, because the app may have an index of that name. So the query also
/// checks that the index uses the new id column. It first removes the index's name from the SQL,
/// because that name may contain the column's.
fn twin_exists(plan: &Plan, index: &Index, name: &str) -> String {
    let mut carriers = plan.carriers_of(index.table);
    let carrier = carriers.find(|carrier| index.columns.contains(&carrier.column.name));
    format!(
        "SELECT 1 FROM sqlite_schema WHERE type = 'index' AND name = {name} AND tbl_name = {table} \
         AND instr(replace(sql, {name}, ''), {new_column}) > 0",
        table = Sqlite.literal(&plan.tables[index.table].name),
        new_column =
            Sqlite.literal(&carrier.map(|carrier| Sqlite.quote(&carrier.new)).unwrap_or_default()),
        name = Sqlite.literal(name)
    )
}

/// A query that yields 1 if a table has this column and the condition holds for it.
pub(super) fn column_exists(plan: &Plan, table: usize, column: &str, condition: &str) -> String {
    let table = Sqlite.literal(&plan.tables[table].name);
    format!(
        "SELECT 1 FROM pragma_table_info({table}) WHERE name = {} {condition}",
        Sqlite.literal(column)
    )
}

// ---- expanded ----------------------------------------------------------------------

/// Returns the steps that add the new columns, their triggers, and the backfill's index.
pub(super) fn expand(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut steps =
        vec![Step::exclusive("create the triggers' counter", triggers::create_id_counter(plan))];
    for table in all_tables(plan) {
        let mut sql = table::add_columns(plan, table, &Sqlite.table(plan, table));
        sql.extend(triggers::triggers(plan, lanes, table, Stage::Filling)?);
        let title = format!("add columns and triggers to {}", plan.tables[table].name);

        // The step is one transaction, so if the update trigger exists, everything else does too.
        let is_done = exists("trigger", &triggers::trigger_name(plan, table, "update"));
        steps.push(Step::exclusive(title, sql).on([table]).unless(is_done));
    }
    steps.extend(create_order_index(plan));
    Ok(steps)
}

pub(super) fn create_order_index(plan: &Plan) -> Vec<Step> {
    let Some(IndexSql { name, sql }) = order_index(plan) else { return Vec::new() };
    vec![index_step(ROOT, &name, sql).unless(exists("index", &name))]
}

pub(super) fn drop_order_index(plan: &Plan) -> Vec<Step> {
    let Some(IndexSql { name, .. }) = order_index(plan) else { return Vec::new() };
    vec![write_blocking_step(format!("drop index {name}"), vec![drop_index(&name)]).on([ROOT])]
}

/// The name and the SQL of the index by which the backfill reads old rows in order.
fn order_index(plan: &Plan) -> Option<IndexSql> {
    Some(index::plain(plan, &plan.backfill_index()?))
}

fn drop_index(name: &str) -> String {
    format!("DROP INDEX IF EXISTS {}", Sqlite.quote(name))
}

pub(super) fn undo_expand(plan: &Plan) -> Vec<Step> {
    // A column can be dropped only if no trigger names it.
    let drop_triggers =
        all_tables(plan).flat_map(|table| triggers::drop_triggers(plan, table)).collect();
    let mut steps = vec![Step::exclusive("drop the triggers", drop_triggers).on(all_tables(plan))];

    for table in all_tables(plan).rev() {
        let name = Sqlite.table(plan, table);
        let columns: Vec<_> = plan.carriers_of(table).map(|carrier| carrier.new.as_str()).collect();
        let sql = columns
            .iter()
            .map(|new| format!("ALTER TABLE {name} DROP COLUMN {}", Sqlite.quote(new)));
        let title = format!("drop the new columns of {}", plan.tables[table].name);
        let step = write_blocking_step(title, sql.collect()).on([table]).doing(Work::Rewrite);

        // The step is one transaction, so it is enough to check whether the first column exists.
        steps.push(step.only_if(&column_exists(plan, table, columns.first().unwrap_or(&""), "")));
    }

    let mut sql: Vec<_> = order_index(plan).iter().map(|index| drop_index(&index.name)).collect();
    sql.extend(triggers::drop_counters(plan));
    let title = "drop the triggers' counters and the backfill's index";
    steps.push(Step::exclusive(title, sql).on([ROOT]));
    steps
}

// ---- constrained -------------------------------------------------------------------

/// Returns the steps that build the twin of each index, and then switch the triggers to
/// `Stage::Enforced`.
pub(super) fn constrain(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut steps: Vec<_> =
        plan.indexes.iter().map(|original| create_twin(plan, original)).collect();
    steps.push(switch_triggers(plan, lanes, Stage::Enforced)?);
    Ok(steps)
}

pub(super) fn create_twin(plan: &Plan, original: &Index) -> Step {
    let IndexSql { name, sql } = index::twin(plan, original);
    let done = twin_exists(plan, original, &name);
    index_step(original.table, &name, sql).unless(done)
}

fn switch_triggers(plan: &Plan, lanes: &Lanes, stage: Stage) -> Result<Step, Error> {
    let sql = all_triggers(plan, lanes, stage)?;
    Ok(Step::exclusive("replace all triggers", sql).on(all_tables(plan)))
}

fn all_triggers(plan: &Plan, lanes: &Lanes, stage: Stage) -> Result<Vec<String>, Error> {
    let each = all_tables(plan).map(|table| triggers::triggers(plan, lanes, table, stage));
    Ok(each.collect::<Result<Vec<_>, _>>()?.concat())
}

pub(super) fn undo_constrain(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut steps = vec![switch_triggers(plan, lanes, Stage::Filling)?];
    let twins = plan.indexes.iter().map(|index| drop_index(&plan.twin_name(&index.name)));
    let drop_step = Step::exclusive("drop the indexes on the new ids", twins.collect());
    steps.push(drop_step.on(all_tables(plan)));
    Ok(steps)
}

// ---- swapped, contracted -----------------------------------------------------------

/// Returns the swap, which recreates all tables with their foreign keys on the new ids.
/// `table::create` decides where the primary key goes; the module's documentation describes the two
/// strategies.
pub(super) fn swap(plan: &Plan, lanes: &Lanes) -> Result<Step, Error> {
    let mut sql =
        triggers::create_old_id_counter(plan, table::definition(plan, ROOT)?.autoincrements());
    sql.extend(recreate_all_tables(plan, Form::Both)?);
    sql.extend(all_triggers(plan, lanes, Stage::Swapped)?);
    sql.extend(compile_checks(plan, Side::Old));

    let mut title = "recreate all tables with the new id as primary key";
    if plan.keeps_rowid() {
        title = "recreate all tables with foreign keys on the new ids";
        sql.push(AUTOINCREMENT_TABLE.into());
    }
    Ok(rebuild_step(plan, title, sql)?.unless(keys_are_on(plan, Side::New)))
}

/// Creates an empty table that keeps the database's dumps restorable. It outlives the migration.
///
/// A swap that keeps the rowid declares the old key AUTOINCREMENT until the last phase. SQLite then
/// creates the table `sqlite_sequence`, which cannot be dropped. A dump then writes to that table,
/// but a restore creates it only if some table still has AUTOINCREMENT.
const AUTOINCREMENT_TABLE: &str =
    "CREATE TABLE IF NOT EXISTS idgen_migrate_autoincrement (id INTEGER PRIMARY KEY AUTOINCREMENT)";

/// Returns the step that rolls the swap back, by recreating all tables from their original
/// definitions plus the new columns.
pub(super) fn swap_back(plan: &Plan, lanes: &Lanes) -> Result<Step, Error> {
    let mut sql = Vec::new();
    if plan.keeps_rowid() {
        // The original key may lack AUTOINCREMENT, so save the counter before the table is dropped.
        sql.extend([refit::drop_rollback_guard(&Sqlite, plan), triggers::save_last_old_id(plan)]);
    }
    sql.extend(recreate_all_tables(plan, Form::Original)?);
    sql.extend(all_triggers(plan, lanes, Stage::Enforced)?);
    sql.extend(compile_checks(plan, Side::Old));

    let title = "recreate all tables with the old id as primary key";
    Ok(rebuild_step(plan, title, sql)?.unless(keys_are_on(plan, Side::Old)))
}

/// Returns the step of the last phase, which saves the pairs of ids and drops the old ones.
pub(super) fn contract(plan: &Plan) -> Result<Step, Error> {
    let mapping_table = mapping::table(plan);
    let mut sql = vec![
        format!("CREATE TABLE {mapping_table} (old_id PRIMARY KEY, new_id) WITHOUT ROWID"),
        format!("INSERT INTO {mapping_table} {}", mapping::select(plan)),
    ];
    sql.extend(lookup::point_at_mapping(plan));

    if plan.keeps_rowid() {
        sql.push(refit::drop_rollback_guard(&Sqlite, plan));
    }
    sql.extend(recreate_all_tables(plan, Form::New)?);
    sql.extend(triggers::drop_counters(plan));
    sql.extend(compile_checks(plan, Side::New));

    let title = "recreate all tables without the old ids";
    let has_old_key = column_exists(plan, ROOT, &plan.key().column.name, "");

    // The step must also fail if a trigger is missing. That query has a second column, with advice,
    // so the list of losses is padded with NULL for the UNION.
    let missing_triggers = missing::guard(plan, &triggers::expected(plan));
    let guard =
        format!("SELECT *, NULL FROM ({}) UNION ALL {missing_triggers}", losses_query(plan)?);
    Ok(Step { guard: Some(guard), ..rebuild_step(plan, title, sql)? }.only_if(&has_old_key))
}

/// Returns the step that repairs tables which the app has recreated during the migration, and which
/// may therefore have lost their new columns, twins and triggers. The step brings them back to
/// `phase` in one transaction.
///
/// `catalog` is the current schema. `fill` holds the statements that fill in the missing ids: first
/// those of the key, then those of the referring columns.
pub(super) fn restore(
    plan: &Plan,
    catalog: &Catalog,
    fill: Vec<String>,
    phase: Phase,
) -> Result<Step, Error> {
    // Drop our remaining triggers, so that `fill` does not fire them. They are recreated last.
    let mut sql =
        Vec::from_iter(all_tables(plan).flat_map(|table| triggers::drop_triggers(plan, table)));

    // Add the new columns that are missing, and fill them.
    for table in all_tables(plan) {
        let additions = table::add_columns(plan, table, &Sqlite.table(plan, table));
        for (carrier, add) in plan.carriers_of(table).zip(additions) {
            if catalog.column(&plan.tables[table], &carrier.new).is_none() {
                sql.push(add);
            }
        }
    }
    sql.extend(fill);

    let triggers = all_triggers(plan, &plan.target.lanes()?, Stage::of(phase))?;
    let title = "restore the new columns, twins and triggers";

    // After the swap, the foreign keys must be on the new ids too. That takes recreating the
    // tables, which also creates the twins.
    if phase >= Phase::Swapped {
        let step = rebuild_step(
            plan,
            title,
            [sql, recreate_all_tables(plan, Form::Both)?, triggers].concat(),
        )?;
        // The usual guard would refuse the missing new ids, which this step fills in.
        return Ok(Step { guard: Some(unknown_objects(plan)?.join(" UNION ALL ")), ..step });
    }

    // Before the swap, the tables can stay. Twins exist from `constrained` on, so create the
    // missing ones.
    if phase >= Phase::Constrained {
        for original in &plan.indexes {
            let twin = index::twin(plan, original);
            if catalog.index(&plan.tables[original.table], &twin.name).is_none() {
                sql.push(twin.sql);
            }
        }
    }
    Ok(write_blocking_step(title, [sql, triggers].concat()).on(all_tables(plan)).doing(Work::Fill))
}

/// Returns the step that gives the new columns the old names, after the last phase. Nothing else
/// needs renaming. SQLite renames the columns in indexes, triggers and views too.
pub(super) fn rename(plan: &Plan) -> Vec<Step> {
    let sql = plan.carriers.iter().map(|carrier| Sqlite.rename_statement(plan, carrier));
    let step = Step::exclusive("give the new columns the old names", sql.collect());
    vec![step.on(all_tables(plan)).unless(column_exists(plan, ROOT, &plan.key().column.name, ""))]
}

/// A query that yields 1 if the keys are on this side: `New` after the swap, and `Old` before it.
fn keys_are_on(plan: &Plan, side: Side) -> String {
    // If the old key stays the rowid, the primary key is the same before and after the swap. So
    // look for the UNIQUE constraint that the swap adds to the new key.
    if plan.keeps_rowid() {
        let swapped = format!(
            "SELECT 1 FROM sqlite_master WHERE type = 'table' AND name = {table} AND instr(sql, '{new_key}')",
            table = Sqlite.literal(&plan.root().name),
            new_key = table::NEW_KEY
        );
        return if side == Side::New { swapped } else { yields_no_row(&swapped) };
    }

    // Otherwise, check which of the two columns is in the primary key.
    if plan.primaries().any(|primary| primary.table == ROOT) {
        return column_exists(plan, ROOT, side.column(plan.key()), "AND pk > 0");
    }

    // The migrated column is not the primary key, so only the insert trigger shows the swap: from
    // then on, it sets the old id.
    let not = if side == Side::New { "" } else { "NOT " };
    format!(
        "SELECT 1 FROM sqlite_schema WHERE type = 'trigger' AND name = {trigger} AND {not}instr(sql, {sets_old_id}) > 0",
        trigger = Sqlite.literal(&triggers::trigger_name(plan, ROOT, "insert")),
        sets_old_id = Sqlite.literal(&format!("SET {} =", Sqlite.quote(&plan.key().column.name)))
    )
}

/// Builds a step that recreates tables. Foreign keys are off during the step, and are checked once
/// at its end. `legacy_alter_table` keeps SQLite from rewriting views and triggers when a table is
/// renamed.
fn rebuild_step(plan: &Plan, title: &str, sql: Vec<String>) -> Result<Step, Error> {
    let names = plan.tables.iter().map(|table| Sqlite.literal(&table.name));
    let dangling =
        names.map(|name| format!("(SELECT count(*) FROM pragma_foreign_key_check({name}))"));
    let dangling_count = format!("SELECT {}", Vec::from_iter(dangling).join(" + "));

    let step = write_blocking_step(title, sql)
        .on(all_tables(plan))
        .doing(Work::Rewrite)
        .with_session_setup(
            "PRAGMA foreign_keys = OFF; PRAGMA legacy_alter_table = ON",
            "PRAGMA legacy_alter_table = OFF; PRAGMA foreign_keys = ON",
        );

    // The step fails if `guard` yields a row before it, or if `none` is not 0 after it.
    Ok(Step { guard: Some(losses_query(plan)?), none: Some(dangling_count), ..step })
}

/// The statements that recreate every table in the given `form`, with its indexes and the app's
/// triggers.
fn recreate_all_tables(plan: &Plan, form: Form) -> Result<Vec<String>, Error> {
    let mut sql = Vec::new();
    for table in all_tables(plan) {
        sql.extend(recreate_table(plan, table, form)?);
    }

    for table in all_tables(plan) {
        sql.extend(index::indexes(plan, table, form));
    }
    if form != Form::New {
        sql.extend(order_index(plan).map(|index| index.sql));
    }
    let triggers = plan.definitions.iter().filter(|trigger| trigger.what == Made::Trigger);
    sql.extend(triggers.map(|trigger| trigger.sql.clone()));
    Ok(sql)
}

/// The statements that copy a table's rows into a new table of this `form`, which then replaces it.
fn recreate_table(plan: &Plan, table: usize, form: Form) -> Result<Vec<String>, Error> {
    let old = Sqlite.table(plan, table);
    let replacement = format!("idgen_migrate_new_{}", plan.tables[table].name);
    let quoted = Sqlite.quote(&replacement);
    let columns = table::copied_columns(plan, table, form)?.join(", ");

    let mut sql = table::create(plan, table, form, &replacement)?;
    sql.push(format!(
        "INSERT INTO {quoted} ({columns}) SELECT {columns} FROM {old} ORDER BY rowid"
    ));

    // Copy the AUTOINCREMENT counter if the replacement has one. Only a rowid can, so a column of
    // old ids loses AUTOINCREMENT when it stops being the primary key. A swap that keeps the rowid
    // always declares AUTOINCREMENT, even if the original table did not.
    let rowid_holds_ids = plan.carriers_of(table).any(|carrier| carrier.column.is_identity());
    let has_original_rowid = form == Form::Original || !rowid_holds_ids;
    let keeps_counter = has_original_rowid && table::definition(plan, table)?.autoincrements();
    if keeps_counter || table::keeps_rowid(plan, table, form) {
        sql.extend(copy_autoincrement(plan, table, &replacement));
    }

    sql.push(format!("DROP TABLE {old}"));
    sql.push(format!("ALTER TABLE {quoted} RENAME TO {old}"));
    Ok(sql)
}

/// Returns SQL that copies a table's AUTOINCREMENT counter to its replacement, the table `replacement`.
/// Without this, the new table could reuse the ids of deleted rows.
fn copy_autoincrement(plan: &Plan, table: usize, replacement: &str) -> Vec<String> {
    let name = Sqlite.literal(&plan.tables[table].name);
    let replacement = Sqlite.literal(replacement);
    let mut counters =
        vec![format!("SELECT seq FROM sqlite_sequence WHERE name IN ({name}, {replacement})")];
    if table == ROOT {
        // After the swap, our triggers may have generated old ids from a counter of their own.
        counters.push(triggers::last_old_id(plan));
    }

    // Add an entry with the greatest of these counters, and delete the new table's earlier entry.
    vec![
        format!(
            "INSERT INTO sqlite_sequence (name, seq) SELECT {replacement}, max(seq) FROM ({}) HAVING max(seq) IS NOT NULL",
            counters.join(" UNION ALL ")
        ),
        format!(
            "DELETE FROM sqlite_sequence WHERE name = {replacement} AND rowid < (SELECT max(rowid) FROM sqlite_sequence WHERE name = {replacement})"
        ),
    ]
}

/// Returns statements that make SQLite compile the views and triggers of the plan's tables. SQLite
/// only notices a broken view or trigger when it is used. Without these statements, the step would
/// succeed, and one of the app's queries would fail later. They name a column of this `side`.
fn compile_checks(plan: &Plan, side: Side) -> Vec<String> {
    let views = plan.definitions.iter().filter(|view| view.what == Made::View);
    let views: BTreeSet<_> = views.map(|view| view.name.as_str()).collect();
    let read = |view: &str| format!("SELECT * FROM {} LIMIT 0", Sqlite.quote(view));
    let mut sql: Vec<_> = views.into_iter().map(read).collect();

    for table in all_tables(plan) {
        let Some(carrier) = plan.carriers_of(table).next() else { continue };
        let name = Sqlite.table(plan, table);
        let column = Sqlite.quote(side.column(carrier));
        sql.push(format!("EXPLAIN INSERT INTO {name} ({column}) VALUES (NULL)"));
        sql.push(format!("EXPLAIN UPDATE {name} SET {column} = {column}"));
        sql.push(format!("EXPLAIN DELETE FROM {name}"));
    }
    sql
}

/// Returns queries that list the columns, indexes and triggers that the plan does not know.
fn unknown_objects(plan: &Plan) -> Result<Vec<String>, Error> {
    all_tables(plan).map(|table| unknown_objects_of(plan, table)).collect()
}

fn unknown_objects_of(plan: &Plan, table: usize) -> Result<String, Error> {
    let definition = table::definition(plan, table)?;
    let mut columns: Vec<_> = definition.columns().map(|column| column.name.clone()).collect();
    columns.extend(plan.carriers_of(table).map(|carrier| carrier.new.clone()));

    // The migration's own triggers and indexes are known by their names.
    let events = triggers::events(table).iter();
    let mut ours: Vec<_> = events.map(|event| triggers::trigger_name(plan, table, event)).collect();
    for index in plan.indexes.iter().filter(|index| index.table == table) {
        ours.extend([plan.twin_name(&index.name), plan.kept_name(&index.name)]);
    }
    ours.extend(order_index(plan).map(|index| index.name));

    // The app's triggers and indexes must match the plan in both name and SQL. The empty pair is
    // added because VALUES needs at least one row.
    let mut planned = Vec::new();
    for object in &plan.definitions {
        if object.table == table && matches!(object.what, Made::Index | Made::Trigger) {
            planned.push(format!(
                "({}, {})",
                Sqlite.literal(&object.name),
                Sqlite.literal(&object.sql)
            ));
        }
    }
    planned.push("('', '')".into());

    let literals =
        |names: &[String]| Vec::from_iter(names.iter().map(|name| Sqlite.literal(name))).join(", ");
    Ok(format!(
        "SELECT 'column ' || name || ' of ' || {name} || ', which is not in the plan,' \
         FROM pragma_table_xinfo({name}) WHERE name NOT IN ({columns}) \
         UNION ALL SELECT type || ' ' || name || ', which is not in the plan,' FROM sqlite_schema \
         WHERE tbl_name = {name} COLLATE NOCASE AND sql IS NOT NULL AND type IN ('index', 'trigger') AND name NOT IN ({ours}) \
         AND (name, sql) NOT IN (VALUES {planned})",
        name = Sqlite.literal(&plan.tables[table].name),
        columns = literals(&columns),
        ours = literals(&ours),
        planned = planned.join(", ")
    ))
}

/// Returns SQL that lists what would be lost by recreating the tables: unknown objects, and references
/// that have no new id.
fn losses_query(plan: &Plan) -> Result<String, Error> {
    let mut each = unknown_objects(plan)?;
    each.extend(plan.carriers.iter().map(|carrier| {
        let old = Sqlite.quote(&carrier.column.name);
        let new = Sqlite.quote(&carrier.new);
        let name = &plan.tables[carrier.table].name;
        let table = Sqlite.table(plan, carrier.table);
        let what = Sqlite.literal(&format!(" of {name} without {}", carrier.new));
        let refers = and_refers(plan, carrier, &|column| Sqlite.quote(column));
        format!(
            "SELECT count(*) || CASE count(*) WHEN 1 THEN ' row' ELSE ' rows' END || {what} \
             FROM {table} WHERE {old} IS NOT NULL AND {new} IS NULL{refers} \
             HAVING count(*) > 0"
        )
    }));
    Ok(each.join(" UNION ALL "))
}
