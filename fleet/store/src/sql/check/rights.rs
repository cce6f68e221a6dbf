//! Checks whether the user may use the tables, or else create them.

use idgen_lease::shell::quoted;

use super::Database;
use crate::Fault;
use crate::check::Finding;
use crate::sql::facts::must_skip_token;
use crate::sql::{Dialect, Engine, Row, is_missing_table, split_prefix};

const TOPIC: &str = "rights";

/// Each table, with one of its columns.
pub(super) const TABLES: [(&str, &str); 4] =
    [("namespaces", "format"), ("nodes", "mark"), ("sequences", "record"), ("server", "token")];

/// What the user may do with one table.
#[derive(Default)]
struct TableAccess {
    is_missing: bool,
    /// The privileges that the user lacks.
    denied: Vec<&'static str>,
}

/// Whether the user may create the missing tables.
enum Creation {
    Allowed,
    Denied,
    /// PostgreSQL's search path has no schema that the user can use.
    NoSchema,
    Unknown,
}

impl<DB: Engine> Database<'_, DB> {
    pub(super) async fn rights(&mut self) -> Result<Finding, Fault> {
        let prefix = self.prefix;
        // On some MySQL replicas, even opening `PREFIX_server` would log a write. Leave it out there.
        let must_skip_token = must_skip_token::<DB>(self.connection, prefix).await?;

        let mut denied = Vec::new();
        let mut missing = Vec::new();
        for (table, column) in TABLES {
            if must_skip_token && table == "server" {
                continue;
            }
            let table = format!("{prefix}_{table}");
            let access = self.access(&table, column).await?;
            if !access.denied.is_empty() {
                denied.push(format!("{} on {table}", access.denied.join(", ")));
            }
            if access.is_missing {
                missing.push(table);
            }
        }

        if !denied.is_empty() {
            let usage = match split_prefix(prefix) {
                (Some(schema), _) => format!("USAGE on the schema {schema}, and "),
                (None, _) => String::new(),
            };
            let remedy = format!("grant {usage}SELECT, INSERT and UPDATE on the tables {prefix}_*");
            let fact = format!("the user lacks {}", denied.join("; "));
            return Ok(Finding::fault(TOPIC, fact, remedy));
        }
        if !missing.is_empty() {
            return Ok(self.right_to_create(&missing).await);
        }

        // Some servers that speak PostgreSQL's protocol have no row security, and refuse the query.
        if let Some(sql) = secured_tables::<DB>(prefix)
            && let Some(secured) = self.try_rows(&sql).await
            && let Some(finding) = row_security(&secured)
        {
            return Ok(finding);
        }
        Ok(Finding::ok(TOPIC, "the user may read, insert and update"))
    }

    /// Tries each kind of statement with `EXPLAIN`, which needs the same privileges but runs nothing.
    async fn access(&mut self, table: &str, column: &str) -> Result<TableAccess, Fault> {
        let statements = [
            ("SELECT", format!("{column} FROM {table}")),
            ("INSERT", format!("INTO {table} ({column}) VALUES ('1')")),
            ("UPDATE", format!("{table} SET {column} = '1'")),
        ];

        let mut access = TableAccess::default();
        for (right, rest) in statements {
            match DB::rows(self.connection, &format!("EXPLAIN {right} {rest}"), &[]).await {
                Err(error) if is_missing_table(&error) => {
                    access.is_missing = true;
                    break;
                }
                Err(error) if is_denied(&error) => access.denied.push(right),
                Err(error @ sqlx::Error::Io(_)) => return Err(error.into()),
                // Other errors, such as that of a read-only server, say nothing about privileges.
                _ => {}
            }
        }
        Ok(access)
    }

    async fn right_to_create(&mut self, missing: &[String]) -> Finding {
        let (schema, _) = split_prefix(self.prefix);
        let creation = match DB::DIALECT {
            Dialect::Postgres => self.creation_on_postgres(schema).await,
            _ => self.creation_on_mysql(&missing[0]).await,
        };

        let fact = format!("missing tables: {}", missing.join(", "));
        let remedy = "have an administrator run the output of";
        let finding = match creation {
            Creation::Allowed => Finding::ok(TOPIC, format!("{fact}; the user may create them")),
            Creation::Denied => {
                Finding::fault(TOPIC, format!("{fact}; the user may not create them"), remedy)
            }
            Creation::Unknown => {
                Finding::unknown(TOPIC, fact, format!("if the user lacks CREATE, {remedy}"))
            }
            Creation::NoSchema => {
                let fact = format!("{fact}; the search path has no schema that the user can use");
                let remedy = "correct search_path, create its schema, or grant USAGE on it";
                return Finding::fault(TOPIC, fact, remedy);
            }
        };

        // The command completes the remedy's sentence. A finding without a remedy ignores it.
        match schema {
            Some(schema) => finding.with_command(format!("store sql --schema {}", quoted(schema))),
            None => finding.with_command("store sql"),
        }
    }

    /// If the address names a `schema` that is missing, the user must be able to create that too.
    async fn creation_on_postgres(&mut self, schema: Option<&str>) -> Creation {
        let right = match schema {
            Some(schema) => format!(
                "COALESCE(has_schema_privilege(to_regnamespace('\"{schema}\"'), 'CREATE'), \
                 has_database_privilege(current_database(), 'CREATE'))"
            ),
            None => "has_schema_privilege(current_schema(), 'CREATE')".into(),
        };

        match self
            .try_select(&format!("COALESCE(CAST({right} AS text), 'nowhere')"))
            .await
            .as_deref()
        {
            Some("true") => Creation::Allowed,
            Some("nowhere") => Creation::NoSchema,
            Some(_) => Creation::Denied,
            None => Creation::Unknown,
        }
    }

    /// Prepares a `CREATE TABLE` without running it. That is enough for the server to check the
    /// privileges.
    async fn creation_on_mysql(&mut self, table: &str) -> Creation {
        let sql = format!(
            "PREPARE idgen_check FROM 'CREATE TABLE {table} (one int)'; DEALLOCATE PREPARE idgen_check"
        );
        match DB::rows(self.connection, &sql, &[]).await {
            Ok(_) => Creation::Allowed,
            Err(error) if is_denied(&error) => Creation::Denied,
            Err(_) => Creation::Unknown,
        }
    }
}

/// PostgreSQL has an SQLSTATE for a missing privilege. MySQL shares its SQLSTATE with syntax errors,
/// so its message decides.
fn is_denied(error: &sqlx::Error) -> bool {
    let Some(error) = error.as_database_error() else { return false };
    error.code().as_deref() == Some("42501") || error.message().contains("denied")
}

/// A query for those of our tables on which PostgreSQL's row security applies to this role. With
/// each, it counts for how many of SELECT, INSERT and UPDATE a policy permits any rows.
pub(super) fn secured_tables<DB: Engine>(prefix: &str) -> Option<String> {
    if DB::DIALECT != Dialect::Postgres {
        return None;
    }

    let tables = TABLES.map(|(table, _)| format!("to_regclass('{prefix}_{table}')")).join(", ");
    let sql = format!(
        "SELECT CAST(relname AS text), \
         (SELECT count(*) FROM (VALUES ('r'), ('a'), ('w')) AS needed (command) WHERE EXISTS \
         (SELECT 1 FROM pg_policy, unnest(polroles) AS grantee WHERE polrelid = class.oid \
         AND polpermissive AND CAST(polcmd AS text) IN (command, '*') \
         AND CASE WHEN grantee = 0 THEN true ELSE pg_has_role(grantee, 'USAGE') END)) \
         FROM pg_class AS class WHERE oid IN ({tables}) AND row_security_active(oid) ORDER BY 1"
    );
    Some(sql)
}

/// Returns the finding for the result of [`secured_tables`]. Row security needs its own check,
/// because without a policy a table just looks empty, and reading it does not fail.
pub(super) fn row_security(secured: &[Row]) -> Option<Finding> {
    let mut permitted = Vec::new();
    let mut inaccessible = Vec::new();
    for row in secured {
        let [table, commands_with_policy] = row.columns();
        // The role needs a policy for each of the three commands.
        if commands_with_policy.number() == Some(3) {
            permitted.extend(table.text());
        } else {
            inaccessible.extend(table.text());
        }
    }

    if !inaccessible.is_empty() {
        let fact = format!(
            "row security blocks this role's access to the rows of {}",
            inaccessible.join(", ")
        );
        let remedy = "on each of these tables, run `CREATE POLICY idgen ON … TO ROLE USING (true)` \
            or `ALTER TABLE … DISABLE ROW LEVEL SECURITY`";
        return Some(Finding::fault(TOPIC, fact, remedy));
    }
    if !permitted.is_empty() {
        let fact = format!("row security applies to this role on {}", permitted.join(", "));
        let remedy = "its policies must permit every row; hidden rows look lost";
        return Some(Finding::unknown(TOPIC, fact, remedy));
    }
    None
}
