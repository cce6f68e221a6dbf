//! Keeps a second attempt from giving the ids of the first one to other rows.
//!
//! A rollback to `planned` drops the new ids, but links, caches and other systems may still hold
//! them. A 64-bit id depends only on its node id, its time, and the rows before it. So after a delete,
//! a second backfill would move known ids to other rows. UUIDs are safe, because they end in random
//! bits.
//!
//! Each such rollback leaves an [`Attempt`] in the audit trail, which outlives `forget`.

use idgen_core::UnixTime;
use serde::{Deserialize, Serialize};

use crate::check::REUSE;
use crate::object::Object;
use crate::options::Options;
use crate::schema::{Order, Plan, Question, full_name};
use crate::session::Session;
use crate::store::{self, Entry, Note};
use crate::target::Target;
use crate::{Error, Phase, millis};

// Stored text: the event of an entry whose detail is an `Attempt`.
pub(super) const ROLLED_BACK: &str = "dropping the new ids";

/// The ids that a migration had generated when it was rolled back to `planned`.
// Stored text: the names of the fields.
#[derive(Serialize, Deserialize)]
struct Attempt {
    table: String,
    target: Target,
    /// If not, only the triggers' node id was used.
    has_backfilled: bool,
    /// The later of the rollback and the fence, in Unix milliseconds.
    until_millis: i64,
}

impl Attempt {
    /// Whether the backfill of `plan` has a node id that this attempt has used, in the same scheme.
    fn shares_ids_with(&self, plan: &Plan) -> bool {
        let Target { backfill_lane, trigger_lane, .. } = self.target;
        let node = plan.target.backfill_lane;
        let is_used = node == trigger_lane || (self.has_backfilled && node == backfill_lane);

        let scheme = self.target.scheme.clone();
        is_used
            && self.target == Target { scheme, backfill_lane, trigger_lane, ..plan.target.clone() }
    }
}

/// Records the attempt, before a rollback drops its ids.
pub(crate) async fn record(
    session: &mut Session,
    plan: &Plan,
    options: &Options,
) -> Result<(), Error> {
    let fence = plan.fence.unwrap_or(0);
    let fence = millis::of_instant(plan.target.lanes()?.timebase().time_of(fence));
    let now = store::now(session).await?.max(millis::of_instant(options.clock.wall()));

    let attempt = Attempt {
        table: full_name(plan.root()),
        target: plan.target.clone(),
        has_backfilled: !store::chunks(session, &plan.name, 0).await?.is_empty(),
        until_millis: now.max(fence),
    };
    let entry = Note::new(options, ROLLED_BACK, store::json(&attempt)?);
    store::note(session, &plan.name, &entry).await
}

/// Asks for a decision if the backfill could repeat the ids of an earlier attempt. In key order it
/// cannot, because of [`postpone`].
pub(crate) async fn question(
    session: &mut Session,
    plan: &Plan,
) -> Result<Option<Question>, Error> {
    if matches!(plan.order, Order::Key { .. }) {
        return Ok(None);
    }

    let attempts = earlier_attempts(session, plan).await?;
    let sharing = attempts.iter().filter(|attempt| attempt.shares_ids_with(plan));
    let Some(until) = sharing.map(|attempt| attempt.until_millis).max() else { return Ok(None) };

    let table = plan.root().name.clone();
    let time = UnixTime::from_millis(until).to_string();
    let text = format!(
        "a migration of {table} was rolled back at about {time}, and the backfill could give its ids \
         to other rows: forget the migration, and start again with --key-order, or with an unused \
         node id for the backfill (--node-ids and --never-leased), which you first take out of each \
         store's range; \
         accept this only if none of those ids was kept anywhere, or it may lead to another row"
    );
    Ok(Some(Question::new(REUSE, Object::Attempt { table, time }, text)))
}

/// Moves the fence, and the ids of a backfill in key order, beyond the ids of all earlier attempts.
/// Call it before the fence is chosen.
pub(crate) async fn postpone(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    let attempts = earlier_attempts(session, plan).await?;
    let Some(until) = attempts.iter().map(|attempt| attempt.until_millis).max() else {
        return Ok(());
    };

    // Begin in the next tick, because the last one may have ids.
    let tick_millis = i64::try_from(plan.target.tick_nanos.div_ceil(1_000_000)).unwrap_or(i64::MAX);
    let until = until.saturating_add(tick_millis);
    if let Order::Key { millis } = &mut plan.order {
        *millis = until.max(*millis);
    }
    plan.progress.used_until = Some(until);
    Ok(())
}

pub(super) fn can_repeat_ids(plan: &Plan) -> bool {
    !plan.widens() && !plan.target.is_uuid()
}

/// Lists the attempts on the plan's table, under any name.
async fn earlier_attempts(session: &mut Session, plan: &Plan) -> Result<Vec<Attempt>, Error> {
    let mut attempts = Vec::new();
    if !can_repeat_ids(plan) {
        return Ok(attempts);
    }

    for name in store::migration_names(session).await? {
        let trail = store::trail(session, &name).await?;
        let may_be_of_table = name == plan.name || name == plan.root().name;
        for entries in trail.split_inclusive(|entry| entry.enters(Phase::Planned)) {
            match entries.iter().find(|entry| entry.event == ROLLED_BACK) {
                Some(entry) => attempts.push(store::parsed(&entry.detail)?),
                None if may_be_of_table => attempts.extend(unrecorded_attempt(plan, entries)?),
                None => {}
            }
        }
    }
    attempts.retain(|attempt| {
        attempt.table == full_name(plan.root()) && attempt.target != Target::bigint()
    });
    Ok(attempts)
}

/// If `entries` end with a rollback to `planned` that recorded no attempt, assumes that
/// it had the plan's scheme and node ids.
fn unrecorded_attempt(plan: &Plan, entries: &[Entry]) -> Result<Option<Attempt>, Error> {
    let Some(rollback) = entries.last().filter(|entry| entry.enters(Phase::Planned)) else {
        return Ok(None);
    };

    // Its fence was no later than one that is chosen at the time of the rollback.
    let lanes = plan.target.lanes()?;
    let fence = plan.fence_at(UnixTime::from_millis(rollback.at_millis))?;
    Ok(Some(Attempt {
        table: full_name(plan.root()),
        target: plan.target.clone(),
        has_backfilled: entries.iter().any(|entry| entry.enters(Phase::Backfilling)),
        until_millis: millis::of_instant(lanes.timebase().time_of(fence)),
    }))
}
