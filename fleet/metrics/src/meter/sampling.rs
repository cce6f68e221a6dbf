//! Lets a busy thread skip the timing of most calls, because reading the time twice takes several
//! times as long as generating an id.
//!
//! A thread times its first `TIMED_PER_SECOND` single-id calls of each second. After that, each timed
//! call *grants* a random number of untimed ones. These only add 1 to a counter of their thread, and
//! enter the histogram with the latency of the call that granted them. Which call is timed does not
//! depend on its latency, so the quantiles are unbiased.
//!
//! **Invariant:** one thread at a time owns a slot, so its counter is exact without an atomic
//! addition. Only `generation` guards other memory, so relaxed ordering is enough for the rest.

use core::cell::Cell;
use core::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use core::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::Arc;

use crate::clock::CallTime;
use crate::collisions::hash;

/// How many threads can have a slot at once. Further threads time all of their calls.
const SLOTS: usize = 256;

const TIMED_PER_SECOND: u64 = 256;

/// A grant is below the number of timed calls in this second, and below this limit. So a thread times
/// about one call in 128 at first, and one in 512 from about 250,000 calls per second on.
const GRANT_LIMIT: u64 = 1_024;

/// Which slots have an owner. A thread has the same slot in every meter.
static IS_OWNED: [AtomicBool; SLOTS] = [const { AtomicBool::new(false) }; SLOTS];

thread_local! {
    /// This thread's slot, or `SLOTS` if it has none. It has no destructor, which makes it faster to
    /// read than `OWNER`.
    static INDEX: Cell<usize> = const { Cell::new(SLOTS) };
    static OWNER: Owner = Owner::claim();
}

/// Frees a thread's slot when the thread ends.
struct Owner;

impl Owner {
    fn claim() -> Self {
        // This pairs with the store in `drop`, so the new owner continues the last one's counts.
        let is_claimed = |is_owned: &AtomicBool| !is_owned.swap(true, Acquire);
        INDEX.set(IS_OWNED.iter().position(is_claimed).unwrap_or(SLOTS));
        Self
    }
}

impl Drop for Owner {
    fn drop(&mut self) {
        if let Some(is_owned) = IS_OWNED.get(INDEX.replace(SLOTS)) {
            is_owned.store(false, Release);
        }
    }
}

/// The slots of one meter. A forked child inherits them, because looking up slots of its own
/// would slow down every id.
#[derive(Clone, Default)]
pub struct Slots(Arc<[Slot]>);

/// One thread's calls. The alignment keeps two slots out of one cache line.
#[derive(Default)]
#[repr(align(64))]
pub(super) struct Slot {
    /// The number of untimed calls so far.
    untimed: AtomicU64,
    /// The value of `untimed` at which the grant is used up.
    granted: AtomicU64,
    /// The fork generation of the process that has last collected the calls. Any other process has
    /// inherited the slot, and must not count in it. It is written under the meter's lock.
    generation: AtomicU64,
    /// How many of the untimed calls the history has. It is written under the meter's lock.
    collected: AtomicU64,
    /// The latency of the latest sample. It is written under the meter's lock.
    nanos: AtomicU64,
    /// The second of the latest timed call, and the number of timed calls in that second.
    second: AtomicU64,
    timed: AtomicU64,
}

impl core::fmt::Debug for Slots {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Slots").finish_non_exhaustive()
    }
}

impl Slots {
    /// Creates a slot for each thread. The default value has none.
    pub(super) fn allocate() -> Self {
        Self((0..SLOTS).map(|_| Slot::default()).collect())
    }

    /// Counts the id from `attempt` without timing it. `attempt` must never wait. If this returns
    /// `None`, it has failed or was not called, and the caller makes a timed [`Call`](crate::Call).
    #[inline(always)]
    pub fn untimed<I>(&self, attempt: impl FnOnce() -> Option<I>) -> Option<I> {
        let slot = self.own()?;
        if !slot.has_grant() {
            return None;
        }

        let id = attempt()?;
        slot.count_untimed();
        Some(id)
    }

    /// Returns this thread's slot, if it has one.
    #[inline(always)]
    fn own(&self) -> Option<&Slot> {
        self.0.get(INDEX.get())
    }

    /// Like `own`, but first claims a slot if this thread has not tried that yet.
    pub(super) fn claim(&self) -> Option<&Slot> {
        OWNER.try_with(|_| self.own()).ok()?
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Slot> {
        self.0.iter()
    }
}

impl Slot {
    /// Returns whether the next call may go untimed.
    #[inline(always)]
    pub(super) fn has_grant(&self) -> bool {
        // This pairs with the store in `collect`, so a child counts only after its parent's calls.
        self.generation.load(Acquire) == idgen_fork::generation()
            && self.untimed.load(Relaxed) < self.granted.load(Relaxed)
    }

    #[inline(always)]
    fn count_untimed(&self) {
        self.untimed.store(self.untimed.load(Relaxed) + 1, Relaxed);
    }

    /// Counts a timed call, and returns whether the thread is busy enough for a grant.
    pub(super) fn count_timed(&self, second: u64) -> bool {
        let is_same_second = self.second.load(Relaxed) == second;
        let earlier = if is_same_second { self.timed.load(Relaxed) } else { 0 };
        self.second.store(second, Relaxed);
        self.timed.store(earlier + 1, Relaxed);
        earlier >= TIMED_PER_SECOND
    }

    /// Grants untimed calls. If `sample` has waited, they keep the latency of the previous sample.
    pub(super) fn grant(&self, sample: CallTime, has_waited: bool) {
        if !has_waited {
            self.nanos.store(sample.nanos, Relaxed);
        }

        // A fixed grant could keep step with a pattern in the calls, such as the ticks.
        let untimed = self.untimed.load(Relaxed);
        let random = hash((sample.order ^ untimed).into()) >> 32;
        let limit = self.timed.load(Relaxed).min(GRANT_LIMIT);
        self.granted.store(untimed + random % limit, Relaxed);
    }

    /// Returns the number of untimed calls since this was last called, and their latency.
    pub(super) fn collect(&self) -> (u64, u64) {
        let untimed = self.untimed.load(Relaxed);
        let generation = idgen_fork::generation();
        let is_inherited = self.generation.load(Relaxed) != generation;
        let calls = if is_inherited { 0 } else { untimed - self.collected.load(Relaxed) };

        self.collected.store(untimed, Relaxed);
        self.generation.store(generation, Release);
        (calls, self.nanos.load(Relaxed))
    }
}
