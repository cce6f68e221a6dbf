//! Keeps a row's new id if INSERT OR REPLACE names only its old id. After the swap, it also keeps the old
//! id if the statement names only the new one.
//!
//! The statement deletes the row and inserts another, and fires no trigger for the delete. So a BEFORE
//! trigger saves both ids of the row in a table, from which the AFTER trigger restores the other one.
//!
//! **Invariant:** the saved ids belong to the row that is being inserted. An upsert or an ignored row
//! fires only the BEFORE trigger, so that trigger also deletes what an earlier statement has left.

use super::super::{Dialect, Sqlite};
use super::counters::replaced_ids;
use crate::engine::conditions::{self, Stage};
use crate::schema::{Plan, ROOT};

/// Returns the statements that create the table, and the BEFORE trigger with the quoted `name`.
pub(super) fn create(plan: &Plan, name: &str, stage: Stage) -> [String; 2] {
    let root = Sqlite.table(plan, ROOT);
    let saved = replaced_ids(plan);
    let [old, new] = [&plan.key().column.name, &plan.key().new].map(|name| Sqlite.quote(name));

    let mut is_replaced = format!("r.{old} = NEW.{old}");
    if stage == Stage::Swapped {
        is_replaced = format!("({is_replaced} OR r.{new} = NEW.{new} AND {})", omits_old_id(plan));
    }
    let replaced_row = format!("FROM {root} r WHERE {is_replaced}");

    // With another time of creation, the kept id may look out of order. Tell the verification.
    let record = conditions::record_edited(&Sqlite, plan, "INSERT INTO", "r");
    let moved = conditions::changes_order(plan, |column| match Sqlite.quote(column) {
        column if column == old => "0".into(),
        column => format!("r.{column} IS NOT NEW.{column}"),
    });
    [
        format!("CREATE TABLE IF NOT EXISTS {saved} (old_id, new_id)"),
        format!(
            "CREATE TRIGGER {name} BEFORE INSERT ON {root} FOR EACH ROW \
             WHEN EXISTS (SELECT 1 {replaced_row}) OR EXISTS (SELECT 1 FROM {saved}) BEGIN
    DELETE FROM {saved};
    INSERT INTO {saved} SELECT r.{old}, r.{new} {replaced_row};
    {record} {replaced_row} AND r.{new} IS NOT NULL AND ({moved}) ON CONFLICT DO NOTHING;
END"
        ),
    ]
}

/// Returns an SQL condition for the BEFORE trigger: the statement may have omitted the old id.
fn omits_old_id(plan: &Plan) -> String {
    let column = &plan.key().column;
    let old = Sqlite.quote(&column.name);
    if plan.keeps_rowid() {
        // SQLite has not chosen the rowid yet.
        format!("NEW.{old} = -1")
    } else if column.default.is_some() && !column.is_identity() {
        // The default's value looks like any other.
        "1".into()
    } else {
        format!("NEW.{old} IS NULL")
    }
}

/// Returns the statement that restores the old id of the replaced row, also where the row refers to
/// itself. It may change the rowid, so it must be the last one in the AFTER trigger.
pub(super) fn restore_old_id(plan: &Plan) -> String {
    let [old, new] = [&plan.key().column.name, &plan.key().new].map(|name| Sqlite.quote(name));
    let saved_id = format!("(SELECT old_id FROM {} WHERE new_id = NEW.{new})", replaced_ids(plan));

    let mut changes = vec![format!("{old} = {saved_id}")];
    for carrier in plan.carriers_of(ROOT).skip(1) {
        let [to_old, to_new] = [&carrier.column.name, &carrier.new].map(|name| Sqlite.quote(name));
        changes.push(format!(
            "{to_old} = CASE WHEN {to_old} = {old} AND {to_new} = {new} THEN {saved_id} ELSE {to_old} END"
        ));
    }
    format!(
        "UPDATE {root} SET {changes} WHERE rowid = NEW.rowid AND {old} <> {saved_id}",
        root = Sqlite.table(plan, ROOT),
        changes = changes.join(", ")
    )
}

/// Returns an SQL condition for the update trigger: the update is that of [`restore_old_id`].
pub(super) fn is_restoring(plan: &Plan) -> String {
    format!("NEW.{} IS {}", Sqlite.quote(&plan.key().new), saved_id(plan))
}

/// Returns an SQL expression for the AFTER trigger: the new id of the replaced row, or NULL.
pub(super) fn saved_id(plan: &Plan) -> String {
    let old = Sqlite.quote(&plan.key().column.name);
    format!("(SELECT new_id FROM {} WHERE old_id = NEW.{old})", replaced_ids(plan))
}
