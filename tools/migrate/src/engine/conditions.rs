//! Builds the SQL conditions that the triggers of all engines share.

use super::{Dialect, Side};
use crate::schema::{Carrier, Column, Declared, Kind, Plan, Reference};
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
    let mut cases = Vec::new();
    for reference in plan.references_through(carrier) {
        let others = reference.columns.iter().filter(|other| **other != carrier.column.name);
        let others: Vec<_> = others.map(|other| format!("{} IS NOT NULL", cell(other))).collect();
        if others.is_empty() || !carrier.column.nullable || plan.widens() {
            return String::new();
        }
        cases.push(format!("({})", others.join(" AND ")));
    }
    if cases.is_empty() { String::new() } else { format!(" AND ({})", cases.join(" OR ")) }
}

/// Returns an SQL condition for a declared reference. It is true if the value in the column `known`
/// is no id of the migrated table, so that the old and the new column must be equal. It is never
/// NULL. The result is `None` if every value is such an id. In a widening, every value passes.
pub(crate) fn passes(
    plan: &Plan,
    carrier: &Carrier,
    cell: &dyn Fn(&str) -> String,
    known: &str,
) -> Option<String> {
    if plan.widens() {
        return Some("(1 = 1)".into());
    }
    let Declared { when, zero } = plan.declared(carrier)?;
    let mut cases = Vec::new();
    if let Some((column, values)) = when {
        let values: Vec<_> = values.iter().map(|it| type_constant(plan, &column, it)).collect();
        cases.push(format!(
            "{0} IS NULL OR {0} NOT IN ({1})",
            cell(&column.name),
            values.join(", ")
        ));
    }
    cases.extend(zero.then(|| format!("{0} IS NOT NULL AND {0} = 0", cell(known))));
    (!cases.is_empty()).then(|| format!("({})", cases.join(" OR ")))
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
    /// The reference's column that has its id, and the one that gets it.
    pub(crate) known: String,
    pub(crate) other: String,
    /// The migrated table, and its columns that match `known` and `other`.
    pub(crate) root: String,
    pub(crate) key: String,
    pub(crate) other_key: String,
    /// The result of [`passes`] for the row that the trigger writes.
    pub(crate) passes: Option<String>,
}

impl Lookup {
    pub(crate) fn new(sql: &dyn Dialect, plan: &Plan, carrier: &Carrier, given: Side) -> Self {
        let [mut own, mut keys] = [carrier, plan.key()].map(|it| [&it.column.name, &it.new]);
        if given == Side::New {
            own.reverse();
            keys.reverse();
        }
        let passes = passes(plan, carrier, &|column| format!("NEW.{}", sql.quote(column)), own[0]);
        let [[known, other], [key, other_key]] = [own, keys].map(|it| it.map(|it| sql.quote(it)));
        Self { known, other, root: sql.table(plan, 0), key, other_key, passes }
    }
}

/// Returns an SQL condition that is true if an update changes the row that a reference's old id
/// points to. A polymorphic reference also does so if only its type column changes.
pub(crate) fn old_changed(
    plan: &Plan,
    carrier: &Carrier,
    changed: impl Fn(&str) -> String,
) -> String {
    let old = changed(&carrier.column.name);
    match plan.declared(carrier).and_then(|declared| declared.when) {
        None => old,
        Some((column, _)) => {
            format!("({old} OR {} AND NOT ({}))", changed(&column.name), changed(&carrier.new))
        }
    }
}

/// Returns `AND` and an SQL condition: the inserted old id is not the column's default. An INSERT
/// that leaves the reference to its default does not show that the app still writes old ids.
pub(crate) fn and_not_default(sql: &dyn Dialect, carrier: &Carrier) -> String {
    let (old, default) = (sql.quote(&carrier.column.name), carrier.column.constant_default());
    default.map(|default| format!(" AND NEW.{old} <> {default}")).unwrap_or_default()
}

/// Returns an SQL condition for a foreign key column in an inserted row. It is true if the trigger
/// must look up the new id from the old id. There are two such cases:
///
/// - The INSERT gave no new id.
/// - The INSERT gave an explicit old id, which is neither NULL nor the column's default.
pub(crate) fn old_is_given(sql: &dyn Dialect, carrier: &Carrier) -> String {
    let (old, new) = (sql.quote(&carrier.column.name), sql.quote(&carrier.new));
    let other = and_not_default(sql, carrier);
    format!("(NEW.{new} IS NULL OR NEW.{old} IS NOT NULL{other})")
}

/// Returns an SQL condition that is true if, after an update, the trigger must look up the
/// reference's new id from its old id. There are two such cases:
///
/// - The old id changed.
/// - The new id was reset to NULL. This happens when an app reads a row before the backfill has
///   filled it, and saves the row afterwards.
pub(crate) fn old_wins(plan: &Plan, carrier: &Carrier, changed: impl Fn(&str) -> String) -> String {
    let (old_changed, new) =
        (old_changed(plan, carrier, changed), super::dialect(plan.engine).quote(&carrier.new));
    format!("{old_changed} OR (NEW.{new} IS NULL AND OLD.{new} IS NOT NULL)")
}

/// Returns an SQL condition that is true if an update cannot have come from the backfill, and so
/// must have come from a client.
///
/// The backfill only updates rows that have an old id and no new id. The condition is true for
/// every other row.
pub(crate) fn is_not_backfill(sql: &dyn Dialect, carrier: &Carrier) -> String {
    let (old, new) = (sql.quote(&carrier.column.name), sql.quote(&carrier.new));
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
/// start the statement, such as `INSERT IGNORE INTO`.
pub(crate) fn record_edited(sql: &dyn Dialect, plan: &Plan, begin: &str) -> String {
    let new = sql.new_column(&plan.target, &plan.key().new);
    let id = sql.read(&format!("OLD.{}", sql.quote(&new.name)), new.kind);
    let (table, name) = (sql.own_name("edited"), sql.literal(&plan.name));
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
