//! Connects one generator to one leased node id, and passes the store's windows to the generator.
//!
//! A *window* is a range of ticks in which the generator may issue ids. A *line* is the generator's
//! counter, and the *switch* decides which of a lease's lines is in use. The *era* is a number that
//! changes when the process may have been restored from a snapshot.

use core::time::Duration;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, TryLockError};

use idgen_core::clock::{Clock, SystemClock};
use idgen_core::generator::ErasedGenerator;
use idgen_core::{UnixTime, Window, WindowError, Windowed, restore};
use idgen_fork::generation;

use super::first_window::{FirstWindow, wait_for_start};
use super::generators::{Generators, clamp_to_layout};
use super::interval::Progress;
use super::rest::Activity;
use super::switch::{HasLine, SwitchGuard};
use crate::process::lock;
use crate::rules::configuration::Configuration;
use crate::rules::grant::{Reach, Refusal};
use crate::{Ask, Block, Event, Hold, Interval, Lease, LeaseError, Realm, Store, StoreError};

/// The greatest factor by which an [`Interval::Count`] may grow.
const MAX_INTERVAL_GROWTH: u64 = 64;

/// How many times a lease tries to start, if it keeps losing the node id before the first window.
const MAX_START_ATTEMPTS: u32 = 3;

/// A node id that this process has leased, outside the reserve. A forked child never sees those of
/// its parent.
pub(crate) struct LeasedNode {
    /// The generator's index in the switch.
    pub(crate) index: usize,
    /// The [era](restore::era) in which the current window was requested. In a later era the
    /// process may be one of several copies with this window, so the window is *dropped*: it is
    /// neither used nor given back. Synchronised like `end`.
    era: AtomicU64,
    /// The era of the oldest request that has not been answered with a window, or 0. A store may
    /// answer a later request with the window of that one. Only used under the lock of `hold`.
    request_era: AtomicU64,
    /// The store's handle for the node id, or `None` once the node id is released.
    ///
    /// This mutex is held during calls to the store, so a thread that must not block never locks it.
    /// It is locked before the switch.
    pub(crate) hold: Mutex<Option<Box<dyn Hold>>>,
    /// The leased block of node ids.
    block: Block,
    /// The block's [term](Hold::term), which grows when the hold follows a move. Synchronised like `end`.
    term: AtomicU64,
    /// Whether the process has given up this node id. The flag is set before the store is told, so
    /// the store might still list the node id as held.
    ///
    /// `release` must not give back any ticks of an abandoned node id, so it has to see this flag.
    /// Relaxed ordering is enough, because of the mutex `hold`: `abandon` sets the flag before it
    /// locks the mutex, and `release` reads the flag with the mutex locked. No other reader depends
    /// on the flag for safety.
    abandoned: AtomicBool,
    /// The first tick after the current window. Written under the lock of `hold`. Threads without
    /// the lock only report the value, so relaxed ordering suffices.
    end: AtomicU64,
    /// The first tick of the first window.
    pub(crate) first: u64,
    /// The tick to which the generator last jumped because there was a gap between two windows. For
    /// example, if one window ends at 100 and the next starts at 150, this is 150.
    ///
    /// A jump advances the generator although it has issued no id. The keeper thread must not
    /// mistake that for use of the lease. Synchronised like `end`.
    jumped_to: AtomicU64,
    /// How often an idle lease must contact the store: see [`rest_period`](Hold::rest_period).
    pub(crate) rest_period: Option<Duration>,
    /// How long the keeper thread may wait between two calls of `Hold::keep`.
    pub(crate) keep_period: Duration,
    /// The number of ticks to reserve at a time. Synchronised like `end`.
    interval: AtomicU64,
    /// The [`margin_limit`] of the current window. Synchronised like `end`.
    margin_limit: AtomicU64,
    /// The limit up to which `interval` may grow.
    max_interval: u64,
    /// How far ahead of the clock the window may reach.
    reach: Reach,
}

/// The circumstances in which a lease takes a node id.
#[derive(Clone, Copy)]
pub(crate) struct NodeRequest<'a> {
    /// The first window begins at this tick or later.
    pub(crate) from: u64,
    /// Whether the previous node id has [dropped](LeasedNode::has_dropped_window) its window.
    pub(crate) is_restored: bool,
    /// Set when the application ends the lease or cancels its start. No window is requested then.
    pub(crate) ended: &'a AtomicBool,
    /// Gets the time of the first window, if the request has to wait for it.
    pub(crate) announce_wait: &'a dyn Fn(UnixTime),
    /// Gets each error after which the store tries again by itself.
    pub(crate) announce_failure: &'a dyn Fn(Arc<StoreError>),
}

impl<'a> NodeRequest<'a> {
    /// The request for the first node id in a namespace. It announces nothing.
    pub(crate) fn first(ended: &'a AtomicBool) -> Self {
        Self { from: 0, is_restored: false, ended, announce_wait: &drop, announce_failure: &drop }
    }

    fn check_not_ended(&self) -> Result<(), LeaseError> {
        if self.ended.load(Ordering::Relaxed) { Err(LeaseError::Ended) } else { Ok(()) }
    }
}

impl LeasedNode {
    /// Takes a node id in the lease's namespace, or in a later one if that has ended. Returns the
    /// lease of that namespace too.
    pub(crate) fn begin(
        mut lease: Lease,
        generators: &Generators<impl ErasedGenerator>,
        ended: &AtomicBool,
    ) -> Result<(Lease, Self), LeaseError> {
        let mut starts = 1;
        loop {
            match Self::acquire(&lease, generators, NodeRequest::first(ended)) {
                Ok(node) => {
                    // These settings apply only to the start. Calls would fail if a later node id
                    // waited as long as `waits_for_window` demands.
                    lease.waits_for_window = false;
                    lease.request_lead = Duration::ZERO;
                    lease.is_quiet = false;
                    return Ok((lease, node));
                }
                // The store has lost its records while this process waited for its first window.
                Err(LeaseError::Store(error)) if error.is_lost() && starts < MAX_START_ATTEMPTS => {
                    starts += 1
                }
                Err(LeaseError::Store(error)) if error.is_replaced() => {
                    // If the lease cannot follow the change, the store's error says what to deploy.
                    let Some(change) = lease.ending_change() else {
                        return Err(LeaseError::Store(error));
                    };
                    let next = lease.for_configuration(&change.configuration);
                    lease = next.map_err(|_| LeaseError::Store(error))?;
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// Takes a node id, builds a generator, waits until the first window may begin, and requests
    /// that window. The generator gets it later, from [`open`](Self::open).
    ///
    /// It would be wrong to request the window first and wait afterwards, for two reasons:
    ///
    /// - The window could end too far ahead of the clock. The limit is the store's
    ///   `longest_window`.
    /// - If the wait then failed, the unused window would still have raised the node id's
    ///   high-water mark (the end of its reserved ticks).
    pub(crate) fn acquire(
        lease: &Lease,
        generators: &Generators<impl ErasedGenerator>,
        request: NodeRequest<'_>,
    ) -> Result<Self, LeaseError> {
        let NodeRequest { mut from, is_restored, ended, announce_wait, announce_failure } = request;
        request.check_not_ended()?;
        let fork_generation = generation();
        let era = restore::era();

        let events = |event| match event {
            Event::Failed { error } => announce_failure(error),
            event => lease.report(&event),
        };
        check_predecessor(lease)?;
        let mut hold = generators.acquire_block(lease, &lease.store, &lease.realm, &events)?;
        request.check_not_ended()?;
        recall_deployed_layout(lease)?;

        let index = generators.find_or_build(lease, hold.block())?;
        let line = generators.line(index);
        let reach = lease.reach();

        // This process may have held the node id before, and the store may have forgotten that. The
        // reused generator accepts no tick twice, so begin after its last window.
        let line_end = generators.switch.end(index);
        if line_end > hold.begins() {
            from = from.max(line_end);
        }
        let intervals = intervals(lease, line, reach)?;

        if is_restored {
            catch_up_with_store(line, &*hold, reach);
        }
        let make_too_early_error =
            wait_for_start(lease, line, &*hold, FirstWindow { from, reach, ended, announce_wait })?;
        request.check_not_ended()?;
        if fork_generation != generation() {
            // An event callback forked, and this is the child. The node id belongs to the parent.
            return Err(LeaseError::Forked);
        }

        let progress =
            Progress { now: line.now(), reached: hold.begins().max(from), end: hold.begins() };
        // `ask` returns `None` if the clock was set back after the wait.
        let ask = progress.ask(intervals.initial, reach).ok_or_else(make_too_early_error)?;
        let ask = clamp_to_layout(line, ask).map_err(|ask| past_end_error(line, ask))?;

        let window =
            hold.grant(ask).inspect_err(|error| rewind_clock_if_ahead(line, ask, error))?;
        generators.counter_limit.note_store_time(lease, &*hold);

        // The store may grant earlier ticks than requested. Skip those, and fail if none are left.
        let first = Window::new(window.start().max(from), window.end())?.start();
        lease.report(&Event::Granted { start: window.start(), end: window.end() });

        let granted = Progress { now: line.now(), reached: first, end: window.end() };
        Ok(Self {
            margin_limit: AtomicU64::new(margin_limit(lease, &*hold, ask, granted)),
            end: AtomicU64::new(window.end()),
            first,
            jumped_to: AtomicU64::new(0),
            rest_period: hold.rest_period(),
            keep_period: hold.keep_period(),
            index,
            era: AtomicU64::new(era),
            request_era: AtomicU64::new(0),
            block: hold.block(),
            term: AtomicU64::new(hold.term()),
            abandoned: AtomicBool::new(false),
            hold: Mutex::new(Some(hold)),
            interval: AtomicU64::new(intervals.initial),
            max_interval: intervals.max,
            reach,
        })
    }

    /// Makes the generator the current one, with its first window.
    pub(crate) fn open(&self, guard: &SwitchGuard<'_, impl HasLine>) {
        guard.open(self.index, self.first..self.end(), self.era());
    }

    /// Keeps the node id without renewing the window.
    pub(crate) fn keep_resting(&self, line: &dyn Windowed) -> Result<(), StoreError> {
        // An idle process may be snapshotted at any time. Make its next id check for a restore.
        line.watch_for_restore();
        match lock(&self.hold).as_mut() {
            Some(hold) => hold.keep_resting(),
            None => Ok(()),
        }
    }

    /// Whether the window was dropped because the process may be a restored snapshot, and no later
    /// window has been granted.
    pub(crate) fn has_dropped_window(&self) -> bool {
        self.era() != restore::era()
    }

    /// The era in which the current window was requested.
    pub(crate) fn era(&self) -> u64 {
        self.era.load(Ordering::Relaxed)
    }

    /// The generator's progress and the current time, from which the keeper decides whether the
    /// lease is idle. The time comes from the generator's clock, or from the system if the scheme
    /// has no clock.
    pub(crate) fn activity(&self, lease: &Lease, line: &dyn Windowed) -> Activity {
        let now = match lease.realm.scheme().timebase {
            Some(_) => lease.realm.duration(line.now()),
            None => SystemClock.monotonic(),
        };

        let jumped_to = self.jumped_to.load(Ordering::Relaxed);
        let reached = line.reached();
        let used = if reached == jumped_to { None } else { Some(reached) };
        Activity { now, used }
    }

    /// Gets the next window if half of the current window is used up.
    pub(crate) fn renew(
        &self,
        lease: &Lease,
        generators: &Generators<impl ErasedGenerator>,
    ) -> Result<Option<Window>, StoreError> {
        let line = generators.line(self.index);
        let mut hold = lock(&self.hold);
        let Some(hold) = hold.as_mut() else { return Ok(None) };
        self.term.store(hold.term(), Ordering::Relaxed);

        let era = restore::era();
        let end = self.end();
        let interval = self.interval();

        // If the process may be a restored snapshot, another copy may be using the same window.
        // Stop the generator, and treat the window as used up.
        let is_dropped = self.era() != era;
        if is_dropped {
            line.revoke();
        }
        let now = line.now();
        let reached = if is_dropped { end } else { line.reached() };

        // After a dropped window, ask only when the generator can use the next one.
        let is_early = is_dropped && now.saturating_add(line.max_drift()) < end;
        let ask = if is_early {
            None
        } else {
            Progress { now, reached, end }.ask_if_due(interval, self.renewal_margin(), self.reach)
        };
        let Some(Ok(ask)) = ask.map(|ask| clamp_to_layout(line, ask)) else {
            // No renewal is due, or the layout has no ticks left.
            hold.keep()?;
            return Ok(None);
        };

        let (window, request_era) = self.request_window(&mut **hold, ask, era)?;
        generators.counter_limit.note_store_time(lease, &**hold);
        if window.end() <= end {
            return Ok(None); // the store has nothing new yet
        }

        if is_dropped {
            catch_up_with_store(line, &**hold, self.reach);
        } else if interval < self.max_interval && (reached >= end || line.now() >= window.end()) {
            // The store is too slow for this interval: the last window was used up before the new
            // window arrived, or the new window has already expired.
            let doubled = interval.saturating_mul(2).min(self.max_interval);
            self.interval.store(doubled, Ordering::Relaxed);
        }

        let ticks = window.start()..window.end();
        let start = generators.switch.lock().open(self.index, ticks, request_era);
        if let Some(start) = start {
            let has_jumped = start > end || is_dropped;
            if has_jumped {
                self.jumped_to.store(start, Ordering::Relaxed);
            }
        }

        let granted = Progress { now: line.now(), reached: line.reached(), end: window.end() };
        self.margin_limit.store(margin_limit(lease, &**hold, ask, granted), Ordering::Relaxed);
        self.era.store(request_era, Ordering::Relaxed);
        self.end.store(window.end(), Ordering::Relaxed);
        Ok(Some(window))
    }

    /// Requests a window in the era `era`. Returns it with the era in which it was first requested.
    ///
    /// After a failed request, the store may answer the retry with the window of that request. If a
    /// snapshot was restored in between, other copies of the process can get the same window. So the
    /// era of the oldest unanswered request is the one that counts.
    fn request_window(
        &self,
        hold: &mut dyn Hold,
        ask: Ask,
        era: u64,
    ) -> Result<(Window, u64), StoreError> {
        // The exchange fails, as intended, if an earlier request has left its era.
        let _ = self.request_era.compare_exchange(0, era, Ordering::Relaxed, Ordering::Relaxed);
        let window = hold.grant(ask)?;
        Ok((window, self.request_era.swap(0, Ordering::Relaxed)))
    }

    /// The first tick after the current window.
    pub(crate) fn end(&self) -> u64 {
        self.end.load(Ordering::Relaxed)
    }

    /// The present length of an interval, in ticks.
    pub(crate) fn interval(&self) -> u64 {
        self.interval.load(Ordering::Relaxed)
    }

    /// The next renewal is due when the window has this many ticks left.
    pub(crate) fn renewal_margin(&self) -> u64 {
        (self.interval() / 2).min(self.margin_limit.load(Ordering::Relaxed))
    }

    /// Stops the generator and frees the node id. Returns the first tick that the generator has not
    /// used.
    ///
    /// Unlike `release`, this does not give the unused ticks back to the store, because another
    /// process may hold the node id already. If a renewal is in progress, this call blocks until it
    /// has finished.
    pub(crate) fn abandon(&self, generators: &Generators<impl ErasedGenerator>) -> u64 {
        self.mark_abandoned();
        let mut held = lock(&self.hold);
        let reached = generators.switch.lock().seal(self.index);
        *held = None;
        reached
    }

    /// Flags the node id as abandoned, so that none of its ticks are given back.
    pub(crate) fn mark_abandoned(&self) {
        self.abandoned.store(true, Ordering::Relaxed);
    }

    /// Whether the node id was given up, so that this generator issues no more ids.
    pub(crate) fn is_abandoned(&self) -> bool {
        self.abandoned.load(Ordering::Relaxed)
    }

    /// Gives the unused ticks back to the store, and waits for the disk. Other threads may still be
    /// using the generator.
    pub(crate) fn release(&self, lease: &Lease, generators: &Generators<impl ErasedGenerator>) {
        let mut held = lock(&self.hold);
        let reached = generators.switch.lock().seal(self.index).max(self.first);
        let Some(hold) = held.take() else { return };
        let was_abandoned = self.abandoned.swap(true, Ordering::Relaxed);
        if was_abandoned {
            return;
        }
        drop(held);

        // Another copy of this process may be using a dropped window, so nothing is given back.
        if self.has_dropped_window() {
            return;
        }

        let block = hold.block();
        // If the release fails, the rest of the window is wasted, as after a crash.
        if hold.release(reached.max(self.jumped_to.load(Ordering::Relaxed))).is_ok() {
            lease.report(&Event::Released { block });
        }
    }

    /// Returns the leased block of node ids and its term (see `Hold::term`), or `None` if the block
    /// was given up. The call never blocks.
    pub(crate) fn held(&self) -> Option<(Block, u64)> {
        if self.is_abandoned() {
            return None;
        }
        Some((self.block, self.term.load(Ordering::Relaxed)))
    }

    /// Whether the keeper thread is waiting for the store. This call never blocks.
    pub(crate) fn is_renewing(&self) -> bool {
        matches!(self.hold.try_lock(), Err(TryLockError::WouldBlock))
    }
}

/// Limits the [renewal margin](LeasedNode::renewal_margin) of a window that was just granted. Returns
/// half of its remaining ticks if the store has shortened it, and otherwise `u64::MAX`.
///
/// If this machine's clock is 7 s ahead, a request for 10 s gets only 4 s. With the usual margin of
/// 5 s, each such window would be due for renewal at once.
fn margin_limit(lease: &Lease, hold: &dyn Hold, ask: Ask, granted: Progress) -> u64 {
    let has_clock = lease.realm.scheme().timebase.is_some();
    let is_shortened = granted.end < ask.from.saturating_add(ask.length);

    // A borrower's hold reports no time limit. It paces its requests itself, and hands out short
    // windows as they arrive.
    let has_time_limit = hold.latest_time().is_some();
    let ends_at_voted_change = || {
        let change = lease.ending_change();
        change.is_some_and(|change| change.configuration.fence_tick(&lease.realm) == granted.end)
    };

    if has_clock && is_shortened && has_time_limit && !ends_at_voted_change() {
        granted.ticks_left().div_ceil(2)
    } else {
        u64::MAX
    }
}

/// The error for a request that lies entirely after the layout's last tick.
fn past_end_error(line: &dyn Windowed, ask: Ask) -> WindowError {
    WindowError::PastEnd {
        start: ask.from,
        end: ask.from.saturating_add(ask.length),
        last: line.last_tick(),
    }
}

/// Refuses a successor that was planned for other old ids than the store has issued under that name.
/// Its ids could repeat those.
fn check_predecessor(lease: &Lease) -> Result<(), StoreError> {
    let Some(succession) = &lease.configured_succession else { return Ok(()) };
    // A vote began from the store's own record, and its file may name an even earlier namespace.
    if Configuration::is_namespace(succession.successor().name) {
        return Ok(());
    }
    let old = succession.predecessor().scheme;

    // Any other error either concerns only the old namespace, or also stops the lease.
    let Err(StoreError::Foreign { namespace, theirs, ours, path }) =
        lease.store.nodes(&Realm::of(old))
    else {
        return Ok(());
    };
    // Flags of the command lead to a namespace that is named after their layout.
    if lease.store.nodes(&Realm::by_layout(old)).is_ok_and(|nodes| !nodes.is_empty()) {
        return Ok(());
    }

    let why = format!(
        "has {theirs}, but this successor was planned for {ours}; plan it again from the layout, \
         epoch and tick that the store has. Rename the file's predecessor only if its ids are never \
         mixed with those of {namespace}; otherwise ids can repeat"
    );
    Err(StoreError::fleet(&path.to_string_lossy(), why))
}

/// If the process's own settings name a voted layout, tells a store that has lost the vote.
fn recall_deployed_layout(lease: &Lease) -> Result<(), StoreError> {
    if let Some(succession) = &lease.configured_succession
        && succession.successor().name == lease.realm.namespace()
        && let Some(store) = lease.store.changes()
    {
        store.recall(succession)?;
    }
    Ok(())
}

/// Moves the generator's clock forward if the store's clock is far ahead.
///
/// Wall time jumps forward when a snapshot is restored. The generator's clock ignores large jumps,
/// because they may be errors. It may follow this one if the store has the later time too.
fn catch_up_with_store(line: &dyn Windowed, hold: &dyn Hold, reach: Reach) {
    // `shown` returns a tick that the store knows to have been reached. It fails if the next window
    // would be refused anyway, and the clock must then stay as it is.
    if let Ok(Some(store_tick)) = hold.shown(0)
        && store_tick > reach.end(line.now())
    {
        line.go_on_from(store_tick);
    }
}

/// Moves the generator's clock back if the store has refused `ask` because that clock is far ahead.
///
/// If a wrong wall time is corrected backwards, the generator's clock ignores that jump. The
/// store's refusal shows that the correction was right.
fn rewind_clock_if_ahead(line: &dyn Windowed, ask: Ask, error: &StoreError) {
    // The clock is the cause only if the refused start is the requested one, and the clock has
    // reached it. Otherwise an earlier window has pushed the start ahead.
    if let StoreError::Refused { refusal: Refusal::TooFarAhead { start, now }, .. } = *error
        && start == ask.from
        && start <= line.now()
    {
        line.fall_back_to(now);
    }
}

/// The initial and the maximum number of ticks that a lease reserves at a time.
///
/// The two differ only if the interval is a number of ids, as it always is in a scheme without a
/// clock. Such an interval grows if the generator uses up its ids faster than the store renews the
/// window.
pub(crate) struct Intervals {
    initial: u64,
    max: u64,
}

/// Computes a lease's intervals. Fails if its drift or its interval is too long for the store.
pub(crate) fn intervals(
    lease: &Lease,
    line: &dyn Windowed,
    reach: Reach,
) -> Result<Intervals, LeaseError> {
    let base = lease.realm.scheme().timebase;
    let longest = reach.ticks();
    let drift = if base.is_some() { line.max_drift() } else { 0 };
    if base.is_some() && !reach.has_room_for(drift) {
        let time = |ticks| lease.realm.duration(ticks);
        return Err(LeaseError::Drift { drift: time(drift), longest: time(longest) });
    }

    // The interval counts from the last id, which can be `drift` ticks ahead of the clock.
    let longest_interval = longest - drift;
    let interval = match lease.interval {
        None if base.is_some() => {
            return Ok(Intervals { initial: longest_interval, max: longest_interval });
        }
        None => Interval::TIMELESS,
        Some(interval) => interval,
    };

    let ticks = interval.ticks(base, line.sequence_bits());
    if ticks > longest_interval {
        let tick = base.map(|base| base.tick());
        return Err(LeaseError::Interval { interval: ticks, longest: longest_interval, tick });
    }

    let is_fixed_time = matches!(interval, Interval::Time(_)) && base.is_some();
    let max = if is_fixed_time {
        ticks
    } else {
        longest_interval.min(ticks.saturating_mul(MAX_INTERVAL_GROWTH))
    };
    Ok(Intervals { initial: ticks, max })
}
