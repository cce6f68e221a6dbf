//! Rewrites row-security policies for the new columns.
//!
//! The migration only prints the result. A policy may compare an id with a setting or a function,
//! and only the operator knows when those give new ids.

use serde::Deserialize;

use super::names::table_literal;
use super::{Dialect, FACTS, Postgres, comparisons};
use crate::Error;
use crate::check::POLICIES;
use crate::engine::SAFEGUARD;
use crate::engine::reader::Dependents;
use crate::engine::tokens::{Token, tokens_of};
use crate::engine::viewing::Hazard;
use crate::schema::{Carrier, Goal, Plan, ROOT};
use crate::session::Session;

/// A policy that uses an old column.
struct Policy {
    name: String,
    table: String,
    /// The statement that changes the policy, without its clauses.
    alter: String,
    clauses: Vec<Clause>,
}

/// The USING or the WITH CHECK of a policy.
struct Clause {
    keyword: &'static str,
    /// The present expression.
    old: String,
    /// The expression for the new columns.
    new: String,
}

impl Policy {
    /// Returns the ALTER POLICY statement. For each clause, `expression` receives the old and the
    /// new expression, and returns the one to use.
    fn statement(&self, expression: impl Fn(&str, &str) -> String) -> String {
        let mut sql = self.alter.clone();
        for Clause { keyword, old, new } in &self.clauses {
            sql += &format!(" {keyword} ({})", expression(old, new));
        }
        sql
    }
}

/// Describes each policy that uses an old column, with the statement that moves it to the new one.
pub(super) async fn describe(session: &mut Session, plan: &Plan) -> Result<Dependents, Error> {
    let condition = match plan.goal() {
        Goal::NewIds => ", once every value that it compares with an id is a new id",
        Goal::Widening => "",
    };
    let describe = |policy: Policy| {
        let statement = policy.statement(|_, new| new.into());
        let Policy { name, table, .. } = policy;
        let what = format!(
            "policy {name} on table {table} uses old ids, and must become `{statement}`: run this \
             between the phase constrained and the last one{condition}; if you run it earlier or drop \
             the policy, users may see each other's rows"
        );
        (SAFEGUARD.to_owned(), what)
    };

    let policies =
        read(session, plan, &policy_uses_columns(plan, |carrier| &carrier.column.name)).await?;
    Ok(policies.into_iter().map(describe).collect())
}

/// Finds each policy that uses only old ids, with a statement that lets it use the new ids for
/// clients of the views in `schema`.
pub(super) async fn for_both_versions(
    session: &mut Session,
    plan: &Plan,
    schema: &str,
) -> Result<Vec<Hazard>, Error> {
    let uses_views = format!("{} = ANY (current_schemas(false))", Postgres.literal(schema));
    let describe = |policy: Policy| {
        let statement = policy
            .statement(|old, new| format!("CASE WHEN {uses_views} THEN {new} ELSE {old} END"));
        let subject = format!("policy {} on table {}", policy.name, policy.table);
        let what = format!(
            "{subject} uses old ids, so it shows wrong rows if an app on the views gives \
             it new ids, as in a setting: before you deploy such an app, run `{statement}`"
        );
        Hazard { check: POLICIES, subject, what }
    };

    let old = policy_uses_columns(plan, |carrier| &carrier.column.name);
    let new = policy_uses_columns(plan, |carrier| &carrier.new);
    let policies = read(session, plan, &format!("{old} AND NOT {new}")).await?;
    Ok(policies.into_iter().map(describe).collect())
}

/// Returns an SQL condition: the policy `p` uses one of these columns of the plan.
fn policy_uses_columns(plan: &Plan, column: impl Fn(&Carrier) -> &str) -> String {
    let columns = plan.carriers.iter().map(|carrier| {
        let table = table_literal(plan, carrier.table);
        let column = Postgres.literal(column(carrier));
        format!("(to_regclass({table}), {column})")
    });
    format!(
        "EXISTS (SELECT FROM pg_depend d JOIN pg_attribute a ON a.attrelid = d.refobjid AND a.attnum = d.refobjsubid \
         WHERE d.classid = 'pg_policy'::regclass AND d.objid = p.oid AND d.refclassid = 'pg_class'::regclass \
         AND (coalesce(pg_partition_root(a.attrelid), a.attrelid::regclass), a.attname::text) IN ({}))",
        columns.collect::<Vec<_>>().join(", ")
    )
}

#[derive(Deserialize)]
struct PolicyRow {
    name: String,
    /// The quoted name of the table or partition that has the policy.
    relation: String,
    /// The schema and the name of that table, or of the partition's whole table.
    root_schema: Option<String>,
    root_name: String,
    using_sql: Option<String>,
    check_sql: Option<String>,
}

/// Reads the policies `p` that meet an SQL condition.
async fn read(session: &mut Session, plan: &Plan, condition: &str) -> Result<Vec<Policy>, Error> {
    let query = format!(
        "SELECT quote_ident(p.polname) AS name, format('%I.%I', n.nspname, c.relname) AS relation, \
         m.nspname::text AS root_schema, r.relname::text AS root_name, \
         pg_get_expr(p.polqual, p.polrelid) AS using_sql, pg_get_expr(p.polwithcheck, p.polrelid) AS check_sql \
         FROM pg_policy p JOIN pg_class c ON c.oid = p.polrelid JOIN pg_namespace n ON n.oid = c.relnamespace \
         JOIN pg_class r ON r.oid = coalesce(pg_partition_root(c.oid), c.oid) JOIN pg_namespace m ON m.oid = r.relnamespace \
         WHERE {condition} ORDER BY 2, 1"
    );

    let mut policies = Vec::new();
    for row in session.rows_as::<PolicyRow>(&query, &[]).await? {
        let policy_table = plan
            .tables
            .iter()
            .position(|table| table.schema == row.root_schema && table.name == row.root_name);

        let mut clauses = Vec::new();
        for (keyword, expression) in [("USING", row.using_sql), ("WITH CHECK", row.check_sql)] {
            let Some(expression) = expression else { continue };
            let tokens = tokens_of(FACTS.syntax, &expression);
            let texts: Vec<_> = tokens.iter().map(|token| token.text.to_owned()).collect();
            let old = one_line(&tokens, &texts);
            let new = rewrite(session, plan, policy_table, &expression).await?;
            clauses.push(Clause { keyword, old, new });
        }

        let alter = format!("ALTER POLICY {} ON {}", row.name, row.relation);
        policies.push(Policy { name: row.name, table: row.root_name, alter, clauses });
    }
    Ok(policies)
}

/// Replaces the old columns in an expression, and the constants and casts that are compared with
/// them. `policy_table` is the policy's table, if it is in the plan. The result is one line.
async fn rewrite(
    session: &mut Session,
    plan: &Plan,
    policy_table: Option<usize>,
    expression: &str,
) -> Result<String, Error> {
    let tokens = tokens_of(FACTS.syntax, expression);
    let mut texts: Vec<_> = tokens.iter().map(|token| token.text.to_owned()).collect();
    for at in 0..tokens.len() {
        let Some(carrier) = carrier_at(plan, policy_table, &tokens, at) else { continue };
        texts[at] = Postgres.quote(&carrier.new);

        // Whatever is compared with the column must be a new id too, of the same type.
        let sql_type = match comparisons::is_as_text(&tokens, at) {
            true => "text".into(),
            false => Postgres.new_column(&plan.target, "").sql_type,
        };
        for operand_range in comparisons::operands(&tokens, at) {
            let operand = &tokens[operand_range.clone()];
            let start = operand_range.start;
            if !plan.widens()
                && let Some(old) = comparisons::constant(operand)
            {
                // A constant such as `'3'::integer` has several tokens. Blank them all, and put the
                // replacement into the first.
                texts[operand_range].fill(String::new());
                texts[start] = new_constant(session, plan, &old, &sql_type).await?;
            } else if let Some(cast) = comparisons::cast_type_position(operand) {
                texts[start + cast].clone_from(&sql_type);
            }
        }
    }
    Ok(one_line(&tokens, &texts))
}

/// Joins the strings that stand for these tokens, with one space where the tokens have any.
fn one_line(tokens: &[Token<'_>], texts: &[String]) -> String {
    let mut line = String::new();
    for (i, text) in texts.iter().enumerate().filter(|(_, text)| !text.is_empty()) {
        let follows_space = i > 0 && tokens[i - 1].end() < tokens[i].start;
        if follows_space {
            line += " ";
        }
        line += text;
    }
    line
}

/// Returns the old column that the token `at` names. The server qualifies every column inside a
/// subquery, so a bare name belongs to the policy's own table.
fn carrier_at<'a>(
    plan: &'a Plan,
    policy_table: Option<usize>,
    tokens: &[Token<'_>],
    at: usize,
) -> Option<&'a Carrier> {
    let name = tokens[at].name()?;
    let follows = |words: &[&str]| at > 0 && tokens[at - 1].is_any(words);

    let is_function_or_qualifier = tokens.get(at + 1).is_some_and(|next| next.is_any(&["(", "."]));
    let is_type_alias_or_table = follows(&[":", "AS", "FROM", "JOIN"]);
    if is_function_or_qualifier || is_type_alias_or_table {
        return None;
    }

    let table = if follows(&["."]) {
        let table_name = resolve_alias(tokens, tokens[at.checked_sub(2)?].name()?);
        // If tables in several schemas have this name, prefer the policy's own.
        let mut candidates = policy_table.into_iter().chain(0..plan.tables.len());
        candidates.find(|number| plan.tables[*number].name == table_name)?
    } else {
        policy_table?
    };
    plan.carriers_of(table).find(|carrier| carrier.column.name == name)
}

/// Returns the table that a qualifier stands for: `orders` for the `o` of `FROM orders o`. A
/// qualifier that is not an alias is returned as it is.
fn resolve_alias(tokens: &[Token<'_>], qualifier: String) -> String {
    // Look for `table alias`. Before `.` or `(`, the word is a qualifier or a function instead.
    // After one of the keywords, no table stands before it.
    for window in tokens.windows(3) {
        if let [before, alias, after] = window
            && alias.name().as_ref() == Some(&qualifier)
            && !after.is_any(&[".", "("])
            && !before.is_any(&["FROM", "JOIN", "ONLY", "AS"])
            && let Some(table) = before.name()
        {
            return table;
        }
    }
    qualifier
}

/// Returns SQL for the new ids of a constant: of one old id, or of an array such as `{3,4}`.
async fn new_constant(
    session: &mut Session,
    plan: &Plan,
    old: &str,
    sql_type: &str,
) -> Result<String, Error> {
    let Some(list) = old.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')) else {
        return Ok(format!("{}::{sql_type}", new_id(session, plan, old).await?));
    };

    let mut ids = Vec::new();
    for old in list.split_terminator(',') {
        ids.push(new_id(session, plan, old).await?);
    }
    Ok(format!("ARRAY[{}]::{sql_type}[]", ids.join(", ")))
}

/// Returns the new id of the row with this old id, as a literal. If there is none yet, returns a
/// placeholder that the server refuses.
async fn new_id(session: &mut Session, plan: &Plan, old: &str) -> Result<String, Error> {
    let key = plan.key();
    let query = format!(
        "SELECT {new_key}::text FROM {table} WHERE {old_key} = {old_id}",
        new_key = Postgres.quote(&key.new),
        table = Postgres.table(plan, ROOT),
        old_key = Postgres.quote(&key.column.name),
        old_id = Postgres.constant(old, &key.column)
    );

    match session.text(&query, &[]).await {
        Ok(Some(new)) => Ok(Postgres.literal(&new)),
        Err(error) if error.is_connection_lost() => Err(error),
        // The query fails before the new column exists, and after the old one is dropped.
        Ok(None) | Err(_) => Ok(format!("<the new id of {old}>")),
    }
}
