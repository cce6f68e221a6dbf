//! Keeps other threads from failing while the process exits.
//!
//! An exit hook releases the node id while detached threads may still ask for ids. If their calls failed
//! at once, they would panic during a normal exit. So these calls wait, and the process usually ends
//! first. The wait is limited, because a later hook may join such a thread.

use core::cell::Cell;
use core::time::Duration;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering, fence};

use idgen_core::clock::{Clock, SystemClock};

/// How long after the hook a call still waits for the end of the process.
const GRACE: Duration = Duration::from_secs(1);

/// When that grace period ends, in monotonic milliseconds. It guards no other memory.
static GRACE_END: AtomicU64 = AtomicU64::new(0);

thread_local! {
    /// Whether this thread runs the exit hooks. The value has no destructor, so hooks can use it.
    static IS_EXITING: Cell<bool> = const { Cell::new(false) };
}

/// Whether the exit hook has closed a lease.
#[derive(Debug, Default)]
pub(crate) struct ExitFlag(AtomicBool);

impl ExitFlag {
    /// Sets the flag, and runs `close`. The exit hook calls this.
    pub(crate) fn set_and_close(&self, close: impl FnOnce()) {
        IS_EXITING.set(true);
        restart_grace_period();

        // This pairs with the fence in `delay_failure`, so that a call that has seen the lease
        // closed also sees the flag.
        self.0.store(true, Ordering::Release);
        fence(Ordering::Release);
        close();

        restart_grace_period();
    }

    /// If another thread is ending the process, waits for that. `deadline` is the monotonic time at
    /// which the failed call's own limit ends.
    pub(crate) fn delay_failure(&self, deadline: Duration) {
        fence(Ordering::Acquire);
        if !self.0.load(Ordering::Acquire) || IS_EXITING.get() {
            return;
        }

        // The grace period grows while the hook closes leases.
        loop {
            let grace_end = Duration::from_millis(GRACE_END.load(Ordering::Relaxed));
            let left = deadline.min(grace_end).saturating_sub(SystemClock.monotonic());
            if left.is_zero() {
                return;
            }
            SystemClock.wait(left);
        }
    }
}

fn restart_grace_period() {
    let end = SystemClock.monotonic() + GRACE;
    GRACE_END.store(end.as_millis().try_into().unwrap_or(u64::MAX), Ordering::Relaxed);
}
