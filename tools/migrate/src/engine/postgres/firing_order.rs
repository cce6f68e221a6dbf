//! Preserves the order in which foreign key actions run when a migration recreates the foreign
//! keys.
//!
//! PostgreSQL runs actions such as ON DELETE CASCADE as internal triggers, in the order of their
//! names. Each name is `RI_ConstraintTrigger_a_` plus an object id, so a foreign key that is created
//! again acts later than before. A DELETE can depend on that order: one cascade may remove the rows
//! that would block another one.

use super::names::{execute_for_each, table_literal};
use super::references::{family, name_on};
use super::{Dialect, Postgres};
use crate::engine::Side;
use crate::schema::{Plan, Reference};

/// Begins the name of a trigger that runs an action.
const USUAL: &str = "RI_ConstraintTrigger_a_";
/// Replaces `USUAL` while a twin acts after all originals.
const LAST: &str = "RI_ConstraintTrigger_b_";

/// Returns SQL that makes a twin act after its original. If the twin acted first and cleared a column
/// that both foreign keys share, the original would not find the row, and would leave the old id.
pub(super) fn fire_twin_last(plan: &Plan, reference: &Reference) -> String {
    replace_prefix(plan, reference, USUAL, LAST)
}

/// Undoes `fire_twin_last`.
pub(super) fn fire_twin_in_usual_order(plan: &Plan, reference: &Reference) -> String {
    replace_prefix(plan, reference, LAST, USUAL)
}

/// Renames the triggers of a twin. A trigger that has a parent is renamed with it.
fn replace_prefix(plan: &Plan, reference: &Reference, from: &str, to: &str) -> String {
    let triggers = format!(
        "{} SELECT tgname, tgrelid::regclass FROM pg_trigger JOIN family ON tgconstraint = member \
         WHERE tgisinternal AND tgparentid = 0 AND starts_with(tgname, '{from}')",
        family(plan, reference)
    );
    let rename = format!(
        "format('ALTER TRIGGER %I ON %s RENAME TO %I', it.tgname, it.tgrelid, replace(it.tgname, '{from}', '{to}'))"
    );
    execute_for_each(&triggers, &rename)
}

/// Returns statements that save the names of each foreign key's triggers until the transaction ends.
/// If an original is gone, its twin has these names.
pub(super) fn save(plan: &Plan) -> Vec<String> {
    let each = plan.references.iter().enumerate().map(|(number, reference)| {
        let [original, twin] = [Side::Old, Side::New].map(|side| {
            format!(
                "(SELECT jsonb_object_agg(tgtype, replace(tgname, '{LAST}', '{USUAL}')) FROM {})",
                triggers_of(plan, reference, side)
            )
        });
        format!("SELECT set_config('idgen_migrate.triggers_{number}', coalesce({original}, {twin}, '{{}}')::text, true)")
    });
    each.collect()
}

/// Returns statements that give the saved names to the triggers of the foreign keys on one side.
pub(super) fn restore(plan: &Plan, side: Side) -> Vec<String> {
    let each = plan.references.iter().enumerate().map(|(number, reference)| {
        let saved =
            format!("current_setting('idgen_migrate.triggers_{number}')::jsonb ->> tgtype::text");
        let triggers = format!(
            "SELECT tgname, tgrelid::regclass, {saved} AS saved FROM {} AND tgname <> ({saved})",
            triggers_of(plan, reference, side)
        );
        execute_for_each(
            &triggers,
            "format('ALTER TRIGGER %I ON %s RENAME TO %I', it.tgname, it.tgrelid, it.saved)",
        )
    });
    each.collect()
}

/// Returns a FROM item with a WHERE clause, for the triggers that run the actions of a foreign key.
fn triggers_of(plan: &Plan, reference: &Reference, side: Side) -> String {
    format!(
        "pg_trigger JOIN pg_constraint k ON k.oid = tgconstraint WHERE conrelid = {table}::regclass AND conname = {name} \
         AND (starts_with(tgname, '{USUAL}') OR starts_with(tgname, '{LAST}'))",
        table = table_literal(plan, reference.table),
        name = Postgres.literal(&name_on(plan, reference, side))
    )
}
