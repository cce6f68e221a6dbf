//! Gives the new columns, indexes and foreign keys the names of the old ones.

use super::alter::{ONLINE, quick, titled, with_locks};
use super::constraints::rename_reference;
use super::indexes::rename_index;
use super::lookup::{has_ids, has_index, has_reference};
use super::{Dialect, MariaDb, checks, flavor};
use crate::engine::{Side, Step};
use crate::schema::{Index, Plan};

pub(super) fn rename(plan: &Plan) -> Vec<Step> {
    let tables = (0..plan.tables.len()).flat_map(|table| {
        let (before, after) = checks::around_rename(plan, table);
        before.into_iter().chain([rename_columns(plan, table)]).chain(after)
    });
    // MySQL lacks `IF EXISTS`, so each index needs a step of its own.
    let indexes = plan.indexes.iter().filter(|index| !flavor(plan).has_if_exists && !index.primary);
    let indexes = indexes.map(|Index { table, name, .. }| {
        let twin = plan.twin_name(name);
        rename_index(plan, *table, &twin, name)
            .only_if(&has_index(&plan.tables[*table].name, &twin))
    });
    let references = plan.references.iter().map(|reference| {
        let twin = plan.twin_name(&reference.name);
        rename_reference(plan, &twin, reference)
            .only_if(&has_reference(&plan.tables[reference.table].name, &twin))
    });
    with_locks(tables.chain(indexes).chain(references).collect())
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
    quick(plan, table, title, &changes).unless(has_ids(plan, table, Side::Old))
}
