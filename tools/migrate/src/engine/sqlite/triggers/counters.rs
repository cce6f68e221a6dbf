//! The two counters from which triggers generate new ids and old ids.

use super::super::{Dialect, Sqlite};
use crate::schema::{Kind, Order, Plan, ROOT};
use crate::target::Lanes;

/// The name of the counter table for new ids. Its only row holds the tick and sequence of the
/// triggers' last id, as one integer.
pub(super) fn id_counter(plan: &Plan) -> String {
    Sqlite.own_name(&format!("{}_position", plan.name))
}

/// The name of the counter table for old ids. Its only row holds the last old id that a trigger
/// generated.
pub(super) fn old_counter(plan: &Plan) -> String {
    Sqlite.own_name(&format!("{}_old", plan.name))
}

/// The name of the table in which a trigger saves the ids of a row that may be replaced.
pub(super) fn replaced_ids(plan: &Plan) -> String {
    Sqlite.own_name(&format!("{}_replaced", plan.name))
}

/// The statements that create a counter table, which starts at the SQL expression `last`.
fn create_counter_table(table: &str, last: &str) -> Vec<String> {
    vec![
        format!(
            "CREATE TABLE IF NOT EXISTS {table} (one INTEGER PRIMARY KEY CHECK (one = 1), last INTEGER NOT NULL)"
        ),
        format!("INSERT OR IGNORE INTO {table} (one, last) VALUES (1, {last})"),
    ]
}

/// The statements that create the counter from which triggers make new ids.
pub(in crate::engine::sqlite) fn create_id_counter(plan: &Plan) -> Vec<String> {
    create_counter_table(&id_counter(plan), "0")
}

/// The statements that drop the counters, and the other table of the triggers.
pub(in crate::engine::sqlite) fn drop_counters(plan: &Plan) -> Vec<String> {
    [id_counter(plan), old_counter(plan), replaced_ids(plan)]
        .map(|name| format!("DROP TABLE IF EXISTS {name}"))
        .into()
}

/// How the triggers count when they generate an old id for a row that was inserted without one.
pub(super) enum Direction {
    /// They continue the database's own counter.
    Up,
    /// They start below 0 and below all existing ids. No app generates ids in that range.
    Down,
}

/// Returns `None` if the old ids are not integers.
pub(super) fn direction(plan: &Plan) -> Option<Direction> {
    let key = &plan.key().column;
    if key.kind != Kind::Integer {
        return None;
    }

    // Ids that contain their time of creation come from the app, even if the key is the rowid.
    let database_counts = key.is_identity() && !matches!(plan.order, Order::Id { .. });
    Some(if database_counts { Direction::Up } else { Direction::Down })
}

/// The statements that create the counter of old ids. They run while the old id is still the key.
/// `autoincrements` says whether that key is declared AUTOINCREMENT.
pub(in crate::engine::sqlite) fn create_old_id_counter(
    plan: &Plan,
    autoincrements: bool,
) -> Vec<String> {
    let root = Sqlite.table(plan, ROOT);
    let id = Sqlite.quote(&plan.key().column.name);
    let Some(direction) = direction(plan) else { return Vec::new() };

    let counted = match direction {
        Direction::Up if autoincrements => format!(
            "max(coalesce((SELECT max({id}) FROM {root}), 0), \
             coalesce((SELECT seq FROM sqlite_sequence WHERE name = {}), 0))",
            Sqlite.literal(&plan.root().name)
        ),
        Direction::Up => format!("coalesce((SELECT max({id}) FROM {root}), 0)"),
        Direction::Down => format!("min(coalesce((SELECT min({id}) FROM {root}), 0), 0)"),
    };
    create_counter_table(&old_counter(plan), &counted)
}

/// Returns SQL that selects the last old id that the triggers generated. A rollback needs this id,
/// so that the key's AUTOINCREMENT can continue after it and does not issue it again.
pub(in crate::engine::sqlite) fn last_old_id(plan: &Plan) -> String {
    format!("SELECT last FROM {}", old_counter(plan))
}

/// Returns SQL that saves the key's AUTOINCREMENT counter before a rollback. The original key may have
/// none, and the next swap must continue after it.
pub(in crate::engine::sqlite) fn save_last_old_id(plan: &Plan) -> String {
    format!(
        "UPDATE {counter} SET last = max(last, (SELECT coalesce(max(seq), 0) FROM sqlite_sequence WHERE name = {table}))",
        counter = old_counter(plan),
        table = Sqlite.literal(&plan.root().name)
    )
}

/// Returns SQL that advances the counter for new ids if `condition` is true.
///
/// Triggers advance the counter to generate a new id. They also advance it when a client writes an
/// old id without the new one. The counter contains a timestamp, so the migration can later tell
/// how recently a client did so.
pub(super) fn advance_id_counter(plan: &Plan, lanes: &Lanes, condition: &str) -> String {
    let base = lanes.timebase();
    let epoch = base.epoch().as_nanos() / 1_000_000;
    let tick = base.tick_nanos();
    let fence = plan.fence.unwrap_or(0);
    let per_tick = lanes.per_tick();

    // This reads the clock twice, for the seconds and for the milliseconds. That is safe, because
    // `'now'` does not change within a statement.
    let millis = Sqlite.facts().now;
    format!(
        "UPDATE {} SET last = max(last + 1, max({fence}, ({millis} - ({epoch})) * 1000000 / {tick}) * {per_tick}) \
         WHERE {condition}",
        id_counter(plan)
    )
}

/// Returns SQL that selects the latest tick that the triggers' counter has reached.
pub(in crate::engine::sqlite) fn last_tick(plan: &Plan, lanes: &Lanes) -> String {
    format!("SELECT last / {} FROM {}", lanes.per_tick(), id_counter(plan))
}
