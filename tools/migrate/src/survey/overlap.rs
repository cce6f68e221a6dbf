//! Keeps new 64-bit ids apart from old integer keys.
//!
//! A row from before the target's epoch gets an id of the earliest allowed tick. The ids of tick 0
//! are small numbers, which may be the old ids of other rows. An old link would then show another
//! row. So old rows begin at a later tick.

use idgen_core::UnixTime;

use crate::check::{Check, OVERLAP};
use crate::engine::dialect;
use crate::object::Object;
use crate::schema::{Kind, Plan, Question, ROOT};
use crate::session::Session;
use crate::target::Lanes;
use crate::{Error, millis, plural};

/// New ids exceed this number, and so every 32-bit key.
const NARROW_KEYS: u128 = 1 << 32;

/// How far old rows may move past the epoch to avoid larger keys. Rows that were created in that
/// period lose their exact time.
const LONGEST_DELAY_MILLIS: i64 = 24 * 60 * 60 * 1_000;

pub(crate) fn can_overlap(plan: &Plan) -> bool {
    plan.key().column.kind == Kind::Integer && !plan.target.is_uuid() && !plan.widens()
}

/// Returns the earliest time that a new id may contain, in Unix milliseconds.
pub(super) async fn earliest_millis(session: &mut Session, plan: &Plan) -> Result<i64, Error> {
    if !can_overlap(plan) {
        return Ok(plan.target.epoch_millis);
    }

    let sql = session.sql();
    let greatest = sql.read(&format!("max({})", sql.quote(&plan.key().column.name)), Kind::Integer);
    let query = format!("SELECT {greatest} FROM {}", sql.table(plan, ROOT));
    // An empty table has no key, and a negative key equals no new id.
    let greatest = session.text(&query, &[]).await?.and_then(|key| key.parse().ok()).unwrap_or(0);
    Ok(millis_beyond_keys(&plan.target.lanes()?, greatest))
}

fn millis_beyond_keys(lanes: &Lanes, greatest_key: u128) -> i64 {
    let epoch = millis::of_instant(lanes.timebase().epoch());

    // The table keeps growing during the migration, so leave room for as many keys again.
    let beyond_keys = first_millis_above(lanes, NARROW_KEYS.max(greatest_key.saturating_mul(2)));
    if beyond_keys.saturating_sub(epoch) <= LONGEST_DELAY_MILLIS {
        beyond_keys
    } else {
        first_millis_above(lanes, NARROW_KEYS)
    }
}

/// Returns the first Unix millisecond from which all ids exceed `number`.
fn first_millis_above(lanes: &Lanes, number: u128) -> i64 {
    // The ids of a tick exceed those of all earlier ticks, so a binary search finds the tick.
    let mut low = 0;
    let mut high = lanes.last_tick();
    while low < high {
        let middle = low + (high - low) / 2;
        if lanes.least_of(middle).is_ok_and(|id| id > number) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }

    // Round up if the tick begins within a millisecond.
    let start = lanes.timebase().time_of(low);
    let whole = millis::of_instant(start);
    whole.saturating_add(i64::from(UnixTime::from_millis(whole) < start))
}

/// Returns a check if some row's new id is the old id of another. That happens with very large keys, and
/// if a plan lets old rows begin at the epoch.
pub(crate) async fn check(session: &mut Session, plan: &Plan) -> Result<Option<Check>, Error> {
    let sql = dialect(plan.engine);
    let table = sql.table(plan, ROOT);
    let old = sql.quote(&plan.key().column.name);
    let new = sql.quote(&plan.key().new);
    let query = format!(
        "SELECT count(*) FROM {table} n JOIN {table} o ON o.{old} = n.{new} \
         WHERE n.{new} <= (SELECT max({old}) FROM {table}) AND n.{new} <> n.{old}"
    );
    let count = session.number(&query, &[]).await?;
    if count == 0 {
        return Ok(None);
    }

    let found = format!(
        "an old link can show the wrong row: {rows} of {table} {have} a new id that is another \
         row's old id; make the app tell old links from new ones by their path, or {start_again}",
        rows = plural::rows(count),
        table = plan.root().name,
        have = plural::form(count, "has", "have"),
        start_again = plan.wording().starting_again
    );
    let question = Question::new(OVERLAP, Object::Migration, found);
    Ok(Some(Check { open: plan.is_answered(&question), ..question.into_check() }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::target::Target;

    /// Returns the lanes of a layout with 22 bits below its tick, and the epoch 0.
    fn lanes(tick_nanos: u64) -> Lanes {
        Target { tick_nanos, ..Target::bigint() }.lanes().unwrap()
    }

    #[test]
    fn old_rows_begin_above_twice_the_greatest_key_unless_that_takes_over_a_day() {
        let lanes = lanes(1_000_000);
        let half_a_day = 43_200_000 << 22;
        for (greatest_key, millis) in [
            (0, 1_025),
            (1 << 31, 1_025),
            (1 << 32, 2_049),
            (half_a_day - 1, 86_400_000),
            (half_a_day, 1_025),
            (u64::MAX.into(), 1_025),
        ] {
            assert_eq!(millis_beyond_keys(&lanes, greatest_key), millis, "{greatest_key}");
        }
    }

    #[test]
    fn a_tick_that_begins_within_a_millisecond_is_rounded_up() {
        // Tick 1,025 begins at 102.5 ms.
        assert_eq!(millis_beyond_keys(&lanes(100_000), 0), 103);
    }
}
