//! Stores the current window of a `Line`. A window is the range of ticks in which the line may
//! issue ids. It stays valid until it is revoked. In a forked child, it is not valid.
//!
//! Windows are stored as positions (a tick and a sequence number, combined into one number).
//!
//! Architecture invariant: a thread must read the window's end first, and its start second. Another
//! thread may grant a new window between the two reads. So the start belongs either to the same
//! window as the end, or to a later window. In both cases, every position in `start..end` has been
//! granted to this `Line`. A thread can therefore use the two values to check any position, even
//! one that it claimed before it read them.

use crate::sequencer::Sequencer;
use crate::sync::{AtomicU64, ForkCell, Ordering, Restore};

/// The current window, in positions.
#[derive(Debug)]
pub(crate) struct CurrentWindow {
    /// The first position after the window, or 0 if there is no window. `grant` and `revoke` write
    /// it, and every attempt to issue an id reads it.
    ///
    /// `grant` first moves the sequencer (the counter that issues positions) to the window's start,
    /// and then stores this field with release ordering. A thread that loads the new value with
    /// acquire ordering also sees the moved sequencer, and so cannot claim a position before the
    /// window.
    ///
    /// In a forked child, this field is reset to 0. The child then has no window, and cannot use
    /// the positions that its parent had reserved. The same happens in a restored snapshot.
    end: ForkCell,
    /// The first position of the current window. It does not change when a window is extended.
    ///
    /// Windows can have gaps between them, and a thread may have claimed a position in a gap. That
    /// position is below `start`, so it is rejected.
    ///
    /// `grant` writes this field first, and then stores `end` with release ordering. A thread that
    /// loads `end` with acquire ordering therefore sees the start of that window, or of a later
    /// one.
    start: AtomicU64,
    /// `start`, or the first position of the latest tick in use if that is higher. One comparison in
    /// the fast path then covers both. Synchronised like `start`.
    floor: AtomicU64,
    /// The highest end ever granted. A new window must start at or after this end, so that windows
    /// never overlap. `grant` raises the value with a compare-exchange. Nothing lowers it, not even
    /// `revoke`.
    granted: AtomicU64,
}

impl CurrentWindow {
    /// No window.
    pub(crate) fn none() -> Self {
        let end = ForkCell::new(0);
        end.reset_on(Restore::Reported);
        Self { end, start: AtomicU64::new(0), floor: AtomicU64::new(0), granted: AtomicU64::new(0) }
    }

    /// Makes a jump of wall time revoke the window, like a reported restore of a snapshot.
    pub(crate) fn revoke_on_jump(&self) {
        self.end.reset_on(Restore::Suspected);
    }

    /// The end of the window, or 0 if there is none.
    #[inline(always)]
    pub(crate) fn end(&self) -> u64 {
        self.end.load(Ordering::Acquire)
    }

    /// Returns the start of the window.
    ///
    /// Call `end` before this method. That guarantees that the start is not from an older window
    /// than the end.
    #[inline(always)]
    pub(crate) fn start(&self) -> u64 {
        self.start.load(Ordering::Relaxed)
    }

    /// The least position that the fast path may issue. Call `end` first, as for `start`.
    #[inline(always)]
    pub(crate) fn floor(&self) -> u64 {
        self.floor.load(Ordering::Relaxed)
    }

    #[inline(always)]
    pub(crate) fn raise_floor(&self, position: u64) {
        self.floor.fetch_max(position, Ordering::Relaxed);
    }

    /// Accepts the window `first..past`. The sequencer moves to `first`, unless the new window
    /// extends the current window.
    ///
    /// # Errors
    /// If the window starts before the highest end granted so far. The error is that end.
    pub(crate) fn grant(&self, first: u64, past: u64, sequencer: &Sequencer) -> Result<(), u64> {
        self.granted.try_update(Ordering::AcqRel, Ordering::Acquire, |granted| {
            (granted <= first).then_some(past)
        })?;
        let is_extension =
            self.end.compare_exchange(first, past, Ordering::AcqRel, Ordering::Relaxed).is_ok();
        if !is_extension {
            self.begin_at(first, sequencer);
            // If two threads grant windows at once, `fetch_max` keeps the later window, whichever
            // thread gets here first.
            self.end.fetch_max(past, Ordering::Release);
        }
        Ok(())
    }

    /// Excludes all positions before `first` from this window and from all later ones.
    pub(crate) fn begin_at(&self, first: u64, sequencer: &Sequencer) {
        sequencer.raise(first);
        self.start.fetch_max(first, Ordering::Relaxed);
        self.raise_floor(first);
    }

    /// Revokes the window.
    pub(crate) fn revoke(&self) {
        self.end.store(0, Ordering::Release);
    }

    /// Revokes the window, and returns a position such that no thread will issue it or any later
    /// position of the window.
    ///
    /// Revoking alone is not enough: a thread may have read the window, and claim a position later.
    /// So the sequencer skips the rest of the window. Each claim comes either before that step and
    /// lies below the result, or after it and lies outside the window.
    pub(crate) fn seal(&self, sequencer: &Sequencer) -> u64 {
        self.revoke();
        sequencer.skip_to(self.granted.load(Ordering::Acquire))
    }

    /// Undoes the effect of a fork, which sets `end` to 0 in the child. The child then has its
    /// parent's window again.
    #[cfg(feature = "random")]
    pub(crate) fn restore(&self) {
        self.end.store(self.granted.load(Ordering::Acquire), Ordering::Release);
    }
}
