//! Measures the generators of one namespace. A call updates all measurements under one lock, which
//! is cheaper than an atomic operation for each.

use core::time::Duration;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex};

use idgen_core::{Name, Scheme, Stall, UnixTime};
use idgen_lease::{Block, Event, ReserveHealth, StoreError, Watch};

use crate::clock::SampledClock;
use crate::collisions::{Detector, hash};
use crate::history::History;
use crate::lock::lock;

/// A meter remembers up to `RECENT` recent ids, and takes at most `RECENT_PER_CALL` of them from
/// any one call.
const RECENT: usize = 256;
const RECENT_PER_CALL: usize = 16;

/// Records what the generators of one namespace do. Clones share their measurements.
///
/// [`Metered`](crate::Metered) calls the recording methods for you. To measure a lease as well,
/// pass a clone of the meter to [`Lease::watch`](idgen_lease::Lease::watch). Each meter can watch
/// only one lease.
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
    /// Up to 256 recent ids, newest first. A batch contributes up to 16, spread over the batch.
    pub recent: Vec<u128>,
    /// The share of the layout's ticks that have passed, 0 to 1. `None` if ids have no tick.
    pub space_used: Option<f64>,
    /// The time of the layout's last tick. `None` if ids keep no time.
    pub layout_end: Option<UnixTime>,
    /// The lease, if the meter watches one.
    pub lease: Option<LeaseSnapshot>,
    /// Whether the lease follows a change of configuration that its own settings do not name.
    pub is_unsettled: bool,
}

impl GeneratorSnapshot {
    /// The reserve of the lease, if it has one.
    #[must_use]
    pub fn reserve(&self) -> Option<&ReserveHealth> {
        self.lease.as_ref()?.reserve.as_ref()
    }
}

/// The state of a lease, according to its events.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct LeaseSnapshot {
    /// The node ids that the lease holds.
    pub block: Option<Block>,
    /// How long ids can still be issued if the lease is not renewed again. `None` if the ids
    /// contain no time.
    pub time_left: Option<Duration>,
    /// Why renewals fail. `None` while they work.
    pub error: Option<Arc<StoreError>>,
    /// The reserve, once the lease has asked for one.
    pub reserve: Option<ReserveHealth>,
}

#[derive(Debug)]
struct Inner {
    namespace: String,
    scheme: Scheme,
    clock: Arc<SampledClock>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    history: History,
    detector: Detector,
    collisions: u64,
    last_collision: Option<u128>,
    recent: VecDeque<u128>,
    /// The latest tick that was counted as an overflow.
    overflowed: Option<u64>,
    lease: Option<LeaseSnapshot>,
    /// The first tick after the lease's window.
    window_end: u64,
    /// The monotonic time at which the lease last reported its reserve.
    reserve_at: Duration,
    /// The scheme after a change of configuration, under the meter's own name.
    later_scheme: Option<Box<Scheme>>,
    is_unsettled: bool,
    /// The namespace of the lease, if the meter has another name.
    leased_in: Option<Name>,
}

impl Meter {
    pub(crate) fn new(namespace: &str, scheme: Scheme, clock: Arc<SampledClock>) -> Self {
        Self(Arc::new(Inner {
            namespace: namespace.into(),
            scheme,
            clock,
            state: Mutex::default(),
        }))
    }

    /// Records the ids of one call and how long the call took, and checks the ids for collisions.
    /// Pass each id once: a second report counts as a collision.
    pub fn issued<I: Copy + Into<u128>>(&self, ids: &[I], took: Duration) {
        self.issued_at(self.now(), ids, took);
    }

    /// Records an attempt that got no id.
    ///
    /// If the cause is that the tick's sequence is used up, this counts one overflow for that tick,
    /// however often callers retry. Other causes are ignored, because the metrics of the clock and
    /// the lease already show them.
    pub fn stalled(&self, stall: &Stall) {
        let Stall::SequenceExhausted { last, .. } = *stall else { return };
        let second = self.0.clock.second();
        let mut state = lock(&self.0.state);
        if state.overflowed < Some(last) {
            state.overflowed = Some(last);
            state.history.at(second).overflows += 1;
        }
    }

    /// Records a call that gave up and returned an error.
    pub fn failed(&self) {
        let second = self.0.clock.second();
        lock(&self.0.state).history.at(second).errors += 1;
    }

    /// Records a collision that was found elsewhere, for example by a unique index. The meter
    /// itself sees only the ids of this process.
    pub fn collided(&self, id: impl Into<u128>) {
        let mut state = lock(&self.0.state);
        state.collisions += 1;
        state.last_collision = Some(id.into());
    }

    /// Records as one collision that another process had the same node id in the same ticks. Ids
    /// may have repeated, but it is not known which.
    pub fn doubled(&self) {
        lock(&self.0.state).collisions += 1;
    }

    /// Copies the current measurements.
    #[must_use]
    pub fn snapshot(&self) -> GeneratorSnapshot {
        let Inner { namespace, scheme, clock, state } = &*self.0;
        let (second, now) = (clock.second(), clock.wall());
        let mut state = lock(state);
        state.history.at(second);
        let scheme = state.later_scheme.as_deref().unwrap_or(scheme);
        let time_left = scheme.timebase.map(|base| {
            let nanos = (base.time_of(state.window_end).as_nanos() - now.as_nanos()).max(0);
            Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX))
        });
        let mut lease = state.lease.clone().map(|lease| LeaseSnapshot { time_left, ..lease });
        if let Some(reserve) = lease.as_mut().and_then(|lease| lease.reserve.as_mut()) {
            reserve.left = reserve.left.saturating_sub(self.now().saturating_sub(state.reserve_at));
            reserve.is_in_use &= !reserve.left.is_zero();
        }
        GeneratorSnapshot {
            namespace: namespace.clone(),
            scheme: *scheme,
            history: state.history.clone(),
            collisions: state.collisions,
            last_collision: state.last_collision,
            recent: state.recent.iter().copied().collect(),
            space_used: space_used(scheme, now, state.recent.front().copied()),
            layout_end: scheme.capacity().last,
            lease,
            is_unsettled: state.is_unsettled,
        }
    }

    /// Names the namespace of the lease, if the meter has another name. Gossip finds the meter by
    /// it. A meter that watches the lease learns the namespace of a later configuration by itself.
    pub fn set_leased_in(&self, namespace: Name) {
        lock(&self.0.state).leased_in = Some(namespace);
    }

    /// The namespace in which the ids are made now.
    pub(crate) fn leased_in(&self) -> String {
        lock(&self.0.state).leased_in.map_or_else(|| self.0.namespace.clone(), |it| it.to_string())
    }

    pub(crate) fn rate(&self) -> f64 {
        let second = self.0.clock.second();
        let history = &mut lock(&self.0.state).history;
        history.at(second);
        history.rate()
    }

    /// Monotonic time, by the clock of the metrics.
    pub(crate) fn now(&self) -> Duration {
        self.0.clock.monotonic()
    }

    /// Like [`issued`](Self::issued), for a caller that has just read the clock.
    pub(crate) fn issued_at<I: Copy + Into<u128>>(&self, now: Duration, ids: &[I], took: Duration) {
        if ids.is_empty() {
            return;
        }
        let each = took / u32::try_from(ids.len()).unwrap_or(u32::MAX);
        let state = &mut *lock(&self.0.state);
        let activity = state.history.at(now.as_secs());
        activity.count += ids.len() as u64;
        activity.latency.record(each);
        state.detector.check(ids, |word| {
            state.collisions += 1;
            state.last_collision = Some(word);
        });
        for part in ids.chunks(ids.len().div_ceil(RECENT_PER_CALL)) {
            // Keep one id from each chunk, at an index chosen by hash. A fixed index would sample
            // at regular intervals, and all the kept ids could then have the same low bits.
            let place = (hash(part[0].into()) >> 40) as usize % part.len();
            state.recent.truncate(RECENT - 1);
            state.recent.push_front(part[place].into());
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

    fn event(&self, event: &Event) {
        let state = &mut *lock(&self.0.state);
        let lease = state.lease.get_or_insert_default();
        match event {
            Event::Acquired { block, .. } => lease.block = Some(*block),
            Event::Granted { end, .. } => {
                (state.window_end, lease.error) = (*end, None);
                lease.reserve.iter_mut().for_each(|reserve| reserve.is_in_use = false);
            }
            Event::OnReserve { .. } => lease.reserve.iter_mut().for_each(|it| it.is_in_use = true),
            Event::Reserve { health } => {
                (lease.reserve, state.reserve_at) = (health.clone(), self.now())
            }
            Event::Configured { namespace, scheme, unsettled, .. } => {
                state.leased_in = Some(*namespace);
                let scheme = Scheme { name: self.0.scheme.name, ..**scheme };
                // Earlier ids and ticks would be read by the wrong layout.
                state.recent.clear();
                (state.later_scheme, state.overflowed) = (Some(Box::new(scheme)), None);
                (state.is_unsettled, lease.reserve) = (unsettled.is_some(), None);
            }
            Event::Recovered => lease.error = None,
            Event::Failed { error } => lease.error = Some(Arc::clone(error)),
            Event::Lost { error } => {
                (state.window_end, lease.block, lease.error) = (0, None, Some(Arc::clone(error)));
            }
            Event::Released { block } if lease.block == Some(*block) => {
                (state.window_end, state.lease) = (0, None);
            }
            _ => {}
        }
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
