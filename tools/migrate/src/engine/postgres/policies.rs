//! Rewrites row-security policies for the new columns.
//!
//! The migration only prints the result. A policy may compare an id with a setting or a function,
//! and only the operator knows when those give new ids.

use std::ops::Range;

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
        if let Some(test) = compared_constants(&all, at).filter(|_| !plan.widens()) {
            let mut ids = Vec::new();
            for old in &test.values {
                ids.push(new_id(session, plan, old).await?);
            }
            let column = texts[first_of_column(&all, at)..=at].concat();
            texts[test.place].fill(String::new());
            texts[at] = format!("{column} {} ({})", test.operator, ids.join(", "));
        } else if let Some(cast) = compared_cast(&all, at) {
            texts[cast] = Postgres.new_column(&plan.target, "").sql_type;
        }
    }
    let mut line = String::new();
    for (i, text) in texts.iter().enumerate().filter(|(_, text)| !text.is_empty()) {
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

/// A comparison of a column with constants.
struct Membership {
    /// The tokens of the whole comparison, without its parentheses.
    place: Range<usize>,
    /// `IN` or `NOT IN`.
    operator: &'static str,
    values: Vec<String>,
}

/// Recognises `=`, `<>`, `= ANY` and `<> ALL` between constants and the column that ends at the token
/// `at`. The server prints IN in the last two forms, and each comparison in parentheses.
fn compared_constants(all: &[Token<'_>], at: usize) -> Option<Membership> {
    let text = |place: Range<usize>| -> String {
        all.get(place).unwrap_or_default().iter().map(|token| token.text).collect()
    };
    let (first, is_cast) = (first_of_column(all, at), text(at + 1..at + 5) == ")::text");
    let column = if is_cast { first.checked_sub(1)?..at + 5 } else { first..at + 1 };
    let place = (0..column.start).rev().find_map(|opening| {
        Some(opening + 1..closing(all, opening).filter(|end| *end >= column.end)?)
    })?;
    let others =
        Vec::from_iter(all[place.start..column.start].iter().chain(&all[column.end..place.end]));
    let (mut operator, mut values) = (String::new(), Vec::new());
    for (i, token) in others.iter().enumerate() {
        let is_type = token.name().is_some() && i > 0 && others[i - 1].is_any(&[":", "character"]);
        if token.text.starts_with('\'') {
            values.push(token.label()?);
        } else if token.text.parse::<i64>().is_ok() {
            values.push(token.text.into());
        } else if !is_type && !token.is_any(&["(", ")", "[", "]", ",", ":", "ARRAY"]) {
            operator += token.text;
        }
    }
    // An array can also be one literal, such as '{3,4}'.
    if let [only] = &values[..]
        && let Some(list) = only.strip_prefix('{').and_then(|it| it.strip_suffix('}'))
    {
        values = list.split(',').map(String::from).collect();
    }
    let operator = match operator.as_str() {
        "=" | "=ANY" => "IN",
        "<>" | "<>ALL" => "NOT IN",
        _ => return None,
    };
    (!values.is_empty()).then_some(Membership { place, operator, values })
}

/// Returns the first token of the column that ends at `at`: its table, if it is qualified.
fn first_of_column(all: &[Token<'_>], at: usize) -> usize {
    if at >= 2 && all[at - 1].is_word(".") { at - 2 } else { at }
}

/// If the token `opening` opens a parenthesis, returns the token that closes it.
fn closing(all: &[Token<'_>], opening: usize) -> Option<usize> {
    all.get(opening).filter(|token| token.is_word("("))?;
    let mut depth = 0;
    (opening..all.len()).find(|at| {
        depth += i32::from(all[*at].is_word("(")) - i32::from(all[*at].is_word(")"));
        depth == 0
    })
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
    // The server prints a subquery without FROM as `( SELECT (expression)::type AS name)`.
    let selected = |end: usize| (end >= 3 && is(end, ")") && is(end - 2, "AS")).then(|| end - 3);
    let first = first_of_column(all, at);
    let places = if first >= 2 && is(first - 1, "=") {
        [Some(first - 2), selected(first - 2)]
    } else {
        let end = closing(all, at + 2).filter(|_| is(at + 1, "="))?;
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
