//! Writes the statements that create the role for the next version of an app.
//!
//! The new role is a member of the app's current role, and has the view schema first in its search
//! path. A member inherits privileges, but neither settings nor attributes, so the statements copy
//! those.

use serde::Deserialize;

use crate::Error;
use crate::engine::Dialect;
use crate::engine::postgres::Postgres;
use crate::engine::viewing::Scope;
use crate::schema::{ROOT, suffixed};
use crate::session::Session;

/// The settings that hold a list of names. SET takes each name as a value of its own.
const LIST_SETTINGS: [&str; 3] =
    ["temp_tablespaces", "session_preload_libraries", "local_preload_libraries"];

const ROLE: &str = "
SELECT quote_ident(rolname) AS old_role, quote_ident(next) AS next_role, quote_ident(current_database()) AS database,
    EXISTS (SELECT FROM pg_roles WHERE rolname = next) AS next_exists,
    rolsuper AS is_superuser, rolsuper OR rolbypassrls AS bypasses_row_security,
    concat(' CONNECTION LIMIT ' || nullif(rolconnlimit, -1), ' VALID UNTIL ' || quote_literal(rolvaliduntil)) AS login_limits,
    EXISTS (SELECT FROM pg_namespace WHERE nspname = rolname) AS has_own_schema
FROM pg_roles, CAST(?::text AS name) AS next WHERE rolname = ?::text";

/// The app's present role, as [`ROLE`] describes it. The names are quoted.
#[derive(Deserialize)]
struct Role {
    old_role: String,
    next_role: String,
    database: String,
    next_exists: bool,
    is_superuser: bool,
    bypasses_row_security: bool,
    /// The clauses CONNECTION LIMIT and VALID UNTIL, if the role has them.
    login_limits: String,
    /// Whether a schema has the role's name, so that `$user` in a search path finds it.
    has_own_schema: bool,
}

/// Lists the settings that apply to a role in this database. A later one overrides an earlier one.
const SETTINGS: &str = "
SELECT option_name AS name, option_value AS value, setrole <> 0 AS is_for_role, setdatabase <> 0 AS is_for_database
FROM pg_db_role_setting, pg_options_to_table(setconfig)
WHERE setrole IN (0, (SELECT oid FROM pg_roles WHERE rolname = ?::text))
    AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
ORDER BY 3, 4, 1";

#[derive(Deserialize)]
struct RoleSetting {
    name: String,
    value: String,
    is_for_role: bool,
    is_for_database: bool,
}

/// Yields the server's search path. If the operator has a path of its own, the server's is unknown,
/// so the query yields the built-in one.
const SERVER_PATH: &str = "
SELECT CASE WHEN EXISTS (SELECT FROM pg_db_role_setting JOIN pg_roles r ON r.oid = setrole, pg_options_to_table(setconfig)
    WHERE rolname = session_user AND option_name = name) THEN boot_val ELSE reset_val END
FROM pg_settings WHERE name = 'search_path'";

/// Returns the statements that create a role like `role`, whose queries find the views first.
pub(super) async fn statements(
    session: &mut Session,
    scope: &Scope,
    role: Option<&str>,
) -> Result<Vec<String>, Error> {
    let role = match role {
        Some(role) => role.to_owned(),
        None => owner(session, scope).await?,
    };
    let next = suffixed(&role, &format!("_{}", scope.schema));
    let Some(found) = session.row_as::<Role>(ROLE, &[next.into(), role.as_str().into()]).await?
    else {
        return Err(Error::Schema(format!("there is no role {role}; name the app's with --role")));
    };
    let Role { next_role: next, database, .. } = &found;
    let mut sql = create_role(&found);

    // Copy the role's own settings, and find the search path that applies to it.
    let in_this_database = format!(" IN DATABASE {database}");
    let mut path = session.texts(SERVER_PATH).await?.concat();
    for setting in session.rows_as(SETTINGS, &[role.as_str().into()]).await? {
        let RoleSetting { name, value, is_for_role, is_for_database } = setting;
        if name == "search_path" {
            path = value;
        } else if is_for_role {
            let values =
                if LIST_SETTINGS.contains(&name.as_str()) { names_in(&value) } else { vec![value] };
            let in_database = if is_for_database { in_this_database.as_str() } else { "" };
            let name = Postgres.quote(&name);
            sql.push(format!("ALTER ROLE {next}{in_database} SET {name} = {}", literals(&values)));
        }
    }

    // The next role gets that path, with the views in front.
    let mut schemas = vec![scope.schema.clone()];
    for schema in names_in(&path) {
        match schema.as_str() {
            // `$user` could now mean the next role, so name the old role's schema explicitly.
            "$user" if found.has_own_schema => schemas.push(role.clone()),
            "$user" => {}
            _ if schema.is_empty() || schemas.contains(&schema) => {}
            _ => schemas.push(schema),
        }
    }
    sql.push(format!(
        "ALTER ROLE {next}{in_this_database} SET search_path = {}",
        literals(&schemas)
    ));
    Ok(sql)
}

/// Returns the statements that make the next role a member of the old one, with its attributes.
fn create_role(role: &Role) -> Vec<String> {
    let Role { old_role: old, next_role: next, login_limits, .. } = role;
    let mut sql = Vec::new();
    if role.next_exists {
        sql.push(format!("GRANT {old} TO {next}"));
    } else {
        sql.push(format!("CREATE ROLE {next} LOGIN{login_limits} IN ROLE {old}"));
    }
    if role.bypasses_row_security {
        sql.push(format!("ALTER ROLE {next} BYPASSRLS"));
    }

    // Policies and defaults may use `current_user`, so the next role's sessions act as the old
    // role. A superuser is the exception: it ignores privileges, so the app could then create
    // tables in the schema of views, which would hide the real ones.
    if !role.is_superuser {
        sql.push(format!("ALTER ROLE {next} SET role = {old}"));
    }
    sql
}

/// Returns the owner of the first migrated table, or the operator if the migrations are forgotten.
async fn owner(session: &mut Session, scope: &Scope) -> Result<String, Error> {
    let first = scope.migrations.iter().find(|running| running.is_shown);
    let table = first.map(|running| Postgres.table(&running.plan, ROOT));
    let query = "SELECT coalesce((SELECT pg_get_userbyid(relowner) FROM pg_class \
        WHERE oid = to_regclass(?::text)), current_user)::text";
    session.rows(query, &[table.into()]).await?.iter().map(|row| row.text(0)).collect()
}

fn literals(values: &[String]) -> String {
    values.iter().map(|value| Postgres.literal(value)).collect::<Vec<_>>().join(", ")
}

/// Splits a list of names as the server does: a name is in lower case unless it is quoted.
fn names_in(list: &str) -> Vec<String> {
    let mut names = Vec::new();
    let mut name = String::new();
    let mut is_quoted = false;
    let mut characters = list.chars().peekable();
    while let Some(character) = characters.next() {
        match character {
            '"' if is_quoted && characters.next_if_eq(&'"').is_some() => name.push('"'),
            '"' => is_quoted = !is_quoted,
            _ if is_quoted => name.push(character),
            ',' => names.push(std::mem::take(&mut name)),
            _ if character.is_ascii_whitespace() => {}
            _ => name.push(character.to_ascii_lowercase()),
        }
    }
    names.push(name);
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_of_names_is_split_outside_of_quotes() {
        assert_eq!(names_in(r#""$user", Public,"a, ""B""""#), ["$user", "public", r#"a, "B""#]);
    }
}
