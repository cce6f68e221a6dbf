//! Keeps a delete from going by the wrong id of a reference whose old and new ids disagree.
//!
//! Suppose that a client disables the triggers, and moves an order from user 2 to user 3. The order keeps
//! the new id of user 2, so deleting that user would cascade to it. We cannot know which id the client
//! has written, so a trigger on the referenced table refuses that delete.
//!
//! After the swap, only the new ids have a foreign key. Deleting user 3 would then leave the order
//! behind, so the trigger refuses that too.
//!
//! Stored text: the error message is installed in the database, where it outlives an upgrade.

use super::names::{FIRST, create_function, object_name, settling_function, settling_trigger};
use super::{Dialect, Postgres};
use crate::engine::Side;
use crate::engine::conditions::Stage;
use crate::schema::{KEY, Plan, ROOT, Reference, suffixed};

/// The migrated table's trigger and function use names that the key does not need. Every release drops
/// those, whichever one has created them.
pub(super) fn trigger_name(plan: &Plan, table: usize) -> String {
    match table {
        ROOT => settling_trigger(plan, KEY),
        _ => suffixed(&format!("{FIRST}{}", plan.name), &format!("_{table:02}_delete")),
    }
}

pub(super) fn function(plan: &Plan, table: usize) -> String {
    match table {
        ROOT => settling_function(plan, KEY),
        _ => object_name(plan, &format!("_{table:02}_delete")),
    }
}

/// Returns the statements that create a table's trigger, if a delete from that table needs a check.
///
/// It is an AFTER trigger, which needs no lock on the row. Its name sorts before those of the server's
/// triggers that run the actions.
pub(super) fn trigger(plan: &Plan, table: usize, stage: Stage) -> Vec<String> {
    let mut body = String::new();
    for reference in plan.references.iter().filter(|key| key.to == table) {
        if acts_on_delete(reference) {
            body += &refusal(plan, reference, Side::New);
        }
        if stage == Stage::Swapped {
            body += &refusal(plan, reference, Side::Old);
        }
    }
    if stage == Stage::Filling || body.is_empty() {
        return Vec::new();
    }

    let function = function(plan, table);
    vec![
        create_function(&function, "", &body),
        format!(
            "CREATE TRIGGER {name} AFTER DELETE ON {table} FOR EACH ROW EXECUTE FUNCTION {function}()",
            name = Postgres.quote(&trigger_name(plan, table)),
            table = Postgres.table(plan, table)
        ),
    ]
}

fn acts_on_delete(reference: &Reference) -> bool {
    reference.clauses.contains("ON DELETE CASCADE") || reference.clauses.contains("ON DELETE SET")
}

/// Returns a block that fails if a row refers to the deleted one only by the ids of this `side`. The
/// app may have dropped the referring table or a column, which must not stop its deletes.
fn refusal(plan: &Plan, reference: &Reference, side: Side) -> String {
    let mut same_ids = Vec::new();
    let mut other_ids = Vec::new();
    for (from, to) in reference.columns.iter().zip(&reference.to_columns) {
        let old = [from, to].map(|name| Postgres.quote(name));
        let twins = [plan.twin(reference.table, from), plan.twin(reference.to, to)];
        let new = twins.map(|name| Postgres.quote(name));
        let [same, other] = if side == Side::New { [new, old] } else { [old, new] };

        same_ids.push(format!("c.{} = OLD.{}", same[0], same[1]));
        if plan.migrates_column(reference.table, from) {
            other_ids.push(format!("c.{} IS DISTINCT FROM OLD.{}", other[0], other[1]));
        }
    }

    let harm = if side == Side::New { "change" } else { "overlook" };
    let message = format!(
        "idgen: this delete would {harm} a row of {} whose old and new ids disagree",
        plan.tables[reference.table].name
    );
    format!(
        "    BEGIN
        IF EXISTS (SELECT FROM {table} c WHERE {same_ids} AND ({other_ids})) THEN
            RAISE EXCEPTION USING ERRCODE = '23503', MESSAGE = {message},
                HINT = 'It was written while triggers were disabled. Repair it with idgen migrate adopt.';
        END IF;
    EXCEPTION WHEN undefined_table OR undefined_column THEN NULL;
    END;
",
        table = Postgres.table(plan, reference.table),
        same_ids = same_ids.join(" AND "),
        other_ids = other_ids.join(" OR "),
        message = Postgres.literal(&message)
    )
}
