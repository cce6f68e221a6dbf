//! The state of a running lease, shared by the program's threads and the keeper thread.

use core::time::Duration;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, mpsc};

use idgen_core::generator::ErasedGenerator;
use idgen_core::generator::queue::Queue;
use idgen_core::{Scheme, Windowed};
use idgen_fork::{List, Thread, generation};

use super::granting::Lines;
use super::link::Link;
use super::rest::{Phase, Rest};
use super::stock::Reserve;
use super::switch::Track;
use super::timer::Signal;
use crate::rules::process::lock;
use crate::{Event, Health, Lease, PerProcess};

/// How long dropping a generator may block while its unused ticks are given back to the store.
const LAST_WAIT: Duration = Duration::from_secs(1);

pub(crate) struct Tenancy<G> {
    pub(crate) lines: Lines<G>,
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
    held: PerProcess<(Mutex<Option<Arc<Link>>>, Reserve)>,
}

/// What a lease has separately in each process.
#[derive(Default)]
pub(crate) struct Process {
    pub(crate) health: Mutex<Health>,
    rest: Rest,
    pub(crate) keeper: Mutex<Option<Thread>>,
    /// Whether a forked child was asked for its health. The flag guards no other memory.
    pub(crate) was_probed: AtomicBool,
    /// Marks of what the keeper has done last: reported a dropped window, cast a ballot, and
    /// prepared a namespace. No other thread uses them.
    pub(crate) reported: AtomicU64,
    pub(crate) cast: AtomicU64,
    pub(crate) prepared: AtomicU64,
}

impl Period {
    /// This process's latest usual node id.
    pub(crate) fn link(&self) -> Option<Arc<Link>> {
        lock(&self.held.here().0).clone()
    }

    pub(crate) fn reserve(&self) -> &Reserve {
        &self.held.here().1
    }
}

impl<G: ErasedGenerator + 'static> Tenancy<G> {
    pub(crate) fn new(lease: Lease, lines: Lines<G>) -> Arc<Self> {
        let tenancy = Self {
            lines,
            periods: List::new(),
            layouts: List::new(),
            given_up: AtomicBool::new(false),
            changed: Signal::default(),
            queue: Queue::new(),
            #[cfg(feature = "tracing")]
            calls: super::trace::Calls::default(),
            process: PerProcess::new(),
        };
        tenancy.period_of(lease);
        Arc::new(tenancy)
    }

    /// Simulates a fork, and returns the child's copy of this state. The copy uses `store`. `None`
    /// if no node id is held.
    #[cfg(feature = "simulation")]
    pub(crate) fn forked(
        &self,
        store: Arc<dyn crate::Store>,
    ) -> Option<Result<Arc<Self>, crate::LeaseError>> {
        let (block, _) = self.present().link()?.held()?;
        if let Some((parent, child)) = self.lease().store.changes().zip(store.changes()) {
            parent.known().states().for_each(|change| child.known().remember(change));
        }
        let (lease, reached) = (Lease { store, ..self.lease().clone() }, self.line().reached());
        let lines = Lines::new(Arc::clone(&self.lines.make));
        Some(lines.build(&lease, block).map(|mut built| {
            built.born = built.born.wrapping_sub(1); // in another process
            let (index, turn) = (lines.switch.add(built), lines.switch.turn());
            turn.open(index, reached..reached.saturating_add(1), idgen_core::restore::era());
            turn.seal(index);
            drop(turn);
            Self::new(lease, lines)
        }))
    }

    /// The generator that callers use.
    pub(crate) fn generator(&self) -> &G {
        &self.lines.current().generator
    }

    pub(crate) fn line(&self) -> &dyn Windowed {
        self.lines.current().line()
    }

    /// The period of that generator.
    pub(crate) fn present(&self) -> &Period {
        let namespace = self.lines.current().namespace;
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
    pub(crate) fn install(&self, period: &Period, link: Link) {
        let turn = self.lines.switch.turn();
        if period.lease.order == self.lease().order {
            link.open(&turn);
        }
        let _old = lock(&period.held.here().0).replace(Arc::new(link));
        drop(turn);
        if self.has_ended() {
            self.let_go();
        }
    }

    /// Turns to the next configuration if its fence has come. If `needs_window`, also turns to the
    /// reserve unless there is a window. Returns whether there is one now. The call asks no store.
    pub(crate) fn turn_over(&self, needs_window: bool) -> bool {
        let (turn, mut on_reserve) = (self.lines.switch.turn(), None);
        let fence =
            || self.lease().change().map_or(0, |it| it.configuration.fence(&self.lease().realm));
        if let Some(next) = self.upcoming().filter(|_| self.line().now() >= fence()) {
            if let Some(link) = next.link() {
                self.add_layout(next);
                link.open(&turn);
            } else if needs_window && next.reserve().has_stock() {
                self.add_layout(next);
                on_reserve = next.reserve().open(&next.lease, &self.lines, &turn);
            }
        }
        let (present, now) = (self.present(), self.line().now());
        if needs_window && !turn.has_window(now) {
            on_reserve = present.reserve().open(&present.lease, &self.lines, &turn);
        }
        let has_window = turn.has_window(now);
        drop(turn);
        if let Some(block) = on_reserve.filter(|_| self.rest().phase() != Phase::Resting) {
            present.lease.report(&Event::OnReserve { block });
        }
        has_window
    }

    fn add_layout(&self, next: &Period) {
        if let Some(both) = next.lease.succession.filter(|&it| Some(it) != self.lease().succession)
            && self.later_scheme(u128::MAX) != Some(both.successor())
        {
            let scheme = Box::leak(Box::new(*both.successor()));
            self.layouts.push((*both.successor_ids().start(), scheme));
        }
    }

    pub(crate) fn has_new_window(&self) {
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
        self.lines.current().born != generation()
    }

    /// Wakes the keeper thread.
    pub(crate) fn wake(&self) {
        lock(&self.process.here().keeper).iter().for_each(Thread::unpark);
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.lines.switch.has_ended()
    }

    /// Like `close`, without giving back the rest of the windows.
    pub(crate) fn abandon(self: &Arc<Self>) {
        self.given_up.store(true, Ordering::Relaxed);
        // This stops a release that is under way from returning ticks to the store.
        self.periods.iter().filter_map(Period::link).for_each(|link| link.give_up());
        self.close();
    }

    /// Ends the lease, and frees the node ids of this process. That can block on the disk, so it gets
    /// a new thread, unless the lease has no keeper thread either.
    pub(crate) fn close(self: &Arc<Self>) {
        let holds = |period: &Period| period.link().is_some() || period.reserve().has_stock();
        if !self.end() || !self.periods.iter().any(holds) {
            return;
        }
        if !self.lease().kept {
            return self.let_go();
        }
        let (tenancy, (done, is_done)) = (Arc::clone(self), mpsc::channel::<()>());
        let last = move || {
            tenancy.let_go();
            drop(done);
        };
        // Without the thread, the unused ticks are wasted, as in a crash.
        if idgen_fork::spawn("idgen-release", last).is_ok() {
            let _ = is_done.recv_timeout(LAST_WAIT);
        }
    }

    /// Stops the generators and the keeper thread, and wakes all calls that wait. Returns whether
    /// the lease was still running.
    pub(crate) fn end(&self) -> bool {
        let was_running = self.lines.switch.turn().close();
        self.wake();
        self.rest().stop();
        self.changed.raise();
        was_running
    }

    fn let_go(&self) {
        self.periods.iter().for_each(|period| self.leave(period));
    }

    /// Frees a period's node ids, and waits for the store.
    pub(crate) fn leave(&self, period: &Period) {
        if self.given_up.load(Ordering::Relaxed) {
            period.link().inspect(|link| _ = link.abandon(&self.lines));
            return period.reserve().abandon();
        }
        let is_quiet = period.lease.order != self.lease().order;
        let lease = Lease { is_quiet, ..period.lease.clone() };
        period.link().inspect(|link| link.release(&lease, &self.lines));
        period.reserve().release(&self.lines);
    }
}
