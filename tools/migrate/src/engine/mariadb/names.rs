//! Gives the new columns, indexes and foreign keys the names of the old ones, for `idgen migrate
//! rename` after the last phase.

use super::alter::{ONLINE, brief_step, mark_blocking_steps, title_with_table};
use super::constraints::rename_reference;
use super::indexes::rename_index;
use super::lookup::{has_id_columns, has_index, has_reference};
use super::{Dialect, MariaDb, checks, flavor};
use crate::engine::{Side, Step};
use crate::schema::{Index, Plan};

pub(super) fn rename(plan: &Plan) -> Vec<Step> {
    let mut steps = Vec::new();
    for table in 0..plan.tables.len() {
        let (before, after) = checks::around_rename(plan, table);
        steps.extend(before);
        steps.push(rename_columns(plan, table));
        steps.extend(after);
    }

    // MySQL lacks `IF EXISTS`, so each index needs a step of its own.
    if !flavor(plan).has_if_exists {
        for Index { table, name, .. } in plan.indexes.iter().filter(|index| !index.primary) {
            let twin = plan.twin_name(name);
            let exists = has_index(&plan.tables[*table].name, &twin);
            steps.push(rename_index(plan, *table, &twin, name).only_if(&exists));
        }
    }

    for reference in &plan.references {
        let twin = plan.twin_name(&reference.name);
        let exists = has_reference(&plan.tables[reference.table].name, &twin);
        steps.push(rename_reference(plan, &twin, reference).only_if(&exists));
    }
    mark_blocking_steps(steps)
}

/// Returns the step that renames a table's new columns, and on MariaDB also their indexes.
fn rename_columns(plan: &Plan, table: usize) -> Step {
    let mut changes: Vec<_> =
        plan.carriers_of(table).map(|carrier| MariaDb.rename_column(carrier)).collect();
    if flavor(plan).has_if_exists {
        for index in plan.indexes.iter().filter(|index| index.table == table && !index.primary) {
            let twin = MariaDb.quote(&plan.twin_name(&index.name));
            let name = MariaDb.quote(&index.name);
            changes.push(format!("RENAME INDEX IF EXISTS {twin} TO {name}"));
        }
    }
    changes.push(ONLINE.into());

    let title = title_with_table("give the old names to the columns and indexes of", plan, table);
    brief_step(plan, table, title, &changes).unless(has_id_columns(plan, table, Side::Old))
}
