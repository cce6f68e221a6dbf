//! Gates: the checks that must succeed before a migration changes its phase.
//!
//! A check *blocks* its gate if it has failed and the operator has not accepted it.

mod apps;
mod clients;
mod keys;
mod leftovers;
pub(crate) mod locks;
mod needed;
mod objects;
pub(crate) mod owners;
pub(crate) mod questions;
mod rows;
pub(crate) mod schema;
mod storage;
pub(crate) mod triggers;
mod verdict;
pub(crate) mod views;

pub(crate) use apps::no_instance_remains;
pub(crate) use objects::no_program_uses_new_names;
pub(crate) use rows::{advice_on_mismatch, row_check_names, run_row_checks};
pub(crate) use verdict::{
    blocks_gate, check_accepted_names, enforce, enforce_findings, enforce_without_accept_hint,
    reason_to_wait,
};

use crate::check::{Check, DEPENDENTS, ON_UPDATE, ROWID, SCHEMA};
use crate::engine::{Side, dialect};
use crate::options::Options;
use crate::schema::Plan;
use crate::session::Session;
use crate::store::{Activity, MigrationState};
use crate::{Error, Phase};

/// Runs the checks that must pass before the migration enters the phase `to`. The slow checks that
/// read every table are left to `run_row_checks`.
pub(crate) async fn checks_for_advance(
    session: &mut Session,
    state: &MigrationState,
    to: Phase,
    options: &Options,
) -> Result<Vec<Check>, Error> {
    if let Some(check) = check_adoption_finished(session, &state.plan).await? {
        return Ok(vec![check]);
    }

    let schema = match state.phase {
        Phase::Planned => schema::as_planned(session, &state.plan).await?,
        _ => {
            let (check, _differences) = schema::check_for_advance(session, state, to).await?;
            check
        }
    };
    append_checks(
        vec![schema],
        other_checks_for_advance(session, state, to, options).await,
        options,
    )
}

/// Appends the `later` checks to the `earlier` ones, or passes on their error.
///
/// There is one exception. If the app has dropped a table or a column, the check `schema` fails
/// and says how to bring it back, while the later queries fail on that same object. Their error would
/// hide the advice, so only the earlier checks are returned. The gate stays closed, and any unrelated
/// error appears once `schema` has passed or is accepted.
pub(crate) fn append_checks(
    mut earlier: Vec<Check>,
    later: Result<Vec<Check>, Error>,
    options: &Options,
) -> Result<Vec<Check>, Error> {
    let schema_blocks_gate =
        earlier.iter().any(|check| check.name == SCHEMA && blocks_gate(check, options));
    if schema_blocks_gate && later.is_err() {
        return Ok(earlier);
    }

    earlier.extend(later?);
    Ok(earlier)
}

/// The checks of `checks_for_advance`, apart from `schema`.
async fn other_checks_for_advance(
    session: &mut Session,
    state: &MigrationState,
    to: Phase,
    options: &Options,
) -> Result<Vec<Check>, Error> {
    let mut checks = Vec::new();
    // An app instance must never be more than one phase behind the database. So every instance must
    // have reached the current phase before the next one begins.
    if to > Phase::Expanded && state.plan.has_phase(Phase::DualWrite) {
        checks.push(apps::instances_follow_phase(session, state, options).await?);
    }
    if to <= Phase::Backfilled {
        checks.push(backfill_fires_no_trigger(session, &state.plan).await?);
    }
    // From these phases on, clients may write a row with only its new id: first through views, then
    // through the app's library. The app's own triggers must cope with that.
    if matches!(to, Phase::Verified | Phase::OldWritesStopped) {
        checks.extend(objects::unready_app_triggers(&state.plan));
    }
    if to >= Phase::ReadingNew && !state.is_contracting() {
        checks.extend(keys::sequence_numbers_as_new_ids(session, &state.plan).await?);
    }

    match to {
        Phase::Expanded => {
            checks.push(objects::programs_survive_new_columns(session, &state.plan).await?);
            checks.extend(keys::conflicting_migration(session, &state.plan).await?);
        }
        Phase::DualWrite => checks.push(apps::clocks_reached_fence(session, state, options).await?),
        Phase::Swapped => {
            checks.push(clients::shadow_reads(session, state).await?);
            checks.push(objects::key_dependents(session, &state.plan, Side::Old).await?);
            if dialect(state.plan.engine).facts().swap_drops_index {
                checks.extend(objects::unmovable_foreign_keys(session, &state.plan).await?);
            }
        }
        Phase::OldWritesStopped => {
            checks.push(clients::old_writers(session, state, options).await?)
        }
        Phase::Contracted => checks.extend(before_last_phase(session, state, options).await?),
        _ => {}
    }

    let altered = locks::altered_tables(state, to);
    // This check records its results in the plan. A gate changes nothing, so it passes a copy.
    checks.extend(
        locks::check_and_record(session, &mut state.plan.clone(), &altered, to, options).await?,
    );
    checks.extend(views::checks(session, state).await?);
    checks.extend(questions::unanswered(session, state, to).await?);
    if checks.iter().all(|check| check.name != ROWID) {
        checks.extend(state.plan.rowid_warning().map(|warning| Check::new(ROWID, true, warning)));
    }
    Ok(checks)
}

/// The checks that only the phase `contracted` needs, because it drops the old ids.
async fn before_last_phase(
    session: &mut Session,
    state: &MigrationState,
    options: &Options,
) -> Result<Vec<Check>, Error> {
    let plan = &state.plan;
    let mut checks = Vec::new();

    // If an interrupted `contracted` phase is being resumed, do not look for clients that write only
    // old ids. It is too late for a rollback, and the counter that shows those clients may already
    // have been dropped.
    if !state.is_contracting() && plan.has_phase(Phase::OldWritesStopped) {
        checks.push(clients::old_writers(session, state, options).await?);
        checks.extend(clients::key_default(session, plan).await?);
    }

    checks.extend(triggers::none_missing_before_last_phase(session, state, options).await?);
    checks.extend(triggers::after_exchange(session, plan).await?);
    checks.extend(keys::migrations_needing_old_ids(session, plan).await?);
    if !has_replaced_columns(session, state).await? {
        checks.extend(objects::dependents(session, plan).await?);
    }
    Ok(checks)
}

/// Whether the interrupted last phase of a widening has already given the old names to the wide
/// columns. Objects that use these names then depend on the wide columns, and must not be reported.
/// That includes our own foreign keys that are not validated yet.
async fn has_replaced_columns(
    session: &mut Session,
    state: &MigrationState,
) -> Result<bool, Error> {
    match state.plan.method().has_dropped_nothing(&state.plan) {
        Some(query) if state.plan.widens() && state.is_contracting() => {
            let has_dropped_nothing = session.number(&query, &[]).await? != 0;
            Ok(!has_dropped_nothing)
        }
        _ => Ok(false),
    }
}

/// Checks that the backfill's updates will fire none of the app's triggers, except for those that
/// the operator accepted with the plan.
pub(crate) async fn backfill_fires_no_trigger(
    session: &mut Session,
    plan: &Plan,
) -> Result<Check, Error> {
    let mut fired = plan.triggers_fired_by_backfill(session).await?;
    fired.retain(|question| !plan.is_answered(question));
    let added: Vec<_> = fired.into_iter().map(|question| question.text).collect();

    let fine = "the backfill fires no trigger that was not accepted";
    Ok(Check::of_list(ON_UPDATE, &added, fine, |_| added.join("; ")))
}

/// Runs the checks that must pass before a rollback. The slow checks that read every table are left
/// to `run_row_checks`.
pub(crate) async fn checks_for_rollback(
    session: &mut Session,
    state: &MigrationState,
    options: &Options,
) -> Result<Vec<Check>, Error> {
    if let Some(check) = check_adoption_finished(session, &state.plan).await? {
        return Ok(vec![check]);
    }

    let schema = schema::check_for_rollback(session, state).await?;
    append_checks(vec![schema], other_checks_for_rollback(session, state, options).await, options)
}

/// The checks of `checks_for_rollback`, apart from `schema`.
async fn other_checks_for_rollback(
    session: &mut Session,
    state: &MigrationState,
    options: &Options,
) -> Result<Vec<Check>, Error> {
    let mut checks = Vec::new();
    if state.plan.has_phase(Phase::DualWrite) {
        checks.push(apps::instances_follow_phase(session, state, options).await?);
    }
    let is_entering_swapped = matches!(
        state.activity(),
        Activity::Advancing(Phase::Swapped) | Activity::RollingBack(Phase::Swapped)
    );
    if state.phase == Phase::Swapped || is_entering_swapped {
        checks.push(objects::key_dependents(session, &state.plan, Side::New).await?);
    }

    if let Some(schema) = state.plan.details.view_schema.as_deref()
        && state.way_back().is_some_and(|(_, to)| to < Phase::Verified)
    {
        let found = format!(
            "apps may use the new ids through the schema {schema}: take them off it, and run \
             `idgen migrate views --drop`"
        );
        checks.push(Check::new(DEPENDENTS, false, found));
    }

    if state.phase <= Phase::Expanded {
        checks.extend(objects::new_dependents(session, &state.plan).await?);
    }
    Ok(checks)
}

/// Returns a failed check if an adoption is unfinished. The steps of a phase would miss its columns.
async fn check_adoption_finished(
    session: &mut Session,
    plan: &Plan,
) -> Result<Option<Check>, Error> {
    if plan.unfinished_adoption().is_none() {
        return Ok(None);
    }
    let how = owners::advice_on_role(session, plan).await?.unwrap_or("again".into());
    let found = format!("an adoption was interrupted: run `idgen migrate adopt` {how}");
    Ok(Some(Check::new(DEPENDENTS, false, found)))
}
