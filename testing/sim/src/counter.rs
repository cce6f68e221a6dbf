//! Ticks that ask a faulty counter of the processor before they read the clock.

use core::time::Duration;
use std::sync::atomic::{AtomicU64, Ordering};

use idgen_core::Timebase;
use idgen_core::clock::{Clock, ClockTicks, Countdown, Ticks};

use crate::time::Time;

pub(crate) struct Counted {
    ticks: ClockTicks<Time>,
    countdown: Countdown,
    readings: AtomicU64,
    kind: u64,
}

impl Counted {
    /// `kind` selects the counter's fault.
    pub(crate) fn new(clock: Time, base: Timebase, kind: u64) -> Self {
        let (countdown, readings) = Default::default();
        Self { ticks: ClockTicks::new(clock, base), countdown, readings, kind }
    }

    fn count(&self) -> u64 {
        let reading = self.readings.fetch_add(1, Ordering::Relaxed);
        let right =
            3 * u64::try_from(self.ticks.clock().monotonic().as_nanos()).unwrap_or(0) + reading;
        match self.kind % 5 {
            0 => right,
            1 => right ^ (reading / 7 % 4) << 40,   // jumps
            2 => right + reading / 3 % 2 * 500_000, // differs between two processors
            3 => reading.min(100),                  // comes to a stop
            _ => reading * 10_000,                  // stands still between calls, as in a snapshot
        }
    }
}

impl Ticks for Counted {
    fn now(&self) -> u64 {
        let count = self.count();
        self.countdown.tick_at(count).unwrap_or_else(|| {
            let (now, base) = (self.ticks.clock().wall(), self.ticks.timebase());
            let tick = base.nearest_tick(now);
            let left = base.time_of(tick + 1).as_nanos() - now.as_nanos();
            self.countdown.start(count, tick, left.try_into().unwrap_or(0));
            tick
        })
    }

    fn read(&self) -> u64 {
        self.countdown.stop();
        self.ticks.read()
    }

    fn wait_for(&self, tick: u64, at_most: Duration) -> Duration {
        self.ticks.wait_for(tick, at_most)
    }

    fn go_on_from(&self, tick: u64) {
        self.ticks.go_on_from(tick);
    }

    fn fall_back_to(&self, tick: u64) {
        self.ticks.fall_back_to(tick);
    }
}
