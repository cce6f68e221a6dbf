//! The id type: a 64-bit or 128-bit integer, with its scheme as a type parameter.

mod integer;

pub use integer::IntegerError;

#[cfg(feature = "alloc")]
use alloc::string::String;
use core::cmp::Ordering;
use core::fmt;
use core::hash::{Hash, Hasher};
use core::str::FromStr;

use crate::layout::{Parts, RangeError, Unpacker, WordError};
use crate::text::{Form, TextBuf};
use crate::{IdScheme, ParseIdError, Scheme, UnixTime, Word};

/// An id of the scheme `S`. It wraps an integer (its *word*) that is known to be valid for the
/// scheme.
///
/// Ids of one scheme compare as their numbers do. Ids of different schemes cannot be compared.
///
/// There is no nil id, because a nil UUID has no version. For a missing id, use `Option<Id<S>>`.
///
/// # Example
/// ```
/// # use idgen_core::{Id, IdScheme, Timebase, UnixTime, layout::{Field, Kind, Layout}, text::Form};
/// # struct Short;
/// # impl IdScheme for Short {
/// #     type Word = u64;
/// #     const NAME: &'static str = "short";
/// #     const LAYOUT: Layout = Layout::new(64, &[
/// #         Field::new(Kind::Unused, 1), Field::new(Kind::Tick, 41),
/// #         Field::new(Kind::Node, 10), Field::new(Kind::Sequence, 12)]);
/// #     const TIMEBASE: Option<Timebase> =
/// #         Some(Timebase::new(UnixTime::EPOCH, core::time::Duration::from_millis(1)));
/// #     const TEXT: Form = Form::Decimal;
/// # }
/// let id = Id::<Short>::from_word(7 << 22 | 3 << 12 | 1)?;
/// assert_eq!((id.tick(), id.node(), id.sequence()), (7, 3, 1));
/// assert_eq!(id.to_string(), "29372417");
/// assert_eq!("29372417".parse(), Ok(id));
/// assert_eq!(&*id.text(Form::Base62), "0000001zF6f");
/// assert_eq!(id.to_bytes(), [0, 0, 0, 0, 0x01, 0xc0, 0x30, 0x01]);
/// assert!(Id::<Short>::from_word(u64::MAX).is_err()); // the sign bit is set
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[cfg_attr(feature = "std", derive(zerocopy::IntoBytes))]
#[cfg_attr(
    any(feature = "diesel-mysql", feature = "diesel-postgres", feature = "diesel-sqlite"),
    derive(diesel::expression::AsExpression, diesel::deserialize::FromSqlRow),
    diesel(sql_type = diesel::sql_types::BigInt, sql_type = diesel::sql_types::Binary)
)]
#[cfg_attr(
    feature = "diesel-mysql",
    diesel(sql_type = diesel::sql_types::Unsigned<diesel::sql_types::BigInt>)
)]
#[cfg_attr(feature = "diesel-postgres", diesel(sql_type = diesel::sql_types::Uuid))]
#[doc(alias("nil", "is_nil"))]
#[repr(transparent)]
pub struct Id<S: IdScheme>(S::Word);

impl<S: IdScheme> Id<S> {
    /// The scheme, checked at compile time.
    const SCHEME: &'static Scheme = &Scheme::of::<S>();

    /// Splits ids of the scheme into their parts. It is computed at compile time.
    const UNPACKER: &'static Unpacker = &Unpacker::for_layout(&Self::SCHEME.layout);

    /// Makes an id from its integer value.
    ///
    /// # Errors
    /// If the integer is not an id of the scheme. That is the case if an unused bit is set, or if a
    /// constant field does not have the value that the scheme requires.
    #[inline]
    #[doc(alias("from_u128", "from_raw"))]
    pub fn from_word(word: S::Word) -> Result<Self, WordError> {
        if Self::UNPACKER.fits(word.into()) { Ok(Self(word)) } else { Self::refuse(word) }
    }

    /// Returns the error for an invalid integer.
    #[cold]
    fn refuse(word: S::Word) -> Result<Self, WordError> {
        Self::SCHEME.layout.check(word.into()).map(|()| Self(word))
    }

    /// Makes an id from random bits, and sets the scheme's constant fields.
    #[inline]
    #[cfg(feature = "random")]
    pub(crate) fn of_random(bits: u128) -> Self {
        // The result of `stamp` is as wide as the layout, so the conversion always succeeds.
        Self(S::Word::from_u128(Self::UNPACKER.stamp(bits)).unwrap_or_default())
    }

    /// The id of these parts.
    ///
    /// # Errors
    /// If a part does not fit its field.
    #[inline]
    pub fn from_parts(parts: Parts) -> Result<Self, RangeError> {
        let word =
            Self::SCHEME.layout.pack(parts).map_err(|error| error.in_scheme(Self::SCHEME.name))?;
        // A scheme's integer type is as wide as its layout, so the conversion always succeeds.
        Ok(Self(S::Word::from_u128(word).unwrap_or_default()))
    }

    /// Makes an id from arbitrary bits, by overwriting the constant fields with the values that the
    /// scheme requires. It is meant for schemes whose ids are hashes or random numbers.
    #[must_use]
    #[inline]
    pub fn stamped(bits: S::Word) -> Self {
        let word = Self::SCHEME.layout.stamp(bits.into());
        // The result of `stamp` is as wide as the layout, so the conversion always succeeds.
        Self(S::Word::from_u128(word).unwrap_or_default())
    }

    /// Wraps an integer without checking it. The integer must be a valid id of the scheme. For
    /// example, it may come from a `Dressing`, the type with which generators assemble their ids.
    #[inline]
    pub(crate) const fn from_word_unchecked(word: S::Word) -> Self {
        Self(word)
    }

    /// The id as a number.
    #[must_use]
    #[inline]
    #[doc(alias("as_u128", "as_u64", "to_raw"))]
    pub const fn word(self) -> S::Word {
        self.0
    }

    /// The id as 8 or 16 bytes in big-endian order, so that the bytes sort as the ids do. For a
    /// UUID or a ULID these are the bytes of its standard.
    #[must_use]
    #[inline]
    #[doc(alias("as_bytes", "into_bytes"))]
    pub fn to_bytes(self) -> <S::Word as Word>::Bytes {
        self.0.to_big_endian()
    }

    /// Reads the bytes that [`to_bytes`](Self::to_bytes) returns. Convert a slice with `try_into`.
    ///
    /// # Errors
    /// If their number is not an id of the scheme.
    #[inline]
    #[doc(alias = "from_slice")]
    pub fn from_bytes(bytes: <S::Word as Word>::Bytes) -> Result<Self, WordError> {
        Self::from_word(S::Word::from_big_endian(bytes))
    }

    /// The parts that the id consists of.
    #[must_use]
    #[inline]
    pub fn parts(self) -> Parts {
        Self::UNPACKER.unpack(self.0.into())
    }

    /// Ticks since the epoch.
    #[must_use]
    #[inline]
    pub fn tick(self) -> u64 {
        self.parts().tick
    }

    /// The node id of the generator that made the id.
    #[must_use]
    #[inline]
    #[doc(alias = "machine_id")]
    pub fn node(self) -> u64 {
        self.parts().node
    }

    /// Counter within the tick.
    #[must_use]
    #[inline]
    pub fn sequence(self) -> u64 {
        self.parts().sequence
    }

    /// When the id's tick began, or `None` if the scheme keeps no time.
    #[must_use]
    #[doc(alias("get_timestamp", "timestamp_ms", "datetime"))]
    pub fn time(self) -> Option<UnixTime> {
        S::TIMEBASE.map(|base| base.time_of(self.tick()))
    }

    /// The value of the field with this name, or `None` if the layout has no such field.
    #[must_use]
    pub fn field(self, name: &str) -> Option<u64> {
        Self::SCHEME.layout.field(name).map(|field| field.of(self.0.into()))
    }

    /// The id as text in this form. It needs no heap.
    #[must_use]
    #[inline(always)]
    #[doc(alias("hyphenated", "as_hyphenated"))]
    pub fn text(self, form: Form) -> TextBuf {
        form.encode(self.0)
    }

    /// Reads an id from a text in this form. For the scheme's usual form, call `text.parse()`.
    ///
    /// # Errors
    /// If the text is not in this form, or its number is not an id of the scheme.
    #[inline(always)]
    #[doc(alias("parse_str", "try_parse", "from_string"))]
    pub fn parse_as(text: &str, form: Form) -> Result<Self, ParseIdError> {
        Ok(Self::from_word(form.decode(text)?)?)
    }

    /// Returns a value that displays the id as a diagram of its fields.
    #[must_use]
    pub fn inspect(self) -> Inspection {
        Inspection { scheme: *Self::SCHEME, word: self.0.into() }
    }
}

impl<S: IdScheme<Word = u128>> Id<S> {
    /// The id as 32 hexadecimal digits: a UUID without hyphens. If the scheme's ids are written as
    /// UUIDs, `parse` reads this text too.
    #[must_use]
    #[inline]
    pub fn simple(self) -> TextBuf {
        self.text(Form::Hex)
    }
}

/// A scheme whose ids need no node id and no set-up: UUIDs of versions 1, 4, 6 and 7, and ULIDs.
///
/// The trait provides [`Id::generate`] and [`TypedId::generate`](crate::typed::TypedId::generate).
#[diagnostic::on_unimplemented(
    message = "`{Self}` ids cannot be generated without a generator",
    note = "open a generator once with `let ids = Ids::<{Self}>::from_env()?`, and call `ids.generate()?`"
)]
pub trait ReadyScheme: IdScheme + Sized {
    /// Returns a new id from the process's generator of this scheme.
    #[must_use = "generating an id has no effect unless you use it"]
    fn generate() -> Id<Self>;
}

// The bound must stay on the `impl`. On the function it would give a better error, but the function
// would then hide a `generate` that a program's own trait gives to ids of other schemes. The
// compiler quotes the line that declares the scheme, so such lines have the advice as a comment.
impl<S: ReadyScheme> Id<S> {
    /// Returns a new id, as the scheme's own function does, such as `UuidV7::generate()`.
    ///
    /// # Panics
    /// If that function panics: the operating system has no random bits, or its clock is outside
    /// the scheme's range.
    #[must_use = "generating an id has no effect unless you use it"]
    #[inline]
    pub fn generate() -> Self {
        S::generate()
    }
}

/// Displays an id for people: its text, its time and a picture of its fields.
///
/// # Example
/// ```
/// use idgen_core::{Inspection, Name, Scheme, text::Form};
///
/// let name = Name::new("mine");
/// let scheme = Scheme { name, layout: "41:10:12".parse()?, timebase: None, text: Form::Decimal };
/// let shown = Inspection { scheme, word: 29_372_417 }.to_string();
/// assert!(shown.starts_with("mine 29372417\n"));
/// assert!(shown.contains("│   0    │   7    │   3    │    1     │"));
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Inspection {
    /// The scheme of the id.
    pub scheme: Scheme,
    /// The id as a number.
    pub word: u128,
}

impl fmt::Display for Inspection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{} {}", self.scheme.name, self.scheme.format(self.word))?;
        if let Some(time) = self.scheme.time(self.word) {
            writeln!(f, "{time}")?;
        }
        write!(f, "{}", self.scheme.layout.picture(Some(self.word)))
    }
}

/// Writes the scheme's default text form. With the flag `0`, as in `{id:020}`, a decimal id is padded
/// with zeros in front.
impl<S: IdScheme> fmt::Display for Id<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        S::TEXT.pad(&self.text(S::TEXT), f)
    }
}

/// Writes the id's number, as `{:x}` writes an integer. A UUID keeps its hyphens, as in the crate
/// `uuid`, unless you give the flag `#` or `0`, as in `{id:032x}`.
impl<S: IdScheme> fmt::LowerHex for Id<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        S::TEXT.write_hex(self.0.into(), false, f)
    }
}

/// The same as `{:x}`, in upper case.
impl<S: IdScheme> fmt::UpperHex for Id<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        S::TEXT.write_hex(self.0.into(), true, f)
    }
}

impl<S: IdScheme> fmt::Debug for Id<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", S::NAME, self.text(S::TEXT).as_str())
    }
}

/// Reads the scheme's default text form. A UUID may also come without its hyphens, in braces, or
/// after `urn:uuid:`.
impl<S: IdScheme> FromStr for Id<S> {
    type Err = ParseIdError;

    #[inline]
    fn from_str(text: &str) -> Result<Self, ParseIdError> {
        if let Some((form, offset, digits)) = S::TEXT.other_spelling::<S::Word>(text) {
            let word = form.decode(digits).map_err(|error| error.after(offset))?;
            return Ok(Self::from_word(word)?);
        }
        Self::parse_as(text, S::TEXT)
    }
}

/// Reads the same texts as `parse`.
impl<S: IdScheme> TryFrom<&str> for Id<S> {
    type Error = ParseIdError;

    #[inline]
    fn try_from(text: &str) -> Result<Self, ParseIdError> {
        text.parse()
    }
}

/// Writes the same text as `to_string`.
#[cfg(feature = "alloc")]
impl<S: IdScheme> From<Id<S>> for String {
    fn from(id: Id<S>) -> Self {
        id.text(S::TEXT).as_str().into()
    }
}

// The following traits are implemented by hand. `#[derive(Clone)]`, for example, would require
// `S: Clone`, although `S` is only a marker type and an id contains no value of it.
impl<S: IdScheme> Clone for Id<S> {
    #[inline]
    fn clone(&self) -> Self {
        *self
    }
}

impl<S: IdScheme> Copy for Id<S> {}

impl<S: IdScheme> PartialEq for Id<S> {
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        self.0 == other.0
    }
}

impl<S: IdScheme> Eq for Id<S> {}

impl<S: IdScheme> PartialOrd for Id<S> {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<S: IdScheme> Ord for Id<S> {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.cmp(&other.0)
    }
}

impl<S: IdScheme> Hash for Id<S> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.hash(state);
    }
}
