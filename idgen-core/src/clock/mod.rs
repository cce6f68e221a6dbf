//! Clocks and tick sources. No other module reads the time.
//!
//! A [`Clock`] provides two kinds of time: wall time (the date and time of day), and monotonic time
//! (for measuring rates and waits). A generator sees a clock only through [`Ticks`], which returns
//! the number of the current tick. The generator skips ahead to that tick, so that its ids carry
//! the current time. Uniqueness does not depend on the clock.
//!
//! [`Disciplined`] wraps another clock and smooths out implausible jumps of its wall time. It
//! computes wall time as monotonic time plus an offset, and the state machine [`Discipline`]
//! adjusts that offset. The process's ticker thread, which caches the current tick for generators,
//! reads a `Disciplined` clock.

#[cfg(feature = "counter")]
mod counter;
mod discipline;
mod disciplined;
#[cfg(feature = "std")]
mod following;
#[cfg(feature = "std")]
pub(crate) mod jump;
mod ntp;
#[cfg(feature = "std")]
mod process;
mod scripted;
#[cfg(feature = "std")]
mod system;
#[cfg(feature = "std")]
mod ticker;
mod ticks;

#[cfg(feature = "counter")]
pub use counter::CounterClock;
pub use discipline::{
    ClockCounts, ClockEvent, ClockHealth, ClockObserver, ClockState, DisciplineSettings, Gap,
    OnAlert,
};
#[doc(hidden)]
pub use discipline::{ClockEvents, Discipline, Reading};
pub use disciplined::Disciplined;
pub use ntp::NtpState;
#[cfg(feature = "std")]
#[doc(hidden)]
pub use process::LateObserver;
#[cfg(feature = "std")]
pub use process::ProcessClock;
pub use scripted::ScriptedClock;
#[cfg(feature = "std")]
pub use system::SystemClock;
#[cfg(feature = "std")]
pub(crate) use system::{coarse_wall_millis, wall_nanos};
#[cfg(feature = "std")]
#[doc(hidden)]
pub use ticker::countdown::Countdown;
#[cfg(feature = "std")]
pub use ticker::{CachedTicks, Ticker};
pub use ticks::{ClockTicks, OnJump, Ticks, Timeless};

use core::time::Duration;

use crate::UnixTime;

/// A source of wall time and monotonic time that can also sleep.
pub trait Clock: Send + Sync {
    /// Returns wall time, the current date and time. It may jump in either direction.
    fn wall(&self) -> UnixTime;

    /// Returns wall time, for a caller that reads the clock rarely.
    ///
    /// This differs from [`wall`](Self::wall) only while another thread is updating a
    /// [`Disciplined`] clock. At that moment, `wall` returns roughly the time of the previous
    /// update, which can be long ago if the clock is rarely read. This method estimates the current
    /// time instead. If the estimate is too high, a later call can return an earlier time.
    fn wall_or_estimate(&self) -> UnixTime {
        self.wall()
    }

    /// Returns the time since an arbitrary fixed instant. It never decreases. Where the operating
    /// system supports it, it includes time that the machine spent suspended.
    fn monotonic(&self) -> Duration;

    /// Blocks the calling thread for about the given duration.
    fn wait(&self, duration: Duration);

    /// Tells the clock that an earlier process has already issued ids with the time `issued`.
    ///
    /// If wall time is far behind `issued`, the system's clock has probably been set back. A
    /// [`Disciplined`] clock then continues from `issued` instead. By default, this method does
    /// nothing.
    fn go_on_from(&self, issued: UnixTime) {
        let _ = issued;
    }

    /// Tells the clock that a trusted source, such as a server, shows the time `confirmed`.
    ///
    /// A [`Disciplined`] clock that is far ahead of wall time then goes back to wall time, if that
    /// agrees with the source. By default, this method does nothing.
    fn fall_back_to(&self, confirmed: UnixTime) {
        let _ = confirmed;
    }

    /// Returns what the operating system reports about the accuracy of its clock.
    fn ntp(&self) -> NtpState {
        NtpState::Unknown
    }
}

impl<C: Clock + ?Sized> Clock for &C {
    fn wall(&self) -> UnixTime {
        (**self).wall()
    }

    fn wall_or_estimate(&self) -> UnixTime {
        (**self).wall_or_estimate()
    }

    fn monotonic(&self) -> Duration {
        (**self).monotonic()
    }

    fn wait(&self, duration: Duration) {
        (**self).wait(duration);
    }

    fn go_on_from(&self, issued: UnixTime) {
        (**self).go_on_from(issued);
    }

    fn fall_back_to(&self, confirmed: UnixTime) {
        (**self).fall_back_to(confirmed);
    }

    fn ntp(&self) -> NtpState {
        (**self).ntp()
    }
}

#[cfg(feature = "alloc")]
impl<C: Clock + ?Sized> Clock for alloc::sync::Arc<C> {
    fn wall(&self) -> UnixTime {
        (**self).wall()
    }

    fn wall_or_estimate(&self) -> UnixTime {
        (**self).wall_or_estimate()
    }

    fn monotonic(&self) -> Duration {
        (**self).monotonic()
    }

    fn wait(&self, duration: Duration) {
        (**self).wait(duration);
    }

    fn go_on_from(&self, issued: UnixTime) {
        (**self).go_on_from(issued);
    }

    fn fall_back_to(&self, confirmed: UnixTime) {
        (**self).fall_back_to(confirmed);
    }

    fn ntp(&self) -> NtpState {
        (**self).ntp()
    }
}
