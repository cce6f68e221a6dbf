//! The keeper: a background thread that renews a lease's window before it is used up, and takes
//! another node id when one is lost.

mod state;
mod successor;

use core::time::Duration;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering, fence};
use std::sync::{Arc, mpsc};
use std::thread;

use idgen_core::UnixTime;
use idgen_core::generator::ErasedGenerator;
use idgen_fork::generation;

use self::state::Process;
use self::successor::Succeeding;
use super::granting::Maker;
use super::link::Link;
use super::rest::{Phase, Rest};
use super::stock::{Reserve, Served};
use super::timer::Signal;
use crate::rules::process::PerProcess;
use crate::{Event, Health, Lease, LeaseError, ReserveHealth, StoreError};

/// The shortest and the longest time that the keeper sleeps between two checks of the window. A
/// generator that runs out of ids wakes the keeper early.
const PAUSES: (Duration, Duration) = (Duration::from_millis(1), Duration::from_millis(50));

/// How long dropping a generator may block while its unused ticks are given back to the store.
const LAST_WAIT: Duration = Duration::from_secs(1);

/// After a restore, a lease takes another node id only while it has fewer links than this. Links
/// are never freed, and a clock that keeps jumping must not fill the memory with them.
const MOST_LINKS: usize = 8;

/// How often a lease begins its start if the node id is lost before the first window.
const STARTS: u32 = 3;

/// The state of a running lease, shared by the program's threads and the keeper thread.
///
/// It has a chain of [`Link`]s, each of which is a generator with its own node id. A new link is
/// appended after a fork or a restore, or when the node id is lost.
pub(crate) struct Tenancy<G> {
    pub(crate) lease: Lease,
    maker: Maker<G>,
    succeeding: Succeeding<G>,
    pub(crate) first: Link<G>,
    pub(crate) reserve: Reserve<G>,
    /// Set when the generator is dropped, closed or abandoned.
    ///
    /// The keeper may be adding a link at that very moment, and the new link must be released too.
    /// The two threads take their steps in opposite order:
    ///
    /// - The dropping thread sets this flag, and then releases the links that it finds.
    /// - The keeper adds the link, and then releases the links if it finds this flag set.
    ///
    /// Each thread has a `SeqCst` fence between its two steps, so at least one of them sees the
    /// other's write and releases the new link.
    ended: AtomicBool,
    /// Set if the lease is abandoned. In that case unused ticks are not given back to the store.
    /// This flag is written before `ended`.
    given_up: AtomicBool,
    /// The end of the last dropped window that was reported, so that each is reported once. Only
    /// `keep` uses it, so relaxed ordering is enough.
    reported_drop: AtomicU64,
    /// Wakes the waiting tasks when there is a new window, or the lease has ended.
    pub(crate) changed: Signal,
    #[cfg(feature = "tracing")]
    pub(crate) calls: super::trace::Calls,
    process: PerProcess<Process>,
}

impl<G: ErasedGenerator + 'static> Tenancy<G> {
    /// Starts the lease in its own namespace. A quiet lease reports no events for now.
    fn begin_here(
        mut lease: Lease,
        maker: Maker<G>,
        is_cancelled: &AtomicBool,
        is_quiet: bool,
    ) -> Result<Arc<Self>, LeaseError> {
        lease.is_quiet = Arc::new(is_quiet.into());
        let mut tries = 1..STARTS;
        let first = loop {
            match Link::acquire(&lease, &maker.make, 0, false, is_cancelled, &drop) {
                // The store has lost its records while this process waited for its first window.
                Err(LeaseError::Store(error)) if error.is_lost() && tries.next().is_some() => {}
                acquired => break acquired?,
            }
        };
        first.open(0)?;
        let tenancy = Arc::new(Self::new(Lease { early: Duration::ZERO, ..lease }, maker, first));
        if tenancy.lease.kept {
            tenancy.start_keeper().map_err(LeaseError::Keeper)?;
        }
        Ok(tenancy)
    }

    fn new(lease: Lease, maker: Maker<G>, first: Link<G>) -> Self {
        Self {
            lease,
            maker,
            succeeding: Succeeding::new(),
            first,
            reserve: Reserve::new(),
            ended: AtomicBool::new(false),
            given_up: AtomicBool::new(false),
            reported_drop: AtomicU64::new(0),
            changed: Signal::default(),
            #[cfg(feature = "tracing")]
            calls: super::trace::Calls::default(),
            process: PerProcess::new(),
        }
    }

    /// Simulates a fork, and returns the child's copy of this state. The copy uses `store`. `None`
    /// if no node id is held.
    #[cfg(feature = "simulation")]
    pub(crate) fn forked(
        &self,
        store: Arc<dyn crate::Store>,
    ) -> Option<Result<Arc<Self>, LeaseError>> {
        let first = self.last().forked(&self.lease, &self.maker.make)?;
        if let Some((parent, child)) = self.lease.store.changes().zip(store.changes()) {
            parent.known().states().for_each(|change| child.known().remember(change));
        }
        let lease = Lease { store, is_quiet: Arc::default(), ..self.lease.clone() };
        let copy = |first| Arc::new(Self::new(lease, self.maker.clone(), first));
        Some(first.map(copy))
    }

    /// Returns the newest link. Only its generator can still be issuing ids for this process.
    pub(crate) fn last(&self) -> &Link<G> {
        self.links().last().unwrap_or(&self.first)
    }

    /// The generator of the newest link, in the configuration that is in use.
    pub(crate) fn usual(&self) -> &G {
        self.replacement().map_or_else(|| &self.last().generator, |next| next.usual())
    }

    fn links(&self) -> impl Iterator<Item = &Link<G>> {
        std::iter::successors(Some(&self.first), |link| link.next.get())
    }

    /// Runs one round of the keeper:
    ///
    /// - If half of the window is used up, renews the window.
    /// - If the node id is lost, takes another one.
    /// - If the lease is idle, holds on to the node id without renewing the window.
    /// - If all that has worked, extends the reserve.
    /// - Takes part in a change of configuration.
    pub(crate) fn keep(&self) {
        if self.ended.load(Ordering::Relaxed) || self.retire() {
            return;
        }
        let (link, rest) = (self.last(), self.rest());
        let may_rest =
            link.rest_period.is_some() && link.born == generation() && self.health().is_good();
        let phase = match self.lease.idle_limit().filter(|_| may_rest) {
            Some(limit) => rest.begin_round(link.activity(&self.lease), limit),
            None => rest.interrupt(),
        };
        let end = link.end();
        self.keep_link(link, phase);
        if link.end() != end || link.next.get().is_some() {
            self.changed.raise();
            #[cfg(feature = "tracing")]
            self.calls.got_window(&self.lease.realm);
        }
        self.attend_to_change();
        if self.health().is_good() && !self.has_ended() {
            rest.end_round(phase);
            if self.reserve.keep(&self.lease, &self.maker.make, self.last().line(), &self.ended) {
                self.lease.report(&Event::Reserve { health: self.reserve_health() });
            }
        }
    }

    pub(crate) fn reserve_health(&self) -> Option<ReserveHealth> {
        self.reserve.health(&self.lease, self.last().line().now())
    }

    /// The generator to try after the usual one has found no window: that of the reserve, or the
    /// usual one if a window has arrived meanwhile. `None` if neither has a window.
    pub(crate) fn stand_in(&self) -> Option<&G> {
        if let Some(next) = self.replacement() {
            return next.stand_in();
        }
        let usual = || {
            let link = self.last();
            (link.line(), if link.is_abandoned() || link.is_dropped() { 0 } else { link.end() })
        };
        match self.reserve.serve(&self.lease, usual)? {
            Served::Usual => Some(self.usual()),
            Served::Spare { generator, begins } => {
                if let Some(block) = begins.filter(|_| self.rest().phase() != Phase::Resting) {
                    self.lease.report(&Event::OnReserve { block });
                }
                Some(generator)
            }
        }
    }

    fn keep_link(&self, link: &Link<G>, phase: Phase) {
        if link.born != generation() {
            return self.replace_link(link, Some(&Event::Forked));
        }
        if link.is_abandoned() {
            return self.replace_link(link, None);
        }
        if phase != Phase::Resting && link.is_dropped() {
            if self.reported_drop.swap(link.end(), Ordering::Relaxed) != link.end() {
                self.lease.report(&Event::Restored);
            }
            // Another node id has a window at once. With its own node id, the lease has to wait
            // for the end of the dropped window, and the store decides which copy gets the next.
            if self.lease.settings.node.is_none() && self.links().count() < MOST_LINKS {
                return self.replace_link(link, None);
            }
        }
        let kept = match phase {
            Phase::Resting => link.keep_resting().inspect_err(|_| _ = self.rest().interrupt()),
            Phase::Awake | Phase::Waking => link.renew(&self.lease, &self.reserve, &self.ended),
        };
        match kept {
            Ok(()) => self.report_healthy(),
            Err(error) if error.is_replaced() && self.expects_ids() => self.report_healthy(),
            Err(error) if error.is_lost() => {
                let error = Arc::new(error);
                self.lease.report(&Event::Lost { error: Arc::clone(&error) });
                self.set_health(Health::Homeless { error });
                self.replace_link(link, None);
            }
            Err(error) => {
                let error = Arc::new(error);
                if self.health().is_good() {
                    self.lease.report(&Event::Failed { error: Arc::clone(&error) });
                }
                self.set_health(Health::Degraded { error, end: link.end() });
            }
        }
    }

    /// Takes another node id and builds a generator to replace `link`, which can issue no more ids.
    /// The event `why` is reported on the first attempt, and not on retries.
    fn replace_link(&self, link: &Link<G>, why: Option<&Event>) {
        if let Some(why) = why.filter(|_| self.health().is_good()) {
            self.lease.report(why);
        }
        // A forked child must not call `abandon`, because the node id belongs to the parent. The
        // call could also hang: if another thread held the link's mutex during the fork, the mutex
        // stays locked for ever in the child.
        let from = if link.born == generation() { link.abandon() } else { link.line().reached() };
        let append = |next: Link<G>| {
            // `link.next` is normally empty, because only `keep` sets it. If two threads run `keep`
            // at once, the second `set` fails, and its link is dropped.
            let set = |floor| next.open(floor).map(|()| link.next.set(Box::new(next)).err());
            Ok(self.reserve.hand_back(set)?)
        };
        let (make, waits) = (&self.maker.make, |begins| self.report_waiting(begins));
        let acquired =
            Link::acquire(&self.lease, make, from, link.is_dropped(), &self.ended, &waits);
        match acquired.and_then(append) {
            Ok(_) => {
                fence(Ordering::SeqCst);
                if !self.ended.load(Ordering::Acquire) {
                    self.report_healthy();
                } else if self.given_up.load(Ordering::Relaxed) {
                    self.abandon_links();
                } else {
                    self.release();
                }
            }
            // The successor's start decides the health.
            Err(LeaseError::Store(error)) if error.is_replaced() && self.expects_ids() => {}
            Err(error) => self.report_homeless(error),
        }
    }

    fn report_homeless(&self, error: LeaseError) {
        let error = match error {
            LeaseError::Ended => return,
            LeaseError::Store(error) => *error,
            error => StoreError::NotStarted { why: error.to_string() },
        };
        self.set_health(Health::Homeless { error: Arc::new(error) });
    }

    /// Replaces a cause that no longer holds. The wait is no new failure, so nothing is traced.
    fn report_waiting(&self, begins: UnixTime) {
        if let Health::Homeless { error } = &mut *self.process.here().health() {
            let why = format!("earlier windows may last until {begins}, and ids resume then");
            *error = Arc::new(StoreError::NotStarted { why });
        }
    }

    fn report_healthy(&self) {
        if !self.set_health(Health::Good).is_good() {
            self.lease.report(&Event::Recovered);
        }
    }

    pub(crate) fn rest(&self) -> &Rest {
        &self.process.here().rest
    }

    pub(crate) fn health(&self) -> Health {
        self.process.here().health().clone()
    }

    /// Sets the health, and returns its previous value.
    fn set_health(&self, health: Health) -> Health {
        let before = std::mem::replace(&mut *self.process.here().health(), health);
        #[cfg(feature = "tracing")]
        super::trace::health(&self.lease.realm, &before, &self.health());
        before
    }

    /// Gives the unused ticks of this process's node ids back to the store, and waits for the disk.
    fn release(&self) {
        self.own().for_each(|link| link.release(&self.lease));
        self.reserve.release();
    }

    /// Ends the lease and frees the node ids of this process, without giving back the rest of their
    /// windows.
    pub(crate) fn abandon(self: &Arc<Self>) {
        self.given_up.store(true, Ordering::Relaxed);
        self.end();
        // The cleanup below may fail or time out. So flag the node ids as abandoned here already,
        // to stop a `release` that is under way from returning their ticks to the store.
        self.own().for_each(Link::give_up);
        self.successor().inspect(|next| next.abandon());
        self.run_cleanup(Self::abandon_links);
    }

    /// Frees this process's node ids, without returning their unused ticks to the store. Blocks if
    /// a renewal is still waiting for the disk.
    fn abandon_links(&self) {
        self.own().for_each(|link| _ = link.abandon());
        self.reserve.abandon();
    }

    /// Ends the lease. The first call also runs `release` as the final cleanup, if there may be
    /// anything to give back.
    pub(crate) fn close(self: &Arc<Self>) {
        let was_running = self.end();
        self.successor().inspect(|next| next.close());
        if was_running && (!self.own().all(Link::is_abandoned) || self.reserve.has_generators()) {
            self.run_cleanup(Self::release);
        }
    }

    /// Runs the final cleanup. It can block on the disk, so it gets a new thread, and the caller
    /// waits at most [`LAST_WAIT`]. If the lease has no keeper thread, the cleanup runs on the
    /// calling thread instead, without a time limit.
    fn run_cleanup(self: &Arc<Self>, task: impl FnOnce(&Self) + Send + 'static) {
        if !self.lease.kept {
            return task(self);
        }
        let (done, is_done) = mpsc::channel::<()>();
        let tenancy = Arc::clone(self);
        let last = move || {
            task(&tenancy);
            drop(done);
        };
        // If the thread cannot be started, skip the cleanup. That only wastes the unused ticks of
        // the window, as a crash would.
        if thread::Builder::new().name("idgen-release".into()).spawn(last).is_ok() {
            let _ = is_done.recv_timeout(LAST_WAIT);
        }
    }

    /// The generators that this process built itself, and did not inherit through a fork.
    fn own(&self) -> impl Iterator<Item = &Link<G>> {
        self.links().filter(|link| link.born == generation())
    }

    /// Starts a keeper thread in this process, unless one runs.
    pub(crate) fn start_keeper(self: &Arc<Self>) -> std::io::Result<()> {
        self.process.here().start_keeper(|| {
            let tenancy = Arc::clone(self);
            thread::Builder::new().name("idgen-keeper".into()).spawn(move || tenancy.run())
        })
    }

    fn run(&self) {
        while !self.ended.load(Ordering::Relaxed) {
            self.keep();
            // The store can park this thread during a request, and swallow an `unpark` that was
            // meant for this loop. So check `ended` and compute the pause only now, after `keep`.
            // Otherwise the thread could sleep through that wake-up.
            let pause = self.pause();
            if !self.ended.load(Ordering::Relaxed) {
                thread::park_timeout(pause);
            }
        }
    }

    /// Returns how long the keeper thread sleeps before its next check.
    ///
    /// A link reserves a certain time ahead of its ids, called its interval. While the lease is in
    /// use, the pause is a sixteenth of that interval, clamped to `PAUSES`.
    fn pause(&self) -> Duration {
        let (link, base) = (self.last(), self.lease.realm.scheme().timebase);
        let nanos = base.map_or(0, |base| link.interval().saturating_mul(base.tick_nanos()));
        let interval = Duration::from_nanos(nanos);
        match (self.rest().phase(), link.rest_period) {
            (Phase::Waking, _) if self.health().is_good() => Duration::ZERO,
            // The lease is idle, but its window has not expired yet. A caller that makes an id in
            // that window does not wake the keeper. So the keeper has to poll for new ids.
            (Phase::Resting, Some(period)) if base.is_some() && link.line().now() < link.end() => {
                (interval / 4).min(period).max(PAUSES.0)
            }
            (Phase::Resting, Some(period)) => period,
            _ => (interval / 16).clamp(PAUSES.0, PAUSES.1),
        }
    }

    /// Wakes the keeper thread.
    pub(crate) fn wake(&self) {
        if let Some(keeper) = self.process.here().keeper() {
            keeper.unpark();
        }
    }

    /// Stops the generators and the keeper thread, and wakes all calls that wait. Returns whether
    /// the lease was still running.
    fn end(&self) -> bool {
        // A thread that sees `ended` also sees `given_up`.
        let had_ended = self.ended.swap(true, Ordering::Release);
        fence(Ordering::SeqCst);
        self.own().for_each(|link| link.line().revoke());
        self.reserve.close();
        self.wake();
        self.rest().stop();
        self.changed.raise();
        !had_ended
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.ended.load(Ordering::Acquire)
    }
}

#[cfg(test)]
mod tests;
