//! Compares the tables of a widening that copies them whole. It can follow no change.

use super::{Difference, Remedy};
use crate::Error;
use crate::session::Session;
use crate::store::State;
use crate::survey::{conflict, sharing, triggers};

pub(super) async fn differences(
    session: &mut Session,
    state: &State,
) -> Result<Vec<Difference>, Error> {
    let plan = &state.plan;
    let Some(copies) = plan.table_copies() else { return Ok(Vec::new()) };
    let changes = copies.changes(session, plan).await?;
    // An earlier release may have let another migration begin, whose objects must not be dropped.
    if !changes.is_empty() {
        let mut others = sharing::others(session, &plan.name).await?;
        others.retain(State::has_begun);
        if let Some((State { plan: other, .. }, _)) = conflict::over_copies(plan, &others) {
            let subject = format!("the migration {}", other.name);
            let advice = "roll one of the two back to planned, and finish the other one first";
            return Ok(vec![Difference::advised(subject, "changed these tables", advice.into())]);
        }
    }
    let changes = changes.into_iter().map(|(it, change)| Difference::new(it, change, Remedy::Undo));
    let lacking = triggers::lacking_now(session, state).await?.into_iter();
    let lacking = lacking.map(|it| {
        Difference::unwatched(format!("table {}", plan.tables[it.table].name), &it.carriers)
    });
    Ok(changes.chain(lacking).collect())
}
