//! Handles updates of an old id that other rows refer to. Once the new ids have become the primary
//! key, the old ids have no foreign keys. Triggers therefore emulate those foreign keys: they
//! update the references, or refuse the change.
//!
//! Stored text: the error messages in these triggers are installed in the database, where they
//! outlive an upgrade. Apps match them to handle the errors.

use super::{Dialect, Sqlite, changed};
use crate::engine::conditions;
use crate::engine::on_update::{self, OnUpdate};
use crate::schema::{Carrier, Plan, Reference};

/// Returns the statements that the trigger on the migrated table runs when a row's old id changes.
///
/// Statements that refuse the change come last. They look for rows that still refer to the previous
/// id, and a cascading update may first change those rows.
pub(super) fn statements(plan: &Plan) -> Vec<String> {
    let mut parts = Vec::new();
    for reference in &plan.references {
        let carriers = plan.carriers_in(reference);
        parts.extend(carriers.map(|carrier| statement(plan, reference, carrier)));
    }
    parts.sort_by_key(|action| action.refuses);
    parts.into_iter().map(|action| action.sql).collect()
}

/// A statement that emulates a foreign key's ON UPDATE action.
struct Action {
    sql: String,
    /// Whether it refuses the change. Otherwise it updates the referring rows.
    refuses: bool,
}

/// Returns the action for one column of a foreign key.
fn statement(plan: &Plan, reference: &Reference, carrier: &Carrier) -> Action {
    let key = plan.key();
    let id = Sqlite.quote(&key.column.name);
    let id_new = Sqlite.quote(&key.new);
    let old = Sqlite.quote(&carrier.column.name);
    let new = Sqlite.quote(&carrier.new);
    let table = Sqlite.table(plan, reference.table);

    let not_null =
        conditions::others_not_null(reference, &carrier.column.name, &|name| Sqlite.quote(name));
    let referring = format!(
        "{new} = NEW.{id_new} AND {old} = OLD.{id}{not_null} AND {}",
        changed(&key.column.name)
    );

    let set = match on_update::on_update(reference) {
        OnUpdate::Cascade => format!("{old} = NEW.{id}"),
        // Set both the old and the new columns to NULL. It is not enough to clear the old columns
        // and let the referring table's trigger clear the new ones. If the table refers to itself,
        // that trigger is the one that is already running, and SQLite does not fire it again.
        OnUpdate::SetNull => {
            let both = reference.columns.iter().map(String::as_str);
            let both = both.chain(plan.twins(reference.table, &reference.columns));
            let mut names: Vec<_> = both.map(|name| Sqlite.quote(name)).collect();
            names.sort();
            names.dedup();
            names.iter().map(|name| format!("{name} = NULL")).collect::<Vec<_>>().join(", ")
        }
        // With a deferred foreign key, the app may change the id now, and update the referring rows
        // later in the same transaction. So we must not refuse the change here. Nor can we check
        // the rows later, because SQLite runs no trigger at commit. Instead, we update the
        // referring rows ourselves.
        OnUpdate::Refuse if reference.is_deferred() => format!("{old} = NEW.{id}"),
        OnUpdate::Refuse | OnUpdate::SetDefault => {
            let message = format!(
                "idgen: changing {key} breaks the FOREIGN KEY {name} of {table}: rows refer to it",
                key = key.column.name,
                name = reference.name,
                table = plan.tables[reference.table].name
            );
            let message = Sqlite.literal(&message);
            let found = format!("EXISTS (SELECT 1 FROM {table} WHERE {referring})");
            let sql = format!("SELECT RAISE(ABORT, {message}) WHERE {found}");
            return Action { sql, refuses: true };
        }
    };
    Action { sql: format!("UPDATE {table} SET {set} WHERE {referring}"), refuses: false }
}
