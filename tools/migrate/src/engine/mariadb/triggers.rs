//! Builds the triggers that keep a row's old and new ids consistent, however a client writes the
//! row. In each table, one trigger does this for inserts, and one for updates.
//!
//! A foreign key cascade changes rows without firing their triggers. The ids still stay consistent,
//! because the foreign key on the new id has the same `ON DELETE` and `ON UPDATE` actions as the
//! foreign key on the old id.

use super::alter::{moment, titled};
use super::defaults::omitted;
use super::{Dialect, MariaDb, blanks, flavor, old_ids, positions};
use crate::Error;
use crate::engine::Step;
use crate::engine::conditions::{self, Stage};
use crate::schema::{Carrier, Plan, Property, suffixed};
use crate::target::Lanes;

/// The names of all our triggers begin with this.
pub(super) const PREFIX: &str = "idgen_";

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
    let blanks = plan.has(Property::FirstTrigger(table)).then_some("blanks");
    let mut names = Vec::new();
    for event in ["insert", "update"].into_iter().chain(blanks) {
        names.extend((!flavor(plan).replaces_triggers).then(|| stand_in(plan, table, event)));
        names.push(name(plan, table, event));
    }
    let title = titled("drop the triggers of", plan, table);
    moment(table, title, names.iter().map(|name| drop(name)).collect())
}

fn drop(name: &str) -> String {
    format!("DROP TRIGGER IF EXISTS {}", MariaDb.quote(name))
}

fn stand_in(plan: &Plan, table: usize, event: &str) -> String {
    name(plan, table, &format!("{event}_next"))
}

/// The statements that create or replace one trigger. `definition` is the SQL after its name.
///
/// MySQL cannot replace a trigger. A stand-in with the new definition therefore works while the
/// trigger is dropped and created again. If both fire, the second finds the ids consistent.
fn replace(plan: &Plan, table: usize, event: &str, definition: &str) -> Vec<String> {
    let (name, stand_in) = (name(plan, table, event), stand_in(plan, table, event));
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
    let (mut insert, mut update) = (blanks::clear(plan, table, stage), String::new());
    if table == 0 {
        insert += &insert_key(plan, lanes, stage)?;
        update += &update_key(plan, lanes, stage)?;
    }
    for carrier in plan.carriers.iter().skip(1).filter(|carrier| carrier.table == table) {
        let reference = Reference::new(plan, lanes, carrier, stage);
        insert += &reference.insert();
        update += &reference.update();
    }
    let on = MariaDb.table(plan, table);
    let create = |event: &str, body: &str| {
        let when = event.to_uppercase();
        replace(plan, table, event, &format!("BEFORE {when} ON {on} FOR EACH ROW BEGIN\n{body}END"))
    };
    let mut sql = [create("insert", &insert), create("update", &update)].concat();
    // If an INSERT leaves out a column of ids, the column may get one of our placeholder defaults
    // (see `blanks`). The app's own triggers must not see that placeholder. So add a trigger that
    // fires before them, and replaces the placeholder with NULL.
    if let Some(first) = plan.text_of(Property::FirstTrigger(table)) {
        let order = if first.is_empty() {
            String::new()
        } else {
            format!("PRECEDES {} ", MariaDb.quote(first))
        };
        let body = blanks::clear(plan, table, stage);
        let definition = format!("BEFORE INSERT ON {on} FOR EACH ROW {order}BEGIN\n{body}END");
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
    let (spare_counter, generate_old_id) = match stage {
        Stage::Swapped => (old_ids::spare_counter(plan), old_ids::generate_old_id(plan)),
        Stage::Filling | Stage::Enforced => Default::default(),
    };
    Ok(format!("{spare_counter}IF NEW.{new} IS NULL THEN\n{give_id}END IF;\n{generate_old_id}"))
}

/// Returns the trigger code for updates of the migrated table.
///
/// The backfill goes through the rows in the order of their creation time or key. An update that
/// changes these columns can move a row into a range that the backfill has already passed. So if
/// the row has no new id yet, the trigger gives it one at once.
fn update_key(plan: &Plan, lanes: &Lanes, stage: Stage) -> Result<String, Error> {
    let key = plan.key();
    let (old, new) = (MariaDb.quote(&key.column.name), MariaDb.quote(&key.new));
    let give_id = positions::give_id(plan, lanes, &new)?;
    let moved = conditions::changes_order(plan, changed);
    let backfilled = conditions::is_backfilled(&MariaDb, plan, lanes)?;
    let record = conditions::record_edited(&MariaDb, plan, "INSERT IGNORE INTO");
    Ok(match stage {
        // If a client changes a new id, the trigger restores it.
        Stage::Filling | Stage::Enforced => format!(
            "\
IF OLD.{new} IS NULL AND NEW.{new} IS NULL AND ({moved}) THEN
{give_id}END IF;
IF OLD.{new} IS NOT NULL THEN SET NEW.{new} = OLD.{new};
END IF;
IF {backfilled} AND ({moved}) THEN
{record};
END IF;
"
        ),
        // The last IF detects a client that still writes only the old id. It records the write by
        // advancing the triggers' id counter. The check `old-writers` later reads that counter to
        // see when such a write last happened.
        Stage::Swapped => format!(
            "\
IF OLD.{new} IS NULL AND NEW.{new} IS NULL AND ({moved}) THEN
{give_id}END IF;
IF {backfilled} AND ({moved}) THEN
{record};
END IF;
IF NEW.{new} <=> OLD.{new} AND NOT (NEW.{old} <=> OLD.{old}) THEN
{}END IF;
",
            positions::take(plan, lanes)
        ),
    })
}

/// Builds the trigger code for a *reference*: a column that refers to the migrated table, such as
/// `orders.customer_id`. A client may write the old id or the new id, and the trigger fills in the
/// other one.
struct Reference<'a> {
    plan: &'a Plan,
    carrier: &'a Carrier,
    stage: Stage,
    /// SQL that looks up the new id from the old one.
    new_from_old: String,
    /// SQL that looks up the old id from the new one.
    old_from_new: String,
    /// SQL that records that a client wrote only the old id. It does so by advancing the triggers'
    /// id counter, which the check `old-writers` later reads.
    take_position: String,
}

impl<'a> Reference<'a> {
    fn new(plan: &'a Plan, lanes: &Lanes, carrier: &'a Carrier, stage: Stage) -> Self {
        let key = plan.key();
        let (old, new) = (carrier.column.name.as_str(), carrier.new.as_str());
        let keys = [key.column.name.as_str(), &key.new];
        // While the backfill runs, the referenced row may not have its new id yet.
        let may_be_missing = stage == Stage::Filling;
        Self {
            plan,
            carrier,
            stage,
            new_from_old: other_id(plan, carrier, [old, new], keys, may_be_missing),
            old_from_new: other_id(plan, carrier, [new, old], [keys[1], keys[0]], false),
            take_position: positions::take(plan, lanes),
        }
    }

    /// Returns SQL that fills in the reference's missing id in an inserted row.
    ///
    /// The old column may have a default. If the INSERT leaves that column out, the trigger sees
    /// the default there. The SQL must not mistake this value for an id that the client wrote.
    fn insert(&self) -> String {
        let Self { new_from_old, old_from_new, take_position, .. } = self;
        let (old, new) =
            (MariaDb.quote(&self.carrier.column.name), MariaDb.quote(&self.carrier.new));
        match (omitted(&self.carrier.column), self.stage) {
            (None, Stage::Filling | Stage::Enforced) => format!(
                "\
IF NEW.{old} IS NOT NULL OR NEW.{new} IS NULL THEN
{new_from_old}ELSE
{old_from_new}END IF;
"
            ),
            (None, Stage::Swapped) => format!(
                "\
IF NEW.{new} IS NOT NULL OR NEW.{old} IS NULL THEN
{old_from_new}ELSE
{new_from_old}{take_position}END IF;
"
            ),
            (Some(default), Stage::Filling | Stage::Enforced) => {
                let key = self.plan.key();
                let (id, id_new) = (MariaDb.quote(&key.column.name), MariaDb.quote(&key.new));
                let root = MariaDb.table(self.plan, 0);
                format!(
                    "\
IF NEW.{new} IS NOT NULL AND (NEW.{old} IS NULL OR NEW.{old} <=> {default} AND NOT (NEW.{new} <=> \
(SELECT r.{id_new} FROM {root} r WHERE r.{id} = NEW.{old} LOCK IN SHARE MODE))) THEN
{old_from_new}ELSE
{new_from_old}END IF;
"
                )
            }
            // The ELSEIF handles a row whose new id is NULL and whose old id is the column's
            // default. The INSERT probably left out both columns, which does not show that the app
            // still writes old ids. So that branch omits `take_position`, the SQL that records such
            // writes.
            (Some(default), Stage::Swapped) => format!(
                "\
IF NEW.{new} IS NOT NULL OR NEW.{old} IS NULL THEN
{old_from_new}ELSEIF NEW.{old} <=> {default} THEN
{new_from_old}ELSE
{new_from_old}{take_position}END IF;
"
            ),
        }
    }

    /// Returns SQL that keeps the reference's old and new ids consistent when a row is updated.
    fn update(&self) -> String {
        let Self { new_from_old, old_from_new, take_position, .. } = self;
        let (old_changed, new_changed) =
            (conditions::old_changed(self.plan, self.carrier, changed), changed(&self.carrier.new));
        let old_wins = conditions::old_wins(self.plan, self.carrier, changed);
        match self.stage {
            Stage::Filling => {
                let by_client = conditions::is_not_backfill(&MariaDb, self.carrier);
                format!(
                    "\
IF {old_wins} THEN
{new_from_old}ELSEIF {by_client} AND {new_changed} THEN
{old_from_new}END IF;
"
                )
            }
            Stage::Enforced => format!(
                "\
IF {old_wins} THEN
{new_from_old}ELSEIF {new_changed} THEN
{old_from_new}END IF;
"
            ),
            Stage::Swapped => format!(
                "\
IF {new_changed} THEN
{old_from_new}ELSEIF {old_changed} THEN
{new_from_old}{take_position}END IF;
"
            ),
        }
    }
}

/// Returns SQL that fills in one id of a reference, given its other id. For example, the SQL finds
/// the customer with the old id `NEW.customer_id`, and copies that customer's new id into
/// `NEW.customer_id_new`. It works in either direction.
///
/// `columns` are the reference's two columns, and `keys` are the matching columns of the migrated
/// table. Both arrays have the known id first and the wanted id second. If no row has the known id,
/// the trigger raises an error, unless `may_be_missing` is set.
fn other_id(
    plan: &Plan,
    carrier: &Carrier,
    columns: [&str; 2],
    keys: [&str; 2],
    may_be_missing: bool,
) -> String {
    let [known, other] = columns.map(|column| MariaDb.quote(column));
    let [key, other_key] = keys.map(|key| MariaDb.quote(key));
    let root = MariaDb.table(plan, 0);
    // A row that refers to itself is not in the table yet, so take the id from NEW.
    let itself = match carrier.table {
        0 => format!("ELSEIF NEW.{known} = NEW.{key} THEN SET NEW.{other} = NEW.{other_key};\n"),
        _ => String::new(),
    };
    let passes = conditions::new_row_passes(plan, carrier, columns[0])
        .map(|passes| format!("ELSEIF {passes} THEN SET NEW.{other} = NEW.{known};\n"))
        .unwrap_or_default();
    let refuse = if may_be_missing { String::new() } else { refuse(plan, carrier, &other) };
    // LOCK IN SHARE MODE locks the referenced row. This causes no extra waiting, because the
    // foreign key check would take the same lock at the end of the statement.
    format!(
        "\
IF NEW.{known} IS NULL THEN SET NEW.{other} = NULL;
{passes}{itself}ELSE SET NEW.{other} = \
(SELECT r.{other_key} FROM {root} r WHERE r.{key} = NEW.{known} LOCK IN SHARE MODE);
{refuse}END IF;
"
    )
}

/// Returns SQL that raises a foreign key error if the lookup of the referenced row found no id for
/// the column `other`.
fn refuse(plan: &Plan, carrier: &Carrier, other: &str) -> String {
    // Shorten the column's name, because an error message has at most 128 characters.
    let column = format!("{}.{}", plan.tables[carrier.table].name, carrier.column.name);
    let column = suffixed(&column, "");
    let message = format!("idgen: {column} breaks its foreign key: no row has this id");
    let message = MariaDb.literal(&message);
    let cell = |column: &str| format!("NEW.{}", MariaDb.quote(column));
    let refers = conditions::and_refers(plan, carrier, &cell);
    format!(
        "\
IF NEW.{other} IS NULL{refers} THEN SIGNAL SQLSTATE '23000' SET MYSQL_ERRNO = 1452, MESSAGE_TEXT = {message};
END IF;
"
    )
}
