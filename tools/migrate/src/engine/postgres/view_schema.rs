//! Builds a schema of views, in which the new ids have the names of the old ones.
//!
//! **Invariant:** a view uses no old column. So it stays valid through the last phase, and the server
//! lets it follow the rename.

use super::names::{for_each, literals, view_function, view_positions};
use super::partitions::tree_of;
use super::{Dialect, Postgres, SCHEMA, next, steps};
use crate::check::READERS;
use crate::engine::conditions::Stage;
use crate::engine::reader::Answer;
use crate::engine::viewing::{Contents, Running, Viewing};
use crate::engine::{Step, lookup};
use crate::schema::{Plan, Property, Table};
use crate::session::Session;
use crate::target::Target;
use crate::{Error, Phase};

/// The comment of a schema of views begins with this, and ends with the JSON of its `Contents`.
const MARK: &str = "idgen migrate views, format 1: ";

/// Lists the columns of a table or a view.
const COLUMNS: &str = "SELECT attname::text FROM pg_attribute WHERE attrelid = to_regclass(?::text) \
    AND attnum > 0 AND NOT attisdropped ORDER BY attnum";

impl Viewing for Postgres {
    fn contents<'a>(
        &self,
        session: &'a mut Session,
        schema: &'a str,
    ) -> Answer<'a, Option<Contents>> {
        Box::pin(contents(session, schema))
    }

    fn create<'a>(
        &self,
        session: &'a mut Session,
        schema: &'a str,
        all: &'a [Running],
    ) -> Answer<'a, (Vec<Step>, Vec<String>)> {
        Box::pin(async move {
            let (mut steps, mut warnings) = (Vec::new(), Vec::new());
            for shown in all.iter().filter(|it| it.is_shown && it.phase < Phase::Contracted) {
                steps.extend(prepare(shown, schema)?);
                warnings.extend(warn(session, shown, schema).await?);
            }
            steps.extend(create(session, schema, all).await?);
            Ok((steps, warnings))
        })
    }

    fn remove<'a>(
        &self,
        session: &'a mut Session,
        schema: &'a str,
        contents: &'a Contents,
    ) -> Answer<'a, Vec<Step>> {
        Box::pin(remove(session, schema, contents))
    }
}

fn parse(comment: Option<String>) -> Option<Contents> {
    serde_json::from_str(comment?.strip_prefix(MARK)?).ok()
}

async fn contents(session: &mut Session, schema: &str) -> Result<Option<Contents>, Error> {
    let query =
        "SELECT obj_description(oid, 'pg_namespace') FROM pg_namespace WHERE nspname = ?::text";
    let Some(row) = session.row(query, &[schema.into()]).await? else { return Ok(None) };
    let foreign = || {
        Error::Schema(format!(
            "the schema {schema} exists, and idgen has not made it; name another with --schema"
        ))
    };
    parse(row.optional(0)).map(Some).ok_or_else(foreign)
}

/// Records in the plan whether views show its new ids, and whether they may have made some.
pub(super) async fn refresh(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let query = "SELECT nspname::text, description FROM pg_namespace n JOIN pg_description \
        ON objoid = n.oid AND classoid = 'pg_namespace'::regclass ORDER BY 1";
    let rows = session.rows(query, &[]).await?;
    let shows = |contents: Contents| contents.migrations.contains(&plan.name);
    let schema = rows.iter().find(|row| parse(row.optional(1)).is_some_and(shows));
    plan.set_text(Property::Views, schema.and_then(|row| row.optional(0)));
    let query = "SELECT count(*) FROM pg_class WHERE format('%s.\"%s\"', relnamespace::regnamespace, \
        replace(relname, '\"', '\"\"')) = ?::text AND relkind = 'S'";
    let count = session.number(query, &[view_positions(plan).into()]).await?;
    plan.set(Property::ViewsMakeIds, count > 0);
    Ok(())
}

/// Returns the steps that prepare a migration for writes through the views.
fn prepare(Running { plan, phase, .. }: &Running, schema: &str) -> Result<Vec<Step>, Error> {
    let mut plan = plan.clone();
    plan.set_text(Property::Views, Some(schema.into()));
    let mut steps = match *phase < Phase::Swapped {
        true => steps::switch_triggers(&plan, &plan.target.lanes()?, Stage::Enforced)?,
        false => Vec::new(),
    };
    // A migration that an earlier release has verified lacks the lookup.
    let title = format!("create {}", lookup::view(&plan));
    let exists = format!(
        "SELECT 1 WHERE to_regclass({}) IS NOT NULL",
        Postgres.literal(&lookup::view(&plan))
    );
    steps.push(Step::unlocked(title, lookup::of_table(&plan)).unless(exists));
    if plan.key().column.default.is_some() {
        steps.push(Step::unlocked("create the default of the view's key", key_function(&plan)?));
    }
    Ok(steps)
}

/// Returns the statements that create the function from which the view's key gets its ids.
///
/// An id from the triggers marks a client that knows only old ids. So the function has its own
/// counter, and uses the backfill's node id. The backfill's own ids all lie before the fence.
fn key_function(plan: &Plan) -> Result<Vec<String>, Error> {
    let (function, sequence) = (view_function(plan), view_positions(plan));
    let target = Target { trigger_lane: plan.target.backfill_lane, ..plan.target.clone() };
    Ok(vec![
        format!("CREATE SEQUENCE IF NOT EXISTS {sequence} AS bigint MINVALUE 0 START 0"),
        next::create_next(plan, &target.lanes()?, &function, &sequence)?,
        format!("GRANT EXECUTE ON FUNCTION {function}() TO PUBLIC"),
    ])
}

/// Lists what does not work for an app on the views.
async fn warn(session: &mut Session, shown: &Running, schema: &str) -> Result<Vec<String>, Error> {
    let Running { plan, phase, .. } = shown;
    let mut warnings = Vec::new();
    if *phase < Phase::Swapped && plan.key().column.default.is_none() {
        warnings.push(format!(
            "the database does not make the old ids of {}, so an INSERT through its view fails \
             before the phase swapped: advance first, and deploy then",
            plan.root().name
        ));
    }
    for (kind, what) in plan.method().dependents(session, plan).await? {
        warnings.extend((kind == READERS).then(|| {
            format!(
                "{what} uses old ids, and would find new ones under the search_path of {schema}: \
                 qualify its tables with their schema, or give its function a search_path"
            )
        }));
    }
    let old_columns = plan.carriers.iter().map(|carrier| {
        let [_, old, _] = literals(plan, carrier);
        format!("a.attrelid IN {} AND a.attname = {old}", tree_of(plan, carrier.table))
    });
    let views = format!(
        "SELECT DISTINCT c.oid::regclass::text FROM pg_depend d \
         JOIN pg_attribute a ON a.attrelid = d.refobjid AND a.attnum = d.refobjsubid \
         JOIN pg_rewrite w ON d.classid = 'pg_rewrite'::regclass AND w.oid = d.objid AND w.rulename = '_RETURN' \
         JOIN pg_class c ON c.oid = w.ev_class WHERE c.relnamespace::regnamespace::text <> '{SCHEMA}' AND ({}) ORDER BY 1",
        old_columns.collect::<Vec<_>>().join(" OR ")
    );
    warnings.extend(session.texts(&views).await?.into_iter().map(|view| {
        format!(
            "the view {view} uses old ids until the last phase: if the app reads ids from it, \
             create a view with that name in the schema {schema}, and drop it after the rename"
        )
    }));
    Ok(warnings)
}

/// Returns the steps that create or refresh the schema and its views.
async fn create(session: &mut Session, schema: &str, all: &[Running]) -> Result<Vec<Step>, Error> {
    let shown = || all.iter().filter(|it| it.is_shown).map(|it| &it.plan);
    let mut tables: Vec<&Table> = Vec::new();
    for table in shown().flat_map(|plan| &plan.tables) {
        match tables.iter().find(|known| known.name == table.name) {
            None => tables.push(table),
            Some(known) if known.is_same(table) => {}
            Some(known) => {
                let [one, other] = [known, table].map(|it| Postgres.name_of(it));
                let what =
                    format!("{one} and {other} have the same name, so one schema cannot show both");
                return Err(Error::Schema(what));
            }
        }
    }
    let mut steps = Vec::new();
    for table in &tables {
        let title = format!("show the new ids of {0} in {schema}.{0}", table.name);
        steps.push(Step::moment(title, view(session, schema, table, all).await?));
    }
    if contents(session, schema).await?.is_some() {
        return Ok(steps);
    }
    let contents = Contents {
        migrations: shown().map(|plan| plan.name.clone()).collect(),
        views: tables.iter().map(|table| table.name.clone()).collect(),
    };
    let name = Postgres.quote(schema);
    let record =
        serde_json::to_string(&contents).map_err(|error| Error::Kept(error.to_string()))?;
    let mut sql = vec![
        format!("CREATE SCHEMA {name}"),
        format!("COMMENT ON SCHEMA {name} IS {}", Postgres.literal(&format!("{MARK}{record}"))),
        // The server skips a schema that a role may not use, and the role would get the old ids
        // without an error. Each view has rights of its own.
        format!("GRANT USAGE ON SCHEMA {name} TO PUBLIC"),
    ];
    // All views appear at once, so that no client sees old ids in one table and new ids in another.
    sql.extend(steps.into_iter().flat_map(|step| step.sql));
    Ok(vec![Step::unlocked(format!("create the schema {schema} with its views"), sql)])
}

/// Returns the statements that create or refresh the view of a table.
async fn view(
    session: &mut Session,
    schema: &str,
    table: &Table,
    all: &[Running],
) -> Result<Vec<String>, Error> {
    let (on, view) = (Postgres.name_of(table), Postgres.full_name(Some(schema), &table.name));
    let mut columns = shown_columns(&names(session, &on).await?, table, all);
    // A view can only gain columns at its end. It must be dropped if the table has renamed one.
    let before = names(session, &view).await?;
    columns.sort_by_key(|(name, _)| before.iter().position(|it| it == name).unwrap_or(usize::MAX));
    let is_extended = before.iter().all(|name| columns.iter().any(|(shown, _)| shown == name));
    let mut sql = Vec::from_iter((!is_extended).then(|| format!("DROP VIEW {view}")));
    let listed = columns
        .iter()
        .map(|(name, source)| format!("{} AS {}", Postgres.quote(source), Postgres.quote(name)));
    sql.push(format!(
        "CREATE OR REPLACE VIEW {view}{} AS SELECT {} FROM {on}",
        options(session, &on).await?,
        listed.collect::<Vec<_>>().join(", ")
    ));
    for Running { plan, phase, is_shown } in all {
        let key = &plan.key().column;
        if *is_shown && *phase < Phase::Contracted && plan.root().is_same(table) {
            let [_, _, new] = literals(plan, plan.key());
            let has_default = format!(
                "SELECT atthasdef::int FROM pg_attribute WHERE attrelid = ?::text::regclass AND attname = {new}"
            );
            // A default that the operator has given the new key also serves the view.
            if key.default.is_some()
                && session.number(&has_default, &[on.as_str().into()]).await? == 0
            {
                let (name, function) = (Postgres.quote(&key.name), view_function(plan));
                sql.push(format!("ALTER VIEW {view} ALTER COLUMN {name} SET DEFAULT {function}()"));
            }
        }
    }
    sql.extend(copy_rights(&on, &view, &columns));
    Ok(sql)
}

async fn names(session: &mut Session, table: &str) -> Result<Vec<String>, Error> {
    session.rows(COLUMNS, &[table.into()]).await?.iter().map(|row| row.text(0)).collect()
}

/// Given the columns of a table, returns the name of each column of its view, with the table's
/// column that it shows.
fn shown_columns(names: &[String], table: &Table, all: &[Running]) -> Vec<(String, String)> {
    let mut columns: Vec<_> = names.iter().map(|name| (name.clone(), name.clone())).collect();
    for Running { plan, phase, is_shown } in all {
        let Some(place) = plan.place(table) else { continue };
        for carrier in plan.carriers_of(place).filter(|carrier| names.contains(&carrier.new)) {
            let (old, new) = (&carrier.column.name, &carrier.new);
            if *is_shown {
                // The new column takes the place of the old one, or keeps its own if that is gone.
                let taken = if names.contains(old) { old } else { new };
                columns.retain(|(name, _)| name == taken || name != new);
                for column in columns.iter_mut().filter(|(name, _)| name == taken) {
                    *column = (old.clone(), new.clone());
                }
            } else if *phase < Phase::Contracted && !plan.keep_key {
                // The view must not keep another migration from rolling back.
                columns.retain(|(name, _)| name != new);
            }
        }
    }
    columns
}

/// Returns the options of a table's view.
///
/// With `security_invoker`, the table's own rights and policies apply to each client. But a client
/// then needs the right to read all columns, so a table with rights on single columns does without.
async fn options(session: &mut Session, table: &str) -> Result<&'static str, Error> {
    let query = "SELECT (current_setting('server_version_num')::int >= 150000)::int, relrowsecurity::int, \
        EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attacl IS NOT NULL)::int \
        FROM pg_class c WHERE oid = ?::text::regclass";
    let row = session.row(query, &[table.into()]).await?;
    let is = |column| row.as_ref().is_some_and(|row| row.integer(column).is_ok_and(|it| it == 1));
    let [has_option, has_policies, has_column_rights] = [0, 1, 2].map(is);
    match (has_option, has_policies) {
        (false, true) => Err(Error::Schema(format!(
            "{table} has row security, which a view keeps only from PostgreSQL 15 on"
        ))),
        (true, _) if has_policies || !has_column_rights => Ok(" WITH (security_invoker)"),
        _ => Ok(""),
    }
}

/// Returns the statements that give a view exactly the rights to read and write that its table has.
fn copy_rights(table: &str, view: &str, columns: &[(String, String)]) -> [String; 2] {
    let [table, view] = [table, view].map(|name| Postgres.literal(name));
    let role =
        "CASE it.grantee WHEN 0 THEN 'PUBLIC' ELSE quote_ident(pg_get_userbyid(it.grantee)) END";
    // Revoking a right on a view also revokes it on the view's columns.
    let present = format!(
        "SELECT DISTINCT x.grantee FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid, \
         aclexplode(nullif(coalesce(c.relacl, '{{}}') || coalesce(a.attacl, '{{}}'), '{{}}')) x \
         WHERE c.oid = {view}::regclass AND x.grantee <> c.relowner"
    );
    let pairs = columns.iter().map(|(name, source)| {
        format!("({}, {})", Postgres.literal(name), Postgres.literal(source))
    });
    let wanted = format!(
        "SELECT * FROM (SELECT x.grantee, x.privilege_type, '' AS columns FROM pg_class, \
         aclexplode(coalesce(relacl, acldefault('r', relowner))) x WHERE oid = {table}::regclass \
         UNION ALL SELECT x.grantee, x.privilege_type, format(' (%I)', name) FROM (VALUES {}) v (name, source) \
         JOIN pg_attribute ON attrelid = {table}::regclass AND attname = source, aclexplode(attacl) x) given \
         WHERE privilege_type IN ('SELECT', 'INSERT', 'UPDATE', 'DELETE')",
        pairs.collect::<Vec<_>>().join(", ")
    );
    [
        for_each(&present, &format!("format('REVOKE ALL ON %s FROM %s', {view}, {role})")),
        for_each(
            &wanted,
            &format!(
                "format('GRANT %s%s ON %s TO %s', it.privilege_type, it.columns, {view}, {role})"
            ),
        ),
    ]
}

async fn remove(
    session: &mut Session,
    schema: &str,
    contents: &Contents,
) -> Result<Vec<Step>, Error> {
    let views: Vec<_> =
        contents.views.iter().map(|it| Postgres.full_name(Some(schema), it)).collect();
    let ours: Vec<_> =
        views.iter().map(|it| format!("to_regclass({})", Postgres.literal(it))).collect();
    let others = format!(
        "SELECT pg_describe_object(classid, objid, 0) FROM pg_depend JOIN pg_namespace n ON n.oid = refobjid \
         WHERE refclassid = 'pg_namespace'::regclass AND deptype = 'n' AND nspname = {} \
         AND (classid = 'pg_class'::regclass AND objid IN ({})) IS NOT TRUE ORDER BY 1",
        Postgres.literal(schema),
        ours.join(", ")
    );
    let others = session.texts(&others).await?;
    if !others.is_empty() {
        return Err(Error::Schema(format!(
            "the schema {schema} also holds {}: drop that, or move it with ALTER … SET SCHEMA",
            others.join(", ")
        )));
    }
    // One view at a time, so that no step waits for a lock while it holds another.
    let drop = |view: &String| {
        Step::moment(format!("drop {view}"), vec![format!("DROP VIEW IF EXISTS {view}")])
    };
    let last = vec![format!("DROP SCHEMA {}", Postgres.quote(schema))];
    let last = Step::unlocked(format!("drop the schema {schema}"), last);
    Ok(views.iter().map(drop).chain([last]).collect())
}
