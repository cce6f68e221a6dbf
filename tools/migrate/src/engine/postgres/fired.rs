//! Finds the app's own triggers and rules that the backfill's updates would fire.

use super::{Dialect, Postgres, names, partitions};
use crate::Error;
use crate::engine::fired::{self, Fired};
use crate::schema::{Plan, Question};
use crate::session::Session;

/// A warning that is appended to the finding about a trigger whose function sets no search path.
///
/// The migration's trigger functions set the search path to `pg_catalog`, so that a client cannot
/// make them call operators that it has defined itself. This has a side effect. When one of these
/// functions updates a row, the update can fire a trigger of the app. The app's trigger function
/// then inherits the restricted search path, unless it sets its own. With that path, it finds only
/// the tables that it names with their schema.
const SEARCH_PATH: &str = "if the migration's triggers fire this trigger, it runs as the migrating \
    role and finds only schema-qualified tables; to fix the search path, run ALTER FUNCTION ... \
    SET search_path FROM CURRENT";

/// Returns SQL that lists the enabled triggers and rules, each as a [`Fired`].
/// In `tgtype`, the flag 1 means FOR EACH ROW, and the flag 16 means UPDATE.
fn query(plan: &Plan) -> String {
    let ours = names::is_migration_trigger();
    let remark = Postgres.literal(SEARCH_PATH);
    let each = (0..plan.tables.len()).map(|table| {
        let name = names::table_literal(plan, table);
        let tree = partitions::tree_of(plan, table);
        format!(
            "SELECT {table}::bigint AS \"table\", 'trigger ' || g.tgname AS what, \
             (SELECT json_agg(a.attname) FROM unnest(g.tgattr::smallint[]) AS k (attnum) \
             JOIN pg_attribute a ON a.attrelid = g.tgrelid AND a.attnum = k.attnum)::text AS columns, \
             (g.tgtype & 1)::bigint AS each_row, \
             CASE WHEN g.tgqual IS NOT NULL THEN \
             coalesce(substring(pg_get_triggerdef(g.oid) FROM ' WHEN (.*) EXECUTE FUNCTION '), '') END AS condition, \
             CASE WHEN NOT EXISTS (SELECT FROM pg_proc p, unnest(p.proconfig) AS setting \
             WHERE p.oid = g.tgfoid AND starts_with(setting, 'search_path=')) THEN {remark} END AS remark \
             FROM pg_trigger g WHERE g.tgrelid IN {tree} AND g.tgparentid = 0 AND g.tgtype & 16 <> 0 AND NOT g.tgisinternal \
             AND g.tgenabled IN ('O', 'A') AND NOT {ours} \
             UNION ALL SELECT {table}::bigint, 'rule ' || r.rulename, NULL, 0, NULL, NULL FROM pg_rewrite r \
             WHERE r.ev_class = {name}::regclass AND r.ev_type = '2' AND r.ev_enabled IN ('O', 'A')"
        )
    });
    format!("{} ORDER BY 1, 2", each.collect::<Vec<_>>().join(" UNION ALL "))
}

pub(super) async fn findings(session: &mut Session, plan: &Plan) -> Result<Vec<Question>, Error> {
    let found: Vec<Fired> = session.rows_as(&query(plan), &[]).await?;
    Ok(fired::findings(plan, &found, "UPDATE OF, or WHEN", ""))
}
