//! Keeps a broken connection from ending the process.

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
