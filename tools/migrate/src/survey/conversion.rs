//! Finds the ids of other tables that SQLite would change when it copies them into a new column.
//!
//! A polymorphic TEXT column may hold ids such as `007` or `1.10`. Its new column has the type INT,
//! so SQLite stores them as `7` and `1.1`. Comparing the two columns does not show that, because the
//! comparison converts the text in the same way.

use idgen_core::shell::quoted;
use serde::Deserialize;

use super::text_references::GUIDE;
use crate::check::{CONVERSION, Check};
use crate::engine::{dialect, keeps_value_condition};
use crate::schema::{Carrier, Finding, Plan};
use crate::session::Session;
use crate::{Error, Phase, plural};

/// Lists the columns from which SQLite copies ids of other tables into another type.
pub(crate) fn columns(plan: &Plan) -> Vec<&Carrier> {
    // UUIDs get a BLOB column, which converts nothing.
    if dialect(plan.engine).facts().enforces_types || plan.target.is_uuid() {
        return Vec::new();
    }

    let is_converted = |carrier: &&Carrier| {
        plan.is_polymorphic(carrier)
            && keeps_text(&carrier.column.sql_type)
            && plan.has_old_ids(carrier.table)
    };
    plan.carriers.iter().filter(is_converted).collect()
}

/// Returns whether a column of this type stores `'007'` as it is. By SQLite's rules for type
/// affinity, every other column already converts it to a number.
fn keeps_text(sql_type: &str) -> bool {
    let sql_type = sql_type.to_ascii_uppercase();
    let has_no_affinity = matches!(&*sql_type, "" | "ANY") || sql_type.contains("BLOB");
    let is_text = ["CHAR", "CLOB", "TEXT"].iter().any(|word| sql_type.contains(word));
    !sql_type.contains("INT") && (has_no_affinity || is_text)
}

/// Returns a finding for each converted column. It stops the plan if a value would change.
pub(super) async fn findings(session: &mut Session, plan: &Plan) -> Result<Vec<Finding>, Error> {
    let mut findings = Vec::new();
    for carrier in columns(plan) {
        findings.push(match describe_changes(session, plan, carrier).await? {
            Some(changes) => {
                Finding::stop(CONVERSION, format!("{changes}: {}", advice_to_dismiss(plan, carrier)))
            }
            None => Finding::care(format!(
                "{} becomes an INT column, which stores a later id such as '007' as 7: make sure that \
                 the other tables never get such ids",
                name(plan, carrier)
            )),
        });
    }
    Ok(findings)
}

/// Returns a check for each converted column of a migration in `phase`.
pub(crate) async fn checks(
    session: &mut Session,
    plan: &Plan,
    phase: Phase,
) -> Result<Vec<Check>, Error> {
    let mut checks = Vec::new();
    for carrier in columns(plan) {
        let Some(changes) = describe_changes(session, plan, carrier).await? else {
            let found = format!("no id of another table changes in {}", name(plan, carrier));
            checks.push(Check::new(CONVERSION, true, found));
            continue;
        };

        // Once apps read the new ids, starting again would change ids that clients hold.
        let advice = if phase < Phase::ReadingNew {
            let dismiss = advice_to_dismiss(plan, carrier);
            format!(
                "roll back to planned, forget the migration, and when you start again, {dismiss}"
            )
        } else {
            advice_to_copy(plan, carrier)
        };
        checks.push(Check::new(CONVERSION, false, format!("{changes}: {advice}")));
    }
    Ok(checks)
}

/// The row of the query in [`describe_changes`].
#[derive(Deserialize)]
struct Changes {
    row_count: i64,
    original: String,
    converted: String,
}

/// Says how many values would read differently as text, with an example. `None` if none would.
async fn describe_changes(
    session: &mut Session,
    plan: &Plan,
    carrier: &Carrier,
) -> Result<Option<String>, Error> {
    // The new column may not exist yet, so the query imitates it. A value equals its own cast only
    // if all of it is a number, and an INT column stores a whole number as an integer.
    let sql = dialect(plan.engine);
    let query = format!(
        "SELECT count(*) OVER () AS row_count, original, converted FROM (\
            SELECT CAST(v AS TEXT) AS original, CAST(iif(n = CAST(n AS INTEGER), CAST(n AS INTEGER), n) AS TEXT) AS converted \
            FROM (SELECT {old} AS v, CAST({old} AS NUMERIC) AS n FROM {table} WHERE {is_copied}) WHERE v = n) \
         WHERE original <> converted COLLATE BINARY LIMIT 1",
        old = sql.quote(&carrier.column.name),
        table = sql.table(plan, carrier.table),
        is_copied = copied_rows(plan, carrier)
    );

    let changes = session.row_as(&query, &[]).await?;
    Ok(changes.map(|Changes { row_count, original, converted }| {
        format!(
            "{name} becomes an INT column, which changes the id of another table in {rows}, such as \
             '{original}' to {converted}",
            name = name(plan, carrier),
            rows = plural::rows(row_count)
        )
    }))
}

fn advice_to_dismiss(plan: &Plan, carrier: &Carrier) -> String {
    format!(
        "pass --dismiss {} instead of --reference, and replace its ids with `idgen migrate repair` \
         ({GUIDE})",
        quoted(&name(plan, carrier))
    )
}

fn advice_to_copy(plan: &Plan, carrier: &Carrier) -> String {
    let sql = dialect(plan.engine);
    format!(
        "copy these ids with `ALTER TABLE {table} ADD COLUMN {copy} TEXT; UPDATE {table} SET {copy} = {old} \
         WHERE {is_copied}`, make the app use {copy} for other tables, because later writes are \
         converted too, and then accept this check",
        table = sql.table(plan, carrier.table),
        copy = sql.quote(&format!("{}_text", carrier.column.name)),
        old = sql.quote(&carrier.column.name),
        is_copied = copied_rows(plan, carrier)
    )
}

/// Returns an SQL condition for the rows whose value is copied into the new column.
fn copied_rows(plan: &Plan, carrier: &Carrier) -> String {
    let cell = |column: &str| dialect(plan.engine).quote(column);
    keeps_value_condition(plan, carrier, &cell, &carrier.column.name).unwrap_or("FALSE".into())
}

fn name(plan: &Plan, carrier: &Carrier) -> String {
    format!("{}.{}", plan.tables[carrier.table].name, carrier.column.name)
}
