//! Overrides the server's defaults in a session of our own.
//!
//! An administrator can change the default of any session variable, and some of those decide what
//! our statements do. For example, with `completion_type = CHAIN`, a COMMIT opens a new transaction,
//! in which later writes stay uncommitted.
//!
//! **Invariant:** a failed SET is never ignored. The server applies none of its assignments.

use std::collections::BTreeMap;

use sqlx::{AssertSqlSafe, Executor as _, MySqlConnection, Row as _};

/// What a session will do, which decides the settings that matter to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Reads and writes the store's tables.
    Store,
    /// Reads and alters an app's tables, in a takeover, for segments or in a migration.
    AppTables,
}

/// A session after [`prepare`].
#[derive(Debug)]
pub struct Prepared {
    /// The server's `CONNECTION_ID()`.
    pub id: Option<u64>,
    /// Whether the server writes a binary log of statements, and so refuses writes at `READ COMMITTED`.
    pub logs_statements: bool,
    /// If the server has kept a harmful value, the error with which each change must be refused.
    pub refusal: Option<String>,
}

/// A session variable, with the values that do no harm.
struct Variable {
    name: &'static str,
    rule: Rule,
    /// Whether the session may still make changes if the server keeps a harmful value.
    is_optional: bool,
}

enum Rule {
    /// One of these values. The first one is set.
    OneOf(&'static [&'static str]),
    AtLeast(u64),
    /// A list of SQL modes without these.
    Without(&'static [&'static str]),
}

const ON: Rule = Rule::OneOf(&["ON"]);
const OFF: Rule = Rule::OneOf(&["OFF"]);

const fn required(name: &'static str, rule: Rule) -> Variable {
    Variable { name, rule, is_optional: false }
}

const fn optional(name: &'static str, rule: Rule) -> Variable {
    Variable { name, rule, is_optional: true }
}

const OF_STORE: &[Variable] = &[
    required("completion_type", Rule::OneOf(&["NO_CHAIN"])),
    // `ORACLE` selects another parser, and the other mode reads '' as NULL.
    required("sql_mode", Rule::Without(&["ORACLE", "EMPTY_STRING_IS_NULL"])),
    // A shorter list of columns would look like a missing primary key.
    optional("group_concat_max_len", Rule::AtLeast(1_024)),
    // It would change the row format of our tables.
    optional("innodb_compression_default", OFF),
    // It only adds conflicts, after which the store tries again.
    optional("innodb_snapshot_isolation", OFF),
];

/// `check_constraint_checks` stays as it is. Where it is off, the app's rows may violate their checks.
const OF_APP_TABLES: &[Variable] = &[
    required("completion_type", Rule::OneOf(&["NO_CHAIN"])),
    // The other modes stay, because they also apply to the app's own statements in a rehearsal.
    required(
        "sql_mode",
        Rule::Without(&[
            "ORACLE",
            // These change the meaning of strings.
            "EMPTY_STRING_IS_NULL",
            "NO_BACKSLASH_ESCAPES",
            "PAD_CHAR_TO_FULL_LENGTH",
            // These refuse to alter a table with zero dates.
            "NO_ZERO_DATE",
            "NO_ZERO_IN_DATE",
            "TRADITIONAL",
        ]),
    ),
    required("sql_safe_updates", OFF),
    // With it, `id IS NULL` finds the row that the session has last inserted.
    required("sql_auto_is_null", OFF),
    required("sql_if_exists", OFF),
    required("sql_quote_show_create", ON),
    required("foreign_key_checks", ON),
    required("unique_checks", ON),
    // Either makes an ALTER TABLE copy the table under a lock. On MariaDB before 11.2, the second is
    // another name of the first.
    required("alter_algorithm", Rule::OneOf(&["DEFAULT"])),
    required("old_alter_table", Rule::OneOf(&["0", "OFF", "DEFAULT"])),
    // Only the column list of a very wide index needs the greater length.
    required("group_concat_max_len", Rule::AtLeast(1_024)),
    optional("group_concat_max_len", Rule::AtLeast(1_048_576)),
    // The backfill sorts rows by their keys, which may be strings.
    required("max_sort_length", Rule::AtLeast(1_024)),
    // With it, the copy of an uncompressed table would be compressed.
    optional("innodb_compression_default", OFF),
    // Without it, an ALTER TABLE adds ON UPDATE CURRENT_TIMESTAMP to a table's first timestamp. It is
    // read-only before MariaDB 10.6.9, so a migration's plan looks for such a column.
    optional("explicit_defaults_for_timestamp", ON),
];

/// Assignments that every session makes first, because the query for the other variables depends on
/// them. Without `autocommit`, a write would never become durable.
const ALWAYS: &str = "autocommit = 1, sql_select_limit = 18446744073709551615, sql_big_selects = 1";

/// Prepares a new connection. Runs the caller's `statements`, such as `SET wait_timeout = 60`, and
/// reads the variables in the same round trip. If any has a harmful value, corrects it in a second.
///
/// # Errors
/// If the connection fails, or the server refuses the caller's statements.
pub async fn prepare(
    connection: &mut MySqlConnection,
    purpose: Purpose,
    statements: &str,
) -> sqlx::Result<Prepared> {
    let variables = match purpose {
        Purpose::Store => OF_STORE,
        Purpose::AppTables => OF_APP_TABLES,
    };
    let values = read(connection, variables, statements).await?;

    let mut corrections = Vec::new();
    for variable in variables {
        if let Some(value) = values.get(variable.name)
            && let Some(harmless) = variable.rule.correct(value)
        {
            corrections.push((variable, format!("{} = {harmless}", variable.name)));
        }
    }

    Ok(Prepared {
        id: values.get("id").and_then(|id| id.parse().ok()),
        logs_statements: values.get("log_bin").is_some_and(|value| value == "ON")
            && values.get("binlog_format").is_some_and(|value| value == "STATEMENT"),
        refusal: apply(connection, &corrections).await?,
    })
}

/// Runs the statements, and returns the values of the variables that this server has.
async fn read(
    connection: &mut MySqlConnection,
    variables: &[Variable],
    statements: &str,
) -> sqlx::Result<BTreeMap<String, String>> {
    let names: String = variables.iter().map(|variable| format!(", '{}'", variable.name)).collect();
    let sql = format!(
        "SET {ALWAYS}; {statements}; \
         SHOW VARIABLES WHERE variable_name IN ('log_bin', 'binlog_format'{names}); \
         SELECT 'id', CONNECTION_ID()"
    );

    let mut values = BTreeMap::new();
    for row in connection.fetch_all(AssertSqlSafe(sql)).await? {
        let value: Option<String> = row.try_get_unchecked(1)?;
        values.insert(row.try_get_unchecked(0)?, value.unwrap_or_default());
    }
    Ok(values)
}

/// Makes the assignments that the server allows. Returns [`Prepared::refusal`].
async fn apply(
    connection: &mut MySqlConnection,
    corrections: &[(&Variable, String)],
) -> sqlx::Result<Option<String>> {
    let all: Vec<_> = corrections.iter().map(|(_, assignment)| assignment.as_str()).collect();
    if all.is_empty() || try_set(connection, &all.join(", ")).await?.is_none() {
        return Ok(None);
    }

    let mut refusal = None;
    for (variable, assignment) in corrections {
        if let Some(why) = try_set(connection, assignment).await?
            && !variable.is_optional
        {
            refusal = Some(format!(
                "idgen needs {assignment}, but cannot set that in its session ({why}); change the \
                 server's default"
            ));
        }
    }
    Ok(refusal)
}

/// Returns the server's message if it refuses the assignments.
async fn try_set(
    connection: &mut MySqlConnection,
    assignments: &str,
) -> sqlx::Result<Option<String>> {
    match connection.execute(AssertSqlSafe(format!("SET {assignments}"))).await {
        Ok(_) => Ok(None),
        Err(sqlx::Error::Database(error)) => Ok(Some(error.message().into())),
        Err(error) => Err(error),
    }
}

impl Rule {
    /// If `value` is harmful, returns the SQL of the value to set instead.
    fn correct(&self, value: &str) -> Option<String> {
        match *self {
            Self::OneOf(harmless) if harmless.contains(&value) => None,
            // The keyword DEFAULT would mean the server's global value.
            Self::OneOf(["DEFAULT", ..]) => Some("'DEFAULT'".into()),
            Self::OneOf(harmless) => Some(harmless[0].into()),
            Self::AtLeast(least) if value.parse().is_ok_and(|value: u64| value >= least) => None,
            Self::AtLeast(least) => Some(least.to_string()),
            Self::Without(harmful) => {
                let (removed, kept): (Vec<_>, Vec<_>) =
                    value.split(',').partition(|mode| harmful.contains(mode));
                (!removed.is_empty()).then(|| format!("'{}'", kept.join(",")))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_harmful_modes_are_removed() {
        let rule = Rule::Without(&["ORACLE"]);
        assert_eq!(
            rule.correct("ANSI_QUOTES,ORACLE,IGNORE_SPACE").unwrap(),
            "'ANSI_QUOTES,IGNORE_SPACE'"
        );
        assert_eq!(rule.correct("ANSI_QUOTES"), None);
        assert_eq!(rule.correct(""), None);
    }
}
