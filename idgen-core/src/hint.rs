//! Tells the compiler which way a branch usually goes, so that the usual path has no jumps.
//!
//! A `#[cold]` slow path is not enough if several conditions lead to it, because the compiler then
//! treats each condition as equally likely to be true or false. A jump costs a cycle or two in a
//! tight loop, and far more with cold caches.

use core::hint::cold_path;

/// Returns `condition`, which is usually true.
#[inline(always)]
pub(crate) const fn likely(condition: bool) -> bool {
    if !condition {
        cold_path();
    }
    condition
}

/// Returns `condition`, which is usually false.
#[inline(always)]
pub(crate) const fn unlikely(condition: bool) -> bool {
    !likely(!condition)
}
