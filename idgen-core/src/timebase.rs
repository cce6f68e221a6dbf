//! Converts instants to ticks and back, given an epoch and a tick length.

use core::hint::cold_path;
use core::time::Duration;

use crate::UnixTime;
use crate::hint::likely;
use crate::value_error::{Fault, ValueError};

/// Longest tick, in nanoseconds: one day.
const MAX_TICK_NANOS: u128 = 86_400 * 1_000_000_000;

/// Largest distance of an epoch from 1970, in nanoseconds: 2^63 seconds.
const MAX_EPOCH_NANOS: i128 = (1 << 63) * 1_000_000_000;

/// An epoch (the Unix time of tick 0) and a tick length, which together convert between times and
/// ticks. The tick length is between 1 ns and 1 day.
///
/// # Example
/// ```
/// use core::time::Duration;
/// use idgen_core::{Timebase, UnixTime};
///
/// // Twitter's snowflakes count milliseconds from 2010-11-04T01:42:54.657Z.
/// const TWITTER: Timebase =
///     Timebase::new(UnixTime::from_millis(1_288_834_974_657), Duration::from_millis(1));
///
/// assert_eq!(TWITTER.time_of(367_597_485_448).to_string(), "2022-06-28T16:07:40.105Z");
/// assert_eq!(TWITTER.tick_at(UnixTime::from_millis(1_656_432_460_105)), Ok(367_597_485_448));
/// assert!(TWITTER.tick_at(UnixTime::EPOCH).is_err()); // before tick 0
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Timebase {
    epoch: UnixTime,
    tick_nanos: u64,
}

impl Timebase {
    /// A timebase that counts microseconds since the Unix epoch.
    ///
    /// A counter that has lost its saved state can safely restart at the current time in
    /// microseconds. That value is greater than every number of the previous run, provided that the
    /// previous run also started at the current time and counted at most once per microsecond, and
    /// that the clock was not set back.
    pub const UNIX_MICROS: Self = Self::new(UnixTime::EPOCH, Duration::from_micros(1));

    /// Creates a timebase from an epoch and a tick length. Use this for constants.
    ///
    /// # Panics
    /// Panics if [`try_new`](Self::try_new) returns an error. In a constant, this is a compile
    /// error.
    #[must_use]
    pub const fn new(epoch: UnixTime, tick: Duration) -> Self {
        match Self::try_new(epoch, tick) {
            Ok(timebase) => timebase,
            Err(ValueError(Fault::TickLength(_))) => {
                panic!("the tick length must be between 1 ns and 1 day")
            }
            Err(_) => {
                panic!("the epoch must be within 2^63 seconds of 1970")
            }
        }
    }

    /// Creates a timebase from an epoch and a tick length. Use this for values read at run time.
    ///
    /// # Errors
    /// Returns an error if the tick is shorter than 1 ns or longer than 1 day, or the epoch is more
    /// than 2^63 seconds away from 1970.
    #[expect(clippy::cast_possible_truncation, reason = "a day's nanoseconds fit 64 bits")]
    pub const fn try_new(epoch: UnixTime, tick: Duration) -> Result<Self, ValueError> {
        let tick_nanos = tick.as_nanos();
        if tick_nanos == 0 || tick_nanos > MAX_TICK_NANOS {
            return Err(ValueError(Fault::TickLength(tick)));
        }
        if epoch.as_nanos() < -MAX_EPOCH_NANOS || epoch.as_nanos() > MAX_EPOCH_NANOS {
            return Err(ValueError(Fault::Epoch(epoch)));
        }
        Ok(Self { epoch, tick_nanos: tick_nanos as u64 })
    }

    /// Returns the Unix time of tick 0.
    #[must_use]
    pub const fn epoch(&self) -> UnixTime {
        self.epoch
    }

    /// Returns the tick length, from 1 ns to 1 day.
    #[must_use]
    pub const fn tick(&self) -> Duration {
        Duration::from_nanos(self.tick_nanos)
    }

    /// Returns the tick length in nanoseconds, from 1 to 86,400,000,000,000.
    #[must_use]
    pub const fn tick_nanos(&self) -> u64 {
        self.tick_nanos
    }

    /// Returns the tick that contains this instant.
    ///
    /// # Errors
    /// Returns an error if the instant is before the epoch, or so late that its tick needs more
    /// than 64 bits.
    #[inline]
    pub fn tick_at(&self, time: UnixTime) -> Result<u64, ValueError> {
        let error = ValueError(Fault::NoTick { time, epoch: self.epoch });
        let since = time.as_nanos().checked_sub(self.epoch.as_nanos()).ok_or(error)?;

        if let Ok(nanos) = u64::try_from(since) {
            // The fast path: up to 584 years after the epoch, the nanoseconds fit in 64 bits, and
            // one hardware division is enough. The usual lengths of a tick need none, because the
            // compiler turns the division by a constant into a multiplication.
            if likely(self.tick_nanos == 1_000_000) {
                return Ok(nanos / 1_000_000);
            }
            return Ok(match self.tick_nanos {
                1 => nanos,
                100 => nanos / 100,
                _ => self.ticks_by_division(nanos),
            });
        }

        cold_path();
        // Rounded down, so that instants just before the epoch do not belong to tick 0.
        u64::try_from(since.div_euclid(self.tick_nanos.into())).map_err(|_| error)
    }

    /// Kept out of line, because the compiler would otherwise merge the special cases in `tick_at`
    /// back into one general division.
    #[inline(never)]
    fn ticks_by_division(&self, nanos: u64) -> u64 {
        nanos / self.tick_nanos
    }

    /// Returns the tick that contains `time`, like [`tick_at`](Self::tick_at), but clamps instead
    /// of failing. The result is 0 for a time before the epoch, and `u64::MAX` if the tick does not
    /// fit in 64 bits.
    ///
    /// Clamping cannot cause duplicate ids. A generator uses the clock's tick only as a lower bound
    /// for its next id, so a tick that is too low never makes it go back.
    #[must_use]
    #[inline]
    pub fn nearest_tick(&self, time: UnixTime) -> u64 {
        match self.tick_at(time) {
            Ok(tick) => tick,
            Err(_) if time < self.epoch => 0,
            Err(_) => u64::MAX,
        }
    }

    /// Returns the time at which a tick starts. This never overflows.
    #[must_use]
    #[inline]
    pub const fn time_of(&self, tick: u64) -> UnixTime {
        // This cannot overflow an `i128`: the tick is below 2^64, its length below 2^47 ns, and the
        // epoch within 2^93 ns of 1970.
        UnixTime::from_nanos(self.epoch.as_nanos() + tick as i128 * self.tick_nanos as i128)
    }

    /// Returns the number of whole ticks in a duration, or `u64::MAX` if it does not fit 64 bits.
    #[must_use]
    pub fn ticks_in(&self, duration: Duration) -> u64 {
        u64::try_from(duration.as_nanos() / u128::from(self.tick_nanos)).unwrap_or(u64::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const MILLIS: Timebase = Timebase::new(UnixTime::from_millis(1_000), Duration::from_millis(1));

    #[test]
    fn an_instant_without_a_tick_is_an_error() {
        assert!(MILLIS.tick_at(UnixTime::from_millis(999)).is_err());
        assert!(MILLIS.tick_at(UnixTime::from_nanos(999_999_999)).is_err());
        assert_eq!(MILLIS.nearest_tick(UnixTime::from_millis(999)), 0);
        let nanos = Timebase::new(UnixTime::EPOCH, Duration::from_nanos(1));
        let late = UnixTime::from_nanos(1 << 64);
        assert!(nanos.tick_at(late).is_err());
        assert_eq!(nanos.nearest_tick(late), u64::MAX);
        assert_eq!(nanos.tick_at(UnixTime::from_nanos((1 << 64) - 1)), Ok(u64::MAX));
        assert!(nanos.tick_at(UnixTime::from_nanos(i128::MIN)).is_err());
    }

    #[test]
    fn the_errors_name_the_value() {
        let error = Timebase::try_new(UnixTime::EPOCH, Duration::ZERO).unwrap_err();
        assert_eq!(format!("{error}"), "tick length 0ns is not in 1ns..=1day");
        let error = MILLIS.tick_at(UnixTime::EPOCH).unwrap_err();
        assert!(format!("{error}").starts_with("1970-01-01T00:00:00Z has no tick"));
        assert!(format!("{error}").contains("it is before the epoch"));
        let far = UnixTime::from_nanos(i128::MAX);
        assert!(Timebase::try_new(far, Duration::from_secs(1)).is_err());
    }

    proptest! {
        #[test]
        fn prop_a_tick_begins_at_its_time_and_ends_before_the_next(
            tick in 0..u64::MAX,
            tick_nanos in 1..=86_400_000_000_000_u64,
            epoch in any::<i64>(),
        ) {
            let epoch = UnixTime::from_seconds(epoch);
            let base = Timebase::new(epoch, Duration::from_nanos(tick_nanos));
            prop_assert_eq!(base.tick_at(base.time_of(tick)), Ok(tick));
            let last = UnixTime::from_nanos(base.time_of(tick + 1).as_nanos() - 1);
            prop_assert_eq!(base.tick_at(last), Ok(tick));
        }
    }
}
