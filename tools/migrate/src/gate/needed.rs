//! Finds the dropped or renamed tables and columns that the steps need, and that only the operator can
//! bring back.

use crate::Phase;
use crate::engine::dialect;
use crate::schema::{self, Catalog, Plan, ROOT, full_name};
use crate::store::MigrationState;

const RECREATE_ADVICE: &str = "create it again as it was, or give it its name back; if a table is \
    no longer needed, an empty one is enough until the migration ends";

/// Lists the missing objects that the steps to the phase `to` need, with advice for the operator.
/// `to` is `None` for an adoption.
pub(super) fn dropped_objects(
    state: &MigrationState,
    catalog: &Catalog,
    to: Option<Phase>,
) -> Option<(Vec<String>, String)> {
    let plan = &state.plan;
    // The last phase is itself replacing the tables with their copies, so they cannot be compared.
    if plan.table_copies().is_some() && state.is_contracting() {
        return None;
    }

    let mut gone = schema::gone(plan, catalog, &needed_columns(state, to));
    if gone.is_empty() && state.has_new_ids() && !plan.widens() {
        // An adoption can restore the new column of a reference, but not the new ids of the key.
        let key = schema::gone(plan, catalog, &[(ROOT, plan.key().new.clone())]);
        if !key.is_empty() {
            return Some((key, state.advice_on_lost_key()));
        }
    }

    // If the app has dropped a planned foreign key, an adoption removes it from the plan. Where no
    // adoption is possible, the operator must recreate it, except to roll back a widening.
    let cannot_adopt = plan.method().adoption_steps().is_none() || state.is_contracting();
    let undoes_widening = plan.widens() && to.is_some_and(|to| to <= state.phase);
    if gone.is_empty() && cannot_adopt && !undoes_widening {
        gone = schema::gone_foreign_keys(plan, catalog);
    }
    if gone.is_empty() {
        return None;
    }

    let rebuilds =
        (0..plan.tables.len()).filter_map(|table| unfinished_rebuild(plan, catalog, table));
    let mut advice: String = rebuilds.collect();
    advice += RECREATE_ADVICE;
    advice += &advice_on_renames(plan);
    Some((gone, advice))
}

/// Returns extra advice for an engine that refuses a rename while one of the migration's triggers
/// refers to a missing table or column. Otherwise it is empty.
pub(super) fn advice_on_renames(plan: &Plan) -> String {
    match dialect(plan.engine).facts().allow_broken_triggers {
        Some(sql) => format!("; if a rename fails on a trigger, repeat it after {sql}"),
        None => String::new(),
    }
}

/// The columns that the steps name, each with its table.
fn needed_columns(state: &MigrationState, to: Option<Phase>) -> Vec<(usize, String)> {
    let plan = &state.plan;
    let mut columns = Vec::new();
    if state.is_contracting() {
        return columns;
    }

    // A missing new column is normally left to an adoption. But none can run during an unfinished
    // phase change, so the operator must bring the column back then.
    let needs_new = state.has_new_ids() && plan.table_copies().is_none() && !state.is_idle();
    for carrier in &plan.carriers {
        columns.push((carrier.table, carrier.column.name.clone()));
        if needs_new {
            columns.push((carrier.table, carrier.new.clone()));
        }
    }

    // The triggers also name the type columns of polymorphic references, and the time of creation.
    let facts = dialect(plan.engine).facts();
    let needs_type = match to {
        // A rollback names these columns only where it replaces the triggers.
        Some(to) if to <= state.phase => matches!(to, Phase::Backfilled | Phase::ReadingNew),
        _ => true,
    };
    let needs_time = match to {
        // The steps name the time column up to the phase `last_use`. Later, only the triggers need
        // it. If the engine ties triggers to their columns, they follow a rename by themselves.
        Some(to) if to > state.phase => {
            let last_use = if plan.keep_key { Phase::Verified } else { Phase::Swapped };
            to <= last_use || !facts.triggers_need_columns
        }
        // A rollback or an adoption needs both kinds of column whenever it replaces the triggers.
        _ => needs_type,
    };

    if needs_type {
        for carrier in &plan.carriers {
            if let Some((type_column, _)) =
                plan.declared(carrier).and_then(|declared| declared.when)
            {
                columns.push((carrier.table, type_column.name));
            }
        }
    }
    if needs_time {
        columns.extend(plan.order_columns().iter().map(|column| (ROOT, column.name.clone())));
    }

    // The backfill finds the rows of each referring table by its key.
    if to == Some(Phase::Backfilled) && state.phase < Phase::Backfilled {
        for table in plan.carriers[1..].iter().map(|carrier| carrier.table) {
            columns
                .extend(plan.tables[table].key.iter().map(|column| (table, column.name.clone())));
        }
    }

    columns.sort();
    columns.dedup();
    columns
}

/// An ORM rebuilds a table by copying it, dropping it, and renaming the copy. If the migration's
/// triggers may have made the rename fail, returns the advice to finish it.
fn unfinished_rebuild(plan: &Plan, catalog: &Catalog, number: usize) -> Option<String> {
    let table = &plan.tables[number];
    if catalog.tables.contains(table) {
        return None;
    }

    let copy = catalog.tables.iter().find(|candidate| {
        let is_unplanned = plan.table_number(candidate).is_none();
        let has_id_columns = || {
            plan.carriers_of(number)
                .all(|carrier| catalog.column(candidate, &carrier.column.name).is_some())
        };
        candidate.name.contains(&table.name) && is_unplanned && has_id_columns()
    })?;

    let sql = dialect(plan.engine);
    let allow = sql.facts().allow_broken_triggers?;
    let rename = format!(
        "{allow}; ALTER TABLE {from} RENAME TO {to}",
        from = sql.name_of(copy),
        to = sql.name_of(table)
    );
    Some(format!(
        "if a failed rebuild has left its rows in {}, run: {rename}; otherwise ",
        full_name(copy)
    ))
}
