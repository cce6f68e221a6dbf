//! Handles the defaults of the new key and of referring columns. If an INSERT leaves a column out,
//! the triggers see the column's default as its value.

use super::FACTS;
use super::positions::Uuid;
use crate::Error;
use crate::check::DEFAULTS;
use crate::engine::ids;
use crate::schema::{Column, Finding, Kind, Plan, ROOT};
use crate::target::Lanes;

/// Returns, as SQL, the value that a trigger sees in this column if an INSERT leaves the column
/// out. Returns `None` if that value is NULL, is binary, or is not a constant.
pub(super) fn value_if_omitted(column: &Column) -> Option<&str> {
    match column.default.as_deref()? {
        // The server assigns AUTO_INCREMENT values only after the trigger has run. Until then, the
        // column holds 0.
        "identity" => Some("0"),
        _ if column.kind == Kind::Bytes => None,
        _ => column.constant_default(),
    }
}

/// Returns a finding for each referring column with a binary default. A trigger must recognise the
/// default, to tell an omitted column from an id that the app wrote. It cannot recognise a binary
/// default, because the server's catalog does not show the exact bytes.
pub(super) fn findings(plan: &Plan) -> Vec<Finding> {
    let references = plan.carriers.iter().skip(1).map(|carrier| (carrier.table, &carrier.column));
    let unrecognisable = references.filter(|(_, column)| {
        column.constant_default().is_some() && value_if_omitted(column).is_none()
    });
    let findings = unrecognisable.map(|(table, column)| {
        let table = &plan.tables[table].name;
        let column = &column.name;
        Finding::stop(
            DEFAULTS,
            format!(
                "{column} of {table} has a binary default, which triggers cannot distinguish \
                from an id that the app wrote: drop the default first"
            ),
        )
    });
    findings.collect()
}

/// Whether the operator has given the new key a default.
pub(super) fn operator_gave_one(plan: &Plan) -> bool {
    let added = plan.mariadb.tables[ROOT].columns[&plan.key().new].added_clauses.as_deref();
    added.is_some_and(|added| added.starts_with(" DEFAULT "))
}

/// Returns the DEFAULT clause with which the new key makes UUIDs after the last phase. It is empty
/// if the key needs none, or can have none. A default cannot use a counter, so the UUID's sequence
/// field is random.
pub(super) fn of_new_key(plan: &Plan, lanes: &Lanes) -> Result<String, Error> {
    if !plan.target.is_uuid() || plan.key().column.default.is_none() || operator_gave_one(plan) {
        return Ok(String::new());
    }
    let sequence = format!("floor(rand() * {})", lanes.per_tick());
    Ok(format!(" DEFAULT ({})", ids::of_parts(lanes, &Uuid::of(plan), FACTS.now, &sequence)?))
}
