//! The triggers on which a migration relies, and the queries that find the missing ones.
//!
//! **Invariant:** a trigger is expected in the mode in which a step has created it, until another
//! step drops it.

use super::dialect;
#[cfg(feature = "mysql")]
use super::step::Step;
use crate::schema::Plan;

/// What an operator must do if a step finds that a trigger is missing.
pub(super) const ADVANCE_AGAIN: &str = "this step has done nothing, so advance again";

/// Triggers of one table that must exist and fire.
pub(crate) struct Expected {
    /// A position in `plan.tables`.
    pub(crate) table: usize,
    /// The positions in `plan.carriers` of the columns that need these triggers.
    pub(crate) carriers: Vec<usize>,
    /// A query whose column `name` lists the table's triggers, except those that are disabled.
    pub(super) working: String,
    /// Each trigger, by the names that it can have while a step replaces it.
    pub(crate) triggers: Vec<Vec<String>>,
}

impl Expected {
    /// For triggers that serve all columns of a table.
    #[cfg(any(feature = "mysql", feature = "sqlite"))]
    pub(super) fn of_table(
        plan: &Plan,
        table: usize,
        working: String,
        triggers: Vec<Vec<String>>,
    ) -> Self {
        let carriers = (0..plan.carriers.len()).filter(|it| plan.carriers[*it].table == table);
        Self { table, carriers: carriers.collect(), working, triggers }
    }

    /// Returns a query that yields `fields` if a trigger is missing or disabled.
    fn if_lacking(&self, plan: &Plan, fields: &str) -> String {
        let sql = dialect(plan.engine);
        let cases = self.triggers.iter().enumerate().map(|(number, names)| {
            let names = Vec::from_iter(names.iter().map(|name| sql.literal(name)));
            format!(" WHEN name IN ({}) THEN {number}", names.join(", "))
        });
        format!(
            "SELECT {fields} FROM (SELECT count(DISTINCT CASE{} END) AS n FROM ({}) AS working) AS counted \
             WHERE n < {}",
            String::from_iter(cases),
            self.working,
            self.triggers.len()
        )
    }
}

/// Returns a query for the position of each entry that lacks a trigger.
pub(crate) fn lacking(plan: &Plan, expected: &[Expected]) -> String {
    let each = expected.iter().enumerate().map(|(i, it)| it.if_lacking(plan, &i.to_string()));
    Vec::from_iter(each).join(" UNION ALL ")
}

/// Returns a guard for a step that fails if a trigger is missing or disabled.
#[cfg(any(feature = "mysql", feature = "sqlite"))]
pub(super) fn guard(plan: &Plan, expected: &[Expected]) -> String {
    let sql = dialect(plan.engine);
    let each = expected.iter().map(|it| {
        let what =
            format!("{} has just lost a trigger of the migration", plan.tables[it.table].name);
        it.if_lacking(plan, &format!("{}, {}", sql.literal(&what), sql.literal(ADVANCE_AGAIN)))
    });
    Vec::from_iter(each).join(" UNION ALL ")
}

impl Step {
    /// Makes the step fail before its first statement if a trigger is missing or disabled.
    #[cfg(feature = "mysql")]
    pub(super) fn relying_on(self, plan: &Plan, expected: &[Expected]) -> Self {
        Self { guard: Some(guard(plan, expected)), ..self }
    }
}
