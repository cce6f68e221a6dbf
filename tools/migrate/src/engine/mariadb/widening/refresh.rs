//! Finds out which tables and columns of a widening the app has dropped or renamed.

use serde::Deserialize;

use super::super::{Dialect, MariaDb};
use super::{TRIGGER_KIND, copy, object_prefix};
use crate::Error;
use crate::schema::Plan;
use crate::schema::mariadb::{Drift, Originals};
use crate::session::Session;

/// Records the present [`Drift`] in the plan.
pub(super) async fn refresh(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    // A damaged plan must still open. What needs the definitions then fails.
    let Some(originals) = &plan.mariadb.originals else { return Ok(()) };
    let expected = expected_tables(plan, originals);
    let columns = writable_columns(session, &expected).await?;
    let exists = |table: &String| columns.iter().any(|column| column.table_name == *table);

    let mut drift = Drift::default();
    drift.gone.extend(expected.into_iter().filter(|name| !exists(name)));
    for (number, original) in originals.tables.iter().enumerate() {
        let table_and_copy = [plan.tables[number].name.clone(), copy(plan, number)];
        for column in &original.columns {
            let lacks_column = |table: &String| {
                let wanted = ColumnName { table_name: table.clone(), column_name: column.clone() };
                exists(table) && !columns.contains(&wanted)
            };
            if table_and_copy.iter().any(lacks_column) {
                drift.lost_columns.push((number, column.clone()));
            }
        }
    }

    // A table that seems gone may have been renamed, and then still has our triggers. A rollback
    // can only drop them if it locks the table under its new name.
    if plan.tables.iter().any(|table| drift.gone.contains(&table.name)) {
        drift.watched = tables_with_our_triggers(session, plan).await?;
    }

    plan.derived.drift = drift;
    Ok(())
}

/// The tables of the plan, those that share a foreign key with them, and the copies.
fn expected_tables(plan: &Plan, originals: &Originals) -> Vec<String> {
    let mut names = Vec::from_iter(plan.tables.iter().map(|table| table.name.clone()));
    names.extend(originals.keys.iter().flat_map(|key| [key.table.clone(), key.to.clone()]));
    // The phase `expanded` sets `plan.fence` before it creates the first copy.
    let may_have_copies = plan.fence.is_some();
    if may_have_copies {
        names.extend((0..plan.tables.len()).map(|table| copy(plan, table)));
    }
    names
}

#[derive(PartialEq, Deserialize)]
struct ColumnName {
    table_name: String,
    column_name: String,
}

/// The table and the name of each column of these tables that is not generated.
async fn writable_columns(
    session: &mut Session,
    tables: &[String],
) -> Result<Vec<ColumnName>, Error> {
    let query = format!(
        "SELECT table_name, column_name FROM information_schema.columns WHERE table_schema = DATABASE() \
         AND table_name IN ({}) AND coalesce(generation_expression, '') = ''",
        Vec::from_iter(tables.iter().map(|name| MariaDb.literal(name))).join(", ")
    );
    session.rows_as(&query, &[]).await
}

async fn tables_with_our_triggers(
    session: &mut Session,
    plan: &Plan,
) -> Result<Vec<String>, Error> {
    let ours = object_prefix(plan, TRIGGER_KIND);
    let query = format!(
        "SELECT DISTINCT event_object_table FROM information_schema.triggers \
         WHERE event_object_schema = DATABASE() AND LEFT(trigger_name, {}) = '{ours}'",
        ours.len()
    );
    session.texts(&query).await
}
