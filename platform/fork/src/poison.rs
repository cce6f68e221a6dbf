//! Uses a lock after a thread has panicked while holding it.
//!
//! idgen's locks guard data that is valid after each step, so a panic in one caller, such as in its
//! store or its callback, is no reason to fail all later calls.
//!
//! `std::sync::nonpoison` will replace this module once it is stable. `parking_lot` cannot: its
//! locks share one global table, which a forked child can inherit in a locked state.

use std::sync::{LockResult, PoisonError};

/// Unwraps the result of `lock`, `read`, `write` or `wait`.
pub trait IgnorePoison<T> {
    /// Returns the guard, even if a thread has panicked while it held the lock.
    fn ignore_poison(self) -> T;
}

impl<T> IgnorePoison<T> for LockResult<T> {
    #[inline]
    fn ignore_poison(self) -> T {
        self.unwrap_or_else(PoisonError::into_inner)
    }
}
