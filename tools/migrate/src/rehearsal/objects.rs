//! Compares the catalog before and after a rehearsal.

use std::collections::BTreeMap;

use super::{Difference, gets_new_ids};
use crate::Error;
use crate::schema::{Carrier, Plan, TableId, full_name};
use crate::session::Session;

/// The objects of a catalog, by the names that the report gives them.
pub(super) type Objects = BTreeMap<String, Object>;

pub(super) struct Object {
    definition: String,
    /// Whether the plan means to change the definition.
    is_planned: bool,
}

impl Object {
    /// An object that the migration should leave as it is.
    fn lasting(definition: String) -> Self {
        Self { definition, is_planned: false }
    }
}

pub(super) async fn read(session: &mut Session, plans: &[Plan]) -> Result<Objects, Error> {
    let sql = session.sql();
    let catalog = sql.catalog(session).await?;
    let mut objects = Objects::new();
    let name = |table: TableId| full_name(&catalog.tables[table]);

    for (table, column) in &catalog.columns {
        let whole = &catalog.tables[catalog.top_level_table(*table)];
        let is_this = |plan: &Plan, carrier: &Carrier| {
            carrier.column.name == column.name && plan.tables[carrier.table].is_same(whole)
        };
        let holds_ids = plans.iter().any(|plan| plan.carriers.iter().any(|own| is_this(plan, own)));
        let is_new_key = plans.iter().any(|plan| is_this(plan, plan.key()) && !plan.widens());

        for (part, text, is_planned) in [
            ("type", column.sql_type.as_str(), holds_ids),
            ("default", column.default.as_deref().unwrap_or("none"), is_new_key),
            ("nullability", if column.nullable { "NULL" } else { "NOT NULL" }, is_new_key),
        ] {
            objects.insert(
                format!("{part} of {}.{}", name(*table), column.name),
                Object { definition: text.into(), is_planned },
            );
        }

        // The order of the columns is expected to change.
        objects
            .entry(format!("columns of {}", name(*table)))
            .and_modify(|order| order.definition += &format!(", {}", column.name))
            .or_insert_with(|| Object { definition: column.name.clone(), is_planned: true });
    }

    for index in catalog.indexes.iter().filter(|index| index.unique) {
        let object = format!("key ({}) of {}", index.columns.join(", "), name(index.table));
        objects.insert(object, Object::lasting("unique".into()));
    }

    for key in &catalog.references {
        let object = format!(
            "reference ({columns}) of {from} to {to}",
            columns = key.columns.join(", "),
            from = name(key.table),
            to = name(key.to)
        );
        let definition = format!("({}){}", key.to_columns.join(", "), key.clauses);
        objects.insert(object, Object::lasting(definition));
    }

    for object in sql.facts().rehearsing.read_objects(session).await? {
        // Skip an object that belongs to a replaced column, since it is meant to go with that
        // column.
        let is_replaced = |column: String| plans.iter().any(|plan| gets_new_ids(plan, &column));
        if !object.owning_column.is_some_and(is_replaced) {
            objects.insert(object.what, Object::lasting(object.definition.unwrap_or_default()));
        }
    }
    Ok(objects)
}

/// Lists the objects that have changed or are gone.
pub(super) fn differences(before: Objects, after: &Objects) -> impl Iterator<Item = Difference> {
    before.into_iter().filter_map(|(object, Object { definition: before, is_planned: planned })| {
        let after = after.get(&object).map_or("gone", |later| &later.definition).to_owned();
        (before != after).then_some(Difference { object, before, after, planned })
    })
}
