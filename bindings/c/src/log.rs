//! Passes events to the caller's function.

use std::ffi::{CString, c_char, c_int, c_void};
use std::ptr;
use std::sync::atomic::{AtomicPtr, Ordering};

use idgen_binding::log::{self, Level};

use crate::boundary::status;

/// `idgen_log_function`.
type Function = unsafe extern "C" fn(c_int, *const c_char, *mut c_void);

/// The callback and its context. A pair is never freed, so reading it needs no lock that a forked
/// child could inherit. The release store pairs with the acquire load in `deliver`.
static TARGET: AtomicPtr<(Function, *mut c_void)> = AtomicPtr::new(ptr::null_mut());

#[unsafe(no_mangle)]
extern "C" fn idgen_set_log(least: c_int, function: Option<Function>, context: *mut c_void) {
    status(None, || {
        log::flush();
        let Some(function) = function else {
            log::disconnect();
            return Ok(());
        };
        TARGET.store(Box::into_raw(Box::new((function, context))), Ordering::Release);

        let levels = [Level::Debug, Level::Info, Level::Warning];
        let least = levels.into_iter().find(|&level| level as c_int >= least);
        log::connect(least.unwrap_or(Level::Error), deliver);
        Ok(())
    });
}

fn deliver(level: Level, message: &str) {
    let message = CString::new(message.replace('\0', " ")).unwrap_or_default();
    // SAFETY: the pointer is null, or a pair that is never freed.
    if let Some(&(function, context)) = unsafe { TARGET.load(Ordering::Acquire).as_ref() } {
        // SAFETY: the header says that the function gets its context on a thread of ours.
        unsafe { function(level as c_int, message.as_ptr(), context) };
    }
}
