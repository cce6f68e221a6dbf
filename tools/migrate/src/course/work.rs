//! Lists the SQL of the backfill and the verification, for display to the operator.

use crate::Phase;
use crate::backfill;
use crate::engine::Step;
use crate::schema::Plan;
use crate::verify;

/// Returns the backfill or verification SQL that runs when the migration enters the phase `to`.
/// Parameters appear as `?`.
pub(crate) fn work(plan: &Plan, to: Phase) -> Vec<Step> {
    match to {
        Phase::Backfilling if !backfill::copies(plan, 0) => backfill::to_plan(plan),
        Phase::Backfilled => backfill::to_fill(plan),
        Phase::Verified => verify::to_verify(plan),
        _ => Vec::new(),
    }
}
