//! Builds the SQL conditions that the triggers of all engines share.

use super::{Dialect, Side};
use crate::schema::{Carrier, Column, Declared, Kind, Plan, ROOT, Reference};
use crate::target::Lanes;
use crate::{Error, Phase};

/// The mode of the triggers, which changes as the migration advances.
///
/// A client may write an old id and a new id that disagree. The mode decides which id wins, and the
/// trigger corrects the other one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    /// Before the phase `constrained`. The old id wins. The backfill may still be running, so a
    /// foreign key may point to a row that has no new id yet.
    Filling,
    /// From the phase `constrained` until the swap. The old id wins. Every referenced row has a new
    /// id, but a transaction with an old snapshot may not see that id yet.
    Enforced,
    /// After the swap, which makes the new id the primary key. The new id wins. If the old id is
    /// missing, a trigger generates it.
    Swapped,
}

impl Stage {
    /// The mode that the triggers have in a phase.
    pub(super) fn of(phase: Phase) -> Self {
        match phase {
            _ if phase < Phase::Constrained => Self::Filling,
            _ if phase < Phase::Swapped => Self::Enforced,
            _ => Self::Swapped,
        }
    }
}

/// Returns `AND` and an SQL condition that is true if the row's value in the column `carrier` must
/// refer to an existing row.
///
/// This matters for a composite foreign key, which the database does not check if any of its
/// columns is NULL. So the condition tests that the key's other columns are not NULL.
///
/// The result is empty if no condition is needed, for example if the foreign key has only one
/// column. The callback `cell` returns the SQL for a column of the row.
pub(crate) fn and_refers(plan: &Plan, carrier: &Carrier, cell: &dyn Fn(&str) -> String) -> String {
    if !carrier.column.nullable || plan.widens() {
        return String::new();
    }

    let mut cases = Vec::new();
    for reference in plan.references_through(carrier) {
        let others = reference.columns.iter().filter(|other| **other != carrier.column.name);
        let others: Vec<_> = others.map(|other| format!("{} IS NOT NULL", cell(other))).collect();

        // A foreign key on this column alone checks every value, whatever the other keys allow.
        if others.is_empty() {
            return String::new();
        }
        cases.push(format!("({})", others.join(" AND ")));
    }

    if cases.is_empty() { String::new() } else { format!(" AND ({})", cases.join(" OR ")) }
}

/// Returns an SQL condition that is true if the value in the column `given_column` passes through
/// unchanged, so that the old and the new column must be equal. That holds for the values of a
/// declared reference that are not ids of the migrated table, and for all values in a widening. The
/// condition is never NULL. Returns `None` if no value passes through.
pub(crate) fn keeps_value_condition(
    plan: &Plan,
    carrier: &Carrier,
    cell: &dyn Fn(&str) -> String,
    given_column: &str,
) -> Option<String> {
    if plan.widens() {
        return Some("(1 = 1)".into());
    }
    let Declared { when, zero } = plan.declared(carrier)?;

    let mut cases = Vec::new();

    // In a polymorphic reference, a type column says which table the id belongs to. `values` are
    // the types that mean the migrated table.
    if let Some((column, values)) = when {
        let values: Vec<_> =
            values.iter().map(|value| type_constant(plan, &column, value)).collect();
        let type_cell = cell(&column.name);
        cases.push(format!("{type_cell} IS NULL OR {type_cell} NOT IN ({})", values.join(", ")));
    }

    // The app writes 0 to mean "no row".
    if zero {
        let id = cell(given_column);
        cases.push(format!("{id} IS NOT NULL AND {id} = 0"));
    }

    if cases.is_empty() { None } else { Some(format!("({})", cases.join(" OR "))) }
}

/// Returns a value of a polymorphic reference's type column as an SQL constant.
pub(crate) fn type_constant(plan: &Plan, column: &Column, value: &str) -> String {
    match value.parse::<i64>() {
        Ok(number) if column.kind == Kind::Integer => number.to_string(),
        _ => super::dialect(plan.engine).literal(value),
    }
}

/// The quoted names with which a trigger looks up one id of a reference from the other.
pub(crate) struct Lookup {
    /// The reference's column whose id the lookup starts from.
    pub(crate) given_column: String,
    /// The reference's column that gets the result.
    pub(crate) derived_column: String,
    /// The migrated table.
    pub(crate) root: String,
    /// Its key that matches `given_column`.
    pub(crate) given_key: String,
    /// Its key that matches `derived_column`.
    pub(crate) derived_key: String,
    /// The condition under which the value is copied without a lookup: see [`keeps_value_condition`].
    pub(crate) keeps_value: Option<String>,
}

impl Lookup {
    /// Prepares a lookup that starts from the id on the side `given`.
    pub(crate) fn new(sql: &dyn Dialect, plan: &Plan, carrier: &Carrier, given: Side) -> Self {
        let given_column = given.column(carrier);
        let cell = |column: &str| format!("NEW.{}", sql.quote(column));
        Self {
            given_column: sql.quote(given_column),
            derived_column: sql.quote(given.other().column(carrier)),
            root: sql.table(plan, ROOT),
            given_key: sql.quote(given.column(plan.key())),
            derived_key: sql.quote(given.other().column(plan.key())),
            keeps_value: keeps_value_condition(plan, carrier, &cell, given_column),
        }
    }
}

/// Returns an SQL condition that is true if an update makes a reference's old id point to another
/// row. For a polymorphic reference, that includes an update that changes the type column but not
/// the new id.
pub(crate) fn old_changed(
    plan: &Plan,
    carrier: &Carrier,
    changed: impl Fn(&str) -> String,
) -> String {
    let old = changed(&carrier.column.name);
    match plan.declared(carrier).and_then(|declared| declared.when) {
        None => old,
        Some((column, _)) => {
            let type_changed = changed(&column.name);
            let new_changed = changed(&carrier.new);
            format!("({old} OR {type_changed} AND NOT ({new_changed}))")
        }
    }
}

/// Returns `AND` and an SQL condition: the inserted old id is not the column's default. An INSERT
/// that leaves the reference to its default does not show that the app still writes old ids.
pub(crate) fn and_not_default(sql: &dyn Dialect, carrier: &Carrier) -> String {
    let Some(default) = carrier.column.constant_default() else { return String::new() };
    format!(" AND NEW.{} <> {default}", sql.quote(&carrier.column.name))
}

/// Returns an SQL condition for a foreign key column in an inserted row. It is true if the trigger
/// must look up the new id from the old id. There are two such cases:
///
/// - The INSERT gave no new id.
/// - The INSERT gave an explicit old id, which is neither NULL nor the column's default.
pub(crate) fn old_is_given(sql: &dyn Dialect, carrier: &Carrier) -> String {
    let old = sql.quote(&carrier.column.name);
    let new = sql.quote(&carrier.new);
    let and_not_default = and_not_default(sql, carrier);
    format!("(NEW.{new} IS NULL OR NEW.{old} IS NOT NULL{and_not_default})")
}

/// Returns an SQL condition that is true if, after an update, the trigger must look up the
/// reference's new id from its old id. There are two such cases:
///
/// - The old id changed.
/// - The new id was reset to NULL. This happens when an app reads a row before the backfill has
///   filled it, and saves the row afterwards.
pub(crate) fn old_wins(plan: &Plan, carrier: &Carrier, changed: impl Fn(&str) -> String) -> String {
    let old_changed = old_changed(plan, carrier, changed);
    let new = super::dialect(plan.engine).quote(&carrier.new);
    format!("{old_changed} OR (NEW.{new} IS NULL AND OLD.{new} IS NOT NULL)")
}

/// Returns an SQL condition that is true if an update cannot have come from the backfill, and so
/// must have come from a client.
///
/// The backfill only updates rows that have an old id and no new id. The condition is true for
/// every other row.
pub(crate) fn is_not_backfill(sql: &dyn Dialect, carrier: &Carrier) -> String {
    let old = sql.quote(&carrier.column.name);
    let new = sql.quote(&carrier.new);
    format!("(OLD.{new} IS NOT NULL OR OLD.{old} IS NULL)")
}

/// Returns an SQL condition that is true if an update changes any of the columns by which the
/// backfill sorts rows. The callback `changed` returns the SQL that tests one column for a change.
pub(crate) fn changes_order(plan: &Plan, changed: impl Fn(&str) -> String) -> String {
    let columns = plan.order_columns().into_iter().map(|column| changed(&column.name));
    columns.collect::<Vec<_>>().join(" OR ")
}

/// Returns SQL that records a row in the table `edited` after its key or time of creation has
/// changed.
///
/// The backfill chose the row's new id from the earlier values, so the id may look out of order.
/// The verification skips its order check for the rows in `edited`. `begin` is the engine's way to
/// start the statement, such as `INSERT IGNORE INTO`. `row` is the name of the row, such as `OLD`.
pub(crate) fn record_edited(sql: &dyn Dialect, plan: &Plan, begin: &str, row: &str) -> String {
    let new = sql.new_column(&plan.target, &plan.key().new);
    let id = sql.read(&format!("{row}.{}", sql.quote(&new.name)), new.kind);
    let table = sql.own_name("edited");
    let name = sql.literal(&plan.name);
    format!("{begin} {table} (name, id) SELECT {name}, {id}")
}

/// Returns an SQL condition that is true if the row had a backfilled new id before the update.
/// Backfilled ids are those below the fence (the first tick for new rows).
pub(crate) fn is_backfilled(
    sql: &dyn Dialect,
    plan: &Plan,
    lanes: &Lanes,
) -> Result<String, Error> {
    let new = sql.new_column(&plan.target, &plan.key().new);
    let fence = lanes.scheme().format(lanes.least_of(plan.fence.unwrap_or(0))?).to_string();
    Ok(format!("OLD.{} < {}", sql.quote(&new.name), sql.constant(&fence, &new)))
}

/// Returns `AND` and an SQL condition: the foreign key's other columns are not NULL. If any of them
/// is NULL, the foreign key refers to no row.
pub(crate) fn others_not_null(
    reference: &Reference,
    column: &str,
    cell: &dyn Fn(&str) -> String,
) -> String {
    let others = reference.columns.iter().filter(|other| *other != column);
    others.map(|other| format!(" AND {} IS NOT NULL", cell(other))).collect()
}
