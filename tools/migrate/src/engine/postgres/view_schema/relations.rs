//! Reads the schema of views and the tables behind it, as they are now.

use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::Error;
use crate::engine::viewing::Scope;
use crate::schema::Table;
use crate::session::{Session, Value};

/// Describes the schema of views as a `Namespace`.
const NAMESPACE: &str = "
SELECT json_build_object(
    'exists', n.oid IS NOT NULL,
    'is_usable', coalesce(has_schema_privilege('public', n.oid, 'USAGE'), false),
    'has_creators', EXISTS (SELECT FROM aclexplode(coalesce(nspacl, acldefault('n', nspowner))) WHERE privilege_type = 'CREATE'),
    'offers_invoker', current_setting('server_version_num')::int >= 150000)::text
FROM (SELECT) AS one LEFT JOIN pg_namespace n ON nspname = ?::text";

/// Describes as a `Relation` each table and view of a schema, and each table of a JSON list.
///
/// The query tree of a view names the origin of each column. The privileges of a table are narrowed to
/// the roles that may use its schema: a grant to any other role passes to those of its members that may.
const RELATIONS: &str = "
SELECT json_build_object(
    'schema', nspname, 'name', relname, 'owner', relowner::regrole::text,
    'is_view', relkind = 'v', 'has_row_security', relrowsecurity,
    'is_invoker', EXISTS (SELECT FROM pg_options_to_table(reloptions)
        WHERE CASE option_name WHEN 'security_invoker' THEN option_value::bool END),
    'is_guarded', coalesce('check_option=local' = ANY (reloptions), false),
    'namesakes', ARRAY(SELECT nspname FROM pg_class o JOIN pg_namespace s ON s.oid = o.relnamespace
        WHERE o.relname = c.relname AND o.oid <> c.oid AND o.relkind IN ('r', 'p', 'f', 'm')
        AND nspname !~ '^(pg_|information_schema$|idgen_migrate$)' ORDER BY 1),
    'columns', ARRAY(SELECT json_build_object(
            'name', a.attname, 'is_nullable', NOT a.attnotnull, 'is_identity', a.attidentity <> '',
            'default', CASE a.attgenerated WHEN '' THEN pg_get_expr(adbin, adrelid) END,
            'is_key', EXISTS (SELECT FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p' AND conkey = ARRAY[a.attnum]),
            'origin', (SELECT json_build_array(s.nspname, t.relname, o.attname)
                FROM pg_attribute o JOIN pg_class t ON t.oid = o.attrelid JOIN pg_namespace s ON s.oid = t.relnamespace
                WHERE o.attrelid = origins.tables[a.attnum] AND o.attnum = origins.columns[a.attnum]))
        FROM pg_attribute a LEFT JOIN pg_attrdef ON (adrelid, adnum) = (a.attrelid, a.attnum)
        WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum),
    'rights', ARRAY(SELECT json_build_object('privilege', privilege_type, 'column', attname,
            'role', CASE holder WHEN 0 THEN 'PUBLIC' ELSE holder::regrole::text END)
        FROM (SELECT NULL::name, coalesce(relacl, acldefault('r', relowner)) UNION ALL SELECT attname, attacl
            FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped) AS given (attname, acl),
        aclexplode(acl), LATERAL (SELECT relkind = 'v' OR CASE grantee WHEN 0 THEN has_schema_privilege('public', n.oid, 'USAGE')
            ELSE has_schema_privilege(grantee, n.oid, 'USAGE') END AS may_use) AS usage,
        LATERAL (WITH heirs AS (SELECT r.oid FROM pg_roles r WHERE NOT may_use AND NOT rolsuper AND rolname !~ '^pg_'
                AND has_schema_privilege(r.oid, n.oid, 'USAGE') AND (grantee = 0 OR pg_has_role(r.oid, grantee, 'USAGE')))
            SELECT grantee WHERE may_use UNION ALL SELECT h.oid FROM heirs h
            WHERE NOT EXISTS (SELECT FROM heirs g WHERE g.oid <> h.oid AND pg_has_role(h.oid, g.oid, 'USAGE'))) AS holders (holder)))::text
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace,
    LATERAL (SELECT array_agg(found[1]::oid ORDER BY at) AS tables, array_agg(found[2]::int ORDER BY at) AS columns
        FROM pg_rewrite, regexp_matches(ev_action::text, ' :resorigtbl ([0-9]+) :resorigcol ([0-9]+)', 'g')
        WITH ORDINALITY AS matches (found, at) WHERE ev_class = c.oid AND rulename = '_RETURN') AS origins
WHERE relkind IN ('r', 'p', 'f', 'v') AND nspname = ?::text OR relkind IN ('r', 'p', 'f')
    AND (nspname::text, relname::text) IN (SELECT it ->> 0, it ->> 1 FROM json_array_elements(?::text::json) AS it)
ORDER BY nspname, relname";

/// Describes each column of a foreign key as a `Link`.
const LINKS: &str = "
SELECT json_build_object('from', json_build_array(n.nspname, c.relname, a.attname),
    'to', json_build_array(m.nspname, t.relname, b.attname))::text
FROM pg_constraint k CROSS JOIN unnest(conkey, confkey) AS pair (own, other)
JOIN pg_class c ON c.oid = conrelid JOIN pg_namespace n ON n.oid = c.relnamespace
JOIN pg_class t ON t.oid = confrelid JOIN pg_namespace m ON m.oid = t.relnamespace
JOIN pg_attribute a ON (a.attrelid, a.attnum) = (c.oid, own) JOIN pg_attribute b ON (b.attrelid, b.attnum) = (t.oid, other)
WHERE contype = 'f' AND NOT c.relispartition ORDER BY 1";

/// The catalog at one moment.
pub(super) struct Snapshot {
    pub(super) namespace: Namespace,
    /// The tables and views in the schema of views.
    pub(super) inside: Vec<Relation>,
    /// The tables that have a view, or are to get one.
    pub(super) tables: Vec<Relation>,
    pub(super) links: Vec<Link>,
    /// The call of the function that makes keys for each unfinished migration, as the server writes
    /// it. `None` if the function does not exist yet.
    pub(super) key_calls: Vec<Option<String>>,
}

/// The schema of views, and what the server can do.
#[derive(Deserialize)]
pub(super) struct Namespace {
    pub(super) exists: bool,
    /// Whether every role may use the schema.
    pub(super) is_usable: bool,
    /// Whether any role has the privilege to create objects in it.
    pub(super) has_creators: bool,
    /// Whether the server has the option `security_invoker`.
    pub(super) offers_invoker: bool,
}

/// A table or a view.
#[derive(Deserialize)]
pub(super) struct Relation {
    pub(super) schema: String,
    pub(super) name: String,
    /// The owner's quoted name.
    pub(super) owner: String,
    pub(super) is_view: bool,
    pub(super) has_row_security: bool,
    /// Whether the view has `security_invoker`, so that the client's own privileges apply to its table.
    pub(super) is_invoker: bool,
    /// Whether the view calls our function that refuses a table with row security.
    pub(super) is_guarded: bool,
    /// The other schemas that have a table of this name.
    pub(super) namesakes: Vec<String>,
    pub(super) columns: Vec<Attribute>,
    pub(super) rights: Vec<Right>,
}

impl Relation {
    pub(super) fn is_same_as(&self, table: &Table) -> bool {
        table.schema.as_ref() == Some(&self.schema) && table.name == self.name
    }

    pub(super) fn column(&self, name: &str) -> Option<&Attribute> {
        self.columns.iter().find(|column| column.name == name)
    }
}

/// A column of a table or a view.
#[derive(Deserialize)]
pub(super) struct Attribute {
    pub(super) name: String,
    pub(super) is_nullable: bool,
    pub(super) is_identity: bool,
    /// Whether the column alone is the primary key.
    pub(super) is_key: bool,
    pub(super) default: Option<String>,
    /// The table's column that a view shows here.
    pub(super) origin: Option<ColumnName>,
}

/// A column's schema, table and name. JSON has them in a list.
#[derive(Deserialize, PartialEq, Eq)]
pub(super) struct ColumnName {
    pub(super) schema: String,
    pub(super) table: String,
    pub(super) column: String,
}

/// A column of a foreign key, and the column that it refers to.
#[derive(Deserialize)]
pub(super) struct Link {
    pub(super) from: ColumnName,
    pub(super) to: ColumnName,
}

/// A role's privilege on a table or a view, or on one column.
#[derive(Clone, Deserialize, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Right {
    /// The role's quoted name, or PUBLIC.
    pub(super) role: String,
    pub(super) privilege: String,
    pub(super) column: Option<String>,
}

/// Reads the catalog. `key_functions` names the functions for `Snapshot::key_calls`.
pub(super) async fn read(
    session: &mut Session,
    scope: &Scope,
    key_functions: &[String],
) -> Result<Snapshot, Error> {
    // With this path, the server qualifies every name in a default that is not built in.
    let begin =
        "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET LOCAL search_path = pg_catalog";
    session.run(begin).await?;
    let snapshot = read_in_transaction(session, scope, key_functions).await;
    session.commit_or_roll_back(snapshot).await
}

async fn read_in_transaction(
    session: &mut Session,
    scope: &Scope,
    key_functions: &[String],
) -> Result<Snapshot, Error> {
    let schema = Value::from(scope.schema.as_str());
    let namespace = query_json(session, NAMESPACE, std::slice::from_ref(&schema)).await?.pop();
    let namespace = namespace.ok_or_else(|| Error::Kept("the catalog gave no row".into()))?;

    // `RELATIONS` takes a schema and a list of tables, and each call leaves one of them empty. Read
    // the schema of views first, because `names_of_tables` may need the views.
    let inside: Vec<Relation> = query_json(session, RELATIONS, &[schema, "[]".into()]).await?;
    let names = names_of_tables(scope, &inside);
    let tables = query_json(session, RELATIONS, &["".into(), names.into()]).await?;
    let links = query_json(session, LINKS, &[]).await?;

    let mut key_calls = Vec::new();
    for function in key_functions {
        let query = "SELECT to_regprocedure(?::text || '()')::text";
        key_calls.push(session.text(query, &[function.as_str().into()]).await?);
    }
    Ok(Snapshot { namespace, inside, tables, links, key_calls })
}

/// Returns the schema and the name of each table that is to have a view, as JSON.
fn names_of_tables(scope: &Scope, inside: &[Relation]) -> String {
    let Scope { contents, migrations, further, .. } = scope;
    let planned = migrations
        .iter()
        .filter(|running| running.is_shown)
        .flat_map(|running| &running.plan.tables);
    let mut names: Vec<_> =
        planned.chain(further).map(|table| (table.schema.as_ref(), &table.name)).collect();
    names.extend(contents.tables.iter().map(|table| (Some(&table.schema), &table.name)));

    // If the record has no tables, ask the views for theirs.
    if contents.tables.is_empty() {
        let ours = inside.iter().filter(|view| contents.views.contains(&view.name));
        let origins = ours.filter_map(|view| view.columns.first()?.origin.as_ref());
        names.extend(origins.map(|origin| (Some(&origin.schema), &origin.table)));
    }
    serde_json::json!(names).to_string()
}

/// Runs a query whose rows are JSON objects.
async fn query_json<T: DeserializeOwned>(
    session: &mut Session,
    query: &str,
    parameters: &[Value],
) -> Result<Vec<T>, Error> {
    let parse =
        |json: String| serde_json::from_str(&json).map_err(|error| Error::Kept(error.to_string()));
    session.rows(query, parameters).await?.iter().map(|row| parse(row.text(0)?)).collect()
}
