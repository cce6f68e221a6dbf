//! Compares the tables of a widening that copies them whole, as on MariaDB and MySQL. The copies
//! were made from the planned definitions, so such a migration can follow no change.

use super::{Difference, Remedy};
use crate::Error;
use crate::session::Session;
use crate::store::MigrationState;
use crate::survey::{conflict, sharing, triggers};

pub(super) async fn differences(
    session: &mut Session,
    state: &MigrationState,
) -> Result<Vec<Difference>, Error> {
    let plan = &state.plan;
    let Some(copies) = plan.table_copies() else { return Ok(Vec::new()) };
    let changes = copies.changes(session, plan).await?;

    // Another migration may have begun on these tables. Its columns and
    // triggers look like changes by the app, and the advice to undo them would break that
    // migration.
    if !changes.is_empty() {
        let mut others = sharing::other_migrations(session, &plan.name).await?;
        others.retain(MigrationState::has_begun);
        if let Some((MigrationState { plan: other, .. }, _)) = conflict::over_copies(plan, &others)
        {
            let subject = format!("the migration {}", other.name);
            let advice = "roll one of the two back to planned, and finish the other one first";
            return Ok(vec![Difference::advised(subject, "changed these tables", advice.into())]);
        }
    }

    let mut differences = Vec::new();
    for (subject, change) in changes {
        differences.push(Difference::new(subject, change, Remedy::Undo));
    }
    for lacking in triggers::missing_in_current_phase(session, state).await? {
        let subject = format!("table {}", plan.tables[lacking.table].name);
        differences.push(Difference::unwatched(subject, &lacking.carriers));
    }
    Ok(differences)
}
