//! Waits until a generator may use the first window of its node id.

use core::time::Duration;
use std::sync::atomic::{AtomicBool, Ordering};

use idgen_core::clock::Ticks;
use idgen_core::generator::Patience;
use idgen_core::{Stall, UnixTime, Windowed};

use crate::rules::grant::Reach;
use crate::{Event, Hold, Lease, LeaseError};

/// The time between checks for a dropped generator, while a lease waits for its first window. The
/// checks are further apart if the wait takes minutes.
const DROP_CHECK_PERIOD: Duration = Duration::from_millis(100);

/// Waits until the clock allows the first window to begin. The window begins at the node id's first
/// free tick, or at `from` if that is later.
///
/// The wait is normally short, because the previous holder can have reserved ticks only a little
/// ahead of the clock: by the store's `longest_window` at most.
///
/// A longer wait suggests that the wall clock was set back, say from 12:00 to 11:00. This function
/// then looks for proof that some clock had already reached 12:00. The proof is either an earlier
/// holder's record in the store, or the tick that a previous generator reached in this process or
/// its parent. If there is proof, the function tells the generator's clock to continue from 12:00.
///
/// Leases of the process share the clock, so moving it affects them all. It is therefore not
/// moved in these cases:
///
/// - The store is new. A new store always puts its first window in the future, so that window is no
///   sign of a wrong clock.
/// - The store would refuse the window even if the clock were moved. [`Hold::shown`] then returns
///   an error, before the clock is touched.
///
/// `announce` gets the time at which the window begins, if the function has to wait for it.
///
/// On success, returns a closure that builds a `LeaseError::Early`. The caller fails with that
/// error if the clock is set back between this wait and the request for the window.
pub(crate) fn wait_for_start<'a>(
    lease: &'a Lease,
    line: &'a dyn Windowed,
    hold: &dyn Hold,
    from: u64,
    reach: Reach,
    ended: &AtomicBool,
    announce: &dyn Fn(UnixTime),
) -> Result<impl Fn() -> LeaseError + use<'a>, LeaseError> {
    let begins = hold.begins().max(from);
    let base = lease.realm.scheme().timebase;
    // After a voted change has taken effect (its fence), the reserve may be in use, and an early
    // window would end that too soon.
    let is_at_fence =
        lease.origin().is_some_and(|it| it.configuration.fence(&lease.realm) >= begins);
    let early = base.filter(|_| is_at_fence).map_or(0, |base| base.ticks_in(lease.early));
    let lead = early.max(line.max_drift());
    let mut first = begins.saturating_sub(lead);
    let time = move |ticks| lease.realm.duration(ticks);
    let left = move || time(first.saturating_sub(line.now()));
    // A previous generator reached the tick `from`, and ran at most `max_drift` ticks ahead of its
    // clock. So its clock must have reached `from - max_drift`.
    let own = (from > 0).then(|| from.saturating_sub(line.max_drift()));
    let shown = hold.shown(from)?.max(own);
    let what = hold.block().to_string();
    let recorded = shown.is_some();
    let early = move || LeaseError::Early {
        what: what.clone(),
        begins: base.map_or(UnixTime::EPOCH, |base| base.time_of(begins)),
        wait: left(),
        recorded,
    };
    // The longest wait that we accept. If the clock is correct, the wait is never longer than this.
    let bound = lease.max_start_wait.max(lease.longest_start()).max(time(reach.ticks()));
    if left() > bound
        && let Some(shown) = shown
        && let Some(behind) = shown.checked_sub(line.now())
        && time(first.saturating_sub(shown)) <= bound
    {
        lease.report(&Event::ClockBehind { seconds: time(behind).as_secs_f64().ceil() });
        line.go_on_from(shown);
        lease.warn_if_ahead(line.now());
    }
    let mut wait = left();
    if wait > bound {
        return Err(early());
    }
    if lease.waits_for_window {
        first = begins;
        wait = time(first.saturating_sub(line.now()));
    }
    let Some(base) = base.filter(|_| !wait.is_zero()) else { return Ok(early) };
    announce(base.time_of(begins));
    lease.report(&Event::Waiting { seconds: wait.as_secs_f64() });
    lease.warn_of_wait(wait, base.time_of(first));
    let stall = |now| Stall::ClockRegressed { now, last: begins, retry: first };
    let reached = || match line.now() {
        now if now < first && !ended.load(Ordering::Relaxed) => Err(stall(now)),
        _ => Ok(()),
    };
    // Allow at least twice the expected wait, because a clock that is correcting itself may run
    // slow. There must be some limit, or a clock that stands still would make us wait forever.
    let most = bound.max(wait * 2);
    let ticks = LineTicks { line, max_pause: (most / 1_000).max(DROP_CHECK_PERIOD) };
    let patience = Patience::new(&ticks, most, lease.realm.scheme().name);
    patience.until(stall(line.now()), reached).map_err(|_| early())?;
    Ok(early)
}

/// Wraps a generator's clock, and splits a long wait into short pauses. Between the pauses, the
/// caller can check whether the generator was dropped.
struct LineTicks<'a> {
    line: &'a dyn Windowed,
    /// The longest pause between two checks.
    max_pause: Duration,
}

impl Ticks for LineTicks<'_> {
    fn now(&self) -> u64 {
        self.line.now()
    }

    fn wait_for(&self, tick: u64, at_most: Duration) -> Duration {
        let pause = at_most.min(self.max_pause);
        // The caller adds up the returned durations until it reaches its time limit. Report at
        // least half of the pause, so that it reaches the limit even if the clock stands still.
        self.line.wait_for(tick, pause).max(pause / 2)
    }
}
