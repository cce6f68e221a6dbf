//! Builds the steps that create and drop indexes and change primary keys, in place.

use super::alter::{ONLINE, alter, none_of, rewritten};
use super::copies::is_about;
use super::{Dialect, MariaDb};
use crate::engine::{Step, Work};
use crate::schema::{Index, Plan};

pub(super) fn index(plan: &Plan, table: usize, name: &str, columns: &[&str], unique: bool) -> Step {
    let unique = if unique { "UNIQUE " } else { "" };
    let listed = format!("({})", MariaDb.quote_all(columns));
    let shape = plan.shape_of_twin(table, name).unwrap_or(&listed);
    let add = format!("ADD {unique}INDEX {} {shape}", MariaDb.quote(name));
    let title = format!("create index {name} of {}", plan.tables[table].name);
    Step::beside(title, vec![alter(plan, table, &[add, ONLINE.into()])])
        .on([table])
        .doing(Work::Index)
        .unless(is_ours(plan, table, name, columns))
}

/// A query that yields 1 if the table has an index with this name on these columns. Any other index
/// of this name belongs to the app and is left alone.
fn is_ours(plan: &Plan, table: usize, name: &str, columns: &[&str]) -> String {
    format!(
        "SELECT 1 FROM information_schema.statistics WHERE table_schema = DATABASE() AND table_name = {} \
         AND index_name = {} GROUP BY index_name HAVING group_concat(column_name ORDER BY seq_in_index) = {}",
        MariaDb.literal(&plan.tables[table].name),
        MariaDb.literal(name),
        MariaDb.literal(&columns.join(","))
    )
}

pub(super) fn drop_index(plan: &Plan, table: usize, name: &str, columns: &[&str]) -> Step {
    drop_named(plan, table, name).unless(none_of(&is_ours(plan, table, name, columns)))
}

/// A query that yields 1 if the table has an index with this name.
pub(super) fn has_index(plan: &Plan, table: usize, name: &str) -> String {
    let (about, name) = (is_about(plan, table), MariaDb.literal(name));
    format!("SELECT 1 FROM information_schema.statistics WHERE {about} AND index_name = {name}")
}

/// Drops the index with this name, whatever its columns are.
pub(super) fn drop_named(plan: &Plan, table: usize, name: &str) -> Step {
    let change = [format!("DROP INDEX {}", MariaDb.quote(name)), ONLINE.into()];
    let title = format!("drop index {name} of {}", plan.tables[table].name);
    Step::beside(title, vec![alter(plan, table, &change)])
        .on([table])
        .unless(none_of(&has_index(plan, table, name)))
}

pub(super) fn change_primary_key(plan: &Plan, primary: &Index, columns: &[&str]) -> Step {
    let change = [
        "DROP PRIMARY KEY".into(),
        format!("ADD PRIMARY KEY ({})", MariaDb.quote_all(columns)),
        ONLINE.into(),
    ];
    let done = is_ours(plan, primary.table, "PRIMARY", columns);
    let title = format!(
        "change the primary key of {} to ({})",
        plan.tables[primary.table].name,
        columns.join(", ")
    );
    rewritten(primary.table, title, alter(plan, primary.table, &change)).unless(done)
}
