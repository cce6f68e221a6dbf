//! Reads from the server what the app has left of a widening's tables and columns.

use super::super::{Dialect, MariaDb};
use super::originals::Originals;
use super::remains::Remains;
use super::{TRIGGER_KIND, copy, object_prefix};
use crate::Error;
use crate::schema::{Plan, Property};
use crate::session::Session;

pub(super) async fn refresh(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let originals = Originals::of(plan)?;
    let mut names = Vec::from_iter(plan.tables.iter().map(|table| table.name.clone()));
    names.extend(originals.keys.iter().flat_map(|key| [key.table.clone(), key.to.clone()]));
    // The plan gets its fence before the first copy is created.
    names.extend((0..plan.tables.len()).filter(|_| plan.fence.is_some()).map(|it| copy(plan, it)));
    let query = format!(
        "SELECT table_name, column_name FROM information_schema.columns WHERE table_schema = DATABASE() \
         AND table_name IN ({}) AND coalesce(generation_expression, '') = ''",
        Vec::from_iter(names.iter().map(|name| MariaDb.literal(name))).join(", ")
    );
    let rows = session.rows(&query, &[]).await?;
    let present =
        Vec::from_iter(rows.iter().filter_map(|row| row.optional(0).zip(row.optional(1))));
    let exists = |table: &String| present.iter().any(|it| it.0 == *table);
    let mut remains = Remains::default();
    remains.gone.extend(names.into_iter().filter(|name| !exists(name)));
    for (number, original) in originals.tables.iter().enumerate() {
        let both = [plan.tables[number].name.clone(), copy(plan, number)];
        let is_lost = |column: &&String| {
            both.iter().any(|table| {
                exists(table) && !present.contains(&(table.clone(), (*column).clone()))
            })
        };
        remains
            .lost_columns
            .extend(original.columns.iter().filter(is_lost).map(|it| (number, it.clone())));
    }
    if plan.tables.iter().any(|table| remains.gone.contains(&table.name)) {
        let ours = object_prefix(plan, TRIGGER_KIND);
        let query = format!(
            "SELECT DISTINCT event_object_table FROM information_schema.triggers \
             WHERE event_object_schema = DATABASE() AND LEFT(trigger_name, {}) = '{ours}'",
            ours.len()
        );
        remains.watched = session.texts(&query).await?;
    }
    let text = serde_json::to_string(&remains).ok().filter(|_| remains != Remains::default());
    plan.set_text(Property::Remains, text);
    Ok(())
}
