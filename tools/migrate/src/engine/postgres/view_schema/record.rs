//! Stores what a view schema contains (`Contents`) in the schema's own comment, so that this record
//! outlives the migrations.

use serde::Deserialize;

use crate::Error;
use crate::engine::postgres::names::view_positions;
use crate::engine::viewing::Contents;
use crate::schema::Plan;
use crate::session::Session;

/// The comment of a schema of views begins with this, and ends with the JSON of its `Contents`.
// Stored text: `views` and the gates recognise their schemas by it.
const MARK: &str = "idgen migrate views, format 1: ";

pub(super) fn comment(contents: &Contents) -> Result<String, Error> {
    let json = serde_json::to_string(contents).map_err(|error| Error::Kept(error.to_string()))?;
    Ok(format!("{MARK}{json}"))
}

/// Returns `None` unless the comment is a record. Anybody may comment on a schema, so one that does
/// not parse counts as the app's. `contents` reports that before the schema is changed.
fn parse(comment: Option<String>) -> Option<Contents> {
    serde_json::from_str(comment?.strip_prefix(MARK)?).ok()
}

/// Reads the record of a schema. Returns `None` if the schema does not exist.
pub(super) async fn contents(
    session: &mut Session,
    schema: &str,
) -> Result<Option<Contents>, Error> {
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

/// Lists the schemas that show the new ids of this migration, with their records.
pub(super) async fn schemas(
    session: &mut Session,
    plan: &Plan,
) -> Result<Vec<(String, Contents)>, Error> {
    #[derive(Deserialize)]
    struct Commented {
        nspname: String,
        description: Option<String>,
    }

    let query = "SELECT nspname::text, description FROM pg_namespace n JOIN pg_description \
        ON objoid = n.oid AND classoid = 'pg_namespace'::regclass ORDER BY 1";
    let mut showing = Vec::new();
    for Commented { nspname, description } in session.rows_as(query, &[]).await? {
        if let Some(contents) = parse(description)
            && contents.shows(plan)
        {
            showing.push((nspname, contents));
        }
    }
    Ok(showing)
}

/// Records in the plan whether views show its new ids, and whether they may have generated ids
/// themselves.
pub(in crate::engine::postgres) async fn refresh(
    session: &mut Session,
    plan: &mut Plan,
) -> Result<(), Error> {
    let first = schemas(session, plan).await?.into_iter().next();
    plan.details.view_schema = first.map(|(schema, _)| schema);

    // Views generate ids from a sequence of their own.
    let query = "SELECT count(*) FROM pg_class WHERE format('%s.\"%s\"', relnamespace::regnamespace, \
        replace(relname, '\"', '\"\"')) = ?::text AND relkind = 'S'";
    let count = session.number(query, &[view_positions(plan).into()]).await?;
    plan.details.views_make_ids = count > 0;
    Ok(())
}

/// Returns an SQL condition: the schema with this object id is a schema of views, in which the
/// operator can create objects only through `statements::with_create_privilege`.
pub(in crate::engine::postgres) fn is_closed(schema: &str) -> String {
    format!(
        "EXISTS (SELECT FROM pg_namespace s WHERE s.oid = {schema} AND pg_has_role(nspowner, 'USAGE') \
         AND NOT has_schema_privilege(s.oid, 'CREATE') \
         AND starts_with(obj_description(s.oid, 'pg_namespace'), '{MARK}'))"
    )
}
