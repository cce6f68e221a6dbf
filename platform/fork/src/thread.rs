//! Threads that start in every forked child.
//!
//! In a Rust program, each thread of the standard library takes one global lock when it starts and
//! when it ends, to register for the report of stack overflows. A fork at that moment leaves the lock
//! taken, and no such thread of the child ever runs. So on Linux and macOS this module asks the system
//! directly. Its threads neither take that lock nor wait for it.

#![expect(
    clippy::disallowed_types,
    reason = "only the new thread sets the `OnceLock`, so nothing waits for it"
)]

use std::io;
use std::sync::atomic::{Ordering, fence};
use std::sync::{Arc, OnceLock};

use crate::signal::IS_OUR_THREAD;

type Job = Box<dyn FnOnce() + Send>;

/// A thread that [`spawn`] has started. Dropping this handle leaves the thread running.
#[derive(Debug)]
pub struct Thread(Arc<OnceLock<std::thread::Thread>>);

impl Thread {
    /// Wakes the thread from [`park`](std::thread::park). This does nothing before the thread's function
    /// has begun, so that function must check its condition before it first parks.
    pub fn unpark(&self) {
        // Pairs with the fence in `spawn`: this call finds the thread, or the thread sees the condition.
        fence(Ordering::SeqCst);
        if let Some(thread) = self.0.get() {
            thread.unpark();
        }
    }

    /// Whether the thread's function has returned or panicked.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        Arc::strong_count(&self.0) == 1
    }
}

/// Starts a thread, also in a child that was forked while another thread started or ended. The system's
/// tools show `name`, which should have at most 15 bytes. The thread
/// [takes no signal](crate::without_signals) that is meant for the program.
///
/// # Errors
/// If the operating system has no thread to spare.
pub fn spawn(name: &str, run: impl FnOnce() + Send + 'static) -> io::Result<Thread> {
    let own = Arc::new(OnceLock::new());
    let thread = Thread(Arc::clone(&own));
    let job = move || {
        IS_OUR_THREAD.set(true);
        own.get_or_init(std::thread::current);
        fence(Ordering::SeqCst);
        run();
    };
    crate::without_signals(|| start(name, Box::new(job))).map(|()| thread)
}

fn start(name: &str, job: Job) -> io::Result<()> {
    // After a failure, the standard library finds a stack that fits, or names the cause.
    #[cfg(any(target_os = "linux", target_os = "macos"))]
    let Err(job) = posix::start(name, job) else { return Ok(()) };
    std::thread::Builder::new().name(name.into()).spawn(job).map(drop)
}

#[cfg(any(target_os = "linux", target_os = "macos"))]
#[expect(unsafe_code, reason = "threads are started by C functions")]
mod posix {
    use std::ffi::{CString, c_void};
    use std::mem::MaybeUninit;
    use std::panic::{AssertUnwindSafe, catch_unwind};
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::Job;

    /// The default of the standard library. That of musl is too small for the stores' clients.
    const STACK_BYTES: usize = 2 << 20;

    /// The stack size of all our threads, or 0 before the first one. Background threads start further
    /// threads, and reading the environment there could race with a `setenv` of the program. The value
    /// guards no other memory, so `Relaxed` is enough.
    static CHOSEN_STACK_BYTES: AtomicUsize = AtomicUsize::new(0);

    /// Reads `RUST_MIN_STACK` once, as the standard library does.
    fn stack_bytes() -> usize {
        let chosen = CHOSEN_STACK_BYTES.load(Ordering::Relaxed);
        if chosen != 0 {
            return chosen;
        }

        let setting = std::env::var("RUST_MIN_STACK").ok().and_then(|bytes| bytes.parse().ok());
        let bytes = setting.unwrap_or(STACK_BYTES).max(1);
        CHOSEN_STACK_BYTES.store(bytes, Ordering::Relaxed);
        bytes
    }

    /// Returns the job if no thread was started.
    pub(super) fn start(name: &str, job: Job) -> Result<(), Job> {
        let stack = stack_bytes();
        let named = Box::into_raw(Box::new((CString::new(name).unwrap_or_default(), job)));
        let (mut thread, mut attributes) = (MaybeUninit::uninit(), MaybeUninit::uninit());
        let attributes = attributes.as_mut_ptr();
        // SAFETY: the attributes are used only between `init` and `destroy`. The box has one owner:
        // the thread if it was started, and otherwise this function.
        unsafe {
            if libc::pthread_attr_init(attributes) == 0 {
                let is_started = libc::pthread_attr_setstacksize(attributes, stack) == 0
                    && libc::pthread_attr_setdetachstate(attributes, libc::PTHREAD_CREATE_DETACHED)
                        == 0
                    && libc::pthread_create(thread.as_mut_ptr(), attributes, run, named.cast())
                        == 0;
                libc::pthread_attr_destroy(attributes);
                if is_started {
                    return Ok(());
                }
            }
            Err(Box::from_raw(named).1)
        }
    }

    extern "C" fn run(named: *mut c_void) -> *mut c_void {
        // SAFETY: `start` has handed a box of this type to this thread alone.
        let (name, job) = *unsafe { Box::from_raw(named.cast::<(CString, Job)>()) };
        // SAFETY: the name ends with a zero, and the system copies it.
        unsafe {
            #[cfg(target_os = "linux")]
            libc::pthread_setname_np(libc::pthread_self(), name.as_ptr());
            #[cfg(target_os = "macos")]
            libc::pthread_setname_np(name.as_ptr());
        }
        // A panic ends only this thread. The panic hook has reported it.
        let _ = catch_unwind(AssertUnwindSafe(job));
        std::ptr::null_mut()
    }
}
