//! Forks real processes, and checks what `ForkCell` and `generation` return in the child and in the
//! parent.
//!
//! The test program has many threads, and POSIX restricts what the child of such a program may do.
//! So the children in these tests only load and store atomics, and then exit.
#![cfg(unix)]
#![allow(unsafe_code, reason = "fork has no safe interface, and these tests need it")]

use std::sync::atomic::Ordering;

use idgen_fork::{ForkCell, generation};

/// Runs `child` in a forked process and returns its exit code, or -1 if the process died.
fn in_child(child: impl FnOnce() -> u8) -> i32 {
    in_child_of(libc::fork, child)
}

/// Like `in_child`, but creates the process with the given `fork` function.
fn in_child_of(fork: unsafe extern "C" fn() -> i32, child: impl FnOnce() -> u8) -> i32 {
    // SAFETY: the child calls `child`, which only loads and stores atomics (or forks again), and
    // `_exit`. The parent waits for the process that it has just made.
    unsafe {
        match fork() {
            0 => libc::_exit(child().into()),
            pid => {
                assert!(pid > 0, "fork failed");
                let mut status = 0;
                assert_eq!(libc::waitpid(pid, &raw mut status, 0), pid);
                if libc::WIFEXITED(status) { libc::WEXITSTATUS(status) } else { -1 }
            }
        }
    }
}

#[test]
fn a_child_reads_zero_and_the_parent_keeps_its_value() {
    let cells: Vec<_> = (1..=50).map(ForkCell::new).collect();
    let read = in_child(|| u8::from(cells.iter().any(|cell| cell.load(Ordering::Relaxed) != 0)));
    assert_eq!(read, 0, "a word kept its value in the child");
    for (cell, value) in cells.iter().zip(1..) {
        assert_eq!(cell.load(Ordering::Relaxed), value, "the parent lost its value");
    }
}

#[test]
fn a_value_that_a_child_writes_is_not_seen_by_its_parent_or_children() {
    let cell = ForkCell::new(1);
    let read = in_child(|| {
        cell.store(2, Ordering::Relaxed);
        let grandchild = in_child(|| u8::try_from(cell.load(Ordering::Relaxed)).unwrap_or(9));
        let own = cell.load(Ordering::Relaxed);
        u8::from(grandchild != 0) << 1 | u8::from(own != 2)
    });
    assert_eq!(read, 0);
    assert_eq!(cell.load(Ordering::Relaxed), 1);
}

#[test]
fn the_generation_grows_with_each_fork() {
    let before = generation();
    let read = in_child(|| {
        let child = generation();
        let grandchild = in_child(|| u8::from(generation() <= child));
        u8::from(child <= before) | u8::try_from(grandchild).unwrap_or(9)
    });
    assert_eq!(read, 0);
    assert_eq!(generation(), before);
}

#[test]
#[cfg(all(target_os = "linux", not(target_arch = "s390x")))]
fn a_fork_that_runs_no_handlers_is_detected() {
    /// Makes the same system call as `_Fork`. The test cannot call `_Fork` itself, because only
    /// glibc 2.34 and later have that function.
    unsafe extern "C" fn raw_fork() -> i32 {
        // SAFETY: without flags and without a stack, `clone` copies the process as `fork` does.
        let pid = unsafe { libc::syscall(libc::SYS_clone, libc::SIGCHLD, 0_usize, 0, 0, 0) };
        i32::try_from(pid).unwrap_or(-1)
    }

    let (cell, before) = (ForkCell::new(1), generation());
    let read = in_child_of(raw_fork, || {
        let child = generation();
        let grandchild = in_child_of(raw_fork, || u8::from(generation() <= child));
        u8::from(cell.load(Ordering::Relaxed) != 0 || child <= before || grandchild != 0)
    });
    assert_eq!(read, 0);
}
