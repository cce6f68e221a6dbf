//! The atomic integer in which a ticker thread publishes the current tick, or says that it sleeps.
//!
//! **Invariant:** unless a ticker thread is awake, the integer holds [`ASLEEP`] or [`FORKED`]. A
//! tick would go stale, and readers would mistake it for the current one. So only [`wake`] replaces
//! these values with a tick, and its caller then unparks or starts the thread.

#[cfg(not(all(loom, test)))]
use core::sync::atomic::{AtomicU64, Ordering};

// Use loom's atomics only when `tests/loom.rs` includes this file. The library's ticker runs on
// real threads, so it needs real atomics even in a loom build.
#[cfg(all(loom, test))]
use loom::sync::atomic::{AtomicU64, Ordering};

/// The value that is stored instead of a tick while the ticker thread sleeps, and before it starts.
/// No layout reaches this tick.
pub(super) const ASLEEP: u64 = u64::MAX;

/// The value that a fork leaves in the child, which has no ticker thread. A tick that equals this
/// value or [`ASLEEP`] is never published.
pub(super) const FORKED: u64 = 0;

/// Publishes a tick, unless the ticker thread sleeps or another thread publishes at the same time.
/// In the child of a fork, marks the missing thread as asleep instead.
pub(super) fn publish(word: &AtomicU64, tick: u64) {
    let before = word.load(Ordering::Relaxed);
    let after = if before == FORKED { ASLEEP } else { tick };
    // A write would invalidate the cache line of every reader, so an equal tick is not written.
    let is_tick = !matches!(tick, FORKED | ASLEEP);
    if before == FORKED || (before != ASLEEP && before != tick && is_tick) {
        _ = word.compare_exchange(before, after, Ordering::Relaxed, Ordering::Relaxed);
    }
}

/// Marks the ticker thread as asleep, which tells readers to read the clock themselves.
///
/// The ticker thread has stored its thread handle before this call. The release ordering here pairs
/// with the acquire in [`wake`], so the reader that wakes the thread sees the handle and can unpark
/// it.
pub(super) fn fall_asleep(word: &AtomicU64) {
    word.swap(ASLEEP, Ordering::Release);
}

pub(super) fn is_asleep(word: &AtomicU64) -> bool {
    word.load(Ordering::Relaxed) == ASLEEP
}

/// Replaces [`ASLEEP`] with `tick`. Returns `true` if it did, and the caller must then unpark or
/// start the ticker thread. Returns `false` if the thread is already marked as awake, or if the tick
/// cannot be published.
pub(super) fn wake(word: &AtomicU64, tick: u64) -> bool {
    !matches!(tick, FORKED | ASLEEP)
        && word.compare_exchange(ASLEEP, tick, Ordering::Acquire, Ordering::Relaxed).is_ok()
}
