//! An atomic integer that reads 0 in a forked child.

use std::fmt;
use std::ops::Deref;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::slot::Slot;
use crate::{Restore, handler};

/// An atomic integer that reads 0 in every child of a fork, until the child itself writes to it.
///
/// When a cell is dropped, a later cell reuses its memory.
///
/// # Example
/// ```
/// use idgen_fork::ForkCell;
/// use std::sync::atomic::Ordering;
///
/// let end = ForkCell::new(4_096);
/// end.store(8_192, Ordering::Release);
/// assert_eq!(end.load(Ordering::Acquire), 8_192);
/// ```
pub struct ForkCell {
    /// Points to the same integer as `slot`. This shortcut saves one pointer load on each read.
    word: &'static AtomicU64,
    slot: &'static Slot,
}

impl ForkCell {
    /// Creates a cell that has this value in the current process.
    ///
    /// # Panics
    /// If this is the first cell, and the operating system has no memory to register the fork
    /// handler.
    #[must_use]
    pub fn new(value: u64) -> Self {
        handler::register();
        let slot = Slot::take(value);
        Self { word: slot.word(), slot }
    }

    /// Makes [`restored`](crate::restored) set the cell to 0 too. A cell that asks for
    /// [`Restore::Suspected`] is also reset by a reported restore.
    ///
    /// Unlike a fork, a restore resets the cell while other threads run. So the cell must not be a
    /// lock.
    pub fn reset_on(&self, restore: Restore) {
        self.slot.reset_on(restore);
    }

    /// Returns the cell's atomic integer. Reading through this reference takes one load less than
    /// reading through the cell.
    ///
    /// Do not use the reference after the cell is dropped, even though it is `'static`. A later
    /// cell reuses the integer.
    #[inline]
    #[must_use]
    pub fn word(&self) -> &'static AtomicU64 {
        self.word
    }
}

impl Deref for ForkCell {
    type Target = AtomicU64;

    #[inline]
    fn deref(&self) -> &AtomicU64 {
        self.word
    }
}

impl Drop for ForkCell {
    fn drop(&mut self) {
        self.slot.release();
    }
}

impl fmt::Debug for ForkCell {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ForkCell({})", self.load(Ordering::Relaxed))
    }
}

#[cfg(test)]
mod tests {
    use std::ptr;
    use std::sync::Mutex;

    use super::*;

    /// A lock that runs the tests one at a time, so that no test takes a slot that another test
    /// expects to be free.
    static SERIAL: Mutex<()> = Mutex::new(());

    #[test]
    fn a_new_cell_reuses_the_slot_of_a_dropped_one() {
        let _serial = SERIAL.lock();
        let cells: Vec<_> = (1..=20).map(ForkCell::new).collect();
        assert!(cells.iter().zip(1..).all(|(cell, value)| cell.load(Ordering::Relaxed) == value));
        let mut places: Vec<_> = cells.iter().map(|cell| ptr::from_ref(cell.slot)).collect();
        places.sort_unstable();
        places.dedup();
        assert_eq!(places.len(), 20, "two cells share a word");
        drop(cells);
        let again = ForkCell::new(7);
        assert!(places.contains(&ptr::from_ref(again.slot)), "the dropped slots were not reused");
    }

    #[test]
    fn a_restore_resets_only_the_cells_that_asked_for_it() {
        let _serial = SERIAL.lock();
        // The next cell reuses this slot, and must not inherit the request.
        ForkCell::new(1).reset_on(Restore::Suspected);
        let cells = [1, 2, 3].map(ForkCell::new);
        cells[1].reset_on(Restore::Reported);
        cells[2].reset_on(Restore::Suspected);
        let values = || cells.each_ref().map(|cell| cell.load(Ordering::Relaxed));
        let (generation, era) = (crate::generation(), crate::era());
        crate::restored(Restore::Suspected);
        assert_eq!(values(), [1, 2, 0]);
        cells[2].store(3, Ordering::Relaxed);
        crate::restored(Restore::Reported);
        assert_eq!(values(), [1, 0, 0]);
        assert!(crate::generation() == generation && crate::era() != era);
    }

    #[test]
    fn cells_made_by_concurrent_threads_are_distinct() {
        let _serial = SERIAL.lock();
        let all: Vec<ForkCell> = std::thread::scope(|scope| {
            let threads: Vec<_> = (0..8_u64)
                .map(|t| {
                    scope.spawn(move || {
                        (0..100).map(|i| ForkCell::new(t * 100 + i + 1)).collect::<Vec<_>>()
                    })
                })
                .collect();
            threads.into_iter().flat_map(|thread| thread.join().unwrap_or_default()).collect()
        });
        let mut values: Vec<u64> = all.iter().map(|cell| cell.load(Ordering::Relaxed)).collect();
        values.sort_unstable();
        assert_eq!(values, (1..=800).collect::<Vec<_>>());
    }
}
