//! Keeps our threads from taking signals, and so from ending the process.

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
    let _blocked = unix::Blocked::new();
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

#[cfg(unix)]
#[expect(unsafe_code, reason = "signal masks are set by C functions")]
mod unix {
    use core::mem::MaybeUninit;

    use libc::{SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGPROF, SIGSEGV, SIGSYS, SIGTRAP, sigset_t};

    /// Holds the thread's earlier mask, and puts it back when it is dropped.
    pub(super) struct Blocked(sigset_t);

    impl Blocked {
        pub(super) fn new() -> Self {
            let mut blocked = MaybeUninit::zeroed();
            let mut earlier = MaybeUninit::zeroed();
            // SAFETY: a set is plain integers, so zeros are valid. The calls write only to these sets.
            unsafe {
                libc::sigfillset(blocked.as_mut_ptr());
                for own in [SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGPROF, SIGSEGV, SIGSYS, SIGTRAP] {
                    libc::sigdelset(blocked.as_mut_ptr(), own);
                }
                libc::pthread_sigmask(libc::SIG_BLOCK, blocked.as_ptr(), earlier.as_mut_ptr());
                Self(earlier.assume_init())
            }
        }
    }

    impl Drop for Blocked {
        fn drop(&mut self) {
            // SAFETY: the call only reads the set.
            unsafe {
                libc::pthread_sigmask(libc::SIG_SETMASK, &raw const self.0, core::ptr::null_mut());
            }
        }
    }
}
