//! Collects the metrics of generators: id counts, latency, collisions and the state of the lease.
//!
//! There are two kinds of meter:
//!
//! - A *named* meter comes from `Metrics::meter`. All callers that pass the same name share it, and
//!   it is never removed. It learns about a lease by being registered as the lease's `Watch`.
//! - An *opened* meter comes from `Metrics::open_meter`, which `Ids::measured` and the language
//!   packages call. It belongs to one generator, and is removed when it or its lease is closed, or
//!   when it is dropped. If its name is taken, its label gets a suffix, as in `orders#2`. It
//!   receives no lease events, but reads the lease through a *probe*: a weak reference that reports
//!   the lease's current state.
//!
//! One lock guards all measurements, which is cheaper than an atomic operation for each. Calls that
//! return a single id are [buffered](pending) first, and a busy thread times only
//! [a sample](sampling) of them.

mod call;
mod pending;
mod registry;
mod sampling;

use core::time::Duration;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, Weak};

use idgen_core::{Name, Scheme, Stall, UnixTime};
use idgen_lease::{Event, LeaseProbe, PerProcess, ReserveHealth, Watch};

use crate::clock::{CallTime, SampledClock};
use crate::collisions::{Detector, hash};
use crate::history::History;
use crate::inherited::Inherited;
use crate::labels::Label;
use crate::lease::{LeaseSetup, LeaseSnapshot, LeaseView};
use crate::lock::lock;

pub use call::Call;
use pending::{PendingCall, PendingCalls};
pub(crate) use registry::Meters;
use sampling::Slot;
pub use sampling::Slots;

/// A meter remembers up to `RECENT` recent ids, and takes at most `RECENT_PER_CALL` of them from
/// any one call.
const RECENT: usize = 256;
const RECENT_PER_CALL: usize = 16;

/// Records what the generators of one namespace do. Clones share their measurements.
///
/// [`Metered`](crate::Metered) calls the recording methods for you. So does a handle from
/// `Ids::measured`, which also exports its lease.
/// For a lease that you build yourself, pass a clone of the meter to
/// [`Lease::watch`](idgen_lease::Lease::watch). Each meter can watch only one lease.
#[derive(Clone, Debug)]
pub struct Meter(Arc<Inner>);

/// A copy of the measurements of one [`Meter`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct GeneratorSnapshot {
    /// The namespace, which is the label `generator` in Prometheus.
    pub namespace: String,
    /// The scheme of the ids.
    pub scheme: Scheme,
    /// Ids, errors, overflows and latency.
    pub history: History,
    /// Repeated ids that the meter detected or was told about.
    pub collisions: u64,
    /// The last of the repeated ids.
    pub last_collision: Option<u128>,
    /// Up to 256 recent ids, newest first. A batch contributes up to 16, spread over the batch,
    /// and a busy thread contributes a sample.
    pub recent: Vec<u128>,
    /// The share of the layout's ticks that have passed, 0 to 1. `None` if ids have no tick.
    pub space_used: Option<f64>,
    /// The time of the layout's last tick. `None` if ids keep no time.
    pub layout_end: Option<UnixTime>,
    /// The lease, if the meter watches one.
    pub lease: Option<LeaseSnapshot>,
    /// Whether the lease follows a configuration change that is missing from the process's settings.
    pub is_unsettled: bool,
    /// Whether to export the per-call metrics, such as id counts and latency.
    pub(crate) counts_calls: bool,
}

impl GeneratorSnapshot {
    /// Returns the state of the lease's reserve, if it has one.
    #[must_use]
    pub fn reserve(&self) -> Option<&ReserveHealth> {
        self.lease.as_ref()?.reserve.as_ref()
    }
}

/// Describes the generator for which `Metrics::open_meter` creates a meter. For use by idgen's own
/// crates.
#[derive(Debug)]
pub struct OpenedGenerator<'a> {
    /// The label, which gets a suffix if it is in use.
    pub name: &'a str,
    /// The scheme of the ids.
    pub scheme: Scheme,
    /// Reads the state of the generator's lease, if it has one.
    pub probe: Option<Weak<dyn LeaseProbe>>,
    /// Whether the generator reports its calls. Otherwise the per-call metrics are omitted.
    pub counts_calls: bool,
}

/// The state that all clones of a meter share.
#[derive(Debug)]
struct Inner {
    /// The value of the Prometheus label `generator`.
    label: Label,
    /// The scheme at creation. If the fleet has since voted for a change, `setup` has the current
    /// one.
    scheme: Scheme,
    clock: Arc<SampledClock>,
    /// `false` if the generator does not report its calls, so that there are no per-call metrics.
    counts_calls: bool,
    /// The registry from which an opened meter removes itself. `None` for a named meter.
    registry: Option<Weak<Meters>>,
    /// The measurements of calls. A forked child starts from zero.
    calls: PerProcess<Calls>,
    /// Counts the untimed calls of each thread.
    slots: Slots,
    /// The lease's probe, namespace and voted scheme. A forked child inherits them.
    setup: Inherited<LeaseSetup>,
    /// The lease's state as reconstructed from its events. Used if no probe can be read.
    events: PerProcess<Mutex<LeaseView>>,
}

/// The calls of one process.
#[derive(Default)]
struct Calls {
    /// Single-id calls that are not yet recorded in `state`.
    pending: PendingCalls,
    state: Mutex<Measurements>,
}

/// The measurements of the calls that are no longer pending.
#[derive(Debug, Default)]
struct Measurements {
    history: History,
    /// Finds repeated ids.
    detector: Detector,
    collisions: u64,
    last_collision: Option<u128>,
    /// A sample of the latest ids, newest first.
    recent: VecDeque<u128>,
    /// The latest tick that was counted as an overflow.
    overflowed: Option<u64>,
    /// Space for sorting the pending calls. It is kept to save an allocation.
    drained: Vec<PendingCall>,
}

impl Measurements {
    /// Records one call, which returned at least one id.
    ///
    /// This is always inlined, so that the compiler removes the loops and divisions for a single id.
    #[inline(always)]
    fn record<I: Copy + Into<u128>>(&mut self, ids: &[I], time: CallTime) {
        let count = ids.len() as u64;
        let activity = self.history.at(time.second);
        activity.count += count;
        activity.latency.record_nanos(time.nanos / count);

        self.detector.check(ids, |word| {
            self.collisions += 1;
            self.last_collision = Some(word);
        });

        for part in ids.chunks(ids.len().div_ceil(RECENT_PER_CALL)) {
            // Keep one id from each chunk, at an index chosen by hash. A fixed index would sample
            // at regular intervals, and all the kept ids could then have the same low bits.
            let index = (hash(part[0].into()) >> 40) as usize % part.len();
            self.recent.truncate(RECENT - 1);
            self.recent.push_front(part[index].into());
        }
    }

    /// Records a thread's untimed calls, in the latest second that had any activity.
    fn collect(&mut self, slot: &Slot) {
        let (calls, nanos) = slot.collect();
        let activity = self.history.current();
        activity.count += calls;
        activity.latency.record_many(calls, nanos);
    }
}

impl Meter {
    fn new(
        label: Label,
        generator: &OpenedGenerator<'_>,
        clock: Arc<SampledClock>,
        registry: Option<Weak<Meters>>,
    ) -> Self {
        let meter = Self(Arc::new(Inner {
            label,
            scheme: generator.scheme,
            clock,
            counts_calls: generator.counts_calls,
            registry,
            calls: PerProcess::new(),
            slots: if generator.counts_calls { Slots::allocate() } else { Slots::default() },
            setup: Inherited::default(),
            events: PerProcess::new(),
        }));
        if let Some(probe) = &generator.probe {
            meter.attach(Weak::clone(probe));
        }
        meter
    }

    /// Records the ids of one call and how long the call took, and checks the ids for collisions.
    /// Pass each id once: a second report counts as a collision.
    pub fn issued<I: Copy + Into<u128>>(&self, ids: &[I], took: Duration) {
        self.record(ids, self.0.clock.ended_now(took));
    }

    /// Records an attempt that got no id.
    ///
    /// If the cause is that the tick's sequence is used up, this counts one overflow for that tick,
    /// however often callers retry. Other causes are ignored, because the metrics of the clock and
    /// the lease already show them.
    pub fn stalled(&self, stall: &Stall) {
        let Stall::SequenceExhausted { last, .. } = *stall else { return };
        let second = self.0.clock.second();
        let mut state = self.state();

        // `None` is less than every tick, so the first overflow always counts.
        if state.overflowed < Some(last) {
            state.overflowed = Some(last);
            state.history.at(second).overflows += 1;
        }
    }

    /// Records a call that gave up and returned an error.
    pub fn failed(&self) {
        let second = self.0.clock.second();
        self.state().history.at(second).errors += 1;
    }

    /// Records a collision that was found elsewhere, for example by a unique index. The meter
    /// itself sees only the ids of this process.
    pub fn collided(&self, id: impl Into<u128>) {
        let mut state = self.state();
        state.collisions += 1;
        state.last_collision = Some(id.into());
    }

    /// Records that another process used the same node id at the same time. This counts as one
    /// collision, because it is not known which ids repeated.
    pub fn doubled(&self) {
        self.state().collisions += 1;
    }

    /// Copies the current measurements.
    #[must_use]
    pub fn snapshot(&self) -> GeneratorSnapshot {
        let Inner { label, clock, counts_calls, .. } = &*self.0;
        let lease = self.read_lease();
        let setup = self.0.setup.get();
        let scheme = setup.voted_scheme.as_deref().unwrap_or(&self.0.scheme);

        let mut snapshot = GeneratorSnapshot {
            namespace: label.text(),
            scheme: Scheme { name: self.0.scheme.name, ..*scheme },
            history: History::default(),
            collisions: 0,
            last_collision: None,
            recent: Vec::new(),
            space_used: None,
            layout_end: scheme.capacity().last,
            lease: lease.snapshot(scheme, clock),
            is_unsettled: setup.is_unsettled,
            counts_calls: *counts_calls,
        };

        // The state is large, so it is not allocated for a generator that reports no calls.
        if *counts_calls {
            let second = clock.second();
            let mut state = self.complete_state();
            state.history.advance_to(second);
            snapshot.history = state.history.clone();
            snapshot.collisions = state.collisions;
            snapshot.last_collision = state.last_collision;
            snapshot.recent = state.recent.iter().copied().collect();
        }

        snapshot.space_used = space_used(scheme, clock.wall(), snapshot.recent.first().copied());
        snapshot
    }

    /// Removes a meter that `Metrics::open_meter` created from the metrics, and frees its label.
    /// Does nothing for any other meter.
    #[doc(hidden)]
    pub fn close(&self) {
        self.0.unregister();
    }

    /// Sets the lease's namespace, for a meter whose name is different. Gossip uses the namespace to
    /// find the meter. If the meter watches the lease, it follows later changes automatically.
    pub fn set_leased_in(&self, namespace: Name) {
        self.0.setup.lock().update(|setup| setup.namespace = Some(namespace));
    }

    /// Returns the value of the label `generator`.
    #[doc(hidden)]
    #[must_use]
    pub fn label(&self) -> String {
        self.0.label.text()
    }

    /// Identifies the meter, and is the same for all its clones.
    #[doc(hidden)]
    #[inline]
    #[must_use]
    pub fn address(&self) -> usize {
        Arc::as_ptr(&self.0).addr()
    }

    /// Returns the counters of untimed calls. A handle keeps them, which saves a load for each id.
    #[doc(hidden)]
    #[must_use]
    pub fn slots(&self) -> Slots {
        self.0.slots.clone()
    }

    /// See [`Slots::untimed`].
    #[inline(always)]
    pub(crate) fn untimed<I>(&self, attempt: impl FnOnce() -> Option<I>) -> Option<I> {
        self.0.slots.untimed(attempt)
    }

    /// The label without its suffix.
    pub(crate) fn name(&self) -> &str {
        &self.0.label.name
    }

    /// Returns the namespace in which ids are currently generated.
    pub(crate) fn leased_in(&self) -> String {
        let setup = self.0.setup.get();
        // Events keep a named meter's namespace up to date. An opened meter gets no events, so it
        // has to ask the probe.
        let report = if self.0.registry.is_some() { setup.report() } else { None };
        match report.map(|report| report.namespace).or(setup.namespace) {
            Some(namespace) => namespace.to_string(),
            None => self.0.label.text(),
        }
    }

    pub(crate) fn rate(&self) -> f64 {
        let second = self.0.clock.second();
        let history = &mut self.complete_state().history;
        history.advance_to(second);
        history.rate()
    }

    /// Monotonic time, by the clock of the metrics.
    fn now(&self) -> Duration {
        self.0.clock.monotonic()
    }

    /// Records a timed call that returned one id. If the thread is busy, also grants it untimed calls.
    fn record_sample(&self, id: u128, time: CallTime, has_waited: bool) {
        match self.0.slots.claim() {
            Some(slot) if !slot.has_grant() && slot.count_timed(time.second) => {
                let mut state = self.state();
                state.record(&[id], time);
                state.collect(slot);
                slot.grant(time, has_waited);
            }
            _ => self.record_one(id, time),
        }
    }

    /// Records a call that failed. If it returned ids, its latency was recorded with them.
    fn record_failure(&self, time: CallTime, has_no_ids: bool) {
        let mut state = self.state();
        let activity = state.history.at(time.second);
        activity.errors += 1;
        if has_no_ids {
            activity.latency.record_nanos(time.nanos);
        }
    }

    fn record<I: Copy + Into<u128>>(&self, ids: &[I], time: CallTime) {
        match *ids {
            [] => {}
            [id] => self.record_one(id.into(), time),
            _ => self.state().record(ids, time),
        }
    }

    #[inline]
    fn record_one(&self, id: u128, time: CallTime) {
        let is_full = self.0.calls.here().pending.push((id, time));
        if is_full {
            // Locking the state drains the buffers.
            drop(self.state());
        }
    }

    /// Locks the state, and records the pending calls in it.
    fn state(&self) -> MutexGuard<'_, Measurements> {
        let calls = self.0.calls.here();
        let mut state = lock(&calls.state);

        let mut drained = core::mem::take(&mut state.drained);
        calls.pending.drain_into(&mut drained);
        for (id, time) in drained.drain(..) {
            state.record(&[id], time);
        }
        state.drained = drained;
        state
    }

    /// Like `state`, but also records the untimed calls of all threads.
    fn complete_state(&self) -> MutexGuard<'_, Measurements> {
        let mut state = self.state();
        for slot in self.0.slots.iter() {
            state.collect(slot);
        }
        state
    }

    /// Returns the lease's state from its probe, or else from the events received so far. Also
    /// adopts a voted scheme if the probe reports one.
    fn read_lease(&self) -> LeaseView {
        let Some(report) = self.0.setup.get().report() else {
            return lock(self.0.events.here()).clone();
        };
        if let Some(scheme) = &report.voted_scheme {
            self.follow_vote(scheme, report.is_unsettled);
        }
        LeaseView::of_report(report, self.now())
    }

    /// Switches to the scheme that the fleet has voted for.
    fn follow_vote(&self, scheme: &Scheme, is_unsettled: bool) {
        let setup = self.0.setup.lock();
        let is_new = setup.read(|setup| setup.voted_scheme.as_deref() != Some(scheme));
        setup.update(|setup| {
            setup.voted_scheme = Some(Box::new(*scheme));
            setup.is_unsettled = is_unsettled;
        });

        // Forget the ids and the tick from the old scheme, which the new layout would misinterpret.
        if is_new && self.0.counts_calls {
            let mut state = self.state();
            state.recent.clear();
            state.overflowed = None;
        }
    }
}

impl Watch for Meter {
    fn may_use_signals(&self) -> bool {
        false
    }

    fn shows_waits(&self) -> bool {
        false
    }

    fn attach(&self, probe: Weak<dyn LeaseProbe>) {
        self.0.setup.lock().update(|setup| setup.probe = Some(Weak::clone(&probe)));
    }

    fn event(&self, event: &Event) {
        if let Event::Configured { namespace, scheme, unsettled, .. } = event {
            self.set_leased_in(*namespace);
            self.follow_vote(scheme, unsettled.is_some());
        }
        let now = self.now();
        lock(self.0.events.here()).apply(event, now);
    }
}

/// Returns the share of the layout's ticks that have passed. The current tick comes from the wall
/// time `now` or from the `latest` id, whichever is later. A scheme without wall time, such as a
/// logical clock, has only the id to go by.
fn space_used(scheme: &Scheme, now: UnixTime, latest: Option<u128>) -> Option<f64> {
    let by_clock = scheme.timebase.map(|base| base.nearest_tick(now));
    let tick = by_clock.max(latest.map(|word| scheme.layout.unpack(word).tick))?;
    let bits = scheme.layout.tick_bits();
    (bits > 0).then(|| (tick as f64 / (1_u128 << bits) as f64).min(1.0))
}
