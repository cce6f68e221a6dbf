//! The checks that ask for a fact that only the operator knows.
//!
//! A new plan asks them as findings. The gates ask what has come up since, and what the plan
//! has not asked. They ask only between phases, and only on the way forward.

use crate::check::{Check, SUBSCRIBERS, ZONE};
use crate::schema::{Plan, Question};
use crate::session::Session;
use crate::store::MigrationState;
use crate::survey::{column_order, frameworks, reuse, shared_ids, zone};
use crate::{Error, Phase};

/// Returns a failed check for each question that must be answered before the phase `to`.
pub(super) async fn unanswered(
    session: &mut Session,
    state: &MigrationState,
    to: Phase,
) -> Result<Vec<Check>, Error> {
    // The phase `backfilled` resumes a backfill, whose earlier run may have been interrupted.
    if !state.is_idle() || to == Phase::Backfilled {
        return Ok(Vec::new());
    }

    let plan = &state.plan;
    let catalog = session.sql().catalog(session).await?;
    let mut questions = frameworks::questions(&catalog, plan);
    match to {
        Phase::Expanded => {
            questions.extend(reuse::question(session, plan).await?);
            questions.extend(shared_ids::question(session, &catalog, plan).await?);
        }
        // The views, which can follow `verified`, already show the final order.
        Phase::Verified | Phase::Contracted => {
            questions.extend(column_order::question(&catalog, plan));
        }
        Phase::Swapped => questions.extend(plan.swap_questions()),
        _ => {}
    }
    questions.retain(|question| !plan.is_answered(question));

    let mut checks = Vec::from_iter(questions.into_iter().map(Question::into_check));
    if !zone::is_settled(session, state).await? {
        checks
            .extend(zone::question(session, plan).await?.map(|what| Check::new(ZONE, false, what)));
    }
    if to == Phase::Contracted {
        checks.extend(subscribers(plan, state.phase));
    }
    Ok(checks)
}

/// Returns a failed check if logical subscribers must follow the next change of columns. We cannot
/// see their tables, so only the operator can tell that they are ready.
pub(crate) fn subscribers(plan: &Plan, phase: Phase) -> Option<Check> {
    let steps = plan.method().subscriber_steps(plan, phase)?;
    Some(Check::new(SUBSCRIBERS, false, steps))
}

/// Records the questions that the operator has accepted. `checks` are those of an open gate.
pub(crate) fn record_answers(plan: &mut Plan, checks: &[Check]) {
    for check in checks {
        if let Some(object) = &check.object {
            plan.accept(check.name, object.clone());
        }
    }
}
