//! ULIDs: milliseconds and 80 random bits.

use core::time::Duration;

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Timebase, UnixTime};

#[cfg(feature = "std")]
use idgen_core::Id;
#[cfg(feature = "std")]
use idgen_core::generator::{BuildError, Builder, Monotonic, Ready, SharedMonotonic};

/// 48 bits of milliseconds since 1970 and 80 random bits. The text has 26 characters and sorts in
/// the same order as the ids.
///
/// Ids last until the year 10889. There are two ways to make them, and both yield ids that are
/// strictly increasing across all threads:
///
/// | made by | within a millisecond | the next id |
/// |---|---|---|
/// | [`generate`](Self::generate), [`builder`](Self::builder) | a counter and new random bits | cannot be guessed |
/// | [`generator`](Self::generator), [`monotonic`](Self::monotonic) | adds 1 | can be guessed |
///
/// The first way uses a 20-bit counter, and draws 60 new random bits for each id. The second is the
/// specification's monotonic mode: each id is the previous id plus 1.
///
/// # Example
/// ```
/// use idgen_128::Ulid;
/// use idgen_core::Id;
///
/// let id: Id<Ulid> = "01ARZ3NDEKTSV4RRFFQ69G5FAV".parse()?;
/// assert_eq!(id.tick(), 1_469_922_850_259);
/// assert_eq!(id.to_string(), "01ARZ3NDEKTSV4RRFFQ69G5FAV");
/// # Ok::<(), idgen_core::ParseIdError>(())
/// ```
///
/// # Source
/// The ULID specification, <https://github.com/ulid/spec>.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Ulid {}

impl IdScheme for Ulid {
    type Word = u128;
    const NAME: &'static str = "ulid";
    const LAYOUT: Layout = Layout::new(
        128,
        &[
            Field::new(Kind::Tick, 48).named("timestamp"),
            Field::new(Kind::Random, 16).named("random_high"),
            Field::new(Kind::Random, 64).named("random_low"),
        ],
    );
    const LINE: Layout = Self::COUNTED;
    const TIMEBASE: Option<Timebase> =
        Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1)));
    const TEXT: Form = Form::Base32;
}

impl Ulid {
    /// The layout that `generate` and `builder` use: 44 bits of time, a 20-bit counter and 60
    /// random bits. The top 4 bits of the 48-bit timestamp are always zero, so these generators end
    /// in 2527.
    pub const COUNTED: Layout = Layout::new(
        128,
        &[
            Field::new(Kind::Unused, 4),
            Field::new(Kind::Tick, 44).named("timestamp"),
            Field::new(Kind::Sequence, 20).named("counter"),
            Field::new(Kind::Random, 60),
        ],
    );
}

#[cfg(feature = "std")]
impl Ulid {
    /// Returns the next ULID of this process, without any set-up. It is like `Ulid::generate()` of
    /// the `ulid` crate.
    ///
    /// Each id is greater than all earlier ids of the process, whichever thread calls, and no id
    /// repeats. The next id cannot be guessed. The child of a fork continues with its own random
    /// bits.
    ///
    /// # Panics
    /// If the operating system provides no random bits, or the clock is before 1970 or after 2527.
    ///
    /// # Example
    /// ```
    /// use idgen_128::Ulid;
    ///
    /// let (first, second) = (Ulid::generate(), Ulid::generate());
    /// assert!(first < second && first.to_string() < second.to_string());
    /// ```
    #[inline]
    #[must_use = "generating an id has no effect unless you use it"]
    #[doc(alias("new", "now"))]
    pub fn generate() -> Id<Self> {
        static IDS: Ready<Ulid> = Ready::new();
        IDS.generate()
    }

    /// Returns a builder for a generator that fills a ULID's 80 low bits with a 20-bit counter and
    /// 60 new random bits. Finish it with [`Builder::tailed`].
    ///
    /// # Example
    /// ```
    /// use idgen_128::Ulid;
    /// use idgen_core::UnixTime;
    /// use idgen_core::clock::ScriptedClock;
    /// use idgen_core::generator::Generator;
    ///
    /// let clock = ScriptedClock::at(UnixTime::from_millis(1_469_922_850_259));
    /// let ids = Ulid::builder().clock(&clock).tailed()?;
    /// assert!(ids.generate()?.to_string().starts_with("01ARZ3NDEK"));
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    pub fn builder() -> Builder<Self> {
        Builder::new().refined(Self::COUNTED)
    }

    /// Makes a monotonic generator that threads can share. It uses the operating system's clock and
    /// random bits.
    ///
    /// Within a millisecond each id is the previous id plus 1. The first id of a millisecond has 80
    /// new random bits. If adding 1 overflows the random bits, the generator yields no id until the
    /// next millisecond. The chance of an overflow is 1 in 2^80.
    ///
    /// # Errors
    /// If the clock is before 1970.
    pub fn generator() -> Result<SharedMonotonic<Self>, BuildError> {
        Self::monotonic().map(Monotonic::shared)
    }

    /// Makes a monotonic generator for use by one thread at a time. It is faster than the shared
    /// generator.
    ///
    /// # Errors
    /// The same errors as [`generator`](Self::generator).
    ///
    /// # Example
    /// ```
    /// use idgen_128::Ulid;
    ///
    /// let mut ids = Ulid::monotonic()?;
    /// assert!(ids.try_next()? < ids.try_next()?);
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    pub fn monotonic() -> Result<Monotonic<Self>, BuildError> {
        Monotonic::new()
    }
}

#[cfg(feature = "std")]
impl idgen_core::ReadyScheme for Ulid {
    #[inline]
    fn generate() -> Id<Self> {
        Self::generate()
    }
}
