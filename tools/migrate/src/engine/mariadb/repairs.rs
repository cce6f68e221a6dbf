//! Builds the steps that repeat a change of the app's schema on the other side.

use super::blanks;
use super::constraints::{add_reference, drop_reference, rename_reference, set_nullable};
use super::indexes::{drop_named, rename_index, shaped_index};
use super::lookup::{has_index, has_reference};
use crate::engine::{Step, original_shape};
use crate::schema::{Plan, Reference, Repair};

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
        Repair::DropIndex { table, ref name } => vec![drop_named(plan, table, name)],
        Repair::CreateIndex { table, ref name } => {
            let index = plan.index_named(table, name);
            Vec::from_iter(
                index.map(|it| shaped_index(plan, it, original_shape(plan, it).as_deref())),
            )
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
        // The twin has checked the rows.
        Repair::CreateForeignKey { table, ref name } => {
            Vec::from_iter(plan.foreign_key_named(table, name).map(|it| add_reference(plan, it)))
        }
        Repair::SetNullable { carrier: number, ref column } => {
            let carrier = &plan.carriers[number];
            let blank = blanks::set_old(plan, std::slice::from_ref(carrier))
                .into_iter()
                .filter(|_| number > 0);
            [set_nullable(plan, carrier, column)].into_iter().chain(blank).collect()
        }
        // The server validates no foreign key later, and the last phase copies a column's comment.
        Repair::ValidateForeignKey { .. } | Repair::CopySetting { .. } => Vec::new(),
    }
}

/// Returns the original or the twin that has this name according to the plan.
fn planned(plan: &Plan, table: usize, name: &str) -> Option<Reference> {
    let of_table = plan.references.iter().filter(|reference| reference.table == table);
    of_table.flat_map(|it| [it.clone(), plan.twin_reference(it)]).find(|it| it.name == name)
}
