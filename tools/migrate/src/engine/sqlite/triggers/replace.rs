//! Keeps a row's new id if INSERT OR REPLACE names only its old id.
//!
//! The statement deletes the row and inserts another, and fires no trigger for the delete. So a BEFORE
//! trigger saves both ids of the row in a table, from which the AFTER trigger restores the new one.
//!
//! **Invariant:** the saved ids belong to the row that is being inserted. An upsert or an ignored row
//! fires only the BEFORE trigger, so that trigger also deletes what an earlier statement has left.

use super::super::{Dialect, Sqlite};
use super::counters::replaced_ids;
use crate::engine::conditions;
use crate::schema::{Plan, ROOT};

/// Returns the statements that create the table, and the BEFORE trigger with the quoted `name`.
pub(super) fn create(plan: &Plan, name: &str) -> [String; 2] {
    let root = Sqlite.table(plan, ROOT);
    let saved = replaced_ids(plan);
    let [old, new] = [&plan.key().column.name, &plan.key().new].map(|name| Sqlite.quote(name));
    let replaced_row = format!("FROM {root} r WHERE r.{old} = NEW.{old}");

    // With another time of creation, the kept id may look out of order. Tell the verification.
    let record = conditions::record_edited(&Sqlite, plan, "INSERT INTO", "r");
    let moved = conditions::changes_order(plan, |column| {
        format!("r.{column} IS NOT NEW.{column}", column = Sqlite.quote(column))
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

/// Returns an SQL expression for the AFTER trigger: the new id of the replaced row, or NULL.
pub(super) fn saved_id(plan: &Plan) -> String {
    let old = Sqlite.quote(&plan.key().column.name);
    format!("(SELECT new_id FROM {} WHERE old_id = NEW.{old})", replaced_ids(plan))
}
