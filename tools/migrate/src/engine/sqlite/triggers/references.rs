//! Trigger statements for references (foreign keys). During a migration, a reference has two
//! columns: the old id and the new id of the row that it points to. The triggers fill in one column
//! from the other, and refuse references to missing rows.
//!
//! Stored text: the error messages in these triggers are installed in the database, where they
//! outlive an upgrade. Apps match them to handle the errors.

use super::super::{Dialect, Sqlite, changed};
use super::counters::advance_id_counter;
use super::{Bodies, refuse_null};
use crate::engine::Side;
use crate::engine::conditions::{self, Lookup, Stage};
use crate::schema::{Carrier, Plan, ROOT};
use crate::target::Lanes;

/// Adds the statements that look up a reference's new id from its old id, and vice versa.
pub(super) fn add_lookups(
    plan: &Plan,
    lanes: &Lanes,
    carrier: &Carrier,
    stage: Stage,
    bodies: &mut Bodies,
) {
    match stage {
        Stage::Filling | Stage::Enforced => add_lookups_before_swap(plan, carrier, stage, bodies),
        Stage::Swapped => add_lookups_after_swap(plan, lanes, carrier, bodies),
    }
}

/// Before the swap, the old id wins, unless the client has written only the new one.
fn add_lookups_before_swap(
    plan: &Plan,
    carrier: &Carrier,
    stage: Stage,
    Bodies { insert, update }: &mut Bodies,
) {
    let new_from_old = |condition: &str| derive_id_from(plan, carrier, Side::Old, condition);
    let old_from_new = |condition: &str| derive_id_from(plan, carrier, Side::New, condition);

    let old_is_given = if carrier.column.is_identity() {
        // The old column is the rowid. If the client writes only the new id, SQLite invents an old
        // id, and the trigger cannot tell that it is invented. So trust the old id only if the new
        // id is missing or points to the same row.
        let new = Sqlite.quote(&carrier.new);
        format!("(NEW.{new} IS NULL OR NEW.{new} IS {})", id_derived_from(plan, carrier, Side::Old))
    } else {
        conditions::old_is_given(&Sqlite, carrier)
    };
    insert.push(new_from_old(&old_is_given));
    insert.push(old_from_new(&format!("NOT {old_is_given}")));

    let old_wins = conditions::old_wins(plan, carrier, changed);
    let mut new_wins = format!("NOT ({old_wins}) AND {}", changed(&carrier.new));
    // The backfill's own updates are left alone.
    if stage == Stage::Filling {
        new_wins += &format!(" AND {}", conditions::is_not_backfill(&Sqlite, carrier));
    }
    update.push(new_from_old(&old_wins));
    update.push(old_from_new(&new_wins));
}

/// After the swap, the new id wins, unless the client has written only the old one.
///
/// The migration needs to know whether any client still does that. It finds out by watching the id
/// counter, so each such write advances the counter.
fn add_lookups_after_swap(
    plan: &Plan,
    lanes: &Lanes,
    carrier: &Carrier,
    Bodies { insert, update }: &mut Bodies,
) {
    let old = Sqlite.quote(&carrier.column.name);
    let new = Sqlite.quote(&carrier.new);
    let new_from_old = |condition: &str| derive_id_from(plan, carrier, Side::Old, condition);
    let old_from_new = |condition: &str| derive_id_from(plan, carrier, Side::New, condition);

    let has_only_old = format!("NEW.{new} IS NULL AND NEW.{old} IS NOT NULL");
    let not_default = conditions::and_not_default(&Sqlite, carrier);
    insert.push(advance_id_counter(plan, lanes, &format!("{has_only_old}{not_default}")));
    insert.push(old_from_new(&format!("NEW.{new} IS NOT NULL OR NEW.{old} IS NULL")));
    insert.push(new_from_old(&has_only_old));

    // Our own insert trigger also updates only the old id, when it fills that id in. To avoid
    // counting it as a client, ignore updates in which the new id is already correct.
    let old_changed = conditions::old_changed(plan, carrier, changed);
    let correct_id = id_derived_from(plan, carrier, Side::Old);
    let client_wrote_only_old =
        format!("{old_changed} AND NEW.{new} IS OLD.{new} AND NEW.{new} IS NOT {correct_id}");
    update.push(advance_id_counter(plan, lanes, &client_wrote_only_old));

    let new_changed = changed(&carrier.new);
    let only_old_changed = format!("NOT ({new_changed}) AND {old_changed}");
    let we_cleared_new = is_cleared_by_trigger(plan, carrier, Side::New);
    let we_cleared_old = is_cleared_by_trigger(plan, carrier, Side::Old);
    update.push(old_from_new(&format!("{new_changed} AND NOT ({we_cleared_new})")));
    update.push(new_from_old(&format!("{only_old_changed} AND NOT ({we_cleared_old})")));
}

/// Returns an SQL condition: our own trigger has cleared the id on this side.
///
/// If a client writes an id that no row has, the lookup fails, and the trigger sets the other id to
/// NULL. With recursive triggers on, that update fires the trigger again. If it then cleared the
/// client's id too, both ids would be NULL, and nothing would refuse the write. ON DELETE SET NULL
/// also clears an id, but in that case the previous parent row no longer exists.
fn is_cleared_by_trigger(plan: &Plan, carrier: &Carrier, side: Side) -> String {
    format!(
        "NEW.{column} IS NULL AND {correct_id} IS NULL AND EXISTS (SELECT 1 FROM {root} r WHERE r.{key} = OLD.{column})",
        column = Sqlite.quote(side.column(carrier)),
        correct_id = id_derived_from(plan, carrier, side.other()),
        root = Sqlite.table(plan, ROOT),
        key = Sqlite.quote(side.column(plan.key()))
    )
}

/// Returns an UPDATE that derives a reference's other id from the one on the side `given`, if
/// `condition` holds. It writes nothing if that id is already correct.
fn derive_id_from(plan: &Plan, carrier: &Carrier, given: Side, condition: &str) -> String {
    let table = Sqlite.table(plan, carrier.table);
    let other = Sqlite.quote(given.other().column(carrier));
    let found = id_derived_from(plan, carrier, given);
    let mut update = format!(
        "UPDATE {table} SET {other} = {found} WHERE rowid = NEW.rowid AND ({condition}) AND {other} IS NOT {found}"
    );

    // Suppose that a polymorphic reference holds another table's text id, '007'. The new INT column
    // stores it as 7. Copying that back would overwrite '007' before any check could report the
    // problem. SQLite treats the two as equal when it compares the columns, so skip the update if
    // they are equal.
    let Lookup { given_column, keeps_value, .. } = Lookup::new(&Sqlite, plan, carrier, given);
    if given == Side::New
        && let Some(keeps_value) = keeps_value
    {
        update += &format!(" AND NOT ({keeps_value} AND {other} IS {given_column})");
    }
    update
}

/// Returns SQL that looks up one id of a reference from the other.
fn id_derived_from(plan: &Plan, carrier: &Carrier, given: Side) -> String {
    let Lookup { given_column, root, given_key, derived_key, keeps_value, .. } =
        Lookup::new(&Sqlite, plan, carrier, given);
    let found =
        format!("(SELECT r.{derived_key} FROM {root} r WHERE r.{given_key} = NEW.{given_column})");
    match keeps_value {
        // A value that is not an id of the migrated table is copied as it is.
        Some(keeps_value) => {
            format!("CASE WHEN {keeps_value} THEN NEW.{given_column} ELSE {found} END")
        }
        None => found,
    }
}

/// Adds the statements that refuse a reference for which there is no row, or a forbidden NULL.
pub(super) fn add_refusals(
    plan: &Plan,
    carrier: &Carrier,
    stage: Stage,
    Bodies { insert, update }: &mut Bodies,
) {
    if stage == Stage::Swapped && !carrier.column.nullable {
        let [old, new] = [&carrier.column.name, &carrier.new].map(|name| Sqlite.quote(name));
        let refused = format!(
            "{refuse_null} FROM {table} WHERE rowid = NEW.rowid AND {old} IS NULL AND {new} IS NULL",
            refuse_null = refuse_null(plan, carrier),
            table = Sqlite.table(plan, carrier.table)
        );
        insert.push(refused.clone());
        update.push(refused);
    }

    let Some(refused) = refusal(plan, carrier, stage) else { return };
    // Check this reference only if the update changed it. If a row has several references, the
    // triggers fill them in with one UPDATE each. The first of those updates must not fail because
    // the other references are still incomplete.
    let old_changed = conditions::old_changed(plan, carrier, changed);
    let new_changed = changed(&carrier.new);
    update.push(format!("{refused} AND ({old_changed} OR {new_changed})"));
    insert.push(refused);
}

/// Returns the statement that refuses a reference to a missing row.
///
/// The statement runs after the trigger has tried to look up one id from the other. If one of the
/// two ids is still NULL, the lookup failed. What that means depends on the phase:
///
/// - Before `constrained`, a missing new id is normal, because the referenced row may not have one
///   yet. A missing old id is always refused.
/// - From `constrained` on, the reference is refused whichever id is missing. But if the table
///   refers to itself or the foreign key is deferred, the app can still insert the referenced row
///   later. Then nothing is refused, and this function returns `None`.
fn refusal(plan: &Plan, carrier: &Carrier, stage: Stage) -> Option<String> {
    let is_deferred = plan.references_through(carrier).any(|reference| reference.is_deferred());
    let old = Sqlite.quote(&carrier.column.name);
    let new = Sqlite.quote(&carrier.new);
    let incomplete = match stage {
        Stage::Filling => format!("{old} IS NULL AND {new} IS NOT NULL"),
        _ if is_deferred || carrier.table == ROOT => return None,
        _ => format!("({old} IS NULL) <> ({new} IS NULL)"),
    };

    let table = &plan.tables[carrier.table].name;
    let message = format!(
        "idgen: {table}.{} breaks its FOREIGN KEY: no row has this id, or that row lacks its old \
         or new id",
        carrier.column.name
    );
    Some(format!(
        "SELECT RAISE(ABORT, {message}) FROM {table} WHERE rowid = NEW.rowid AND {incomplete}{and_refers}",
        message = Sqlite.literal(&message),
        table = Sqlite.table(plan, carrier.table),
        and_refers = conditions::and_refers(plan, carrier, &|column| Sqlite.quote(column))
    ))
}
