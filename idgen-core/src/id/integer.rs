//! Converts between ids and integers.

use core::fmt;

use super::Id;
use crate::layout::WordError;
use crate::wraps::wraps;
use crate::{IdScheme, Name, Scheme, Word};

impl<S: IdScheme<Word = u64>> From<Id<S>> for u64 {
    fn from(id: Id<S>) -> Self {
        id.0
    }
}

impl<S: IdScheme> From<Id<S>> for u128 {
    fn from(id: Id<S>) -> Self {
        id.0.into()
    }
}

impl<S: IdScheme<Word = u64>> TryFrom<u64> for Id<S> {
    type Error = WordError;

    fn try_from(word: u64) -> Result<Self, WordError> {
        Self::from_word(word)
    }
}

/// Converts a `u128` to an id of a 64-bit or 128-bit scheme. Returns an error if the value is not a
/// valid id of the scheme.
///
/// # Example
/// ```
/// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
/// # use {idgen_core::Id, schemes::*};
/// let id = Id::<Snowflake>::try_from(1_541_815_603_606_036_480_u128)?;
/// assert_eq!(u128::from(id), 1_541_815_603_606_036_480);
///
/// let error = Id::<Snowflake>::try_from(1_u128 << 64).unwrap_err();
/// assert_eq!(
///     error.to_string(),
///     "0x10000000000000000 is not a snowflake id: the id has more than 64 bits"
/// );
/// # Ok::<(), idgen_core::IntegerError>(())
/// ```
impl<S: IdScheme> TryFrom<u128> for Id<S> {
    type Error = IntegerError;

    fn try_from(number: u128) -> Result<Self, IntegerError> {
        let Scheme { name: scheme, layout, .. } = *Self::SCHEME;
        S::Word::from_u128(number)
            .ok_or(WordError::Width { width: layout.width() })
            .and_then(Self::from_word)
            .map_err(|fault| IntegerError::NoId { number, scheme, fault })
    }
}

/// Converts a signed integer, such as an SQL `BIGINT` or a Java `long`, to an id. Returns an error
/// if it is negative or is not a valid id of the scheme.
impl<S: IdScheme<Word = u64>> TryFrom<i64> for Id<S> {
    type Error = IntegerError;

    fn try_from(number: i64) -> Result<Self, IntegerError> {
        let word = u64::try_from(number).map_err(|_| IntegerError::Negative { number })?;
        Ok(Self::from_word(word)?)
    }
}

/// Converts the id to a signed integer, such as an SQL `BIGINT` or a Java `long`. Returns an error
/// if the id is 2^63 or more.
impl<S: IdScheme<Word = u64>> TryFrom<Id<S>> for i64 {
    type Error = IntegerError;

    fn try_from(id: Id<S>) -> Result<Self, IntegerError> {
        Self::try_from(id.0).map_err(|_| IntegerError::TooLarge { word: id.0 })
    }
}

/// An error from converting between an id and an integer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum IntegerError {
    /// The integer is negative.
    Negative {
        /// The negative integer that was rejected.
        number: i64,
    },
    /// The id is 2^63 or more, so it does not fit in an `i64`.
    TooLarge {
        /// The id's integer value.
        word: u64,
    },
    /// The integer is not a valid id of the scheme.
    Word(WordError),
    /// The integer, which may have up to 128 bits, is not a valid id of the named scheme.
    NoId {
        /// The integer that was rejected.
        number: u128,
        /// The name of the scheme.
        scheme: Name,
        /// The reason why the integer is not a valid id.
        fault: WordError,
    },
}

impl fmt::Display for IntegerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Negative { number } => {
                write!(f, "{number} is negative, but ids are never negative")
            }
            Self::TooLarge { word } => write!(
                f,
                "id {word} does not fit a signed 64-bit integer; store it as text or as 8 bytes"
            ),
            Self::Word(error) => error.fmt(f),
            Self::NoId { number, scheme, fault } => {
                write!(f, "{} is not a {scheme} id: {fault}", DecimalOrHex(*number))
            }
        }
    }
}

impl core::error::Error for IntegerError {}

wraps!(IntegerError: Word(WordError));

/// Prints a number the way ids are usually written: in decimal if it fits in 64 bits, and otherwise
/// in hexadecimal.
struct DecimalOrHex(u128);

impl fmt::Display for DecimalOrHex {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0 >> 64 == 0 { write!(f, "{}", self.0) } else { write!(f, "{:#x}", self.0) }
    }
}
