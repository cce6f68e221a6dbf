//! The sequencer: an atomic counter that issues each position (tick and sequence as one number) at
//! most once. Callers pass a lower bound, the *floor*, and an exclusive upper bound, the *horizon*.
//!
//! **Invariant:** each position below `next` was either skipped or claimed by exactly one call. No
//! position from `next` on has been claimed. `next` never goes back over an issued position.
//! Uniqueness depends on this one atomic integer, and on nothing else.

use crate::hint::likely;
use crate::sync::{AtomicU64, Ordering, Padded};

/// A range of positions, `start..end`, that is reserved exclusively for one caller.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Run {
    /// The first position in the range.
    pub start: u64,
    /// The end of the range, exclusive.
    pub end: u64,
}

impl Run {
    /// Returns the number of positions in the range.
    #[must_use]
    pub const fn len(&self) -> u64 {
        self.end - self.start
    }

    /// Returns `true` if the range contains no positions.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.end <= self.start
    }
}

/// Computes the next reservation: up to `want` positions, all below `horizon`. They start at the
/// first position that is neither claimed nor below `floor`. Returns `None` if no position is
/// available, or if `want` is 0.
///
/// `next` is the position after the last one claimed. This function contains all the logic of a
/// reservation; [`Sequencer`] only applies it atomically.
///
/// # Example
/// ```
/// use idgen_core::sequencer::{Run, step};
///
/// assert_eq!(step(10, 0, 20, 1), Some(Run { start: 10, end: 11 }));
/// // It starts at the floor and ends at the horizon.
/// assert_eq!(step(10, 16, 20, 9), Some(Run { start: 16, end: 20 }));
/// assert_eq!(step(20, 16, 20, 1), None);
/// ```
#[must_use]
#[inline]
pub const fn step(next: u64, floor: u64, horizon: u64, want: u64) -> Option<Run> {
    let start = if next > floor { next } else { floor };
    if start >= horizon || want == 0 {
        return None;
    }
    let room = horizon - start;
    Some(Run { start, end: start + if want < room { want } else { room } })
}

/// An atomic counter that issues positions to any number of threads, each position at most once and
/// in increasing order.
///
/// A failed attempt leaves the counter where it is. The only exception: if several threads reach
/// the upper bound (the horizon) at the same instant, each may skip one position. Repeated attempts
/// skip nothing more.
///
/// # Example
/// ```
/// use idgen_core::sequencer::Sequencer;
///
/// let line = Sequencer::new();
/// assert_eq!(line.take(100, 102), Some(100));
/// assert_eq!(line.take(100, 102), Some(101));
/// assert_eq!(line.take(100, 102), None); // the horizon
/// assert_eq!(line.take(100, 103), Some(102)); // the failed attempt skipped nothing
/// ```
#[derive(Debug)]
pub struct Sequencer {
    /// The position after the last one claimed. Relaxed ordering is enough, because every claim is
    /// an atomic read-modify-write of this one integer. Such operations have a single order, and
    /// each one sees the result of the previous one.
    next: Padded<AtomicU64>,
    /// Set to 1 by a failed attempt, and back to 0 by a successful one. While it is set, attempts
    /// compare the counter with the bounds before they claim, instead of after. This keeps polling
    /// threads from advancing a stalled counter. It is only a hint, so relaxed ordering is enough.
    stalled: AtomicU64,
}

impl Sequencer {
    /// Creates a sequencer whose counter starts at position 0.
    #[must_use]
    pub fn new() -> Self {
        Self { next: Padded(AtomicU64::new(0)), stalled: AtomicU64::new(0) }
    }

    /// Claims one position in `floor..horizon`, if there is one.
    ///
    /// This takes one atomic addition, however many threads are claiming. The position is checked
    /// only after the addition, so that the check does not delay it. If the position is below
    /// `floor`, as for the first claim of a new tick, it is discarded, and
    /// [`reserve`](Self::reserve) raises the counter to the floor.
    ///
    /// `horizon` must not exceed 2^64 - 2^32. Threads may push the counter past `horizon` before
    /// they notice, and this margin keeps it from wrapping. [`Axis::end`](crate::layout::Axis::end)
    /// always leaves this margin.
    #[inline]
    pub fn take(&self, floor: u64, horizon: u64) -> Option<u64> {
        match self.claim() {
            Some(claimed) if claimed >= floor && claimed < horizon => Some(claimed),
            missed => self.settle(missed, floor, horizon),
        }
    }

    /// Claims the next position without checking any bounds, or returns `None` if the counter is
    /// stalled. If the position turns out to be out of bounds, the caller must pass it to
    /// [`settle`](Self::settle).
    #[inline]
    pub(crate) fn claim(&self) -> Option<u64> {
        let stalled = self.stalled.load(Ordering::Relaxed) != 0;
        likely(!stalled).then(|| self.next.0.fetch_add(1, Ordering::Relaxed))
    }

    /// The slow path of `take`. `claimed` is a position that was out of bounds, or `None` if the
    /// counter was stalled. Returns a position in `floor..horizon`, if one is available.
    #[inline(always)]
    pub(crate) fn settle(&self, claimed: Option<u64>, floor: u64, horizon: u64) -> Option<u64> {
        // The bounds may have moved since the caller checked the claim.
        if let Some(claimed) = claimed
            && (floor..horizon).contains(&claimed)
        {
            return Some(claimed);
        }

        // If the claimed position is below the floor, usually a new tick has begun. Discard that
        // position, and reserve one at or above the floor. If the counter was stalled, nothing has
        // been claimed yet, so try to reserve a position in that case too.
        if claimed.is_none_or(|claimed| claimed < floor)
            && let Some(run) = self.reserve(floor, horizon, 1)
        {
            if claimed.is_none() {
                self.stalled.store(0, Ordering::Relaxed);
            }
            return Some(run.start);
        }

        if let Some(claimed) = claimed {
            self.stalled.store(1, Ordering::Relaxed);
            // Gives the claimed position back to the counter, unless another thread has claimed a
            // later position. The position was not issued, and none above it was claimed, so the
            // invariant holds.
            let next = claimed + 1;
            let ordering = Ordering::Relaxed;
            _ = self.next.0.compare_exchange(next, claimed, ordering, ordering);
        }
        None
    }

    /// Claims up to `want` consecutive positions in `floor..horizon`. Returns `None` if no position
    /// is available.
    #[inline]
    pub fn reserve(&self, floor: u64, horizon: u64, want: u64) -> Option<Run> {
        self.reserve_with(floor, horizon, want, || ())
    }

    /// As `reserve`, but calls `on_conflict` the first time that the compare-exchange fails, which
    /// usually means that another thread claimed first.
    #[inline]
    pub(crate) fn reserve_with(
        &self,
        floor: u64,
        horizon: u64,
        want: u64,
        on_conflict: impl FnOnce(),
    ) -> Option<Run> {
        let mut on_conflict = Some(on_conflict);
        let mut next = self.next.0.load(Ordering::Relaxed);
        loop {
            let run = step(next, floor, horizon, want)?;
            match self.next.0.compare_exchange_weak(
                next,
                run.end,
                Ordering::Relaxed,
                Ordering::Relaxed,
            ) {
                Ok(_) => return Some(run),
                Err(changed) => next = changed,
            }

            // `on_conflict` may wait, so `next` may be stale afterwards. There is no need to reload
            // it: a failed compare-exchange returns the current value. Unlike a load, the
            // compare-exchange also fetches the cache line for writing.
            if let Some(on_conflict) = on_conflict.take() {
                on_conflict();
            }
        }
    }

    /// Skips all positions below `floor`.
    pub fn raise(&self, floor: u64) {
        self.skip_to(floor);
    }

    /// Skips all positions below `floor`, and returns the first position that no call had claimed.
    pub(crate) fn skip_to(&self, floor: u64) -> u64 {
        self.next.0.fetch_max(floor, Ordering::Relaxed)
    }

    /// Returns the position after the last one claimed. If other threads are using the sequencer,
    /// the result may already be out of date.
    #[must_use]
    pub fn next(&self) -> u64 {
        self.next.0.load(Ordering::Relaxed)
    }
}

impl Default for Sequencer {
    fn default() -> Self {
        Self::new()
    }
}

#[cfg(test)]
#[cfg(not(loom))]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// One call of a sequencer's method.
    #[derive(Clone, Copy, Debug)]
    enum Call {
        Take { floor: u64, horizon: u64 },
        Reserve { floor: u64, horizon: u64, want: u64 },
        Raise { floor: u64 },
    }

    fn calls() -> impl Strategy<Value = Vec<Call>> {
        let at = 0..200_u64;
        let call =
            prop_oneof![
                (at.clone(), at.clone()).prop_map(|(floor, horizon)| Call::Take { floor, horizon }),
                (at.clone(), at.clone(), 0..20_u64)
                    .prop_map(|(floor, horizon, want)| Call::Reserve { floor, horizon, want }),
                at.prop_map(|floor| Call::Raise { floor }),
            ];
        proptest::collection::vec(call, 1..100)
    }

    proptest! {
        #[test]
        fn prop_a_step_stays_between_floor_and_horizon(
            next in any::<u64>(), floor in any::<u64>(), horizon in any::<u64>(),
            want in any::<u64>(),
        ) {
            match step(next, floor, horizon, want) {
                Some(run) => {
                    prop_assert_eq!(run.start, next.max(floor));
                    prop_assert!(run.start < run.end && run.end <= horizon && run.len() <= want);
                }
                None => prop_assert!(next.max(floor) >= horizon || want == 0),
            }
        }

        /// On one thread the sequencer gives exactly the results of the function `step`. A failed
        /// attempt does not move it, and only a new floor makes it skip positions.
        #[test]
        fn prop_the_sequencer_agrees_with_the_pure_step(calls in calls()) {
            let line = Sequencer::new();
            let mut next = 0;
            for call in calls {
                match call {
                    Call::Take { floor, horizon } => {
                        let expected = step(next, floor, horizon, 1);
                        prop_assert_eq!(line.take(floor, horizon), expected.map(|run| run.start));
                        next = expected.map_or(next, |run| run.end);
                    }
                    Call::Reserve { floor, horizon, want } => {
                        let expected = step(next, floor, horizon, want);
                        prop_assert_eq!(line.reserve(floor, horizon, want), expected);
                        next = expected.map_or(next, |run| run.end);
                    }
                    Call::Raise { floor } => {
                        line.raise(floor);
                        next = next.max(floor);
                    }
                }
                prop_assert_eq!(line.next(), next, "a failed attempt moved the line");
            }
        }
    }

    #[test]
    fn polling_while_stalled_leaves_the_line_where_it_is() {
        let line = Sequencer::new();
        for floor in (10..20).cycle().take(100_000) {
            assert_eq!(line.take(floor, 10), None, "the clock is past the window");
        }
        assert_eq!(line.next(), 0);
        while line.take(0, 10).is_some() {}
        for horizon in (0..=10).cycle().take(100_000) {
            assert_eq!(line.take(0, horizon), None);
        }
        assert_eq!(line.next(), 10);
        assert_eq!(line.take(0, 11), Some(10));
    }
}
