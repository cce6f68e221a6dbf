//! Generates the SQL for the counter from which triggers make new ids. The counter counts
//! positions (see `slot.rs`).
//!
//! The counter is a table with several rows, called *shards*. The sequence numbers of each tick are
//! divided among the shards. A trigger that takes a position locks one row until its transaction
//! ends. Different connections use different rows where possible, so that they rarely wait for each
//! other.

use super::{INNODB, MariaDb, own_name};
use crate::Error;
use crate::engine::ids::{self, Pieces};
use crate::schema::Plan;
use crate::target::Lanes;

/// The name of the triggers' counter table. Each row is one shard of the counter.
fn table(plan: &Plan) -> String {
    own_name(plan, "_position")
}

/// Returns the number of shards: 64, or fewer if a tick has fewer ids, because each shard needs at
/// least one id per tick.
fn shard_count(lanes: &Lanes) -> i64 {
    lanes.per_tick().min(64)
}

/// How many ids each shard can make per tick.
fn ids_per_shard(lanes: &Lanes) -> i64 {
    lanes.per_tick() / shard_count(lanes)
}

/// The statements that create the counter table.
pub(super) fn create(plan: &Plan, lanes: &Lanes) -> [String; 2] {
    let table = table(plan);
    let rows: Vec<_> = (0..shard_count(lanes)).map(|shard| format!("({shard}, 0)")).collect();
    [
        format!(
            "CREATE TABLE IF NOT EXISTS {table} (shard INT PRIMARY KEY, last BIGINT NOT NULL) {INNODB}"
        ),
        format!("INSERT IGNORE INTO {table} (shard, last) VALUES {}", rows.join(", ")),
    ]
}

/// The statement that drops the counter table.
pub(super) fn drop(plan: &Plan) -> String {
    format!("DROP TABLE IF EXISTS {}", table(plan))
}

/// Returns SQL that selects the latest tick that the triggers' counter has reached.
pub(super) fn last_tick(plan: &Plan, lanes: &Lanes) -> String {
    format!("SELECT max(last) DIV {} FROM {}", ids_per_shard(lanes), table(plan))
}

/// Returns an SQL block that advances the counter and gives the row the resulting id.
///
/// If the transaction is rolled back, so is the counter, and the same id may be generated again.
/// That is safe, because the first use of the id was never committed.
pub(super) fn give_id(plan: &Plan, lanes: &Lanes, new: &str) -> Result<String, Error> {
    let table = table(plan);
    let per_tick = lanes.per_tick();
    let per_shard = ids_per_shard(lanes);
    let advance = begin_and_advance(plan, lanes);
    let id = ids::of_position(&MariaDb, lanes, &Uuid::of(plan))?;

    // The shard `s` counts only its own ids. The second SET turns that count into a position: the
    // start of the tick, plus the start of the shard's share, plus the offset in that share.
    Ok(format!(
        "{advance}\
SET p = (SELECT last FROM {table} WHERE shard = s);
SET p = p DIV {per_shard} * {per_tick} + s * {per_shard} + p MOD {per_shard};
SET NEW.{new} = {id};
END;
"
    ))
}

/// Returns an SQL block that advances the counter without generating an id.
///
/// A trigger runs this block when a client writes a row using only old ids. The counter follows the
/// clock, so it then shows when that last happened. The migration checks this time before it enters
/// the phase `old-writes-stopped`.
pub(super) fn record_old_id_write(plan: &Plan, lanes: &Lanes) -> String {
    format!("{}END;\n", begin_and_advance(plan, lanes))
}

/// Returns the start of an SQL block that advances the counter. The counter goes up by one, or
/// jumps to the current tick if it is behind the clock. The caller must close the block with `END`.
fn begin_and_advance(plan: &Plan, lanes: &Lanes) -> String {
    let table = table(plan);
    let base = lanes.timebase();
    let fence = plan.fence.unwrap_or(0);
    let shards = shard_count(lanes);
    let per_shard = ids_per_shard(lanes);
    let epoch_micros = base.epoch().as_nanos() / 1_000;
    let tick_nanos = base.tick_nanos();

    // This update runs inside the app's transaction. With `innodb_snapshot_isolation` on, the
    // server would refuse it if another connection had advanced the counter since that transaction
    // took its snapshot. So turn the setting off for this one statement.
    let without_snapshot = match plan.mariadb.has_snapshot_isolation {
        true => "SET STATEMENT innodb_snapshot_isolation = OFF FOR ",
        false => "",
    };
    format!(
        "\
BEGIN
DECLARE p, tick BIGINT;
DECLARE s INT DEFAULT CONNECTION_ID() MOD {shards};
SET tick = greatest({fence}, (TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)) - ({epoch_micros})) * 1000 DIV {tick_nanos});
{without_snapshot}UPDATE {table} SET last = greatest(last + 1, tick * {per_shard}) WHERE shard = s;
"
    )
}

/// How MariaDB writes the parts of a UUID.
pub(super) struct Uuid {
    has_random_bytes: bool,
}

impl Uuid {
    pub(super) fn of(plan: &Plan) -> Self {
        Self { has_random_bytes: plan.mariadb.has_random_bytes }
    }

    /// Returns SQL for a UUID of version 4, as text.
    pub(super) fn version_4(&self) -> String {
        let [first, second, third, fourth, fifth] = [8, 4, 3, 3, 12].map(|n| self.random(n));
        format!(
            "concat_ws('-', {first}, {second}, concat('4', {third}), concat('8', {fourth}), {fifth})"
        )
    }
}

impl Pieces for Uuid {
    fn hex(&self, number: &str, digits: usize) -> String {
        format!("lpad(hex({number}), {digits}, '0')")
    }

    fn random(&self, digits: usize) -> String {
        if self.has_random_bytes {
            format!("substr(lower(hex(random_bytes(16))), 1, {digits})")
        } else {
            // An older server has no cryptographic source.
            format!("substr(sha2(concat(uuid(), rand()), 256), 1, {digits})")
        }
    }

    fn uuid(&self, pieces: &[String]) -> String {
        format!("unhex(concat({}))", pieces.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::example;

    #[test]
    fn shards_divide_all_positions_of_a_tick() {
        let lanes = example().target.lanes().unwrap();
        let shards = shard_count(&lanes);
        let per_shard = ids_per_shard(&lanes);
        assert_eq!(shards * per_shard, lanes.per_tick());
    }
}
