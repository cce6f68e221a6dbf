//! Builds the steps that keep the old and the new columns alike when the app changes its schema
//! during a migration. For example, if the app drops an index, a repair drops its twin.

use super::blanks;
use super::constraints::{add_reference, drop_reference, rename_reference, set_nullable};
use super::indexes::{drop_index_named, rename_index, shaped_index};
use super::lookup::{has_index, has_reference};
use crate::engine::{Step, original_shape};
use crate::schema::{KEY, Plan, Reference, Repair};

pub(super) fn steps(plan: &Plan, repair: &Repair) -> Vec<Step> {
    let name_of = |table: usize| &plan.tables[table].name;
    match *repair {
        Repair::RenameIndex { table, ref from, ref to } => {
            let [has_from, has_to] = [from, to].map(|name| has_index(name_of(table), name));
            vec![
                rename_index(plan, table, from, to)
                    .only_if(&format!("{has_from} AND NOT EXISTS ({has_to})")),
            ]
        }
        Repair::DropIndex { table, ref name } => vec![drop_index_named(plan, table, name)],
        Repair::CreateIndex { table, ref name } => {
            let Some(index) = plan.index_named(table, name) else { return Vec::new() };
            vec![shaped_index(plan, index, original_shape(plan, index).as_deref())]
        }
        Repair::RenameForeignKey { table, ref from, ref to } => {
            let Some(renamed) = planned(plan, table, to) else { return Vec::new() };
            let [has_from, has_to] = [from, to].map(|name| has_reference(name_of(table), name));
            vec![
                rename_reference(plan, from, &renamed)
                    .only_if(&format!("{has_from} AND NOT EXISTS ({has_to})")),
            ]
        }
        Repair::DropForeignKey { table, ref name } => vec![drop_reference(plan, table, name)],
        // The existing rows need no check, because the twin has enforced the same reference.
        Repair::CreateForeignKey { table, ref name } => {
            let Some(reference) = plan.foreign_key_named(table, name) else { return Vec::new() };
            vec![add_reference(plan, reference)]
        }
        Repair::SetNullable { carrier: number, ref column } => {
            let carrier = &plan.carriers[number];
            let mut steps = vec![set_nullable(plan, carrier, column)];
            let is_reference = number != KEY;
            if is_reference {
                steps.extend(blanks::set_on_old_columns(plan, std::slice::from_ref(carrier)));
            }
            steps
        }
        // These need no step. The server has no statement that validates an existing foreign key,
        // and the last phase copies a column's comment anyway.
        Repair::ValidateForeignKey { .. } | Repair::CopySetting { .. } => Vec::new(),
    }
}

/// Returns the original or the twin that has this name according to the plan.
fn planned(plan: &Plan, table: usize, name: &str) -> Option<Reference> {
    let of_table = plan.references.iter().filter(|reference| reference.table == table);
    of_table.flat_map(|key| [key.clone(), plan.twin_reference(key)]).find(|key| key.name == name)
}
