//! Runs a function when the process exits.

/// Registers a function with the C library's `atexit`, and returns whether that succeeded.
///
/// The function runs when `main` returns, and on Unix also in [`std::process::exit`]. A forked
/// child inherits the registration. The function does not run if a signal ends the process. Other
/// threads may still be running, and the caller's thread-local values may be gone.
///
/// On systems other than Unix and Windows, this function does nothing and returns `false`.
#[allow(unsafe_code, reason = "atexit is a C function")]
pub fn at_exit(function: extern "C" fn()) -> bool {
    #[cfg(any(unix, windows))]
    {
        unsafe extern "C" {
            fn atexit(function: extern "C" fn()) -> core::ffi::c_int;
        }
        // SAFETY: the declaration is that of C11, 7.22.4.2, and `function` is safe to call.
        unsafe { atexit(function) == 0 }
    }
    #[cfg(not(any(unix, windows)))]
    {
        let _ = function;
        false
    }
}
