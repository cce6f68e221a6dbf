//! The two ids of an entity. They have different types, so that the compiler tells them apart.

use std::fmt;
use std::str::FromStr;

pub use idgen_core::wrapper::{New, Old};

/// An id of either scheme, such as one received from a client.
///
/// A string parses as an `Either` only if exactly one of the two types accepts it. If both can, call
/// [`parse_with`](Self::parse_with). With the `serde` feature, it is serialised as that string. It
/// is not a database column: bind the [`Old`] or [`New`] inside.
///
/// # Example
/// ```
/// use idgen_dual::{Either, New, ParseEitherError};
///
/// assert_eq!("42".parse(), Ok(Either::<char, u64>::New(New(42))));
/// assert_eq!("4".parse::<Either<char, u64>>(), Err(ParseEitherError::Ambiguous));
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Either<O, N> {
    /// An id of the old scheme.
    Old(Old<O>),
    /// An id of the new scheme.
    New(New<N>),
}

impl<O: FromStr, N: FromStr> Either<O, N> {
    /// Parses an id of either scheme. If both types accept the string, `is_old` decides.
    ///
    /// # Errors
    /// Returns an error if neither type accepts the string.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Either, New, Old};
    ///
    /// // The serial keys stay far below the first snowflake.
    /// let parse = |text| Either::<i64, u64>::parse_with(text, |serial| *serial < 1 << 40);
    /// assert_eq!(parse("42")?, Either::Old(Old(42)));
    /// assert_eq!(parse("794354201395228672")?, Either::New(New(794354201395228672)));
    /// # Ok::<(), idgen_dual::ParseEitherError>(())
    /// ```
    pub fn parse_with(
        text: &str,
        is_old: impl FnOnce(&O) -> bool,
    ) -> Result<Self, ParseEitherError> {
        match (text.parse(), text.parse()) {
            (Ok(old), Err(_)) => Ok(Self::Old(Old(old))),
            (Ok(old), Ok(_)) if is_old(&old) => Ok(Self::Old(Old(old))),
            (_, Ok(new)) => Ok(Self::New(New(new))),
            (Err(_), Err(_)) => Err(ParseEitherError::Invalid),
        }
    }
}

impl<O: fmt::Display, N: fmt::Display> fmt::Display for Either<O, N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Old(Old(id)) => id.fmt(f),
            Self::New(New(id)) => id.fmt(f),
        }
    }
}

impl<O: FromStr, N: FromStr> FromStr for Either<O, N> {
    type Err = ParseEitherError;

    fn from_str(text: &str) -> Result<Self, ParseEitherError> {
        match (text.parse(), text.parse()) {
            (Ok(old), Err(_)) => Ok(Self::Old(Old(old))),
            (Err(_), Ok(new)) => Ok(Self::New(New(new))),
            (Ok(_), Ok(_)) => Err(ParseEitherError::Ambiguous),
            (Err(_), Err(_)) => Err(ParseEitherError::Invalid),
        }
    }
}

/// An error from parsing an [`Either`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ParseEitherError {
    /// Neither type accepts the string.
    Invalid,
    /// Both types accept the string. Guessing could select the wrong record.
    Ambiguous,
}

impl fmt::Display for ParseEitherError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Invalid => "the string is neither an old nor a new id",
            Self::Ambiguous => {
                "the string could be an old or a new id; call `Either::parse_with` with a rule that \
                 tells them apart"
            }
        })
    }
}

impl ParseEitherError {
    /// Returns the kind of error, which is always `Invalid`.
    #[must_use]
    pub const fn kind(&self) -> idgen_core::ErrorKind {
        idgen_core::ErrorKind::Invalid
    }
}

impl std::error::Error for ParseEitherError {}

/// The known ids of an entity. An entity has at least one id, and a cleared reference has none.
///
/// With the `serde` feature, it is serialised as the fields `old` and `new`. Either may be missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Known<O, N> {
    /// The entity's old id, if it is known.
    pub old: Option<Old<O>>,
    /// The entity's new id, if it is known.
    pub new: Option<New<N>>,
}

impl<O, N> Known<O, N> {
    /// Creates the ids from a row's two nullable columns.
    ///
    /// # Example
    /// ```
    /// use idgen_dual::{Known, Old};
    ///
    /// assert_eq!(Known::new(Some(7), None::<u64>), Old(7).into());
    /// ```
    pub fn new(old: Option<O>, new: Option<N>) -> Self {
        Self { old: old.map(Old), new: new.map(New) }
    }
}

impl<O, N> From<Old<O>> for Known<O, N> {
    fn from(old: Old<O>) -> Self {
        Self { old: Some(old), new: None }
    }
}

impl<O, N> From<New<N>> for Known<O, N> {
    fn from(new: New<N>) -> Self {
        Self { old: None, new: Some(new) }
    }
}

impl<O, N> From<Either<O, N>> for Known<O, N> {
    fn from(id: Either<O, N>) -> Self {
        match id {
            Either::Old(old) => old.into(),
            Either::New(new) => new.into(),
        }
    }
}
