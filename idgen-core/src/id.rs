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

/// An id of the scheme `S`.
///
/// An `Id` wraps a `u64` or `u128`, called its *word*, that is known to be valid for the scheme. It
/// is `Copy`, and has the same size as that integer. `Display` and `FromStr` use the scheme's usual
/// text form.
///
/// Ids of one scheme are ordered like their integers. Ids of different schemes are different types,
/// and cannot be compared.
///
/// `Id<UuidV7>` only accepts version 7, so it rejects other UUIDs, including the nil UUID. Use
/// `Option<Id<S>>` for a missing id. To hold any UUID, as `uuid::Uuid` does, use `Id<AnyUuid>`.
///
/// The examples on this page use `Twitter` and `UuidV7`, which the `idgen` crate exports as
/// `idgen::snowflake::Twitter` and `idgen::uuid::UuidV7`.
///
/// # Example
/// ```
/// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
/// # use {idgen_core::Id, schemes::*};
/// let id: Id<Twitter> = "1541815603606036480".parse()?;
/// assert_eq!(id.word(), 1_541_815_603_606_036_480);
/// assert_eq!(id.time().unwrap().to_string(), "2022-06-28T16:07:40.105Z");
/// assert_eq!(id.to_string(), "1541815603606036480");
///
/// // Convert to and from the `i64` of a BIGINT column.
/// let stored = i64::try_from(id)?;
/// assert_eq!(Id::<Twitter>::try_from(stored)?, id);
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

    /// Whether the scheme's own code fills the lowest bits. If not, that code costs nothing.
    pub(crate) const IS_COMPUTED: bool = S::LAYOUT.computed_field().is_some();

    /// Creates an id from its integer value.
    ///
    /// # Errors
    /// Returns an error if the integer is not a valid id of the scheme, because an unused bit is
    /// set, or because a constant field such as a UUID's version, or a computed field, is wrong.
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// let id = Id::<Twitter>::from_word(1_541_815_603_606_036_480)?;
    /// assert_eq!(id.to_string(), "1541815603606036480");
    ///
    /// // The sign bit must be 0.
    /// assert!(Id::<Twitter>::from_word(u64::MAX).is_err());
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[inline]
    #[doc(alias("from_u128", "from_raw"))]
    pub fn from_word(word: S::Word) -> Result<Self, WordError> {
        let is_valid = Self::UNPACKER.fits(word.into())
            && (!Self::IS_COMPUTED || Self::completed(word).0 == word);
        if is_valid { Ok(Self(word)) } else { Self::check_slowly(word) }
    }

    /// Repeats the check field by field, to find the error for an invalid integer.
    #[cold]
    fn check_slowly(word: S::Word) -> Result<Self, WordError> {
        Self::SCHEME.layout.check(word.into())?;
        match const { S::LAYOUT.computed_field().copied() } {
            Some(field) => Err(WordError::Computed { field: field.name() }),
            None => Ok(Self(word)),
        }
    }

    /// Makes an id from random bits, and sets the scheme's constant fields.
    #[inline]
    #[cfg(feature = "random")]
    pub(crate) fn of_random(bits: u128) -> Self {
        // The result of `stamp` is as wide as the layout, so the conversion always succeeds.
        Self::completed(S::Word::from_u128(Self::UNPACKER.stamp(bits)).unwrap_or_default())
    }

    /// Creates an id from its tick, node id, sequence number and payload.
    ///
    /// This is meant for tests and conversions. It does not check whether the id has already been
    /// issued.
    ///
    /// # Errors
    /// Returns an error if a part does not fit its field.
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// use idgen_core::layout::Parts;
    ///
    /// let parts = Parts { tick: 367_597_485_448, node: 378, ..Parts::default() };
    /// let id = Id::<Twitter>::from_parts(parts)?;
    /// assert_eq!(id.to_string(), "1541815603606036480");
    /// assert_eq!(id.parts(), parts);
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[inline]
    pub fn from_parts(parts: Parts) -> Result<Self, RangeError> {
        let word =
            Self::SCHEME.layout.pack(parts).map_err(|error| error.in_scheme(Self::SCHEME.name))?;
        // A scheme's integer type is as wide as its layout, so the conversion always succeeds.
        Ok(Self::completed(S::Word::from_u128(word).unwrap_or_default()))
    }

    /// Creates an id from arbitrary bits, by overwriting the constant and computed fields with the
    /// values that the scheme requires. It is meant for schemes whose ids are hashes or random numbers.
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// let id = Id::<UuidV7>::stamped(0);
    /// assert_eq!(id.to_string(), "00000000-0000-7000-8000-000000000000");
    /// ```
    #[must_use]
    #[inline]
    pub fn stamped(bits: S::Word) -> Self {
        let word = Self::SCHEME.layout.stamp(bits.into());
        // The result of `stamp` is as wide as the layout, so the conversion always succeeds.
        Self::completed(S::Word::from_u128(word).unwrap_or_default())
    }

    /// Wraps an integer whose constant fields are right, and fills in its computed field, if the
    /// scheme has one. Generators create all their ids this way.
    #[inline(always)]
    pub(crate) fn completed(word: S::Word) -> Self {
        if !Self::IS_COMPUTED {
            return Self(word);
        }

        let mask = const { S::LAYOUT.computed_mask() };
        let blank = word.into() & !mask;
        let value = S::compute(S::Word::of_halves(blank.halves())).into() & mask;
        Self(S::Word::of_halves((blank | value).halves()))
    }

    /// Wraps an integer as it is. It must be a valid id of the scheme, or be overwritten unread.
    #[inline]
    pub(crate) const fn from_word_unchecked(word: S::Word) -> Self {
        Self(word)
    }

    /// Returns the id as an integer: a `u64` or a `u128`, depending on the scheme.
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// let id: Id<UuidV7> = "017f22e2-79b0-7cc3-98c4-dc0c0c07398f".parse()?;
    /// assert_eq!(id.word(), 0x017f22e2_79b0_7cc3_98c4_dc0c0c07398f);
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[must_use]
    #[inline]
    #[doc(alias("as_u128", "as_u64", "to_raw"))]
    pub const fn word(self) -> S::Word {
        self.0
    }

    /// Returns the id as 8 or 16 big-endian bytes, which sort in the same order as the ids.
    ///
    /// For UUIDs and ULIDs, this is the standard binary format.
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// let id: Id<Twitter> = "1541815603606036480".parse()?;
    /// assert_eq!(id.to_bytes(), [0x15, 0x65, 0xa1, 0x1f, 0x62, 0x17, 0xa0, 0x00]);
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[must_use]
    #[inline]
    #[doc(alias("as_bytes", "into_bytes"))]
    pub fn to_bytes(self) -> <S::Word as Word>::Bytes {
        self.0.to_big_endian()
    }

    /// Creates an id from the big-endian bytes that [`to_bytes`](Self::to_bytes) returns.
    ///
    /// # Errors
    /// Returns an error if the bytes are not a valid id of the scheme.
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// let slice: &[u8] = &[0x15, 0x65, 0xa1, 0x1f, 0x62, 0x17, 0xa0, 0x00];
    /// let id = Id::<Twitter>::from_bytes(slice.try_into()?)?;
    /// assert_eq!(id.to_string(), "1541815603606036480");
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[inline]
    #[doc(alias = "from_slice")]
    pub fn from_bytes(bytes: <S::Word as Word>::Bytes) -> Result<Self, WordError> {
        Self::from_word(S::Word::from_big_endian(bytes))
    }

    /// Returns the id's tick, node id, sequence number and payload.
    ///
    /// See [`from_parts`](Self::from_parts) for an example.
    #[must_use]
    #[inline]
    pub fn parts(self) -> Parts {
        Self::UNPACKER.unpack(self.0.into())
    }

    /// Returns the id's raw timestamp, in ticks since the scheme's epoch, or 0 if it has none.
    ///
    /// Use [`time`](Self::time) to get a Unix time.
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// let id: Id<Twitter> = "1541815603606036480".parse()?;
    /// assert_eq!(id.tick(), 367_597_485_448); // milliseconds since Twitter's epoch
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[must_use]
    #[inline]
    pub fn tick(self) -> u64 {
        self.parts().tick
    }

    /// Returns the node id of the generator that issued this id, or 0 if the scheme has no node id.
    ///
    /// If the node id spans several fields, this is their combined value. Use
    /// [`field`](Self::field) to read one of them.
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// let id: Id<Twitter> = "1541815603606036480".parse()?;
    /// assert_eq!(id.node(), 378);
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[must_use]
    #[inline]
    #[doc(alias = "machine_id")]
    pub fn node(self) -> u64 {
        self.parts().node
    }

    /// Returns the sequence number, which counts ids within a tick, or 0 if the scheme has no
    /// sequence field.
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// let id: Id<Twitter> = "1541815603606036487".parse()?;
    /// assert_eq!(id.sequence(), 7);
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[must_use]
    #[inline]
    pub fn sequence(self) -> u64 {
        self.parts().sequence
    }

    /// Returns the id's timestamp, or `None` if the scheme has none.
    ///
    /// The timestamp is the start of the id's tick, so its precision is the scheme's tick length.
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// let id: Id<UuidV7> = "017f22e2-79b0-7cc3-98c4-dc0c0c07398f".parse()?;
    /// let time = id.time().unwrap();
    /// assert_eq!(time.as_millis(), 1_645_557_742_000);
    /// assert_eq!(time.to_string(), "2022-02-22T19:22:22Z");
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[must_use]
    #[doc(alias("timestamp", "get_timestamp", "timestamp_ms", "datetime"))]
    pub fn time(self) -> Option<UnixTime> {
        S::TIMEBASE.map(|base| base.time_of(self.tick()))
    }

    /// Returns the value of the named field, or `None` if the layout has no such field.
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// let id: Id<Twitter> = "1541815603606036480".parse()?;
    /// assert_eq!(id.field("datacenter"), Some(11));
    /// assert_eq!(id.field("worker"), Some(26));
    /// assert_eq!(id.field("region"), None);
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[must_use]
    pub fn field(self, name: &str) -> Option<u64> {
        Self::SCHEME.layout.field(name).map(|field| field.of(self.0.into()))
    }

    /// Formats the id in the given encoding, without allocating.
    ///
    /// For the scheme's usual encoding, you can also use `to_string`.
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// use idgen_core::text::Form;
    ///
    /// let id: Id<Twitter> = "1541815603606036480".parse()?;
    /// assert_eq!(id.text(Form::Base62), "1ptWyK4WgZU");
    /// assert_eq!(id.text(Form::Hex), "1565a11f6217a000");
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[must_use]
    #[inline(always)]
    #[doc(alias("hyphenated", "as_hyphenated"))]
    pub fn text(self, form: Form) -> TextBuf {
        form.encode(self.0)
    }

    /// Parses an id from a string in the given encoding.
    ///
    /// For the scheme's usual encoding, use [`str::parse`].
    ///
    /// # Errors
    /// Returns an error if the string is not in this encoding, or its value is not a valid id of
    /// the scheme.
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// use idgen_core::text::Form;
    ///
    /// let id = Id::<Twitter>::parse_as("1ptWyK4WgZU", Form::Base62)?;
    /// assert_eq!(id.to_string(), "1541815603606036480");
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[inline(always)]
    #[doc(alias("parse_str", "try_parse", "from_string"))]
    pub fn parse_as(text: &str, form: Form) -> Result<Self, ParseIdError> {
        Ok(Self::from_word(form.decode(text)?)?)
    }

    /// Returns a value that displays the id as a diagram of its fields.
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// let id: Id<Twitter> = "1541815603606036480".parse()?;
    /// let diagram = id.inspect().to_string();
    /// assert!(diagram.starts_with("twitter 1541815603606036480\n2022-06-28T16:07:40.105Z\n"));
    /// assert!(diagram.contains("│ datacenter │ worker │ sequence │"));
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[must_use]
    pub fn inspect(self) -> Inspection {
        Inspection { scheme: *Self::SCHEME, word: self.0.into() }
    }
}

impl<S: IdScheme<Word = u128>> Id<S> {
    /// Formats the id as 32 hexadecimal digits, like a UUID without hyphens.
    ///
    /// For UUID schemes, `parse` accepts this format too.
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// let id: Id<UuidV7> = "017f22e2-79b0-7cc3-98c4-dc0c0c07398f".parse()?;
    /// assert_eq!(id.simple(), "017f22e279b07cc398c4dc0c0c07398f");
    /// # Ok::<(), Box<dyn core::error::Error>>(())
    /// ```
    #[must_use]
    #[inline]
    pub fn simple(self) -> TextBuf {
        self.text(Form::Hex)
    }
}

/// A scheme whose ids need no node id and no setup: UUIDs of versions 1, 4, 6 and 7, and ULIDs.
///
/// The trait provides [`Id::generate`] and [`TypedId::generate`](crate::typed::TypedId::generate).
#[diagnostic::on_unimplemented(
    message = "`{Self}` ids cannot be generated without a generator",
    note = "open a generator once with `let ids = Ids::<{Self}>::from_env()?`, and call `ids.generate()?`"
)]
pub trait ReadyScheme: IdScheme + Sized {
    /// Generates an id with the scheme's process-wide generator.
    #[must_use = "generating an id has no effect unless you use it"]
    fn generate() -> Id<Self>;
}

// The bound must stay on the `impl`. On the function it would give a better error, but the function
// would then shadow any `generate` method that a user's own trait adds to ids of other schemes. The
// compiler's error quotes the line that declares the scheme, so those lines carry the advice in a
// comment.
impl<S: ReadyScheme> Id<S> {
    /// Generates an id without any setup. This is the same as the scheme's own function, such as
    /// `UuidV7::generate()`.
    ///
    /// Schemes with a node id, such as snowflakes, need a generator instead: see `idgen::Ids`.
    ///
    /// # Panics
    /// Panics if the operating system cannot provide random bytes, or if the clock is outside the
    /// time range that the generator supports.
    ///
    /// # Example
    /// ```
    /// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
    /// # use {idgen_core::Id, schemes::*};
    /// # #[cfg(feature = "random")] {
    /// let first = Id::<UuidV7>::generate();
    /// let second = Id::<UuidV7>::generate();
    /// assert!(first < second);
    /// # }
    /// ```
    #[must_use = "generating an id has no effect unless you use it"]
    #[inline]
    pub fn generate() -> Self {
        S::generate()
    }
}

/// The decoded parts of an id. `Display` shows its text, its timestamp and a diagram of its fields.
///
/// # Example
/// ```
/// use idgen_core::{Inspection, Name, Scheme, text::Form};
///
/// let name = Name::new("mine");
/// let scheme = Scheme { name, layout: "41:10:12".parse()?, timebase: None, text: Form::Decimal };
/// let id = Inspection { scheme, word: 29_372_417 };
/// assert_eq!((id.time(), id.node(), id.sequence()), (None, 3, 1));
/// assert_eq!(id.field("tick"), Some(7));
///
/// let shown = id.to_string();
/// assert!(shown.starts_with("mine 29372417\n"));
/// assert!(shown.contains("│   0    │   7    │   3    │    1     │"));
/// # Ok::<(), Box<dyn core::error::Error>>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Inspection {
    /// The scheme that is used to decode the id.
    pub scheme: Scheme,
    /// The id's integer value.
    pub word: u128,
}

impl Inspection {
    /// Returns the start of the id's tick, or `None` if the scheme has no timestamp.
    #[must_use]
    pub fn time(&self) -> Option<UnixTime> {
        self.scheme.time(self.word)
    }

    /// Returns the node id, or 0 if the scheme has none, like [`Id::node`].
    #[must_use]
    pub const fn node(&self) -> u64 {
        self.scheme.layout.unpack(self.word).node
    }

    /// Returns the sequence number, or 0 if the scheme has none, like [`Id::sequence`].
    #[must_use]
    pub const fn sequence(&self) -> u64 {
        self.scheme.layout.unpack(self.word).sequence
    }

    /// Returns the value of the named field, or `None` if the layout has no such field.
    #[must_use]
    pub fn field(&self, name: &str) -> Option<u64> {
        self.scheme.layout.field(name).map(|field| field.of(self.word))
    }
}

impl fmt::Display for Inspection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{} {}", self.scheme.name, self.scheme.format(self.word))?;
        if let Some(time) = self.time() {
            writeln!(f, "{time}")?;
        }
        write!(f, "{}", self.scheme.layout.picture(Some(self.word)))
    }
}

/// Formats the id in the scheme's default text form. With the `0` flag, as in `{id:020}`, a decimal
/// id is padded with leading zeros.
impl<S: IdScheme> fmt::Display for Id<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        S::TEXT.pad(&self.text(S::TEXT), f)
    }
}

/// Formats the id in hexadecimal, like an integer. A UUID keeps its hyphens unless you use the `#`
/// or `0` flag, as in `{id:032x}`.
impl<S: IdScheme> fmt::LowerHex for Id<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        S::TEXT.write_hex(self.0.into(), false, f)
    }
}

/// Formats the id like `{:x}`, but in upper case.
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

/// Parses the scheme's default text form. A UUID may also be written without hyphens, in braces, or
/// with a `urn:uuid:` prefix.
impl<S: IdScheme> FromStr for Id<S> {
    type Err = ParseIdError;

    #[inline]
    fn from_str(text: &str) -> Result<Self, ParseIdError> {
        if let Some((form, offset, digits)) = S::TEXT.other_spelling::<S::Word>(text) {
            let word = form.decode(digits).map_err(|error| error.after(offset).in_wrapper(text))?;
            return Ok(Self::from_word(word)?);
        }

        let word = S::TEXT.decode(text).map_err(|error| match S::TEXT {
            Form::Uuid => error.in_wrapper(text),
            _ => error,
        })?;
        Ok(Self::from_word(word)?)
    }
}

/// Parses a string, like `parse`.
impl<S: IdScheme> TryFrom<&str> for Id<S> {
    type Error = ParseIdError;

    #[inline]
    fn try_from(text: &str) -> Result<Self, ParseIdError> {
        text.parse()
    }
}

/// Formats the id, like `to_string`.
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
