//! Checks whether the user may use the tables, or else create them.

use idgen_lease::shell::quoted;

use super::Database;
use crate::Fault;
use crate::check::Finding;
use crate::sql::facts::hides_token;
use crate::sql::{Engine, Row, is_missing_table, split_prefix};

const TOPIC: &str = "rights";

/// Each table, with one of its columns.
pub(super) const TABLES: [(&str, &str); 4] =
    [("namespaces", "format"), ("nodes", "mark"), ("sequences", "record"), ("server", "token")];

impl<DB: Engine> Database<'_, DB> {
    /// `EXPLAIN` needs the same rights as the statement, and does not run it.
    pub(super) async fn rights(&mut self) -> Result<Finding, Fault> {
        let prefix = self.prefix;
        // On some replicas, even opening the token's table would log a write. Leave it out there.
        let hides_token = hides_token::<DB>(self.connection, prefix).await?;
        let mut denied = Vec::new();
        let mut missing = Vec::new();
        for (table, column) in TABLES {
            if hides_token && table == "server" {
                continue;
            }
            let table = format!("{prefix}_{table}");
            let mut rights = Vec::new();
            for (right, rest) in [
                ("SELECT", format!("{column} FROM {table}")),
                ("INSERT", format!("INTO {table} ({column}) VALUES ('1')")),
                ("UPDATE", format!("{table} SET {column} = '1'")),
            ] {
                match DB::rows(self.connection, &format!("EXPLAIN {right} {rest}"), &[]).await {
                    Err(error) if is_missing_table(&error) => {
                        missing.push(table.clone());
                        break;
                    }
                    Err(sqlx::Error::Database(error))
                        if error.message().contains("denied")
                            || error.code().as_deref() == Some("42501") =>
                    {
                        rights.push(right)
                    }
                    Err(error @ sqlx::Error::Io(_)) => return Err(error.into()),
                    _ => {}
                }
            }
            if !rights.is_empty() {
                denied.push(format!("{} on {table}", rights.join(", ")));
            }
        }
        if !denied.is_empty() {
            let usage = split_prefix(prefix).0.map(|it| format!("USAGE on the schema {it}, and "));
            let usage = usage.unwrap_or_default();
            let remedy = format!("grant {usage}SELECT, INSERT and UPDATE on the tables {prefix}_*");
            let fact = format!("the user lacks {}", denied.join("; "));
            return Ok(Finding::fault(TOPIC, fact, remedy));
        }
        if !missing.is_empty() {
            return Ok(self.right_to_create(&missing).await);
        }
        let secured = match secured_tables::<DB>(prefix) {
            Some(sql) => DB::rows(self.connection, &sql, &[]).await.unwrap_or_default(),
            None => Vec::new(),
        };
        let granted = || Finding::ok(TOPIC, "the user may read, insert and update");
        Ok(row_security(&secured).unwrap_or_else(granted))
    }

    async fn right_to_create(&mut self, missing: &[String]) -> Finding {
        let fact = format!("missing tables: {}", missing.join(", "));
        let remedy = "let an administrator run the output of";
        let (named, _) = split_prefix(self.prefix);
        let right = match named {
            Some(schema) => format!(
                "COALESCE(has_schema_privilege(to_regnamespace('\"{schema}\"'), 'CREATE'), \
                 has_database_privilege(current_database(), 'CREATE'))"
            ),
            None => "has_schema_privilege(current_schema(), 'CREATE')".into(),
        };
        let may_create = match DB::NAME {
            "PostgreSQL" => {
                self.value(&format!("COALESCE(CAST({right} AS text), 'nowhere')")).await
            }
            _ => self.may_create_on_mysql(&missing[0]).await.map(|it| it.to_string()),
        };
        let flag = named.map(|schema| format!(" --schema {}", quoted(schema))).unwrap_or_default();
        match may_create.as_deref() {
            Some("true") => Finding::ok(TOPIC, format!("{fact}; the user may create them")),
            Some("nowhere") => {
                let fact = format!("{fact}; the search path has no schema that the user can use");
                let remedy = "correct search_path, create its schema, or grant USAGE on it";
                return Finding::fault(TOPIC, fact, remedy);
            }
            Some(_) => {
                Finding::fault(TOPIC, format!("{fact}; the user may not create them"), remedy)
            }
            None => Finding::unknown(TOPIC, fact, format!("if the user lacks CREATE, {remedy}")),
        }
        .running(format!("store sql{flag}"))
    }

    /// The server checks the rights when it prepares a statement.
    async fn may_create_on_mysql(&mut self, table: &str) -> Option<bool> {
        let sql = format!(
            "PREPARE idgen_check FROM 'CREATE TABLE {table} (one int)'; DEALLOCATE PREPARE idgen_check"
        );
        match DB::rows(self.connection, &sql, &[]).await {
            Ok(_) => Some(true),
            Err(error) => error.as_database_error()?.message().contains("denied").then_some(false),
        }
    }
}

/// A query for those of our tables on which PostgreSQL's row security applies to this role. With
/// each, it counts for how many of SELECT, INSERT and UPDATE a policy permits any rows.
pub(super) fn secured_tables<DB: Engine>(prefix: &str) -> Option<String> {
    let tables = TABLES.map(|(table, _)| format!("to_regclass('{prefix}_{table}')")).join(", ");
    let sql = format!(
        "SELECT CAST(relname AS text), \
         (SELECT count(*) FROM (VALUES ('r'), ('a'), ('w')) AS needed (command) WHERE EXISTS \
         (SELECT 1 FROM pg_policy, unnest(polroles) AS grantee WHERE polrelid = class.oid \
         AND polpermissive AND CAST(polcmd AS text) IN (command, '*') \
         AND CASE WHEN grantee = 0 THEN true ELSE pg_has_role(grantee, 'USAGE') END)) \
         FROM pg_class AS class WHERE oid IN ({tables}) AND row_security_active(oid) ORDER BY 1"
    );
    (DB::NAME == "PostgreSQL").then_some(sql)
}

/// Judges the rows of [`secured_tables`]. Without a policy, a table looks empty, and no query fails.
pub(super) fn row_security(secured: &[Row]) -> Option<Finding> {
    let names =
        |rows: Vec<&Row>| Vec::from_iter(rows.iter().filter_map(|it| it.text(0))).join(", ");
    // The role needs a policy for each of the three commands.
    let (permitted, barred): (Vec<_>, Vec<_>) =
        secured.iter().partition(|row| row.number(1) == Some(3));
    if !barred.is_empty() {
        let fact = format!("row security keeps this role from the rows of {}", names(barred));
        let remedy = "on each of these tables, run `CREATE POLICY idgen ON … TO ROLE USING (true)` \
            or `ALTER TABLE … DISABLE ROW LEVEL SECURITY`";
        return Some(Finding::fault(TOPIC, fact, remedy));
    }
    (!permitted.is_empty()).then(|| {
        let fact = format!("row security applies to this role on {}", names(permitted));
        Finding::unknown(TOPIC, fact, "its policies must permit every row; hidden rows look lost")
    })
}
