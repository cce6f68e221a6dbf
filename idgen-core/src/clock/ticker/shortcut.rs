//! Lets callers use wall time directly while the disciplined clock agrees with it.
//!
//! A full reading takes two clocks: one to look for a restored snapshot, and monotonic time for the
//! disciplined clock. The shortcut takes only wall time. Any jump of wall time by 10 ms or more
//! leaves the span in which the shortcut is open, so the next reading is a full one.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::UnixTime;

/// How long the shortcut stays open after a full reading, in nanoseconds. The disciplined clock
/// itself compares its time with wall time this often.
const OPEN_NANOS: u64 = 10_000_000;

/// The clocks agree if two readings in a row differ by at most this many nanoseconds.
const AGREE_NANOS: u128 = 100_000;

#[derive(Default)]
pub(super) struct Shortcut {
    /// The wall time at which the clocks last agreed, in nanoseconds since 1970. It is 0 if they
    /// disagreed.
    ///
    /// A thread stores it with release ordering after it has looked for a restore. So a thread that
    /// acquires a recent time, and takes the shortcut, also sees the revoked windows.
    agreed_at: AtomicU64,
}

impl Shortcut {
    /// Whether the caller may use this wall time without a full reading.
    #[inline]
    pub(super) fn is_open(&self, wall: UnixTime) -> bool {
        let agreed_at = self.agreed_at.load(Ordering::Acquire);
        agreed_at != 0 && nanos(wall).wrapping_sub(agreed_at) < OPEN_NANOS
    }

    /// Records a full reading: wall time, and the time that the disciplined clock showed just
    /// afterwards. Returns the time to use.
    ///
    /// That is wall time if the clocks agree. Otherwise a caller could see the time move back by
    /// their small difference when it next takes the shortcut.
    pub(super) fn record(&self, wall: UnixTime, shown: UnixTime) -> UnixTime {
        let agree = wall.as_nanos().abs_diff(shown.as_nanos()) <= AGREE_NANOS;
        self.agreed_at.store(if agree { nanos(wall) } else { 0 }, Ordering::Release);
        if agree { wall } else { shown }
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

    fn at(micros: i128) -> UnixTime {
        UnixTime::from_nanos(1_000_000_000_000 + micros * 1_000)
    }

    #[test]
    fn it_is_open_for_ten_milliseconds_after_the_clocks_agreed() {
        let shortcut = Shortcut::default();
        assert!(!shortcut.is_open(at(0)) && !shortcut.is_open(UnixTime::EPOCH));
        assert_eq!(shortcut.record(at(0), at(3)), at(0));
        let open = [-1, 0, 9_999, 10_000].map(|micros| shortcut.is_open(at(micros)));
        assert_eq!(open, [false, true, true, false]);
    }

    #[test]
    fn it_closes_when_the_clocks_disagree() {
        for shown in [at(-500), at(500)] {
            let shortcut = Shortcut::default();
            shortcut.record(at(0), at(0));
            assert_eq!(shortcut.record(at(1), shown), shown);
            assert!(!shortcut.is_open(at(2)));
        }
    }
}
