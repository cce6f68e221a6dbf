//! Trigger statements for references (foreign keys). During a migration, a reference has two
//! columns: the old id and the new id of the row that it points to. The triggers fill in one column
//! from the other, and refuse references to missing rows.

use super::super::{Dialect, Sqlite, changed};
use super::counters::take_position;
use super::{Bodies, refuse_null};
use crate::engine::Side;
use crate::engine::conditions::{self, Lookup, Stage};
use crate::schema::{Carrier, Plan};
use crate::target::Lanes;

/// Adds the statements that look up a reference's new id from its old id, and vice versa.
pub(super) fn complete(
    plan: &Plan,
    lanes: &Lanes,
    carrier: &Carrier,
    stage: Stage,
    Bodies { insert, update }: &mut Bodies,
) {
    let (old, new) = (Sqlite.quote(&carrier.column.name), Sqlite.quote(&carrier.new));
    let table = Sqlite.table(plan, carrier.table);
    let [correct_id, correct_old_id] = [Side::Old, Side::New].map(|it| other_id(plan, carrier, it));
    // Builds an UPDATE that fills the column `set`. It writes nothing if `set` is already correct.
    let follow = |set: &str, found: &str, condition: &str| {
        format!(
            "UPDATE {table} SET {set} = {found} WHERE rowid = NEW.rowid AND ({condition}) AND {set} IS NOT {found}"
        )
    };
    let new_from_old = |condition: &str| follow(&new, &correct_id, condition);
    let old_from_new = |condition: &str| follow(&old, &correct_old_id, condition);
    let (old_changed, new_changed) =
        (conditions::old_changed(plan, carrier, changed), changed(&carrier.new));
    if stage == Stage::Swapped {
        // The migration needs to know whether any client still writes only old ids. It finds out by
        // watching the id counter, so advance the counter on each such write.
        //
        // Our own insert trigger also updates only the old id, when it fills that id in. To avoid
        // counting it as a client, ignore updates in which the new id is already correct.
        let not_default = conditions::and_not_default(&Sqlite, carrier);
        let by_old = format!("NEW.{new} IS NULL AND NEW.{old} IS NOT NULL{not_default}");
        insert.push(take_position(plan, lanes, &by_old));
        let by_old =
            format!("{old_changed} AND NEW.{new} IS OLD.{new} AND NEW.{new} IS NOT {correct_id}");
        update.push(take_position(plan, lanes, &by_old));
        insert.push(old_from_new(&format!("NEW.{new} IS NOT NULL OR NEW.{old} IS NULL")));
        insert.push(new_from_old(&format!("NEW.{new} IS NULL AND NEW.{old} IS NOT NULL")));
        // If a client writes an old id that no row has, the trigger clears the new id. With recursive
        // triggers, that must not clear the old id too, or nothing would refuse the write. ON DELETE
        // SET NULL looks the same, except that the earlier parent is gone.
        let is_unmatched = format!(
            "NEW.{new} IS NULL AND {correct_id} IS NULL AND EXISTS (SELECT 1 FROM {} r WHERE r.{} = OLD.{new})",
            Sqlite.table(plan, 0),
            Sqlite.quote(&plan.key().new)
        );
        update.push(old_from_new(&format!("{new_changed} AND NOT ({is_unmatched})")));

        // The same holds for a new id that no row has.
        let is_unmatched = format!(
            "NEW.{old} IS NULL AND {correct_old_id} IS NULL AND EXISTS (SELECT 1 FROM {} r WHERE r.{} = OLD.{old})",
            Sqlite.table(plan, 0),
            Sqlite.quote(&plan.key().column.name)
        );
        let only_old_changed = format!("NOT ({new_changed}) AND {old_changed}");
        update.push(new_from_old(&format!("{only_old_changed} AND NOT ({is_unmatched})")));
    } else {
        let given = match carrier.column.is_identity() {
            // The old column is the rowid. If the client writes only the new id, SQLite invents an
            // old id, and the trigger cannot tell that it is invented. So trust the old id only if
            // the new id is missing or points to the same row.
            true => format!("(NEW.{new} IS NULL OR NEW.{new} IS {correct_id})"),
            false => conditions::old_is_given(&Sqlite, carrier),
        };
        insert.push(new_from_old(&given));
        insert.push(old_from_new(&format!("NOT {given}")));
        // The backfill's own updates are left alone.
        let not_backfill = if stage == Stage::Filling {
            format!(" AND {}", conditions::is_not_backfill(&Sqlite, carrier))
        } else {
            String::new()
        };
        let old_wins = conditions::old_wins(plan, carrier, changed);
        update.push(new_from_old(&old_wins));
        update.push(old_from_new(&format!("NOT ({old_wins}) AND {new_changed}{not_backfill}")));
    }
}

/// Returns SQL that looks up one id of a reference from the other.
fn other_id(plan: &Plan, carrier: &Carrier, given: Side) -> String {
    let Lookup { known, root, key, other_key, passes, .. } =
        Lookup::new(&Sqlite, plan, carrier, given);
    let found = format!("(SELECT r.{other_key} FROM {root} r WHERE r.{key} = NEW.{known})");
    match passes {
        Some(passes) => format!("CASE WHEN {passes} THEN NEW.{known} ELSE {found} END"),
        None => found,
    }
}

/// Adds the statements that refuse a reference for which there is no row, or a forbidden NULL.
pub(super) fn refuse(
    plan: &Plan,
    carrier: &Carrier,
    stage: Stage,
    Bodies { insert, update }: &mut Bodies,
) {
    if stage == Stage::Swapped && !carrier.column.nullable {
        let [old, new] = [&carrier.column.name, &carrier.new].map(|name| Sqlite.quote(name));
        let refused = format!(
            "{} FROM {} WHERE rowid = NEW.rowid AND {old} IS NULL AND {new} IS NULL",
            refuse_null(plan, carrier),
            Sqlite.table(plan, carrier.table)
        );
        insert.push(refused.clone());
        update.push(refused);
    }

    let Some(refused) = refusal(plan, carrier, stage) else { return };
    // Check this reference only if the update changed it. If a row has several references, the
    // triggers fill them in with one UPDATE each. The first of those updates must not fail because
    // the other references are still incomplete.
    let (old, new) = (conditions::old_changed(plan, carrier, changed), changed(&carrier.new));
    update.push(format!("{refused} AND ({old} OR {new})"));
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
    let late = plan.references_through(carrier).any(|reference| reference.is_deferred());
    let (old, new) = (Sqlite.quote(&carrier.column.name), Sqlite.quote(&carrier.new));
    let incomplete = match stage {
        Stage::Filling => format!("{old} IS NULL AND {new} IS NOT NULL"),
        _ if late || carrier.table == 0 => return None,
        _ => format!("({old} IS NULL) <> ({new} IS NULL)"),
    };
    let table = &plan.tables[carrier.table].name;
    let message = format!(
        "idgen: {table}.{} breaks its FOREIGN KEY: no row has this id, or that row lacks its old \
         or new id",
        carrier.column.name
    );
    Some(format!(
        "SELECT RAISE(ABORT, {}) FROM {} WHERE rowid = NEW.rowid AND {incomplete}{}",
        Sqlite.literal(&message),
        Sqlite.table(plan, carrier.table),
        conditions::and_refers(plan, carrier, &|column| Sqlite.quote(column))
    ))
}
