//! Checks id columns whose type is a domain, which might refuse the values that our triggers write.

use super::late::is_late;
use super::{old_ids, settle};
use crate::Error;
use crate::check::{DOMAINS, LATE};
use crate::schema::{Finding, KEY, Plan};
use crate::session::Session;

/// Adds a finding for each domain that refuses a value that the migration needs to write.
///
/// Three sample values are tried:
///
/// - NULL;
/// - an old id, as a trigger would generate it;
/// - the placeholder that a trigger writes while a referenced row does not exist yet.
pub(super) async fn inspect(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    // Skip the sample old id if the old key is kept. Clients then supply an old id in every row, so
    // the triggers never generate one.
    let generated_id = if plan.keep_key { None } else { old_ids::example(plan) };

    let mut findings = Vec::new();
    for (i, carrier) in plan.carriers.iter().enumerate() {
        let column = &carrier.column;
        if column.base.is_none() {
            continue;
        }

        let kind = &column.sql_type;
        let table = &plan.tables[carrier.table].name;
        let named = format!("{} of {table} has the domain type {kind}", column.name);

        if !plan.keep_key && refuses(session, kind, "NULL").await? {
            let what = "the app could not write a row with only its new id; move NOT NULL from the \
                domain to the column";
            findings.push(Finding::stop(DOMAINS, format!("{named}, which refuses NULL: {what}")));
            continue;
        }

        if let Some(made) = &generated_id
            && refuses(session, kind, made).await?
        {
            let what = "although triggers generate such old ids from the phase swapped on: remove \
                that check from the domain";
            findings.push(Finding::stop(DOMAINS, format!("{named}, which refuses {made}, {what}")));
            continue;
        }

        let gets_placeholder = i != KEY && !column.nullable;
        if gets_placeholder && refuses(session, kind, &settle::stand_in(column, "1")).await? {
            let what = format!(
                "{named}, which refuses the placeholder that triggers write while the referenced \
                 row does not exist yet: from the phase constrained on, a row is refused if it has \
                 only a new id and is written before the row that it refers to; remove that check \
                 from the domain until the migration ends"
            );

            // Only a deferrable reference is likely to be written first.
            findings.push(if is_late(plan, i) {
                Finding::stop(LATE, what)
                    .about(&format!("{}.{}", plan.tables[plan.carriers[i].table].name, column.name))
            } else {
                Finding::care(what)
            });
        }
    }
    plan.findings.extend(findings);
    Ok(())
}

/// Whether a domain's checks refuse a value.
async fn refuses(session: &mut Session, domain: &str, value: &str) -> Result<bool, Error> {
    match session.number(&format!("SELECT count(({value})::{domain})"), &[]).await {
        Ok(_) => Ok(false),
        // The codes for a violated NOT NULL constraint and a violated CHECK constraint.
        Err(error) if error.has_code(&["23502", "23514"]) => Ok(true),
        Err(error) => Err(error),
    }
}
