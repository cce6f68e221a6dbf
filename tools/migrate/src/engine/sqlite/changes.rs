//! Compares the SQL of tables and indexes with the SQL from which a step would create them again.

use super::definition::{Definition, Item};
use super::index::{self, uses_value_of};
use super::parser::parse;
use super::table::{self, Form};
use super::tokens::tokens;
use crate::schema::{Catalog, Index, Made, Plan, Property};

/// Lists each changed object, with its change.
pub(super) fn find(plan: &Plan, catalog: &Catalog) -> Vec<(String, String)> {
    // An earlier release may have run the swap.
    let mut released = plan.clone();
    released.set(Property::KeepsOldKeys, false);

    let mut changes = Vec::new();
    for (number, table) in plan.tables.iter().enumerate().filter(|_| plan.is_rebuilt()) {
        let found = sql_of(catalog, Made::Table, &table.name).and_then(|sql| parse(sql).ok());
        let found = found.map(|it| items(plan, number, &it)).unwrap_or_default();
        // An interrupted command leaves either form, so the one that fits better counts.
        let forms = [(plan, Form::Original), (plan, Form::Both), (&released, Form::Both)];
        let each = forms
            .into_iter()
            .filter_map(|(plan, form)| Some(compare(&expected(plan, number, form)?, &found)));
        let fewest = each.min_by_key(Vec::len).unwrap_or_default();
        changes.extend(
            fewest
                .into_iter()
                .map(|(item, change)| (format!("`{item}` of {}", table.name), change.into())),
        );
    }
    for planned in plan.indexes.iter().filter(|_| plan.is_rebuilt()) {
        let original = sql_of(catalog, Made::Index, &planned.name);
        if original.is_some_and(|sql| uses_old_values(plan, planned.table, sql)) {
            let subject = format!("index {} of {}", planned.name, plan.tables[planned.table].name);
            changes.push((subject, "began to use the values of old ids".into()));
        }
    }
    changes
}

/// Lists the indexes that can have a twin, but whose twin has other SQL than a step would give it.
pub(super) fn unlike_their_twins<'a>(plan: &'a Plan, catalog: &Catalog) -> Vec<&'a Index> {
    if !plan.is_rebuilt() || !plan.has(Property::WholeDefinitions) {
        return Vec::new();
    }
    let differs = |planned: &&Index| {
        let original = sql_of(catalog, Made::Index, &planned.name);
        let (twin, twin_sql) = index::twin(plan, planned);
        original.is_some_and(|sql| !uses_old_values(plan, planned.table, sql))
            && sql_of(catalog, Made::Index, &twin).is_some_and(|sql| words(sql) != words(&twin_sql))
    };
    plan.indexes.iter().filter(differs).collect()
}

fn sql_of<'a>(catalog: &'a Catalog, what: Made, name: &str) -> Option<&'a str> {
    let found = catalog.definitions.iter().find(|it| it.what == what && it.name == name);
    found.map(|definition| definition.sql.as_str())
}

fn uses_old_values(plan: &Plan, table: usize, index_sql: &str) -> bool {
    plan.carriers_of(table).any(|it| uses_value_of(index_sql, &it.column.name))
}

/// The columns, constraints and options that a table has in this form.
fn expected(plan: &Plan, number: usize, form: Form) -> Option<Vec<String>> {
    let created = table::create(plan, number, form, "expected").ok()?;
    Some(items(plan, number, &parse(created.first()?).ok()?))
}

/// The texts of the columns, constraints and options of `plan.tables[number]`. They leave out the new
/// columns, unless the app has given them clauses.
fn items(plan: &Plan, number: usize, definition: &Definition) -> Vec<String> {
    let texts = definition.items.iter().map(|item| match item {
        Item::Column(column) if plan.carriers_of(number).any(|it| it.new == column.name) => {
            if column.clauses.is_empty() {
                String::new()
            } else {
                column.text.clone()
            }
        }
        Item::Column(column) => column.text.clone(),
        Item::Constraint(clause) => clause.text.clone(),
    });
    texts.chain([definition.options.clone()]).filter(|text| !text.is_empty()).collect()
}

/// Lists the items that only one list has.
fn compare(expected: &[String], found: &[String]) -> Vec<(String, &'static str)> {
    let only = |these: &[String], others: &[String], change| {
        let others: Vec<_> = others.iter().map(|it| words(it)).collect();
        let alone = these.iter().filter(|it| !others.contains(&words(it)));
        alone.map(|item| (item.clone(), change)).collect::<Vec<_>>()
    };
    [only(expected, found, "was removed"), only(found, expected, "was added")].concat()
}

/// The tokens of some SQL, without the quotes and the letter case of its names.
fn words(sql: &str) -> Vec<String> {
    let all = tokens(sql).into_iter();
    all.map(|token| token.name().map_or(token.text.into(), |name| name.to_ascii_lowercase()))
        .collect()
}
