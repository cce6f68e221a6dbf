//! Finds the sequences that make a column's values, and what would keep those values narrow.
//!
//! In this SQL, `a` is the column's row of `pg_attribute`.

use super::names::literals;
use crate::Error;
use crate::check::READERS;
use crate::schema::{KEY, Plan};
use crate::session::Session;

/// Lists the sequence of an identity, and the objects on which the column's default depends.
const RECORDED: &str = "\
    SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND refclassid = classid AND deptype = 'i' \
    AND refobjid = a.attrelid AND refobjsubid = a.attnum UNION ALL \
    SELECT d.refobjid FROM pg_attrdef f JOIN pg_depend d ON d.classid = 'pg_attrdef'::regclass AND d.objid = f.oid \
    WHERE f.adrelid = a.attrelid AND f.adnum = a.attnum";

/// Returns a subquery for the object ids of the column's sequences. It also yields other objects,
/// which the caller must filter out. The server does not record a sequence that is named in a
/// string. So the query also searches the default, the default's functions, and the triggers that
/// assign the column.
pub(super) fn feeding() -> String {
    // The first pattern finds assignments to `NEW.column`. The second finds
    // `nextval('schema.name')`.
    format!(
        r#"({RECORDED} UNION ALL SELECT c.oid FROM (
    SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = a.attrelid AND adnum = a.attnum
    UNION ALL SELECT prosrc FROM pg_proc WHERE oid IN ({RECORDED})
    UNION ALL SELECT prosrc FROM pg_trigger g JOIN pg_proc p ON p.oid = g.tgfoid WHERE g.tgrelid = a.attrelid
        AND lower(a.attname) IN (SELECT lower(coalesce(m[1], m[2]))
        FROM regexp_matches(prosrc, 'new\."?(\w+)"?\s*:?=|into\s+new\."?(\w+)', 'gi') m)) AS code (source),
    regexp_matches(source, 'nextval[\s(]+''(?:"?([^''".]+)"?\.)?"?([^''".]+)"?['']', 'gi') m,
    pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
    WHERE c.relname IN (m[2], lower(m[2])) AND coalesce(n.nspname IN (m[1], lower(m[1])),
        pg_table_is_visible(c.oid) OR n.oid = (SELECT relnamespace FROM pg_class WHERE oid = a.attrelid)))"#
    )
}

/// Returns a FROM clause with a column `a`, and with each of its sequences as `s`.
pub(super) fn with_sequences() -> String {
    // With `s.seqrelid IN (…)`, the server would run the subquery once for each sequence in the database.
    format!(
        "pg_attribute a CROSS JOIN LATERAL (SELECT DISTINCT id FROM {} AS objects (id)) feeding \
         JOIN pg_sequence s ON s.seqrelid = feeding.id",
        feeding()
    )
}

/// Names the sequences that make the old ids, without their schemas.
pub(super) async fn names(session: &mut Session, plan: &Plan) -> Result<Vec<String>, Error> {
    among(session, plan, &feeding()).await
}

/// Like `names`, for the sequences that are dropped with the old key.
pub(super) async fn owned(session: &mut Session, plan: &Plan) -> Result<Vec<String>, Error> {
    let owned =
        "(SELECT objid FROM pg_depend WHERE refobjid = a.attrelid AND refobjsubid = a.attnum)";
    among(session, plan, owned).await
}

/// Names the sequences among `objects`, a subquery for object ids that may refer to the key as `a`.
async fn among(session: &mut Session, plan: &Plan, objects: &str) -> Result<Vec<String>, Error> {
    let query = format!(
        "SELECT s.relname::text FROM pg_class s WHERE s.relkind = 'S' AND s.oid IN \
         (SELECT id FROM pg_attribute a, LATERAL {objects} AS objects (id) WHERE {}) ORDER BY s.oid",
        is_column(plan, KEY)
    );
    session.texts(&query).await
}

/// Returns a query for the sequences and defaults that a widening leaves narrow, as dependents.
pub(super) fn staying_narrow(plan: &Plan) -> String {
    let each = (0..plan.carriers.len()).map(|carrier| {
        let is_column = is_column(plan, carrier);
        let with_sequences = with_sequences();

        // The widening raises a sequence's maximum only if it is the default for `smallint` or
        // `integer`, and the catalog links the sequence to the column. Report the other narrow
        // sequences.
        let sequences = format!(
            "SELECT '{READERS}' AS kind, format('sequence %s (ends at %s until you run `ALTER SEQUENCE %1$s AS bigint NO MAXVALUE`)', \
             seqrelid::regclass, seqmax) AS what FROM {with_sequences} WHERE {is_column} \
             AND seqincrement > 0 AND seqmax <= 2147483647 AND NOT (seqmax IN (32767, 2147483647) AND seqrelid IN ({RECORDED}))"
        );
        let defaults = format!(
            "SELECT '{READERS}', format('the default %s of %s.%I (makes a narrow integer)', \
             pg_get_expr(adbin, adrelid), adrelid::regclass, attname) \
             FROM pg_attribute a JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum WHERE {is_column} \
             AND (pg_get_expr(adbin, adrelid) ~ '[)]::(integer|smallint)|^int[24][(]' OR EXISTS (SELECT FROM pg_proc \
             WHERE oid IN ({RECORDED}) AND prorettype IN ('int2'::regtype, 'int4'::regtype)))"
        );
        format!("{sequences} UNION ALL {defaults}")
    });
    each.collect::<Vec<_>>().join(" UNION ALL ")
}

fn is_column(plan: &Plan, carrier: usize) -> String {
    let [table, column, _] = literals(plan, &plan.carriers[carrier]);
    format!("a.attrelid = to_regclass({table}) AND a.attname = {column}")
}
