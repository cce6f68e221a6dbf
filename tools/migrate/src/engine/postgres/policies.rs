//! Rewrites row-security policies for the new columns.
//!
//! The migration only prints the result. A policy may compare an id with a setting or a function,
//! and only the operator knows when those give new ids.

use super::{Dialect, FACTS, Postgres};
use crate::Error;
use crate::engine::SAFEGUARD;
use crate::engine::tokens::{Token, tokens_of};
use crate::schema::{Carrier, Plan};
use crate::session::{Row, Session};

/// Describes each policy that uses an old column, with the statement that moves it to the new one.
pub(super) async fn describe(
    session: &mut Session,
    plan: &Plan,
) -> Result<Vec<(String, String)>, Error> {
    let columns = plan.carriers.iter().map(|carrier| {
        let table = Postgres.literal(&Postgres.table(plan, carrier.table));
        format!("(to_regclass({table}), {})", Postgres.literal(&carrier.column.name))
    });
    let query = format!(
        "SELECT quote_ident(p.polname), format('%I.%I', n.nspname, c.relname), m.nspname::text, r.relname::text, \
         pg_get_expr(p.polqual, p.polrelid), pg_get_expr(p.polwithcheck, p.polrelid) \
         FROM pg_policy p JOIN pg_class c ON c.oid = p.polrelid JOIN pg_namespace n ON n.oid = c.relnamespace \
         JOIN pg_class r ON r.oid = coalesce(pg_partition_root(c.oid), c.oid) JOIN pg_namespace m ON m.oid = r.relnamespace \
         WHERE EXISTS (SELECT FROM pg_depend d JOIN pg_attribute a ON a.attrelid = d.refobjid AND a.attnum = d.refobjsubid \
         WHERE d.classid = 'pg_policy'::regclass AND d.objid = p.oid AND d.refclassid = 'pg_class'::regclass \
         AND (coalesce(pg_partition_root(a.attrelid), a.attrelid::regclass), a.attname::text) IN ({})) ORDER BY 2, 1",
        columns.collect::<Vec<_>>().join(", ")
    );
    let mut found = Vec::new();
    for row in session.rows(&query, &[]).await? {
        found.push((SAFEGUARD.to_owned(), description(session, plan, &row).await?));
    }
    Ok(found)
}

async fn description(session: &mut Session, plan: &Plan, row: &Row) -> Result<String, Error> {
    let (name, on, schema, table) = (row.text(0)?, row.text(1)?, row.optional(2), row.text(3)?);
    let own = plan.tables.iter().position(|it| it.schema == schema && it.name == table);
    let mut statement = format!("ALTER POLICY {name} ON {on}");
    for (clause, field) in [("USING", 4), ("WITH CHECK", 5)] {
        if let Some(expression) = row.optional(field) {
            statement +=
                &format!(" {clause} ({})", rewrite(session, plan, own, &expression).await?);
        }
    }
    let condition = match plan.widens() {
        true => "",
        false => ", once every value that it compares with an id is a new id",
    };
    Ok(format!(
        "policy {name} on table {table} uses old ids, and must become `{statement}`: run this \
         between the phase constrained and the last one{condition}; if you run it earlier or drop \
         the policy, users may see each other's rows"
    ))
}

/// Replaces the old columns in an expression, and the constants and casts that are compared with
/// them. `own` is the policy's table, if it is in the plan. The result is one line.
async fn rewrite(
    session: &mut Session,
    plan: &Plan,
    own: Option<usize>,
    expression: &str,
) -> Result<String, Error> {
    let all = tokens_of(FACTS.syntax, expression);
    let mut texts: Vec<_> = all.iter().map(|token| token.text.to_owned()).collect();
    for at in 0..all.len() {
        let Some(carrier) = carrier_at(plan, own, &all, at) else { continue };
        texts[at] = Postgres.quote(&carrier.new);
        if let Some((old, place)) = compared_constant(&all, at).filter(|_| !plan.widens()) {
            let start = place.start;
            texts[place].fill(String::new());
            texts[start] = new_id(session, plan, &old).await?;
        } else if let Some(cast) = compared_cast(&all, at) {
            texts[cast] = Postgres.new_column(&plan.target, "").sql_type;
        }
    }
    let mut line = String::new();
    for (i, text) in texts.iter().enumerate() {
        line += if i > 0 && all[i - 1].end() < all[i].start { " " } else { "" };
        line += text;
    }
    Ok(line)
}

/// Returns the old column that the token `at` names. The server qualifies every column inside a
/// subquery, so a bare name belongs to the policy's own table.
fn carrier_at<'a>(
    plan: &'a Plan,
    own: Option<usize>,
    all: &[Token<'_>],
    at: usize,
) -> Option<&'a Carrier> {
    let name = all[at].name()?;
    let is = |at: Option<usize>, words: &[&str]| {
        at.and_then(|at| all.get(at)).is_some_and(|token| token.is_any(words))
    };
    if is(Some(at + 1), &["(", "."]) || is(at.checked_sub(1), &[":", "AS", "FROM", "JOIN"]) {
        return None;
    }
    let table = match is(at.checked_sub(1), &["."]) {
        false => own?,
        true => {
            let qualifier = all[at.checked_sub(2)?].name()?;
            // In `FROM orders o`, the alias follows the table's name.
            let aliased = (1..all.len() - 1).find(|i| {
                all[*i].name().as_ref() == Some(&qualifier)
                    && !all[i + 1].is_any(&[".", "("])
                    && all[i - 1].name().is_some()
                    && !all[i - 1].is_any(&["FROM", "JOIN", "ONLY", "AS"])
            });
            let table = aliased.and_then(|i| all[i - 1].name()).unwrap_or(qualifier);
            let is_it = |number: &usize| plan.tables[*number].name == table;
            own.filter(is_it).or_else(|| (0..plan.tables.len()).find(is_it))?
        }
    };
    plan.carriers_of(table).find(|carrier| carrier.column.name == name)
}

/// If `= constant` or `<> constant` follows the token `at`, returns the constant's value, and the
/// places of its tokens with its cast.
fn compared_constant(all: &[Token<'_>], at: usize) -> Option<(String, std::ops::Range<usize>)> {
    let start = match all.get(at + 1..)? {
        [equal, ..] if equal.is_word("=") => at + 2,
        [less, greater, ..] if less.is_word("<") && greater.is_word(">") => at + 3,
        _ => return None,
    };
    let constant = all.get(start)?;
    let value = match constant.text.starts_with('\'') {
        true => constant.label()?,
        false => constant.text.parse::<i64>().ok()?.to_string(),
    };
    let length = all[start..].iter().position(|token| token.is_word(")"))?;
    Some((value, start..start + length))
}

/// If the column that ends at the token `at` is compared with `(expression)::type`, on either side,
/// returns the place of the type. The cast may also be the result of a subquery.
fn compared_cast(all: &[Token<'_>], at: usize) -> Option<usize> {
    let is = |at: usize, word: &str| all.get(at).is_some_and(|token| token.is_word(word));
    let is_cast = |at: usize| {
        at >= 3
            && (is(at - 3, ")") && is(at - 2, ":") && is(at - 1, ":"))
            && all
                .get(at)
                .is_some_and(|token| token.is_any(&["uuid", "integer", "smallint", "bigint"]))
    };
    let closing = |opening: usize| {
        let mut depth = 0;
        (opening..all.len()).filter(|_| is(opening, "(")).find(|at| {
            depth += i32::from(is(*at, "(")) - i32::from(is(*at, ")"));
            depth == 0
        })
    };
    // The server prints a subquery without FROM as `( SELECT (expression)::type AS name)`.
    let selected = |end: usize| (end >= 3 && is(end, ")") && is(end - 2, "AS")).then(|| end - 3);
    let first = if at >= 2 && is(at - 1, ".") { at - 2 } else { at };
    let places = if first >= 2 && is(first - 1, "=") {
        [Some(first - 2), selected(first - 2)]
    } else {
        let end = closing(at + 2).filter(|_| is(at + 1, "="))?;
        [Some(end + 3), selected(end)]
    };
    places.into_iter().flatten().find(|at| is_cast(*at))
}

/// Returns the new id of the row with this old id, as a literal. If there is none yet, returns a
/// placeholder that the server refuses.
async fn new_id(session: &mut Session, plan: &Plan, old: &str) -> Result<String, Error> {
    let key = plan.key();
    let query = format!(
        "SELECT {}::text FROM {} WHERE {} = {}",
        Postgres.quote(&key.new),
        Postgres.table(plan, 0),
        Postgres.quote(&key.column.name),
        Postgres.constant(old, &key.column)
    );
    // The query fails before the new column exists, and after the old one is dropped.
    let new = match session.row(&query, &[]).await {
        Ok(row) => row.and_then(|row| row.optional(0)),
        Err(error) if error.is_connection_lost() => return Err(error),
        Err(_) => None,
    };
    Ok(new.map_or_else(|| format!("<the new id of {old}>"), |new| Postgres.literal(&new)))
}
