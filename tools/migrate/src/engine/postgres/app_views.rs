//! Reads the app's views that use old columns, directly or through other views.
//!
//! The last phase drops these views, and creates them again on the new columns.

use serde::Deserialize;

use super::meaning::Meaning;
use super::names::execute_for_each;
use super::partitions::tree_of;
use super::{Dialect, Postgres, SCHEMA, view_schema};
use crate::Error;
use crate::schema::postgres::Recreated;
use crate::schema::{Carrier, Plan, Table};
use crate::session::Session;

/// An array of the statements that follow the CREATE of the view `c`, whose name is `name`. They
/// restore, in this order, its privileges, column settings, triggers, indexes and comment.
///
/// Of a column's options, it takes only those that a user can set. A server may keep others there.
const DETAILS: &str = "
ARRAY(SELECT format('GRANT %s %s ON %s TO %s%s', privilege_type, columns, name,
        CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END, CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END)
    FROM (SELECT NULL, coalesce(relacl, acldefault('r', relowner)) UNION ALL SELECT format('(%I)', attname), attacl
        FROM pg_attribute WHERE attrelid = c.oid) AS given (columns, acl), aclexplode(acl))
|| ARRAY(SELECT sql FROM pg_attribute JOIN pg_type t ON t.oid = atttypid LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum),
    format('ALTER TABLE %s ALTER COLUMN %I SET ', name, attname) AS altering, unnest(ARRAY[
        altering || 'DEFAULT ' || pg_get_expr(adbin, adrelid),
        altering || 'STATISTICS ' || nullif(attstattarget, -1),
        altering || '(' || (SELECT string_agg(option, ', ') FROM unnest(attoptions) AS option WHERE option ~ '^n_distinct') || ')',
        altering || 'STORAGE ' || CASE nullif(attstorage, typstorage) WHEN 'p' THEN 'PLAIN' WHEN 'e' THEN 'EXTERNAL' WHEN 'm' THEN 'MAIN' WHEN 'x' THEN 'EXTENDED' END,
        format('COMMENT ON COLUMN %s.%I IS ', name, attname) || quote_literal(col_description(attrelid, attnum))]) AS sql
    WHERE attrelid = c.oid AND attnum > 0 ORDER BY attnum, sql)
|| ARRAY(SELECT unnest(ARRAY[pg_get_triggerdef(g.oid),
        format('COMMENT ON TRIGGER %I ON %s IS ', tgname, name) || quote_literal(obj_description(g.oid, 'pg_trigger'))])
    FROM (SELECT oid, tgname FROM pg_trigger WHERE tgrelid = c.oid ORDER BY tgname) g)
|| ARRAY(SELECT unnest(ARRAY[pg_get_indexdef(i.oid),
        CASE WHEN indisclustered THEN format('ALTER TABLE %s CLUSTER ON %I', name, i.relname) END,
        (SELECT format('ALTER INDEX %s SET TABLESPACE %I', i.oid::regclass, spcname) FROM pg_tablespace s WHERE s.oid = i.reltablespace),
        format('COMMENT ON INDEX %s IS ', i.oid::regclass) || quote_literal(obj_description(i.oid, 'pg_class'))])
    FROM (SELECT * FROM pg_index JOIN pg_class ON oid = indexrelid WHERE indrelid = c.oid ORDER BY relname) i)
|| (format('COMMENT ON %s %s IS ', kind, name) || quote_literal(obj_description(c.oid, 'pg_class')))";

/// Why the view `c` cannot be dropped and created again, whatever its query is.
const OBSTACLE: &str = "
CASE WHEN relpersistence = 't' THEN 'is temporary'
    WHEN NOT (pg_has_role(relowner, 'USAGE') AND has_schema_privilege(relnamespace, 'USAGE') AND (is_closed OR has_schema_privilege(relnamespace, 'CREATE')
        AND (has_schema_privilege(relowner, relnamespace, 'CREATE') OR current_setting('is_superuser')::bool)))
        OR EXISTS (SELECT FROM pg_trigger WHERE tgrelid = c.oid AND NOT has_function_privilege(tgfoid, 'EXECUTE'))
        THEN 'cannot be created by this role for its owner ' || relowner::regrole::text
    WHEN EXISTS (SELECT FROM (SELECT relacl UNION ALL SELECT attacl FROM pg_attribute WHERE attrelid = c.oid) AS given (acl),
        aclexplode(acl) WHERE grantor <> relowner) THEN 'has rights that its owner has not granted'
    WHEN EXISTS (SELECT FROM pg_seclabel WHERE classoid = 'pg_class'::regclass AND objoid = c.oid) THEN 'has a security label'
    WHEN EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype IN ('e', 'x'))
        THEN 'belongs to an extension'
    ELSE (SELECT 'is needed by ' || min(pg_describe_object(classid, objid, objsubid)) FROM pg_depend
        WHERE (refclassid = 'pg_class'::regclass AND refobjid = c.oid OR refclassid = 'pg_type'::regclass
            AND refobjid IN (reltype, (SELECT typarray FROM pg_type WHERE oid = reltype))) AND deptype <> 'i'
        AND (classid, objid) NOT IN (SELECT tableoid, oid FROM pg_rewrite WHERE rulename = '_RETURN' AND ev_class IN (SELECT oid FROM used)
            UNION ALL SELECT tableoid, oid FROM pg_trigger WHERE tgrelid = c.oid
            UNION ALL SELECT tableoid, oid FROM pg_attrdef WHERE adrelid = c.oid
            UNION ALL SELECT 'pg_class'::regclass, indexrelid FROM pg_index WHERE indrelid = c.oid)) END";

/// Returns a query for the rules that use these columns of the plan.
fn rules_on(plan: &Plan, column: impl Fn(&Carrier) -> &str) -> String {
    let each = plan.carriers.iter().map(|carrier| {
        let tree = tree_of(plan, carrier.table);
        let name = Postgres.literal(column(carrier));
        format!("attrelid IN {tree} AND attname = {name}")
    });
    format!(
        "SELECT objid FROM pg_depend JOIN pg_attribute ON (attrelid, attnum) = (refobjid, refobjsubid) \
         WHERE classid = 'pg_rewrite'::regclass AND refclassid = 'pg_class'::regclass AND ({})",
        each.collect::<Vec<_>>().join(" OR ")
    )
}

/// A row of [`query`].
#[derive(Deserialize)]
struct ViewRow {
    oid: usize,
    what: String,
    digest: String,
    /// `VIEW` or `MATERIALIZED VIEW`.
    kind: String,
    /// The quoted name, with its schema.
    name: String,
    schema_name: String,
    bare_name: String,
    /// The CREATE statement before its `AS`.
    head: String,
    /// The view's query.
    body: String,
    owner: String,
    /// See [`DETAILS`].
    details: Vec<String>,
    /// See [`OBSTACLE`].
    obstacle: Option<String>,
    /// Whether it is a materialized view that has been filled.
    has_rows: bool,
    uses_new_columns: bool,
    /// The query, as a `pg_node_tree`.
    query_tree: String,
    /// The expressions and conditions of the view's indexes, in the same form.
    index_trees: Option<String>,
    columns: Vec<String>,
    columns_with_default: Vec<String>,
    /// Whether it is in one of our view schemas, where no role has the CREATE privilege.
    is_closed: bool,
}

/// Returns SQL that lists the views. Each comes after the views that it reads.
pub(super) fn query(plan: &Plan) -> String {
    let on_old = rules_on(plan, |carrier| &carrier.column.name);
    let on_new = rules_on(plan, |carrier| &carrier.new);
    let is_closed = view_schema::is_closed("c.relnamespace");

    // `used` starts with the views on old columns, and adds the views that read those.
    format!(
        "WITH RECURSIVE used (oid, depth) AS (
    SELECT ev_class, 0 FROM pg_rewrite WHERE rulename = '_RETURN' AND oid IN ({on_old})
        AND (SELECT relnamespace::regnamespace::text FROM pg_class WHERE oid = ev_class) <> '{SCHEMA}'
    UNION SELECT w.ev_class, depth + 1 FROM used JOIN pg_depend d ON d.refobjid = used.oid AND d.refclassid = 'pg_class'::regclass
        JOIN pg_rewrite w ON d.classid = 'pg_rewrite'::regclass AND w.oid = d.objid AND w.rulename = '_RETURN'
        WHERE w.ev_class <> used.oid AND depth < 100)
SELECT c.oid::bigint, pg_describe_object(c.tableoid, c.oid, 0) AS what,
    md5(concat(head, body, relowner, details, relispopulated, obstacle)) AS digest,
    kind, name, relname::text AS bare_name, head, body, relowner::regrole::text AS owner,
    to_json(details)::text AS details, obstacle,
    (relkind = 'm' AND relispopulated)::int AS has_rows, (w.oid IN ({on_new}))::int AS uses_new_columns,
    w.ev_action::text AS query_tree,
    (SELECT string_agg(concat(indexprs, ' ', indpred), ' ') FROM pg_index WHERE indrelid = c.oid) AS index_trees,
    (SELECT json_agg(attname ORDER BY attnum) FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0)::text AS columns,
    (SELECT json_agg(attname) FROM pg_attribute WHERE attrelid = c.oid AND atthasdef)::text AS columns_with_default,
    (SELECT nspname::text FROM pg_namespace n WHERE n.oid = relnamespace) AS schema_name, is_closed::int
FROM (SELECT oid, max(depth) AS depth FROM used GROUP BY oid) AS deepest JOIN pg_class c USING (oid)
    JOIN pg_rewrite w ON w.ev_class = c.oid AND w.rulename = '_RETURN',
    concat(CASE relkind WHEN 'm' THEN 'MATERIALIZED ' END, 'VIEW') AS kind, format('%s.%I', relnamespace::regnamespace, relname) AS name,
    concat_ws(' ', 'CREATE', kind, name, (SELECT 'USING ' || quote_ident(amname) FROM pg_am m WHERE m.oid = relam),
        'WITH (' || array_to_string(reloptions, ', ') || ')',
        (SELECT 'TABLESPACE ' || quote_ident(spcname) FROM pg_tablespace s WHERE s.oid = reltablespace)) AS head,
    rtrim(pg_get_viewdef(c.oid), ';') AS body,
    LATERAL (SELECT {is_closed} AS is_closed) AS home,
    LATERAL (SELECT array_remove({DETAILS}, NULL) AS details, {OBSTACLE} AS obstacle) AS more
ORDER BY depth, name"
    )
}

pub(super) async fn read(
    session: &mut Session,
    plan: &Plan,
    meaning: &mut Meaning,
) -> Result<Vec<Recreated>, Error> {
    let mut found = Vec::new();
    for view in session.rows_as::<ViewRow>(&query(plan), &[]).await? {
        // Call `fault_of_view` first, because it also tells `meaning` which of the view's columns
        // have ids.
        let query_fault = meaning.fault_of_view(view.oid, &view.query_tree);
        let with_ids =
            (1..).zip(&view.columns).filter(|(number, _)| meaning.has_ids(view.oid, *number));
        let id_columns: Vec<_> = with_ids.map(|(_, column)| column.clone()).collect();

        // A widening keeps the values of the ids, so a view may depend on them.
        let value_fault = query_fault.or_else(|| fault_of_details(meaning, &view, &id_columns));
        let obstacle = match value_fault {
            Some(fault) if !plan.widens() => Some(fault.into()),
            _ if view.uses_new_columns => Some("uses both old and new columns".into()),
            _ => view.obstacle.clone(),
        };

        found.push(Recreated {
            drop: format!("DROP {} {}", view.kind, view.name),
            create: create_statements(&view),
            trial: format!(
                "CREATE TEMPORARY VIEW {} AS{}",
                Postgres.quote(&view.bare_name),
                view.body
            ),
            what: view.what,
            digest: view.digest,
            obstacle,
            view: Some((Table::new(Some(view.schema_name), view.bare_name), id_columns)),
            has_rows: view.has_rows,
            ..Recreated::default()
        });
    }
    Ok(found)
}

/// Returns why an index or a default of the view would mean something else on the new ids.
fn fault_of_details(
    meaning: &mut Meaning,
    view: &ViewRow,
    id_columns: &[String],
) -> Option<&'static str> {
    let indexes = format!("({})", view.index_trees.as_deref().unwrap_or_default());
    if meaning.fault_of_expression(view.oid, &indexes).is_some() {
        Some("has an index that uses the values of ids")
    } else if view.columns_with_default.iter().any(|column| id_columns.contains(column)) {
        Some("has a default for a column of ids")
    } else {
        None
    }
}

/// Returns the statements that create the view as it is now.
fn create_statements(view: &ViewRow) -> Vec<String> {
    let ViewRow { kind, name, head, body, owner, .. } = view;
    let no_data = if kind == "VIEW" { "" } else { " WITH NO DATA" };
    let mut sql = vec![
        format!("{head} AS{body}{no_data}"),
        format!("ALTER {kind} {name} OWNER TO {owner}"),
        revoke_all(name),
    ];
    sql.extend_from_slice(&view.details);

    // The last phase refuses to run with such a view, so only a rehearsal runs this statement.
    if view.has_rows {
        sql.push(format!("REFRESH {kind} {name}"));
    }

    if view.is_closed {
        return view_schema::with_create_privilege(
            &view.schema_name,
            &format!("CURRENT_USER, {owner}"),
            sql,
        );
    }
    sql
}

/// Returns SQL that revokes the privileges that a new view has by default.
fn revoke_all(view: &str) -> String {
    let view = Postgres.literal(view);
    execute_for_each(
        &format!(
            "SELECT DISTINCT grantee FROM pg_class, aclexplode(coalesce(relacl, acldefault('r', relowner))) \
             WHERE oid = {view}::regclass"
        ),
        &format!(
            "format('REVOKE ALL ON %s FROM %s', {view}, \
             CASE it.grantee WHEN 0 THEN 'PUBLIC' ELSE it.grantee::regrole::text END)"
        ),
    )
}
