//! Keeps our threads from taking signals, and so from ending the process.

use core::cell::Cell;
use core::fmt;

thread_local! {
    /// Whether [`spawn`](crate::spawn) has started this thread.
    pub(crate) static IS_OUR_THREAD: Cell<bool> = const { Cell::new(false) };
}

/// Runs `start` while this thread blocks the signals that are meant for the program. A thread that
/// `start` creates inherits that mask, so there is no moment at which it could take such a signal.
///
/// The kernel gives a signal such as `SIGTERM` to any thread that does not block it. If a program blocks
/// the signal in its own threads, to wait for it with `sigwait` or `signalfd`, then a thread of ours
/// would get it, and its default action would end the process.
///
/// Signals that report a thread's own fault stay as they are, and so does that of profilers. On systems
/// other than Unix, this function only calls `start`.
pub fn without_signals<T>(start: impl FnOnce() -> T) -> T {
    #[cfg(unix)]
    let _restore = unix::block_all();
    start()
}

/// Blocks `SIGPIPE` for this thread and the threads that it starts. A write to a closed socket then
/// fails with an error.
///
/// A Rust program ignores that signal anyway. But if a C program calls a Rust library, the signal
/// ends the process. On systems other than Unix, this function does nothing.
#[allow(unsafe_code, reason = "pthread_sigmask is a C function")]
pub fn block_sigpipe() {
    // SAFETY: `sigemptyset` initialises the set before the other calls read it.
    #[cfg(unix)]
    unsafe {
        let mut set = core::mem::MaybeUninit::uninit();
        libc::sigemptyset(set.as_mut_ptr());
        libc::sigaddset(set.as_mut_ptr(), libc::SIGPIPE);
        libc::pthread_sigmask(libc::SIG_BLOCK, set.as_ptr(), core::ptr::null_mut());
    }
}

/// The signals that a thread of the program blocks. A callback of the program may need this mask on
/// one of our threads, to raise a signal or to start a process that accepts signals.
#[derive(Clone, Copy)]
pub struct SignalMask(#[cfg(unix)] libc::sigset_t);

impl SignalMask {
    /// Returns the mask of the calling thread.
    #[must_use]
    pub fn of_this_thread() -> Self {
        Self(
            #[cfg(unix)]
            unix::present_with_sigpipe(),
        )
    }

    /// Runs `callback` with this mask if [`spawn`](crate::spawn) has started the calling thread.
    /// `SIGPIPE` stays blocked. Any other thread belongs to the program, and keeps its mask.
    pub fn run<T>(&self, callback: impl FnOnce() -> T) -> T {
        #[cfg(unix)]
        let _restore = IS_OUR_THREAD.get().then(|| unix::change(libc::SIG_SETMASK, &self.0));
        callback()
    }
}

impl fmt::Debug for SignalMask {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SignalMask").finish_non_exhaustive()
    }
}

#[cfg(unix)]
#[expect(unsafe_code, reason = "signal masks are set by C functions")]
mod unix {
    use core::ffi::c_int;
    use core::{mem, ptr};

    use libc::{SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGPROF, SIGSEGV, SIGSYS, SIGTRAP, sigset_t};

    /// Holds the thread's earlier mask, and puts it back when it is dropped.
    pub(super) struct Restore(sigset_t);

    impl Drop for Restore {
        fn drop(&mut self) {
            // SAFETY: the call only reads the set.
            unsafe { libc::pthread_sigmask(libc::SIG_SETMASK, &raw const self.0, ptr::null_mut()) };
        }
    }

    /// Changes this thread's mask. `how` is the first argument of `pthread_sigmask`.
    pub(super) fn change(how: c_int, signals: &sigset_t) -> Restore {
        // SAFETY: a set is plain integers, so zeros are valid. The call writes only to `earlier`.
        unsafe {
            let mut earlier = mem::zeroed();
            libc::pthread_sigmask(how, signals, &raw mut earlier);
            Restore(earlier)
        }
    }

    /// Blocks all signals that are meant for the program.
    pub(super) fn block_all() -> Restore {
        // SAFETY: a set is plain integers, so zeros are valid. The calls write only to this set.
        unsafe {
            let mut blocked = mem::zeroed();
            libc::sigfillset(&raw mut blocked);
            for own in [SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGPROF, SIGSEGV, SIGSYS, SIGTRAP] {
                libc::sigdelset(&raw mut blocked, own);
            }
            change(libc::SIG_BLOCK, &blocked)
        }
    }

    /// Returns the signals that this thread blocks, plus `SIGPIPE`.
    pub(super) fn present_with_sigpipe() -> sigset_t {
        // SAFETY: a set is plain integers, so zeros are valid. The calls write only to this set.
        unsafe {
            let mut blocked = mem::zeroed();
            libc::pthread_sigmask(libc::SIG_BLOCK, ptr::null(), &raw mut blocked);
            libc::sigaddset(&raw mut blocked, libc::SIGPIPE);
            blocked
        }
    }
}
