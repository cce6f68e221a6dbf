//! Times calls for the metrics, and samples the clock skew: how far the system clock is from the
//! time in ids, or from true time.

use core::fmt;
use core::sync::atomic::{AtomicU64, Ordering};
use core::time::Duration;
use std::sync::{Arc, Mutex};

use idgen_core::UnixTime;
use idgen_core::clock::{
    Clock, ClockHealth, ClockObserver, Disciplined, NtpState, ProcessClock, SystemClock,
};
use idgen_lease::PerProcess;
use idgen_ntp::Counter;

use crate::counter_rate::CounterRate;
use crate::histogram::{Histogram, nanos};
use crate::lock::lock;

/// The state of the clock that ids take their time from.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ClockSnapshot {
    /// The time that a new id would have.
    pub now: UnixTime,
    /// When the current second of each [`History`](crate::History) began. Histories count seconds
    /// of monotonic time, which do not begin at whole seconds of wall time.
    pub second_began: UnixTime,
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

/// The process clock once a generator has started it, and the system clock until then.
///
/// The process clock resists every jump after its start. Suppose that a service opens a sequence at
/// boot, and the time service then corrects the system clock. If the sequence's metrics had started
/// the process clock, a generator that is opened later would have the uncorrected time.
pub(crate) struct ProcessClockIfStarted;

impl Clock for ProcessClockIfStarted {
    fn wall(&self) -> UnixTime {
        ProcessClock::if_started().map_or_else(|| SystemClock.wall(), Clock::wall)
    }

    fn monotonic(&self) -> Duration {
        SystemClock.monotonic()
    }

    fn wait(&self, duration: Duration) {
        SystemClock.wait(duration);
    }
}

impl ReportingClock for ProcessClockIfStarted {
    fn report(&self) -> ClockHealth {
        match ProcessClock::if_started() {
            Some(clock) => clock.health(),
            // A new clock has no gap, and reports the state of the time service.
            None => Disciplined::new(SystemClock).health(),
        }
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
    /// The CPU's timestamp counter, if calls are timed with it.
    counter: Option<Counter>,
    rate: CounterRate,
    /// Numbers the calls if there is no counter, because a test's clock may stand still. Relaxed
    /// ordering is enough, because the value guards no other memory.
    calls: AtomicU64,
}

/// When a call began.
#[derive(Clone, Copy)]
pub(crate) enum CallStart {
    /// A reading of the CPU's timestamp counter.
    Count(u64),
    /// Monotonic time in nanoseconds.
    Nanos(u64),
}

/// When a call ended, and how long it took.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CallTime {
    /// The second of monotonic time in which the call ended.
    pub(crate) second: u64,
    /// A later call has a greater or equal value.
    pub(crate) order: u64,
    /// The call's duration.
    pub(crate) nanos: u64,
}

impl SampledClock {
    /// Pass a counter only if `clock` runs in real time.
    pub(crate) fn new(clock: Box<dyn ReportingClock>, counter: Option<Counter>) -> Self {
        Self {
            clock,
            due: AtomicU64::new(0),
            skews: PerProcess::new(),
            counter,
            rate: CounterRate::default(),
            calls: AtomicU64::new(0),
        }
    }

    /// Starts timing a call.
    #[inline]
    pub(crate) fn start(&self) -> CallStart {
        match self.counter {
            Some(counter) if self.rate.is_known() => CallStart::Count(counter.read()),
            _ => CallStart::Nanos(nanos(self.monotonic())),
        }
    }

    /// Stops timing a call.
    #[inline]
    pub(crate) fn stop(&self, start: CallStart) -> CallTime {
        let count = self.counter.map_or(0, Counter::read);
        let (now, took) = match start {
            CallStart::Count(began) => {
                let now = self.rate.recent_nanos(count).unwrap_or_else(|| self.read_at(count));
                (now, self.rate.nanos_in(count.saturating_sub(began)))
            }
            CallStart::Nanos(began) => {
                let now = self.read_at(count);
                (now, now.saturating_sub(began))
            }
        };
        self.call_time(count, now, took)
    }

    /// Returns the time of a call that the caller has timed, and that has just ended.
    pub(crate) fn ended_now(&self, took: Duration) -> CallTime {
        let count = self.counter.map_or(0, Counter::read);
        self.call_time(count, nanos(self.monotonic()), nanos(took))
    }

    #[inline]
    fn call_time(&self, count: u64, now: u64, took: u64) -> CallTime {
        let order = match self.counter {
            Some(_) => count,
            None => self.calls.fetch_add(1, Ordering::Relaxed),
        };
        CallTime { second: now / 1_000_000_000, order, nanos: took }
    }

    /// Reads monotonic time in nanoseconds, just after the counter has shown `count`.
    #[cold]
    fn read_at(&self, count: u64) -> u64 {
        let now = nanos(self.monotonic());
        if self.counter.is_some() && self.rate.recent_nanos(count).is_none() {
            self.rate.observe(count, now);
        }
        now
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
        let monotonic = self.monotonic(); // An idle process gets its samples from snapshots.
        let now = self.wall();
        let health = self.clock.report();
        ClockSnapshot {
            now,
            second_began: UnixTime::from_nanos(
                now.as_nanos() - i128::from(monotonic.subsec_nanos()),
            ),
            health,
            skew: skew(&health),
            skews: lock(self.skews.here()).clone(),
        }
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
