//! Simulates time: the true time, and the clock of each host, which can be wrong.

use core::time::Duration;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use idgen_core::UnixTime;
use idgen_core::clock::Clock;
use idgen_fork::IgnorePoison;

/// The Unix time at which every simulation begins, in nanoseconds.
const BEGIN: i128 = 1_700_000_000_000_000_000;

/// The clock of a process.
pub(crate) type Time = Arc<dyn Clock>;

/// The true time of the simulation, which no simulated process can read directly. It is advanced by
/// the simulator's main loop, and by some waits (see [`coroutine`](crate::coroutine)).
#[derive(Debug, Default)]
pub(crate) struct TrueTime(AtomicU64);

impl TrueTime {
    /// Time since the world began.
    pub(crate) fn now(&self) -> Duration {
        Duration::from_nanos(self.0.load(Ordering::Relaxed))
    }

    /// The time that a correct clock shows.
    pub(crate) fn unix_time(&self) -> UnixTime {
        UnixTime::from_nanos(BEGIN + nanos(self.now()))
    }

    /// Lets time pass.
    pub(crate) fn pass(&self, time: Duration) {
        self.0.fetch_add(u64::try_from(time.as_nanos()).unwrap_or(u64::MAX), Ordering::Relaxed);
    }
}

/// The clock of a host. Its monotonic time is always right. Faults change its wall time.
#[derive(Debug)]
pub(crate) struct HostClock {
    true_time: Arc<TrueTime>,
    wall: Mutex<Wall>,
}

/// Wall time since the last fault. It is a linear function of true time.
#[derive(Clone, Copy, Debug)]
struct Wall {
    /// True time of the last fault.
    since: i128,
    /// Wall time right after the last fault.
    shown: i128,
    /// How much too fast wall time runs, in parts per million.
    drift_ppm: i128,
    frozen: bool,
}

impl HostClock {
    pub(crate) fn new(true_time: Arc<TrueTime>) -> Self {
        let wall = Wall { since: 0, shown: BEGIN, drift_ppm: 0, frozen: false };
        Self { true_time, wall: Mutex::new(wall) }
    }

    /// Steps wall time by `nanos`.
    pub(crate) fn jump(&self, nanos: i128) {
        self.change(|wall| wall.shown += nanos);
    }

    /// Makes wall time run too fast by `ppm` parts per million, or too slow if negative.
    pub(crate) fn drift(&self, ppm: i128) {
        self.change(|wall| wall.drift_ppm = ppm);
    }

    /// Stops wall time.
    pub(crate) fn freeze(&self) {
        self.change(|wall| wall.frozen = true);
    }

    /// Sets wall time right, and removes its drift.
    pub(crate) fn heal(&self) {
        let now = nanos(self.true_time.now());
        self.change(|wall| {
            *wall = Wall { since: now, shown: BEGIN + now, drift_ppm: 0, frozen: false };
        });
    }

    /// How far wall time is ahead of true time, in nanoseconds.
    pub(crate) fn error(&self) -> i128 {
        self.wall().as_nanos() - BEGIN - nanos(self.true_time.now())
    }

    fn change(&self, change: impl FnOnce(&mut Wall)) {
        let now = nanos(self.true_time.now());
        let mut wall = self.lock();
        wall.shown = wall.at(now);
        wall.since = now;
        change(&mut wall);
    }

    fn lock(&self) -> MutexGuard<'_, Wall> {
        self.wall.lock().ignore_poison()
    }
}

impl Wall {
    fn at(&self, now: i128) -> i128 {
        let passed = if self.frozen { 0 } else { now - self.since };
        self.shown + passed + passed * self.drift_ppm / 1_000_000
    }
}

impl Clock for HostClock {
    fn wall(&self) -> UnixTime {
        UnixTime::from_nanos(self.lock().at(nanos(self.true_time.now())))
    }

    fn monotonic(&self) -> Duration {
        self.true_time.now()
    }

    fn wait(&self, duration: Duration) {
        self.true_time.wait(duration);
    }
}

pub(crate) fn nanos(time: Duration) -> i128 {
    i128::try_from(time.as_nanos()).unwrap_or(i128::MAX)
}
