//! A fast path that reads the system's wall time directly, instead of the disciplined clock.
//!
//! A *full reading* checks for a restored snapshot and updates the disciplined clock, which takes
//! microseconds with cold caches. Normally both clocks show the same time, so after a full reading
//! the shortcut is *open* for a while: callers read only wall time, and occasionally monotonic
//! time. Any significant jump of wall time *closes* it, so that the next reading is a full one.

use core::time::Duration;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::UnixTime;
use crate::clock::{Clock, discipline};
use crate::hint::unlikely;

/// How long wall time is trusted without comparing it with monotonic time. This is less than the
/// smallest jump that counts as a restore, so such a jump always triggers a comparison.
const OPEN_NANOS: u64 = 400_000_000;

/// The longest time between two full readings, which also ask the time service.
const FULL_NANOS: u64 = 10_000_000_000;

/// The clocks agree if two readings in a row differ by at most this many nanoseconds.
const AGREE_NANOS: u64 = 100_000;

/// The state of the shortcut. All times are wall times, in nanoseconds since 1970.
#[derive(Default)]
pub(super) struct Shortcut {
    /// When the shortcut closes, or 0 if the clocks disagreed.
    ///
    /// A thread stores it with release ordering after it has looked for a restore. So a thread that
    /// acquires a recent time, and takes the shortcut, also sees the revoked windows.
    closes_at: AtomicU64,
    /// The last time that the shortcut has returned. It guards no other memory.
    shown: AtomicU64,
    /// When to compare wall time with monotonic time again. This and `offset` are synchronised like
    /// `closes_at`.
    compare_at: AtomicU64,
    /// Wall time minus monotonic time at the last full reading. It changes if wall time jumps.
    offset: AtomicU64,
}

impl Shortcut {
    /// Reads wall time. Returns `None` if the caller must make a full reading.
    #[inline(always)]
    pub(super) fn take(&self, system: &impl Clock) -> Option<UnixTime> {
        let shown = self.shown.load(Ordering::Relaxed);
        let wall = nanos(system.wall());
        if unlikely(wall < shown) || unlikely(wall >= self.closes_at.load(Ordering::Acquire)) {
            return None;
        }

        if unlikely(wall >= self.compare_at.load(Ordering::Acquire)) {
            let offset = wall.wrapping_sub(discipline::nanos(system.monotonic()));
            if offset.abs_diff(self.offset.load(Ordering::Acquire)) > AGREE_NANOS {
                return None;
            }
            self.compare_at.store(wall.saturating_add(OPEN_NANOS), Ordering::Release);
        }

        self.shown.store(wall, Ordering::Relaxed);
        Some(UnixTime::from_nanos(wall.into()))
    }

    /// Makes a full reading with `read`, and reopens the shortcut if the result agrees with wall
    /// time. `skew` is the smallest jump of wall time that `clock` does not adopt.
    ///
    /// Returns wall time if the clocks agree. Otherwise a caller could see the time move back by
    /// their small difference when it next takes the shortcut.
    pub(super) fn renew(
        &self,
        system: &impl Clock,
        clock: &dyn Clock,
        skew: Duration,
        read: impl FnOnce() -> UnixTime,
    ) -> UnixTime {
        let shown = self.shown.load(Ordering::Relaxed);
        let monotonic = discipline::nanos(system.monotonic());
        let wall = nanos(system.wall());

        if shown > wall && self.closes_at.load(Ordering::Relaxed) != 0 {
            // Wall time was set back. Ids have used times from the shortcut that `clock` has never
            // seen, so tell it about them.
            clock.go_on_from(UnixTime::from_nanos(shown.into()));
        }

        let time = read();
        if wall == 0 || wall.abs_diff(nanos(time)) > AGREE_NANOS {
            self.closes_at.store(0, Ordering::Release);
            return time;
        }

        // `take` cannot detect a jump below `OPEN_NANOS`. If `clock` would not follow such a jump,
        // close the shortcut before one can go unnoticed.
        let skew_nanos = discipline::nanos(skew);
        let open = if skew_nanos < OPEN_NANOS { skew_nanos } else { FULL_NANOS };
        self.shown.store(wall, Ordering::Relaxed);
        self.offset.store(wall.wrapping_sub(monotonic), Ordering::Release);
        self.compare_at.store(wall.saturating_add(OPEN_NANOS), Ordering::Release);
        self.closes_at.store(wall.saturating_add(open), Ordering::Release);
        UnixTime::from_nanos(wall.into())
    }
}

/// Nanoseconds since 1970, or 0 if they do not fit.
#[inline]
fn nanos(time: UnixTime) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clock::ScriptedClock;

    fn at(millis: i64) -> UnixTime {
        UnixTime::from_millis(1_000_000 + millis)
    }

    fn opened() -> (Shortcut, ScriptedClock) {
        let shortcut = Shortcut::default();
        let clock = ScriptedClock::at(at(0));
        assert_eq!(shortcut.take(&clock), None);
        shortcut.renew(&clock, &clock, Duration::MAX, || at(0));
        (shortcut, clock)
    }

    #[test]
    fn it_is_open_for_ten_seconds_unless_wall_time_jumps() {
        for (jump, is_open) in [(-1, false), (0, true), (399, true), (400, false)] {
            let (shortcut, clock) = opened();
            clock.advance(Duration::from_secs(5));
            assert_eq!(shortcut.take(&clock), Some(at(5_000)));
            clock.set(at(5_000 + jump));
            assert_eq!(shortcut.take(&clock).is_some(), is_open);
            clock.advance(Duration::from_secs(5));
            assert_eq!(shortcut.take(&clock), None);
        }
    }

    #[test]
    fn it_closes_when_the_clocks_disagree() {
        for shown in [at(-1), at(1)] {
            let (shortcut, clock) = opened();
            assert_eq!(shortcut.renew(&clock, &clock, Duration::MAX, || shown), shown);
            assert_eq!(shortcut.take(&clock), None);
        }
    }
}
