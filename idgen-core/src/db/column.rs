//! Converts between ids and column values, for every database and database library.
//!
//! **Invariant:** each value that is written reads back as the same id. If a value does not fit,
//! writing or reading it fails. It never wraps around and is never truncated.

use core::fmt;

use crate::layout::WordError;
use crate::{Id, IdScheme, IntegerError, Name, Word};

/// An error for a column value that is not a valid id of the scheme.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(dead_code, reason = "some libraries check a value's type and NULL themselves")]
pub(super) enum ColumnError {
    /// The integer is negative.
    Negative {
        /// The negative value that was read from the column.
        number: i64,
        /// The name of the scheme.
        scheme: Name,
    },
    /// The value has the wrong number of bytes.
    Length {
        /// The length of the value, in bytes.
        bytes: usize,
        /// The name of the scheme.
        scheme: Name,
    },
    /// The value has the wrong SQL type, such as text instead of an integer.
    Kind {
        /// The type of the value that was read.
        found: &'static str,
        /// The type that an id of this scheme must have.
        expected: &'static str,
        /// The name of the scheme.
        scheme: Name,
    },
    /// The integer is not a valid id of the scheme.
    Word {
        /// The value that was read from the column, as an integer.
        word: u128,
        /// The name of the scheme.
        scheme: Name,
        /// The reason why the integer is not a valid id.
        reason: WordError,
    },
    /// The value is NULL, and was not read as an `Option`.
    Null {
        /// The name of the scheme.
        scheme: Name,
    },
}

impl fmt::Display for ColumnError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Negative { number, scheme } => write!(
                f,
                "the column holds {number}, but a {scheme} id is never negative; check whether \
                 another program stored an id of 2^63 or more as a signed integer"
            ),
            Self::Length { bytes, scheme } => write!(
                f,
                "the column holds {bytes} byte{}, but a {scheme} id has 16; use a BINARY(16) \
                 column, or a BLOB column that only holds these ids",
                plural_suffix(*bytes)
            ),
            Self::Kind { found, expected, scheme } => write!(
                f,
                "the column holds {found}, but a {scheme} id is {expected}; convert the stored \
                 values, or read them as another type"
            ),
            Self::Word { word, scheme, reason } => write!(
                f,
                "the column holds {word} ({word:#x}), which is not a {scheme} id: {reason}"
            ),
            Self::Null { scheme } => write!(
                f,
                "the column holds NULL, which is not a {scheme} id; read it as an `Option`"
            ),
        }
    }
}

impl core::error::Error for ColumnError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        match self {
            Self::Word { reason, .. } => Some(reason),
            _ => None,
        }
    }
}

/// Returns the "s" that a noun needs after this count.
const fn plural_suffix(count: usize) -> &'static str {
    if count == 1 { "" } else { "s" }
}

/// Whether a database stores ids of the scheme as integers. Other ids are stored as bytes or UUIDs.
pub(super) const fn is_integer<S: IdScheme>() -> bool {
    S::Word::BITS == u64::BITS
}

/// The id as a signed integer of 64 bits.
pub(super) fn signed<S: IdScheme>(id: Id<S>) -> Result<i64, IntegerError> {
    let word = unsigned(id);
    i64::try_from(word).map_err(|_| IntegerError::TooLarge { word })
}

/// The id as an unsigned integer of 64 bits. Call it only for schemes of 64-bit ids.
pub(super) fn unsigned<S: IdScheme>(id: Id<S>) -> u64 {
    debug_assert!(is_integer::<S>(), "{id:?} is not an integer");
    let word: u128 = id.word().into();
    u64::try_from(word).unwrap_or(u64::MAX)
}

/// The id as 16 bytes in big-endian order, so that bytes sort as ids do.
pub(super) fn bytes<S: IdScheme>(id: Id<S>) -> [u8; 16] {
    let word: u128 = id.word().into();
    word.to_be_bytes()
}

/// Reads an id from a signed integer.
pub(super) fn from_signed<S: IdScheme>(number: i64) -> Result<Id<S>, ColumnError> {
    let word = u64::try_from(number)
        .map_err(|_| ColumnError::Negative { number, scheme: Name::new(S::NAME) })?;
    from_word(word.into())
}

/// Reads an id from 16 bytes in big-endian order.
pub(super) fn from_bytes<S: IdScheme>(bytes: &[u8]) -> Result<Id<S>, ColumnError> {
    let length = ColumnError::Length { bytes: bytes.len(), scheme: Name::new(S::NAME) };
    from_word(u128::from_be_bytes(bytes.try_into().map_err(|_| length)?))
}

/// Reads an id from an unsigned number.
pub(super) fn from_word<S: IdScheme>(number: u128) -> Result<Id<S>, ColumnError> {
    S::Word::from_u128(number)
        .ok_or(WordError::Width { width: S::LAYOUT.width() })
        .and_then(Id::from_word)
        .map_err(|reason| ColumnError::Word { word: number, scheme: Name::new(S::NAME), reason })
}
