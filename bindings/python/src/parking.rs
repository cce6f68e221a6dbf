//! Parks a daemon thread that the interpreter ends while it is in one of our calls.
//!
//! At exit, CPython before 3.14 calls `pthread_exit` in each thread that asks for the interpreter
//! lock. That can happen in any bytecode: in a helper that we call, in an argument's `__index__` or
//! `__fspath__`, or in a finalizer that one of our allocations runs. glibc then unwinds the stack,
//! and our frames would drop Python objects without the lock. The other C libraries of our wheels
//! do not unwind.
//!
//! Before Rust cleans up a frame, it asks the unwinder for that frame's table of cleanups.
//! `build.rs` makes the linker send this request here, for this library only. So no call needs a
//! guard of its own, and a call that returns pays nothing.
//!
//! **Invariant:** only a panic unwinds a Rust frame.

use std::ffi::c_void;
use std::time::Duration;

unsafe extern "C" {
    fn __real__Unwind_GetLanguageSpecificData(frame: *mut c_void) -> *mut c_void;
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap__Unwind_GetLanguageSpecificData(frame: *mut c_void) -> *mut c_void {
    // The thread sleeps until the process ends, as it does from CPython 3.14 on.
    while !std::thread::panicking() {
        #[expect(clippy::disallowed_methods, reason = "no clock is to end this wait")]
        std::thread::sleep(Duration::MAX);
    }

    // SAFETY: the argument is the one that the caller has meant for this function.
    unsafe { __real__Unwind_GetLanguageSpecificData(frame) }
}
