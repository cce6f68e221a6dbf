//! Detects schema changes that the app has made since the plan. Steps recreate tables and indexes
//! from the plan's SQL, so they would silently undo such a change.
//!
//! An *item* is the text of a column, of a constraint, or of a table's options.

use super::definition::{Definition, Item};
use super::index::{self, uses_value_of};
use super::parser::parse;
use super::table::{self, Form};
use super::tokens::tokens;
use crate::schema::{Catalog, Index, Made, Plan};

/// Lists each changed object, with its change.
pub(super) fn find(plan: &Plan, catalog: &Catalog) -> Vec<(String, String)> {
    if !plan.is_rebuilt() {
        return Vec::new();
    }

    // A swapped table may lack the keys on the old ids (see `refit.rs`). That form must not be
    // reported as a change by the app.
    let mut without_old_keys = plan.clone();
    without_old_keys.sqlite.keeps_old_keys = false;

    let mut changes = Vec::new();
    for (number, table) in plan.tables.iter().enumerate() {
        let found = match sql_of(catalog, Made::Table, &table.name).map(parse) {
            Some(Ok(definition)) => items(plan, number, &definition),
            // If the table is gone or unreadable, all its items are reported as removed.
            Some(Err(_)) | None => Vec::new(),
        };

        // An interrupted command leaves any of these forms, so the one that fits best counts.
        let forms = [
            expected(plan, number, Form::Original),
            expected(plan, number, Form::Both),
            expected(&without_old_keys, number, Form::Both),
        ];
        let differences = forms.iter().flatten().map(|expected| compare(expected, &found));
        for (item, change) in differences.min_by_key(Vec::len).unwrap_or_default() {
            changes.push((format!("`{item}` of {}", table.name), change.into()));
        }
    }

    for planned in &plan.indexes {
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
    if !plan.is_rebuilt() || !plan.details.are_complete {
        return Vec::new();
    }

    let differs = |planned: &&Index| {
        let original = sql_of(catalog, Made::Index, &planned.name);
        let twin = index::twin(plan, planned);
        let can_have_twin = original.is_some_and(|sql| !uses_old_values(plan, planned.table, sql));
        can_have_twin
            && sql_of(catalog, Made::Index, &twin.name)
                .is_some_and(|sql| words(sql) != words(&twin.sql))
    };
    plan.indexes.iter().filter(differs).collect()
}

fn sql_of<'a>(catalog: &'a Catalog, what: Made, name: &str) -> Option<&'a str> {
    let found = catalog.definitions.iter().find(|made| made.what == what && made.name == name);
    found.map(|definition| definition.sql.as_str())
}

fn uses_old_values(plan: &Plan, table: usize, index_sql: &str) -> bool {
    plan.carriers_of(table).any(|carrier| uses_value_of(index_sql, &carrier.column.name))
}

/// The columns, constraints and options that a table has in this form.
fn expected(plan: &Plan, number: usize, form: Form) -> Option<Vec<String>> {
    // A form that cannot be built or parsed gives nothing to compare with. If the plan's definition
    // is at fault, each step that recreates the table reports that error.
    let created = table::create(plan, number, form, "expected").ok()?;
    Some(items(plan, number, &parse(created.first()?).ok()?))
}

/// The strings of the columns, constraints and options of `plan.tables[number]`. They omit the new
/// columns, unless the app has given them clauses.
fn items(plan: &Plan, number: usize, definition: &Definition) -> Vec<String> {
    let is_new = |name: &str| plan.carriers_of(number).any(|carrier| carrier.new == name);
    let texts = definition.items.iter().map(|item| match item {
        Item::Column(column) if is_new(&column.name) && column.clauses.is_empty() => String::new(),
        Item::Column(column) => column.text.clone(),
        Item::Constraint(clause) => clause.text.clone(),
    });
    texts.chain([definition.options.clone()]).filter(|text| !text.is_empty()).collect()
}

/// Lists the items that only one list has.
fn compare(expected: &[String], found: &[String]) -> Vec<(String, &'static str)> {
    let only = |these: &[String], others: &[String], change| {
        let others: Vec<_> = others.iter().map(|item| words(item)).collect();
        let alone = these.iter().filter(|item| !others.contains(&words(item)));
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
