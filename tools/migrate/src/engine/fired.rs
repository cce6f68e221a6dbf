//! Reports which of the app's own triggers would fire when the backfill fills the new columns.

use serde::Deserialize;

use crate::schema::Plan;

/// One of the app's triggers or rules that fires on updates of a table.
#[derive(Deserialize)]
pub(super) struct Fired {
    /// The number of its table in the plan.
    pub(super) table: usize,
    /// The kind and the name, such as `trigger set_updated_at`.
    pub(super) what: String,
    /// The columns whose updates fire the trigger. Empty if every update fires it.
    pub(super) columns: Vec<String>,
    /// Whether the trigger fires for each row. Otherwise it fires for each statement.
    pub(super) each_row: bool,
    /// Whether the trigger has a WHEN clause. Only the operator can tell what it lets through.
    pub(super) has_condition: bool,
}

/// A trigger that the backfill would fire.
pub(crate) struct Firing {
    /// Its kind, its name and its table.
    pub(crate) trigger: String,
    /// The message for the operator.
    pub(crate) what: String,
}

impl Fired {
    /// Whether the trigger fires for an update that sets only new columns.
    fn is_for(&self, plan: &Plan) -> bool {
        let is_new = |column: &String| {
            plan.carriers_of(self.table).any(|carrier| carrier.new.eq_ignore_ascii_case(column))
        };
        self.columns.is_empty() || self.columns.iter().any(is_new)
    }
}

/// Returns a message for each of the app's triggers that the backfill would fire.
///
/// The engine supplies two pieces of the message:
///
/// - `how` tells the user how to limit a trigger to certain columns, such as "UPDATE OF, or WHEN".
/// - `also` names any other writes of the migration that fire the trigger. It may be empty.
pub(super) fn findings(plan: &Plan, found: &[Fired], how: &str, also: &str) -> Vec<Firing> {
    let fired = found.iter().filter(|fired| fired.is_for(plan));
    let findings = fired.map(|fired| {
        let Fired { table, what, each_row, .. } = fired;
        let table = &plan.tables[*table].name;
        let each = if *each_row { "every row" } else { "every chunk" };
        // Stored text: the subject of an `on-update` finding, including the engine's `what`. The
        // gates look it up in the plan to see whether the trigger was accepted.
        let trigger = format!("{what} of {table}");

        if fired.has_condition {
            let what = format!(
                "{trigger} has a WHEN clause, which decides whether it fires for {each} that the \
                 backfill fills{also}: if the clause is false when only new columns change, pass \
                 --accept on-update; otherwise limit the trigger with UPDATE OF"
            );
            return Firing { trigger, what };
        }

        let what = format!(
            "{trigger} fires for {each} that the backfill fills{also}, as if the app had made \
             the update: limit it to the app's columns ({how}), or drop it until the backfill is \
             done"
        );
        Firing { trigger, what }
    });
    findings.collect()
}
