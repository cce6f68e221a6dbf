//! Blocks a caller's thread without parking it.
//!
//! On macOS, the standard library parks a thread on a dispatch semaphore, which does not survive a
//! fork. If a thread has parked in the parent, parking it again kills the child. Channels and scopes
//! park too. So code that runs on a caller's thread waits on a [`Wakeup`] that it creates for that call.
//!
//! This also leaves alone an `unpark` that is meant for the caller's own code.

use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::task::Wake;
use std::time::Duration;

use crate::poison::IgnorePoison;

/// Lets one thread sleep until another one wakes it. A wake-up that comes early ends the next wait.
///
/// # Example
/// ```
/// let ended = idgen_fork::Wakeup::new();
/// let running = ended.wake_on_drop();
/// idgen_fork::spawn("example", move || drop(running))?;
/// ended.wait();
/// # Ok::<(), std::io::Error>(())
/// ```
#[derive(Debug)]
pub struct Wakeup {
    is_woken: Mutex<bool>,
    changed: Condvar,
}

impl Wakeup {
    /// Creates a value that has not been woken. It converts into a [`Waker`](std::task::Waker).
    #[must_use]
    pub fn new() -> Arc<Self> {
        Arc::new(Self { is_woken: Mutex::new(false), changed: Condvar::new() })
    }

    /// Returns a guard that wakes the waiting thread when it is dropped, even by a panic.
    #[must_use]
    pub fn wake_on_drop(self: &Arc<Self>) -> impl Send + Sync + use<> {
        WakeOnDrop(Arc::clone(self))
    }

    /// Blocks until the next wake-up.
    pub fn wait(&self) {
        let waited = self.changed.wait_while(self.lock(), |is_woken| !*is_woken);
        *waited.ignore_poison() = false;
    }

    /// Blocks until the next wake-up, or until `timeout` has passed.
    pub fn wait_timeout(&self, timeout: Duration) {
        let waited = self.changed.wait_timeout_while(self.lock(), timeout, |is_woken| !*is_woken);
        let (mut is_woken, _) = waited.ignore_poison();
        *is_woken = false;
    }

    fn lock(&self) -> MutexGuard<'_, bool> {
        self.is_woken.lock().ignore_poison()
    }
}

impl Wake for Wakeup {
    fn wake(self: Arc<Self>) {
        *self.lock() = true;
        self.changed.notify_one();
    }
}

struct WakeOnDrop(Arc<Wakeup>);

impl Drop for WakeOnDrop {
    fn drop(&mut self) {
        self.0.wake_by_ref();
    }
}
