//! `Stripe`: a clone of a handle, which one call at a time can borrow.
//!
//! Borrowing takes one atomic exchange. The standard library's locks take two, because unlocking
//! must look for a sleeping thread. Here no thread sleeps: a call that finds the stripe borrowed
//! takes the slow path instead.

use std::cell::UnsafeCell;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

/// The alignment keeps two stripes out of one cache line.
#[repr(align(128))]
pub(crate) struct Stripe<T> {
    is_borrowed: AtomicBool,
    /// `None` once the handle is closed.
    handle: UnsafeCell<Option<T>>,
}

// SAFETY: only the thread that has set `is_borrowed` accesses `handle`.
unsafe impl<T: Send> Sync for Stripe<T> {}

impl<T> Stripe<T> {
    pub(crate) fn new(handle: T) -> Self {
        Self { is_borrowed: AtomicBool::new(false), handle: UnsafeCell::new(Some(handle)) }
    }

    /// Runs a call that does not wait, unless the stripe is borrowed or cleared.
    #[inline(always)]
    pub(crate) fn try_with<R>(&self, call: impl FnOnce(&T) -> Option<R>) -> Option<R> {
        self.try_borrow(|handle| call(handle.as_ref()?))?
    }

    /// Drops the clone, as soon as no call uses it.
    pub(crate) fn clear(&self) {
        while self.try_borrow(Option::take).is_none() {
            thread::yield_now();
        }
    }

    #[inline(always)]
    fn try_borrow<R>(&self, call: impl FnOnce(&mut Option<T>) -> R) -> Option<R> {
        // This pairs with the store that has ended the previous `Borrow`.
        if self.is_borrowed.swap(true, Ordering::Acquire) {
            return None;
        }

        let _borrow = Borrow(&self.is_borrowed);
        // SAFETY: this thread has set the flag, and clears it only after the call.
        Some(call(unsafe { &mut *self.handle.get() }))
    }
}

/// Returns the stripe when it is dropped, also after a panic.
struct Borrow<'a>(&'a AtomicBool);

impl Drop for Borrow<'_> {
    #[inline(always)]
    fn drop(&mut self) {
        self.0.store(false, Ordering::Release);
    }
}
