//! Adds what an earlier release has left out of a migration that it began.
//!
//! This module decides what is due when, and each engine supplies the SQL in [`Method::fit`]. The other
//! code builds its steps as if this release had begun the migration.
//!
//! | engine | what a migration may lack | when it is added |
//! |---|---|---|
//! | MariaDB | [`Fitting::Blanks`] | with the next phase change after `constrained` |
//! | PostgreSQL | [`Fitting::WrappingSequence`] | with the next advance before the last phase |
//! | PostgreSQL | [`Fitting::LookupView`] | by `idgen migrate views` |
//!
//! # What needs no step here
//!
//! Other omissions are made up by a step that every migration runs, or are tolerated until its end.
//! Take care not to require these objects:
//!
//! - Releases before 0.3.0 created no trigger for REPLACE on SQLite, and none against stale ids on the
//!   servers. The next step that replaces the triggers creates them. Those releases would not drop
//!   them, so each must be harmless without the old columns, or have a name that they do drop.
//! - Early releases created PostgreSQL's triggers in the default mode instead of ALWAYS, and began the
//!   last phase by dropping all triggers. [`Method::restore_triggers`] creates those again.
//! - Early releases gave the wide columns on PostgreSQL no statistics in `constrained`. The last phase
//!   checks for them.
//! - Before 0.1.5, SQLite's swap left no keys on the old ids. The comparison accepts such tables.
//! - The first release with views recorded neither their tables nor their aliases, and created no
//!   trigger for the key. A refresh of the views completes them, and until then the gates only warn.
//!
//! [`Method::fit`]: super::Method::fit
//! [`Method::restore_triggers`]: super::Method::restore_triggers

use super::Step;
use super::dialect::Dialect;
use super::method::Fitting;
use crate::schema::Plan;
use crate::{Error, Phase};

/// Returns the steps that follow those into the phase `to`.
pub(super) fn after_advance(plan: &Plan, to: Phase) -> Result<Vec<Step>, Error> {
    let mut steps = blanks(plan, to)?;

    // Entering `expanded` changes the sequence itself, and the last phase ends its use.
    let has_begun = plan.fence.is_some();
    if has_begun && Phase::Expanded < to && to < Phase::Contracted {
        steps.extend(plan.method().fit(plan, Fitting::WrappingSequence, to)?);
    }
    Ok(steps)
}

/// Returns the steps that follow those out of the phase `from`.
pub(super) fn after_rollback(plan: &Plan, from: Phase) -> Result<Vec<Step>, Error> {
    blanks(plan, from)
}

/// Returns the steps that precede the creation of views for a migration in this phase.
pub(super) fn before_views(plan: &Plan, phase: Phase) -> Result<Vec<Step>, Error> {
    plan.method().fit(plan, Fitting::LookupView, phase)
}

/// Returns the statement that drops the trigger which releases 0.1.5 to 0.1.8 created on SQLite's state
/// table in the swap. It must run when the migration leaves `swapped` in either direction.
pub(super) fn drop_rollback_guard(sql: &dyn Dialect, plan: &Plan) -> String {
    format!("DROP TRIGGER IF EXISTS {}", sql.own_name(&format!("{}_rollback", plan.name)))
}

/// The first release set no blanks. The steps of `constrained` and `swapped` set them anyway.
fn blanks(plan: &Plan, phase: Phase) -> Result<Vec<Step>, Error> {
    let is_due = matches!(phase, Phase::Verified | Phase::ReadingNew | Phase::OldWritesStopped);
    let are_lacking = plan.mariadb.tables.iter().any(|(_, table)| table.lacks_blanks);
    if !is_due || !are_lacking {
        return Ok(Vec::new());
    }
    plan.method().fit(plan, Fitting::Blanks, phase)
}
