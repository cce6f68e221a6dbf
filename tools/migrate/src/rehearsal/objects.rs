//! Compares the catalog before and after a rehearsal.

use std::collections::BTreeMap;

use super::{Difference, gets_new_ids};
use crate::Error;
use crate::engine::dialect;
use crate::schema::{Plan, full_name};
use crate::session::Session;

/// The definition of each object by its name, and whether the plan means to change it.
pub(super) type Objects = BTreeMap<String, (String, bool)>;

pub(super) async fn read(session: &mut Session, plan: &Plan) -> Result<Objects, Error> {
    let sql = dialect(plan.engine);
    let (catalog, mut objects) = (sql.catalog(session).await?, Objects::new());
    let name = |table: usize| full_name(&catalog.tables[table]);
    for (table, column) in &catalog.columns {
        let whole = &catalog.tables[catalog.whole(*table)];
        let carrier = plan
            .carriers
            .iter()
            .position(|it| it.column.name == column.name && plan.tables[it.table].is_same(whole));
        let is_new_key = carrier == Some(0) && !plan.widens();
        for (part, text, is_planned) in [
            ("type", column.sql_type.as_str(), carrier.is_some()),
            ("default", column.default.as_deref().unwrap_or("none"), is_new_key),
            ("nullability", if column.nullable { "NULL" } else { "NOT NULL" }, is_new_key),
        ] {
            objects.insert(
                format!("{part} of {}.{}", name(*table), column.name),
                (text.into(), is_planned),
            );
        }
        objects
            .entry(format!("columns of {}", name(*table)))
            .and_modify(|(order, _)| *order += &format!(", {}", column.name))
            .or_insert_with(|| (column.name.clone(), true));
    }
    for index in catalog.indexes.iter().map(|found| &found.index).filter(|it| it.unique) {
        let object = format!("key ({}) of {}", index.columns.join(", "), name(index.table));
        objects.insert(object, ("unique".into(), false));
    }
    for it in &catalog.references {
        let object = format!(
            "reference ({}) of {} to {}",
            it.columns.join(", "),
            name(it.table),
            name(it.to)
        );
        objects.insert(object, (format!("({}){}", it.to_columns.join(", "), it.clauses), false));
    }
    for object in sql.facts().rehearsing.read_objects(session).await? {
        if !object.owning_column.is_some_and(|column| gets_new_ids(plan, &column)) {
            objects.insert(object.what, (object.definition.unwrap_or_default(), false));
        }
    }
    Ok(objects)
}

/// Lists the objects that have changed or are gone.
pub(super) fn differences(before: Objects, after: &Objects) -> impl Iterator<Item = Difference> {
    before.into_iter().filter_map(|(object, (before, planned))| {
        let after = after.get(&object).map_or("gone", |(text, _)| text).to_owned();
        (before != after).then_some(Difference { object, before, after, planned })
    })
}
