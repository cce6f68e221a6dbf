//! What the finished migrations of a database tell a later one about its columns.
//!
//! A migration without a rename leaves `owner_id` as `owner_id_new`. Heuristics no longer recognise
//! such a name, and the operator's answers may still have the former one.

use crate::schema::{Catalog, Column, Plan, Table};
use crate::session::Session;
use crate::store::{self, Forgotten};
use crate::{Error, Phase};

/// The plans of the migrations that have passed their last phase.
pub(super) struct Earlier(Vec<Plan>);

impl Earlier {
    /// Finds none if this role may not read the state of migrations, so that it can still make a plan.
    pub(super) async fn read(session: &mut Session) -> Result<Self, Error> {
        match plans(session).await {
            Err(error) if error.is_connection_lost() => Err(error),
            read => Ok(Self(read.unwrap_or_default())),
        }
    }

    /// Returns the type column, if an earlier migration has replaced the ids of some types in `column`.
    pub(super) fn type_column<'a>(
        &self,
        catalog: &'a Catalog,
        table: &Table,
        column: &Column,
    ) -> Option<&'a Column> {
        self.0.iter().find_map(|plan| {
            let mut carriers = plan.carriers_of(plan.table_number(table)?);
            let carrier =
                carriers.find(|own| [&own.column.name, &own.new].contains(&&column.name))?;
            let (types, _) = plan.declared(carrier)?.when?;
            catalog.column(table, &types.name)
        })
    }

    /// Lists the columns that have lost a name to a migration, each with that former name.
    pub(super) fn renamed<'a>(
        &'a self,
        catalog: &'a Catalog,
    ) -> Vec<(&'a Table, &'a str, &'a Column)> {
        let mut renamed = Vec::new();
        for plan in &self.0 {
            for carrier in &plan.carriers {
                let table = &plan.tables[carrier.table];
                let former = carrier.column.name.as_str();
                if catalog.column(table, former).is_none()
                    && let Some(column) = self.successor(catalog, table, former)
                {
                    renamed.push((table, former, column));
                }
            }
        }
        renamed
    }

    /// Follows a column through the migrations that have replaced it. A name that has not
    /// grown ends the search, which therefore cannot go in circles.
    fn successor<'a>(&self, catalog: &'a Catalog, table: &Table, name: &str) -> Option<&'a Column> {
        self.0.iter().find_map(|plan| {
            let new = plan.twin(plan.table_number(table)?, name);
            if new.len() <= name.len() {
                return catalog.column(table, new);
            }
            catalog.column(table, new).or_else(|| self.successor(catalog, table, new))
        })
    }
}

async fn plans(session: &mut Session) -> Result<Vec<Plan>, Error> {
    let states = store::states(session).await?.into_iter();
    let contracted = states.filter(|state| state.phase == Phase::Contracted);
    let mut plans = Vec::from_iter(contracted.map(|state| state.plan));

    for name in store::migration_names(session).await? {
        if let Some(Forgotten::WithPlan(plan)) = store::forgotten(session, &name).await? {
            plans.push(*plan);
        }
    }
    Ok(plans)
}
