//! Handles the defaults of referring columns. If an INSERT leaves a column out, the triggers see
//! the column's default as its value.

use crate::check::DEFAULTS;
use crate::schema::{Column, Finding, Kind, Plan};

/// Returns, as SQL, the value that a trigger sees in this column if an INSERT leaves the column
/// out. Returns `None` if that value is NULL, is binary, or is not a constant.
pub(super) fn omitted(column: &Column) -> Option<&str> {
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
    let unrecognisable = references
        .filter(|(_, column)| column.constant_default().is_some() && omitted(column).is_none());
    let findings = unrecognisable.map(|(table, column)| {
        let (table, column) = (&plan.tables[table].name, &column.name);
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
