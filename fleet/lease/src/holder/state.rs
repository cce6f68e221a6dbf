//! The state of a running lease, shared by the program's threads and the keeper thread.
//!
//! A lease has one [`Period`] for each configuration of its fleet, and so usually just one. The
//! *fence* is the time at which a voted [change](crate::change) takes effect. The next period
//! begins there.
//!
//! The lease has one generator for each node id that it has held, and its *switch* decides which of
//! them issues ids. A *line* is a generator's counter. The *reserve* is a second node id, which serves
//! during an outage of the store.

use core::time::Duration;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use idgen_core::generator::ErasedGenerator;
use idgen_core::generator::queue::Queue;
use idgen_core::{Scheme, Windowed};
use idgen_fork::{List, Thread, Wakeup, generation};

use super::generators::{BlockGenerator, Generators};
use super::grace::Grace;
use super::node::LeasedNode;
use super::reserve::Reserve;
use super::rest::{Phase, Rest};
use super::switch::{HasLine, SwitchGuard};
use super::timer::Signal;
use crate::process::lock;
use crate::{Block, ClockOffset, Event, Health, Lease, PerProcess};

/// How long dropping a generator may block while its unused ticks are given back to the store.
const RELEASE_WAIT: Duration = Duration::from_secs(1);

pub(crate) struct LeaseState<G> {
    pub(crate) generators: Generators<G>,
    /// The configuration of the start, and those that the lease has prepared since.
    pub(crate) periods: List<Period>,
    /// The least id of each later layout, and its scheme. Ids refer to it, so it is never freed.
    later_layouts: List<(u128, &'static Scheme)>,
    /// Whether unused ticks stay unreturned at the end. It is set before the switch is closed, and
    /// read after that, so the switch's lock orders the two.
    is_abandoned: AtomicBool,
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
    held: PerProcess<HeldNodes>,
}

/// The node ids that one process holds in a period.
#[derive(Default)]
struct HeldNodes {
    node: Mutex<Option<Arc<LeasedNode>>>,
    reserve: Reserve,
}

/// Whether [`LeaseState::switch_if_due`] may turn to the reserve.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReserveUse {
    /// For the keeper thread, which needs no id.
    Never,
    /// For a caller that needs an id.
    IfNoWindow,
}

/// What a lease has separately in each process.
#[derive(Default)]
pub(crate) struct Process {
    pub(crate) health: Mutex<Health>,
    rest: Rest,
    pub(crate) grace: Grace,
    pub(crate) keeper: Mutex<Option<Thread>>,
    /// Whether a forked child was asked for its health. The flag guards no other memory.
    pub(crate) was_probed: AtomicBool,
    /// Whether `Event::OnReserve` was reported, and the return from the reserve not yet. A caller
    /// sets it after its report, and the keeper clears it before its own, so the two keep that order.
    pub(crate) is_reserve_reported: AtomicBool,
    /// The end of the last window that the keeper has reported as dropped. This field and the next
    /// two keep it from repeating a step. No other thread uses them.
    pub(crate) last_dropped_end: AtomicU64,
    /// A fingerprint of what the keeper has last voted on.
    pub(crate) last_ballot: AtomicU64,
    /// A fingerprint of the state in which the keeper last prepared the next namespace.
    pub(crate) last_preparation: AtomicU64,
    pub(crate) observations: Mutex<Observations>,
}

/// What the keeper notes for metrics and early warnings.
#[derive(Clone, Copy, Default)]
pub(crate) struct Observations {
    pub(crate) clock_offset: Option<ClockOffset>,
    pub(crate) is_clock_reported: bool,
    /// Whether the store has a reserve, and the process has asked for a part of it.
    pub(crate) has_asked_for_reserve: bool,
    /// The monotonic time since which every such request has left the process without a reserve.
    pub(crate) reserve_missing_since: Option<Duration>,
    pub(crate) is_missing_reserve_reported: bool,
}

impl Period {
    /// This process's latest node id outside the reserve.
    pub(crate) fn node(&self) -> Option<Arc<LeasedNode>> {
        lock(&self.held.here().node).clone()
    }

    pub(crate) fn reserve(&self) -> &Reserve {
        &self.held.here().reserve
    }
}

impl<G: ErasedGenerator + 'static> LeaseState<G> {
    pub(crate) fn new(lease: Lease, generators: Generators<G>) -> Arc<Self> {
        let state = Self {
            generators,
            periods: List::new(),
            later_layouts: List::new(),
            is_abandoned: AtomicBool::new(false),
            changed: Signal::default(),
            queue: Queue::new(),
            #[cfg(feature = "tracing")]
            calls: super::trace::Calls::default(),
            process: PerProcess::new(),
        };
        state.get_or_add_period(lease);
        Arc::new(state)
    }

    /// Simulates a fork, and returns the child's copy of this state. The copy uses `store`. `None`
    /// if no node id is held.
    #[cfg(feature = "simulation")]
    pub(crate) fn forked(
        &self,
        store: Arc<dyn crate::Store>,
    ) -> Option<Result<Arc<Self>, crate::LeaseError>> {
        let (block, _) = self.current_period().node()?.held()?;
        if let Some((parent, child)) = self.lease().store.changes().zip(store.changes()) {
            parent.known().states().for_each(|change| child.known().remember(change));
        }

        let lease = Lease { store, ..self.lease().clone() };
        let reached = self.line().reached();
        let generators = Generators::new(Arc::clone(&self.generators.make));
        Some(generators.build(&lease, block).map(|mut built| {
            built.fork_generation = built.fork_generation.wrapping_sub(1); // in another process
            let index = generators.switch.add(built);

            // Open a window and end it at once, so that the copy stands at the parent's tick.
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
    pub(crate) fn current_period(&self) -> &Period {
        let namespace = self.generators.current().namespace;
        let found =
            self.periods.iter().filter(|period| period.lease.realm.namespace() == namespace);
        found.last().unwrap_or_else(|| self.periods.get(0))
    }

    pub(crate) fn lease(&self) -> &Lease {
        &self.current_period().lease
    }

    /// The period that the keeper has prepared, and that is not in use yet.
    pub(crate) fn upcoming_period(&self) -> Option<&Period> {
        self.periods
            .iter()
            .last()
            .filter(|last| last.lease.changes_followed > self.lease().changes_followed)
    }

    /// The last period if it is that of `lease`, and otherwise a new one.
    pub(crate) fn get_or_add_period(&self, lease: Lease) -> &Period {
        if let Some(last) = self.periods.iter().last()
            && last.lease.realm == lease.realm
        {
            return last;
        }

        let period =
            Period { lease, is_announced: AtomicBool::new(false), held: PerProcess::new() };
        self.periods.get(self.periods.push(period))
    }

    /// The scheme of an id, if its layout is not the one of the start.
    #[inline]
    pub(crate) fn later_scheme(&self, word: u128) -> Option<&'static Scheme> {
        // Almost every lease has no later layout, and returns here.
        let _first_layout = self.later_layouts.iter().next()?;
        core::hint::cold_path();

        // Each layout's ids lie above those of the one before, so the last match is the right one.
        self.later_layouts
            .iter()
            .filter(|(least, _)| word >= *least)
            .last()
            .map(|(_, scheme)| *scheme)
    }

    /// Gives a period its new node id. If the lease has ended meanwhile, frees the node id again.
    pub(crate) fn install(&self, period: &Period, node: LeasedNode) {
        let guard = self.generators.switch.lock();

        // A node id of the next period stays unused until the fence: see `enter_next_period`.
        if period.lease.changes_followed == self.lease().changes_followed {
            node.open(&guard);
        }
        // Dropping the old node id may call the store, so it must outlive the guard.
        let _old = lock(&period.held.here().node).replace(Arc::new(node));
        drop(guard);

        if self.has_ended() {
            self.release_all();
        }
    }

    /// Switches to the next configuration if its fence has come, and to the reserve as `reserve_use`
    /// allows. Returns whether there is a window now. The call asks no store.
    pub(crate) fn switch_if_due(&self, reserve_use: ReserveUse) -> bool {
        let guard = self.generators.switch.lock();
        let mut entered_reserve = self.enter_next_period(&guard, reserve_use);

        let present = self.current_period();
        let now = self.line().now();
        if reserve_use == ReserveUse::IfNoWindow && !guard.has_window(now) {
            entered_reserve =
                present.reserve().open_slice(&present.lease, &self.generators, &guard);
        }
        let has_window = guard.has_window(now);
        drop(guard);

        // An idle lease lets its window end on purpose. If the reserve then serves the next call,
        // that is no outage, and is not reported.
        if let Some(block) = entered_reserve
            && self.rest().phase() != Phase::Resting
        {
            present.lease.report(&Event::OnReserve { block });
            self.process.here().is_reserve_reported.store(true, Ordering::Release);
        }
        has_window
    }

    /// Switches to the prepared period, if its fence has come. Returns the block of that period's
    /// reserve if ids now come from there.
    fn enter_next_period(
        &self,
        guard: &SwitchGuard<'_, BlockGenerator<G>>,
        reserve_use: ReserveUse,
    ) -> Option<Block> {
        let next = self.upcoming_period()?;
        let now = self.line().now();
        if let Some(change) = self.lease().ending_change()
            && now < change.configuration.fence_tick(&self.lease().realm)
        {
            return None;
        }

        // If the store failed just before the fence, the next period may have only its reserve.
        if let Some(node) = next.node() {
            self.add_layout(next);
            node.open(guard);
            None
        } else if reserve_use == ReserveUse::IfNoWindow && next.reserve().has_long_window() {
            self.add_layout(next);
            next.reserve().open_slice(&next.lease, &self.generators, guard)
        } else {
            None
        }
    }

    /// Notes the layout of the next period for `later_scheme`, if it is a new one.
    fn add_layout(&self, next: &Period) {
        let Some(succession) = next.lease.succession else { return };
        let changes_layout = Some(succession) != self.lease().succession;

        // The greatest possible id belongs to the layout that was noted last.
        let is_noted = self.later_scheme(u128::MAX) == Some(succession.successor());

        if changes_layout && !is_noted {
            let scheme = Box::leak(Box::new(*succession.successor()));
            self.later_layouts.push((*succession.successor_ids().start(), scheme));
        }
    }

    pub(crate) fn notify_new_window(&self) {
        self.process.here().grace.note_window();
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
    pub(crate) fn uses_parents_generator(&self) -> bool {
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
        self.is_abandoned.store(true, Ordering::Relaxed);
        // This stops a release that is under way from returning ticks to the store.
        self.periods.iter().filter_map(Period::node).for_each(|node| node.mark_abandoned());
        self.close();
    }

    /// Ends the lease, and frees the node ids of this process. That can block on the disk, so it gets
    /// a new thread, unless the lease has no keeper thread either.
    pub(crate) fn close(self: &Arc<Self>) {
        let holds_node_id =
            |period: &Period| period.node().is_some() || period.reserve().has_long_window();
        let was_running = self.end();
        if !was_running || !self.periods.iter().any(holds_node_id) {
            return;
        }
        if !self.lease().has_keeper {
            return self.release_all();
        }

        // Wait for the thread only briefly, so that a hanging store cannot block the caller.
        let state = Arc::clone(self);
        let released = Wakeup::new();
        let releasing = released.wake_on_drop();
        let release = move || {
            state.release_all();
            drop(releasing);
        };
        // Without the thread, the unused ticks are wasted, as in a crash.
        if idgen_fork::spawn("idgen-release", release).is_ok() {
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
        if self.is_abandoned.load(Ordering::Relaxed) {
            if let Some(node) = period.node() {
                node.abandon(&self.generators);
            }
            return period.reserve().abandon();
        }

        // Only the period that is in force reports events.
        let is_quiet = period.lease.changes_followed != self.lease().changes_followed;
        let lease = Lease { is_quiet, ..period.lease.clone() };
        if let Some(node) = period.node() {
            node.release(&lease, &self.generators);
        }
        period.reserve().release(&self.generators);
    }
}
