//! Atomic types: those of the machine, or loom's in tests that try all interleavings.

#[cfg(not(loom))]
pub(crate) use core::sync::atomic::{AtomicU64, Ordering};

#[cfg(loom)]
pub(crate) use loom::sync::atomic::{AtomicU64, Ordering};

#[cfg(all(feature = "random", not(loom)))]
pub(crate) use core::hint::spin_loop;

#[cfg(all(feature = "random", loom))]
pub(crate) use loom::hint::spin_loop;

/// A value with cache lines of its own, so that writing it does not slow down readers of its
/// neighbours. The value is aligned to 128 bytes, because CPUs fetch cache lines in pairs.
#[derive(Debug, Default)]
#[repr(align(128))]
pub(crate) struct Padded<T>(pub(crate) T);

/// An atomic integer that reads 0 in the child of a fork.
#[cfg(all(feature = "std", not(loom)))]
pub(crate) use idgen_fork::{ForkCell, Restore};

/// Stands in for `idgen_fork::Restore`.
#[cfg(not(all(feature = "std", not(loom))))]
#[derive(Clone, Copy)]
pub(crate) enum Restore {
    Suspected,
    Reported,
}

/// A plain atomic integer that stands in for `idgen_fork::ForkCell`. It is used without `std`,
/// where there is no fork, and under loom, which tests memory orderings and not forks.
#[cfg(not(all(feature = "std", not(loom))))]
#[derive(Debug)]
pub(crate) struct ForkCell(AtomicU64);

#[cfg(not(all(feature = "std", not(loom))))]
impl ForkCell {
    pub(crate) fn new(value: u64) -> Self {
        Self(AtomicU64::new(value))
    }

    #[expect(clippy::unused_self, reason = "the same signature as the real cell")]
    pub(crate) fn reset_on(&self, _: Restore) {}
}

#[cfg(not(all(feature = "std", not(loom))))]
impl core::ops::Deref for ForkCell {
    type Target = AtomicU64;

    fn deref(&self) -> &AtomicU64 {
        &self.0
    }
}
