//! Builds the SQL with which PostgreSQL generates new ids, in triggers and in column defaults.
//!
//! The counter holds a position (see `slot.rs`).
//!
//! Each id increments a counter, or moves it to the current tick if it is behind the clock. An
//! advisory lock ensures that only one session changes the counter at a time.
//!
//! **Invariant:** the counter is set with `setval`. `nextval` would change what the app's
//! `lastval()` returns.

use super::names::{dollar_quoted, next_function, positions};
use super::template::fill;
use super::{Dialect, Postgres};
use crate::engine::ids::{self, Pieces};
use crate::schema::Plan;
use crate::target::Lanes;
use crate::{Error, fnv};

/// The variable that `assign` needs.
pub(super) const DECLARATIONS: &str = "DECLARE\n    p bigint;\n";

/// A write that supplies only old ids advances the counter, to record when that last happened. It
/// skips this if the counter is at most this many microseconds behind the clock.
const RECENT_MICROS: i128 = 10_000;

/// Returns SQL that creates the function that returns the next new id.
///
/// If another session has the lock, the function waits for it. That kind of lock would normally be
/// held until the client commits. To release it sooner, the function takes it in a subtransaction,
/// and aborts the subtransaction straight away.
pub(super) fn create_next(
    plan: &Plan,
    lanes: &Lanes,
    function: &str,
    sequence: &str,
) -> Result<String, Error> {
    create_returning(plan, lanes, function, sequence, |id| id)
}

/// Like [`create_next`], but the function returns the expression that `result` builds around the id.
pub(super) fn create_returning(
    plan: &Plan,
    lanes: &Lanes,
    function: &str,
    sequence: &str,
    result: impl FnOnce(String) -> String,
) -> Result<String, Error> {
    let code = fill(
        include_str!("sql/next_id.sql"),
        &[
            ("declarations", DECLARATIONS),
            ("try_advance", &try_advance(plan, lanes, sequence)),
            ("lock", &lock_key(plan).to_string()),
            ("advance", &advance(plan, lanes, sequence)),
            ("id", &result(ids::of_position(&Postgres, lanes, &Uuid)?)),
        ],
    );

    let body = dollar_quoted(&code);
    let sql_type = Postgres.new_column(&plan.target, "").sql_type;
    Ok(format!(
        "CREATE OR REPLACE FUNCTION {function}() RETURNS {sql_type} LANGUAGE plpgsql VOLATILE \
         SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS {body}"
    ))
}

/// Returns a trigger's statements that put the next new id into `target`. They call the function
/// only if they must wait, because a call costs as much as an id.
pub(super) fn assign(plan: &Plan, lanes: &Lanes, target: &str) -> Result<String, Error> {
    Ok(format!(
        "{try_advance}\n    {target} := CASE WHEN p IS NULL THEN {next}() ELSE {id} END;",
        try_advance = try_advance(plan, lanes, &positions(plan)),
        next = next_function(plan),
        id = ids::of_position(&Postgres, lanes, &Uuid)?
    ))
}

/// Returns an SQL condition that is true unless the triggers' counter has advanced just now.
pub(super) fn is_behind(plan: &Plan, lanes: &Lanes) -> String {
    let sequence = Postgres.literal(&positions(plan));
    let per_tick = lanes.per_tick();
    format!(
        "coalesce(pg_sequence_last_value({sequence}), 0) / {per_tick} < {}",
        tick(lanes, RECENT_MICROS)
    )
}

/// The key of the advisory lock is a hash of the migration's name. The operator's session holds
/// another advisory lock whose key is made in the same way. The word `position` keeps the two keys
/// apart.
fn lock_key(plan: &Plan) -> i64 {
    fnv::hash(format!("idgen-migrate position {}", plan.name).as_bytes()).cast_signed()
}

/// Returns SQL for the tick of a time that lies `micros_ago` in the past.
fn tick(lanes: &Lanes, micros_ago: i128) -> String {
    let base = lanes.timebase();
    format!(
        "((date_part('epoch', clock_timestamp()) * 1000000)::bigint - ({start_micros})) * 1000 / {tick_nanos}",
        start_micros = base.epoch().as_nanos() / 1_000 + micros_ago,
        tick_nanos = base.tick_nanos()
    )
}

/// Returns an SQL expression that advances the counter, and yields its position. It needs the lock.
fn advance(plan: &Plan, lanes: &Lanes, sequence: &str) -> String {
    let sequence = Postgres.literal(sequence);
    let per_tick = lanes.per_tick();
    let least = i128::from(plan.fence.unwrap_or(0)) * i128::from(per_tick);
    format!(
        "setval({sequence}, greatest({least}, pg_sequence_last_value({sequence}) + 1, {now} * {per_tick}))",
        now = tick(lanes, 0)
    )
}

/// Returns statements that advance the counter and set `p`, if the lock is free. Otherwise `p` is
/// NULL.
///
/// This uses a session-level lock, which can be released without the cost of an exception. But a
/// rollback does not release it, so a query that is cancelled while it holds the lock would block
/// all other writers. The server cancels a function between its statements, so a single expression
/// both takes and releases the lock. An exception handler covers an error inside that expression.
fn try_advance(plan: &Plan, lanes: &Lanes, sequence: &str) -> String {
    fill(
        include_str!("sql/try_advance.sql"),
        &[
            ("lock", &lock_key(plan).to_string()),
            ("advance", &advance(plan, lanes, sequence)),
            ("sequence_literal", &Postgres.literal(sequence)),
        ],
    )
}

/// How PostgreSQL writes the parts of a UUID.
struct Uuid;

impl Pieces for Uuid {
    fn hex(&self, number: &str, digits: usize) -> String {
        format!("lpad(to_hex({number}), {digits}, '0')")
    }

    fn random(&self, digits: usize) -> String {
        // Only the first 12 digits are all random. The 13th is the UUID's version.
        format!("left(replace(gen_random_uuid()::text, '-', ''), {})", digits.min(12))
    }

    fn uuid(&self, pieces: &[String]) -> String {
        format!("({})::uuid", pieces.join(" || "))
    }
}
