//! The state of a running lease, shared by the program's threads and the keeper thread.
//!
//! A lease has one [`Period`] for each configuration of its fleet, and so usually just one. The
//! *fence* is the time at which a voted [change](crate::change) takes effect. The next period
//! begins there.

use core::time::Duration;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use idgen_core::generator::ErasedGenerator;
use idgen_core::generator::queue::Queue;
use idgen_core::{Scheme, Windowed};
use idgen_fork::{List, Thread, Wakeup, generation};

use super::generators::Generators;
use super::node::LeasedNode;
use super::reserve::Reserve;
use super::rest::{Phase, Rest};
use super::switch::HasLine;
use super::timer::Signal;
use crate::process::lock;
use crate::{Event, Health, Lease, PerProcess};

/// How long dropping a generator may block while its unused ticks are given back to the store.
const RELEASE_WAIT: Duration = Duration::from_secs(1);

pub(crate) struct LeaseState<G> {
    pub(crate) generators: Generators<G>,
    /// The configuration of the start, and those that the lease has prepared since.
    pub(crate) periods: List<Period>,
    /// The least id of each later layout, and its scheme. Ids refer to it, so it is never freed.
    layouts: List<(u128, &'static Scheme)>,
    /// Whether unused ticks stay unreturned at the end. It is set before the switch is closed, and
    /// read after that, so the switch's lock orders the two.
    given_up: AtomicBool,
    /// Wakes the waiting tasks when there is a new window, renewals begin to fail, or the lease has
    /// ended.
    pub(crate) changed: Signal,
    /// The threads and tasks that wait for an id, from whichever generator.
    pub(crate) queue: Queue,
    #[cfg(feature = "tracing")]
    pub(crate) calls: super::trace::Calls,
    pub(crate) process: PerProcess<Process>,
}

/// The lease in one [configuration](crate::change).
pub(crate) struct Period {
    pub(crate) lease: Lease,
    /// Whether the keeper has reported it. The flag guards no other memory.
    pub(crate) is_announced: AtomicBool,
    held: PerProcess<(Mutex<Option<Arc<LeasedNode>>>, Reserve)>,
}

/// What a lease has separately in each process.
#[derive(Default)]
pub(crate) struct Process {
    pub(crate) health: Mutex<Health>,
    rest: Rest,
    pub(crate) keeper: Mutex<Option<Thread>>,
    /// Whether a forked child was asked for its health. The flag guards no other memory.
    pub(crate) was_probed: AtomicBool,
    /// Whether `Event::OnReserve` was reported, and the return from the reserve not yet. A caller
    /// sets it after its report, and the keeper clears it before its own, so the two keep that order.
    pub(crate) is_reserve_reported: AtomicBool,
    /// Marks of what the keeper has done last: reported a dropped window, cast a ballot, and
    /// prepared a namespace. No other thread uses them.
    pub(crate) reported: AtomicU64,
    pub(crate) cast: AtomicU64,
    pub(crate) prepared: AtomicU64,
}

impl Period {
    /// This process's latest node id outside the reserve.
    pub(crate) fn node(&self) -> Option<Arc<LeasedNode>> {
        lock(&self.held.here().0).clone()
    }

    pub(crate) fn reserve(&self) -> &Reserve {
        &self.held.here().1
    }
}

impl<G: ErasedGenerator + 'static> LeaseState<G> {
    pub(crate) fn new(lease: Lease, generators: Generators<G>) -> Arc<Self> {
        let state = Self {
            generators,
            periods: List::new(),
            layouts: List::new(),
            given_up: AtomicBool::new(false),
            changed: Signal::default(),
            queue: Queue::new(),
            #[cfg(feature = "tracing")]
            calls: super::trace::Calls::default(),
            process: PerProcess::new(),
        };
        state.period_of(lease);
        Arc::new(state)
    }

    /// Simulates a fork, and returns the child's copy of this state. The copy uses `store`. `None`
    /// if no node id is held.
    #[cfg(feature = "simulation")]
    pub(crate) fn forked(
        &self,
        store: Arc<dyn crate::Store>,
    ) -> Option<Result<Arc<Self>, crate::LeaseError>> {
        let (block, _) = self.present().node()?.held()?;
        if let Some((parent, child)) = self.lease().store.changes().zip(store.changes()) {
            parent.known().states().for_each(|change| child.known().remember(change));
        }
        let lease = Lease { store, ..self.lease().clone() };
        let reached = self.line().reached();
        let generators = Generators::new(Arc::clone(&self.generators.make));
        Some(generators.build(&lease, block).map(|mut built| {
            built.fork_generation = built.fork_generation.wrapping_sub(1); // in another process
            let index = generators.switch.add(built);
            let guard = generators.switch.lock();
            guard.open(index, reached..reached.saturating_add(1), idgen_core::restore::era());
            guard.seal(index);
            drop(guard);
            Self::new(lease, generators)
        }))
    }

    /// The generator that callers use.
    pub(crate) fn generator(&self) -> &G {
        &self.generators.current().generator
    }

    pub(crate) fn line(&self) -> &dyn Windowed {
        self.generators.current().line()
    }

    /// The period of that generator.
    pub(crate) fn present(&self) -> &Period {
        let namespace = self.generators.current().namespace;
        let found = self.periods.iter().filter(|it| it.lease.realm.namespace() == namespace);
        found.last().unwrap_or_else(|| self.periods.get(0))
    }

    pub(crate) fn lease(&self) -> &Lease {
        &self.present().lease
    }

    /// The period that the keeper has prepared, and that is not in use yet.
    pub(crate) fn upcoming(&self) -> Option<&Period> {
        self.periods.iter().last().filter(|it| it.lease.order > self.lease().order)
    }

    /// The last period if it is that of `lease`, and otherwise a new one.
    pub(crate) fn period_of(&self, lease: Lease) -> &Period {
        self.periods.iter().last().filter(|it| it.lease.realm == lease.realm).unwrap_or_else(|| {
            let (is_announced, held) = Default::default();
            self.periods.get(self.periods.push(Period { lease, is_announced, held }))
        })
    }

    /// The scheme of an id, if its layout is not the one of the start.
    #[inline]
    pub(crate) fn later_scheme(&self, word: u128) -> Option<&'static Scheme> {
        self.layouts.iter().next()?;
        idgen_core::hint::cold_path();
        self.layouts.iter().filter(|(least, _)| word >= *least).last().map(|(_, scheme)| *scheme)
    }

    /// Gives a period its new node id. If the lease has ended meanwhile, frees the node id again.
    pub(crate) fn install(&self, period: &Period, node: LeasedNode) {
        let guard = self.generators.switch.lock();
        if period.lease.order == self.lease().order {
            node.open(&guard);
        }
        let _old = lock(&period.held.here().0).replace(Arc::new(node));
        drop(guard);
        if self.has_ended() {
            self.release_all();
        }
    }

    /// Switches to the next configuration if its fence has come. If `needs_window`, also switches
    /// to the reserve unless there is a window. Returns whether there is one now. The call asks no
    /// store.
    pub(crate) fn switch_if_due(&self, needs_window: bool) -> bool {
        let guard = self.generators.switch.lock();
        let mut on_reserve = None;
        let fence =
            || self.lease().change().map_or(0, |it| it.configuration.fence(&self.lease().realm));
        if let Some(next) = self.upcoming().filter(|_| self.line().now() >= fence()) {
            if let Some(node) = next.node() {
                self.add_layout(next);
                node.open(&guard);
            } else if needs_window && next.reserve().has_long_window() {
                self.add_layout(next);
                on_reserve = next.reserve().open(&next.lease, &self.generators, &guard);
            }
        }
        let present = self.present();
        let now = self.line().now();
        if needs_window && !guard.has_window(now) {
            on_reserve = present.reserve().open(&present.lease, &self.generators, &guard);
        }
        let has_window = guard.has_window(now);
        drop(guard);
        if let Some(block) = on_reserve.filter(|_| self.rest().phase() != Phase::Resting) {
            present.lease.report(&Event::OnReserve { block });
            self.process.here().is_reserve_reported.store(true, Ordering::Release);
        }
        has_window
    }

    /// Notes the layout of the next period for `later_scheme`, if it is a new one.
    fn add_layout(&self, next: &Period) {
        if let Some(succession) =
            next.lease.succession.filter(|&it| Some(it) != self.lease().succession)
            && self.later_scheme(u128::MAX) != Some(succession.successor())
        {
            let scheme = Box::leak(Box::new(*succession.successor()));
            self.layouts.push((*succession.successor_ids().start(), scheme));
        }
    }

    pub(crate) fn notify_new_window(&self) {
        self.changed.raise();
        #[cfg(feature = "tracing")]
        self.calls.got_window(&self.lease().realm);
    }

    pub(crate) fn rest(&self) -> &Rest {
        &self.process.here().rest
    }

    pub(crate) fn health(&self) -> Health {
        lock(&self.process.here().health).clone()
    }

    /// Whether this is a forked child that has not had a node id of its own yet.
    pub(crate) fn is_inherited(&self) -> bool {
        self.generators.current().fork_generation != generation()
    }

    /// Wakes the keeper thread.
    pub(crate) fn wake(&self) {
        lock(&self.process.here().keeper).iter().for_each(Thread::unpark);
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.generators.switch.has_ended()
    }

    /// Like `close`, without giving back the rest of the windows.
    pub(crate) fn abandon(self: &Arc<Self>) {
        self.given_up.store(true, Ordering::Relaxed);
        // This stops a release that is under way from returning ticks to the store.
        self.periods.iter().filter_map(Period::node).for_each(|node| node.give_up());
        self.close();
    }

    /// Ends the lease, and frees the node ids of this process. That can block on the disk, so it gets
    /// a new thread, unless the lease has no keeper thread either.
    pub(crate) fn close(self: &Arc<Self>) {
        let holds = |period: &Period| period.node().is_some() || period.reserve().has_long_window();
        if !self.end() || !self.periods.iter().any(holds) {
            return;
        }
        if !self.lease().has_keeper {
            return self.release_all();
        }

        let state = Arc::clone(self);
        let released = Wakeup::new();
        let releasing = released.wake_on_drop();
        let last = move || {
            state.release_all();
            drop(releasing);
        };
        // Without the thread, the unused ticks are wasted, as in a crash.
        if idgen_fork::spawn("idgen-release", last).is_ok() {
            released.wait_timeout(RELEASE_WAIT);
        }
    }

    /// Stops the generators and the keeper thread, and wakes all calls that wait. Returns whether
    /// the lease was still running.
    pub(crate) fn end(&self) -> bool {
        let was_running = self.generators.switch.lock().close();
        self.wake();
        self.rest().stop();
        self.changed.raise();
        was_running
    }

    fn release_all(&self) {
        self.periods.iter().for_each(|period| self.release_period(period));
    }

    /// Frees a period's node ids, and waits for the store.
    pub(crate) fn release_period(&self, period: &Period) {
        if self.given_up.load(Ordering::Relaxed) {
            period.node().inspect(|node| _ = node.abandon(&self.generators));
            return period.reserve().abandon();
        }
        let is_quiet = period.lease.order != self.lease().order;
        let lease = Lease { is_quiet, ..period.lease.clone() };
        period.node().inspect(|node| node.release(&lease, &self.generators));
        period.reserve().release(&self.generators);
    }
}
