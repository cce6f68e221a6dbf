//! Holds the positions that a lane has reserved but not yet issued. A position is a tick and a
//! sequence number in one integer. A lane is a generator handle with a single owner.

use crate::Stall;
use crate::clock::Ticks;
use crate::line::{Line, LineState};
use crate::observer::Observer;

/// A range of positions. It has one owner, so issuing a position needs no atomic operation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LaneRun {
    /// The next position.
    start: u64,
    /// Only positions below this limit may be issued. The limit is valid while the `Line`'s state
    /// equals `seen`.
    ///
    /// Normally it is `end`, or the first position that the `Line` does not allow yet (its horizon)
    /// if that comes earlier. It is 0 if the range must be discarded, because the clock has moved
    /// past `start` or the window has changed.
    until: u64,
    /// The `Line`'s tick when `until` was computed, and the end of the window that the range was
    /// reserved in.
    ///
    /// The window's end is stored so that the range cannot outlive its window. The `Line` gets a
    /// different end when a new window is granted, when the window is revoked, and in the child of
    /// a fork. Its state then differs from `seen`, and the range is not used.
    seen: LineState,
    /// The exclusive end of the range.
    end: u64,
}

impl LaneRun {
    /// Nothing reserved.
    pub(crate) const EMPTY: Self =
        Self { start: 0, until: 0, seen: LineState { now: 0, end: 0 }, end: 0 };

    /// Takes the next position of the range, if it may be issued. The position must lie in the
    /// window, must not be too far ahead of the clock, and must not be behind the clock.
    ///
    /// `until` already reflects these three conditions, so it is enough to check `until` and that
    /// the `Line`'s state has not changed.
    #[inline]
    pub(crate) fn take(&mut self, seen: LineState) -> Option<u64> {
        let position = self.start;
        self.permits(position, seen).then(|| {
            self.start += 1;
            position
        })
    }

    /// Whether `position` may be issued. This is the check that `take` makes. An owner calls it
    /// directly if it keeps the next position in a variable of its own instead of in `start`.
    #[inline(always)]
    pub(crate) fn permits(&self, position: u64, seen: LineState) -> bool {
        seen.now == self.seen.now && seen.end == self.seen.end && position < self.until
    }

    /// Whether the `Line`'s tick and window are unchanged since the range was last checked.
    #[inline(always)]
    pub(crate) fn is_current(&self, seen: LineState) -> bool {
        seen == self.seen
    }

    /// Takes all positions that may be issued at the moment, and returns how many they are.
    ///
    /// This is for an owner that makes each id by adding a fixed step to the previous id, and so
    /// only needs to know how many ids it may make. The owner must stop issuing them as soon as
    /// [`is_current`](Self::is_current) returns `false`.
    pub(crate) fn take_all(&mut self) -> u64 {
        let count = self.until.saturating_sub(self.start);
        self.start += count;
        count
    }

    /// Gives back the last `count` positions that `take_all` took, if the owner did not issue them.
    pub(crate) fn put_back(&mut self, count: u64) {
        self.start -= count;
    }

    /// The range from this position on.
    #[cfg(feature = "std")]
    #[must_use]
    pub(crate) fn from(self, start: u64) -> Self {
        Self { start, ..self }
    }

    /// The next position of the range.
    #[cfg(feature = "std")]
    pub(crate) fn start(&self) -> u64 {
        self.start
    }

    /// Makes the range stop before `position` at the latest. The limit holds until the `Line`'s
    /// state changes.
    pub(crate) fn stop_at(&mut self, position: u64) {
        self.until = self.until.min(position);
    }

    /// The next position of the range if the range is still valid. Otherwise reserves a new range
    /// of up to `want` positions from the `Line`, and returns its first position.
    #[cold]
    pub(crate) fn refill<T: Ticks, O: Observer>(
        &mut self,
        line: &Line<T, O>,
        want: u64,
    ) -> Result<u64, Stall> {
        let seen = line.seen();
        let window = self.seen.end;
        self.update_limit(line, seen, window);
        if let Some(position) = self.take(seen) {
            return Ok(position);
        }

        line.read_clock_if_due(want);
        // A range from an old window must never be tagged with a newer window, so read the `Line`'s
        // state before reserving. If a new window is granted between the two steps, the range is
        // tagged with the old window. That is safe: the rest of the range is just discarded.
        let seen = line.seen();
        let run = line.reserve_slowly(seen.now, want)?;

        self.start = run.start + 1;
        self.end = run.end;
        self.update_limit(line, line.seen(), seen.end);
        Ok(run.start)
    }

    /// Computes how far the range may be issued. `window` is the end of the window that the range
    /// belongs to.
    fn update_limit<T: Ticks, O: Observer>(
        &mut self,
        line: &Line<T, O>,
        seen: LineState,
        window: u64,
    ) {
        let bounds = line.bounds_of(seen);
        let is_valid = seen.end == window && bounds.floor <= self.start;
        self.until = if is_valid { self.end.min(bounds.horizon) } else { 0 };
        self.seen = LineState { now: seen.now, end: window };
    }
}
