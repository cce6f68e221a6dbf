//! Observers, which are notified of what a generator does.

use crate::Stall;

/// A trait for receiving a generator's events. By default, each method does nothing.
///
/// The generator calls the methods on the thread that asks for an id. So the methods must be quick,
/// and must not generate ids. Without an observer there is no cost, because the compiler removes
/// all calls to [`Silent`].
pub trait Observer: Send + Sync {
    /// Whether the generator should report events to this observer. The default is `true`.
    const ACTIVE: bool = true;

    /// Called when the generator reserves `count` ids. The count is 1 for a single id. It is
    /// greater for a batch, or when a `Lane` reserves a range of ids to issue later.
    fn issued(&self, count: u64) {
        let _ = count;
    }

    /// Called when an attempt to generate an id stalls.
    fn stalled(&self, stall: &Stall) {
        let _ = stall;
    }

    /// Called once each time the clock moves back, from tick `last` to tick `now`.
    fn regressed(&self, now: u64, last: u64) {
        let _ = (now, last);
    }

    /// Called when the generator issues an id that is `ticks` ticks ahead of the clock, because the
    /// sequence was exhausted or the clock went backwards.
    fn borrowed(&self, ticks: u64) {
        let _ = ticks;
    }
}

/// An observer that ignores all events, and has no run-time cost.
#[derive(Clone, Copy, Debug, Default)]
pub struct Silent;

impl Observer for Silent {
    const ACTIVE: bool = false;
}

impl<O: Observer + ?Sized> Observer for &O {
    const ACTIVE: bool = O::ACTIVE;

    fn issued(&self, count: u64) {
        (**self).issued(count);
    }

    fn stalled(&self, stall: &Stall) {
        (**self).stalled(stall);
    }

    fn regressed(&self, now: u64, last: u64) {
        (**self).regressed(now, last);
    }

    fn borrowed(&self, ticks: u64) {
        (**self).borrowed(ticks);
    }
}

#[cfg(feature = "alloc")]
impl<O: Observer> Observer for alloc::sync::Arc<O> {
    const ACTIVE: bool = O::ACTIVE;

    fn issued(&self, count: u64) {
        (**self).issued(count);
    }

    fn stalled(&self, stall: &Stall) {
        (**self).stalled(stall);
    }

    fn regressed(&self, now: u64, last: u64) {
        (**self).regressed(now, last);
    }

    fn borrowed(&self, ticks: u64) {
        (**self).borrowed(ticks);
    }
}
