//! Finds out whether PostgreSQL's row security hides counters. A hidden counter would be stopped
//! together with its table, but get no sequence.

use super::database::Database;
use crate::client::Fault;

/// Returns a row if one of our permissive policies for reading is `USING (true)`, and all of our
/// restrictive ones are too. The role 0 is PUBLIC.
const POLICIES_ARE_OPEN: &str = "SELECT '' FROM pg_policy, \
    LATERAL (SELECT pg_get_expr(polqual, polrelid) IS NOT DISTINCT FROM 'true' AS is_open) AS qual \
    WHERE polrelid = to_regclass($1) AND polcmd IN ('*', 'r') \
    AND EXISTS (SELECT FROM unnest(polroles) AS role WHERE role = 0 OR pg_has_role(role, 'USAGE')) \
    HAVING bool_or(polpermissive AND is_open) AND bool_and(polpermissive OR is_open)";

/// The warning of a preview, which cannot count the hidden rows.
pub(super) const PENDING_CHECK: &str =
    "row-level security applies to this role, so idgen renames the table only if no tag is hidden";

/// Lets this transaction read the table through its policies. Returns whether they may hide rows.
pub(super) async fn admit_policies(database: &mut Database, table: &str) -> sqlx::Result<bool> {
    let is_active = "SELECT '' WHERE row_security_active(to_regclass($1))";
    if matches!(database, Database::MySql(_)) || database.text(is_active, &[table]).await?.is_none()
    {
        return Ok(false);
    }

    database.run("SET LOCAL row_security = on").await?;
    Ok(database.text(POLICIES_ARE_OPEN, &[table]).await?.is_none())
}

/// Fails if the table has more rows than are `visible`.
///
/// This transaction must have renamed the table to `moved`. Only an owner can do that, and
/// policies apply to an owner only through FORCE, so lifting FORCE shows all rows. The rename's
/// lock keeps other sessions out until FORCE is restored.
pub(super) async fn check_none_hidden(
    database: &mut Database,
    table: &str,
    moved: &str,
    visible: usize,
) -> Result<(), Fault> {
    database.run(&format!("ALTER TABLE {moved} NO FORCE ROW LEVEL SECURITY")).await?;
    let all = database.rows(&format!("SELECT '' FROM {moved}"), &[]).await?.len();
    database.run(&format!("ALTER TABLE {moved} FORCE ROW LEVEL SECURITY")).await?;

    if all > visible {
        return Err(format!(
            "row-level security shows this role only {visible} of the {all} tags; {}",
            remedy(table)
        )
        .into());
    }
    Ok(())
}

/// Describes the doubt about tags that [`check_none_hidden`] has not checked.
pub(super) fn doubt(table: &str) -> String {
    format!("row-level security may hide tags from this role; {}", remedy(table))
}

fn remedy(table: &str) -> String {
    format!("the table's owner sees all after `ALTER TABLE {table} NO FORCE ROW LEVEL SECURITY`")
}
