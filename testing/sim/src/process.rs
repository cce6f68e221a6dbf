//! A simulated process: the clock of its host, its own view of the disk, and a leased generator.

use core::time::Duration;
use std::sync::{Arc, Mutex};

use idgen_core::catalog::Settings;
use idgen_core::clock::{Disciplined, OnAlert, Ticks, Timeless};
use idgen_core::generator::{Builder, ErasedGenerator};
use idgen_core::{IdScheme, Window};
use idgen_lease::{Event, Idle, Interval, Lease, LeaseError, Leased, Remedy, StoreError};

use crate::Mutation;
use crate::coroutine::{Coroutine, at_once};
use crate::counter::Counted;
use crate::disk::SimDisk;
use crate::environment::{Counter, Environment, Flake};
use crate::lock::lock;
use crate::settings::{Address, LeaseSettings};
use crate::story::Story;
use crate::time::{HostClock, Time, TrueTime};

/// How long a starting process waits for its first window to begin, as a multiple of the longest
/// window.
const MAX_START_WAIT: u32 = 2;

/// A simulated machine. Its processes read its clock either directly, or through `Disciplined`, a
/// wrapper that smooths out clock jumps.
#[derive(Clone)]
pub(crate) struct Host {
    pub(crate) clock: Arc<HostClock>,
    pub(crate) time: Time,
    disciplined: Option<Arc<Disciplined<Arc<HostClock>>>>,
}

impl Host {
    pub(crate) fn new(true_time: &Arc<TrueTime>, disciplined: bool) -> Self {
        let clock = Arc::new(HostClock::new(Arc::clone(true_time)));
        if disciplined {
            let disciplined = Arc::new(Disciplined::new(Arc::clone(&clock)));
            let time = Arc::<Disciplined<_>>::clone(&disciplined);
            Self { clock, time, disciplined: Some(disciplined) }
        } else {
            Self { time: Arc::<HostClock>::clone(&clock), clock, disciplined: None }
        }
    }

    /// Sets the clock right. A disciplined clock follows it at once.
    pub(crate) fn heal(&self) {
        self.clock.heal();
        if let Some(disciplined) = &self.disciplined {
            disciplined.on_alert(OnAlert::Follow);
        }
    }
}

/// The state of a simulated process while it runs.
pub(crate) struct LiveProcess {
    /// A suspended renewal of the lease (see `keep`). It is set while the process waits for the
    /// first window of a new node id, after losing its old node id.
    keeping: Option<Coroutine<()>>,
    pub(crate) ids: Arc<Leased<Box<dyn ErasedGenerator>>>,
    pub(crate) disk: SimDisk,
    time: Time,
    /// The parent's window, which the deliberate bug `ChildKeepsHorizon` gives to the next forked
    /// child.
    parent_window: Arc<Mutex<Option<Window>>>,
    maker: u64,
    /// Whether the process made ids when it last ran.
    pub(crate) issues: bool,
}

impl LiveProcess {
    /// Starts a process. This can include a wait for its first window to begin.
    pub(crate) fn start(
        env: &Environment,
        time: &Time,
        disk: SimDisk,
        lease_settings: LeaseSettings,
    ) -> Result<Self, Box<LeaseError>> {
        match env.tick {
            _ if env.story == Story::Counter => {
                Self::start_by::<Counter>(env, time, disk, lease_settings)
            }
            1 => Self::start_by::<Flake<1>>(env, time, disk, lease_settings),
            10 => Self::start_by::<Flake<10>>(env, time, disk, lease_settings),
            100 => Self::start_by::<Flake<100>>(env, time, disk, lease_settings),
            1_000 => Self::start_by::<Flake<1_000>>(env, time, disk, lease_settings),
            _ => Self::start_by::<Flake<10_000>>(env, time, disk, lease_settings),
        }
    }

    fn start_by<S: IdScheme<Word = u64> + 'static>(
        env: &Environment,
        time: &Time,
        disk: SimDisk,
        lease_settings: LeaseSettings,
    ) -> Result<Self, Box<LeaseError>> {
        let store = env.store(lease_settings.address, &disk, time, lease_settings.node.is_some());
        let mut settings = Settings::default();
        (settings.node, settings.block_bits, settings.max_drift) =
            (lease_settings.node, lease_settings.bits, lease_settings.drift);
        let wait = env.longest * MAX_START_WAIT;
        let lease = Lease::of::<S>(store).settings(settings);
        let mut lease = lease.without_keeper().max_start_wait(wait);
        if S::TIMEBASE.is_none() {
            // With such windows, a few restarts would take the counter past the microseconds.
            let count = u64::try_from(env.longest.as_micros() * 4).unwrap_or(u64::MAX);
            lease = lease.interval(Interval::Count(count));
        }
        if lease_settings.rests {
            lease = lease.when_idle(Idle::Rest).rest_after(Duration::ZERO);
        }
        let (clock, parent_window) = (Arc::clone(time), Arc::default());
        // In the trace, the events of forked children carry this generator's number too.
        let (logger, maker) = (env.clone(), env.maker());
        lease = lease
            .watch(move |event: &Event| logger.log(format_args!("  generator {maker}: {event:?}")));
        let inherited: Arc<Mutex<Option<Window>>> = Arc::clone(&parent_window);
        let ids = lease.start_any(move |scheme, settings| {
            let clock = Arc::clone(&clock);
            let ticks: Arc<dyn Ticks> = match scheme.timebase {
                Some(base) => Arc::new(Counted::new(clock, base, maker)),
                None => Arc::new(Timeless::new(clock)),
            };
            if scheme.layout != S::LAYOUT {
                return Builder::of(*scheme).ticks(ticks).settings(settings).erased();
            }
            let mut builder = Builder::<S>::over(ticks).settings(settings);
            if let Some(window) = lock(&inherited).take() {
                builder = builder.window(window);
            }
            Ok(if lease_settings.laned {
                Box::new(builder.laned()?) as Box<dyn ErasedGenerator>
            } else {
                Box::new(builder.shared()?)
            })
        })?;
        env.seen().starts += 1;
        let (ids, time) = (Arc::new(ids), Arc::clone(time));
        Ok(Self { keeping: None, ids, disk, time, parent_window, maker, issues: false })
    }

    /// Simulates a fork. The child starts with a copy of its parent's memory, and gets its own node
    /// id and window at the next call of `keep`.
    pub(crate) fn fork(&self, env: &Environment, address: Address) -> Option<Self> {
        if env.mutation == Some(Mutation::ChildKeepsHorizon) {
            *lock(&self.parent_window) = Window::new(0, self.ids.window_end()).ok();
        }
        let (disk, time) = (env.disk(), Arc::clone(&self.time));
        let ids = Arc::new(self.ids.forked(env.store(address, &disk, &time, false))?.ok()?);
        let (parent_window, maker) = (Arc::clone(&self.parent_window), env.maker());
        env.seen().starts += 1;
        Some(Self { keeping: None, ids, disk, time, parent_window, maker, issues: false })
    }

    /// Renews the lease's window if necessary.
    ///
    /// If the process has lost its node id, it takes another one. It may then have to wait until
    /// its first window on that node id begins. This method does not block the simulation: it
    /// suspends the wait, and a later call resumes it.
    pub(crate) fn keep(&mut self, env: &Environment) {
        if self.keeping.is_none() {
            at_once(|| self.ids.keep());
            let health = self.ids.health();
            let waits = |error: &Arc<StoreError>| matches!(**error, StoreError::NotStarted { .. });
            if !health.error().is_some_and(waits) {
                return;
            }
        }
        let ids = &self.ids;
        let coroutine = self.keeping.get_or_insert_with(|| {
            let ids = Arc::clone(ids);
            Coroutine::new(move || ids.keep())
        });
        if coroutine.is_due(env.true_time.now()) && coroutine.resume().is_some() {
            self.keeping = None;
        }
    }

    /// Makes up to `want` ids, and returns how many it made. If the process dies during the call,
    /// the ids do not count, because no caller has received them.
    pub(crate) fn make(&self, env: &Environment, want: usize) -> usize {
        let mut words = [0; 64];
        let want = want.min(words.len());
        let made = self.ids.try_fill_words(&mut words[..want]);
        if self.disk.is_dead() {
            return 0;
        }
        let mut seen = env.seen();
        let Ok(made) = made else {
            seen.stalls += 1;
            return 0;
        };
        if self.ids.reserve().is_some_and(|reserve| reserve.is_in_use) {
            seen.reserve_ids += made as u64;
        }
        for word in &words[..made] {
            seen.ids += 1;
            if let Err(violation) = seen.oracle.try_see(self.maker, *word) {
                seen.violation.get_or_insert_with(|| violation.to_string());
            }
        }
        made
    }

    /// Makes `want` ids in each of `rounds` rounds, and stops early if a round yields fewer.
    /// Returns whether any id was made.
    pub(crate) fn make_some(&self, env: &Environment, want: usize, rounds: u32) -> bool {
        let mut issues = false;
        for _ in 0..rounds {
            let made = self.make(env, want);
            issues |= made > 0;
            if made < want {
                break;
            }
        }
        issues
    }

    /// Whether the process needs a fixed node id that another process holds, or that lies outside
    /// the range of its store or of a later configuration, or whether its address has an outdated
    /// reserve. Only an operator can help.
    pub(crate) fn is_shut_out(&self, has_fixed_node: bool) -> bool {
        self.ids.health().error().is_some_and(|error| match &**error {
            StoreError::Fleet { .. } => {
                matches!(error.way_out(), Some(Remedy::Redeploy | Remedy::Reserve(_)))
            }
            StoreError::Replaced { .. } => has_fixed_node,
            error => matches!(error, StoreError::Held { .. }),
        })
    }

    /// Why the process makes no ids, for an error message.
    pub(crate) fn state(&self) -> String {
        let why =
            self.ids.try_fill_words(&mut [0]).map_or_else(|why| why.to_string(), |_| "none".into());
        let health = self.ids.health();
        let health = health.error().map_or("good".to_owned(), ToString::to_string);
        format!("holds {:?}; stall: {why}; health: {health}", self.ids.held())
    }

    /// Kills the process.
    pub(crate) fn die(self) {
        self.disk.kill();
    }
}
