//! The triggers that keep a row's old and new ids consistent, however a client writes the row.

use super::names::{
    changed, create_function, edited_function, function_name, next_function,
    old_ids as old_sequence, positions, settling_function, settling_trigger, trigger_name,
    view_function, view_positions,
};
use super::template::fill;
use super::{Dialect, Postgres, clearing, generated, next, old_ids, rekey, settle, stale_ids};
use crate::Error;
use crate::engine::Side;
use crate::engine::conditions::{self, Lookup, Stage};
use crate::schema::{Carrier, KEY, Plan, ROOT};
use crate::target::Lanes;

/// Returns the statements that create the functions and sequences that the triggers use. What the
/// functions do depends on how far the migration has come, which `stage` says.
pub(super) fn functions(plan: &Plan, lanes: &Lanes, stage: Stage) -> Result<Vec<String>, Error> {
    let mut sql = vec![
        format!("CREATE SEQUENCE IF NOT EXISTS {} AS bigint MINVALUE 0 START 0", positions(plan)),
        next::create_next(plan, lanes, &next_function(plan), &positions(plan))?,
        create_key_function(plan, lanes, stage)?,
        create_edited_function(plan, lanes)?,
    ];
    sql.extend(settle::functions(plan, stage));
    let references = plan.carriers.iter().enumerate().skip(1);
    sql.extend(
        references.map(|(i, carrier)| create_reference_function(plan, lanes, i, carrier, stage)),
    );
    if stage == Stage::Swapped {
        sql.extend(rekey::functions(plan));
        sql.extend(old_ids::create_sequence(plan));
    }
    Ok(sql)
}

/// The statements that drop all functions and sequences.
pub(super) fn drop_functions(plan: &Plan) -> Vec<String> {
    let carriers = || 0..plan.carriers.len();
    let mut functions: Vec<_> = carriers().map(|i| function_name(plan, i)).collect();
    functions.extend(carriers().map(|i| settling_function(plan, i)));
    functions.extend(carriers().map(|i| clearing::function(plan, i)));
    functions.extend([next_function(plan), edited_function(plan)]);
    functions.extend((1..plan.tables.len()).map(|table| stale_ids::function(plan, table)));

    let mut sql: Vec<_> =
        functions.iter().map(|name| format!("DROP FUNCTION IF EXISTS {name}()")).collect();
    sql.extend(rekey::drop_functions(plan));
    // This also drops the default of the view, and the default of the table takes over.
    sql.push(format!("DROP FUNCTION IF EXISTS {}() CASCADE", view_function(plan)));

    let sequences = [positions(plan), view_positions(plan), old_sequence(plan)];
    sql.extend(sequences.map(|name| format!("DROP SEQUENCE IF EXISTS {name}")));
    sql
}

/// The statements that create or replace a table's triggers.
pub(super) fn triggers(plan: &Plan, table: usize, stage: Stage) -> Vec<String> {
    let name = Postgres.table(plan, table);
    let mut sql = drop_triggers(plan, table);
    for (i, carrier) in plan.carriers.iter().enumerate() {
        if carrier.table != table {
            continue;
        }

        if i == KEY {
            sql.push(edited_trigger(plan));
        }
        sql.extend(completing_triggers(plan, i, stage));
        sql.extend(settle::trigger(plan, i, stage));
        sql.extend(clearing::triggers(plan, i, stage));

        // Ordinary triggers fire neither for a subscription, nor for a client that has set
        // `session_replication_role = replica`. Their writes would leave stale ids.
        for trigger in always_enabled_names(plan, i, stage) {
            let trigger = Postgres.quote(&trigger);
            sql.push(format!("ALTER TABLE {name} ENABLE ALWAYS TRIGGER {trigger}"));
        }
    }

    sql.extend(stale_ids::trigger(plan, table, stage));
    if table == ROOT && stage == Stage::Swapped {
        sql.extend(rekey::triggers(plan));
    }
    sql
}

/// Creates the trigger that calls the function of [`create_edited_function`].
fn edited_trigger(plan: &Plan) -> String {
    // An update that moves a row to another partition fires no AFTER UPDATE trigger.
    let (when, moves) = if plan.is_partitioned(ROOT) {
        ("BEFORE", generated::may_move(plan))
    } else {
        ("AFTER", conditions::changes_order(plan, changed))
    };
    format!(
        "CREATE TRIGGER {name} {when} UPDATE ON {table} FOR EACH ROW \
         WHEN (OLD.{new} IS NOT NULL AND ({moves})) EXECUTE FUNCTION {function}()",
        name = Postgres.quote(&trigger_name(plan, KEY, "edited")),
        table = Postgres.table(plan, ROOT),
        new = Postgres.quote(&plan.key().new),
        function = edited_function(plan)
    )
}

/// Creates the INSERT and the UPDATE trigger that fill in the missing id of `plan.carriers[i]`.
fn completing_triggers(plan: &Plan, i: usize, stage: Stage) -> [String; 2] {
    let carrier = &plan.carriers[i];
    let is_key = i == KEY;
    let insert_when = if is_key {
        format!(" WHEN ({})", key_insert_condition(plan, stage))
    } else {
        String::new()
    };
    let update_fires = if is_key {
        key_update_condition(plan, stage)
    } else {
        reference_update_condition(plan, carrier, stage)
    };

    let table = Postgres.table(plan, carrier.table);
    let function = function_name(plan, i);
    let [insert, update] =
        ["insert", "update"].map(|event| Postgres.quote(&trigger_name(plan, i, event)));
    [
        format!(
            "CREATE TRIGGER {insert} BEFORE INSERT ON {table} \
             FOR EACH ROW{insert_when} EXECUTE FUNCTION {function}()"
        ),
        format!(
            "CREATE TRIGGER {update} BEFORE UPDATE ON {table} \
             FOR EACH ROW WHEN ({update_fires}) EXECUTE FUNCTION {function}()"
        ),
    ]
}

/// The triggers of `plan.carriers[i]` that must also fire when ordinary triggers are off.
pub(super) fn always_enabled_names(plan: &Plan, i: usize, stage: Stage) -> Vec<String> {
    let mut names = vec![trigger_name(plan, i, "insert"), trigger_name(plan, i, "update")];
    if i == KEY {
        names.push(trigger_name(plan, i, "edited"));
    }
    if settle::is_needed(plan, i, stage) {
        names.push(settling_trigger(plan, i));
    }
    names
}

/// Returns the WHEN condition of the INSERT trigger for the migrated key.
fn key_insert_condition(plan: &Plan, stage: Stage) -> String {
    let old = Postgres.quote(&plan.key().column.name);
    let new = Postgres.quote(&plan.key().new);
    match stage {
        Stage::Filling | Stage::Enforced => format!("NEW.{new} IS NULL"),
        Stage::Swapped => format!("NEW.{new} IS NULL OR NEW.{old} IS NULL"),
    }
}

/// Returns the WHEN condition of the UPDATE trigger for the migrated key. The server parses it for
/// each statement, so it must be short.
fn key_update_condition(plan: &Plan, stage: Stage) -> String {
    let key = plan.key();
    let new = Postgres.quote(&key.new);
    let moved = generated::may_move(plan);
    let old_changed = changed(&key.column.name);
    let new_changed = changed(&key.new);

    // The backfill visits rows in the order of their key or time of creation. If an update changes
    // those values, a row without a new id could move into the part that the backfill has already
    // passed. So fire on such an update, and give the row its new id at once.
    let may_escape_backfill = format!("OLD.{new} IS NULL AND NEW.{new} IS NULL AND ({moved})");
    match stage {
        // The trigger has to detect a client that changes the old id alone.
        Stage::Swapped => format!("{old_changed} AND NOT {new_changed}"),
        // If a client changes a new id, the trigger restores it.
        Stage::Filling | Stage::Enforced => {
            format!("{may_escape_backfill} OR (OLD.{new} IS NOT NULL AND {new_changed})")
        }
    }
}

/// Returns the WHEN condition of the UPDATE trigger for a referring column.
fn reference_update_condition(plan: &Plan, carrier: &Carrier, stage: Stage) -> String {
    let old_changed = conditions::old_changed(plan, carrier, changed);
    let new_changed = changed(&carrier.new);
    match stage {
        Stage::Filling => {
            let by_client = conditions::is_not_backfill(&Postgres, carrier);
            format!("{old_changed} OR ({new_changed} AND {by_client})")
        }
        Stage::Enforced | Stage::Swapped => format!("{old_changed} OR {new_changed}"),
    }
}

/// The statements that drop a table's triggers.
pub(super) fn drop_triggers(plan: &Plan, table: usize) -> Vec<String> {
    let name = Postgres.table(plan, table);
    let drop =
        |trigger: &String| format!("DROP TRIGGER IF EXISTS {} ON {name}", Postgres.quote(trigger));
    possible_names(plan, table).iter().map(drop).collect()
}

/// The names of the triggers that a table has in any stage.
pub(super) fn possible_names(plan: &Plan, table: usize) -> Vec<String> {
    let mut triggers = Vec::new();
    for (i, _) in plan.carriers.iter().enumerate().filter(|(_, carrier)| carrier.table == table) {
        triggers.extend(["insert", "update", "edited"].map(|event| trigger_name(plan, i, event)));
        triggers.extend(clearing::EVENTS.map(|event| trigger_name(plan, i, event)));
        triggers.push(settling_trigger(plan, i));
    }
    if table == ROOT {
        triggers.extend(rekey::trigger_names(plan));
    } else {
        triggers.push(stale_ids::trigger_name(plan, table));
    }
    triggers
}

/// Returns SQL that creates the trigger function that runs when an update changes a row's key or
/// time of creation.
///
/// The backfill assigns new ids in the order of those values. After such an update, the row's new
/// id can look out of order. So if the row was backfilled, the function lists it in the table
/// `edited`, and the verification does not check its order.
fn create_edited_function(plan: &Plan, lanes: &Lanes) -> Result<String, Error> {
    let backfilled = conditions::is_backfilled(&Postgres, plan, lanes)?;
    let record = conditions::record_edited(&Postgres, plan, "INSERT INTO", "OLD");
    let body = format!("    {record} WHERE {backfilled} ON CONFLICT DO NOTHING;\n");
    Ok(create_function(&edited_function(plan), "", &body))
}

/// Creates the function that fills in the missing ids of a row in the migrated table.
fn create_key_function(plan: &Plan, lanes: &Lanes, stage: Stage) -> Result<String, Error> {
    let key = plan.key();
    let old = Postgres.quote(&key.column.name);
    let new = Postgres.quote(&key.new);
    let next = next_function(plan);
    let assign = next::assign(plan, lanes, &format!("NEW.{new}"))?;

    let body = match stage {
        Stage::Filling | Stage::Enforced => fill(
            include_str!("sql/key_before_swap.sql"),
            &[("new", &new), ("assign_new_id", &assign)],
        ),
        // After the swap, the trigger also fires if an update changes only the old id. Such an
        // update shows that a client still uses old ids. To record that, the trigger generates an
        // id and discards it, which advances the id counter to the current time. The check
        // `old-writers` later reads that time from the counter.
        Stage::Swapped => fill(
            include_str!("sql/key_after_swap.sql"),
            &[
                ("old", &old),
                ("new", &new),
                ("assign_new_id", &assign),
                ("next_function", &next),
                ("announce_change", &rekey::note_changed_old_id(plan)),
                ("next_old_id", &old_ids::expression(plan)),
            ],
        ),
    };
    Ok(create_function(&function_name(plan, KEY), next::DECLARATIONS, &(body + "\n")))
}

/// Returns SQL that creates the trigger function for a referring column. A reference has an old id
/// and a new id. The function takes one of them as given, and uses it to look up the other.
///
/// The function prefers the old id before the swap, and the new id afterwards. If the client wrote
/// only the id that is not preferred, the function uses that id instead, and the SQL variable
/// `wins` is false.
fn create_reference_function(
    plan: &Plan,
    lanes: &Lanes,
    i: usize,
    carrier: &Carrier,
    stage: Stage,
) -> String {
    let new_from_old = derive_id_from(plan, carrier, stage, Side::Old);
    let old_from_new = derive_id_from(plan, carrier, stage, Side::New);

    let body = match stage {
        Stage::Filling | Stage::Enforced => fill(
            include_str!("sql/reference_before_swap.sql"),
            &[
                ("old_is_given", &conditions::old_is_given(&Postgres, carrier)),
                ("and_old_is_real", &settle::and_is_real(plan, carrier, Side::Old)),
                ("old_wins_update", &conditions::old_wins(plan, carrier, changed)),
                ("new_from_old", &new_from_old),
                ("old_from_new", &old_from_new),
            ],
        ),
        // If a client writes only the old id, the trigger generates an id and discards it. This
        // advances the id counter to the current time. From the counter, the check `old-writers`
        // can tell when a client last used old ids.
        Stage::Swapped => fill(
            include_str!("sql/reference_after_swap.sql"),
            &[
                ("old", &Postgres.quote(&carrier.column.name)),
                ("new", &Postgres.quote(&carrier.new)),
                ("and_new_is_real", &settle::and_is_real(plan, carrier, Side::New)),
                ("new_changed", &changed(&carrier.new)),
                ("old_from_new", &old_from_new),
                ("new_from_old", &new_from_old),
                ("and_not_default", &conditions::and_not_default(&Postgres, carrier)),
                ("counter_is_behind", &next::is_behind(plan, lanes)),
                ("next_function", &next_function(plan)),
            ],
        ),
    };
    create_function(&function_name(plan, i), "DECLARE\n    wins boolean;\n", &(body + "\n"))
}

/// Returns SQL that looks up one id of a reference from the other: the new id from the old, or the
/// old id from the new.
fn derive_id_from(plan: &Plan, carrier: &Carrier, stage: Stage, given: Side) -> String {
    let Lookup { given_column, derived_column, root, given_key, derived_key, keeps_value } =
        Lookup::new(&Postgres, plan, carrier, given);

    let if_not_found = handle_failed_lookup(plan, carrier, stage, given);

    // A row that refers to itself is not in the table yet, so take the id from NEW.
    let self_reference_branch = match carrier.table {
        ROOT => format!(
            "ELSIF NEW.{given_column} = NEW.{given_key} THEN NEW.{derived_column} := NEW.{derived_key}; "
        ),
        _ => String::new(),
    };
    // A value that is not an id of the migrated table is copied as it is.
    let copy_branch = match keeps_value {
        Some(keeps_value) => {
            format!("ELSIF {keeps_value} THEN NEW.{derived_column} := NEW.{given_column}; ")
        }
        None => String::new(),
    };

    // After the swap, another transaction may be changing the old id of the referenced row, and we
    // could copy an outdated value. So lock that row, which makes us wait for the other
    // transaction. The foreign key check takes the same lock, but that does not help: it runs only
    // at the end of the statement, and it compares only new ids.
    let lock = if stage == Stage::Swapped { " FOR KEY SHARE" } else { "" };
    let parent = format!("FROM {root} r WHERE r.{given_key} = NEW.{given_column}{lock}");

    // A subscription or a bulk load may write a row before its parent, and no foreign key stops it. If
    // such a write supplies both ids, they stay unless the lookup knows better.
    let is_supplied_by_replica = format!(
        "NEW.{derived_column} IS NOT NULL AND current_setting('session_replication_role') = 'replica' \
         AND OLD.{derived_column} IS DISTINCT FROM NEW.{derived_column}"
    );
    format!(
        "IF NEW.{given_column} IS NULL THEN NEW.{derived_column} := NULL; {copy_branch}{self_reference_branch}ELSIF {is_supplied_by_replica} THEN
        NEW.{derived_column} := coalesce((SELECT r.{derived_key} {parent}), NEW.{derived_column});
    ELSE
        SELECT r.{derived_key} INTO NEW.{derived_column} {parent};{if_not_found}
    END IF;"
    )
}

/// Returns the SQL that follows the lookup of [`derive_id_from`], in case it has found no id.
fn handle_failed_lookup(plan: &Plan, carrier: &Carrier, stage: Stage, given: Side) -> String {
    let cell = |column: &str| format!("NEW.{}", Postgres.quote(column));
    let derived_side = given.other();
    let derived_id = cell(derived_side.column(carrier));

    // The order of the arms matters: nullability decides only after the stage `Filling`.
    match (stage, given) {
        // The backfill may not have reached the referenced row yet, so the new id stays NULL.
        (Stage::Filling, Side::Old) => String::new(),
        // The client has written a new id that no row has, and no foreign key checks new ids yet.
        (Stage::Filling, Side::New) => {
            let and_needs_parent = conditions::and_refers(plan, carrier, &cell);
            let raise = settle::raise_missing_parent(plan, carrier);
            format!("\n        IF {derived_id} IS NULL{and_needs_parent} THEN {raise} END IF;")
        }
        // In later stages, the transaction may still insert the referenced row. An AFTER trigger
        // (see `settle`) then fills in the id, which stays NULL until then.
        _ if carrier.column.nullable => String::new(),
        // A NOT NULL column waits for that trigger with a placeholder.
        _ => {
            let stand_in = settle::stand_in_for(plan, carrier, "NEW", derived_side);
            format!("\n        IF {derived_id} IS NULL THEN {derived_id} := {stand_in}; END IF;")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::example;

    #[test]
    fn a_function_as_default_makes_the_old_ids() {
        let mut plan = example();
        plan.carriers[0].column.default = Some("app.make_old_id()".into());
        let made = functions(&plan, &plan.target.lanes().unwrap(), Stage::Swapped).unwrap();
        assert!(made.iter().any(|sql| sql.contains(":= app.make_old_id();")), "{made:?}");
        assert!(!made.iter().any(|sql| sql.contains("INCREMENT BY -1")), "{made:?}");
    }
}
