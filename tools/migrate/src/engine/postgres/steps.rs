//! Builds the steps that take a PostgreSQL migration into each phase, and the steps that undo them.

use super::constraints::{
    allow_null, constraint_exists, rename_not_null, restore_comments, save_comments, set_not_null,
};
use super::firing_order::{fire_twin_in_usual_order, fire_twin_last};
use super::indexes::{
    analyze, copy_index_settings, create_index, drop_if, drop_index, index_exists,
};
use super::locks::{lock_all, lock_both};
use super::references::{add_reference, drop_reference, validation_steps};
use super::{
    Dialect, Postgres, digest, firing_order, logical, names, partition_indexes, rekey, rights,
    routines, settle, triggers, wrapping,
};
use crate::Error;
use crate::engine::conditions::Stage;
use crate::engine::{Side, Step};
use crate::schema::{Carrier, Index, Plan, ROOT};
use crate::target::Lanes;

// ---- expanded ----------------------------------------------------------------------

pub(super) fn expand(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let functions = triggers::functions(plan, lanes, Stage::Filling)?;
    let mut steps = vec![Step::unlocked("create the trigger functions", functions)];
    for table in 0..plan.tables.len() {
        steps.push(add_columns(plan, table, triggers::triggers(plan, table, Stage::Filling)));
    }
    steps.extend(create_order_index(plan));
    Ok(steps)
}

/// Returns the step that adds the new columns to a table, and then runs `triggers`.
pub(super) fn add_columns(plan: &Plan, table: usize, triggers: Vec<String>) -> Step {
    let sql_type = Postgres.new_column(&plan.target, "").sql_type;
    let add = |carrier: &Carrier| {
        format!("ADD COLUMN IF NOT EXISTS {} {sql_type}", Postgres.quote(&carrier.new))
    };
    let mut sql = vec![alter_each(plan, table, add)];

    sql.extend(plan.carriers_of(table).map(|carrier| rights::copy_privileges(plan, carrier)));
    sql.extend(
        plan.carriers_of(table).map(|carrier| rights::copy_comment_and_statistics(plan, carrier)),
    );
    sql.extend(triggers);

    Step::exclusive(format!("add columns and triggers to {}", plan.tables[table].name), sql)
        .on([table])
}

/// Returns the ALTER TABLE that makes one change for each of a table's columns of ids.
pub(super) fn alter_each(plan: &Plan, table: usize, change: impl Fn(&Carrier) -> String) -> String {
    let changes: Vec<_> = plan.carriers_of(table).map(change).collect();
    format!("ALTER TABLE {} {}", Postgres.table(plan, table), changes.join(", "))
}

pub(super) fn drop_column(name: &str) -> String {
    format!("DROP COLUMN IF EXISTS {}", Postgres.quote(name))
}

/// Creates the index by which the backfill reads old rows in order.
pub(super) fn create_order_index(plan: &Plan) -> Vec<Step> {
    plan.backfill_index().iter().flat_map(|planned| create_index(plan, planned)).collect()
}

pub(super) fn drop_order_index(plan: &Plan) -> Vec<Step> {
    let Some(index) = plan.backfill_index() else { return Vec::new() };
    // Find the index by its name alone, because the app may have renamed one of its columns.
    vec![drop_if(plan, &index, &index_exists(plan, index.table, &index.name))]
}

pub(super) fn undo_expand(plan: &Plan) -> Vec<Step> {
    let mut steps = Vec::from_iter(wrapping::restore_sequence_bounds(plan));

    // The other tables' triggers read the migrated table's new column, so that table goes last.
    for table in (0..plan.tables.len()).rev() {
        let mut sql = triggers::drop_triggers(plan, table);
        sql.push(alter_each(plan, table, |carrier| drop_column(&carrier.new)));
        let title = format!("drop columns and triggers of {}", plan.tables[table].name);
        steps.push(Step::exclusive(title, sql).on([table]));
    }

    steps.extend(drop_order_index(plan));
    steps.push(Step::unlocked("drop the trigger functions", triggers::drop_functions(plan)));
    steps
}

// ---- constrained -------------------------------------------------------------------

pub(super) fn constrain(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut steps: Vec<_> =
        plan.added_indexes().flat_map(|added| create_index(plan, &added)).collect();
    // A client can write a child row before its parent row. NOT NULL and the foreign keys on the
    // new ids would refuse the child row, unless the triggers are in the mode `Enforced`. So switch
    // the triggers first.
    steps.extend(switch_triggers(plan, lanes, Stage::Enforced)?);
    steps.extend(add_constraints(plan));
    Ok(steps)
}

/// Returns the steps that add NOT NULL and the foreign keys to the new columns.
pub(super) fn add_constraints(plan: &Plan) -> Vec<Step> {
    let mut steps = Vec::new();
    for carrier in plan.carriers.iter().filter(|carrier| !carrier.column.nullable) {
        steps.extend(set_not_null(plan, carrier));
    }

    for reference in &plan.references {
        let mut sql = lock_both(plan, reference);
        sql.push(add_reference(plan, reference, Side::New));
        sql.push(fire_twin_last(plan, reference));

        let name = plan.twin_name(&reference.name);
        let step =
            Step::exclusive(format!("add {name}, not validated yet"), sql).on(reference.tables());
        steps.push(step.unless(constraint_exists(plan, reference.table, &name, "")));
        steps.extend(validation_steps(
            plan,
            reference,
            Side::New,
            Some(fire_twin_last(plan, reference)),
        ));
    }

    steps.push(analyze(plan));
    steps
}

/// Switches the triggers and their functions to the mode `stage`. Each table gets its own step, so
/// that no step waits for a lock while it holds another.
///
/// When the migration advances, the triggers are replaced before the functions, because the new
/// functions rely on a new AFTER trigger. If a child row is written before its parent row, that
/// trigger fills in the parent's id later.
pub(super) fn switch_triggers(
    plan: &Plan,
    lanes: &Lanes,
    stage: Stage,
) -> Result<Vec<Step>, Error> {
    let functions =
        Step::unlocked("replace the trigger functions", triggers::functions(plan, lanes, stage)?);
    let triggers = (0..plan.tables.len()).map(|table| {
        let title = format!("replace the triggers of {}", plan.tables[table].name);
        Step::exclusive(title, triggers::triggers(plan, table, stage)).on([table])
    });

    let settling = settle::functions(plan, stage);

    // A rollback to `Filling` removes AFTER triggers, so the functions must stop relying on them
    // first. If there are no such triggers, the order does not matter.
    if stage == Stage::Filling || settling.is_empty() {
        return Ok([functions].into_iter().chain(triggers).collect());
    }

    let settling = Step::unlocked(
        "create the functions that complete references to rows written later",
        settling,
    );
    Ok([settling].into_iter().chain(triggers).chain([functions]).collect())
}

/// Like `switch_triggers`, but returns statements for a step that already holds all locks.
fn switch_triggers_sql(plan: &Plan, lanes: &Lanes, stage: Stage) -> Result<Vec<String>, Error> {
    let mut sql = triggers::functions(plan, lanes, stage)?;
    sql.extend((0..plan.tables.len()).flat_map(|table| triggers::triggers(plan, table, stage)));
    Ok(sql)
}

pub(super) fn undo_constrain(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut steps = Vec::new();
    for reference in &plan.references {
        let mut sql = lock_both(plan, reference);
        sql.push(drop_reference(plan, reference, Side::New));
        let title = format!("drop {}", plan.twin_name(&reference.name));
        steps.push(Step::exclusive(title, sql).on(reference.tables()));
    }

    steps.extend(plan.carriers.iter().map(|carrier| allow_null(plan, carrier)));
    // Switch back to the triggers that allow a reference to lack its new id.
    steps.extend(switch_triggers(plan, lanes, Stage::Filling)?);

    steps.extend(plan.added_indexes().map(|added| drop_index(plan, &added)));
    Ok(steps)
}

// ---- swapped -----------------------------------------------------------------------

/// Returns the steps of the swap. One transaction drops the foreign keys on the old ids, moves the
/// primary keys to the new ids, and switches the triggers.
pub(super) fn swap(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    swap_part(plan, plan, lanes)
}

/// Like `swap`, for a `plan` that has only some of the indexes and foreign keys of `full_plan`.
/// This lets objects that were added after the swap catch up. The triggers come from `full_plan`.
pub(super) fn swap_part(full_plan: &Plan, plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    // The primary key of a partitioned table cannot take over the twin's index. So that index is
    // dropped, and the foreign keys that need it are created again.
    let recreated = plan.references.iter().filter(|reference| {
        partition_indexes::partitioned_primaries(plan).any(|primary| primary.table == reference.to)
    });

    let mut sql = lock_all(plan);

    // Fail if the schema has changed since it was checked, before the locks were taken.
    sql.extend(digest::guard(plan, &[]));

    // Save what would be lost with the constraints.
    sql.extend(save_comments(plan));
    sql.extend(firing_order::save(plan));

    // A primary key can move only while no foreign key depends on it.
    sql.extend(plan.references.iter().map(|reference| drop_reference(plan, reference, Side::Old)));
    sql.extend(plan.references.iter().map(|reference| fire_twin_in_usual_order(plan, reference)));
    sql.extend(recreated.clone().map(|reference| drop_reference(plan, reference, Side::New)));
    sql.extend(plan.primaries().flat_map(|primary| move_primary(plan, primary, Side::New)));
    sql.extend(recreated.clone().map(|reference| add_reference(plan, reference, Side::New)));

    // Carry over the replica identity, the comments and the firing order.
    sql.extend(plan.primaries().filter_map(|primary| logical::keep_identity(plan, primary)));
    sql.extend(restore_comments(plan, Side::New));
    sql.extend(firing_order::restore(plan, Side::New));
    sql.extend(switch_triggers_sql(full_plan, lanes, Stage::Swapped)?);

    let title = "make the new id the primary key, and point references to it";
    let mut steps = with_partition_preparation(plan, Side::New, Step::exclusive(title, sql));
    steps
        .extend(recreated.flat_map(|reference| validation_steps(plan, reference, Side::New, None)));
    Ok(steps)
}

/// Undoes `swap`.
pub(super) fn swap_back(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    // Moving the primary key back drops its index on the new ids, which their foreign keys still
    // need. So build the twin again first. The primary key then takes over the unique index that
    // was kept on the old ids, which is built here only if the app has dropped it.
    let needed =
        plan.primaries().flat_map(|primary| [plan.twin_index(primary), plan.kept_index(primary)]);
    let mut steps: Vec<_> = needed.flat_map(|needed| create_index(plan, &needed)).collect();

    let mut sql = lock_all(plan);

    // Save what would be lost with the constraints.
    sql.extend(save_comments(plan));
    sql.extend(firing_order::save(plan));

    // Drop the foreign keys on both kinds of ids. Normally only the new ids have foreign keys here,
    // but an earlier run of this step may have restored those on the old ids.
    for side in [Side::Old, Side::New] {
        sql.extend(plan.references.iter().map(|reference| drop_reference(plan, reference, side)));
    }
    sql.extend(plan.primaries().flat_map(|primary| move_primary(plan, primary, Side::Old)));
    for side in [Side::Old, Side::New] {
        sql.extend(plan.references.iter().map(|reference| add_reference(plan, reference, side)));
    }
    sql.extend(plan.references.iter().map(|reference| fire_twin_last(plan, reference)));

    // Carry over the replica identity, the comments and the firing order.
    sql.extend(plan.primaries().filter_map(|primary| logical::restore_identity(plan, primary)));
    sql.extend(restore_comments(plan, Side::Old));
    sql.extend(firing_order::restore(plan, Side::Old));
    sql.extend(switch_triggers_sql(plan, lanes, Stage::Enforced)?);
    sql.extend(rekey::drop_functions(plan));

    let step = Step::exclusive("make the old id the primary key again", sql);
    steps.extend(with_partition_preparation(plan, Side::Old, step));

    // Without the locks, validate the foreign keys.
    for reference in &plan.references {
        steps.extend(validation_steps(plan, reference, Side::Old, None));
        steps.extend(validation_steps(
            plan,
            reference,
            Side::New,
            Some(fire_twin_last(plan, reference)),
        ));
    }

    // The primary key has taken over the kept index, and the next swap needs one again.
    steps
        .extend(plan.primaries().flat_map(|primary| create_index(plan, &plan.kept_index(primary))));
    let prepared = partition_indexes::partitioned_primaries(plan);
    steps.extend(prepared.map(|primary| partition_indexes::drop_key_pieces(plan, primary)));
    Ok(steps)
}

/// Returns `step`, which moves the primary keys, after the steps that prepare the partitions for it.
/// All of them are skipped once the keys have moved.
fn with_partition_preparation(plan: &Plan, side: Side, step: Step) -> Vec<Step> {
    let prepared = partition_indexes::partitioned_primaries(plan);
    let prepared =
        prepared.map(|primary| partition_indexes::create_key_pieces(plan, primary, side));

    // One transaction moves all primary keys, so it is enough to check the first.
    let done = plan.primaries().next().map(|primary| primary_is_on(plan, primary, side));
    let steps = prepared.chain([step.on(0..plan.tables.len())]);
    steps.map(|step| Step { done: done.clone(), ..step }).collect()
}

/// Returns the statements that move a primary key to the new ids, or back to the old ids.
fn move_primary(plan: &Plan, primary: &Index, side: Side) -> Vec<String> {
    let index = if side == Side::New {
        plan.twin_name(&primary.name)
    } else {
        plan.kept_name(&primary.name)
    };
    if plan.is_partitioned(primary.table) {
        let index = partition_indexes::full_name(plan, primary.table, &index);
        return vec![
            format!("DROP INDEX {index}"),
            partition_indexes::replace_key(plan, primary, side),
        ];
    }

    let name = Postgres.quote(&primary.name);
    vec![
        copy_index_settings(plan, primary, &index),
        format!(
            "ALTER TABLE {table} DROP CONSTRAINT {name}, ADD CONSTRAINT {name} PRIMARY KEY USING INDEX {index}",
            table = Postgres.table(plan, primary.table),
            index = Postgres.quote(&index)
        ),
    ]
}

/// A query that yields 1 if the primary key is on the columns of this side.
pub(super) fn primary_is_on(plan: &Plan, primary: &Index, side: Side) -> String {
    let mut carriers = plan.carriers_of(primary.table);
    let carrier = carriers.find(|carrier| primary.columns.contains(&carrier.column.name));
    let column = carrier.map_or("", |carrier| side.column(carrier));
    format!(
        "SELECT 1 FROM pg_constraint k JOIN pg_attribute a ON a.attrelid = k.conrelid AND a.attnum = ANY(k.conkey) \
         WHERE k.contype = 'p' AND k.conrelid = {table}::regclass AND a.attname = {column}",
        table = names::table_literal(plan, primary.table),
        column = Postgres.literal(column)
    )
}

// ---- afterwards --------------------------------------------------------------------

/// A query that yields 1 if a table has no such column.
pub(super) fn lacks_column(plan: &Plan, table: usize, column: &str) -> String {
    format!(
        "SELECT 1 WHERE NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = {table}::regclass \
         AND attname = {column} AND NOT attisdropped)",
        table = names::table_literal(plan, table),
        column = Postgres.literal(column)
    )
}

/// A query that yields 1 once the old ids are gone. The migrated table loses them last.
pub(super) fn is_contracted(plan: &Plan) -> String {
    lacks_column(plan, ROOT, &plan.key().column.name)
}

/// Renames the columns and their NOT NULL constraints. The last phase has renamed everything else.
pub(super) fn rename(plan: &Plan) -> Vec<Step> {
    let mut sql = lock_all(plan);
    sql.extend(plan.carriers.iter().map(|carrier| Postgres.rename_statement(plan, carrier)));
    sql.extend((0..plan.carriers.len()).map(|carrier| rename_not_null(plan, carrier, Side::Old)));
    sql.push(routines::recompile());
    let step = Step::exclusive("give the new columns the old names", sql).on(0..plan.tables.len());
    vec![step.unless(lacks_column(plan, ROOT, &plan.key().new))]
}
