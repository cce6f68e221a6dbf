//! Detects whether the process started with standard output closed, as in `idgen generate >&-`.
//!
//! Before `main`, Rust's runtime opens `/dev/null` in the place of a closed standard stream. Ids
//! that are written there are lost without an error. So this module checks the stream before the
//! runtime replaces it.

use std::sync::atomic::{AtomicBool, Ordering};

use crate::exit::Failure;

/// Whether standard output was closed at startup. Relaxed ordering is enough, because the flag is
/// written only before `main`, when there is one thread.
static WAS_CLOSED: AtomicBool = AtomicBool::new(false);

/// Fails if standard output was closed. A command calls this if its output must not be lost.
pub(crate) fn check() -> Result<(), Failure> {
    if WAS_CLOSED.load(Ordering::Relaxed) {
        return Err(Failure::Data("cannot write: standard output is closed".into()));
    }
    Ok(())
}

/// Makes `record_stdout_state` run before `main`. The loader calls every function that is listed in
/// the executable's `.init_array` section.
#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "the only way to run before Rust's runtime")]
// SAFETY: the section holds pointers to C functions, and `record_stdout_state` is one. It makes
// one system call, stores to an atomic, and uses nothing of Rust's runtime.
#[unsafe(link_section = ".init_array")]
#[used]
static BEFORE_MAIN: extern "C" fn() = record_stdout_state;

#[cfg(target_os = "linux")]
extern "C" fn record_stdout_state() {
    let is_open = rustix::io::fcntl_getfd(rustix::stdio::stdout()).is_ok();
    WAS_CLOSED.store(!is_open, Ordering::Relaxed);
}
