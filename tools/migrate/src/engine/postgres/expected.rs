//! Lists the triggers on which a migration relies, each in the mode in which a step has created it.
//!
//! The mode is either the default, or ENABLE ALWAYS, in which a trigger also fires for replicated
//! writes and for other sessions that have turned ordinary triggers off.

use super::names::trigger_name;
use super::triggers::always_enabled_names;
use super::{Dialect, Postgres, clearing, partitions, rekey};
use crate::engine::conditions::Stage;
use crate::engine::expected::Expected;
use crate::schema::{KEY, Plan};

/// Lists the triggers that exist in both stages, for the tables that have their old ids. The earlier
/// stage comes first.
pub(super) fn of_new_ids(plan: &Plan, stages: [Stage; 2]) -> Vec<Expected> {
    let carriers =
        plan.carriers.iter().enumerate().filter(|(_, carrier)| plan.has_old_ids(carrier.table));
    let each = carriers.map(|(i, carrier)| {
        // The writes of a subscription fire only the triggers that are enabled ALWAYS. Elsewhere the
        // default mode passes too, which ENABLE TRIGGER restores.
        let mut usual = Vec::new();
        let mut always = always_enabled_names(plan, i, stages[0]);
        if !plan.postgres.tables[carrier.table].is_subscribed {
            usual.append(&mut always);
        }

        let is_key = i == KEY;
        match stages {
            [Stage::Swapped, _] if is_key => usual.extend(rekey::created_names(plan)),
            // With a view schema, each reference has the triggers of `clearing.rs`. The key's
            // is optional: see `refit.rs`.
            [Stage::Enforced, Stage::Enforced] if !is_key && plan.details.view_schema.is_some() => {
                usual.extend(clearing::EVENTS.map(|event| trigger_name(plan, i, event)));
            }
            _ => {}
        }
        in_modes(plan, i, usual, &always)
    });
    each.collect()
}

/// Expects triggers of `plan.carriers[i]` on its table and on each partition. Those in `always` must also
/// fire for sessions that have turned ordinary triggers off.
pub(super) fn in_modes(plan: &Plan, i: usize, usual: Vec<String>, always: &[String]) -> Expected {
    let table = plan.carriers[i].table;
    let working = format!(
        "SELECT tgname::text AS name FROM pg_trigger WHERE tgrelid IN {tree} GROUP BY tgname \
         HAVING bool_and(tgenabled = 'A' OR tgenabled = 'O' AND tgname <> ALL (ARRAY[{always}]::name[]))",
        tree = partitions::tree_of(plan, table),
        always = Vec::from_iter(always.iter().map(|name| Postgres.literal(name))).join(", ")
    );
    let triggers = usual.into_iter().chain(always.iter().cloned()).map(|name| vec![name]).collect();
    Expected { table, carriers: vec![i], working, triggers }
}

/// The one trigger of each column of a widening.
pub(super) fn of_widening(plan: &Plan) -> Vec<Expected> {
    let each = |i| in_modes(plan, i, Vec::new(), &[trigger_name(plan, i, "insert")]);
    (0..plan.carriers.len()).map(each).collect()
}
