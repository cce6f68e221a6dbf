//! Gives the new columns, indexes and foreign keys the names of the old ones.

use super::alter::{ONLINE, quick, titled, with_locks};
use super::constraints::{add_clause, unchecked};
use super::lookup::{has_ids, has_index, has_reference};
use super::{Dialect, MariaDb, checks, flavor};
use crate::engine::Step;
use crate::schema::{Index, Plan, Reference};

pub(super) fn rename(plan: &Plan) -> Vec<Step> {
    let tables = (0..plan.tables.len()).flat_map(|table| {
        let (before, after) = checks::around_rename(plan, table);
        before.into_iter().chain([rename_columns(plan, table)]).chain(after)
    });
    let indexes = plan.indexes.iter().filter(|index| !flavor(plan).has_if_exists && !index.primary);
    let tables = tables.chain(indexes.map(|index| rename_index(plan, index)));
    let references = plan.references.iter().map(|reference| rename_reference(plan, reference));
    with_locks(tables.chain(references).collect())
}

fn rename_columns(plan: &Plan, table: usize) -> Step {
    let mut changes: Vec<_> = plan.carriers_of(table).map(|it| MariaDb.rename_column(it)).collect();
    let indexes = plan.indexes.iter().filter(|index| index.table == table && !index.primary);
    for index in indexes.filter(|_| flavor(plan).has_if_exists) {
        let [twin, name] = [&plan.twin_name(&index.name), &index.name].map(|it| MariaDb.quote(it));
        changes.push(format!("RENAME INDEX IF EXISTS {twin} TO {name}"));
    }
    changes.push(ONLINE.into());

    let title = titled("give the old names to the columns and indexes of", plan, table);
    quick(plan, table, title, &changes).unless(has_ids(plan, table, false))
}

/// MySQL lacks `IF EXISTS`, so each index needs a step of its own.
fn rename_index(plan: &Plan, Index { table, name, .. }: &Index) -> Step {
    let twin = plan.twin_name(name);
    let change = format!("RENAME INDEX {} TO {}", MariaDb.quote(&twin), MariaDb.quote(name));
    let step =
        quick(plan, *table, format!("rename index {twin} to {name}"), &[change, ONLINE.into()]);
    step.only_if(&has_index(&plan.tables[*table].name, &twin))
}

/// A foreign key cannot be renamed, so one statement replaces it. The rows need no new check.
fn rename_reference(plan: &Plan, reference: &Reference) -> Step {
    let (table, name, twin) = (reference.table, &reference.name, plan.twin_name(&reference.name));
    let drop = format!("DROP FOREIGN KEY {}", MariaDb.quote(&twin));
    let changes = [drop, add_clause(plan, reference), ONLINE.into()];
    let step = quick(plan, table, format!("rename {twin} to {name}"), &changes);
    unchecked(step).only_if(&has_reference(&plan.tables[table].name, &twin))
}
