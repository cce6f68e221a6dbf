//! Finds declarations that would replace the ids of another table. Every declaration that replaces
//! ids passes this check, whether the migration replaces them or a repair.

use super::hint::{evidence_of_own_ids, other_named_table};
use super::polymorphic::{Meaning, find_type_column, read_type, read_types};
use crate::Error;
use crate::check::TYPES;
use crate::engine::{dialect, type_constant};
use crate::schema::{Catalog, Column, Finding, Plan, Table};
use crate::session::Session;

/// Examines a column that is declared for all its rows.
pub(super) async fn of_column(
    session: &mut Session,
    catalog: &Catalog,
    plan: &Plan,
    table: &Table,
    column: &Column,
) -> Result<Option<Finding>, Error> {
    let name = format!("{}.{}", table.name, column.name);
    let root = &plan.root().name;

    let mut has_our_type = false;
    if let Some(type_column) = find_type_column(session, catalog, plan, table, column).await? {
        let has_id = format!("c.{} IS NOT NULL", dialect(plan.engine).quote(&column.name));
        let found = read_types(session, catalog, plan, table, type_column, &has_id).await?;
        let types = &type_column.name;

        if found.len() > 1 {
            let what = format!(
                "{name} is declared for all its rows, but {types} has {count} values: ids of other tables \
                 would be replaced as if they were ids of {root}; declare it as {name}:{types}=VALUE, or \
                 accept this if every row refers to {root}",
                count = found.len()
            );
            return Ok(Some(Finding::stop(TYPES, what).about(&name)));
        }
        if let Some(Meaning::Other(other)) = found.first().map(|only| &only.meaning) {
            return Ok(Some(finding(plan, &name, &format!("{types} names the table {other}"))));
        }
        has_our_type = found.iter().any(|only| only.meaning == Meaning::Migrated);
    }

    let foreign_key = catalog.references.iter().find(|key| {
        catalog.tables[key.table].is_same(table) && key.columns == [column.name.as_str()]
    });
    let evidence = if let Some(key) = foreign_key {
        Some(format!("has a foreign key to {}", catalog.tables[key.to].name))
    } else if let Some(other) = other_named_table(catalog, plan, table, column) {
        Some(format!("is named after the table {}", other.name))
    } else if has_our_type {
        None
    } else {
        evidence_of_own_ids(catalog, plan, table, column).map(String::from)
    };
    Ok(evidence.map(|evidence| finding(plan, &name, &evidence)))
}

/// Examines a text reference, which may be declared for one value of a type column.
pub(super) async fn of_text_reference(
    session: &mut Session,
    catalog: &Catalog,
    plan: &Plan,
    table: &Table,
    column: &Column,
    of_type: Option<(&Column, &str)>,
) -> Result<Option<Finding>, Error> {
    let Some((types, value)) = of_type else {
        return of_column(session, catalog, plan, table, column).await;
    };

    let name = format!("{}.{}:{}={value}", table.name, column.name, types.name);
    Ok(match meaning_of(session, catalog, plan, table, types, value).await? {
        Some(Meaning::Other(other)) => Some(of_other_type(plan, &name, &other)),
        _ => None,
    })
}

/// Returns the table that a value of the type column stands for, or `None` if no row has that value.
pub(super) async fn meaning_of(
    session: &mut Session,
    catalog: &Catalog,
    plan: &Plan,
    table: &Table,
    types: &Column,
    value: &str,
) -> Result<Option<Meaning>, Error> {
    let cell = format!("c.{}", dialect(plan.engine).quote(&types.name));
    let rows = format!("{cell} = {}", type_constant(plan, types, value));
    let found = read_type(session, catalog, plan, table, (types, value), &rows).await?;
    Ok(found.map(|found| found.meaning))
}

/// Returns the finding for a declared type that stands for the table `other`.
pub(super) fn of_other_type(plan: &Plan, name: &str, other: &str) -> Finding {
    finding(plan, name, &format!("this type names the table {other}"))
}

fn finding(plan: &Plan, name: &str, evidence: &str) -> Finding {
    let what = format!(
        "{name} is declared, but {evidence}: its ids would be replaced as if they were ids of \
         {root}; remove the declaration, or accept this if they are",
        root = plan.root().name
    );
    Finding::stop(TYPES, what).about(name)
}
