//! Locking that survives a panic.

use std::sync::{Mutex, MutexGuard};

use idgen_fork::IgnorePoison;

/// Locks the mutex even if a thread panicked while holding the lock. A wrong count is better than a
/// generator that stops because of its metrics.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().ignore_poison()
}
