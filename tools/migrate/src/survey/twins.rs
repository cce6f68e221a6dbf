//! Finds another migrated table that has the same new ids. Two backfills give the same id to rows of
//! the same time, such as a user and their team.

use super::sample::ids_in;
use crate::Error;
use crate::engine::text_repair::Search;
use crate::schema::{Catalog, Column, Table};
use crate::session::Session;
use crate::store::{Forgotten, forgotten, migration_names, states};

/// How many values are looked up in a table, before a slower query compares all of them.
const FIRST_ROWS: usize = 1_000;

/// Finds a table that has every matching value of the rows that meet the SQL condition `among`.
pub(super) async fn find_twin<'a>(
    session: &mut Session,
    catalog: &'a Catalog,
    search: &Search<'_>,
    among: &str,
) -> Result<Option<&'a Table>, Error> {
    let first_ids = session.texts(&search.first_ids_query(among, FIRST_ROWS)).await?;

    for (table, key) in migrated_keys(session, catalog).await? {
        if table.is_same(search.plan.root()) {
            continue;
        }

        // A lookup rules out most tables before the slow query, and those that we may not read.
        let name = session.sql().name_of(table);
        let common = ids_in(session, &name, key, first_ids.iter().map(String::as_str)).await;
        if common.unwrap_or_default().is_empty() {
            continue;
        }

        let query = search.any_match_query(among, Some((table, key)));
        if session.row(&query, &[]).await?.is_none() {
            return Ok(Some(table));
        }
    }
    Ok(None)
}

/// Returns the columns that hold the new ids of any migration, even an unfinished or forgotten one.
async fn migrated_keys<'a>(
    session: &mut Session,
    catalog: &'a Catalog,
) -> Result<Vec<(&'a Table, &'a Column)>, Error> {
    let mut plans = Vec::from_iter(states(session).await?.into_iter().map(|state| state.plan));

    // Earlier releases kept only the name of a forgotten migration, which is usually its table's.
    let names = migration_names(session).await?;
    for name in &names {
        if let Some(Forgotten::WithPlan(plan)) = forgotten(session, name).await? {
            plans.push(*plan);
        }
    }

    let has_new_ids = |&(table, column): &(&Table, &Column)| {
        let own = Vec::from_iter(plans.iter().filter(|plan| plan.root().is_same(table)));
        let is_migrated = !own.is_empty() || names.contains(&table.name);
        let is_new_column = own.iter().any(|plan| plan.key().new == column.name);
        is_new_column || (is_migrated && catalog.is_primary_key(table, column))
    };
    Ok(catalog.all_columns().filter(has_new_ids).collect())
}
