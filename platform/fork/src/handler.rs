//! Counts forks, and registers the handler that runs in each forked child.

use std::ptr;
use std::sync::atomic::{AtomicPtr, AtomicU64, Ordering};

use crate::slot::Slot;

/// Points to a counter. Its lower 32 bits store the fork generation plus 1, and its upper 32 bits
/// count this process's restores. A fork resets the counter to 0 in the child, and `count_fork`
/// then sets it.
///
/// The pointer is stored with release ordering after the fork handler is registered. So a thread
/// that loads the new pointer with acquire ordering knows that the handler is in place.
static CURRENT: AtomicPtr<AtomicU64> = AtomicPtr::new(ptr::from_ref(&UNREGISTERED).cast_mut());

/// The counter that `CURRENT` points to until the handler is registered. It is always 0.
static UNREGISTERED: AtomicU64 = AtomicU64::new(0);

/// What a restore adds to the counter behind `CURRENT`.
const RESTORE: u64 = 1 << 32;

/// The greatest value that `count_fork` has stored in this process or its ancestors.
///
/// A forked child finds the counter reset to 0, but inherits `GREATEST`, and continues with
/// `GREATEST + 1`. A fork can happen at any moment, so `count_fork` raises `GREATEST` first, and
/// only then stores the counter, with release ordering. Otherwise a child forked between the two
/// writes would get the same generation as its parent.
static GREATEST: AtomicU64 = AtomicU64::new(1);

/// Returns the fork generation: 0 in the process that first called this function, 1 in its
/// children, 2 in their children, and so on.
///
/// Some ways to fork, such as a raw `clone`, do not run fork handlers. Only Linux 4.14 and later
/// detect such a fork. The count may then be inexact, but it is still greater than any generation
/// that an ancestor has seen.
///
/// # Panics
/// At the first call, if the operating system has no memory to register the handler.
#[inline]
#[must_use]
pub fn generation() -> u64 {
    era() % RESTORE - 1
}

/// Returns a number that changes in the child of a fork, and with each call of
/// [`restored`](crate::restored). It is never 0.
///
/// # Panics
/// As [`generation`].
#[inline]
#[must_use]
pub fn era() -> u64 {
    match current().load(Ordering::Acquire) {
        0 => first_era_here(),
        era => era,
    }
}

/// Begins a new era in the same generation.
pub(crate) fn count_restore() {
    let _ = era(); // the generation must be set first
    current().fetch_add(RESTORE, Ordering::SeqCst);
}

#[inline]
fn current() -> &'static AtomicU64 {
    #[expect(unsafe_code, reason = "a shared reference from a pointer that threads exchange")]
    // SAFETY: each value of the pointer was made from a `&'static AtomicU64`.
    unsafe {
        &*CURRENT.load(Ordering::Acquire)
    }
}

fn is_registered() -> bool {
    !ptr::eq(current(), &UNREGISTERED)
}

#[cold]
fn first_era_here() -> u64 {
    register();
    count_fork();
    era()
}

/// Sets the generation of a newly forked child. If several threads race here, the first one wins.
fn count_fork() {
    if is_registered() && current().load(Ordering::Acquire) == 0 {
        let next = GREATEST.fetch_add(1, Ordering::Relaxed) + 1;
        let _ = current().compare_exchange(0, next, Ordering::Release, Ordering::Relaxed);
    }
}

/// Registers the fork handler, unless it is registered already. Children inherit the handler.
///
/// If two threads call this function at the same time, they register the handler twice, which is
/// harmless. We deliberately do not prevent that with a lock: if another thread held the lock
/// during a fork, it would stay locked in the child forever.
///
/// # Panics
/// If the operating system has no memory to register the handler. Without the handler, ids could
/// repeat.
pub(crate) fn register() {
    if is_registered() {
        return;
    }
    let code = at_fork();
    assert!(code == 0, "no fork handler could be registered: error {code} of pthread_atfork");
    let slot = Slot::take(1);
    let [none, word] = [&UNREGISTERED, slot.word()].map(|word| ptr::from_ref(word).cast_mut());
    if CURRENT.compare_exchange(none, word, Ordering::AcqRel, Ordering::Acquire).is_err() {
        slot.release();
    }
}

#[cfg(unix)]
fn at_fork() -> i32 {
    #[expect(unsafe_code, reason = "only a handler detects a fork without a check for each id")]
    // SAFETY: `in_child` stays valid as long as it is registered. It is part of the program, or of
    // a library whose handlers the system removes if it unloads the library. `in_child` is also
    // safe to run in a forked child: it cannot unwind, and only stores to atomics in memory that is
    // never freed. That is allowed even in a signal handler.
    unsafe {
        libc::pthread_atfork(None, None, Some(in_child))
    }
}

#[cfg(not(unix))]
fn at_fork() -> i32 {
    0
}

#[cfg(unix)]
extern "C" fn in_child() {
    crate::slot::clear_inherited();
    count_fork();
}
