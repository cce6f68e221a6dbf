//! Checks that none of the migration's triggers is missing in the last phase, which would then lose
//! the writes that the trigger did not see. In the other phases, the check `schema` reports such a
//! trigger.
//!
//! Once a widening on MariaDB has exchanged the tables, the narrow ones are called *retired*.

use super::schema::adopt_command;
use crate::check::{Check, DEPENDENTS, SCHEMA, TRIGGERS};
use crate::engine::expected::Expected;
use crate::options::Options;
use crate::schema::Plan;
use crate::session::Session;
use crate::store::MigrationState;
use crate::{Error, survey};

/// Returns a check that cannot be accepted, if accepting `schema` would hide a missing trigger.
pub(super) async fn none_missing_before_last_phase(
    session: &mut Session,
    state: &MigrationState,
    options: &Options,
) -> Result<Option<Check>, Error> {
    if !options.accepted.iter().any(|name| name == SCHEMA) {
        return Ok(None);
    }

    let lacking = survey::triggers::missing_in_current_phase(session, state).await?;
    if lacking.is_empty() {
        return Ok(None);
    }

    let found = format!(
        "{tables} lost a trigger of the migration, so the last phase would lose writes: run {adopt} first",
        tables = table_names(&state.plan, &lacking),
        adopt = adopt_command(&state.plan)
    );
    Ok(Some(Check::new(DEPENDENTS, false, found)))
}

/// Checks that the retired tables still had their triggers when the copies replaced them. Returns `None`
/// before that exchange, and once the check has passed.
pub(crate) async fn after_exchange(
    session: &mut Session,
    plan: &Plan,
) -> Result<Option<Check>, Error> {
    let Some(copies) = plan.table_copies() else { return Ok(None) };
    if !plan.progress.is_exchanging {
        return Ok(None);
    }
    if session.number(&copies.is_exchanged(plan), &[]).await? == 0 {
        return Ok(None);
    }

    let lacking = survey::triggers::lacking(session, plan, copies.retired_triggers(plan)).await?;
    let each = lacking.iter().map(|entry| {
        format!(
            "{table} (now {retired})",
            table = plan.tables[entry.table].name,
            retired = copies.retired_name(plan, entry.table)
        )
    });
    let fine = "each trigger was in place when the copies replaced the tables";
    Ok(Some(Check::of_list(TRIGGERS, &Vec::from_iter(each), fine, |tables| {
        format!(
            "{tables} lost a trigger just before its wide copy replaced it, so the last writes may \
             be only in the narrow table: compare the two, repeat those writes, and then accept \
             this check, which drops the narrow tables"
        )
    })))
}

fn table_names(plan: &Plan, lacking: &[Expected]) -> String {
    let mut names =
        Vec::from_iter(lacking.iter().map(|entry| plan.tables[entry.table].name.as_str()));
    names.dedup();
    names.join(", ")
}
