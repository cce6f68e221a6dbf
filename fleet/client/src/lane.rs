//! Lets a busy thread take ids without locking the shared buffer and without reading the clock. For
//! that, the thread sets a few ids aside for itself. This private supply is its *lane*.
//!
//! Each lane stores a number that it got from its buffer's [`Stamp`]. The lane is valid only while
//! the stamp still has that number. One comparison thus detects all three kinds of invalid lane:
//!
//! - The lane belongs to another buffer, which has a different number.
//! - The lane's ids are too old, so the buffer has revoked the number.
//! - The process is the child of a fork or a restored snapshot, which resets the number.

use core::cell::RefCell;
use core::time::Duration;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use idgen_fork::{ForkCell, Restore};

/// Number of lanes in each thread. Each buffer uses one of them, so with more buffers than this,
/// some share a lane.
const SLOTS: usize = 16;

/// The most ids in a lane.
const LONGEST: usize = 256;

/// A thread counts as busy if it empties its lane within this time. A busy thread gets twice as
/// many ids at its next refill, and any other thread gets one id at a time.
///
/// When a thread exits, the ids left in its lane are wasted. A lane only grows after it was used
/// up, so a thread never wastes more ids than it has used.
const BUSY: Duration = Duration::from_micros(500);

/// Once a lane's ids are this old, another buffer is allowed to overwrite them.
const ABANDONED: Duration = Duration::from_millis(10);

thread_local! {
    static LANES: [RefCell<Lane>; SLOTS] = const { [const { RefCell::new(Lane::EMPTY) }; SLOTS] };
}

struct Lane {
    stamp: u64,
    /// The next id is the last element.
    words: Vec<u128>,
    /// How many ids the lane got at `filled_at`.
    length: usize,
    filled_at: Duration,
}

impl Lane {
    const EMPTY: Self = Self { stamp: 0, words: Vec::new(), length: 0, filled_at: Duration::ZERO };
}

/// The number that marks the valid lanes of one buffer. Changing it invalidates all those lanes.
pub(crate) struct Stamp {
    /// A number that is unique among all stamps, or 0 while no lane is valid. A fork resets it to 0
    /// in the child.
    ///
    /// The number is written under the buffer's lock. Readers only compare it, and do not rely on
    /// it to see other shared data. So `Relaxed` ordering is enough for all accesses.
    current: ForkCell,
    slot: usize,
}

impl Stamp {
    pub(crate) fn new() -> Self {
        /// Counts the buffers, to assign the slots in rotation. Correctness does not depend on
        /// which slot a buffer gets.
        static CREATED: AtomicUsize = AtomicUsize::new(0);
        let current = ForkCell::new(0);
        current.reset_on(Restore::Suspected);
        Self { current, slot: CREATED.fetch_add(1, Ordering::Relaxed) % SLOTS }
    }

    /// The stamp's number, for marking a newly filled lane. The caller holds the buffer's lock.
    pub(crate) fn issue(&self) -> u64 {
        /// The next unused number. The child of a fork inherits this counter, so its new numbers
        /// never match those in the lanes that it inherited.
        static NEXT: AtomicU64 = AtomicU64::new(1);
        if self.value() == 0 {
            self.current.word().store(NEXT.fetch_add(1, Ordering::Relaxed), Ordering::Relaxed);
        }
        self.value()
    }

    /// Invalidates the lanes of all threads. The caller holds the buffer's lock.
    pub(crate) fn revoke(&self) {
        self.current.word().store(0, Ordering::Relaxed);
    }

    /// The next id of this thread's lane.
    #[inline(always)]
    pub(crate) fn pop(&self) -> Option<u128> {
        self.with_lane(|lane| if lane.stamp == self.value() { lane.words.pop() } else { None })
    }

    /// Refills this thread's lane and takes its first id.
    ///
    /// Returns `None` if `fill` has no ids. Also returns `None` if the lane holds ids that are
    /// younger than `ABANDONED`, because another buffer might still be using them.
    ///
    /// `fill` writes ids into the slice that it is given. It returns how many it wrote, and the
    /// stamp's number from [`issue`](Self::issue).
    pub(crate) fn fill_lane(
        &self,
        now: Duration,
        fill: impl FnOnce(&mut [u128]) -> Option<(usize, u64)>,
    ) -> Option<u128> {
        self.with_lane(|lane| {
            let age = now.saturating_sub(lane.filled_at);
            if !lane.words.is_empty() && age < ABANDONED {
                return None;
            }
            let is_busy = lane.stamp == self.value() && age < BUSY;

            // Move the vector out of the lane, so that the lane is left empty if `fill` panics.
            let mut words = core::mem::take(&mut lane.words);
            let wanted = if is_busy { (lane.length * 2).clamp(1, LONGEST) } else { 1 };
            words.resize(wanted, 0);
            let (length, stamp) = fill(&mut words)?;

            words.truncate(length);
            words.reverse();
            *lane = Lane { stamp, words, length, filled_at: now };
            lane.words.pop()
        })
    }

    #[inline(always)]
    fn value(&self) -> u64 {
        self.current.load(Ordering::Relaxed)
    }

    /// Calls `take` with this thread's lane. Returns `None` if the thread is ending and its
    /// thread-local lanes are already destroyed.
    #[inline(always)]
    fn with_lane(&self, take: impl FnOnce(&mut Lane) -> Option<u128>) -> Option<u128> {
        let slot = self.slot % SLOTS; // saves the bounds check
        LANES.try_with(|lanes| take(&mut *lanes[slot].try_borrow_mut().ok()?)).ok()?
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Refills the lane with 0, 1, 2 and so on, and takes the 0.
    fn refill(stamp: &Stamp, now: Duration) -> Option<u128> {
        stamp.fill_lane(now, |out| {
            out.iter_mut().zip(0..).for_each(|(place, word)| *place = word);
            Some((out.len(), stamp.issue()))
        })
    }

    fn with_one_id_left() -> Stamp {
        let stamp = Stamp::new();
        assert_eq!([refill(&stamp, BUSY), refill(&stamp, BUSY)], [Some(0); 2]);
        stamp
    }

    #[test]
    fn a_lane_grows_only_while_its_thread_is_busy() {
        let stamp = Stamp::new();
        let length = |now| core::iter::successors(refill(&stamp, now), |_| stamp.pop()).count();
        assert_eq!([BUSY; 10].map(length), [1, 2, 4, 8, 16, 32, 64, 128, 256, 256]);
        assert_eq!(length(BUSY * 2), 1);
    }

    #[test]
    fn a_revoked_lane_never_becomes_valid_again() {
        let stamp = with_one_id_left();
        stamp.revoke();
        assert_eq!(stamp.pop(), None);
        stamp.issue();
        assert_eq!(stamp.pop(), None);
    }

    #[test]
    #[cfg(unix)]
    fn a_child_of_fork_cannot_use_its_parents_lane() {
        let stamp = with_one_id_left();
        let taken = idgen_testkit::in_child(|| {
            let before = stamp.pop();
            stamp.issue();
            before.into_iter().chain(stamp.pop()).collect()
        });
        assert_eq!((taken, stamp.pop()), (vec![], Some(1)));
    }

    #[test]
    fn buffers_in_the_same_slot_neither_get_nor_waste_each_others_ids() {
        let first = with_one_id_left();
        let second = Stamp { current: ForkCell::new(0), slot: first.slot };
        second.issue();
        assert_eq!((second.pop(), refill(&second, BUSY)), (None, None));
        assert_eq!(first.pop(), Some(1));
    }
}
