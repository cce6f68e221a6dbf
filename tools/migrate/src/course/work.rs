//! Lists the SQL of the backfill and the verification, for display to the operator.

use crate::backfill;
use crate::engine::Step;
use crate::schema::{KEY, Plan};
use crate::verify;
use crate::{Error, Phase};

/// Returns the backfill or verification SQL that runs when the migration enters the phase `to`.
/// Parameters appear as `?`.
pub(crate) fn work(plan: &Plan, to: Phase) -> Result<Vec<Step>, Error> {
    Ok(match to {
        Phase::Backfilling if backfill::generates_ids(plan, KEY) => backfill::to_plan(plan),
        Phase::Backfilled => backfill::to_fill(plan)?,
        Phase::Verified => verify::to_verify(plan),
        _ => Vec::new(),
    })
}
