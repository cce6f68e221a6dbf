//! The clock of the metrics, and the measurement of its skew.

use core::fmt;
use core::sync::atomic::{AtomicU64, Ordering};
use core::time::Duration;
use std::sync::{Arc, Mutex};

use idgen_core::UnixTime;
use idgen_core::clock::{Clock, ClockHealth, ClockObserver, Disciplined, NtpState};
use idgen_lease::PerProcess;

use crate::histogram::Histogram;
use crate::lock::lock;

/// The state of the clock that ids take their time from.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ClockSnapshot {
    /// The time that a new id would have.
    pub now: UnixTime,
    /// What the clock reports about itself.
    pub health: ClockHealth,
    /// The larger of two differences:
    ///
    /// - between the system's clock and the time in new ids
    /// - between the system's clock and true time, if the time service reports this difference
    pub skew: Duration,
    /// A histogram of the skew. One sample is taken in each second in which a metric is recorded or
    /// read.
    pub skews: Histogram,
}

/// A disciplined clock without its type parameters.
pub(crate) trait ReportingClock: Clock {
    fn report(&self) -> ClockHealth;
}

impl<C: Clock, O: ClockObserver> ReportingClock for &Disciplined<C, O> {
    fn report(&self) -> ClockHealth {
        self.health()
    }
}

impl<C: Clock, O: ClockObserver> ReportingClock for Arc<Disciplined<C, O>> {
    fn report(&self) -> ClockHealth {
        self.health()
    }
}

/// Tells the time, and samples the skew as a side effect.
pub(crate) struct SampledClock {
    clock: Box<dyn ReportingClock>,
    /// The second of monotonic time in which the next sample is due. If several threads see that a
    /// sample is due, only the one that advances this value records the sample. Relaxed ordering is
    /// enough, because the samples have their own lock.
    due: AtomicU64,
    skews: PerProcess<Mutex<Histogram>>,
}

impl SampledClock {
    pub(crate) fn new(clock: Box<dyn ReportingClock>) -> Self {
        Self { clock, due: AtomicU64::new(0), skews: PerProcess::new() }
    }

    pub(crate) fn monotonic(&self) -> Duration {
        let now = self.clock.monotonic();
        let second = now.as_secs();
        if self.due.load(Ordering::Relaxed) <= second
            && self.due.fetch_max(second + 1, Ordering::Relaxed) <= second
        {
            let skew = skew(&self.clock.report());
            lock(self.skews.here()).record(skew);
        }
        now
    }

    /// The current second of monotonic time.
    pub(crate) fn second(&self) -> u64 {
        self.monotonic().as_secs()
    }

    pub(crate) fn wall(&self) -> UnixTime {
        self.clock.wall()
    }

    pub(crate) fn snapshot(&self) -> ClockSnapshot {
        self.monotonic(); // An idle process gets its samples from snapshots.
        let (now, health) = (self.wall(), self.clock.report());
        ClockSnapshot { now, health, skew: skew(&health), skews: lock(self.skews.here()).clone() }
    }
}

impl fmt::Debug for SampledClock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SampledClock").finish_non_exhaustive()
    }
}

fn skew(health: &ClockHealth) -> Duration {
    let offset_nanos = match health.ntp {
        NtpState::Synchronised { offset_nanos } => offset_nanos.unsigned_abs(),
        _ => 0,
    };
    health.gap.size().max(Duration::from_nanos(offset_nanos))
}
