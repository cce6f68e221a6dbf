//! Tests a program's own fork handler that runs before this crate's handler. The test has its own
//! process, because its handler must be registered first.
#![cfg(target_os = "linux")]
#![allow(unsafe_code, reason = "fork has no safe interface, and this test needs it")]

use std::cell::Cell;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use idgen_fork::{ForkCell, generation};

thread_local! {
    static WORD: Cell<Option<&'static AtomicU64>> = const { Cell::new(None) };
    /// The cell's value and the fork generation, as the handler found them.
    static SEEN: Cell<Option<(u64, u64)>> = const { Cell::new(None) };
}

extern "C" fn earlier_handler() {
    SEEN.set(WORD.get().map(|word| (word.swap(7, Relaxed), generation())));
}

/// Forks, and returns whether `check` holds in the child.
fn holds_in_child(check: impl FnOnce() -> bool) -> bool {
    let mut status = -1;
    // SAFETY: the child only loads values and exits. The parent waits for that child.
    unsafe {
        match libc::fork() {
            0 => libc::_exit((!check()).into()),
            pid => libc::waitpid(pid, &raw mut status, 0) == pid && status == 0,
        }
    }
}

#[test]
fn the_kernel_clears_before_any_handler_and_ours_clears_if_the_kernel_does_not() {
    // SAFETY: the handler only loads and stores values.
    assert_eq!(unsafe { libc::pthread_atfork(None, None, Some(earlier_handler)) }, 0);
    let cell = ForkCell::new(1);
    WORD.set(Some(cell.word()));
    let values = || (cell.load(Relaxed), generation());
    assert!(holds_in_child(|| SEEN.get() == Some((0, 1)) && values() == (7, 1)));

    // SAFETY: `madvise` applies only to the cell's page, and changes no memory of this process.
    let kept = unsafe {
        let size = usize::try_from(libc::sysconf(libc::_SC_PAGESIZE)).unwrap_or(1);
        let page = cell.as_ptr().map_addr(|address| address / size * size);
        libc::madvise(page.cast(), size, libc::MADV_KEEPONFORK)
    };
    assert_eq!(kept, 0);
    assert!(holds_in_child(|| SEEN.get() == Some((1, 0)) && values() == (0, 1)));
}
