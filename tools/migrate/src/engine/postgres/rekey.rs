//! Handles updates of an old id that other rows refer to.
//!
//! From the phase `swapped` on, the foreign keys are on the new ids, so triggers have to protect
//! the old ids. If an old id changes, the triggers do what the old foreign key would have done:
//! they update the referring rows, or refuse the change.

use super::names::{changed, create_function, own, trigger};
use super::{Dialect, Postgres};
use crate::engine::conditions::others_not_null;
use crate::engine::on_update::{OnUpdate, on_update};
use crate::schema::{Plan, Reference};

/// The name suffixes of the two triggers. The first trigger fires at once. The second fires at
/// commit, for deferrable foreign keys.
const EVENTS: [&str; 2] = ["rekey", "rekey_late"];

fn function(plan: &Plan, event: &str) -> String {
    own(plan, &format!("_{event}"))
}

/// The setting that holds the new id of the row whose old id the transaction has changed last.
const CHANGED: &str = "idgen_migrate.rekeyed";

/// The names of the triggers that handle a changed old id.
pub(super) fn trigger_names(plan: &Plan) -> Vec<String> {
    let moved = EVENTS.iter().filter(|_| plan.is_partitioned(0)).map(|it| format!("{it}_moved"));
    EVENTS
        .map(String::from)
        .into_iter()
        .chain(moved)
        .map(|event| trigger(plan, 0, &event))
        .collect()
}

/// Those of `trigger_names` that this plan needs.
pub(super) fn created_names(plan: &Plan) -> Vec<String> {
    let names = trigger_names(plan);
    names.chunks(EVENTS.len()).flat_map(|names| names[..needed_events(plan)].to_vec()).collect()
}

/// How many of the `EVENTS` need a trigger.
fn needed_events(plan: &Plan) -> usize {
    if plan.references.iter().any(is_late) { 2 } else { 1 }
}

/// Returns SQL with which the key's BEFORE trigger notes that an update changes the old id.
///
/// If the update also moves the row to another partition, the server fires AFTER INSERT triggers
/// instead of AFTER UPDATE triggers. The note tells such a row from a new one.
pub(super) fn announce(plan: &Plan) -> String {
    let new = Postgres.quote(&plan.key().new);
    let note = format!("\n        PERFORM set_config('{CHANGED}', NEW.{new}::text, true);");
    if plan.is_partitioned(0) { note } else { String::new() }
}

/// The statements that create the functions.
pub(super) fn functions(plan: &Plan) -> Vec<String> {
    // A foreign key either refuses a changed id or updates the referring rows. Only a refusal can
    // wait for the trigger that fires at commit. Updates happen at once, even if the foreign key is
    // deferred.
    let (late, now): (Vec<_>, Vec<_>) = plan.references.iter().partition(|found| is_late(found));
    let create = |event, references: &[&Reference]| {
        let mut parts: Vec<_> =
            references.iter().flat_map(|reference| parts(plan, reference)).collect();
        // Decide on refusals last, because a cascade can change the rows that they examine.
        parts.sort_by_key(|(action, _)| *action == OnUpdate::Refuse);
        let body: String = parts.into_iter().map(|(_, sql)| sql).collect();
        create_function(&function(plan, event), "", &body)
    };
    vec![create(EVENTS[0], &now), create(EVENTS[1], &late)]
}

/// The statements that drop the functions.
pub(super) fn drop_functions(plan: &Plan) -> impl Iterator<Item = String> {
    EVENTS.into_iter().map(|event| format!("DROP FUNCTION IF EXISTS {}()", function(plan, event)))
}

/// The statements that create the triggers of the migrated table.
pub(super) fn triggers(plan: &Plan) -> Vec<String> {
    let root = Postgres.table(plan, 0);
    let new = Postgres.quote(&plan.key().new);
    let writes = [
        ("UPDATE", changed(&plan.key().column.name)),
        ("INSERT", format!("NEW.{new}::text = current_setting('{CHANGED}', true)")),
    ];
    let kinds = [("", ""), ("CONSTRAINT ", " DEFERRABLE INITIALLY DEFERRED")];
    let count = needed_events(plan);
    let mut sql = Vec::new();
    for (names, (write, condition)) in trigger_names(plan).chunks(EVENTS.len()).zip(writes) {
        for ((name, (kind, when)), event) in names.iter().zip(kinds).zip(EVENTS).take(count) {
            sql.push(format!(
                "CREATE {kind}TRIGGER {} AFTER {write} ON {root}{when} FOR EACH ROW WHEN ({condition}) \
                 EXECUTE FUNCTION {}()",
                Postgres.quote(name),
                function(plan, event)
            ));
        }
    }
    sql
}

/// Whether this foreign key can postpone its check of a changed key until commit. This is true for
/// a deferrable foreign key with ON UPDATE NO ACTION.
fn is_late(reference: &Reference) -> bool {
    reference.is_deferrable()
        && on_update(reference) == OnUpdate::Refuse
        && !reference.clauses.contains("RESTRICT")
}

/// Builds the SQL that emulates a foreign key's ON UPDATE action. There is one entry for each
/// column of the foreign key that holds an id. Each entry has the action and its SQL.
fn parts(plan: &Plan, reference: &Reference) -> Vec<(OnUpdate, String)> {
    let carriers = plan.carriers_in(reference);
    carriers.map(|carrier| part(plan, reference, &carrier.column.name, &carrier.new)).collect()
}

fn part(plan: &Plan, reference: &Reference, old: &str, new: &str) -> (OnUpdate, String) {
    let action = on_update(reference);
    let key = plan.key();
    let (id, id_new) = (Postgres.quote(&key.column.name), Postgres.quote(&key.new));
    let (table, root) = (Postgres.table(plan, reference.table), Postgres.table(plan, 0));
    let not_null =
        others_not_null(reference, old, &|column| format!("t.{}", Postgres.quote(column)));
    let (old, new) = (Postgres.quote(old), Postgres.quote(new));
    let set_all = |value: &str| {
        let columns = reference.columns.iter();
        let set = columns.map(|column| format!("{} = {value}", Postgres.quote(column)));
        set.collect::<Vec<_>>().join(", ")
    };
    let set = match action {
        OnUpdate::Cascade => format!("{old} = NEW.{id}"),
        OnUpdate::SetNull => set_all("NULL"),
        OnUpdate::SetDefault => set_all("DEFAULT"),
        OnUpdate::Refuse => {
            let message = Postgres.literal(&format!(
                "idgen: changing {} breaks the foreign key {} of {}: rows refer to it",
                key.column.name, reference.name, plan.tables[reference.table].name
            ));
            let refuse = format!(
                "    IF EXISTS (SELECT FROM {table} AS t JOIN {root} AS r ON r.{id_new} = t.{new}
        WHERE t.{new} = NEW.{id_new} AND t.{old} IS DISTINCT FROM r.{id}{not_null}) THEN
        RAISE EXCEPTION USING ERRCODE = '23503', MESSAGE = {message};
    END IF;
"
            );
            return (action, refuse);
        }
    };
    let follow = format!(
        "    UPDATE {table} AS t SET {set}
        WHERE t.{new} = NEW.{id_new} AND t.{old} IS DISTINCT FROM NEW.{id}{not_null};
"
    );
    (action, follow)
}
