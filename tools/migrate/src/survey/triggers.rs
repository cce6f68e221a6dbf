//! Finds the migration's triggers that have been dropped or disabled.

use crate::Error;
use crate::engine::expected::Expected;
use crate::engine::missing;
use crate::schema::Plan;
use crate::session::Session;
use crate::store::MigrationState;

/// Lists what lacks a trigger in the present phase. The steps of the last phase check for themselves.
pub(crate) async fn missing_in_current_phase(
    session: &mut Session,
    state: &MigrationState,
) -> Result<Vec<Expected>, Error> {
    if !state.has_new_ids() {
        return Ok(Vec::new());
    }

    let MigrationState { plan, phase, .. } = state;
    // Between two phases, the triggers of either one may be in place.
    let (later, earlier) = match state.way_back() {
        Some(phases) if !state.is_idle() => phases,
        _ => (*phase, *phase),
    };
    lacking(session, plan, plan.method().expected_triggers(plan, [earlier, later])).await
}

/// Returns those of `expected` that lack a trigger.
pub(crate) async fn lacking(
    session: &mut Session,
    plan: &Plan,
    expected: Vec<Expected>,
) -> Result<Vec<Expected>, Error> {
    // The query's only column is a position in `expected`.
    let rows = session.rows(&missing::lacking(plan, &expected), &[]).await?;
    let positions = rows.iter().map(|row| row.integer(0)).collect::<Result<Vec<_>, _>>()?;

    let mut lacking = Vec::new();
    for (position, entry) in (0..).zip(expected) {
        if positions.contains(&position) && !are_hidden(session, &entry).await? {
            lacking.push(entry);
        }
    }
    Ok(lacking)
}

/// Whether all these triggers exist, but this user may not see them.
async fn are_hidden(session: &mut Session, expected: &Expected) -> Result<bool, Error> {
    for names in &expected.triggers {
        let mut is_hidden = false;
        for name in names {
            is_hidden |= session.sql().hides_trigger(session, name).await?;
        }
        if !is_hidden {
            return Ok(false);
        }
    }
    Ok(true)
}
