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
/// This transaction must have renamed the table. That shows that we are its owner, to whom policies
/// apply only through FORCE, and it keeps other sessions out while FORCE is lifted.
pub(super) async fn check_none_hidden(
    database: &mut Database,
    table: &str,
    visible: usize,
) -> Result<(), Fault> {
    database.run(&format!("ALTER TABLE {table} NO FORCE ROW LEVEL SECURITY")).await?;
    let all = database.rows(&format!("SELECT '' FROM {table}"), &[]).await?.len();
    database.run(&format!("ALTER TABLE {table} FORCE ROW LEVEL SECURITY")).await?;

    if all > visible {
        return Err(format!(
            "a row-level security policy shows this role only {visible} of the {all} tags; \
             connect as a role with BYPASSRLS, or give this role a policy for all rows"
        )
        .into());
    }
    Ok(())
}

/// The warning for a report whose tags [`check_none_hidden`] has not checked.
pub(super) fn warning(table: &str) -> String {
    format!(
        "a row-level security policy may hide tags of {table} from this role; idgen can check \
         that only when it renames the table"
    )
}
