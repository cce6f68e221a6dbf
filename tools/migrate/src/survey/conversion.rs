//! Finds the ids of other tables that SQLite would change when it copies them into a new column.
//!
//! A polymorphic TEXT column may hold ids such as `007` or `1.10`. Its new column has the type INT,
//! so SQLite stores them as `7` and `1.1`. Comparing the two columns does not show that, because the
//! comparison converts the text in the same way.

use idgen_core::shell::quoted;

use super::text_references::GUIDE;
use crate::check::{CONVERSION, Check};
use crate::engine::{ChangedValues, dialect, keeps_value_condition};
use crate::schema::{Carrier, Finding, Plan};
use crate::session::Session;
use crate::{Error, Phase, plural};

/// Lists the columns from which SQLite copies ids of other tables into another type.
pub(crate) fn columns(plan: &Plan) -> Vec<&Carrier> {
    let Some(classes) = dialect(plan.engine).storage_classes() else { return Vec::new() };
    // UUIDs get a BLOB column, which converts nothing.
    if plan.target.is_uuid() {
        return Vec::new();
    }

    let is_converted = |carrier: &&Carrier| {
        plan.is_polymorphic(carrier)
            && classes.keeps_text(&carrier.column.sql_type)
            && plan.has_old_ids(carrier.table)
    };
    plan.carriers.iter().filter(is_converted).collect()
}

/// Returns a finding for each converted column. It stops the plan if a value would change.
pub(super) async fn findings(session: &mut Session, plan: &Plan) -> Result<Vec<Finding>, Error> {
    let mut findings = Vec::new();
    for carrier in columns(plan) {
        findings.push(match describe_changes(session, plan, carrier).await? {
            Some(changes) => {
                Finding::stop(CONVERSION, format!("{changes}: {}", advice_to_exclude(plan, carrier)))
                    .about(&name(plan, carrier))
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
            let exclude = advice_to_exclude(plan, carrier);
            format!(
                "roll back to planned, forget the migration, and when you start again, {exclude}"
            )
        } else {
            advice_to_copy(plan, carrier)
        };
        let check = Check::new(CONVERSION, false, format!("{changes}: {advice}"));
        checks.push(check.about(Some(&name(plan, carrier))));
    }
    Ok(checks)
}

/// Says how many values would read differently as text, with an example. `None` if none would.
async fn describe_changes(
    session: &mut Session,
    plan: &Plan,
    carrier: &Carrier,
) -> Result<Option<String>, Error> {
    let sql = dialect(plan.engine);
    let Some(classes) = sql.storage_classes() else { return Ok(None) };
    let table = sql.table(plan, carrier.table);
    let old = sql.quote(&carrier.column.name);
    let query = classes.changed_values(&table, &old, &copied_rows(plan, carrier));

    let changes = session.row_as(&query, &[]).await?;
    Ok(changes.map(|ChangedValues { row_count, original, converted }| {
        format!(
            "{name} becomes an INT column, which changes the id of another table in {rows}, such as \
             '{original}' to {converted}",
            name = name(plan, carrier),
            rows = plural::rows(row_count)
        )
    }))
}

fn advice_to_exclude(plan: &Plan, carrier: &Carrier) -> String {
    format!(
        "pass --text-reference {} instead of --reference, and replace its ids with `idgen migrate repair` \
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
