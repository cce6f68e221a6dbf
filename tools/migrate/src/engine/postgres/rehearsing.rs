//! The queries of a rehearsal.
//!
//! A rehearsal runs a migration on a copy, and compares the results of these queries before and
//! after. In them, `n` lists the app's schemas, and `t` its tables, views and sequences.

use super::recreated;
use crate::Error;
use crate::engine::rehearsing::{Blocking, Rehearsing};
use crate::schema::Plan;
use crate::schema::postgres::Recreated;
use crate::session::Session;

/// An ordinary role sees no `backend_type` of other roles. Autovacuum has no `usesysid`.
const OTHER_CLIENTS: &str = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() \
    AND pid <> pg_backend_pid() AND usesysid IS NOT NULL AND coalesce(backend_type = 'client backend', true)";

pub(super) const QUERIES: Rehearsing = Rehearsing {
    is_replica: "SELECT pg_is_in_recovery()",
    has_other_clients: |session| Box::pin(async { Ok(session.number(OTHER_CLIENTS, &[]).await? > 0) }),
    database_name: "SELECT current_database()::text",
    objects: "
WITH n AS (SELECT oid FROM pg_namespace WHERE nspname !~ '^(pg_|information_schema$|idgen_migrate$)'),
t AS (SELECT *, oid::regclass::text AS name FROM pg_class WHERE relkind IN ('r', 'p', 'v', 'm', 'S') AND relnamespace IN (TABLE n))
SELECT 'index ' || indexrelid::regclass::text AS what, concat_ws(', ', pg_get_indexdef(indexrelid),
    CASE WHEN indisclustered THEN 'CLUSTER ON' END, CASE WHEN indisreplident THEN 'REPLICA IDENTITY' END,
    CASE WHEN NOT indisvalid THEN 'INVALID' END, (SELECT 'TABLESPACE ' || spcname FROM pg_class i
        JOIN pg_tablespace s ON s.oid = i.reltablespace WHERE i.oid = indexrelid),
    obj_description(indexrelid, 'pg_class')) AS definition, NULL AS owning_column FROM pg_index JOIN t ON t.oid = indrelid
UNION ALL SELECT format('constraint %s of %s', conname, name),
    concat_ws(', ', pg_get_constraintdef(k.oid), obj_description(k.oid, 'pg_constraint')), NULL
    FROM pg_constraint k JOIN t ON t.oid = conrelid WHERE contype <> 'n' AND conparentid = 0
UNION ALL SELECT format('%s of %s', part, name), coalesce(nullif(said, ''), 'none'),
    (SELECT concat_ws('.', nspname, c.relname, attname) FROM pg_depend d JOIN pg_class c ON c.oid = refobjid
        JOIN pg_namespace s ON s.oid = c.relnamespace JOIN pg_attribute ON attrelid = c.oid AND attnum = refobjsubid
        WHERE t.relkind = 'S' AND classid = 'pg_class'::regclass AND objid = t.oid AND refclassid = classid LIMIT 1)
    FROM t, LATERAL (VALUES ('owner', relowner::regrole::text), ('comment', obj_description(t.oid, 'pg_class')),
        ('rights', (SELECT string_agg(it::text, ', ' ORDER BY it::text) FROM unnest(coalesce(relacl,
            acldefault(CASE relkind WHEN 'S' THEN 's' ELSE 'r' END::\"char\", relowner))) it)),
        ('options', concat_ws(', ', reloptions, CASE WHEN relrowsecurity THEN 'ROW LEVEL SECURITY' END,
            CASE WHEN relforcerowsecurity THEN 'FORCED' END, 'REPLICA IDENTITY ' || nullif(nullif(relreplident::text, 'd'), 'n')))
    ) AS parts (part, said)
UNION ALL SELECT format('settings of %s.%s', name, attname),
    concat_ws(', ', (SELECT array_agg(it) FROM unnest(attoptions) it WHERE it ~ '^n_distinct'),
        (SELECT string_agg(it::text, ', ' ORDER BY it::text) FROM unnest(attacl) it),
        nullif(attstattarget, -1), col_description(attrelid, attnum),
        (SELECT 'DEFAULT ' || pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE relkind = 'v' AND adrelid = attrelid AND adnum = attnum)), NULL
    FROM pg_attribute JOIN t ON t.oid = attrelid WHERE attnum > 0 AND NOT attisdropped AND relkind <> 'S'
UNION ALL SELECT format('trigger %s of %s', tgname, tgrelid::regclass), concat_ws(', ', pg_get_triggerdef(oid),
    CASE tgenabled WHEN 'D' THEN 'DISABLED' WHEN 'R' THEN 'REPLICA' WHEN 'A' THEN 'ALWAYS' END, obj_description(oid, 'pg_trigger')), NULL
    FROM pg_trigger WHERE NOT tgisinternal
UNION ALL SELECT format('rule %s of %s', rulename, name), pg_get_ruledef(w.oid), NULL
    FROM pg_rewrite w JOIN t ON t.oid = ev_class WHERE rulename <> '_RETURN'
UNION ALL SELECT format('policy %s of %s.%s', policyname, schemaname, tablename),
    concat_ws(', ', permissive, cmd, roles, qual, with_check), NULL FROM pg_policies
UNION ALL SELECT 'routine ' || oid::regprocedure::text, concat_ws(', ', proowner::regrole, proacl, proconfig,
    CASE WHEN prosecdef THEN 'SECURITY DEFINER' END, obj_description(oid, 'pg_proc')), NULL FROM pg_proc WHERE pronamespace IN (TABLE n)
UNION ALL SELECT 'statistics ' || stxname, pg_get_statisticsobjdef(oid), NULL FROM pg_statistic_ext",
    callables: "
WITH n AS (SELECT oid FROM pg_namespace WHERE nspname !~ '^(pg_|information_schema$|idgen_migrate$)'),
extensions AS (SELECT objid FROM pg_depend WHERE deptype = 'e')
SELECT 'view ' || oid::regclass::text AS what, 'SELECT * FROM ' || oid::regclass::text AS call_sql, 0 AS argument_count
    FROM pg_class
    WHERE relkind IN ('v', 'm') AND relnamespace IN (TABLE n) AND oid NOT IN (TABLE extensions)
UNION ALL SELECT 'routine ' || oid::regprocedure::text,
    CASE WHEN prokind = 'f' AND provolatile <> 'v' AND proargtypes::oid[] <@ '{int2,int4,int8}'::regtype[]::oid[]
        AND prorettype <> 'trigger'::regtype
    THEN format('SELECT to_jsonb(r) FROM %s.%I(%s) r', pronamespace::regnamespace, proname,
        (SELECT string_agg('1::' || it::regtype::text, ', ') FROM unnest(proargtypes::oid[]) it)) END, pronargs
    FROM pg_proc WHERE pronamespace IN (TABLE n) AND oid NOT IN (TABLE extensions)
ORDER BY 1",
    blocking: |session, plan| Box::pin(blocking(session, plan)),
};

async fn blocking(session: &mut Session, plan: &Plan) -> Result<Vec<Blocking>, Error> {
    let mut plan = plan.clone();
    recreated::refresh(session, &mut plan).await?;
    let describe = |object: Recreated| Blocking {
        what: object.what,
        drop: object.drop,
        create: object.create.join(";\n"),
    };
    Ok(recreated::objects_in(&plan).into_iter().map(describe).collect())
}
