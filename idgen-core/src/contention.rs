//! Makes threads take turns if they all take ids from one generator as fast as they can.
//!
//! For each id, a thread claims a *position*: the next value of the generator's atomic counter.
//! This moves the counter's cache line to that thread's core, and the move takes several times as
//! long as the claim itself. So one thread alone generates more ids than two threads that compete.
//!
//! The waits here are bounded and hold no lock, so the generator stays lock-free.

use core::hint::spin_loop;

/// Waits for about a microsecond after a failed compare-exchange, so that the thread that won can
/// continue undisturbed.
#[cold]
pub(crate) fn back_off() {
    for _ in 0..32 {
        spin_loop();
    }
}

/// Waits as long as other threads take ids at nearly the highest possible rate, for at most 64 µs.
///
/// `claimed` is the counter value that the caller has just claimed. `next` reads the counter, which
/// shows how fast the other threads are advancing it.
///
/// If the other threads do some work between their ids, the counter advances too slowly, and the
/// wait ends at the first check.
#[cfg(all(feature = "std", not(loom)))]
#[inline(never)]
pub(crate) fn give_way(clock: &impl crate::clock::Clock, claimed: u64, next: impl Fn() -> u64) {
    use core::time::Duration;

    /// The time between two checks of the counter. Each check slows down the thread that is taking
    /// ids, because it pulls the cache line away from that thread's core.
    const CHECK: Duration = Duration::from_micros(2);
    const LONGEST: Duration = Duration::from_micros(64);
    /// The wait continues only if other threads claim at least this many positions between two
    /// checks. That is one claim every 16 ns.
    const BUSY: u64 = 125;

    let mut last = next();
    if last <= claimed + 1 {
        return;
    }

    let mut now = clock.monotonic();
    let end = now + LONGEST;
    while now < end {
        let check = now + CHECK;
        // The loop is bounded, so that the wait ends even if the clock stands still.
        for _ in 0..BUSY {
            spin_loop();
            now = clock.monotonic();
            if now >= check {
                break;
            }
        }

        let reached = next();
        if now < check || reached.saturating_sub(last) < BUSY {
            return;
        }
        last = reached;
    }
}

#[cfg(all(test, feature = "std", not(loom)))]
mod tests {
    use core::cell::Cell;
    use core::time::Duration;

    use super::*;
    use crate::UnixTime;
    use crate::clock::{Clock, ScriptedClock};

    /// A clock that advances by a fixed step at each reading.
    struct Running(ScriptedClock, Duration);

    impl Clock for Running {
        fn wall(&self) -> UnixTime {
            self.0.wall()
        }

        fn monotonic(&self) -> Duration {
            self.0.advance(self.1);
            self.0.monotonic()
        }

        fn wait(&self, _: Duration) {}
    }

    /// Returns how many checks `give_way` makes if other threads claim `claims` positions between
    /// two checks, and the clock advances by `step_nanos` at each reading.
    fn checks(claims: u64, step_nanos: u64) -> u64 {
        let clock = Running(ScriptedClock::at(UnixTime::EPOCH), Duration::from_nanos(step_nanos));
        let reads = Cell::new(0);
        give_way(&clock, 0, || {
            reads.set(reads.get() + 1);
            1 + reads.get() * claims
        });
        reads.get() - 1
    }

    #[test]
    fn a_thread_gives_way_only_on_a_busy_line_and_not_for_long() {
        assert_eq!(checks(0, 100), 0, "the thread is alone");
        assert_eq!(checks(40, 100), 1, "the other threads work between their ids");
        assert_eq!(checks(300, 100), 32);
        assert_eq!(checks(300, 0), 1, "the clock stands still");
    }
}
