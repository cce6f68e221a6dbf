//! Checks whether the app's running instances are ready for the next phase. Each must have reached
//! the current phase. Before `dual-write`, its clock must also have reached the time at which new
//! ids begin.

use idgen_core::UnixTime;

use crate::check::{Check, FENCE, INSTANCES};
use crate::options::Options;
use crate::session::Session;
use crate::store::{self, Instance, MigrationState};
use crate::{Error, millis, plural};

/// Whether every instance follows the current phase.
pub(super) async fn instances_follow_phase(
    session: &mut Session,
    state: &MigrationState,
    options: &Options,
) -> Result<Check, Error> {
    let here = reporting_instances(session, state, options).await?;
    if here.is_empty() && store::instances(session, &state.plan.name).await?.is_empty() {
        let name = &state.plan.name;
        let found = format!(
            "no instance of the app ever joined {name}: if the app is running, check that it joins \
             the migration under this name"
        );
        // An app need not use our library, so the check passes, and its text is only a hint.
        return Ok(Check::new(INSTANCES, true, found));
    }

    let late = here.iter().filter(|instance| instance.phase != state.phase);
    let names: Vec<_> =
        late.map(|instance| format!("{} at {}", instance.instance, instance.phase)).collect();
    let phase = state.phase;
    let gone = options.instance_gone;
    let count = plural::counted_as(here.len(), "instance is", "instances are");
    Ok(Check::of_list(INSTANCES, &names, &format!("{count} at {phase}"), |names| {
        format!(
            "not yet at {phase}: {names}; the gate opens when each instance has reached that \
             phase, or has been silent for {gone:?}"
        )
    }))
}

/// Checks that apps can generate new ids now.
///
/// Ticks before the *fence* are reserved for the backfilled ids of old rows. So the operator's
/// clock and the clock of every app instance must have reached the fence.
pub(super) async fn clocks_reached_fence(
    session: &mut Session,
    state: &MigrationState,
    options: &Options,
) -> Result<Check, Error> {
    let base = state.plan.target.lanes()?.timebase();
    let fence = base.time_of(state.plan.fence.unwrap_or(0));
    let now = options.clock.wall();
    let now_in_millis = UnixTime::from_millis(millis::of_instant(now));
    let mut found = format!("apps may write new ids from {fence}; it is now {now_in_millis}");

    let mut slowest = now;
    let database_now = store::now(session).await?;
    for instance in reporting_instances(session, state, options).await? {
        let instance_now = UnixTime::from_millis(instance.wall_at(database_now));
        if instance_now < fence {
            slowest = slowest.min(instance_now);
            found += &format!(", and {instance_now} by the clock of {}", instance.instance);
        }
    }

    let open = slowest >= fence;
    if !open {
        let left = millis::of_instant(fence).saturating_sub(millis::of_instant(slowest));
        found += &format!("; {}", opens_in(left));
    }
    Ok(Check::new(FENCE, open, found))
}

/// Says how long a gate stays closed, in whole seconds.
pub(super) fn opens_in(millis: i64) -> String {
    let seconds = millis.max(1).unsigned_abs().div_ceil(1_000);
    format!("the gate opens in {seconds} s (--patience limits the wait)")
}

/// Checks that the migration's record can be deleted. App instances read the current phase from
/// this record, so the check fails while any instance still uses the migration.
pub(crate) async fn no_instance_remains(
    session: &mut Session,
    state: &MigrationState,
    options: &Options,
) -> Result<Check, Error> {
    let here = reporting_instances(session, state, options).await?;
    let names: Vec<_> = here.into_iter().map(|instance| instance.instance).collect();
    let advice = "deploy a version of the app that does not use it";
    let fault = |names| format!("the migration is still used by {names}: {advice}");
    Ok(Check::of_list(INSTANCES, &names, "no instance uses the migration any more", fault))
}

/// Returns how long an app instance has been silent, in milliseconds.
///
/// Time during which the migration ran its steps does not count. The steps take locks that can keep
/// a healthy instance from reporting, which would make the instance look gone.
fn silent_millis(state: &MigrationState, instance: &Instance, now: i64) -> i64 {
    let (began, ended) = state.steps_millis;
    let ended = if state.is_idle() { ended } else { now };
    let blocked = ended.saturating_sub(began.max(instance.seen_millis)).max(0);
    now.saturating_sub(instance.seen_millis).saturating_sub(blocked)
}

/// The instances that still report.
async fn reporting_instances(
    session: &mut Session,
    state: &MigrationState,
    options: &Options,
) -> Result<Vec<Instance>, Error> {
    // All these times are by the database's clock.
    let now = store::now(session).await?;
    let gone = millis::of_duration(options.instance_gone);
    let mut all = store::instances(session, &state.plan.name).await?;
    all.retain(|instance| silent_millis(state, instance, now) <= gone);
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Phase;
    use crate::schema::example;

    #[test]
    fn time_blocked_by_steps_does_not_count_as_silence() {
        let state = |under_way, steps_millis| MigrationState {
            phase: Phase::Swapped,
            version: 1,
            paused: false,
            plan: example(),
            under_way,
            steps_millis,
        };
        let instance = |seen_millis| Instance {
            instance: "web-1".into(),
            phase: Phase::ReadingNew,
            seen_millis,
            wall_millis: 0,
            compared: 0,
            mismatches: 0,
        };
        let silent = |state: &MigrationState, seen| silent_millis(state, &instance(seen), 100_000);
        let none = state(None, (0, 0));
        assert_eq!(silent(&none, 95_000), 5_000);
        // It is now 100 s, and the migration ran steps from 40 s to 98 s. That time is not counted,
        // so an instance that last reported at 39 s has been silent for 1 s + 2 s.
        let ended = state(None, (40_000, 98_000));
        assert_eq!(silent(&ended, 39_000), 3_000);
        assert_eq!(silent(&ended, 60_000), 2_000);
        assert_eq!(silent(&ended, 99_000), 1_000);
        // The instance was gone before the steps began.
        assert_eq!(silent(&ended, 5_000), 37_000);
        let going = state(Some(Phase::OldWritesStopped), (40_000, 20_000));
        assert_eq!((silent(&going, 39_000), silent(&going, 5_000)), (1_000, 35_000));
    }
}
