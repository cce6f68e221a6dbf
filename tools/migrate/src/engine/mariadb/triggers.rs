//! Builds the triggers that keep a row's old and new ids consistent, however a client writes the
//! row. In each table, one trigger does this for inserts, and one for updates. The migrated table also has
//! one for deletes: see `replaced`.
//!
//! A foreign key cascade changes rows without firing their triggers. The ids still stay consistent,
//! because the foreign key on the new id has the same `ON DELETE` and `ON UPDATE` actions as the
//! foreign key on the old id.
//!
//! Stored text: the error messages in these triggers are installed in the database, where they
//! outlive an upgrade. Apps match them to handle the errors.

use super::alter::{exclusive_step, title_with_table};
use super::defaults::value_if_omitted;
use super::lookup::triggers_of;
use super::{Dialect, MariaDb, blanks, flavor, keep_timestamps, old_ids, positions, replaced};
use crate::Error;
use crate::engine::conditions::{self, Lookup, Stage};
use crate::engine::expected::Expected;
use crate::engine::method::COMPLETING_KEYS;
use crate::engine::{Side, Step};
use crate::schema::{Carrier, Plan, ROOT, suffixed};
use crate::target::Lanes;

/// The names of all our triggers begin with this.
pub(super) const PREFIX: &str = "idgen_";

/// Begins the body of a trigger that outlives the old columns. Once they are gone, the trigger ends
/// quietly at its first use of one (error 1054).
pub(super) const OUTLIVES_COLUMNS: &str = "DECLARE EXIT HANDLER FOR 1054 BEGIN END;\n";

/// Returns the name of a table's trigger. The name is unique across migrations.
///
/// It contains the table's number instead of the table's name, because names could be ambiguous:
/// migration `a_b` with table `c` would collide with migration `a` with table `b_c`.
pub(super) fn name(plan: &Plan, table: usize, event: &str) -> String {
    let migration = format!("{PREFIX}{}", plan.name);
    suffixed(&migration, &format!("_{table:02}_{event}"))
}

/// The statements that create the triggers' counters.
pub(super) fn create_counters(plan: &Plan, lanes: &Lanes) -> Vec<String> {
    positions::create(plan, lanes).into_iter().chain([old_ids::create_sequence(plan)]).collect()
}

/// The statements that drop the triggers' counters.
pub(super) fn drop_counters(plan: &Plan) -> Vec<String> {
    vec![positions::drop(plan), old_ids::drop_sequence(plan)]
}

/// The step that drops a table's triggers.
pub(super) fn drop_triggers(plan: &Plan, table: usize) -> Step {
    let mut events = vec!["insert", "update"];
    if plan.mariadb.tables[table].first_trigger.is_some() {
        events.push("blanks");
    }
    if table == ROOT {
        events.push("delete");
    }

    let mut names = Vec::new();
    for event in events {
        if !flavor(plan).replaces_triggers {
            names.push(stand_in_name(plan, table, event));
        }
        names.push(name(plan, table, event));
    }

    // If the step of `complete_keys` was interrupted, its temporary trigger still exists.
    if table == ROOT && plan.progress.has_unplanned_rows {
        names.push(name(plan, ROOT, "fill"));
    }

    let title = title_with_table("drop the triggers of", plan, table);
    exclusive_step(table, title, names.iter().map(|name| drop(name)).collect())
}

/// The triggers of a table. They have the same names in every stage.
pub(super) fn expected(plan: &Plan, table: usize) -> Expected {
    let names = ["insert", "update"]
        .map(|event| vec![name(plan, table, event), stand_in_name(plan, table, event)]);
    Expected::of_table(plan, table, triggers_of(&plan.tables[table].name), names.into())
}

/// Returns the step that gives a new id to each row of the migrated table that has none, or a blank.
///
/// The code that generates an id can run only in a trigger, so the step creates a temporary one. It
/// turns foreign key checks off: a referring row may hold the blank too, and its foreign key would
/// then refuse the change.
pub(super) fn complete_keys(plan: &Plan) -> Result<Step, Error> {
    let root = MariaDb.table(plan, ROOT);
    let trigger = name(plan, ROOT, "fill");
    let [old, new] = [&plan.key().column.name, &plan.key().new].map(|name| MariaDb.quote(name));
    let lacks_id =
        |row: &str| format!("{row}.{new} IS NULL OR {row}.{new} = {}", blanks::for_new_id(plan));

    // Create a temporary trigger, and fire it with an update that changes nothing.
    let create = format!(
        "CREATE TRIGGER {trigger} BEFORE UPDATE ON {root} FOR EACH ROW BEGIN\n{OUTLIVES_COLUMNS}IF {lacks_id} THEN\n{give_id}END IF;\nEND",
        trigger = MariaDb.quote(&trigger),
        lacks_id = lacks_id("NEW"),
        give_id = positions::give_id(plan, &plan.target.lanes()?, &new)?
    );
    let keep_timestamps = keep_timestamps("c", &plan.root().touched);
    let update =
        format!("UPDATE {root} c SET c.{old} = c.{old}{keep_timestamps} WHERE {}", lacks_id("c"));
    let step =
        exclusive_step(ROOT, COMPLETING_KEYS, vec![drop(&trigger), create, update, drop(&trigger)]);

    // The step must also run if an interrupted attempt has left the trigger behind.
    let is_needed = format!(
        "SELECT 1 FROM {root} c WHERE {lacks_id} UNION ALL SELECT 1 FROM ({triggers}) t WHERE name = {trigger}",
        lacks_id = lacks_id("c"),
        triggers = triggers_of(&plan.root().name),
        trigger = MariaDb.literal(&trigger)
    );
    Ok(step
        .with_session_setup("SET foreign_key_checks = 0", "SET foreign_key_checks = 1")
        .only_if(&is_needed))
}

pub(super) fn drop(name: &str) -> String {
    format!("DROP TRIGGER IF EXISTS {}", MariaDb.quote(name))
}

/// The name of the trigger that works while another one is replaced: see [`replace`].
fn stand_in_name(plan: &Plan, table: usize, event: &str) -> String {
    name(plan, table, &format!("{event}_next"))
}

/// The statements that create or replace one trigger. `definition` is the SQL after its name.
///
/// MySQL cannot replace a trigger. A stand-in with the new definition therefore works while the
/// trigger is dropped and created again. If both fire, the second finds the ids consistent.
fn replace(plan: &Plan, table: usize, event: &str, definition: &str) -> Vec<String> {
    let name = name(plan, table, event);
    let stand_in = stand_in_name(plan, table, event);
    let create =
        |how: &str, name: &str| format!("CREATE {how} {} {definition}", MariaDb.quote(name));
    if flavor(plan).replaces_triggers {
        return vec![create("OR REPLACE TRIGGER", &name)];
    }
    vec![
        create("TRIGGER IF NOT EXISTS", &stand_in),
        drop(&name),
        create("TRIGGER", &name),
        drop(&stand_in),
    ]
}

/// The statements that create or replace a table's triggers.
pub(super) fn triggers(
    plan: &Plan,
    lanes: &Lanes,
    table: usize,
    stage: Stage,
) -> Result<Vec<String>, Error> {
    create(plan, lanes, table, stage, "")
}

/// Like `triggers`, for the last phase: the triggers keep working until the old columns are gone,
/// and then do nothing.
pub(super) fn last_triggers(
    plan: &Plan,
    lanes: &Lanes,
    table: usize,
) -> Result<Vec<String>, Error> {
    create(plan, lanes, table, Stage::Swapped, OUTLIVES_COLUMNS)
}

/// Skips `code` for an update that gives a row its first new id. The server's overhead for each
/// statement of a trigger would otherwise be a third of the backfill's time.
fn unless_backfill(plan: &Plan, code: &str) -> String {
    let new = MariaDb.quote(&plan.key().new);
    let has_claim = replaced::HAS_CLAIM;
    format!("IF OLD.{new} IS NOT NULL OR NEW.{new} IS NULL OR {has_claim} THEN\n{code}END IF;\n")
}

/// Returns the statements that create or replace a table's triggers. The body of each trigger
/// begins with `declarations`.
fn create(
    plan: &Plan,
    lanes: &Lanes,
    table: usize,
    stage: Stage,
    declarations: &str,
) -> Result<Vec<String>, Error> {
    let clear_blanks = declarations.to_owned() + &blanks::replace_with_null(plan, table, stage);
    let mut insert = clear_blanks.clone();
    let mut update = declarations.to_owned();
    if table == ROOT {
        insert += &insert_key(plan, lanes, stage)?;
        let code = replaced::refuse_stale_claim(plan) + &update_key(plan, lanes, stage)?;
        update += &if stage == Stage::Filling { unless_backfill(plan, &code) } else { code };
    }
    for carrier in plan.carriers.iter().skip(1).filter(|carrier| carrier.table == table) {
        let code = reference_code(plan, lanes, carrier, stage);
        insert += &code.on_insert;
        update += &code.on_update;
    }

    let on = MariaDb.table(plan, table);
    let create = |event: &str, body: &str| {
        let when = event.to_uppercase();
        replace(plan, table, event, &format!("BEFORE {when} ON {on} FOR EACH ROW BEGIN\n{body}END"))
    };
    let mut sql = [create("insert", &insert), create("update", &update)].concat();
    if table == ROOT {
        // This trigger must be harmless without the old columns: see `refit.rs`.
        let delete = OUTLIVES_COLUMNS.to_owned() + &replaced::refuse_stale_claim(plan);
        sql.extend(create("delete", &delete));
    }

    // If an INSERT omits a column of ids, the column may get one of our placeholder defaults
    // (see `blanks`). The app's own triggers must not see that placeholder. So add a trigger that
    // fires before them, and replaces the placeholder with NULL.
    if let Some(first) = plan.mariadb.tables[table].first_trigger.as_deref() {
        // The name is empty if the app has dropped its trigger since, so there is none to precede.
        let order = if first.is_empty() {
            String::new()
        } else {
            format!("PRECEDES {} ", MariaDb.quote(first))
        };
        let definition =
            format!("BEFORE INSERT ON {on} FOR EACH ROW {order}BEGIN\n{clear_blanks}END");
        sql.extend(replace(plan, table, "blanks", &definition));
    }
    Ok(sql)
}

/// Returns an SQL condition: an update changes a column.
fn changed(column: &str) -> String {
    let column = MariaDb.quote(column);
    format!("NOT (NEW.{column} <=> OLD.{column})")
}

/// Returns the trigger code that fills in the missing ids of a row that is inserted into the
/// migrated table.
fn insert_key(plan: &Plan, lanes: &Lanes, stage: Stage) -> Result<String, Error> {
    let new = MariaDb.quote(&plan.key().new);
    let give_id = positions::give_id(plan, lanes, &new)?;
    let keep_id = replaced::keep_new_id(plan);
    let new_id = format!("IF NEW.{new} IS NULL THEN\n{give_id}{keep_id}END IF;\n");
    if stage != Stage::Swapped {
        return Ok(new_id);
    }

    // After the swap, a client may omit the old id too.
    let parts = [
        replaced::keep_old_id(plan),
        old_ids::bypass_nearly_full_counter(plan),
        new_id,
        old_ids::generate_old_id(plan),
    ];
    Ok(parts.concat())
}

/// Returns the trigger code for updates of the migrated table.
///
/// The backfill goes through the rows in the order of their creation time or key. An update that
/// changes these columns can move a row into a range that the backfill has already passed. So if
/// the row has no new id yet, the trigger gives it one at once.
fn update_key(plan: &Plan, lanes: &Lanes, stage: Stage) -> Result<String, Error> {
    let key = plan.key();
    let old = MariaDb.quote(&key.column.name);
    let new = MariaDb.quote(&key.new);
    let give_id = positions::give_id(plan, lanes, &new)?;
    let moved = conditions::changes_order(plan, changed);
    let backfilled = conditions::is_backfilled(&MariaDb, plan, lanes)?;
    let record = conditions::record_edited(&MariaDb, plan, "INSERT IGNORE INTO", "OLD");

    let give_id = format!(
        "IF OLD.{new} IS NULL AND NEW.{new} IS NULL AND ({moved}) THEN\n{give_id}END IF;\n"
    );
    let record = format!("IF {backfilled} AND ({moved}) THEN\n{record};\nEND IF;\n");
    Ok(match stage {
        // If a client changes a new id, the trigger restores it.
        Stage::Filling | Stage::Enforced => format!(
            "{give_id}IF OLD.{new} IS NOT NULL THEN SET NEW.{new} = OLD.{new};\nEND IF;\n{record}"
        ),
        // The last IF detects a client that still writes only the old id. It records the write by
        // advancing the triggers' id counter. The check `old-writers` later reads that counter to
        // see when such a write last happened.
        Stage::Swapped => format!(
            "{give_id}{record}IF NEW.{new} <=> OLD.{new} AND NOT (NEW.{old} <=> OLD.{old}) THEN\n{}END IF;\n",
            positions::record_old_id_write(plan, lanes)
        ),
    })
}

/// What one column adds to the two triggers of its table.
struct TriggerCode {
    on_insert: String,
    on_update: String,
}

/// Returns the code of the insert trigger and of the update trigger for a *reference*: a column
/// that refers to the migrated table, such as `orders.customer_id`. A client may write the old id
/// or the new id, and the trigger fills in the other one.
///
/// The old column may have a default. If an INSERT leaves that column out, the trigger sees the
/// default there. The code must not mistake this value for an id that the client wrote.
fn reference_code(plan: &Plan, lanes: &Lanes, carrier: &Carrier, stage: Stage) -> TriggerCode {
    match stage {
        Stage::Filling | Stage::Enforced => reference_before_swap(plan, carrier, stage),
        Stage::Swapped => reference_after_swap(plan, lanes, carrier),
    }
}

/// After the swap, the new id wins, unless the client has written only the old one.
fn reference_after_swap(plan: &Plan, lanes: &Lanes, carrier: &Carrier) -> TriggerCode {
    let old = MariaDb.quote(&carrier.column.name);
    let new = MariaDb.quote(&carrier.new);
    let new_from_old = derive_id_from(plan, carrier, Stage::Swapped, Side::Old);
    let old_from_new = derive_id_from(plan, carrier, Stage::Swapped, Side::New);

    // This SQL records that a client wrote only the old id. It does so by advancing the triggers'
    // id counter, which the check `old-writers` later reads.
    let on_old_id_write = format!("{new_from_old}{}", positions::record_old_id_write(plan, lanes));

    // If the new id is NULL and the old id is the column's default, the INSERT probably left out
    // both columns. That does not show that the app still writes old ids.
    let default_branch = match value_if_omitted(&carrier.column) {
        Some(default) => format!("ELSEIF NEW.{old} <=> {default} THEN\n{new_from_old}"),
        None => String::new(),
    };
    let on_insert = format!(
        "\
IF NEW.{new} IS NOT NULL OR NEW.{old} IS NULL THEN
{old_from_new}{default_branch}ELSE
{on_old_id_write}END IF;
"
    );

    let new_changed = changed(&carrier.new);
    let old_changed = conditions::old_changed(plan, carrier, changed);
    let on_update = format!(
        "\
IF {new_changed} THEN
{old_from_new}ELSEIF {old_changed} THEN
{on_old_id_write}END IF;
"
    );
    TriggerCode { on_insert, on_update }
}

/// Before the swap, the old id wins, unless the client has written only the new one.
fn reference_before_swap(plan: &Plan, carrier: &Carrier, stage: Stage) -> TriggerCode {
    let Lookup {
        given_column: old,
        derived_column: new,
        root,
        given_key: id,
        derived_key: id_new,
        ..
    } = Lookup::new(&MariaDb, plan, carrier, Side::Old);
    let new_from_old = derive_id_from(plan, carrier, stage, Side::Old);
    let old_from_new = derive_id_from(plan, carrier, stage, Side::New);

    let on_insert = match value_if_omitted(&carrier.column) {
        None => format!(
            "\
IF NEW.{old} IS NOT NULL OR NEW.{new} IS NULL THEN
{new_from_old}ELSE
{old_from_new}END IF;
"
        ),
        // If the old id equals its default, the client may have written it or left it out. If the
        // client has also given the new id of a different row, assume the latter: the new id wins.
        Some(default) => format!(
            "\
IF NEW.{new} IS NOT NULL AND (NEW.{old} IS NULL OR NEW.{old} <=> {default} AND NOT (NEW.{new} <=> \
(SELECT r.{id_new} FROM {root} r WHERE r.{id} = NEW.{old} LOCK IN SHARE MODE))) THEN
{old_from_new}ELSE
{new_from_old}END IF;
"
        ),
    };

    let new_changed = changed(&carrier.new);
    let old_wins = conditions::old_wins(plan, carrier, changed);
    let new_wins = match stage {
        Stage::Filling => {
            format!("{} AND {new_changed}", conditions::is_not_backfill(&MariaDb, carrier))
        }
        _ => new_changed,
    };
    let on_update = format!(
        "\
IF {old_wins} THEN
{new_from_old}ELSEIF {new_wins} THEN
{old_from_new}END IF;
"
    );
    TriggerCode { on_insert, on_update }
}

/// Returns SQL that fills in one id of a reference, given its other id. For example, the SQL finds
/// the customer with the old id `NEW.customer_id`, and copies that customer's new id into
/// `NEW.customer_id_new`. It works in either direction.
///
/// If no row has the known id, the trigger raises an error.
fn derive_id_from(plan: &Plan, carrier: &Carrier, stage: Stage, given: Side) -> String {
    let Lookup { given_column, derived_column, root, given_key, derived_key, keeps_value } =
        Lookup::new(&MariaDb, plan, carrier, given);

    // A row that refers to itself is not in the table yet, so take the id from NEW.
    let self_reference_branch = match carrier.table {
        ROOT => format!(
            "ELSEIF NEW.{given_column} = NEW.{given_key} THEN SET NEW.{derived_column} = NEW.{derived_key};\n"
        ),
        _ => String::new(),
    };
    // A value that is not an id of the migrated table is copied as it is.
    let copy_branch = match keeps_value {
        Some(keeps_value) => {
            format!("ELSEIF {keeps_value} THEN SET NEW.{derived_column} = NEW.{given_column};\n")
        }
        None => String::new(),
    };

    // While the backfill runs, the referenced row may not have its new id yet.
    let may_be_missing = stage == Stage::Filling && given == Side::Old;

    // In the last phase, a referenced row may have been inserted without an old id. A lookup that
    // yields NULL then does not prove that the row is missing, so test that separately.
    let has_no_row = match (stage, given) {
        (Stage::Swapped, Side::New) => {
            format!(
                " AND NOT EXISTS (SELECT 1 FROM {root} r WHERE r.{given_key} = NEW.{given_column} LOCK IN SHARE MODE)"
            )
        }
        _ => String::new(),
    };
    let is_missing = format!("NEW.{derived_column} IS NULL{has_no_row}");
    let refuse = if may_be_missing {
        String::new()
    } else {
        raise_missing_parent(plan, carrier, &is_missing)
    };

    // LOCK IN SHARE MODE locks the referenced row. This causes no extra waiting, because the
    // foreign key check would take the same lock at the end of the statement.
    format!(
        "\
IF NEW.{given_column} IS NULL THEN SET NEW.{derived_column} = NULL;
{copy_branch}{self_reference_branch}ELSE SET NEW.{derived_column} = \
(SELECT r.{derived_key} FROM {root} r WHERE r.{given_key} = NEW.{given_column} LOCK IN SHARE MODE);
{refuse}END IF;
"
    )
}

/// Returns SQL that raises a foreign key error if the condition `is_missing` holds.
fn raise_missing_parent(plan: &Plan, carrier: &Carrier, is_missing: &str) -> String {
    // Shorten the column's name, because an error message has at most 128 characters.
    let column = format!("{}.{}", plan.tables[carrier.table].name, carrier.column.name);
    let column = suffixed(&column, "");
    let message = format!("idgen: {column} breaks its foreign key: no row has this id");
    let message = MariaDb.literal(&message);

    let cell = |column: &str| format!("NEW.{}", MariaDb.quote(column));
    let refers = conditions::and_refers(plan, carrier, &cell);
    format!(
        "\
IF {is_missing}{refers} THEN SIGNAL SQLSTATE '23000' SET MYSQL_ERRNO = 1452, MESSAGE_TEXT = {message};
END IF;
"
    )
}
