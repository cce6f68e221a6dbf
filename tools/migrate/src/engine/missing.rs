//! The queries that find out whether an expected trigger is missing or disabled.

use super::dialect;
use super::expected::Expected;
#[cfg(feature = "mysql")]
use super::step::Step;
use crate::schema::Plan;

/// What an operator must do if a step finds that a trigger is missing.
pub(super) const ADVANCE_AGAIN: &str = "this step has done nothing, so advance again";

/// Returns a query for the position of each entry that lacks a trigger.
pub(crate) fn lacking(plan: &Plan, expected: &[Expected]) -> String {
    let each =
        expected.iter().enumerate().map(|(i, entry)| if_lacking(entry, plan, &i.to_string()));
    Vec::from_iter(each).join(" UNION ALL ")
}

/// Returns a guard for a step that fails if a trigger is missing or disabled.
#[cfg(any(feature = "mysql", feature = "sqlite"))]
pub(super) fn guard(plan: &Plan, expected: &[Expected]) -> String {
    let sql = dialect(plan.engine);
    let each = expected.iter().map(|entry| {
        let what =
            format!("{} has just lost a trigger of the migration", plan.tables[entry.table].name);
        if_lacking(entry, plan, &format!("{}, {}", sql.literal(&what), sql.literal(ADVANCE_AGAIN)))
    });
    Vec::from_iter(each).join(" UNION ALL ")
}

#[cfg(feature = "mysql")]
impl Step {
    /// Makes the step fail before its first statement if a trigger is missing or disabled.
    pub(super) fn relying_on(self, plan: &Plan, expected: &[Expected]) -> Self {
        Self { guard: Some(guard(plan, expected)), ..self }
    }
}

/// Returns a query that yields `fields` if a trigger is missing or disabled.
fn if_lacking(expected: &Expected, plan: &Plan, fields: &str) -> String {
    let sql = dialect(plan.engine);

    // A trigger may exist under two names while a step replaces it. Both map to one number, so that
    // it counts once.
    let cases = expected.triggers.iter().enumerate().map(|(number, names)| {
        let names = Vec::from_iter(names.iter().map(|name| sql.literal(name)));
        format!(" WHEN name IN ({}) THEN {number}", names.join(", "))
    });

    format!(
        "SELECT {fields} FROM (SELECT count(DISTINCT CASE{cases} END) AS n FROM ({working}) AS working) AS counted \
         WHERE n < {needed}",
        cases = String::from_iter(cases),
        working = expected.working,
        needed = expected.triggers.len()
    )
}
