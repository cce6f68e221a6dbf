//! Serde support, and adapters that change how an id is serialised.
//!
//! An [`Id`] is a string in human-readable formats and a number in binary formats. The string is
//! needed because a JavaScript number keeps only 53 bits: `JSON.parse` would change most 64-bit ids
//! without an error.
//!
//! An adapter changes this for one field, as in `#[serde(with = "idgen::serde::text")]`:
//!
//! | adapter | human-readable formats | binary formats | the same data as |
//! |---|---|---|---|
//! | none | string | number | |
//! | [`text`] | string | string | `ulid::Ulid` |
//! | [`bytes`] | string | byte string | `uuid::Uuid` |
//! | [`number`] | number | number | `u64`, `u128` |
//! | [`signed`] | number | signed number | `i64` |
//! | [`text_or_number`] | string; reads numbers too | number | |
//!
//! Serde treats a field with an adapter as required, even if it is an `Option`. Add
//! `#[serde(default)]` to keep such a field optional.
//!
//! **Data that `uuid::Uuid`, `ulid::Ulid` or `i64` wrote in a binary format needs the adapter.** Formats
//! such as bincode and postcard do not mark types. Without the adapter, they can read such data as
//! other ids, and report no error.
//!
//! **In CSV, use [`text`] or no adapter.** With [`text_or_number`], the `csv` crate mistakes a hex
//! id that happens to contain only digits for a decimal number, and returns the wrong id.
//!
//! # Types that are generic over the scheme
//! Serde's derive would require the scheme itself to be serialisable. Add `#[serde(bound = "")]` to a
//! type such as `struct Row<S: IdScheme> { id: Id<S> }`.
//!
//! # Tagged, untagged and flattened types
//! Serde reads these types through a buffer. The buffer claims to be human-readable, and cannot
//! hold a `u128`. In a binary format, an id in such a type therefore needs [`text`] or [`bytes`].
//! The exception is a 128-bit id in MessagePack, which stores a `u128` as 16 bytes.

mod adapter;

#[doc(hidden)]
pub use adapter::Adaptable;
pub use adapter::{bytes, signed, text, text_or_number};

use core::fmt;
use core::marker::PhantomData;
use core::str::FromStr;

use ::serde::de::{Error, Expected, Unexpected, Visitor};
use ::serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::text::Form;
use crate::typed::{Entity, TypedId};
use crate::{Id, IdScheme, IntegerError, Word};

impl<S: IdScheme> Serialize for Id<S> {
    fn serialize<Z: Serializer>(&self, serializer: Z) -> Result<Z::Ok, Z::Error> {
        if serializer.is_human_readable() {
            serializer.serialize_str(&self.text(S::TEXT))
        } else {
            number::serialize(self, serializer)
        }
    }
}

impl<'de, S: IdScheme> Deserialize<'de> for Id<S> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            deserializer.deserialize_str(TextVisitor(PhantomData))
        } else {
            number::deserialize(deserializer)
        }
    }
}

/// Serialises the id as a prefixed string in human-readable formats, and as a number in binary
/// formats.
impl<E: Entity, S: IdScheme> Serialize for TypedId<E, S> {
    fn serialize<Z: Serializer>(&self, serializer: Z) -> Result<Z::Ok, Z::Error> {
        if serializer.is_human_readable() {
            serializer.serialize_str(&self.text())
        } else {
            number::serialize(&self.id(), serializer)
        }
    }
}

impl<'de, E: Entity, S: IdScheme> Deserialize<'de> for TypedId<E, S> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            deserializer.deserialize_str(TypedVisitor(PhantomData))
        } else {
            number::deserialize(deserializer).map(Self::new)
        }
    }
}

struct TypedVisitor<E, S>(PhantomData<fn() -> (E, S)>);

impl<E: Entity, S: IdScheme> Visitor<'_> for TypedVisitor<E, S> {
    type Value = TypedId<E, S>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a {} id as a string that begins with '{}'", S::NAME, E::PREFIX)
    }

    fn visit_str<F: Error>(self, text: &str) -> Result<TypedId<E, S>, F> {
        parse(text)
    }

    fn visit_bytes<F: Error>(self, bytes: &[u8]) -> Result<TypedId<E, S>, F> {
        read_buffered_number(bytes, &self).map(TypedId::new)
    }
}

struct TextVisitor<S>(PhantomData<fn() -> S>);

impl<S: IdScheme> Visitor<'_> for TextVisitor<S> {
    type Value = Id<S>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a {} id as a {} string", S::NAME, S::TEXT)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Id<S>, E> {
        parse(text)
    }

    fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<Id<S>, E> {
        read_buffered_number(bytes, &self)
    }
}

/// Parses the string of an id. During a migration, clients send their old UUIDs in the same field.
pub(crate) fn parse<T: FromStr<Err: fmt::Display>, E: Error>(text: &str) -> Result<T, E> {
    text.parse().map_err(|error| {
        let is_uuid = text.contains('-') && Form::Uuid.decode::<u128>(text).is_ok();
        if !is_uuid {
            return E::custom(error);
        }
        E::custom(format_args!(
            "found a UUID that is not an id of this field's type ({error}); to accept old and new \
             ids, use `Either`"
        ))
    })
}

/// Reads a `u128` that MessagePack stored as 16 bytes, which serde's buffer passes on instead of a
/// string. No format stores a `u64` as bytes, so 8 bytes are rejected: they could be a decimal
/// string.
fn read_buffered_number<S: IdScheme, E: Error>(
    bytes: &[u8],
    expected: &dyn Expected,
) -> Result<Id<S>, E> {
    if S::Word::BITS != u128::BITS {
        return Err(E::invalid_type(Unexpected::Bytes(bytes), expected));
    }
    read_bytes(bytes, expected)
}

/// Reads the bytes of [`Id::to_bytes`].
fn read_bytes<S: IdScheme, E: Error>(bytes: &[u8], expected: &dyn Expected) -> Result<Id<S>, E> {
    let mut array = <S::Word as Word>::Bytes::default();
    if bytes.len() != array.as_ref().len() {
        return Err(E::invalid_length(bytes.len(), expected));
    }
    array.as_mut().copy_from_slice(bytes);
    Id::from_bytes(array).map_err(E::custom)
}

/// Serialises ids as numbers in every format, including human-readable ones.
///
/// To use it, add `#[serde(with = "idgen_core::serde::number")]` to a field. Do so only if all
/// readers of the data can handle large integers without rounding. In a format with signed 64-bit
/// integers, such as TOML, only ids below 2^63 can be written.
///
/// # Example
/// ```
/// # mod schemes { include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/doc/schemes.rs")); }
/// # use {idgen_core::Id, schemes::*};
/// #[derive(serde::Serialize, serde::Deserialize)]
/// struct Order {
///     id: Id<Snowflake>,
///     #[serde(with = "idgen_core::serde::number")]
///     customer: Id<Snowflake>,
/// }
///
/// let json = r#"{"id":"1541815603606036480","customer":1541815603606036481}"#;
/// let order: Order = serde_json::from_str(json)?;
/// assert_eq!(serde_json::to_string(&order)?, json);
/// # Ok::<(), serde_json::Error>(())
/// ```
pub mod number {
    use super::{
        Deserializer, Error, Id, IdScheme, IntegerError, PhantomData, Serializer, Visitor, Word,
        fmt,
    };

    /// Writes the id as a number.
    ///
    /// # Errors
    /// Returns any error from the serializer.
    pub fn serialize<S: IdScheme, Z: Serializer>(
        id: &Id<S>,
        serializer: Z,
    ) -> Result<Z::Ok, Z::Error> {
        let word: u128 = id.word().into();
        match u64::try_from(word) {
            Ok(word) if S::Word::BITS == 64 => serializer.serialize_u64(word),
            _ => serializer.serialize_u128(word),
        }
    }

    /// Reads the id from a number.
    ///
    /// # Errors
    /// Returns an error if the value is not a number, or is not a valid id of the scheme.
    pub fn deserialize<'de, S: IdScheme, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Id<S>, D::Error> {
        if S::Word::BITS == 64 {
            deserializer.deserialize_u64(NumberVisitor(PhantomData))
        } else {
            deserializer.deserialize_u128(NumberVisitor(PhantomData))
        }
    }

    pub(super) struct NumberVisitor<S>(pub(super) PhantomData<fn() -> S>);

    impl<S: IdScheme> Visitor<'_> for NumberVisitor<S> {
        type Value = Id<S>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(f, "a {} id as a number", S::NAME)
        }

        /// Called by formats that have only signed integers.
        fn visit_i64<E: Error>(self, number: i64) -> Result<Id<S>, E> {
            let word =
                u64::try_from(number).map_err(|_| E::custom(IntegerError::Negative { number }))?;
            self.visit_u64(word)
        }

        fn visit_u64<E: Error>(self, number: u64) -> Result<Id<S>, E> {
            self.visit_u128(number.into())
        }

        fn visit_u128<E: Error>(self, number: u128) -> Result<Id<S>, E> {
            let word = S::Word::from_u128(number)
                .ok_or_else(|| E::custom(format_args!("{number} has more than 64 bits")))?;
            Id::from_word(word).map_err(E::custom)
        }
    }
}
