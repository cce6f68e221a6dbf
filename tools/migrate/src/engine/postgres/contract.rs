//! Builds the steps of the last phase, which drops the old ids.
//!
//! **Invariant:** one transaction drops the triggers and the old columns. So a write by an old id
//! either passes the triggers, or fails because its column is gone.

use super::constraints::{keep_not_null_name, rename_not_null, restore_comments, save_comments};
use super::indexes::{copy_index_settings, take_over_name};
use super::locks::lock_all;
use super::references::{drop_reference, rename_twin};
use super::steps::{alter_each, drop_column, drop_order_index, is_contracted};
use super::{
    Dialect, Postgres, checks, expected, key_default, logical, mapping, old_ids, partition_indexes,
    partitions, recreated, triggers,
};
use crate::Error;
use crate::engine::conditions::Stage;
use crate::engine::missing::lacking;
use crate::engine::{Side, Step, lookup};
use crate::schema::{Index, Plan, ROOT};
use crate::target::Lanes;

pub(super) fn contract(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut steps = vec![final_transaction(plan, lanes)?];
    steps.extend((0..plan.tables.len()).flat_map(|table| checks::validations(plan, table)));
    steps.extend(drop_order_index(plan));
    steps.push(Step::unlocked("drop the trigger functions", triggers::drop_functions(plan)));
    Ok(steps)
}

/// Returns the one step that drops the triggers and the old columns.
fn final_transaction(plan: &Plan, lanes: &Lanes) -> Result<Step, Error> {
    // First run everything that still needs the old ids.
    let mut sql = partitions::check_latecomers(plan);
    sql.extend(mapping::complete(plan));
    let indexes = plan.indexes.iter().filter(|index| plan.has_old_ids(index.table));
    sql.extend(indexes.filter_map(|index| logical::move_identity(plan, index)));

    // Checks and defaults on the new columns take over from the triggers.
    sql.extend((0..plan.tables.len()).flat_map(|table| triggers::drop_triggers(plan, table)));
    sql.extend((0..plan.tables.len()).flat_map(|table| checks::replace(plan, table)));
    sql.extend(key_default::zeros(plan));
    sql.extend(key_default::statements(plan, lanes)?);

    // The swap has dropped the original foreign keys, but the app may have added one again.
    let originals = plan.references.iter().filter(|reference| plan.has_old_ids(reference.table));
    sql.extend(save_comments(plan));
    sql.extend(originals.map(|reference| drop_reference(plan, reference, Side::Old)));
    sql.extend(plan.tables_with_old_ids().rev().flat_map(|table| drop_old_ids(plan, table)));
    sql.extend(restore_comments(plan, Side::Old));

    let title = "drop the triggers, and drop the old ids permanently";
    let step = Step::exclusive(title, sql).on(0..plan.tables.len()).unless(is_contracted(plan));

    // The step must fail if a trigger is missing, because new ids or the mapping could be stale.
    let mut needed = expected::of_new_ids(plan, [Stage::Swapped; 2]);
    needed.push(mapping::expected_triggers(plan));
    let mut step = recreated::lock_and_recreate_around(plan, &needed, step);

    // A client that reads the lookup view locks it before the table. Redefine the view at the very
    // start, so that we take the locks in the same order, and cannot deadlock.
    step.sql.splice(..0, lookup::point_at_mapping(plan));
    Ok(step)
}

/// The statements that drop a table's old columns, and give the twins the names of their originals.
fn drop_old_ids(plan: &Plan, table: usize) -> Vec<String> {
    // Save what would be lost with the old columns.
    let mut sql = partition_indexes::swap_index_names(plan, table);
    let originals = plan.indexes.iter().filter(|index| index.table == table && !index.primary);
    sql.extend(
        originals
            .clone()
            .map(|index| copy_index_settings(plan, index, &plan.twin_name(&index.name))),
    );
    let carriers = (0..plan.carriers.len()).filter(|number| plan.carriers[*number].table == table);
    sql.extend(carriers.clone().map(|number| keep_not_null_name(plan, number)));

    sql.push(alter_each(plan, table, |carrier| drop_column(&carrier.column.name)));

    // The old names are free now.
    sql.extend(carriers.map(|number| rename_not_null(plan, number, Side::New)));
    sql.extend(originals.filter_map(|original| take_over_name(plan, original)));
    let primaries = plan.primaries().filter(|primary| primary.table == table);
    sql.extend(primaries.filter_map(|primary| rename_spare_index(plan, primary)));
    let references = plan.references.iter().filter(|reference| reference.table == table);
    sql.extend(references.map(|reference| rename_twin(plan, reference)));
    sql
}

/// If another migration shares this primary key, it keeps a spare index on the key's columns for
/// its own swap. The spare on our old columns has just been dropped. Returns the statement that
/// passes its name on to the spare on our new columns.
fn rename_spare_index(plan: &Plan, primary: &Index) -> Option<String> {
    let kept = Postgres.quote(plan.derived.kept_names.get(&primary.name)?);
    let spare = partition_indexes::full_name(plan, primary.table, &plan.twin_name(&primary.name));
    Some(format!("ALTER INDEX IF EXISTS {spare} RENAME TO {kept}"))
}

/// Returns the step that creates the triggers again, if the app or an earlier release has dropped
/// one and left the old columns.
pub(super) fn restore_triggers(plan: &Plan, lanes: &Lanes) -> Result<Step, Error> {
    let root = Postgres.table(plan, ROOT);
    let old = Postgres.quote(&plan.key().column.name);
    let mut sql = lock_all(plan);
    sql.extend(triggers::functions(plan, lanes, Stage::Swapped)?);

    // A row that was inserted while the triggers were missing may lack its old id, and they would
    // refuse references to it. An identity column has filled itself in.
    if !plan.key().column.is_identity() {
        sql.push(format!(
            "UPDATE {root} SET {old} = {} WHERE {old} IS NULL",
            old_ids::expression(plan)
        ));

        // The UPDATE may have queued deferred triggers. Run them now, because the server refuses to
        // alter a table that has pending trigger events.
        sql.push("SET CONSTRAINTS ALL IMMEDIATE".into());
    }

    let tables = plan.tables_with_old_ids();
    sql.extend(tables.flat_map(|table| triggers::triggers(plan, table, Stage::Swapped)));

    // Skip the step if the old ids are gone, or no trigger is missing.
    let mut done = is_contracted(plan);
    if plan.has_old_ids(ROOT) {
        let expected = expected::of_new_ids(plan, [Stage::Swapped; 2]);
        done += &format!(" OR NOT EXISTS ({})", lacking(plan, &expected));
    }
    Ok(Step::exclusive("create the triggers again", sql).on(0..plan.tables.len()).unless(done))
}
