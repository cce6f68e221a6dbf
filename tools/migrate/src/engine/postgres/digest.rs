//! Closes a race: the schema is checked before a phase, but the app could still change it, or
//! disable one of our triggers, before the step that drops the originals has its locks.
//!
//! So the plan stores a digest (a hash of the relevant catalog rows) at the time of the check. The
//! step computes it again under its locks, and fails if it differs.

use super::names::{do_block, literals, table_literal};
use super::{Dialect, Postgres, triggers};
use crate::engine::expected::Expected;
use crate::engine::missing::{self, ADVANCE_AGAIN};
use crate::schema::Plan;

/// Returns a query for a digest of the old and the new columns, with their indexes, constraints and
/// defaults. An object that is created again has another object id.
///
/// The digest omits what the server derives for a partition, which may arrive at any time.
pub(super) fn query(plan: &Plan) -> String {
    let columns = plan.carriers.iter().map(|carrier| {
        let [table, old, new] = literals(plan, carrier);
        format!("a.attrelid = to_regclass({table}) AND a.attname IN ({old}, {new})")
    });
    format!(
        "SELECT md5(coalesce(string_agg(fact, ',' ORDER BY fact), '')) FROM (SELECT concat_ws(' ', \
         a.attrelid, a.attnum, a.attnotnull, d.objid, c.relname, i.indisvalid, k.conname, k.condeferrable, \
         k.condeferred, to_jsonb(k) ->> 'conenforced') AS fact FROM pg_attribute a \
         LEFT JOIN pg_depend d ON d.refclassid = 'pg_class'::regclass AND d.refobjid = a.attrelid AND d.refobjsubid = a.attnum \
         AND d.classid IN ('pg_class'::regclass, 'pg_constraint'::regclass, 'pg_attrdef'::regclass) \
         LEFT JOIN pg_class c ON d.classid = 'pg_class'::regclass AND c.oid = d.objid \
         LEFT JOIN pg_index i ON i.indexrelid = c.oid \
         LEFT JOIN pg_constraint k ON d.classid = 'pg_constraint'::regclass AND k.oid = d.objid \
         WHERE ({}) AND coalesce(k.conparentid, 0) = 0) AS facts",
        Vec::from_iter(columns).join(" OR ")
    )
}

/// Returns a query for a digest of the migration's triggers. Each change of a trigger's mode gives its
/// row another `xmin`.
pub(super) fn of_triggers(plan: &Plan) -> String {
    let each = (0..plan.tables.len()).map(|table| {
        let names = triggers::possible_names(plan, table);
        let names = Vec::from_iter(names.iter().map(|name| Postgres.literal(name))).join(", ");
        format!("tgrelid = to_regclass({}) AND tgname IN ({names})", table_literal(plan, table))
    });
    format!(
        "SELECT md5(coalesce(string_agg(concat_ws(' ', oid, xmin), ',' ORDER BY oid), '')) \
         FROM pg_trigger WHERE {}",
        Vec::from_iter(each).join(" OR ")
    )
}

/// Returns a statement that fails unless the schema and the triggers still have the digests of the plan,
/// and the triggers `needed` work. The caller must hold the locks of all tables.
pub(super) fn guard(plan: &Plan, needed: &[Expected]) -> Option<String> {
    let digest = Postgres.literal(plan.derived.schema_digest.as_deref()?);
    let trigger_digest = Postgres.literal(plan.derived.trigger_digest.as_deref()?);

    let mut has_changed = format!("({}) <> {trigger_digest}", of_triggers(plan));
    if !needed.is_empty() {
        has_changed += &format!(" OR EXISTS ({})", missing::lacking(plan, needed));
    }

    Some(do_block(&format!(
        "BEGIN IF ({present_digest}) <> {digest} THEN RAISE EXCEPTION \
         'the schema has just changed, so this step has done nothing: advance again'; END IF; \
         IF {has_changed} THEN RAISE EXCEPTION \
         'a table has just lost a trigger of the migration, at least for a while: {ADVANCE_AGAIN}'; END IF; END",
        present_digest = query(plan)
    )))
}
