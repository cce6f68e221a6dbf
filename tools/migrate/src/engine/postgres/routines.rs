//! Keeps routines working in the sessions that are open when a column changes its type.
//!
//! A session compiles a PL/pgSQL routine once, with the types of `NEW.id` and of `%TYPE`. It compiles
//! the routine again only if the routine's own row of `pg_proc` changes.

use super::names::execute_for_each;
use super::partitions::tree_of;
use super::{Dialect, Postgres, SCHEMA};
use crate::Error;
use crate::schema::{Finding, Plan};
use crate::session::Session;

/// Returns a query for one statement per routine, which rewrites its row and changes nothing.
fn rewrites(condition: &str) -> String {
    format!(
        "SELECT format('ALTER ROUTINE %s SECURITY %s', p.oid::regprocedure, \
         CASE WHEN prosecdef THEN 'DEFINER' ELSE 'INVOKER' END) AS sql \
         FROM pg_proc p JOIN pg_language l ON l.oid = prolang JOIN pg_namespace n ON n.oid = pronamespace \
         WHERE lanname = 'plpgsql' AND nspname <> '{SCHEMA}' AND nspname !~ '^pg_' AND {condition} ORDER BY p.oid"
    )
}

/// A condition for `rewrites`: this role may alter the routine.
const MAY_ALTER: &str = "(pg_has_role(proowner, 'USAGE') AND has_schema_privilege(n.oid, 'USAGE'))";

/// Returns SQL that makes all sessions compile the operator's routines again. It covers every
/// routine, because a routine can receive a table's row as an argument without ever naming that
/// table.
pub(super) fn recompile() -> String {
    execute_for_each(&rewrites(MAY_ALTER), "it.sql")
}

/// Adds a finding for each routine on the plan's tables that the operator may not alter.
pub(super) async fn inspect(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let uses = plan.tables.iter().enumerate().map(|(number, table)| {
        let name = Postgres.literal(&table.name);
        let tree = tree_of(plan, number);
        format!(
            "strpos(lower(prosrc), lower({name})) > 0 \
             OR p.oid IN (SELECT tgfoid FROM pg_trigger WHERE tgrelid IN {tree})"
        )
    });
    let condition = format!("NOT {MAY_ALTER} AND ({})", uses.collect::<Vec<_>>().join(" OR "));

    for statement in session.texts(&rewrites(&condition)).await? {
        plan.findings.push(Finding::care(format!(
            "this role may not run `{statement}`: let the owner run it right after the last phase, or open \
             sessions may fail in that routine until they reconnect",
        )));
    }
    Ok(())
}
