//! The two counters from which triggers generate new ids and old ids.

use super::super::{Dialect, Sqlite};
use crate::schema::{Kind, Order, Plan};
use crate::target::Lanes;

/// The name of the counter table for new ids. Its only row holds the tick and sequence of the
/// triggers' last id, as one integer.
pub(super) fn position(plan: &Plan) -> String {
    Sqlite.own_name(&format!("{}_position", plan.name))
}

/// The name of the counter table for old ids. Its only row holds the last old id that a trigger
/// generated.
pub(super) fn old_counter(plan: &Plan) -> String {
    Sqlite.own_name(&format!("{}_old", plan.name))
}

fn one_row(table: &str, last: &str) -> Vec<String> {
    vec![
        format!(
            "CREATE TABLE IF NOT EXISTS {table} (one INTEGER PRIMARY KEY CHECK (one = 1), last INTEGER NOT NULL)"
        ),
        format!("INSERT OR IGNORE INTO {table} (one, last) VALUES (1, {last})"),
    ]
}

/// The statements that create the counter from which triggers make new ids.
pub(in crate::engine::sqlite) fn counter(plan: &Plan) -> Vec<String> {
    one_row(&position(plan), "0")
}

/// The statements that drop the counters.
pub(in crate::engine::sqlite) fn drop_counters(plan: &Plan) -> Vec<String> {
    [position(plan), old_counter(plan)].map(|name| format!("DROP TABLE IF EXISTS {name}")).into()
}

/// Returns the direction in which the triggers count when they generate an old id for a row that
/// was inserted without one. Returns `None` if the old ids are not integers.
///
/// - `true`: they count upwards, continuing the database's own counter.
/// - `false`: they count downwards, starting below 0 and below all existing ids. No app generates
///   ids in that range.
pub(super) fn counts_upwards(plan: &Plan) -> Option<bool> {
    let counts = plan.key().column.is_identity();
    let upwards = counts && !matches!(plan.order, Order::Id { .. });
    (plan.key().column.kind == Kind::Integer).then_some(upwards)
}

/// The statements that create the counter of old ids. They run while the old id is still the key.
pub(in crate::engine::sqlite) fn old_ids(plan: &Plan, autoincrements: bool) -> Vec<String> {
    let (root, id) = (Sqlite.table(plan, 0), Sqlite.quote(&plan.key().column.name));
    let Some(upwards) = counts_upwards(plan) else { return Vec::new() };
    let counted = match (upwards, autoincrements) {
        (true, true) => format!(
            "max(coalesce((SELECT max({id}) FROM {root}), 0), \
             coalesce((SELECT seq FROM sqlite_sequence WHERE name = {}), 0))",
            Sqlite.literal(&plan.root().name)
        ),
        (true, false) => format!("coalesce((SELECT max({id}) FROM {root}), 0)"),
        (false, _) => format!("min(coalesce((SELECT min({id}) FROM {root}), 0), 0)"),
    };
    one_row(&old_counter(plan), &counted)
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
        "UPDATE {} SET last = max(last, (SELECT coalesce(max(seq), 0) FROM sqlite_sequence WHERE name = {}))",
        old_counter(plan),
        Sqlite.literal(&plan.root().name)
    )
}

/// Returns SQL that advances the counter for new ids if `condition` is true.
///
/// Triggers advance the counter to generate a new id. They also advance it when a client writes an
/// old id without the new one. The counter contains a timestamp, so the migration can later tell
/// how recently a client did so.
pub(super) fn take_position(plan: &Plan, lanes: &Lanes, condition: &str) -> String {
    let base = lanes.timebase();
    let (epoch, tick) = (base.epoch().as_nanos() / 1_000_000, base.tick_nanos());
    let (fence, per_tick) = (plan.fence.unwrap_or(0), lanes.per_tick());
    // This reads the clock twice, for the seconds and for the milliseconds. That is safe, because
    // `'now'` does not change within a statement.
    let millis = Sqlite.facts().now;
    format!(
        "UPDATE {} SET last = max(last + 1, max({fence}, ({millis} - ({epoch})) * 1000000 / {tick}) * {per_tick}) \
         WHERE {condition}",
        position(plan)
    )
}

/// Returns SQL that selects the latest tick that the triggers' counter has reached.
pub(in crate::engine::sqlite) fn last_tick(plan: &Plan, lanes: &Lanes) -> String {
    format!("SELECT last / {} FROM {}", lanes.per_tick(), position(plan))
}
