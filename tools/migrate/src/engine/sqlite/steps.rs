//! Builds the steps that enter each phase on SQLite, and the steps that roll it back. SQLite can
//! change the schema in a transaction, and has one writer at a time. To change keys and foreign
//! keys, a step recreates all tables in one transaction.
//!
//! # Source
//! "Making Other Kinds Of Table Schema Changes", the twelve steps of SQLite's page on ALTER TABLE.

use std::collections::BTreeSet;

use super::table::{self, Form};
use super::{Dialect, Sqlite, index, triggers};
use crate::engine::conditions::{Stage, and_refers};
use crate::engine::step::none_of;
use crate::engine::{Lock, Step, Work, lookup, mapping, missing};
use crate::schema::{Catalog, Index, Made, Plan};
use crate::target::Lanes;
use crate::{Error, Phase};

fn writers_wait(title: impl Into<String>, sql: Vec<String>) -> Step {
    Step { lock: Lock::Writers, ..Step::exclusive(title, sql) }
}

fn index_step(table: usize, name: &str, sql: String) -> Step {
    writers_wait(format!("create index {name}"), vec![sql]).on([table]).doing(Work::Index)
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
/// checks that the index uses the new id column.
fn is_twin(plan: &Plan, index: &Index, name: &str) -> String {
    let mut carriers = plan.carriers_of(index.table);
    let carrier = carriers.find(|carrier| index.columns.contains(&carrier.column.name));
    format!(
        "SELECT 1 FROM sqlite_schema WHERE type = 'index' AND name = {name} AND tbl_name = {} \
         AND instr(replace(sql, {name}, ''), {}) > 0",
        Sqlite.literal(&plan.tables[index.table].name),
        Sqlite.literal(&carrier.map(|carrier| Sqlite.quote(&carrier.new)).unwrap_or_default()),
        name = Sqlite.literal(name)
    )
}

/// A query that yields 1 if a table has this column and the condition holds for it.
pub(super) fn column_is(plan: &Plan, table: usize, column: &str, condition: &str) -> String {
    let table = Sqlite.literal(&plan.tables[table].name);
    format!(
        "SELECT 1 FROM pragma_table_info({table}) WHERE name = {} {condition}",
        Sqlite.literal(column)
    )
}

// ---- expanded ----------------------------------------------------------------------

pub(super) fn expand(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut steps = vec![Step::exclusive("create the triggers' counter", triggers::counter(plan))];
    for table in all_tables(plan) {
        let mut sql = table::add_columns(plan, table, &Sqlite.table(plan, table));
        sql.extend(triggers::triggers(plan, lanes, table, Stage::Filling)?);
        let title = format!("add columns and triggers to {}", plan.tables[table].name);
        let made = exists("trigger", &triggers::trigger_name(plan, table, "update"));
        steps.push(Step::exclusive(title, sql).on([table]).unless(made));
    }
    steps.extend(create_order_index(plan));
    Ok(steps)
}

pub(super) fn create_order_index(plan: &Plan) -> Vec<Step> {
    let made =
        |(name, sql): (String, String)| index_step(0, &name, sql).unless(exists("index", &name));
    order_index(plan).into_iter().map(made).collect()
}

pub(super) fn drop_order_index(plan: &Plan) -> Vec<Step> {
    let drop_step = |(name, _): (String, String)| {
        writers_wait(format!("drop index {name}"), vec![drop_index(&name)]).on([0])
    };
    order_index(plan).into_iter().map(drop_step).collect()
}

/// The name and the SQL of the index by which the backfill reads old rows in order.
fn order_index(plan: &Plan) -> Option<(String, String)> {
    Some(index::plain(plan, &plan.backfill_index()?))
}

fn drop_index(name: &str) -> String {
    format!("DROP INDEX IF EXISTS {}", Sqlite.quote(name))
}

pub(super) fn undo_expand(plan: &Plan) -> Vec<Step> {
    // A column can be dropped only if no trigger names it.
    let off = all_tables(plan).flat_map(|table| triggers::drop_triggers(plan, table)).collect();
    let mut steps = vec![Step::exclusive("drop the triggers", off).on(all_tables(plan))];
    for table in all_tables(plan).rev() {
        let name = Sqlite.table(plan, table);
        let mut columns = plan.carriers_of(table).map(|carrier| carrier.new.as_str()).peekable();
        let exists = column_is(plan, table, columns.peek().unwrap_or(&""), "");
        let sql =
            columns.map(|new| format!("ALTER TABLE {name} DROP COLUMN {}", Sqlite.quote(new)));
        let title = format!("drop the new columns of {}", plan.tables[table].name);
        steps.push(
            writers_wait(title, sql.collect()).on([table]).doing(Work::Rewrite).only_if(&exists),
        );
    }
    let mut sql: Vec<_> = order_index(plan).iter().map(|(name, _)| drop_index(name)).collect();
    sql.extend(triggers::drop_counters(plan));
    steps
        .push(Step::exclusive("drop the triggers' counters and the backfill's index", sql).on([0]));
    steps
}

// ---- constrained -------------------------------------------------------------------

pub(super) fn constrain(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut steps = Vec::new();
    for original in &plan.indexes {
        let (name, sql) = index::twin(plan, original);
        let done = is_twin(plan, original, &name);
        steps.push(index_step(original.table, &name, sql).unless(done));
    }
    steps.push(switch_triggers(plan, lanes, Stage::Enforced)?);
    Ok(steps)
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

pub(super) fn swap(plan: &Plan, lanes: &Lanes) -> Result<Step, Error> {
    let mut sql = triggers::old_ids(plan, table::definition(plan, 0)?.autoincrements());
    sql.extend(rebuilt(plan, Form::Both)?);
    sql.extend(all_triggers(plan, lanes, Stage::Swapped)?);
    sql.extend(compile_checks(plan, true));
    let mut title = "recreate all tables with the new id as primary key";
    if plan.keeps_rowid() {
        title = "recreate all tables with foreign keys on the new ids";
        sql.extend([drop_rollback_guard(plan), rollback_guard(plan)]);
    }
    Ok(rebuild_step(plan, title, sql)?.unless(is_swapped(plan, true)))
}

/// Returns a trigger that keeps a rollback from ending while the tables are still swapped.
///
/// An earlier release takes a rowid key for a sign that there is nothing to undo. Its check `schema`
/// does not stop it after an interrupted step, or if the operator accepts that check.
fn rollback_guard(plan: &Plan) -> String {
    format!(
        "CREATE TRIGGER {} BEFORE UPDATE ON {} \
         WHEN NEW.name = {} AND NEW.phase = '{}' AND NEW.under_way IS NULL AND EXISTS ({}) \
         BEGIN SELECT RAISE(ABORT, 'this rollback needs idgen 0.1.5 or later'); END",
        rollback_guard_name(plan),
        Sqlite.own_name("state"),
        Sqlite.literal(&plan.name),
        Phase::ReadingNew,
        is_swapped(plan, true)
    )
}

fn drop_rollback_guard(plan: &Plan) -> String {
    format!("DROP TRIGGER IF EXISTS {}", rollback_guard_name(plan))
}

fn rollback_guard_name(plan: &Plan) -> String {
    Sqlite.own_name(&format!("{}_rollback", plan.name))
}

pub(super) fn swap_back(plan: &Plan, lanes: &Lanes) -> Result<Step, Error> {
    let mut sql = Vec::new();
    if plan.keeps_rowid() {
        sql.extend([drop_rollback_guard(plan), triggers::save_last_old_id(plan)]);
    }
    sql.extend(rebuilt(plan, Form::Original)?);
    sql.extend(all_triggers(plan, lanes, Stage::Enforced)?);
    sql.extend(compile_checks(plan, true));
    let title = "recreate all tables with the old id as primary key";
    Ok(rebuild_step(plan, title, sql)?.unless(is_swapped(plan, false)))
}

pub(super) fn contract(plan: &Plan) -> Result<Step, Error> {
    let kept = mapping::table(plan);
    let mut sql = vec![
        format!("CREATE TABLE {kept} (old_id PRIMARY KEY, new_id) WITHOUT ROWID"),
        format!("INSERT INTO {kept} {}", mapping::select(plan)),
    ];
    sql.extend(lookup::of_mapping(plan));
    sql.extend(plan.keeps_rowid().then(|| drop_rollback_guard(plan)));
    sql.extend(rebuilt(plan, Form::New)?);
    sql.extend(triggers::drop_counters(plan));
    sql.extend(compile_checks(plan, false));
    let title = "recreate all tables without the old ids";
    let old = column_is(plan, 0, &plan.key().column.name, "");
    let lacking = missing::guard(plan, &triggers::expected(plan));
    let guard = format!("SELECT *, NULL FROM ({}) UNION ALL {lacking}", losses_query(plan)?);
    Ok(Step { guard: Some(guard), ..rebuild_step(plan, title, sql)? }.only_if(&old))
}

/// Returns the step that brings tables back to `phase`, after the app has created them anew. `fill`
/// copies the new ids from the key.
pub(super) fn restore(
    plan: &Plan,
    catalog: &Catalog,
    fill: Vec<String>,
    phase: Phase,
) -> Result<Step, Error> {
    let mut sql = Vec::from_iter(all_tables(plan).flat_map(|it| triggers::drop_triggers(plan, it)));
    for table in all_tables(plan) {
        let each = plan.carriers_of(table).zip(table::add_columns(
            plan,
            table,
            &Sqlite.table(plan, table),
        ));
        let missing = each.filter(|(it, _)| catalog.column(&plan.tables[table], &it.new).is_none());
        sql.extend(missing.map(|(_, add)| add));
    }
    sql.extend(fill);
    let triggers = all_triggers(plan, &plan.target.lanes()?, Stage::of(phase))?;
    let title = "restore the new columns, twins and triggers";
    if phase >= Phase::Swapped {
        let step = rebuild_step(plan, title, [sql, rebuilt(plan, Form::Both)?, triggers].concat())?;
        return Ok(Step { guard: Some(unknown_objects(plan)?.join(" UNION ALL ")), ..step });
    }
    for original in plan.indexes.iter().filter(|_| phase >= Phase::Constrained) {
        let (name, create) = index::twin(plan, original);
        sql.extend(catalog.index(&plan.tables[original.table], &name).is_none().then_some(create));
    }
    Ok(writers_wait(title, [sql, triggers].concat()).on(all_tables(plan)).doing(Work::Fill))
}

/// Only the columns are left to rename. SQLite renames them in indexes, triggers and views too.
pub(super) fn rename(plan: &Plan) -> Vec<Step> {
    let sql = plan.carriers.iter().map(|carrier| Sqlite.rename_statement(plan, carrier));
    let step = Step::exclusive("give the new columns the old names", sql.collect());
    vec![step.on(all_tables(plan)).unless(column_is(plan, 0, &plan.key().column.name, ""))]
}

/// A query that yields 1 if the tables are swapped. If `new` is false, it tests the opposite.
fn is_swapped(plan: &Plan, new: bool) -> String {
    if plan.keeps_rowid() {
        let swapped = format!(
            "SELECT 1 FROM sqlite_master WHERE type = 'table' AND name = {} AND instr(sql, '{}')",
            Sqlite.literal(&plan.root().name),
            table::NEW_KEY
        );
        return if new { swapped } else { none_of(&swapped) };
    }

    let unique = plan.indexes.iter().any(|index| index.primary && index.table == 0);
    let key = plan.key();
    let (column, condition) = match (unique, new) {
        (true, true) => (&key.new, "AND pk > 0"),
        (true, false) => (&key.column.name, "AND pk > 0"),
        // The migrated column is not the primary key, so only the triggers' SQL shows whether the
        // swap has happened.
        (false, _) => return triggers_show_swap(plan, new),
    };
    column_is(plan, 0, column, condition)
}

fn triggers_show_swap(plan: &Plan, swapped: bool) -> String {
    let not = if swapped { "" } else { "NOT " };
    format!(
        "SELECT 1 FROM sqlite_schema WHERE type = 'trigger' AND name = {} AND {not}instr(sql, {}) > 0",
        Sqlite.literal(&triggers::trigger_name(plan, 0, "insert")),
        Sqlite.literal(&format!("SET {} =", Sqlite.quote(&plan.key().column.name)))
    )
}

/// Builds a step that recreates tables. Foreign keys are off during the step, and are checked once
/// at its end. `legacy_alter_table` keeps SQLite from rewriting views and triggers when a table is
/// renamed.
fn rebuild_step(plan: &Plan, title: &str, sql: Vec<String>) -> Result<Step, Error> {
    let names = plan.tables.iter().map(|table| Sqlite.literal(&table.name));
    let dangling =
        names.map(|name| format!("(SELECT count(*) FROM pragma_foreign_key_check({name}))"));
    let none = format!("SELECT {}", Vec::from_iter(dangling).join(" + "));
    let step =
        writers_wait(title, sql).on(all_tables(plan)).doing(Work::Rewrite).with_session_setup(
            "PRAGMA foreign_keys = OFF; PRAGMA legacy_alter_table = ON",
            "PRAGMA legacy_alter_table = OFF; PRAGMA foreign_keys = ON",
        );
    Ok(Step { guard: Some(losses_query(plan)?), none: Some(none), ..step })
}

/// The statements that recreate every table in the given `form`, with its indexes and the app's
/// triggers.
fn rebuilt(plan: &Plan, form: Form) -> Result<Vec<String>, Error> {
    let mut sql = Vec::new();
    for table in all_tables(plan) {
        let name = &plan.tables[table].name;
        let (old, made) = (Sqlite.table(plan, table), format!("idgen_migrate_new_{name}"));
        let columns = table::copied_columns(plan, table, form)?.join(", ");
        let quoted = Sqlite.quote(&made);
        sql.extend(table::create(plan, table, form, &made)?);
        sql.push(format!(
            "INSERT INTO {quoted} ({columns}) SELECT {columns} FROM {old} ORDER BY rowid"
        ));
        let keeps_counting = form == Form::Original
            || !plan.carriers_of(table).any(|carrier| carrier.column.is_identity());
        let keeps_counter = keeps_counting && table::definition(plan, table)?.autoincrements();
        if keeps_counter || table::keeps_rowid(plan, table, form) {
            sql.extend(copy_autoincrement(plan, table, &made));
        }
        sql.push(format!("DROP TABLE {old}"));
        sql.push(format!("ALTER TABLE {quoted} RENAME TO {old}"));
    }
    for table in all_tables(plan) {
        sql.extend(index::indexes(plan, table, form).into_iter().map(|(_, sql)| sql));
    }
    if form != Form::New {
        sql.extend(order_index(plan).map(|(_, sql)| sql));
    }
    let triggers = plan.definitions.iter().filter(|trigger| trigger.what == Made::Trigger);
    sql.extend(triggers.map(|trigger| trigger.sql.clone()));
    Ok(sql)
}

/// Returns SQL that copies a table's AUTOINCREMENT counter to its replacement, the table `made`.
/// Without this, the new table could reuse the ids of deleted rows.
fn copy_autoincrement(plan: &Plan, table: usize, made: &str) -> Vec<String> {
    let (name, made) = (Sqlite.literal(&plan.tables[table].name), Sqlite.literal(made));
    let mut ever = vec![format!("SELECT seq FROM sqlite_sequence WHERE name IN ({name}, {made})")];
    if table == 0 {
        ever.push(triggers::last_old_id(plan));
    }
    vec![
        format!(
            "INSERT INTO sqlite_sequence (name, seq) SELECT {made}, max(seq) FROM ({}) HAVING max(seq) IS NOT NULL",
            ever.join(" UNION ALL ")
        ),
        format!(
            "DELETE FROM sqlite_sequence WHERE name = {made} AND rowid < (SELECT max(rowid) FROM sqlite_sequence WHERE name = {made})"
        ),
    ]
}

/// Returns statements that make SQLite compile the views and triggers of the plan's tables. SQLite
/// only notices a broken view or trigger when it is used. Without these statements, the step would
/// succeed, and one of the app's queries would fail later.
fn compile_checks(plan: &Plan, both: bool) -> Vec<String> {
    let views = plan.definitions.iter().filter(|view| view.what == Made::View);
    let views: BTreeSet<_> = views.map(|view| view.name.as_str()).collect();
    let read = |view: &str| format!("SELECT * FROM {} LIMIT 0", Sqlite.quote(view));
    let mut sql: Vec<_> = views.into_iter().map(read).collect();
    for table in all_tables(plan) {
        let (name, carrier) = (Sqlite.table(plan, table), plan.carriers_of(table).next());
        let Some(carrier) = carrier else { continue };
        let column = Sqlite.quote(if both { &carrier.column.name } else { &carrier.new });
        sql.push(format!("EXPLAIN INSERT INTO {name} ({column}) VALUES (NULL)"));
        sql.push(format!("EXPLAIN UPDATE {name} SET {column} = {column}"));
        sql.push(format!("EXPLAIN DELETE FROM {name}"));
    }
    sql
}

/// Returns queries that list the columns, indexes and triggers that the plan does not know.
fn unknown_objects(plan: &Plan) -> Result<Vec<String>, Error> {
    let each = all_tables(plan).map(|table| {
        let name = Sqlite.literal(&plan.tables[table].name);
        let new = plan.carriers_of(table).map(|carrier| carrier.new.clone());
        let definition = table::definition(plan, table)?;
        let columns = definition.columns().map(|column| column.name.clone()).chain(new);
        let made = plan.definitions.iter().filter(|definition| definition.table == table);
        let made = made.filter(|definition| matches!(definition.what, Made::Index | Made::Trigger));
        let made = made.map(|definition| format!("({}, {})", Sqlite.literal(&definition.name), Sqlite.literal(&definition.sql)));
        let twins = plan.indexes.iter().filter(|index| index.table == table);
        let twins = twins.flat_map(|i| [plan.twin_name(&i.name), plan.kept_name(&i.name)]);
        let ours = ["insert", "update"].map(|event| triggers::trigger_name(plan, table, event));
        let ours = ours.into_iter().chain(twins).chain(order_index(plan).map(|(name, _)| name));
        let list = |names: &mut dyn Iterator<Item = String>| names.collect::<Vec<_>>().join(", ");
        Ok(format!(
            "SELECT 'column ' || name || ' of ' || {name} || ', which is not in the plan,' \
             FROM pragma_table_xinfo({name}) WHERE name NOT IN ({}) \
             UNION ALL SELECT type || ' ' || name || ', which is not in the plan,' FROM sqlite_schema \
             WHERE tbl_name = {name} COLLATE NOCASE AND sql IS NOT NULL AND type IN ('index', 'trigger') AND name NOT IN ({}) \
             AND (name, sql) NOT IN (VALUES {})",
            list(&mut columns.map(|name| Sqlite.literal(&name))),
            list(&mut ours.map(|name| Sqlite.literal(&name))),
            list(&mut made.chain(["('', '')".into()]))
        ))
    });
    each.collect()
}

/// Returns SQL that lists what would be lost by recreating the tables: unknown objects, and references
/// that have no new id.
fn losses_query(plan: &Plan) -> Result<String, Error> {
    let mut each = unknown_objects(plan)?;
    each.extend(plan.carriers.iter().map(|carrier| {
        let (old, new) = (Sqlite.quote(&carrier.column.name), Sqlite.quote(&carrier.new));
        let (name, table) = (&plan.tables[carrier.table].name, Sqlite.table(plan, carrier.table));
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
