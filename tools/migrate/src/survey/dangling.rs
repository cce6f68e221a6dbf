//! Finds dangling references: references to rows that do not exist. A database can contain them if
//! they were written while foreign keys were not checked.

use crate::Error;
use crate::check::{Check, REFERENCES};
use crate::engine::dialect;
use crate::plural;
use crate::schema::{Finding, Plan, ROOT, Reference};
use crate::session::Session;

/// Adds a finding for each foreign key that has dangling references.
pub(super) async fn find_dangling(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    for reference in &plan.references {
        if !may_dangle(plan, reference)
            && let Some(what) = dangling(session, plan, reference).await?
        {
            plan.findings.push(Finding::care(format!("{what}, before the phase backfilled")));
        }
    }
    Ok(())
}

/// Looks for the dangling references that the backfill would not notice. Returns a failed check for
/// each foreign key that has any.
///
/// If a single-column foreign key points directly to the migrated key, the backfill looks up each
/// referenced row, and so notices when one is missing. This function checks all other foreign keys:
/// composite ones, and those that point to any other column. A widening looks nothing up, so
/// all its foreign keys are checked here.
pub(crate) async fn dangling_indirectly(
    session: &mut Session,
    plan: &Plan,
) -> Result<Vec<Check>, Error> {
    // A widening that copies whole tables takes their rows as they are.
    if plan.table_copies().is_some() {
        return Ok(Vec::new());
    }

    let mut checks = Vec::new();
    for reference in &plan.references {
        if !is_looked_up(plan, reference) && !may_dangle(plan, reference) {
            let found = dangling(session, plan, reference).await?;
            checks.extend(found.map(|found| Check::new(REFERENCES, false, found)));
        }
    }
    Ok(checks)
}

/// Whether the backfill looks up the row to which this foreign key points.
fn is_looked_up(plan: &Plan, Reference { to, to_columns, .. }: &Reference) -> bool {
    !plan.widens() && *to == ROOT && *to_columns == [plan.key().column.name.as_str()]
}

/// Whether rows may keep violating a foreign key, as NOT VALID allows. They may not if the backfill
/// must look up the referenced row, because a missing row has no new id to copy.
fn may_dangle(plan: &Plan, reference: &Reference) -> bool {
    plan.is_not_valid(reference) && !is_looked_up(plan, reference)
}

/// Describes how many rows violate a foreign key and how to fix them. `None` if no row does.
async fn dangling(
    session: &mut Session,
    plan: &Plan,
    reference: &Reference,
) -> Result<Option<String>, Error> {
    let query = dialect(plan.engine).dangling(plan, reference);
    let count = session.number(&query, &[]).await?;
    if count == 0 {
        return Ok(None);
    }

    let from = &plan.tables[reference.table].name;
    let to = &plan.tables[reference.to].name;
    Ok(Some(format!(
        "{rows} of {from} {refer} to no row of {to} through {}: clear these references, or delete \
         the rows",
        reference.name,
        rows = plural::rows(count),
        refer = plural::form(count, "refers", "refer")
    )))
}
