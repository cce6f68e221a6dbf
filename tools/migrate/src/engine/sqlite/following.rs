//! Keeps the plan's SQL of each table in step with the columns and constraints that involve no ids.
//!
//! A copy of a table has these items word for word. So their present text is also their original
//! text, whichever form the table has.

use super::definition::{Clause, Column, Definition, Item, Rule};
use super::parser::parse;
use super::table::{self, constrains_old};
use super::{Dialect, Sqlite};
use crate::schema::{Catalog, Made, Plan};

pub(super) fn follow_tables(plan: &mut Plan, catalog: &Catalog) {
    if !plan.is_rebuilt() {
        return;
    }
    let mirrored = plan.mirrored();
    for found in catalog.definitions.iter().filter(|it| it.what == Made::Table) {
        let Some(number) = plan.place(&catalog.tables[found.table]) else { continue };
        let (Ok(planned), Ok(now)) = (table::definition(plan, number), parse(&found.sql)) else {
            continue;
        };
        let is_plain = |item: &Item| {
            !involves_ids(plan, number, item) && !involves_ids(&mirrored, number, item)
        };
        let Some(items) = merged(&planned, &now, is_plain) else { continue };
        let sql = format!(
            "CREATE TABLE {} ({}) {}",
            Sqlite.quote(&found.name),
            items.join(", "),
            planned.options
        );
        if let Some(kept) =
            plan.definitions.iter_mut().find(|it| it.what == Made::Table && it.table == number)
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
    let (plain, mut others): (Vec<_>, Vec<_>) = planned.items.iter().partition(|it| is_plain(it));
    if now.items.iter().filter(|it| is_plain(it)).eq(plain) {
        return None;
    }
    let mut items = Vec::new();
    for item in &now.items {
        let is_same =
            |it: &mut &Item| column_name(it).is_some_and(|name| Some(name) == column_name(item));
        items.extend(others.extract_if(.., is_same).next().or(is_plain(item).then_some(item)));
    }
    items.extend(others);
    items.sort_by_key(|item| matches!(item, Item::Constraint(_)));
    let text = |item: &'a Item| match item {
        Item::Column(Column { text, .. }) | Item::Constraint(Clause { text, .. }) => text.as_str(),
    };
    Some(items.into_iter().map(text).collect())
}

fn column_name(item: &Item) -> Option<&str> {
    match item {
        Item::Column(column) => Some(&column.name),
        Item::Constraint(_) => None,
    }
}

/// Whether an item is an old column of ids, or constrains or reads one.
fn involves_ids(plan: &Plan, table: usize, item: &Item) -> bool {
    let holds_ids = |name: &String| table::carrier(plan, table, name).is_some();
    let reads_ids = |it: &Clause| {
        matches!(it.rule, Rule::Check | Rule::Generated) && constrains_old(plan, table, it)
    };
    match item {
        Item::Column(column) => holds_ids(&column.name) || column.clauses.iter().any(reads_ids),
        Item::Constraint(clause) => clause.columns.iter().any(holds_ids) || reads_ids(clause),
    }
}
