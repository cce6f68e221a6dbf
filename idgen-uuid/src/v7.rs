//! Version 7: Unix milliseconds, then a counter and random bits.

use core::time::Duration;

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Timebase, UnixTime};

#[cfg(any(feature = "std", feature = "light"))]
use idgen_core::Id;
#[cfg(feature = "std")]
use idgen_core::generator::{BuildError, Builder, Ready, Tailed};

/// UUID version 7: a 48-bit Unix timestamp in milliseconds, followed by a 20-bit counter and 54
/// random bits.
///
/// Call [`UuidV7::generate()`](Self::generate), which needs no setup. Its ids have the type
/// `Id<UuidV7>`; this type only names the scheme.
///
/// `Id<UuidV7>` only accepts version 7. If your data also has other versions or the nil UUID, use
/// [`Id<AnyUuid>`](crate::AnyUuid).
///
/// Ids sort by time, both as integers and as strings. The ids of one generator strictly increase
/// across all threads, even when the clock steps back. At least 524,288 ids fit in a millisecond.
/// If the counter is exhausted, the generator moves on to the next millisecond, ahead of the clock.
///
/// The layout lasts until the year 10889. This crate's generators use only 44 of the 48 bits of
/// time, so they work until 2527.
///
/// The counter follows the RFC's method 1 (a counter of fixed length). It occupies `rand_a` and the
/// first 8 bits of `rand_b`. In each millisecond the counter starts at a random value in the lower
/// half of its range. An overflow carries into the time.
///
/// # Example
/// ```
/// use idgen_core::Id;
/// use idgen_uuid::UuidV7;
///
/// let id: Id<UuidV7> = "017f22e2-79b0-7cc3-98c4-dc0c0c07398f".parse()?;
/// assert_eq!(id.time().unwrap().to_string(), "2022-02-22T19:22:22Z");
/// assert_eq!(id.field("rand_a"), Some(0xcc3));
/// # Ok::<(), idgen_core::ParseIdError>(())
/// ```
///
/// # Source
/// RFC 9562, sections 5.7 and 6.2 (method 1).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum UuidV7 {} // the type of its ids is `Id<UuidV7>`

idgen_core::scheme_is_no_id!(UuidV7);

impl IdScheme for UuidV7 {
    type Word = u128;
    const NAME: &'static str = "uuid-v7";
    const LAYOUT: Layout = Layout::new(
        128,
        &[
            Field::new(Kind::Tick, 48).named("unix_ts_ms"),
            Field::new(Kind::Version(7), 4).named("ver"),
            Field::new(Kind::Random, 12).named("rand_a"),
            Field::new(Kind::Version(2), 2).named("var"),
            Field::new(Kind::Random, 62).named("rand_b"),
        ],
    );
    const LINE: Layout = Self::COUNTED;
    const TIMEBASE: Option<Timebase> =
        Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1)));
    const TEXT: Form = Form::Uuid;
}

impl UuidV7 {
    /// The layout that the generators use: 44 bits of time, a 20-bit counter and 54 random bits.
    /// The top 4 bits of the RFC's 48-bit timestamp are always zero.
    pub const COUNTED: Layout = Layout::new(
        128,
        &[
            Field::new(Kind::Unused, 4),
            Field::new(Kind::Tick, 44).named("unix_ts_ms"),
            Field::new(Kind::Version(7), 4).named("ver"),
            Field::new(Kind::Sequence, 12).named("counter_high"),
            Field::new(Kind::Version(2), 2).named("var"),
            Field::new(Kind::Sequence, 8).named("counter_low"),
            Field::new(Kind::Random, 54),
        ],
    );
}

#[cfg(feature = "std")]
impl UuidV7 {
    /// Generates a UUIDv7 without any setup, like `Uuid::now_v7()` in the `uuid` crate.
    ///
    /// Each id is greater than all earlier ids from this function, on any thread. A forked child
    /// continues with its own random bits.
    ///
    /// # Panics
    /// Panics if the operating system cannot provide random bytes, if the clock is past mid-2527, or
    /// if it is before 1970 on the first call.
    ///
    /// # Example
    /// ```
    /// use idgen_uuid::UuidV7;
    ///
    /// let (first, second) = (UuidV7::generate(), UuidV7::generate());
    /// assert!(first < second && first.to_string() < second.to_string());
    /// ```
    #[inline]
    #[must_use = "generating an id has no effect unless you use it"]
    #[doc(alias("now_v7", "new", "now"))]
    pub fn generate() -> Id<Self> {
        static IDS: Ready<UuidV7> = Ready::new();
        IDS.generate()
    }

    /// Creates a generator that uses the system clock and the secure random source.
    ///
    /// # Errors
    /// Returns an error if the clock is before 1970 or past mid-2527.
    pub fn generator() -> Result<Tailed<Self>, BuildError> {
        Self::builder().tailed()
    }

    /// Returns a builder for a generator. Finish it with [`Builder::tailed`].
    ///
    /// # Example
    /// ```
    /// use idgen_core::clock::ScriptedClock;
    /// use idgen_core::generator::Generator;
    /// use idgen_core::UnixTime;
    /// use idgen_uuid::UuidV7;
    ///
    /// let clock = ScriptedClock::at(UnixTime::from_millis(1_645_557_742_000));
    /// let ids = UuidV7::builder().clock(&clock).tailed()?;
    /// assert!(ids.generate()?.to_string().starts_with("017f22e2-79b0-7"));
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    pub fn builder() -> Builder<Self> {
        Builder::new().refined(Self::COUNTED)
    }
}

#[cfg(any(feature = "std", feature = "light"))]
impl idgen_core::ReadyScheme for UuidV7 {
    #[inline]
    fn generate() -> Id<Self> {
        Self::generate()
    }
}
