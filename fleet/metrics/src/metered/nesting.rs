//! Keeps a call from being reported twice to one meter, which would count as a collision.
//!
//! A program can wrap a handle that is already measured, and the wrapper cannot tell from the type.
//! So the outer wrapper marks the thread while it calls its generator, and the inner one then
//! reports nothing to that meter.

use core::cell::Cell;
use core::future::poll_fn;
use core::pin::pin;

use crate::meter::Meter;

thread_local! {
    /// The address of the meter whose wrapper is calling its generator on this thread, or 0.
    static OUTER: Cell<usize> = const { Cell::new(0) };
}

/// Restores the thread's previous mark when it is dropped.
pub(super) struct Entered(usize);

impl Drop for Entered {
    #[inline]
    fn drop(&mut self) {
        OUTER.set(self.0);
    }
}

#[inline]
pub(super) fn enter(meter: &Meter) -> Entered {
    Entered(OUTER.replace(meter.address()))
}

/// Marks the thread during each poll of the future.
pub(super) async fn within<F: Future>(meter: &Meter, future: F) -> F::Output {
    let mut future = pin!(future);
    poll_fn(|context| {
        let _outer = enter(meter);
        future.as_mut().poll(context)
    })
    .await
}

/// Returns whether an outer wrapper will report the current call to this meter.
#[inline]
pub(super) fn is_inside(meter: &Meter) -> bool {
    OUTER.get() == meter.address()
}
