//! Handles a phase that is run by a role other than the table's owner, such as an administrator.
//! That role then owns the migration's objects, so the table's owner may be unable to back them up
//! or to replace them.

use crate::Error;
use crate::check::{Check, RIGHTS};
use crate::engine::DumpGrant;
use crate::schema::Plan;
use crate::session::Session;

/// Lets the owner of the migrated table read the migration's objects, which its dumps include.
/// Returns a warning with the statements that have failed, or that would expose another migration.
///
/// This never fails, because the migration itself needs none of these privileges, and its callers
/// have already changed the database. If the privileges cannot be read, there is no warning either.
pub(crate) async fn grant_dump_privileges(session: &mut Session, plan: &Plan) -> Option<Check> {
    let query = session.sql().grants_for_dump(plan)?;
    let lacking = session.rows_as::<DumpGrant>(&query, &[]).await.ok()?;
    if lacking.is_empty() {
        return None;
    }

    for grant in lacking.iter().filter(|grant| grant.is_safe) {
        // A GRANT can also fail with a mere warning, so only the next query tells the result.
        let _ = session.run(&grant.statement).await;
    }

    let left = session.texts(&query).await.ok()?;
    if left.is_empty() {
        return None;
    }

    let warning = format!(
        "the owner of {table} cannot dump the whole database; if it may read all migrations there, run: {grants}",
        table = plan.root().name,
        grants = left.join("; ")
    );
    Some(Check::new(RIGHTS, true, warning))
}

/// Says which role must run an adoption, if this one may not replace the trigger functions.
pub(crate) async fn advice_on_role(
    session: &mut Session,
    plan: &Plan,
) -> Result<Option<String>, Error> {
    let Some(query) = session.sql().other_owners(plan) else { return Ok(None) };
    let owners = session.texts(&query).await?.join(" and ");
    if owners.is_empty() {
        return Ok(None);
    }
    Ok(Some(format!("as the role {owners}, which owns trigger functions of this migration")))
}
