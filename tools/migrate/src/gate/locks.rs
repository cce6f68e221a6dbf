//! The check `locked`. A table that could be altered online at planning time may need a blocking
//! lock or a copy later, for example after the app adds a FULLTEXT index. The operator must accept
//! that before the steps run.

use crate::check::{Check, DEPENDENTS, LOCKED};
use crate::options::Options;
use crate::schema::{Finding, Plan};
use crate::session::Session;
use crate::store::MigrationState;
use crate::{Error, Phase};

/// Lists the tables that are rebuilt, or gain or lose columns, when the migration enters or leaves
/// `phase`. If an earlier attempt has failed, any table may be the cause.
pub(crate) fn altered_tables(state: &MigrationState, phase: Phase) -> Vec<usize> {
    let plan = &state.plan;
    let is_altered = |table: &usize| match phase {
        Phase::Expanded | Phase::Contracted => true,
        Phase::Constrained if plan.table_copies().is_some() => true,
        Phase::Constrained | Phase::Swapped if !state.is_idle() => true,
        Phase::Constrained => plan.carriers_of(*table).any(|carrier| !carrier.column.nullable),
        Phase::Swapped => plan.primaries().any(|key| key.table == *table),
        _ => false,
    };
    plan.tables_with_old_ids().filter(is_altered).collect()
}

/// Returns a failed check for each new reason to lock one of these tables. Updates the plan, so that
/// its steps take the locks that the operator has accepted.
pub(crate) async fn check_and_record(
    session: &mut Session,
    plan: &mut Plan,
    tables: &[usize],
    phase: Phase,
    options: &Options,
) -> Result<Vec<Check>, Error> {
    let mut checks = Vec::new();
    for &table in tables {
        let findings = plan.method().find_new_locks(session, plan, table, phase).await?;
        checks.extend(record_locks(plan, table, findings, options));
    }
    Ok(checks)
}

/// Like `check_and_record`, before the new columns get the old names.
pub(crate) async fn check_and_record_for_rename(
    session: &mut Session,
    plan: &mut Plan,
    options: &Options,
) -> Result<Vec<Check>, Error> {
    let mut checks = Vec::new();
    for table in 0..plan.tables.len() {
        let findings = plan.method().inspect_rename(session, plan, table).await?;
        checks.extend(record_locks(plan, table, findings, options));
    }
    Ok(checks)
}

/// Turns the findings about a table into failed checks, and records in the plan whether the
/// operator has accepted its lock.
fn record_locks(
    plan: &mut Plan,
    table: usize,
    findings: Vec<Finding>,
    options: &Options,
) -> Vec<Check> {
    let check = |finding: Finding| {
        // Unlike `locked`, the check `dependents` cannot be accepted.
        let name = if finding.is_firm() { DEPENDENTS } else { LOCKED };
        Check::new(name, false, finding.what)
    };
    let checks = Vec::from_iter(findings.into_iter().map(check));

    if let Some(check) = checks.first() {
        plan.details.tables[table].needs_lock = !super::verdict::blocks_gate(check, options);
    }
    checks
}
