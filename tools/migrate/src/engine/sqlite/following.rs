//! Lets the app add, change or drop columns and constraints that involve no ids during a migration.
//! Steps recreate each table from the SQL in the plan, so that SQL must be updated to match.
//!
//! We call these items *plain*. When a step recreates a table, it copies them word for word. So if
//! one differs from the plan, the app has changed it, and the plan can take over its present text.

use super::definition::{Clause, Column, Definition, Item, Rule};
use super::parser::parse;
use super::table::{self, constrains_old};
use super::{Dialect, Sqlite};
use crate::schema::{Catalog, Made, Plan};

/// Updates the plain items in the plan's SQL of each table from `catalog`, the current schema.
pub(super) fn follow_tables(plan: &mut Plan, catalog: &Catalog) {
    if !plan.is_rebuilt() {
        return;
    }

    let mirrored = plan.mirrored();
    for found in catalog.definitions.iter().filter(|made| made.what == Made::Table) {
        let Some(number) = plan.number_of(catalog, found.table) else { continue };
        // Without both definitions, the plan stays as it is. The step that recreates the table
        // reports an unreadable plan, and the catalog holds only SQL that parses.
        let (Ok(planned), Ok(now)) = (table::definition(plan, number), parse(&found.sql)) else {
            continue;
        };

        // In the mirrored plan, the new columns take the place of the old ones.
        let is_plain = |item: &Item| {
            !involves_ids(plan, number, item) && !involves_ids(&mirrored, number, item)
        };
        let Some(items) = merged(&planned, &now, is_plain) else { continue };

        let sql = format!(
            "CREATE TABLE {name} ({items}) {options}",
            name = Sqlite.quote(&found.name),
            items = items.join(", "),
            options = planned.options
        );
        if let Some(kept) = plan
            .definitions
            .iter_mut()
            .find(|made| made.what == Made::Table && made.table == number)
        {
            kept.sql = sql.trim_end().into();
        }
    }
}

/// Returns the plain items of `now` with the other items of `planned`, or `None` if both have the same
/// plain items. The columns have their present order.
fn merged<'a>(
    planned: &'a Definition,
    now: &'a Definition,
    is_plain: impl Fn(&Item) -> bool,
) -> Option<Vec<&'a str>> {
    let (plain, mut others): (Vec<_>, Vec<_>) =
        planned.items.iter().partition(|item| is_plain(item));
    if now.items.iter().filter(|item| is_plain(item)).eq(plain) {
        return None;
    }

    let mut items = Vec::new();
    for item in &now.items {
        let is_same_column =
            |other: &&Item| column_name(item).is_some() && column_name(other) == column_name(item);
        if let Some(at) = others.iter().position(is_same_column) {
            items.push(others.remove(at));
        } else if is_plain(item) {
            items.push(item);
        }
    }
    items.extend(others);

    // SQLite wants the constraints after the columns.
    items.sort_by_key(|item| matches!(item, Item::Constraint(_)));
    Some(items.into_iter().map(item_sql).collect())
}

fn item_sql(item: &Item) -> &str {
    match item {
        Item::Column(Column { text, .. }) | Item::Constraint(Clause { text, .. }) => text,
    }
}

fn column_name(item: &Item) -> Option<&str> {
    match item {
        Item::Column(column) => Some(&column.name),
        Item::Constraint(_) => None,
    }
}

/// Whether an item is an old column of ids, or constrains or reads one.
fn involves_ids(plan: &Plan, table: usize, item: &Item) -> bool {
    let holds_ids = |name: &String| table::find_carrier(plan, table, name).is_some();
    let reads_ids = |clause: &Clause| {
        matches!(clause.rule, Rule::Check | Rule::Generated) && constrains_old(plan, table, clause)
    };
    match item {
        Item::Column(column) => holds_ids(&column.name) || column.clauses.iter().any(reads_ids),
        Item::Constraint(clause) => clause.columns.iter().any(holds_ids) || reads_ids(clause),
    }
}
