//! Decides when a ticker thread is needed, and unparks it.

use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::{self, Thread};

use idgen_fork::generation;
use once_cell::race::OnceBox;

/// How many clock readings within one period (see `PERIOD_BITS`) wake the ticker thread. This
/// equals about 490,000 readings per second. Below that rate, reading the clock for each id costs
/// less than waking the thread for each tick.
pub(super) const READINGS: u64 = 8_192;

/// A period has 2^24 ns, about 17 ms. If the clock reads the CPU's cycle counter, which is cheaper,
/// a period has 2^24 cycles instead. The thread then wakes at 1 to 2 million readings per second.
pub(super) const PERIOD_BITS: u32 = 24;

#[derive(Default)]
pub(super) struct Alarm {
    /// Two numbers in one integer: `period * READINGS + count`, where `count` is the number of
    /// clock readings in the current period. Threads can overwrite each other's updates, but that
    /// only delays the wake-up, so the ordering is relaxed.
    readings: AtomicU64,
    sleeper: OnceBox<Sleeper>,
}

/// A node in a linked list of ticker threads: one for the original process, and one for each
/// generation of forked children. The list has no lock, because a lock could stay locked forever in
/// a child.
struct Sleeper {
    fork_generation: u64,
    thread: Thread,
    next: OnceBox<Self>,
}

impl Alarm {
    /// Makes the calling thread the one that [`ring`](Self::ring) unparks in this process.
    pub(super) fn register(&self) {
        let fork_generation = generation();
        let own = || {
            Box::new(Sleeper { fork_generation, thread: thread::current(), next: OnceBox::new() })
        };
        let mut sleeper = self.sleeper.get_or_init(own);
        while sleeper.fork_generation != fork_generation {
            sleeper = sleeper.next.get_or_init(own);
        }
    }

    /// Counts a clock reading. Returns whether readings are frequent enough to wake the thread.
    #[inline]
    pub(super) fn count(&self, now: u64) -> bool {
        let period = now >> PERIOD_BITS;
        let before = self.readings.load(Ordering::Relaxed);
        let count = if before / READINGS == period { before % READINGS + 1 } else { 1 };
        self.readings.store(period * READINGS + count % READINGS, Ordering::Relaxed);
        count == READINGS
    }

    /// Counts a reading as if the period had not changed since the previous reading.
    ///
    /// If this reading could wake the thread, returns `false` without counting it. The caller must
    /// then use [`count`](Self::count).
    #[inline(always)]
    pub(super) fn count_unless_due(&self) -> bool {
        let after = self.readings.load(Ordering::Relaxed) + 1;
        let is_due = after.is_multiple_of(READINGS);
        if !is_due {
            self.readings.store(after, Ordering::Relaxed);
        }
        !is_due
    }

    /// Unparks the ticker thread of this process. Returns `false` if none has registered.
    pub(super) fn ring(&self) -> bool {
        let mut sleepers = std::iter::successors(self.sleeper.get(), |sleeper| sleeper.next.get());
        let own = sleepers.find(|sleeper| sleeper.fork_generation == generation());
        own.inspect(|sleeper| sleeper.thread.unpark()).is_some()
    }
}

impl Drop for Alarm {
    /// Wakes the ticker thread, so that it notices that its last reader is gone, and ends.
    fn drop(&mut self) {
        self.ring();
    }
}
