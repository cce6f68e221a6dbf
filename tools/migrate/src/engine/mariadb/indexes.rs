//! Builds the steps that create and drop indexes and change primary keys, in place.

use super::alter::{ONLINE, alter, brief_step, copying_step};
use super::lookup::has_index;
use super::{Dialect, MariaDb};
use crate::engine::{Step, Work};
use crate::schema::{Index, Plan};

/// Returns the step that creates one of the migration's indexes, unless it exists.
pub(super) fn create_index(plan: &Plan, index: &Index) -> Step {
    shaped_index(plan, index, plan.shape_of_twin(index.table, &index.name))
}

/// Like `create_index`, with the SQL that follows the index's name, unless that is a plain list of
/// columns.
pub(super) fn shaped_index(plan: &Plan, index: &Index, shape: Option<&str>) -> Step {
    let &Index { table, ref name, ref columns, unique, .. } = index;
    let unique = if unique { "UNIQUE " } else { "" };
    let listed = format!("({})", MariaDb.quote_all(columns));
    let shape = shape.unwrap_or(&listed);
    let add = format!("ADD {unique}INDEX {} {shape}", MariaDb.quote(name));

    let title = format!("create index {name} of {}", plan.tables[table].name);
    Step::online(title, vec![alter(plan, table, &[add, ONLINE.into()])])
        .on([table])
        .doing(Work::Index)
        .unless(exists_as_planned(plan, table, name, columns))
}

/// A query that yields 1 if the table has an index with this name on these columns. Any other index
/// of this name belongs to the app and is left alone.
fn exists_as_planned(plan: &Plan, table: usize, name: &str, columns: &[String]) -> String {
    format!(
        "{has_index} GROUP BY index_name HAVING group_concat(column_name ORDER BY seq_in_index) = {columns}",
        has_index = has_index(&plan.tables[table].name, name),
        columns = MariaDb.literal(&columns.join(","))
    )
}

pub(super) fn drop_index(plan: &Plan, Index { table, name, columns, .. }: &Index) -> Step {
    drop_index_named(plan, *table, name).only_if(&exists_as_planned(plan, *table, name, columns))
}

/// Drops the index with this name, whatever its columns are.
pub(super) fn drop_index_named(plan: &Plan, table: usize, name: &str) -> Step {
    let change = [format!("DROP INDEX {}", MariaDb.quote(name)), ONLINE.into()];
    let title = format!("drop index {name} of {}", plan.tables[table].name);
    Step::online(title, vec![alter(plan, table, &change)])
        .on([table])
        .only_if(&has_index(&plan.tables[table].name, name))
}

/// Renames an index. The caller must skip the step if the index does not exist.
pub(super) fn rename_index(plan: &Plan, table: usize, from: &str, to: &str) -> Step {
    let change = format!("RENAME INDEX {} TO {}", MariaDb.quote(from), MariaDb.quote(to));
    brief_step(plan, table, format!("rename index {from} to {to}"), &[change, ONLINE.into()])
}

/// Makes the columns of this index the primary key.
pub(super) fn change_primary_key(plan: &Plan, &Index { table, ref columns, .. }: &Index) -> Step {
    let add = format!("ADD PRIMARY KEY ({})", MariaDb.quote_all(columns));
    let name = &plan.tables[table].name;
    let title = format!("change the primary key of {name} to ({})", columns.join(", "));
    let step = copying_step(plan, table, title, &["DROP PRIMARY KEY".into(), add, ONLINE.into()]);
    step.unless(exists_as_planned(plan, table, "PRIMARY", columns))
}
