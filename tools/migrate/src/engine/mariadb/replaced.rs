//! Keeps a row's new id if REPLACE names only its old id. After the swap, it also keeps the old id if
//! REPLACE names only the new one.
//!
//! The insert trigger looks up the row that has the given id. That read must take no lock, which only
//! SELECT INTO avoids: with a shared lock on the row or on its gap, two concurrent upserts would deadlock.
//!
//! So the read sees the transaction's snapshot, and another transaction may have given that row another
//! old id since, or its old id to another row. REPLACE would then delete the wrong row or undo the change.
//! The insert trigger therefore leaves its claim in session variables, which the triggers for updates
//! and deletes check:
//!
//! | variable | holds |
//! |---|---|
//! | `@idgen_kept` | the claim on the new id |
//! | `@idgen_kept_for` | the old id that the snapshot shows beside it |
//! | `@idgen_kept_old` | the claim on that old id, unless the client has written it |
//!
//! Before `constrained`, the new ids have no unique index, so the statement never reaches the renumbered
//! row. Both rows then have one new id, and building that index fails.

use super::{Dialect, MariaDb};
use crate::engine::{Side, conditions};
use crate::schema::{Plan, ROOT};

/// An SQL condition: the insert trigger has left a claim in this session.
pub(super) const HAS_CLAIM: &str = "@idgen_kept IS NOT NULL";

/// Returns trigger code that gives an inserted row the new id of the row that has its old id, so that
/// REPLACE keeps that id. Any other INSERT conflicts with that row anyway.
pub(super) fn keep_new_id(plan: &Plan) -> String {
    let sql_type = MariaDb.new_column(&plan.target, "").sql_type;
    keep(plan, Side::Old, &has_old_id(plan), &sql_type, "NULL")
}

/// Like [`keep_new_id`], for a row that is inserted with only its new id.
pub(super) fn keep_old_id(plan: &Plan) -> String {
    let key = plan.key();
    let new = MariaDb.quote(&key.new);
    let has_only_new_id = format!("NEW.{new} IS NOT NULL AND ({}) IS NOT TRUE", has_old_id(plan));
    keep(plan, Side::New, &has_only_new_id, &key.column.sql_type, &claim(plan, "idgen_kept"))
}

fn has_old_id(plan: &Plan) -> String {
    let column = &plan.key().column;
    // AUTO_INCREMENT has not filled in an omitted id yet, so it is 0.
    let is_given = if column.is_identity() { "<> 0" } else { "IS NOT NULL" };
    format!("NEW.{} {is_given}", MariaDb.quote(&column.name))
}

/// Returns trigger code that copies the other id, of type `sql_type`, from the row with the `given` one.
fn keep(plan: &Plan, given: Side, condition: &str, sql_type: &str, old_claim: &str) -> String {
    let key = plan.key();
    let old = MariaDb.quote(&key.column.name);
    let new = MariaDb.quote(&key.new);
    let [given, kept] = if given == Side::Old { [&old, &new] } else { [&new, &old] };

    // With another time of creation, the kept id may look out of order. Tell the verification.
    let moved = conditions::changes_order(plan, |column| match MariaDb.quote(column) {
        column if column == old => "FALSE".into(),
        column => format!("NOT (r.{column} <=> NEW.{column})"),
    });
    format!(
        "\
IF {condition} THEN BEGIN
DECLARE idgen_kept {sql_type};
DECLARE idgen_moved INT;
SELECT max(r.{kept}), max({moved}) INTO idgen_kept, idgen_moved FROM {root} r WHERE r.{given} = NEW.{given};
IF idgen_kept IS NOT NULL THEN
SET NEW.{kept} = idgen_kept;
SET @idgen_kept = {claim}, @idgen_kept_for = NEW.{old}, @idgen_kept_old = {old_claim};
IF idgen_moved THEN {record};
END IF;
END IF;
END; END IF;
",
        claim = claim(plan, &format!("NEW.{new}")),
        root = MariaDb.table(plan, ROOT),
        record = conditions::record_edited(&MariaDb, plan, "INSERT IGNORE INTO", "NEW")
    )
}

/// Returns trigger code that fails if this statement has taken one of the row's ids, but not the other.
/// The error is the server's own for a snapshot that is too old, which apps retry.
pub(super) fn refuse_stale_claim(plan: &Plan) -> String {
    let key = plan.key();
    let old = MariaDb.quote(&key.column.name);
    let old_claim = claim(plan, &format!("OLD.{old}"));
    let new_claim = claim(plan, &format!("OLD.{}", MariaDb.quote(&key.new)));
    format!(
        "\
IF {HAS_CLAIM} AND IF(@idgen_kept = {new_claim}, NOT (OLD.{old} <=> @idgen_kept_for), @idgen_kept_old = {old_claim}) THEN
SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1020, MESSAGE_TEXT = 'Record has changed since last read in table; try restarting transaction';
END IF;
"
    )
}

/// Returns an SQL expression that identifies an id of this migration within one statement, during
/// which NOW does not change.
fn claim(plan: &Plan, id: &str) -> String {
    format!("HEX(CONCAT({}, NOW(6), HEX({id})))", MariaDb.literal(&plan.name))
}
