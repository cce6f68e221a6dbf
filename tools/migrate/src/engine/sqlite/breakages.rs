//! The statements of an unchanged app that behave differently during a migration on SQLite.

use crate::Phase;
use crate::schema::{Breakage, Plan, ROOT, Reference};

/// Lists the warnings that apply to this plan, in the order of the phases in which they begin.
pub(super) fn all(plan: &Plan) -> Vec<Breakage> {
    let table = &plan.root().name;
    let key = &plan.key().column.name;
    let mut all = Vec::new();
    let mut add = |name, from, what: String| all.push(Breakage { name, from, what });

    let what = "an INSERT into these tables without column names fails: name the columns";
    add("unnamed-columns", Phase::Expanded, what.into());

    let may_come_first =
        |reference: &&Reference| reference.table == ROOT || reference.is_deferred();
    if let Some(reference) = plan.references.iter().find(may_come_first) {
        let what = format!(
            "a row that is written before its parent, as {} allows, lacks the parent's new id: run \
             `idgen migrate adopt` afterwards, and keep the ids that the app wrote",
            reference.name
        );
        add("child-first", Phase::Backfilled, what);
    }

    if let Some(reference) = plan.references.iter().find(|reference| reference.is_deferred()) {
        let what = format!(
            "a deferred foreign key, such as {}, cascades a change of {table}.{key} at once, and with \
             recursive triggers, a reference that moves from a deleted row to a future one becomes \
             NULL, both without an error: renumber no rows, and insert the new parent first",
            reference.name
        );
        add("deferred-key", Phase::Swapped, what);
    }

    if plan.keeps_rowid() {
        let what = format!(
            "foreign keys point to {new}, but {key} stays the declared primary key until the last \
             phase: name {new} as the key in the next version's models",
            new = plan.key().new
        );
        add("late-primary-key", Phase::Swapped, what);
    } else {
        let what = format!(
            "`INSERT INTO {table} … RETURNING {key}` returns NULL if the database generates the id, \
             so after Django's save(), create() and bulk_create() the object has no key: let the app \
             make the id, or choose --keep-key"
        );
        add("returning-key", Phase::Swapped, what);
    }

    for carrier in plan.carriers[1..].iter().filter(|carrier| carrier.column.is_identity()) {
        let what = format!(
            "{}.{} is not the rowid, so last_insert_rowid() gives another number without an error: \
             use the id that the app has written",
            plan.tables[carrier.table].name, carrier.column.name
        );
        add("reference-rowid", Phase::Swapped, what);
    }
    all
}
