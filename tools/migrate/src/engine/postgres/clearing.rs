//! Lets a client of the view schema set a reference to NULL before the swap. That client sees only
//! the new id column, under the old column's name.
//!
//! If an UPDATE sets only the new id to NULL, the migration's main triggers assume that the client
//! read the row before the backfill and is now saving it. So they restore the new id. But a client
//! of the views has no other way to clear the reference. So while views exist, a NULL counts as
//! stale only if the statement also sets the old column.
//!
//! The main triggers also silently undo a change of a row's own new id. A client of the views gets
//! an error instead.

use super::names::{changed, create_function, object_name, trigger_name};
use super::{Dialect, Postgres};
use crate::engine::conditions::Stage;
use crate::schema::{KEY, Plan, ROOT};

/// The name suffixes of the two triggers. They fire in this order, and before the trigger `update`.
pub(super) const EVENTS: [&str; 2] = ["both", "cleared"];

pub(super) fn function(plan: &Plan, carrier: usize) -> String {
    object_name(plan, &format!("_{carrier:02}_clear"))
}

/// Returns the statements that create the triggers of `plan.carriers[i]`, if it needs them.
pub(super) fn triggers(plan: &Plan, i: usize, stage: Stage) -> Vec<String> {
    let Some(schema) = plan.details.view_schema.as_deref() else { return Vec::new() };
    if stage != Stage::Enforced {
        return Vec::new();
    }
    if i == KEY {
        return refuse_other_key(plan, schema);
    }

    let carrier = &plan.carriers[i];
    let function = function(plan, i);
    let [old, new] = [&carrier.column.name, &carrier.new].map(|name| Postgres.quote(name));

    // The trigger `both` fires if the UPDATE also sets the old column, and restores the new id.
    // Otherwise the new id is still NULL when `cleared` fires, which clears the old id too.
    let body = format!(
        "    IF TG_ARGV[0] = 'both' THEN NEW.{new} := OLD.{new}; ELSE NEW.{old} := NULL; END IF;\n"
    );
    let create = |event: &str, columns: &str| {
        format!(
            "CREATE TRIGGER {name} BEFORE UPDATE{columns} ON {table} FOR EACH ROW \
             WHEN (NEW.{new} IS NULL AND OLD.{new} IS NOT NULL AND NEW.{old} = OLD.{old}) \
             EXECUTE FUNCTION {function}('{event}')",
            name = Postgres.quote(&trigger_name(plan, i, event)),
            table = Postgres.table(plan, carrier.table)
        )
    };

    let [both, cleared] = EVENTS;
    vec![
        create_function(&function, "", &body),
        create(both, &format!(" OF {old}")),
        create(cleared, ""),
    ]
}

/// Returns the statements that create a trigger which refuses a change of the new key. It applies
/// only to clients that have the view schema in their search path.
fn refuse_other_key(plan: &Plan, schema: &str) -> Vec<String> {
    let function = function(plan, KEY);
    let key = plan.key();
    let message = format!(
        "{} of {} cannot change before the phase swapped",
        key.column.name,
        plan.root().name
    );
    let body = format!(
        "    RAISE feature_not_supported USING MESSAGE = {};\n",
        Postgres.literal(&message)
    );

    let trigger = format!(
        "CREATE TRIGGER {name} BEFORE UPDATE OF {new} ON {table} FOR EACH ROW \
         WHEN ({new_changed} AND {schema} = ANY (current_schemas(false))) EXECUTE FUNCTION {function}()",
        name = Postgres.quote(&trigger_name(plan, KEY, EVENTS[0])),
        new = Postgres.quote(&key.new),
        table = Postgres.table(plan, ROOT),
        new_changed = changed(&key.new),
        schema = Postgres.literal(schema)
    );
    vec![create_function(&function, "", &body), trigger]
}
