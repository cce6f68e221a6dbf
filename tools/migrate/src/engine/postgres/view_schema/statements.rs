//! The statements that create, refresh and drop the schema and its views.

use super::record;
use super::relations::Right;
use super::view::View;
use crate::Error;
use crate::engine::postgres::Postgres;
use crate::engine::postgres::names::{dollar_quoted, execute_for_each};
use crate::engine::postgres::template::fill;
use crate::engine::viewing::Contents;
use crate::engine::{Dialect, Step};
use crate::session::Session;

/// The quoted name of the role in the row `it` of `aclexplode`.
const GRANTEE: &str = "CASE it.grantee WHEN 0 THEN 'PUBLIC' ELSE it.grantee::regrole::text END";

/// Puts `sql` between statements that let it create objects in the schema, and that then revoke
/// that privilege from every role. `roles` lists the quoted names of the roles that need it.
///
/// The next version's role inherits the privileges of the schema's owner. If the owner kept the
/// CREATE privilege, an ORM's `CREATE TABLE IF NOT EXISTS` would create an empty table that hides
/// the real one.
pub(in crate::engine::postgres) fn with_create_privilege(
    schema: &str,
    roles: &str,
    sql: Vec<String>,
) -> Vec<String> {
    let name = Postgres.literal(schema);
    let creators = format!(
        "SELECT DISTINCT grantee FROM pg_namespace, aclexplode(nspacl) \
         WHERE nspname = {name} AND privilege_type = 'CREATE'"
    );
    let open = format!("GRANT CREATE ON SCHEMA {} TO {roles}", Postgres.quote(schema));
    let close = format!("format('REVOKE CREATE ON SCHEMA %I FROM %s CASCADE', {name}, {GRANTEE})");
    [vec![open], sql, vec![execute_for_each(&creators, &close)]].concat()
}

/// The function that every query of a view calls if the view has its owner's privileges.
fn row_security_guard(schema: &str) -> String {
    Postgres.full_name(Some(schema), "idgen_refuse_row_security")
}

/// Returns the statements that give the schema its record, its privileges and its function.
pub(super) fn set_up_schema(schema: &str, contents: &Contents) -> Result<Vec<String>, Error> {
    let name = Postgres.quote(schema);
    let guard = row_security_guard(schema);
    let body = dollar_quoted(&fill(include_str!("../sql/refuse_row_security.sql"), &[]));

    Ok(vec![
        format!("COMMENT ON SCHEMA {name} IS {}", Postgres.literal(&record::comment(contents)?)),
        // The server skips a schema that a role may not use, and the role would get the old ids
        // without an error. Each view has privileges of its own.
        format!("GRANT USAGE ON SCHEMA {name} TO PUBLIC"),
        format!(
            "CREATE OR REPLACE FUNCTION {guard}(regclass) RETURNS boolean LANGUAGE plpgsql \
             STABLE PARALLEL SAFE AS {body}"
        ),
        format!("GRANT EXECUTE ON FUNCTION {guard}(regclass) TO PUBLIC"),
    ])
}

/// Returns the statements that create the view `wanted`, or turn `present` into it.
pub(super) fn create_or_update_view(
    schema: &str,
    wanted: &View,
    present: Option<&View>,
) -> Vec<String> {
    let view = Postgres.full_name(Some(schema), &wanted.table.name);
    let table = Postgres.full_name(Some(&wanted.table.schema), &wanted.table.name);

    // CREATE OR REPLACE VIEW can only append columns. Any other change needs a new view.
    let replaceable = present.filter(|present| wanted.extends(present));
    let mut sql = Vec::new();
    if present.is_some() && replaceable.is_none() {
        sql.push(format!("DROP VIEW {view}"));
    }

    let listed = wanted.columns.iter().map(|column| {
        format!("{} AS {}", Postgres.quote(&column.source), Postgres.quote(&column.name))
    });
    let query = format!("SELECT {} FROM {table}", listed.collect::<Vec<_>>().join(", "));
    sql.push(match wanted.is_invoker {
        true => format!("CREATE OR REPLACE VIEW {view} WITH (security_invoker) AS {query}"),
        // The owner's privileges would bypass row security that the table gets later. The check option
        // makes an INSERT call the guard too.
        false => format!(
            "CREATE OR REPLACE VIEW {view} AS {query} WHERE {guard}({table}) WITH LOCAL CHECK OPTION",
            guard = row_security_guard(schema),
            table = Postgres.literal(&table)
        ),
    });

    for column in &wanted.columns {
        let existing = replaceable.and_then(|view| view.column(&column.name));
        let had_default = existing.is_some_and(|existing| existing.default.is_some());
        let alter = format!("ALTER VIEW {view} ALTER COLUMN {}", Postgres.quote(&column.name));
        match &column.default {
            Some(default) => sql.push(format!("{alter} SET DEFAULT {default}")),
            None if had_default => sql.push(format!("{alter} DROP DEFAULT")),
            None => {}
        }
    }

    sql.push(revoke_all(&view));
    for Right { role, privilege, column } in &wanted.rights {
        let columns = match column {
            Some(column) => format!(" ({})", Postgres.quote(column)),
            None => String::new(),
        };
        sql.push(format!("GRANT {privilege}{columns} ON {view} TO {role}"));
    }
    sql
}

/// Returns SQL that revokes the privileges of all roles but the owner, also on the view's columns.
fn revoke_all(view: &str) -> String {
    let view = Postgres.literal(view);
    let grantees = format!(
        "SELECT DISTINCT x.grantee FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid, \
         aclexplode(nullif(coalesce(c.relacl, '{{}}') || coalesce(a.attacl, '{{}}'), '{{}}')) x \
         WHERE c.oid = {view}::regclass AND x.grantee <> c.relowner"
    );
    execute_for_each(
        &grantees,
        &format!("format('REVOKE ALL ON %s FROM %s CASCADE', {view}, {GRANTEE})"),
    )
}

/// Returns the step that drops one view. A step for several would wait for a lock while it holds
/// another.
pub(super) fn drop_view(view: &str) -> Step {
    Step::exclusive(format!("drop {view}"), vec![format!("DROP VIEW IF EXISTS {view}")])
}

/// Returns the steps that drop the views and their schema.
pub(super) async fn remove(
    session: &mut Session,
    schema: &str,
    contents: &Contents,
) -> Result<Vec<Step>, Error> {
    let views: Vec<_> =
        contents.views.iter().map(|view| Postgres.full_name(Some(schema), view)).collect();
    let our_views: Vec<_> =
        views.iter().map(|view| format!("to_regclass({})", Postgres.literal(view))).collect();
    let function = format!("{}(regclass)", row_security_guard(schema));

    // Refuse before anything is dropped, if the schema holds more than our views and function.
    let others = format!(
        "SELECT pg_describe_object(classid, objid, 0) FROM pg_depend JOIN pg_namespace n ON n.oid = refobjid \
         WHERE refclassid = 'pg_namespace'::regclass AND deptype = 'n' AND nspname = {schema} \
         AND (classid = 'pg_class'::regclass AND objid IN ({our_views})) IS NOT TRUE \
         AND (classid = 'pg_proc'::regclass AND objid = to_regprocedure({function})) IS NOT TRUE ORDER BY 1",
        schema = Postgres.literal(schema),
        our_views = our_views.join(", "),
        function = Postgres.literal(&function)
    );
    let others = session.texts(&others).await?;
    if !others.is_empty() {
        return Err(Error::Schema(format!(
            "the schema {schema} also holds {}: drop that, or move it with ALTER … SET SCHEMA",
            others.join(", ")
        )));
    }

    let last = vec![
        format!("DROP FUNCTION IF EXISTS {function}"),
        format!("DROP SCHEMA {}", Postgres.quote(schema)),
    ];
    let last = Step::unlocked(format!("drop the schema {schema}"), last);
    Ok(views.iter().map(|view| drop_view(view)).chain([last]).collect())
}
