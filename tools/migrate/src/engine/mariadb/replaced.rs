//! Keeps a row's new id if REPLACE names only its old id.
//!
//! The insert trigger looks up the row that has the old id. That read must take no lock, which only
//! SELECT INTO avoids: with a shared lock on the row or on its gap, two concurrent upserts would deadlock.
//!
//! So the read sees the transaction's snapshot, and another transaction may have given that row another
//! old id since. REPLACE would then delete it, and an upsert would change it. The insert trigger
//! therefore leaves its claim in session variables, which the triggers for updates and deletes check.

use super::{Dialect, MariaDb};
use crate::engine::conditions;
use crate::schema::{Plan, ROOT};

/// Returns trigger code that gives an inserted row the new id of the row that has its old id, so that
/// REPLACE keeps that id. Any other INSERT conflicts with that row anyway.
pub(super) fn keep_id(plan: &Plan) -> String {
    let key = plan.key();
    let old = MariaDb.quote(&key.column.name);
    let new = MariaDb.quote(&key.new);
    let sql_type = MariaDb.new_column(&plan.target, "").sql_type;

    // AUTO_INCREMENT has not filled in an omitted id yet, so it is 0.
    let is_given = if key.column.is_identity() { "<> 0" } else { "IS NOT NULL" };

    // With another time of creation, the kept id may look out of order. Tell the verification.
    let moved = conditions::changes_order(plan, |column| {
        format!("NOT (r.{column} <=> NEW.{column})", column = MariaDb.quote(column))
    });
    format!(
        "\
IF NEW.{old} {is_given} THEN BEGIN
DECLARE idgen_kept {sql_type};
DECLARE idgen_moved INT;
SELECT max(r.{new}), max({moved}) INTO idgen_kept, idgen_moved FROM {root} r WHERE r.{old} = NEW.{old};
IF idgen_kept IS NOT NULL THEN
SET NEW.{new} = idgen_kept, @idgen_kept = {claim}, @idgen_kept_for = NEW.{old};
IF idgen_moved THEN {record};
END IF;
END IF;
END; END IF;
",
        claim = claim(plan, "idgen_kept"),
        root = MariaDb.table(plan, ROOT),
        record = conditions::record_edited(&MariaDb, plan, "INSERT IGNORE INTO", "NEW")
    )
}

/// Returns trigger code that fails if this statement has taken the row's new id for another old id. The
/// error is the server's own for a snapshot that is too old, which apps retry.
pub(super) fn refuse_stale_claim(plan: &Plan) -> String {
    let key = plan.key();
    let old = MariaDb.quote(&key.column.name);
    let claim = claim(plan, &format!("OLD.{}", MariaDb.quote(&key.new)));
    format!(
        "\
IF @idgen_kept IS NOT NULL AND @idgen_kept = {claim} AND NOT (OLD.{old} <=> @idgen_kept_for) THEN
SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1020, MESSAGE_TEXT = 'Record has changed since last read in table; try restarting transaction';
END IF;
"
    )
}

/// Returns an SQL expression that identifies a new id of this migration within one statement, during
/// which NOW does not change.
fn claim(plan: &Plan, new_id: &str) -> String {
    format!("HEX(CONCAT({}, NOW(6), HEX({new_id})))", MariaDb.literal(&plan.name))
}
