//! A clock as a generator sees it: the number of the current tick.

use core::time::Duration;

use super::Clock;
use crate::Timebase;

/// When a generator follows a large jump of wall time forwards.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum OnJump {
    /// Never, because nothing records which ticks it has used.
    #[default]
    Hold,
    /// When the clock of its store shows the same time.
    Confirmed,
    /// After some seconds, because its store has no other clock.
    Delayed,
    /// At once, because its random bits keep ids unique.
    AtOnce,
}

/// A tick source, which tells a generator the current tick.
///
/// A wrong tick never makes a generator repeat an id. If the tick is too low, ids carry an old
/// time. If the tick moves back, the generator continues after its last id. It stalls if that would
/// put its ids too far ahead of the clock.
pub trait Ticks: Send + Sync {
    /// Returns the current tick, from the cheapest source. It may be slightly old.
    fn now(&self) -> u64;

    /// Like [`now`](Self::now), but may return `u64::MAX` if the tick is not cached in memory.
    ///
    /// A generator's fast path compares the result with a tick that it has stored. It calls `now`
    /// only if the two differ.
    #[inline(always)]
    fn peek(&self) -> u64 {
        self.now()
    }

    /// Returns the current tick, if it is not cached but known without reading a clock. A generator
    /// tries this after [`peek`](Self::peek), and before [`now`](Self::now).
    #[doc(hidden)]
    #[inline(always)]
    fn unchanged_tick(&self) -> Option<u64> {
        None
    }

    /// Returns the current tick, read from the clock itself.
    fn read(&self) -> u64 {
        self.now()
    }

    /// Returns `true` if [`now`](Self::now) returns a tick that is cached in memory, instead of
    /// reading a clock on each call.
    #[inline]
    fn is_kept(&self) -> bool {
        false
    }

    /// Blocks until the tick begins or about `at_most` has passed. It may return a little earlier.
    /// Returns how long it blocked.
    fn wait_for(&self, tick: u64, at_most: Duration) -> Duration;

    /// Tells the clock that an earlier process has already issued ids with this tick. A clock that
    /// is far behind may then continue from that tick: see [`Clock::go_on_from`].
    fn go_on_from(&self, tick: u64) {
        let _ = tick;
    }

    /// Tells the clock that a trusted source shows this tick: see [`Clock::fall_back_to`].
    fn fall_back_to(&self, tick: u64) {
        let _ = tick;
    }

    /// Whether these ticks notice a restored snapshot, so that their user need not look for one.
    #[doc(hidden)]
    #[inline(always)]
    fn looks_for_restore(&self) -> bool {
        false
    }

    /// Tells the source which kind of generator uses it. Only the process clock depends on this.
    #[doc(hidden)]
    fn set_on_jump(&mut self, _: OnJump) {}

    /// Returns how many sequence numbers to skip at the start of a tick. The default is 0. Override
    /// it to make independent generators start each tick at different sequence numbers.
    #[inline]
    fn skip(&self, _tick: u64) -> u64 {
        0
    }
}

/// Implements [`Ticks`] for a pointer to ticks.
macro_rules! pass_on_ticks {
    ($Pointer:ty) => {
        #[deny(clippy::missing_trait_methods, reason = "a wrapper must pass on every method")]
        impl<T: Ticks + ?Sized> Ticks for $Pointer {
            #[inline]
            fn now(&self) -> u64 {
                (**self).now()
            }

            #[inline]
            fn peek(&self) -> u64 {
                (**self).peek()
            }

            fn read(&self) -> u64 {
                (**self).read()
            }

            #[inline]
            fn is_kept(&self) -> bool {
                (**self).is_kept()
            }

            fn wait_for(&self, tick: u64, at_most: Duration) -> Duration {
                (**self).wait_for(tick, at_most)
            }

            fn go_on_from(&self, tick: u64) {
                (**self).go_on_from(tick);
            }

            fn fall_back_to(&self, tick: u64) {
                (**self).fall_back_to(tick);
            }

            #[inline]
            fn skip(&self, tick: u64) -> u64 {
                (**self).skip(tick)
            }

            #[inline(always)]
            fn unchanged_tick(&self) -> Option<u64> {
                (**self).unchanged_tick()
            }

            #[inline(always)]
            fn looks_for_restore(&self) -> bool {
                (**self).looks_for_restore()
            }

            // Other generators may share these ticks, so one of them cannot choose for all.
            fn set_on_jump(&mut self, _: OnJump) {}
        }
    };
}

pass_on_ticks!(&T);
#[cfg(feature = "alloc")]
pass_on_ticks!(alloc::sync::Arc<T>);

/// A source of ticks that reads the clock for each id. It needs no background thread, but reading
/// the clock costs about 20 ns per id on Linux.
///
/// # Example
/// ```
/// use core::time::Duration;
/// use idgen_core::clock::{ClockTicks, ScriptedClock, Ticks};
/// use idgen_core::{Timebase, UnixTime};
///
/// let base = Timebase::new(UnixTime::EPOCH, Duration::from_millis(10));
/// let ticks = ClockTicks::new(ScriptedClock::at(UnixTime::from_millis(57)), base);
/// assert_eq!(ticks.now(), 5);
/// assert_eq!(ticks.wait_for(7, Duration::from_secs(1)), Duration::from_millis(13));
/// assert_eq!(ticks.now(), 7);
/// ```
#[derive(Clone, Copy, Debug)]
pub struct ClockTicks<C> {
    clock: C,
    timebase: Timebase,
}

impl<C: Clock> ClockTicks<C> {
    /// Creates a tick source that reads `clock` and converts its time with `timebase`.
    pub const fn new(clock: C, timebase: Timebase) -> Self {
        Self { clock, timebase }
    }

    /// Returns the clock.
    pub const fn clock(&self) -> &C {
        &self.clock
    }

    /// Returns the epoch and tick length.
    pub const fn timebase(&self) -> &Timebase {
        &self.timebase
    }
}

impl<C: Clock> Ticks for ClockTicks<C> {
    #[inline]
    fn now(&self) -> u64 {
        self.timebase.nearest_tick(self.clock.wall())
    }

    fn wait_for(&self, tick: u64, at_most: Duration) -> Duration {
        wait_for(&self.clock, &self.timebase, tick, at_most)
    }

    fn go_on_from(&self, tick: u64) {
        self.clock.go_on_from(self.timebase.time_of(tick));
    }

    fn fall_back_to(&self, tick: u64) {
        self.clock.fall_back_to(self.timebase.time_of(tick));
    }
}

/// A source of ticks that always returns tick 0, for generators that do not use time, such as
/// number ranges and logical clocks. Their ids grow only by counting, or by jumping ahead to a new
/// window or to an id seen from another process.
///
/// The wrapped clock is used only for waiting.
///
/// # Example
/// ```
/// use core::time::Duration;
/// use idgen_core::clock::{Timeless, ScriptedClock, Ticks};
/// use idgen_core::UnixTime;
///
/// let ticks = Timeless::new(ScriptedClock::at(UnixTime::from_seconds(1_000)));
/// assert_eq!(ticks.now(), 0);
/// assert_eq!(ticks.wait_for(5, Duration::from_millis(1)), Duration::from_millis(1));
/// ```
#[derive(Clone, Copy, Debug, Default)]
pub struct Timeless<C> {
    clock: C,
}

impl<C: Clock> Timeless<C> {
    /// Creates a source whose tick is always 0, and which uses `clock` to wait.
    pub const fn new(clock: C) -> Self {
        Self { clock }
    }
}

impl<C: Clock> Ticks for Timeless<C> {
    #[inline]
    fn now(&self) -> u64 {
        // Only slow paths call this. There is no ticker thread to check for a restored snapshot, so
        // check here.
        #[cfg(all(feature = "std", not(loom)))]
        super::jump::era();
        0
    }

    #[inline(always)]
    fn peek(&self) -> u64 {
        0
    }

    fn wait_for(&self, _: u64, at_most: Duration) -> Duration {
        self.clock.wait(at_most);
        at_most
    }
}

/// Waits until `tick` begins, but no longer than `at_most`. Returns how long it waited.
///
/// If the clock stands still, the measured wait is zero. This function then returns the duration
/// that it asked the clock to wait, so that the wait still counts towards the caller's time limit.
pub(super) fn wait_for(
    clock: &(impl Clock + ?Sized),
    timebase: &Timebase,
    tick: u64,
    at_most: Duration,
) -> Duration {
    let until = timebase.time_of(tick).as_nanos() - clock.wall().as_nanos();
    let until = Duration::from_nanos(u64::try_from(until.max(0)).unwrap_or(u64::MAX));

    let before = clock.monotonic();
    let wait = until.min(at_most);
    clock.wait(wait);
    let waited = clock.monotonic().saturating_sub(before);
    if waited.is_zero() { wait } else { waited }
}
