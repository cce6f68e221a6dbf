//! Handles updates of an old id that other rows refer to.
//!
//! From the phase `swapped` on, the foreign keys are on the new ids, so triggers have to protect
//! the old ids. If an old id changes, the triggers do what the old foreign key would have done:
//! they update the referring rows, or refuse the change.
//!
//! Stored text: the error messages in these triggers are installed in the database, where they
//! outlive an upgrade. Apps match them to handle the errors.

use super::names::{changed, create_function, object_name, trigger_name};
use super::{Dialect, Postgres};
use crate::engine::conditions::others_not_null;
use crate::engine::on_update::{OnUpdate, on_update};
use crate::schema::{KEY, Plan, ROOT, Reference};

/// When a trigger fires.
#[derive(Clone, Copy, PartialEq)]
enum Timing {
    Immediate,
    /// At commit, for deferrable foreign keys.
    Deferred,
}

impl Timing {
    const ALL: [Self; 2] = [Self::Immediate, Self::Deferred];

    /// The suffix of the names of the trigger and its function.
    fn suffix(self) -> &'static str {
        match self {
            Self::Immediate => "rekey",
            Self::Deferred => "rekey_late",
        }
    }
}

/// One of the triggers that handle a changed old id.
struct Trigger {
    name: String,
    timing: Timing,
    /// Whether it handles the rows that also move to another partition: see [`note_changed_old_id`].
    for_moved_rows: bool,
}

fn function(plan: &Plan, timing: Timing) -> String {
    object_name(plan, &format!("_{}", timing.suffix()))
}

/// The setting that holds the new id of the row whose old id the transaction has changed last.
const CHANGED: &str = "idgen_migrate.rekeyed";

/// The triggers that the migrated table can have, whatever its foreign keys are.
fn possible_triggers(plan: &Plan) -> Vec<Trigger> {
    let mut all = Vec::new();
    for timing in Timing::ALL {
        let name = trigger_name(plan, KEY, timing.suffix());
        all.push(Trigger { name, timing, for_moved_rows: false });
    }

    if plan.is_partitioned(ROOT) {
        for timing in Timing::ALL {
            let name = trigger_name(plan, KEY, &format!("{}_moved", timing.suffix()));
            all.push(Trigger { name, timing, for_moved_rows: true });
        }
    }
    all
}

/// Those of `possible_triggers` that this plan needs.
fn needed_triggers(plan: &Plan) -> Vec<Trigger> {
    let mut triggers = possible_triggers(plan);
    if !plan.references.iter().any(checks_at_commit) {
        triggers.retain(|trigger| trigger.timing == Timing::Immediate);
    }
    triggers
}

/// The names of all triggers that may handle a changed old id.
pub(super) fn trigger_names(plan: &Plan) -> Vec<String> {
    possible_triggers(plan).into_iter().map(|trigger| trigger.name).collect()
}

/// Those of `trigger_names` that this plan needs.
pub(super) fn created_names(plan: &Plan) -> Vec<String> {
    needed_triggers(plan).into_iter().map(|trigger| trigger.name).collect()
}

/// Returns SQL with which the key's BEFORE trigger notes that an update changes the old id.
///
/// If the update also moves the row to another partition, the server fires AFTER INSERT triggers
/// instead of AFTER UPDATE triggers. The note, which is the setting `CHANGED`, lets the AFTER
/// INSERT trigger distinguish such a row from a new one.
pub(super) fn note_changed_old_id(plan: &Plan) -> String {
    let new = Postgres.quote(&plan.key().new);
    let note = format!("\n        PERFORM set_config('{CHANGED}', NEW.{new}::text, true);");
    if plan.is_partitioned(ROOT) { note } else { String::new() }
}

/// The statements that create the functions.
pub(super) fn functions(plan: &Plan) -> Vec<String> {
    // A foreign key either refuses a changed id or updates the referring rows. Only a refusal can
    // wait for the trigger that fires at commit. Updates happen at once, even if the foreign key is
    // deferred.
    let (deferred, immediate): (Vec<_>, Vec<_>) =
        plan.references.iter().partition(|reference| checks_at_commit(reference));

    let create = |timing, references: &[&Reference]| {
        let mut parts: Vec<_> =
            references.iter().flat_map(|reference| emulated_actions(plan, reference)).collect();
        // Decide on refusals last, because a cascade can change the rows that they examine.
        parts.sort_by_key(|(action, _)| *action == OnUpdate::Refuse);
        let body: String = parts.into_iter().map(|(_, sql)| sql).collect();
        create_function(&function(plan, timing), "", &body)
    };
    vec![create(Timing::Immediate, &immediate), create(Timing::Deferred, &deferred)]
}

/// The statements that drop the functions.
pub(super) fn drop_functions(plan: &Plan) -> impl Iterator<Item = String> {
    let names = Timing::ALL.into_iter().map(|timing| function(plan, timing));
    names.map(|name| format!("DROP FUNCTION IF EXISTS {name}()"))
}

/// The statements that create the triggers of the migrated table.
pub(super) fn triggers(plan: &Plan) -> Vec<String> {
    let root = Postgres.table(plan, ROOT);
    let new = Postgres.quote(&plan.key().new);

    let mut sql = Vec::new();
    for Trigger { name, timing, for_moved_rows } in needed_triggers(plan) {
        let (write, condition) = if for_moved_rows {
            ("INSERT", format!("NEW.{new}::text = current_setting('{CHANGED}', true)"))
        } else {
            ("UPDATE", changed(&plan.key().column.name))
        };
        let (kind, when) = match timing {
            Timing::Immediate => ("", ""),
            Timing::Deferred => ("CONSTRAINT ", " DEFERRABLE INITIALLY DEFERRED"),
        };
        sql.push(format!(
            "CREATE {kind}TRIGGER {name} AFTER {write} ON {root}{when} FOR EACH ROW WHEN ({condition}) \
             EXECUTE FUNCTION {function}()",
            name = Postgres.quote(&name),
            function = function(plan, timing)
        ));
    }
    sql
}

/// Whether this foreign key can postpone its check of a changed key until commit. This is true for
/// a deferrable foreign key with ON UPDATE NO ACTION.
fn checks_at_commit(reference: &Reference) -> bool {
    reference.is_deferrable()
        && on_update(reference) == OnUpdate::Refuse
        && !reference.clauses.contains("RESTRICT")
}

/// Builds the SQL that emulates a foreign key's ON UPDATE action. There is one entry for each
/// column of the foreign key that holds an id. Each entry has the action and its SQL.
fn emulated_actions(plan: &Plan, reference: &Reference) -> Vec<(OnUpdate, String)> {
    let carriers = plan.carriers_in(reference);
    carriers
        .map(|carrier| emulated_action(plan, reference, &carrier.column.name, &carrier.new))
        .collect()
}

/// The entry of `emulated_actions` for the referring column `old`, whose new column is `new`.
fn emulated_action(plan: &Plan, reference: &Reference, old: &str, new: &str) -> (OnUpdate, String) {
    let action = on_update(reference);
    let key = plan.key();
    let id = Postgres.quote(&key.column.name);
    let id_new = Postgres.quote(&key.new);
    let table = Postgres.table(plan, reference.table);
    let root = Postgres.table(plan, ROOT);
    let not_null =
        others_not_null(reference, old, &|column| format!("t.{}", Postgres.quote(column)));
    let old = Postgres.quote(old);
    let new = Postgres.quote(new);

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
                "idgen: changing {key} breaks the foreign key {name} of {table}: rows refer to it",
                key = key.column.name,
                name = reference.name,
                table = plan.tables[reference.table].name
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
