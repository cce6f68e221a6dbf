//! Locks a mutex, even if a thread has panicked while it held the mutex.

use std::sync::{Mutex, MutexGuard};

use idgen_fork::IgnorePoison;

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().ignore_poison()
}
