//! The open handles of this process, which it closes when it exits.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::time::Duration;

use idgen::lease::PerProcess;
use idgen_fork::{IgnorePoison, Wakeup};

use crate::{Error, guard};

const CLOSE_WITHIN: Duration = Duration::from_secs(5);
const THREADS: usize = 16;

/// The state behind a handle.
pub(crate) trait Close: Send + Sync + 'static {
    fn close(&self) -> Result<(), Error>;
}

/// A forked child begins with an empty list, and adds each inherited handle that it uses.
static OPEN: PerProcess<Mutex<Vec<Weak<dyn Close>>>> = PerProcess::new();

/// Whether the exit hook is registered. A forked child inherits both the flag and the hook.
static IS_HOOKED: AtomicBool = AtomicBool::new(false);

/// Records which process has listed a handle in `OPEN`: that process's fork generation plus 1.
#[derive(Debug, Default)]
pub(crate) struct Listed(AtomicU64);

#[inline]
fn here() -> u64 {
    idgen_fork::generation().wrapping_add(1)
}

impl Listed {
    /// Whether this process has opened or used the handle.
    #[inline]
    pub(crate) fn is_here(&self) -> bool {
        self.0.load(Ordering::Relaxed) == here()
    }

    /// Adds the handle to this process's list, unless it is there.
    pub(crate) fn ensure<T: Close>(&self, handle: &Arc<T>) {
        if self.is_here() || self.0.swap(here(), Ordering::Relaxed) == here() {
            return;
        }

        if !IS_HOOKED.swap(true, Ordering::Relaxed) {
            // Without the hook, a node id stays taken until it expires, as after a crash.
            idgen_fork::at_exit(at_exit);
        }

        let mut open = open();
        if open.len() == open.capacity() {
            open.retain(|handle| handle.strong_count() > 0);
        }
        open.push(Arc::<T>::downgrade(handle));
    }
}

/// Closes all handles that this process has opened or used, and waits at most 5 s for their stores.
///
/// On Unix, `exit` does this automatically. Call it on Windows, and before the process ends in any
/// other way, such as `_exit`.
pub fn close_all() {
    let handles = std::mem::take(&mut *open());
    let count = handles.len();
    let handles = Arc::new(Mutex::new(handles));

    // The last thread to finish drops the guard.
    let ended = Wakeup::new();
    let running = Arc::new(ended.wake_on_drop());
    let work = move || {
        let _running = running;
        let next = || handles.lock().ignore_poison().pop();
        for handle in std::iter::from_fn(next).filter_map(|handle| handle.upgrade()) {
            // If closing fails, a node id expires and unused numbers become a gap.
            let _ = guard(move || handle.close());
        }
    };

    // Close in parallel, so that one slow store does not delay the others.
    let mut has_thread = false;
    for _ in 0..count.min(THREADS) {
        has_thread |= idgen_fork::spawn("idgen-close", work.clone()).is_ok();
    }
    if has_thread {
        drop(work);
    } else {
        work();
    }

    ended.wait_timeout(CLOSE_WITHIN);
    idgen::store::quit_idle_connections();
}

extern "C" fn at_exit() {
    // The language's runtime may be gone.
    crate::log::disconnect();
    close_all();
}

fn open() -> MutexGuard<'static, Vec<Weak<dyn Close>>> {
    OPEN.here().lock().ignore_poison()
}
