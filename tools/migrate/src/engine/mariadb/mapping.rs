//! Fills the table that maps old to new ids, while clients keep writing.
//!
//! The pairs are copied first. Triggers are created next, and repeat each write in the mapping
//! until the old ids are gone. Finally, a comparison finds the writes that came between the copy
//! and the triggers. If the triggers were created first, clients would wait for the rows that the
//! copy has locked.

use super::alter::exclusive_step;
use super::lookup::{has_table, triggers_of};
use super::triggers::{self, OUTLIVES_COLUMNS};
use super::{Dialect, INNODB, MariaDb, own_name};
use crate::engine::expected::Expected;
use crate::engine::{Step, Work, mapping};
use crate::schema::{Plan, ROOT};

/// The events of the triggers, in the order of their creation. If the INSERT trigger existed
/// without the DELETE trigger, a deleted row would leave its pair behind. For the same reason, they
/// are dropped in reverse.
const EVENTS: [&str; 3] = ["DELETE", "UPDATE", "INSERT"];

fn trigger(plan: &Plan, event: &str) -> String {
    triggers::name(plan, ROOT, &format!("map_{}", event.to_lowercase()))
}

/// The table in which the comparison collects the pairs that no row has any more.
fn stale_pairs_table(plan: &Plan) -> String {
    own_name(plan, "_stale")
}

/// Returns the steps that fill the mapping, and keep it complete from then on.
pub(super) fn prepare(plan: &Plan) -> Vec<Step> {
    if !plan.has_old_ids(ROOT) {
        return Vec::new();
    }
    let copy = format!(
        "CREATE TABLE IF NOT EXISTS {mapping} (PRIMARY KEY (old_id)) {INNODB} {pairs}",
        mapping = mapping::table(plan),
        pairs = mapping::select(plan)
    );
    let copy = Step::online(mapping::TITLE, vec![copy]).on([ROOT]).doing(Work::Index);
    vec![copy, create_triggers(plan), compare_and_repair(plan)]
}

fn create_triggers(plan: &Plan) -> Step {
    let table = mapping::table(plan);
    let root = MariaDb.table(plan, ROOT);
    let [old, new] = [&plan.key().column.name, &plan.key().new].map(|name| MariaDb.quote(name));

    let delete = format!("DELETE FROM {table} WHERE old_id = OLD.{old};\n");
    let insert = format!(
        "IF NEW.{old} IS NOT NULL THEN INSERT INTO {table} VALUES (NEW.{old}, NEW.{new});\nEND IF;\n"
    );
    let update = format!(
        "IF NOT (NEW.{old} <=> OLD.{old} AND NEW.{new} <=> OLD.{new}) THEN\n{delete}{insert}END IF;\n"
    );

    let each = EVENTS.iter().zip([delete, update, insert]).map(|(event, body)| {
        format!(
            "CREATE TRIGGER IF NOT EXISTS {} AFTER {event} ON {root} FOR EACH ROW BEGIN\n\
             {OUTLIVES_COLUMNS}{body}END",
            MariaDb.quote(&trigger(plan, event))
        )
    });
    exclusive_step(ROOT, "create the triggers that keep the mapping complete", each.collect())
}

/// Finds the differences without locks, and then writes only those pairs.
fn compare_and_repair(plan: &Plan) -> Step {
    let table = mapping::table(plan);
    let stale = stale_pairs_table(plan);
    let root = MariaDb.table(plan, ROOT);
    let [old, new] = [&plan.key().column.name, &plan.key().new].map(|name| MariaDb.quote(name));

    let drop = format!("DROP TABLE IF EXISTS {stale}");
    let sql = vec![
        drop.clone(),
        format!("CREATE TABLE {stale} LIKE {table}"),
        // Remove the pairs that no row has any more.
        format!(
            "INSERT INTO {stale} SELECT m.old_id, m.new_id FROM {table} m \
             LEFT JOIN {root} r ON r.{new} = m.new_id AND r.{old} = m.old_id WHERE r.{new} IS NULL"
        ),
        format!(
            "DELETE m FROM {stale} s STRAIGHT_JOIN {table} m ON m.old_id = s.old_id AND m.new_id = s.new_id"
        ),
        // Add the pairs that are missing.
        format!(
            "INSERT IGNORE INTO {table} SELECT r.{old}, r.{new} FROM {root} r \
             LEFT JOIN {table} m ON m.old_id = r.{old} WHERE m.old_id IS NULL AND r.{old} IS NOT NULL"
        ),
        drop,
    ];
    Step::online("compare the mapping with the rows, and repair it", sql)
        .on([ROOT])
        .doing(Work::Read)
}

/// The triggers that keep the mapping complete, from [`prepare`] on.
pub(super) fn expected_triggers(plan: &Plan) -> Expected {
    let names = EVENTS.map(|event| vec![trigger(plan, event)]);
    Expected::of_table(plan, ROOT, triggers_of(&plan.root().name), names.into())
}

pub(super) fn drop_triggers(plan: &Plan) -> Step {
    let each = EVENTS.iter().rev().map(|event| triggers::drop(&trigger(plan, event)));
    exclusive_step(ROOT, "drop the triggers that keep the mapping complete", each.collect())
}

/// Returns the step that drops what [`prepare`] has left, if the last phase did not follow.
pub(super) fn discard(plan: &Plan) -> Step {
    let mut sql = drop_triggers(plan).sql;
    sql.extend(
        [stale_pairs_table(plan), mapping::table(plan)]
            .map(|table| format!("DROP TABLE IF EXISTS {table}")),
    );
    let name = format!("idgen_migrate_{}", mapping::name(plan));
    exclusive_step(ROOT, mapping::DISCARDING, sql).only_if(&has_table(&name))
}
