//! Waits until a generator may use the first window of its node id.
//!
//! A *window* is a range of ticks in which the generator may issue ids, and a *line* is the
//! generator's counter with its clock. The *drift* is how far ids may run ahead of that clock.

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

/// The window that a lease is about to request.
pub(crate) struct FirstWindow<'a> {
    /// The window begins at this tick or later.
    pub(crate) from: u64,
    /// How far ahead of the clock a window may end.
    pub(crate) reach: Reach,
    /// Set when the lease has ended, which also ends the wait.
    pub(crate) ended: &'a AtomicBool,
    /// Gets the time at which the window begins, if there is a wait.
    pub(crate) announce_wait: &'a dyn Fn(UnixTime),
}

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
/// On success, returns a closure that builds a `LeaseError::Early`. The caller fails with that
/// error if the clock is set back between this wait and the request for the window.
pub(crate) fn wait_for_start<'a>(
    lease: &'a Lease,
    line: &'a dyn Windowed,
    hold: &dyn Hold,
    first_window: FirstWindow<'_>,
) -> Result<impl Fn() -> LeaseError + use<'a>, LeaseError> {
    let FirstWindow { from, reach, ended, announce_wait } = first_window;
    let begins = hold.begins().max(from);
    let base = lease.realm.scheme().timebase;
    let request_at = begins.saturating_sub(request_lead_ticks(lease, line, begins));
    let time_until = move |tick: u64| lease.realm.duration(tick.saturating_sub(line.now()));

    // A previous generator reached the tick `from`, and ran at most `max_drift` ticks ahead of its
    // clock. So its clock must have reached `from - max_drift`.
    let proven_by_old_generator =
        if from > 0 { Some(from.saturating_sub(line.max_drift())) } else { None };

    // `shown` gives the same kind of proof from the store's records or its clock.
    let proven_tick = hold.shown(from)?.max(proven_by_old_generator);

    let what = hold.block().to_string();
    let too_early = move || LeaseError::Early {
        what: what.clone(),
        begins: base.map_or(UnixTime::EPOCH, |base| base.time_of(begins)),
        wait: time_until(request_at),
        recorded: proven_tick.is_some(),
    };

    // If the clock is correct, the wait is never longer than this.
    let longest_wait =
        lease.max_start_wait.max(lease.longest_start()).max(lease.realm.duration(reach.ticks()));

    // Move a clock that was set back, provided that the remaining wait is then acceptable.
    if time_until(request_at) > longest_wait
        && let Some(proven_tick) = proven_tick
        && let Some(ticks_behind) = proven_tick.checked_sub(line.now())
        && lease.realm.duration(request_at.saturating_sub(proven_tick)) <= longest_wait
    {
        let seconds = lease.realm.duration(ticks_behind).as_secs_f64().ceil();
        lease.report(&Event::ClockBehind { seconds });
        line.go_on_from(proven_tick);
        lease.warn_if_ahead(line.now());
    }

    let mut awaited_tick = request_at;
    let mut wait = time_until(request_at);
    if wait > longest_wait {
        return Err(too_early());
    }

    // A hybrid clock must not start with ids that are ahead of the time, so it waits in full.
    if lease.waits_for_window {
        awaited_tick = begins;
        wait = time_until(begins);
    }

    // A scheme without a clock has nothing to wait for.
    let Some(base) = base else { return Ok(too_early) };
    if wait.is_zero() {
        return Ok(too_early);
    }

    announce_wait(base.time_of(begins));
    lease.report(&Event::Waiting { seconds: wait.as_secs_f64() });
    lease.warn_of_wait(wait, base.time_of(awaited_tick));

    // Reuse the generators' wait loop, which sleeps until the `retry` tick of a stall.
    let stall = |now| Stall::ClockRegressed { now, last: begins, retry: awaited_tick };
    let check_clock = || {
        let now = line.now();
        let is_over = now >= awaited_tick || ended.load(Ordering::Relaxed);
        if is_over { Ok(()) } else { Err(stall(now)) }
    };

    // Allow at least twice the expected wait, because a clock that is correcting itself may run
    // slow. There must be some limit, or a clock that stands still would make us wait forever.
    let timeout = longest_wait.max(wait * 2);
    let ticks = LineTicks { line, max_pause: (timeout / 1_000).max(DROP_CHECK_PERIOD) };
    let patience = Patience::new(&ticks, timeout, lease.realm.scheme().name);
    patience.until(stall(line.now()), check_clock).map_err(|_timed_out| too_early())?;
    Ok(too_early)
}

/// How many ticks in advance the lease may request a first window that starts at `begins`.
fn request_lead_ticks(lease: &Lease, line: &dyn Windowed, begins: u64) -> u64 {
    // Only a window that starts when a voted change takes effect (its fence) is requested early.
    // After that time the reserve may be in use, and an early window would end that too soon.
    let starts_at_fence = lease
        .beginning_change()
        .is_some_and(|change| change.configuration.fence_tick(&lease.realm) >= begins);

    let early_ticks = match lease.realm.scheme().timebase {
        Some(base) if starts_at_fence => base.ticks_in(lease.request_lead),
        _ => 0,
    };
    early_ticks.max(line.max_drift())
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
