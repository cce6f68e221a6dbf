//! Converts between typed ids, plain ids, integers and strings. A typed id converts as its plain id
//! does, but its string has the prefix.

#[cfg(feature = "alloc")]
use alloc::string::String;

use super::{Entity, TypedId, TypedIdError};
use crate::layout::WordError;
use crate::{Id, IdScheme, IntegerError};

impl<E: Entity, S: IdScheme> From<Id<S>> for TypedId<E, S> {
    #[inline]
    fn from(id: Id<S>) -> Self {
        Self::new(id)
    }
}

impl<E: Entity, S: IdScheme> From<TypedId<E, S>> for Id<S> {
    #[inline]
    fn from(typed: TypedId<E, S>) -> Self {
        typed.id
    }
}

impl<E: Entity, S: IdScheme<Word = u64>> From<TypedId<E, S>> for u64 {
    fn from(typed: TypedId<E, S>) -> Self {
        typed.id.into()
    }
}

impl<E: Entity, S: IdScheme> From<TypedId<E, S>> for u128 {
    fn from(typed: TypedId<E, S>) -> Self {
        typed.id.into()
    }
}

/// Converts the id to a signed integer, such as an SQL `BIGINT` or a Java `long`. Returns an error
/// if the id is 2^63 or more.
impl<E: Entity, S: IdScheme<Word = u64>> TryFrom<TypedId<E, S>> for i64 {
    type Error = IntegerError;

    fn try_from(typed: TypedId<E, S>) -> Result<Self, IntegerError> {
        typed.id.try_into()
    }
}

impl<E: Entity, S: IdScheme<Word = u64>> TryFrom<u64> for TypedId<E, S> {
    type Error = WordError;

    fn try_from(word: u64) -> Result<Self, WordError> {
        Id::try_from(word).map(Self::new)
    }
}

impl<E: Entity, S: IdScheme> TryFrom<u128> for TypedId<E, S> {
    type Error = IntegerError;

    fn try_from(number: u128) -> Result<Self, IntegerError> {
        Id::try_from(number).map(Self::new)
    }
}

/// Converts a signed integer, such as an SQL `BIGINT` or a Java `long`, to an id. Returns an error
/// if it is negative or is not a valid id of the scheme.
impl<E: Entity, S: IdScheme<Word = u64>> TryFrom<i64> for TypedId<E, S> {
    type Error = IntegerError;

    fn try_from(number: i64) -> Result<Self, IntegerError> {
        Id::try_from(number).map(Self::new)
    }
}

/// Parses a string, like `parse`.
impl<E: Entity, S: IdScheme> TryFrom<&str> for TypedId<E, S> {
    type Error = TypedIdError;

    fn try_from(text: &str) -> Result<Self, TypedIdError> {
        text.parse()
    }
}

/// Formats the id, like `to_string`.
#[cfg(feature = "alloc")]
impl<E: Entity, S: IdScheme> From<TypedId<E, S>> for String {
    fn from(typed: TypedId<E, S>) -> Self {
        (*typed.text()).into()
    }
}
