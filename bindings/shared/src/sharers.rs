//! `Sharers`: how many open handles use one lease or one sequence.

use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

/// A count that begins at 1, and stays at 0 once it is there. It guards no other memory.
#[derive(Debug)]
pub(crate) struct Sharers(AtomicUsize);

impl Sharers {
    pub(crate) const fn one() -> Self {
        Self(AtomicUsize::new(1))
    }

    /// Adds a handle. Returns `false` if the last one has left.
    pub(crate) fn join(&self) -> bool {
        self.0.try_update(Relaxed, Relaxed, |count| (count > 0).then_some(count + 1)).is_ok()
    }

    /// Removes a handle, and returns whether it was the last one.
    pub(crate) fn leave(&self) -> bool {
        self.0.try_update(Relaxed, Relaxed, |count| count.checked_sub(1)) == Ok(1)
    }

    /// Removes all handles.
    pub(crate) fn end(&self) {
        self.0.store(0, Relaxed);
    }
}
