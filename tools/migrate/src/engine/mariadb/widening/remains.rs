//! Reads what the app has left of a widening's tables and columns. A rollback must work with that, and
//! a trigger that names a missing column fails every write.

use serde::{Deserialize, Serialize};

use super::super::{Dialect, MariaDb};
use super::originals::Originals;
use super::{PREFIX, copy, own_prefix};
use crate::Error;
use crate::schema::{Plan, Property};
use crate::session::Session;

/// How the tables differ from the plan. The default stands for no difference.
#[derive(Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Remains {
    /// The names of the tables and copies that no longer exist.
    pub(super) gone: Vec<String>,
    /// If a table is gone, the names of all tables that have our triggers. It may have been renamed.
    pub(super) watched: Vec<String>,
    /// The columns that a table or its copy no longer has, each with its position in `plan.tables`.
    pub(super) lost_columns: Vec<(usize, String)>,
}

impl Remains {
    pub(super) fn of(plan: &Plan) -> Self {
        plan.json_of(Property::Remains).unwrap_or_default()
    }

    /// Whether triggers can still find the copy of each row of this table.
    pub(super) fn can_repeat(&self, plan: &Plan, table: usize) -> bool {
        let is_lost = |name: &String| self.lost_columns.contains(&(table, name.clone()));
        !self.gone.contains(&plan.tables[table].name)
            && !self.gone.contains(&copy(plan, table))
            && !plan.tables[table].key.iter().any(|column| is_lost(&column.name))
    }
}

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
        let ours = own_prefix(plan, PREFIX);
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
