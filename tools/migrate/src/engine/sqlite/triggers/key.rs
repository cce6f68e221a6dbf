//! The trigger statements that fill in the ids of the migrated table itself. They give every row a
//! new id, and restore that id if a client changes it. After the app has stopped writing old ids,
//! they generate the old id too.

use super::super::{Dialect, Sqlite, changed};
use super::counters::{Direction, advance_id_counter, direction, id_counter, old_counter};
use super::{Bodies, refuse_null, replace};
use crate::Error;
use crate::engine::conditions::{self, Stage};
use crate::engine::ids::{self, Pieces};
use crate::schema::{Kind, Plan, ROOT};
use crate::target::Lanes;

/// Returns an SQL condition that selects the recursion marker in the table `edited`.
///
/// If a client changes a new id, our trigger restores it with another UPDATE, which must not fire
/// the trigger again. So the trigger first inserts a marker into the table `edited`: a row with an
/// empty id. It deletes the marker after the UPDATE.
fn is_marker(plan: &Plan) -> String {
    format!("name = {} AND id = ''", Sqlite.literal(&plan.name))
}

/// Returns an SQL condition that is true if an update changes a row's existing new id.
fn new_id_changes(plan: &Plan) -> String {
    let new = &plan.key().new;
    format!("OLD.{} IS NOT NULL AND {}", Sqlite.quote(new), changed(new))
}

/// Like `new_id_changes`, but the condition is false while our own trigger restores the id.
pub(super) fn client_changes_new_id(plan: &Plan) -> String {
    let is_changed = new_id_changes(plan);
    let edited = Sqlite.own_name("edited");
    let is_marker = is_marker(plan);
    format!("{is_changed} AND NOT EXISTS (SELECT 1 FROM {edited} WHERE {is_marker})")
}

/// Returns statements that restore a row's new id if an update has changed it. They must be the
/// first statements in the trigger.
fn restore_new_id(plan: &Plan) -> [String; 3] {
    let root = Sqlite.table(plan, ROOT);
    let new = Sqlite.quote(&plan.key().new);
    let name = Sqlite.literal(&plan.name);
    let edited = Sqlite.own_name("edited");
    let is_marker = is_marker(plan);
    let is_changed = new_id_changes(plan);

    [
        format!("INSERT OR IGNORE INTO {edited} (name, id) SELECT {name}, '' WHERE {is_changed}"),
        format!("UPDATE {root} SET {new} = OLD.{new} WHERE {is_changed} AND rowid = NEW.rowid"),
        format!("DELETE FROM {edited} WHERE {is_changed} AND {is_marker}"),
    ]
}

/// Adds the statements that complete a row's own ids.
pub(super) fn add_statements(
    plan: &Plan,
    lanes: &Lanes,
    stage: Stage,
    Bodies { insert, update }: &mut Bodies,
) -> Result<(), Error> {
    if stage != Stage::Swapped {
        update.extend(restore_new_id(plan));
    }

    let key = plan.key();
    let old = Sqlite.quote(&key.column.name);
    let new = Sqlite.quote(&key.new);
    insert.extend(give_missing_ids(plan, lanes, stage, Some(&replace::saved_id(plan)))?);

    let moved = conditions::changes_order(plan, changed);
    // The backfill reads rows in the order of their key or time of creation. If an update changes
    // these columns, a row that has no new id yet could move into the part that the backfill has
    // already passed. So give that row its new id at once.
    let condition = format!("OLD.{new} IS NULL AND NEW.{new} IS NULL AND ({moved})");
    update.extend(give_id(plan, lanes, &condition, None)?);

    // After such an update, a backfilled id may look out of order. Tell the verification.
    let backfilled = conditions::is_backfilled(&Sqlite, plan, lanes)?;
    // OR IGNORE would not do: the conflict policy of the app's statement overrides it, and an
    // upsert's policy is ABORT.
    let edited = conditions::record_edited(&Sqlite, plan, "INSERT INTO", "OLD");
    update.push(format!("{edited} WHERE {backfilled} AND ({moved}) ON CONFLICT DO NOTHING"));

    if stage == Stage::Swapped {
        // The migration checks whether any client still writes only old ids, by watching the
        // triggers' id counter. So advance that counter if an update changes the old id but not the
        // new id. Ignore our own insert trigger, which fills in the old id or restores it.
        let changed = format!(
            "OLD.{old} IS NOT NULL AND NEW.{old} IS NOT OLD.{old} AND NEW.{new} IS OLD.{new} AND NOT ({})",
            replace::is_restoring(plan)
        );
        update.push(advance_id_counter(plan, lanes, &changed));

        // The swap has removed NOT NULL from the old key, so the trigger enforces it. A rowid can
        // never be NULL.
        if !key.column.nullable && !plan.keeps_rowid() {
            let is_cleared = format!("OLD.{old} IS NOT NULL AND NEW.{old} IS NULL");
            update.push(format!("{} WHERE {is_cleared}", refuse_null(plan, key)));
        }
    }
    Ok(())
}

/// Returns the statements that give a row its new id, and after the swap also its old id. If the SQL
/// expression `earlier_id` is not NULL, the row gets that new id.
pub(super) fn give_missing_ids(
    plan: &Plan,
    lanes: &Lanes,
    stage: Stage,
    earlier_id: Option<&str>,
) -> Result<Vec<String>, Error> {
    let [old, new] = [&plan.key().column.name, &plan.key().new].map(|name| Sqlite.quote(name));
    let mut sql = Vec::from(give_id(plan, lanes, &format!("NEW.{new} IS NULL"), earlier_id)?);

    // If the old key is still the rowid, SQLite generates it.
    if stage == Stage::Swapped && !plan.keeps_rowid() {
        sql.extend(generate_old_id(plan, &old));
    }
    Ok(sql)
}

/// Returns SQL that gives a row an old id if it has none.
///
/// If the old key was the rowid, an app may expect `last_insert_rowid()` to return the old id. So
/// the trigger uses the rowid as the old id, unless that could repeat an earlier old id. For
/// example, if the rowid is 90 but old ids have already reached 100, the trigger uses 101.
fn generate_old_id(plan: &Plan, old: &str) -> Vec<String> {
    let root = Sqlite.table(plan, ROOT);
    let missing = format!("NEW.{old} IS NULL");
    let set = |value: &str| {
        format!("UPDATE {root} SET {old} = {value} WHERE {missing} AND rowid = NEW.rowid")
    };

    // A text key gets a random UUID, with the version 4 and the variant 8.
    let uuid = "substr(h, 1, 12) || '4' || substr(h, 14, 3) || '8' || substr(h, 18)";
    let hex = "(SELECT lower(hex(randomblob(16))) AS h)";

    match (direction(plan), plan.key().column.kind) {
        (Some(direction), _) => {
            let counter = old_counter(plan);
            let next_id = match direction {
                Direction::Up => format!(
                    "max(last + 1, NEW.rowid, coalesce((SELECT max({old}) FROM {root}), 0) + 1)"
                ),
                Direction::Down => "last - 1".into(),
            };
            let count = format!("UPDATE {counter} SET last = {next_id} WHERE {missing}");
            vec![count, set(&format!("(SELECT last FROM {counter})"))]
        }
        (None, Kind::Bytes) => vec![set("randomblob(16)")],
        (None, _) => vec![set(&format!(
            "(SELECT substr(u, 1, 8) || '-' || substr(u, 9, 4) || '-' || substr(u, 13, 4) || '-' || \
             substr(u, 17, 4) || '-' || substr(u, 21) FROM (SELECT {uuid} AS u FROM {hex}))"
        ))],
    }
}

/// Returns SQL that gives a row a new id if `condition` is true.
///
/// The first statement increments the triggers' counter. If the counter is behind the clock, it
/// jumps to the current tick instead. The second statement builds the id from the counter.
fn give_id(
    plan: &Plan,
    lanes: &Lanes,
    condition: &str,
    earlier_id: Option<&str>,
) -> Result<[String; 2], Error> {
    let root = Sqlite.table(plan, ROOT);
    let new = Sqlite.quote(&plan.key().new);
    let mut id = ids::of_position(&Sqlite, lanes, &Hex { is_utf16: plan.sqlite.is_utf16 })?;
    if let Some(earlier_id) = earlier_id {
        id = format!("coalesce({earlier_id}, {id})");
    }
    let position = id_counter(plan);
    Ok([
        advance_id_counter(plan, lanes, condition),
        format!(
            "UPDATE {root} SET {new} = (SELECT {id} FROM (SELECT last AS p FROM {position})) \
             WHERE {condition} AND rowid = NEW.rowid AND {new} IS NULL"
        ),
    ])
}

/// How SQLite writes the parts of a UUID.
struct Hex {
    is_utf16: bool,
}

impl Pieces for Hex {
    fn hex(&self, number: &str, digits: usize) -> String {
        format!("printf('%0{digits}x', {number})")
    }

    fn random(&self, digits: usize) -> String {
        format!("substr(lower(hex(randomblob(6))), 1, {digits})")
    }

    /// Converts the hexadecimal digits to a blob.
    ///
    /// `unhex` would do this, but SQLite has it only from version 3.41. So the SQL builds the blob
    /// byte by byte: it uses each pair of digits as an index into a constant blob of all 256 byte
    /// values. A UTF-16 database cannot concatenate single bytes, so there the SQL has to use
    /// `unhex`.
    fn uuid(&self, pieces: &[String]) -> String {
        let digits = pieces.join(" || ");
        if self.is_utf16 {
            return format!("unhex({digits})");
        }

        // `d` lists the digits from 1 to f, so the position that `instr` returns is the value of
        // the digit. For 0, it finds nothing, and returns 0.
        let digit = |offset: usize| format!("instr(d, substr(h, {offset}, 1))");
        let byte = |i: usize| {
            format!("substr(b, {} * 16 + {} + 1, 1)", digit(2 * i + 1), digit(2 * i + 2))
        };
        let bytes = (0..16).map(byte).collect::<Vec<_>>().join(" || ");
        let all = (0..=u8::MAX).map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat();
        format!(
            "(SELECT CAST({bytes} AS BLOB) FROM (SELECT lower({digits}) AS h, '123456789abcdef' AS d, x'{all}' AS b))"
        )
    }
}
