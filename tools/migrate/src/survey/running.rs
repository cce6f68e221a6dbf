//! Handles a request to plan a table that another migration is already changing.

use crate::schema::{Column, Table};
use crate::session::Session;
use crate::store::{self, MigrationState};
use crate::{Error, Phase};

/// Returns the unfinished migration that is changing this table, if any.
///
/// If the state tables cannot be read, this returns `None` instead of an error. A role without
/// access to those tables can then still make a plan.
pub(super) async fn of_table(session: &mut Session, table: &Table) -> Option<MigrationState> {
    store::states(session).await.ok()?.into_iter().find(|state| {
        state.has_begun() && state.phase < Phase::Contracted && state.plan.root().is_same(table)
    })
}

/// Checks whether a request for a new plan conflicts with the `running` migration. If it does,
/// returns an error that names that migration. Otherwise returns `planned` unchanged.
///
/// There is a conflict in two cases:
///
/// - The requested key is the running migration's new column.
/// - Planning failed. The likely cause is that the running migration already uses the names that
///   the new plan needs.
pub(super) fn check_conflict<T>(
    running: Option<MigrationState>,
    key: &Column,
    planned: Result<T, Error>,
) -> Result<T, Error> {
    match running {
        Some(MigrationState { plan, phase, .. })
            if planned.is_err() || plan.key().new == key.name =>
        {
            Err(Error::Exists { name: plan.name, phase })
        }
        _ => planned,
    }
}
