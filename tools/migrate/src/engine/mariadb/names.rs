//! Gives the new columns, indexes and foreign keys the names of the old ones.

use super::alter::{ONLINE, alter, moment, none_of, titled, with_locks};
use super::constraints::{has_column, reference_exists};
use super::indexes::has_index;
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
    let old = plan.carriers_of(table).next().map_or("", |carrier| &carrier.column.name);
    let title = titled("give the old names to the columns and indexes of", plan, table);
    moment(table, title, vec![alter(plan, table, &changes)]).unless(has_column(plan, table, old))
}

/// MySQL lacks `IF EXISTS`, so each index needs a step of its own.
fn rename_index(plan: &Plan, Index { table, name, .. }: &Index) -> Step {
    let twin = plan.twin_name(name);
    let change = format!("RENAME INDEX {} TO {}", MariaDb.quote(&twin), MariaDb.quote(name));
    let sql = alter(plan, *table, &[change, ONLINE.into()]);
    let step = moment(*table, format!("rename index {twin} to {name}"), vec![sql]);
    step.unless(none_of(&has_index(plan, *table, &twin)))
}

/// A foreign key cannot be renamed, so one statement replaces it. The rows need no new check.
fn rename_reference(plan: &Plan, reference: &Reference) -> Step {
    let Reference { table, name, columns, to, to_columns, clauses, .. } = reference;
    let list =
        |names: &[String]| MariaDb.quote_all(&Vec::from_iter(names.iter().map(String::as_str)));
    let twin = plan.twin_name(name);
    let changes = [
        format!("DROP FOREIGN KEY {}", MariaDb.quote(&twin)),
        format!(
            "ADD CONSTRAINT {} FOREIGN KEY ({}) REFERENCES {} ({}){clauses}",
            MariaDb.quote(name),
            list(columns),
            MariaDb.table(plan, *to),
            list(to_columns)
        ),
        ONLINE.into(),
    ];
    let mut step =
        moment(*table, format!("rename {twin} to {name}"), vec![alter(plan, *table, &changes)]);
    step.frame = Some(("SET foreign_key_checks = 0".into(), "SET foreign_key_checks = 1".into()));
    step.unless(none_of(&reference_exists(plan, *table, &twin)))
}
