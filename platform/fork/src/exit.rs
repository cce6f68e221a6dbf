//! Runs a function when the process exits.

/// Registers a function with the C library's `atexit`, and returns whether that succeeded.
///
/// The function runs when `main` returns, and on Unix also in [`std::process::exit`]. A forked
/// child inherits the registration. The function does not run if a signal ends the process. Other
/// threads may still be running, and the caller's thread-local values may be gone.
///
/// In a DLL on Windows, this function does nothing and returns `false`. Windows ends all other
/// threads before it runs a DLL's handlers, so a handler could wait for ever for one of them, or for
/// its lock. On systems other than Unix and Windows, it also returns `false`.
#[allow(unsafe_code, reason = "atexit is a C function")]
pub fn at_exit(function: extern "C" fn()) -> bool {
    #[cfg(windows)]
    if is_in_dll() {
        return false;
    }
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

#[cfg(windows)]
#[allow(unsafe_code, reason = "only the system knows where the program begins")]
fn is_in_dll() -> bool {
    #[link(name = "kernel32")]
    unsafe extern "system" {
        fn GetModuleHandleW(name: *const u16) -> *const u8;
    }
    unsafe extern "C" {
        /// The linker puts this name at the start of each program and DLL.
        static __ImageBase: u8;
    }
    // SAFETY: with a null name, the function only returns the start of the program.
    unsafe { GetModuleHandleW(core::ptr::null()) != &raw const __ImageBase }
}
