//! Decides how many ticks a lease reserves ahead, and when it reserves more.

use core::time::Duration;

use idgen_core::Timebase;

use crate::Ask;
use crate::rules::grant::Reach;

/// How far ahead a lease reserves ticks in the store. The interval starts at the current time, or
/// at the tick of the last id if the ids have run ahead of the clock.
///
/// When half of the interval is used up, the lease writes a new record to reserve more. A longer
/// interval gives a slow disk more time for that write. A shorter interval wastes fewer ticks in a
/// crash, and lets a cloned machine repeat fewer ids.
///
/// With either variant, the store records an interval before any id of that interval is issued.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Interval {
    /// Reserves this much time. The record is written twice per interval, however many ids are
    /// made.
    Time(Duration),
    /// Reserves enough ticks for this many ids, but at least two ticks.
    ///
    /// This suits schemes without a clock. In a scheme with a clock, the reserved ticks expire even
    /// if no ids are made. An idle generator must then keep writing records, until its lease
    /// [stops renewing](crate::Idle).
    ///
    /// If all ids of an interval are used up before the next record is durable, the program waits
    /// for the disk. After each wait the interval doubles, up to 64 times its original length.
    Count(u64),
}

impl Interval {
    /// The default for schemes without a clock: 10,000 ids.
    pub const TIMELESS: Self = Self::Count(10_000);

    /// Returns the interval's length in ticks. The length is at least 2, because the lease renews
    /// when half of the interval is used up, and that half must be at least one tick.
    ///
    /// A scheme without a clock cannot convert [`Self::Time`] to ticks, so it uses
    /// [`Self::TIMELESS`] instead.
    #[must_use]
    pub fn ticks(self, timebase: Option<Timebase>, sequence_bits: u32) -> u64 {
        let ticks = match (self, timebase) {
            (Self::Time(time), Some(base)) => base.ticks_in(time),
            (Self::Time(_), None) => Self::TIMELESS.ticks(None, sequence_bits),
            (Self::Count(count), _) => count.div_ceil(1 << sequence_bits.min(63)),
        };
        ticks.max(2)
    }
}

/// A generator's current state, in ticks. The request for the next window is computed from it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Progress {
    /// The clock's tick.
    pub(crate) now: u64,
    /// The first tick in which nothing was issued.
    pub(crate) reached: u64,
    /// Where the next window begins at the earliest: the end of the last one.
    pub(crate) end: u64,
}

impl Progress {
    /// Returns how many ticks of the current window are neither used nor in the past.
    pub(crate) fn ticks_left(self) -> u64 {
        self.end.saturating_sub(self.now.max(self.reached))
    }

    /// Returns the request for the next window if it is time to renew. Returns `None` while the
    /// current window still has more than `margin` ticks left.
    pub(crate) fn ask_if_due(self, interval: u64, margin: u64, reach: Reach) -> Option<Ask> {
        if self.ticks_left() > margin {
            return None;
        }
        self.ask(interval, reach)
    }

    /// Returns a request that extends the reserved ticks to one full interval ahead, but no further
    /// than `reach` allows. Returns `None` if the current window already extends that far.
    pub(crate) fn ask(self, interval: u64, reach: Reach) -> Option<Ask> {
        let at = self.now.max(self.reached);
        let from = self.end.max(at);
        let until = at.saturating_add(interval).min(reach.end(self.now));
        if until <= from {
            return None;
        }
        Some(Ask { from, length: until - from })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use idgen_core::UnixTime;

    #[test]
    fn an_interval_is_converted_to_ticks() {
        let millis = Timebase::new(UnixTime::EPOCH, Duration::from_millis(1));
        let seconds = Timebase::new(UnixTime::EPOCH, Duration::from_secs(1));
        let two = Interval::Time(Duration::from_secs(2));
        assert_eq!(two.ticks(Some(millis), 12), 2_000);
        assert_eq!(two.ticks(Some(seconds), 12), 2);
        assert_eq!(two.ticks(None, 0), 10_000);
        assert_eq!(Interval::Count(10_000).ticks(Some(millis), 12), 3);
        assert_eq!(Interval::Count(10_000).ticks(None, 0), 10_000);
    }

    #[test]
    fn a_window_is_renewed_when_half_of_it_is_left() {
        let longest = Reach::of(None, Duration::ZERO);
        let due = |now, reached, end| Progress { now, reached, end }.ask_if_due(100, 50, longest);
        assert_eq!(due(149, 50, 200), None);
        assert_eq!(due(150, 50, 200), Some(Ask { from: 200, length: 50 }));
        assert_eq!(due(100, 160, 200), Some(Ask { from: 200, length: 60 })); // ids run ahead
        assert_eq!(due(500, 50, 200), Some(Ask { from: 500, length: 100 })); // the clock jumped
        assert_eq!(due(0, 200, 200), Some(Ask { from: 200, length: 100 })); // without a clock
    }

    #[test]
    fn no_window_reaches_past_the_longest() {
        let seconds = Timebase::new(UnixTime::EPOCH, Duration::from_secs(1));
        let longest = Reach::of(Some(seconds), Duration::from_secs(2));
        let due = |now, reached, end| Progress { now, reached, end }.ask_if_due(2, 1, longest);
        assert_eq!(due(10, 10, 0), Some(Ask { from: 10, length: 2 }));
        assert_eq!(due(10, 11, 12), None); // an empty window is not asked for
        assert_eq!(due(11, 11, 12), Some(Ask { from: 12, length: 1 }));
        assert_eq!(due(5, 11, 12), None); // the clock was set back
    }
}
