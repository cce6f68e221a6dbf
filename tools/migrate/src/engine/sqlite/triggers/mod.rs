//! Builds the triggers that keep a row's old and new ids consistent, no matter how a client writes
//! the row. There is one trigger for each table and event.
//!
//! In SQLite, a trigger cannot change a row before it is written. So our triggers run after the
//! write, and then update the row. They also run when a foreign key action, such as
//! `ON UPDATE CASCADE`, changes a row.
//!
//! SQLite has one writer at a time, so a plain table can serve as the id counter. If a transaction
//! is rolled back, so is the counter, and the same ids may be generated again. That is safe,
//! because their first use was never committed.
//!
//! Stored text: the error messages in these triggers are installed in the database, where they
//! outlive an upgrade. Apps match them to handle the errors.

mod counters;
mod key;
mod references;
mod replace;

pub(super) use counters::{
    create_id_counter, create_old_id_counter, drop_counters, last_old_id, last_tick,
    save_last_old_id,
};

use super::definition::Rule;
use super::table::definition;
use super::{Dialect, Sqlite, changed, rekey};
use crate::Error;
use crate::engine::conditions::Stage;
use crate::engine::expected::Expected;
use crate::schema::{Carrier, Order, Plan, ROOT};
use crate::target::Lanes;

fn name(plan: &Plan, table: usize, event: &str) -> String {
    Sqlite.quote(&trigger_name(plan, table, event))
}

/// The name of a table's trigger.
pub(super) fn trigger_name(plan: &Plan, table: usize, event: &str) -> String {
    format!("idgen_migrate_{}_{table:02}_{event}", plan.name)
}

/// The statements that drop a table's triggers.
pub(super) fn drop_triggers(plan: &Plan, table: usize) -> Vec<String> {
    let drop = |event: &str| format!("DROP TRIGGER IF EXISTS {}", name(plan, table, event));
    events(table).iter().map(|event| drop(event)).collect()
}

/// The last parts of the names of a table's triggers.
pub(super) fn events(table: usize) -> &'static [&'static str] {
    if table == ROOT { &["insert", "update", "replace"] } else { &["insert", "update"] }
}

/// The triggers that all tables need. They have the same names in every stage. The one for REPLACE is
/// optional: see `refit.rs`.
pub(super) fn expected(plan: &Plan) -> Vec<Expected> {
    let each = (0..plan.tables.len()).map(|table| {
        let existing_triggers = format!(
            "SELECT name FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = {} COLLATE NOCASE",
            Sqlite.literal(&plan.tables[table].name)
        );
        let names = ["insert", "update"].map(|event| vec![trigger_name(plan, table, event)]);
        Expected::of_table(plan, table, existing_triggers, names.into())
    });
    each.collect()
}

/// The statements that give each row of the migrated table the ids that it lacks. They must run in
/// one transaction, because they create a temporary trigger that no other client should fire.
pub(super) fn complete_keys(plan: &Plan, stage: Stage) -> Result<Vec<String>, Error> {
    let [old, new] = [&plan.key().column.name, &plan.key().new].map(|name| Sqlite.quote(name));
    let body = key::give_missing_ids(plan, &plan.target.lanes()?, stage, None)?;
    let root = Sqlite.table(plan, ROOT);
    let trigger = name(plan, ROOT, "fill");
    Ok(vec![
        format!(
            "CREATE TRIGGER {trigger} AFTER UPDATE OF {old} ON {root} BEGIN {}; END",
            body.join("; ")
        ),
        // This update changes nothing, but fires the trigger.
        format!("UPDATE {root} SET {old} = {old} WHERE {new} IS NULL OR {old} IS NULL"),
        format!("DROP TRIGGER {trigger}"),
    ])
}

/// The statements in a table's triggers.
#[derive(Default)]
struct Bodies {
    insert: Vec<String>,
    update: Vec<String>,
}

/// The statements that create or replace a table's triggers.
///
/// Each trigger must do its work in this order:
///
/// 1. Restore the row's new id if a client changed it.
/// 2. Fill in the row's own ids.
/// 3. Fill in the ids of the row's references.
/// 4. Update the rows that refer to this row.
/// 5. Refuse references to missing rows.
/// 6. Restore the old id of a replaced row.
pub(super) fn triggers(
    plan: &Plan,
    lanes: &Lanes,
    table: usize,
    stage: Stage,
) -> Result<Vec<String>, Error> {
    let mut bodies = Bodies::default();
    if table == ROOT {
        key::add_statements(plan, lanes, stage, &mut bodies)?;
    }

    // If a referring column is also the table's rowid, fill it in last. The trigger's statements
    // find the row by its rowid, so they would miss the row once the rowid has changed. The column
    // stops being the rowid in the swap.
    let (rowid, others): (Vec<_>, Vec<_>) = references_of(plan, table)
        .partition(|carrier| carrier.column.is_identity() && stage != Stage::Swapped);
    for carrier in &others {
        references::add_lookups(plan, lanes, carrier, stage, &mut bodies);
    }
    if table == ROOT && stage == Stage::Swapped {
        bodies.update.extend(rekey::statements(plan));
    }
    for carrier in others {
        references::add_refusals(plan, carrier, stage, &mut bodies);
    }
    for carrier in rowid {
        references::add_lookups(plan, lanes, carrier, stage, &mut bodies);
        references::add_refusals(plan, carrier, stage, &mut bodies);
    }
    if table == ROOT && stage == Stage::Swapped {
        bodies.insert.push(replace::restore_old_id(plan));
    }

    let mut sql = drop_triggers(plan, table);
    if table == ROOT {
        sql.extend(replace::create(plan, &name(plan, ROOT, "replace"), stage));
    }
    sql.push(create(plan, table, "insert", &Filter::default(), &bodies.insert));
    sql.push(create(plan, table, "update", &update_filter(plan, table, stage)?, &bodies.update));
    Ok(sql)
}

/// Returns a SELECT that fails as NOT NULL would. After the swap, no column of ids has that
/// constraint, because the triggers fill in an id only after the row is written.
fn refuse_null(plan: &Plan, carrier: &Carrier) -> String {
    let table = &plan.tables[carrier.table].name;
    let message = format!("NOT NULL constraint failed: {table}.{}", carrier.column.name);
    format!("SELECT RAISE(ABORT, {})", Sqlite.literal(&message))
}

/// Whether the creation time is a generated column.
fn time_is_computed(plan: &Plan) -> Result<bool, Error> {
    let Order::Time { column, .. } = &plan.order else { return Ok(false) };
    let found = definition(plan, ROOT)?;
    Ok(found
        .clauses()
        .any(|(columns, clause)| clause.rule == Rule::Generated && columns.contains(&column.name)))
}

/// The columns in a table that refer to the migrated table.
fn references_of(plan: &Plan, table: usize) -> impl Iterator<Item = &Carrier> {
    plan.carriers.iter().skip(1).filter(move |carrier| carrier.table == table)
}

/// The clauses that limit when a trigger fires. Each is empty, or begins with a space.
#[derive(Default)]
struct Filter {
    of_columns: String,
    when: String,
}

fn update_filter(plan: &Plan, table: usize, stage: Stage) -> Result<Filter, Error> {
    let mut filter = Filter::default();
    let mut columns = watched_columns(plan, table);

    // Before the swap, the trigger also undoes a change of the new key. The backfill only fills
    // that key in, and must not fire the trigger, so a WHEN clause excludes its updates.
    if table == ROOT && stage != Stage::Swapped {
        let others: Vec<_> = columns.iter().map(|name| changed(name)).collect();
        filter.when =
            format!(" WHEN {} OR ({})", others.join(" OR "), key::client_changes_new_id(plan));
        columns.push(plan.key().new.clone());
    }

    // The trigger must fire when the row's creation time changes. If that time is a generated
    // column, `UPDATE OF` never matches it, even if its value changes.
    let needs_every_update = table == ROOT && time_is_computed(plan)?;
    if !needs_every_update {
        filter.of_columns = format!(" OF {}", Sqlite.quote_all(&columns));
    }
    Ok(filter)
}

/// The columns whose updates fire a table's trigger in every stage.
fn watched_columns(plan: &Plan, table: usize) -> Vec<String> {
    let mut columns = Vec::new();
    if table == ROOT {
        if let Order::Time { column, .. } = &plan.order {
            columns.push(column.name.clone());
        }
        columns.push(plan.key().column.name.clone());

        // A client can also change a rowid key as `rowid`, `_rowid_` or `oid`. UPDATE OF matches
        // only the name that the statement uses, so list them all.
        if plan.keeps_rowid() {
            columns.extend(["rowid", "_rowid_", "oid"].map(String::from));
        }
    }

    for carrier in references_of(plan, table) {
        columns.extend([carrier.column.name.clone(), carrier.new.clone()]);
        // A polymorphic reference also changes its target with its type column.
        if let Some((type_column, _)) = plan.declared(carrier).and_then(|declared| declared.when) {
            columns.push(type_column.name);
        }
    }
    columns
}

fn create(
    plan: &Plan,
    table: usize,
    event: &str,
    Filter { of_columns, when }: &Filter,
    body: &[String],
) -> String {
    format!(
        "CREATE TRIGGER {name} AFTER {event}{of_columns} ON {table} FOR EACH ROW{when} BEGIN\n    {body};\nEND",
        name = name(plan, table, event),
        event = event.to_uppercase(),
        table = Sqlite.table(plan, table),
        body = body.join(";\n    ")
    )
}
