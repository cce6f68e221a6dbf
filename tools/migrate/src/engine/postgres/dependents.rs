//! Finds the app's database objects that depend on the old columns.

use super::partitions::tree_of;
use super::{
    Dialect, Postgres, SCHEMA, catalog, digest, fired, names, policies, recreated, steps,
    stored_rows, time_zone,
};
use crate::Error;
use crate::check::DEPENDENTS;
use crate::engine::reader::{self, Answer, Dependents, Fate, Loss, Reader};
use crate::engine::{SAFEGUARD, Side};
use crate::object::Object;
use crate::schema::{Carrier, Catalog, Column, Plan, Question};
use crate::session::Session;

/// The object ids of the integer types with fewer than 64 bits, and of their arrays.
const NARROW: &str = "'{int2,int4,_int2,_int4}'::regtype[]::oid[]";

/// The server's description of the object of a dependency `d`, which may be a column.
const DESCRIPTION: &str = "pg_describe_object(d.classid, d.objid, d.objsubid)";

/// Like `DESCRIPTION`, but never a column.
const WHOLE_OBJECT: &str = "pg_describe_object(d.classid, d.objid, 0)";

/// The condition for those `users_of_column` that the server drops without an error.
const IS_LOST: &str = "(k.contype = 'c' OR d.classid = 'pg_statistic_ext'::regclass)";

const IN_PARTITION: &str = "(which only a partition has)";

impl Reader for Postgres {
    fn catalog<'a>(&self, session: &'a mut Session) -> Answer<'a, Catalog> {
        Box::pin(catalog::read(session))
    }

    fn local_zone<'a>(
        &self,
        session: &'a mut Session,
        column: &'a Column,
    ) -> Answer<'a, Option<String>> {
        Box::pin(time_zone::local_zone(session, column))
    }

    fn fired<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Vec<Question>> {
        Box::pin(fired::findings(session, plan))
    }

    /// Returns SQL that selects the source text of the app's triggers, functions and procedures.
    /// [`readers`](crate::engine::programs::readers) searches that text for uses of old ids.
    /// Trigger arguments and parameter types are added to the text, because they can also name
    /// tables and columns. Transition tables are added as common table expressions.
    fn programs(&self) -> String {
        let is_ours = names::is_migration_trigger();
        let triggers = format!(
            "SELECT 'trigger ' || g.tgname || ' on table ' || g.tgrelid::regclass::text AS what, \
             array_to_string(ARRAY(SELECT format('%I AS (SELECT * FROM %I);', it, c.relname) \
             FROM unnest(ARRAY[g.tgoldtable, g.tgnewtable]) it WHERE it IS NOT NULL), '') \
             || replace(encode(g.tgargs, 'escape'), '\\000', ' ') || p.prosrc AS body, c.relname::text AS trigger_table, \
             NULL AS source_name, NULL AS result_type, NULL AS narrow_name \
             FROM pg_trigger g JOIN pg_proc p ON p.oid = g.tgfoid JOIN pg_class c ON c.oid = coalesce(pg_partition_root(g.tgrelid), g.tgrelid) \
             WHERE NOT g.tgisinternal AND g.tgparentid = 0 AND NOT {is_ours}"
        );

        // This omits trigger functions, our own functions, and those of extensions.
        let routines = format!(
            "SELECT CASE p.prokind WHEN 'p' THEN 'procedure ' ELSE 'function ' END || p.oid::regprocedure::text, \
             oidvectortypes(p.proargtypes) || ' ' || p.prosrc, NULL, p.proname::text, \
             CASE WHEN p.prorettype = 'record'::regtype AND p.proallargtypes IS NOT NULL OR p.prokind = 'p' \
             THEN '(' || array_to_string(p.proallargtypes::regtype[], ', ') || ')' ELSE pg_get_function_result(p.oid) END, \
             CASE WHEN p.proargtypes::oid[] && {NARROW} THEN p.proname::text END \
             FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace \
             WHERE n.nspname NOT IN ('pg_catalog', 'information_schema') AND p.prorettype <> 'trigger'::regtype \
             AND n.nspname <> '{SCHEMA}' AND NOT EXISTS (SELECT FROM pg_depend d \
             WHERE d.classid = 'pg_proc'::regclass AND d.objid = p.oid AND d.deptype = 'e')"
        );

        // A program may also put an id into a domain or a composite type.
        let narrow_types = format!(
            "SELECT 'type ' || t.oid::regtype::text, '', NULL, NULL, NULL, t.typname::text FROM pg_type t \
             WHERE t.typbasetype = ANY ({NARROW}) OR t.typrelid IN (SELECT attrelid FROM pg_attribute \
             JOIN pg_class c ON c.oid = attrelid AND relkind = 'c' WHERE atttypid = ANY ({NARROW}))",
        );
        format!("{triggers} UNION ALL {routines} UNION ALL {narrow_types}")
    }

    fn schema_digest(&self, plan: &Plan) -> Option<String> {
        Some(digest::query(plan))
    }

    fn trigger_digest(&self, plan: &Plan) -> Option<String> {
        Some(digest::of_triggers(plan))
    }

    fn unready_triggers(&self, plan: &Plan) -> Vec<String> {
        recreated::objects_in(plan).into_iter().filter_map(|object| object.warning).collect()
    }

    /// Lists the policies, views and rules that use a new column.
    fn new_dependents(&self, plan: &Plan) -> Option<String> {
        let each = plan.carriers.iter().map(|carrier| {
            let tree = tree_of(plan, carrier.table);
            let column = Postgres.literal(&carrier.new);
            format!("a.attrelid IN {tree} AND a.attname = {column}")
        });
        Some(format!(
            "SELECT DISTINCT replace(pg_describe_object(d.classid, d.objid, 0), 'rule _RETURN on ', '') \
             FROM pg_depend d JOIN pg_attribute a ON a.attrelid = d.refobjid AND a.attnum = d.refobjsubid \
             WHERE d.refclassid = 'pg_class'::regclass AND d.classid IN ('pg_policy'::regclass, 'pg_rewrite'::regclass) \
             AND ({}) ORDER BY 1",
            each.collect::<Vec<_>>().join(" OR ")
        ))
    }

    /// Lists the objects that depend on a primary key constraint, rather than on its columns.
    ///
    /// An example is the view `SELECT id, name FROM users GROUP BY id`. PostgreSQL accepts the
    /// ungrouped column `name` only because `id` is the primary key, so the view depends on that
    /// constraint.
    fn key_dependents(&self, plan: &Plan, side: Side) -> Option<String> {
        let each = plan.replaced().map(|primary| {
            format!(
                "SELECT coalesce((SELECT 'view ' || w.ev_class::regclass::text FROM pg_rewrite w \
                 WHERE d.classid = 'pg_rewrite'::regclass AND w.oid = d.objid AND w.rulename = '_RETURN'), \
                 pg_describe_object(d.classid, d.objid, d.objsubid)) || ' on ' || k.conname \
                 FROM pg_constraint k JOIN pg_depend d ON d.refclassid = 'pg_constraint'::regclass AND d.refobjid = k.oid \
                 WHERE k.contype = 'p' AND k.conrelid IN {tree} AND d.deptype NOT IN ('i', 'P', 'S') AND EXISTS ({is_on_side})",
                tree = tree_of(plan, primary.table),
                is_on_side = steps::primary_is_on(plan, primary, side)
            )
        });
        let each: Vec<_> = each.collect();
        if each.is_empty() { None } else { Some(format!("{} ORDER BY 1", each.join(" UNION "))) }
    }
}

/// Lists the dependents that matter both to a migration to new ids and to a widening of the key.
pub(super) async fn of_old_columns(
    session: &mut Session,
    plan: &Plan,
) -> Result<Dependents, Error> {
    let mut found = reader::dependents(session, &query(plan)).await?;
    found.extend(policies::describe(session, plan).await?);
    found.extend(recreated::dependents(session, plan).await?);
    found.sort();
    found.dedup();
    Ok(found)
}

/// Lists the objects that the server drops together with the old columns.
pub(super) async fn losses(session: &mut Session, plan: &Plan) -> Result<Vec<Loss>, Error> {
    let mut found = stored_rows::losses(session, plan).await?;
    for carrier in &plan.carriers {
        let query =
            format!("SELECT {DESCRIPTION} {} AND {IS_LOST}", users_of_column(plan, carrier));
        for what in session.texts(&query).await? {
            found.push(Loss { object: Object::Described(what.clone()), fate: Fate::Dropped, what });
        }

        let query = format!(
            "SELECT {WHOLE_OBJECT} {} AND k.contype IS DISTINCT FROM 'p'",
            objects_of_partitions(plan, carrier)
        );
        for description in session.texts(&query).await? {
            let what = format!("{description} {IN_PARTITION}");
            found.push(Loss {
                object: Object::OfPartition(description),
                fate: Fate::Dropped,
                what,
            });
        }
    }

    found.sort();
    found.dedup();
    Ok(found)
}

/// Returns SQL that selects the objects that prevent dropping an old column.
///
/// Indexes, foreign keys, views, triggers, policies and checks with a twin are left out; they are
/// handled separately. Objects that use the column's sequence are included, because the sequence is
/// dropped with the column.
fn query(plan: &Plan) -> String {
    let each = plan.carriers.iter().flat_map(|carrier| {
        let tree = tree_of(plan, carrier.table);
        let column = Postgres.literal(&carrier.column.name);

        [
            format!(
                "SELECT '{DEPENDENTS}' AS kind, {DESCRIPTION} AS what {} AND {IS_LOST} IS NOT TRUE",
                users_of_column(plan, carrier)
            ),
            users_of_owned_sequences(&tree, &column),
            special_primary_keys(&tree, &column),
            subscriptions(&tree),
            format!(
                "SELECT '{DEPENDENTS}', {WHOLE_OBJECT} || ' {IN_PARTITION}' {} AND k.contype = 'p'",
                objects_of_partitions(plan, carrier)
            ),
            partition_keys(plan, carrier),
        ]
    });
    each.collect::<Vec<_>>().join(" UNION ALL ")
}

/// Returns the FROM and WHERE clauses for the objects that use an old column itself.
fn users_of_column(plan: &Plan, carrier: &Carrier) -> String {
    let tree = tree_of(plan, carrier.table);
    let column = Postgres.literal(&carrier.column.name);
    let twins = plan.postgres.tables[carrier.table].checks.iter();
    let checks_with_twin =
        Vec::from_iter(twins.map(|check| Postgres.literal(&check.name))).join(", ");

    format!(
        "FROM pg_depend d JOIN pg_attribute a ON a.attrelid = d.refobjid AND a.attnum = d.refobjsubid \
         LEFT JOIN pg_constraint k ON d.classid = 'pg_constraint'::regclass AND k.oid = d.objid \
         LEFT JOIN pg_rewrite w ON d.classid = 'pg_rewrite'::regclass AND w.oid = d.objid \
         LEFT JOIN pg_attrdef f ON d.classid = 'pg_attrdef'::regclass AND f.oid = d.objid \
         WHERE d.refclassid = 'pg_class'::regclass AND d.refobjid IN {tree} AND a.attname = {column} \
         AND (d.classid <> 'pg_class'::regclass OR d.objsubid > 0) AND (k.oid IS NULL OR k.contype = 'c' AND k.coninhcount = 0) \
         AND w.rulename IS DISTINCT FROM '_RETURN' AND d.classid NOT IN ('pg_trigger'::regclass, 'pg_policy'::regclass) \
         AND (k.oid IS NULL OR k.conname <> ALL (ARRAY[{checks_with_twin}]::name[])) \
         AND (f.oid IS NULL OR f.adrelid <> d.refobjid OR f.adnum <> d.refobjsubid)"
    )
}

/// The part of `query` for the other users of a sequence that the column owns.
fn users_of_owned_sequences(tree: &str, column: &str) -> String {
    format!(
        "SELECT '{DEPENDENTS}', pg_describe_object(d.classid, d.objid, d.objsubid) || ' (' || CASE own.deptype \
         WHEN 'a' THEN 'ALTER SEQUENCE ' || s.oid::regclass::text || ' OWNED BY NONE lets you keep it' \
         ELSE 'which uses ' || s.oid::regclass::text END || ')' \
         FROM pg_depend own JOIN pg_attribute a ON a.attrelid = own.refobjid AND a.attnum = own.refobjsubid \
         JOIN pg_class s ON own.classid = 'pg_class'::regclass AND s.oid = own.objid AND s.relkind = 'S' \
         JOIN pg_depend d ON d.refclassid = 'pg_class'::regclass AND d.refobjid = s.oid AND d.deptype = 'n' \
         LEFT JOIN pg_attrdef f ON d.classid = 'pg_attrdef'::regclass AND f.oid = d.objid \
         WHERE own.refclassid = 'pg_class'::regclass AND own.refobjid IN {tree} AND a.attname = {column} \
         AND own.deptype IN ('a', 'i') \
         AND NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = f.adrelid AND attnum = f.adnum \
         AND attrelid IN {tree} AND attname = {column})"
    )
}

/// The part of `query` for the primary keys that are more than a list of columns.
fn special_primary_keys(tree: &str, column: &str) -> String {
    format!(
        "SELECT '{SAFEGUARD}', 'primary key ' || i.indexrelid::regclass::text \
         || CASE WHEN i.indisexclusion THEN ' WITHOUT OVERLAPS' ELSE ' with INCLUDE' END \
         || ' depends on old ids: before the last phase, replace it in one ALTER TABLE with the same \
         key on the new columns' \
         FROM pg_index i JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = ANY (i.indkey) \
         WHERE i.indrelid IN {tree} AND a.attname = {column} AND i.indisprimary \
         AND (i.indnatts > i.indnkeyatts OR i.indisexclusion)"
    )
}

/// The part of `query` for the subscriptions that write the table.
fn subscriptions(tree: &str) -> String {
    format!(
        "SELECT '{DEPENDENTS}', 'subscription ' || s.subname FROM pg_subscription_rel r \
         JOIN pg_stat_subscription s ON s.subid = r.srsubid WHERE r.srrelid IN {tree}"
    )
}

/// Returns a subquery for an old column in each partition of its table.
fn columns_of_partitions(plan: &Plan, carrier: &Carrier) -> String {
    format!(
        "(SELECT attrelid, attnum FROM pg_attribute JOIN pg_class ON oid = attrelid \
         WHERE relispartition AND attrelid IN {tree} AND attname = {column})",
        tree = tree_of(plan, carrier.table),
        column = Postgres.literal(&carrier.column.name)
    )
}

/// Like `users_of_column`, for the indexes and constraints that only a partition has.
fn objects_of_partitions(plan: &Plan, carrier: &Carrier) -> String {
    format!(
        "FROM pg_depend d \
         LEFT JOIN pg_class i ON d.classid = 'pg_class'::regclass AND i.oid = d.objid AND i.relkind IN ('i', 'I') \
         LEFT JOIN pg_constraint k ON d.classid = 'pg_constraint'::regclass AND k.oid = d.objid \
         AND k.contype IN ('p', 'u', 'x', 'f') AND k.conrelid = d.refobjid \
         WHERE d.refclassid = 'pg_class'::regclass AND (d.refobjid, d.refobjsubid) IN {columns} \
         AND (NOT i.relispartition OR k.conparentid = 0)",
        columns = columns_of_partitions(plan, carrier)
    )
}

/// The part of `query` for the partitions that are partitioned by the column.
fn partition_keys(plan: &Plan, carrier: &Carrier) -> String {
    format!(
        "SELECT '{DEPENDENTS}', 'the partition key of ' || objid::regclass::text FROM pg_depend \
         WHERE classid = 'pg_class'::regclass AND refobjid = objid AND refobjsubid = 0 AND (objid, objsubid) IN {columns}",
        columns = columns_of_partitions(plan, carrier)
    )
}
