//! Defines id schemes. The trait `IdScheme` describes a scheme at compile time, and the struct
//! `Scheme` describes one at run time.

use core::fmt;

use crate::layout::{Capacity, Field, Layout, Parts, RangeError, WordError};
use crate::text::{Form, ParseError, TextBuf};
use crate::wraps::wraps;
use crate::{Name, Timebase, UnixTime, Word};

/// An id format: its layout, epoch, tick length and text form.
///
/// Defining your own scheme takes only a type and a few constants. To add code of your own, such as a
/// checksum, see [`compute`](Self::compute).
///
/// ```
/// use core::time::Duration;
/// use idgen_core::layout::{Field, Kind, Layout};
/// use idgen_core::text::Form;
/// use idgen_core::{Id, IdScheme, Timebase, UnixTime};
///
/// /// Order numbers: 10 ms ticks since 2024, 256 tills, 64 orders per tick.
/// struct Order;
///
/// impl IdScheme for Order {
///     type Word = u64;
///     const NAME: &'static str = "order";
///     const LAYOUT: Layout = Layout::new(64, &[
///         Field::new(Kind::Unused, 11), // the remaining bits fit a JavaScript number
///         Field::new(Kind::Tick, 39),
///         Field::new(Kind::Node, 8).named("till"),
///         Field::new(Kind::Sequence, 6),
///     ]);
///     const TIMEBASE: Option<Timebase> = Some(Timebase::new(
///         UnixTime::from_millis(1_704_067_200_000), // 2024-01-01T00:00:00Z
///         Duration::from_millis(10),
///     ));
///     const TEXT: Form = Form::Base32;
/// }
///
/// let id: Id<Order> = "000000000F0C3".parse()?;
/// assert_eq!((id.tick(), id.node(), id.sequence()), (30, 6, 3));
/// assert_eq!(id.time().unwrap().to_string(), "2024-01-01T00:00:00.300Z");
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
pub trait IdScheme: Sized + 'static {
    /// The integer type that holds an id: `u64` or `u128`, as wide as the layout.
    type Word: Word;
    /// The name of the scheme. It must follow the rules of [`Name`].
    const NAME: &'static str;
    /// The bit layout of the scheme's ids.
    const LAYOUT: Layout;
    /// The layout by which generators normally fill in an id. By default this is `LAYOUT`.
    ///
    /// A generator may divide the bits more finely than `LAYOUT` does (see
    /// [`Builder::refined`](crate::generator::Builder::refined)). For example, a ULID officially
    /// has 80 random bits, but its generator puts a counter into 20 of them. Set this constant to
    /// the finer layout, so that the compiler can optimise for it.
    ///
    /// For most generators, this constant affects only the speed. But `Ready`, the generator
    /// without settings, takes its layout from here. So does `Ids`, if the layout has random bits.
    const LINE: Layout = Self::LAYOUT;
    /// The epoch and tick length, or `None` if the scheme has no timestamp.
    const TIMEBASE: Option<Timebase>;
    /// The default text form of ids.
    const TEXT: Form;

    /// Returns the value of the layout's [computed field](crate::layout::Kind::Computed), such as a
    /// checksum. `word` is the finished id, with that field at 0.
    ///
    /// idgen keeps only as many low bits of the result as the field has, so this function cannot
    /// make ids repeat or change their order. Parsing calls it to verify an id. It must therefore
    /// return the same value for the same `word` in every process, for as long as ids are stored.
    ///
    /// A scheme with a computed field does not compile without this function. For other schemes it
    /// is never called.
    ///
    /// # Example
    /// ```
    /// # use idgen_core::{Id, IdScheme, Timebase, layout::{Field, Kind, Layout, Parts}, text::Form};
    /// enum Coupon {}
    ///
    /// impl IdScheme for Coupon {
    ///     type Word = u64;
    ///     const NAME: &'static str = "coupon";
    ///     const LAYOUT: Layout =
    ///         Layout::new(64, &[Field::new(Kind::Tick, 60), Field::new(Kind::Computed, 4)]);
    ///     const TIMEBASE: Option<Timebase> = None;
    ///     const TEXT: Form = Form::Decimal;
    ///
    ///     fn compute(word: u64) -> u64 {
    ///         word % 13
    ///     }
    /// }
    ///
    /// let id = Id::<Coupon>::from_parts(Parts { tick: 100, ..Parts::default() })?;
    /// assert_eq!(id.to_string(), "1601");
    /// assert!("1602".parse::<Id<Coupon>>().is_err());
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[must_use]
    fn compute(word: Self::Word) -> Self::Word {
        const {
            assert!(
                Self::LAYOUT.computed_field().is_none(),
                "the layout has a computed field; add `fn compute` to the scheme's `impl IdScheme`"
            );
        }
        word
    }

    /// Set only if the scheme's standard makes the node id optional, and replaces it with random
    /// bits.
    #[cfg(feature = "std")]
    #[doc(hidden)]
    const OPTIONAL_NODE: Option<OptionalNode> = None;
}

/// How a scheme whose node id is optional makes ids that have one, whether given or drawn.
#[cfg(feature = "std")]
#[derive(Clone, Copy, Debug)]
pub struct OptionalNode {
    /// The layout on which the generator counts.
    pub line: Layout,
    /// Returns the node id in that layout, from the one that was given, if any.
    pub node: fn(Option<u64>) -> u64,
    /// The scheme's own default. A generator with a given node id begins that far ahead of the
    /// clock, and then waits for it.
    pub max_drift: Option<core::time::Duration>,
}

/// A scheme as a run-time value. Create it from an [`IdScheme`] type, or from your configuration.
///
/// Its methods take and return ids as `u128`. [`Layout::width`] returns the number of bits that are
/// actually used.
///
/// A `Scheme` has no code, so it cannot generate or parse ids with a
/// [computed field](crate::layout::Kind::Computed).
///
/// # Example
/// ```
/// use core::time::Duration;
/// use idgen_core::{Name, Scheme, Timebase, UnixTime, text::Form};
///
/// let scheme = Scheme {
///     name: Name::new("mine"),
///     layout: "41:10:12".parse()?,
///     timebase: Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1))),
///     text: Form::Decimal,
/// };
/// let word = scheme.parse("4194304")?;
/// assert_eq!(scheme.time(word), Some(UnixTime::from_millis(1)));
/// assert_eq!(&*scheme.format(word), "4194304");
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Scheme {
    /// The name of the scheme.
    pub name: Name,
    /// The bit layout of the scheme's ids.
    pub layout: Layout,
    /// The epoch and tick length, or `None` if the scheme has no timestamp.
    pub timebase: Option<Timebase>,
    /// The default text form of ids.
    pub text: Form,
}

impl Scheme {
    /// Returns the run-time description of the scheme `S`.
    ///
    /// # Panics
    /// Panics if the scheme's integer type is not as wide as its layout, or its name breaks the
    /// rules of [`Name`]. In a `const` context, the panic becomes a compile error.
    #[must_use]
    pub const fn of<S: IdScheme>() -> Self {
        assert!(
            S::LAYOUT.width() as u32 == S::Word::BITS,
            "a scheme's word must be as wide as its layout"
        );
        Self { name: Name::new(S::NAME), layout: S::LAYOUT, timebase: S::TIMEBASE, text: S::TEXT }
    }

    /// Packs tick, node id, sequence and payload into an id.
    ///
    /// # Errors
    /// Returns an error if a number does not fit its field.
    pub fn pack(&self, parts: Parts) -> Result<u128, RangeError> {
        self.layout.pack(parts).map_err(|error| error.in_scheme(self.name))
    }

    /// Returns the id's timestamp (the start of its tick), or `None` if the scheme has no
    /// timestamp.
    #[must_use]
    #[inline]
    pub fn time(&self, word: u128) -> Option<UnixTime> {
        self.timebase.map(|base| base.time_of(self.layout.unpack(word).tick))
    }

    /// Returns the fields of an id with their values, from the highest bit down.
    pub fn fields(&self, word: u128) -> impl Iterator<Item = (&Field, u64)> {
        self.layout.fields().iter().map(move |field| (field, field.of(word)))
    }

    /// Formats an id in the scheme's default text form.
    #[must_use]
    pub fn format(&self, word: u128) -> TextBuf {
        self.format_as(word, self.text)
    }

    /// Formats an id in the given encoding. For a 64-bit scheme, the upper half of `word` is
    /// ignored.
    #[must_use]
    #[inline]
    #[expect(clippy::cast_possible_truncation, reason = "a 64-bit layout has words of 64 bits")]
    pub fn format_as(&self, word: u128, form: Form) -> TextBuf {
        if self.layout.width() == 64 { form.encode(word as u64) } else { form.encode(word) }
    }

    /// Parses an id from a string in the scheme's default text form.
    ///
    /// # Errors
    /// Returns an error if the string is not in that form, or its value is not a valid id of the
    /// scheme.
    pub fn parse(&self, text: &str) -> Result<u128, ParseIdError> {
        self.parse_as(text, self.text)
    }

    /// Parses an id from a string in the given encoding.
    ///
    /// # Errors
    /// Returns an error if the string is not in this encoding, or its value is not a valid id of
    /// the scheme.
    pub fn parse_as(&self, text: &str, form: Form) -> Result<u128, ParseIdError> {
        if self.layout.computed_field().is_some() {
            return Err(ParseIdError::NeedsType);
        }

        let word = if self.layout.width() == 64 {
            form.decode::<u64>(text)?.into()
        } else {
            form.decode::<u128>(text)?
        };
        self.layout.check(word)?;
        Ok(word)
    }

    /// Like [`parse_as`](Self::parse_as), for any bytes. It spends no time on finding the reason for
    /// a failure.
    #[doc(hidden)]
    #[must_use]
    #[inline]
    pub fn try_parse_as(&self, text: &[u8], form: Form) -> Option<u128> {
        let word = if self.layout.width() == 64 {
            form.try_decode::<u64>(text)?.into()
        } else {
            form.try_decode::<u128>(text)?
        };
        (self.layout.fits(word) && self.layout.computed_field().is_none()).then_some(word)
    }

    /// Returns `true` if `now` is after the layout's last tick, so that no more ids can be
    /// generated. Always returns `false` if the scheme has no timestamp.
    ///
    /// # Example
    /// ```
    /// use core::time::Duration;
    /// use idgen_core::{Name, Scheme, Timebase, UnixTime, text::Form};
    ///
    /// let short = Scheme {
    ///     name: Name::new("short"),
    ///     layout: "unused=29:tick=3:sequence=32".parse()?,
    ///     timebase: Some(Timebase::new(UnixTime::EPOCH, Duration::from_secs(1))),
    ///     text: Form::Decimal,
    /// };
    /// assert!(!short.has_ended(UnixTime::from_millis(7_999)));
    /// assert!(short.has_ended(UnixTime::from_seconds(8)));
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[must_use]
    pub fn has_ended(&self, now: UnixTime) -> bool {
        let last = self.layout.unpack(u128::MAX).tick;
        let has_tick = self.layout.tick_bits() > 0;
        has_tick && self.timebase.is_some_and(|base| base.nearest_tick(now) > last)
    }

    /// Returns the scheme's limits: its maximum rate, number of nodes and lifetime.
    #[must_use]
    pub fn capacity(&self) -> Capacity {
        Capacity::of(&self.layout, self.timebase.as_ref())
    }
}

/// An error returned when a string cannot be parsed as an id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ParseIdError {
    /// The string is not in the expected encoding.
    Text(ParseError),
    /// The integer is not a valid id of the scheme.
    Word(WordError),
    /// The scheme of an `AnyId` is unknown, because the process has installed no `AnyIds`.
    NoScheme,
    /// The layout has a computed field, which a [`Scheme`] cannot verify.
    NeedsType,
}

impl fmt::Display for ParseIdError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Text(error) => error.fmt(f),
            Self::Word(error) => error.fmt(f),
            Self::NoScheme => f.write_str(
                "cannot parse an AnyId without knowing its scheme; call AnyIds::install at \
                 startup, or use AnyIds::parse",
            ),
            Self::NeedsType => f.write_str(
                "only the scheme's type can verify its computed field; parse the string as an \
                 Id of that type",
            ),
        }
    }
}

impl ParseIdError {
    /// Returns the kind of error, which is always `Invalid`.
    #[must_use]
    pub const fn kind(&self) -> crate::ErrorKind {
        crate::ErrorKind::Invalid
    }
}

impl core::error::Error for ParseIdError {}

wraps!(ParseIdError: Text(ParseError), Word(WordError));
