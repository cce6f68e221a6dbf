//! The adapters `text`, `bytes`, `signed` and `text_or_number`, and the types of fields that they accept.

#[cfg(feature = "alloc")]
use alloc::vec::Vec;
use core::fmt;
use core::marker::PhantomData;
use core::str::FromStr;

use ::serde::de::{Error, Visitor};
use ::serde::{Deserialize, Deserializer, Serialize, Serializer, ser};

use super::number::{self, NumberVisitor};
use super::{TextVisitor, TypedVisitor, read_buffered_number, read_bytes};
use crate::typed::{Entity, TypedId};
use crate::{Id, IdScheme, Word};
use sealed::Sealed;

/// A field that [`text`], [`bytes`], [`signed`] and [`text_or_number`] accept: an [`Id`], a
/// [`TypedId`], or an `Option` or a `Vec` of these.
///
/// Serde treats a field with an adapter as required, even if it is an `Option`. Add
/// `#[serde(default)]` if it may be missing.
pub trait Adaptable: Sealed {}

impl<T: Sealed> Adaptable for T {}

/// Serialises ids as strings in every format, as the `ulid` crate does.
///
/// To use it, add `#[serde(with = "idgen::serde::text")]` to a field.
pub mod text {
    use super::{Adaptable, Deserializer, Serializer, TEXT};

    /// Writes the field's id or ids as strings.
    ///
    /// # Errors
    /// Returns any error from the serializer.
    pub fn serialize<T: Adaptable, Z: Serializer>(
        field: &T,
        serializer: Z,
    ) -> Result<Z::Ok, Z::Error> {
        field.write::<TEXT, Z>(serializer)
    }

    /// Reads the field's id or ids from strings, as written by [`serialize`].
    ///
    /// # Errors
    /// Returns an error if a value is not an id of the scheme.
    pub fn deserialize<'de, T: Adaptable, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<T, D::Error> {
        T::read::<TEXT, D>(deserializer)
    }
}

/// Serialises ids as byte strings in binary formats, as the `uuid` crate does. In human-readable
/// formats they stay strings.
///
/// To use it, add `#[serde(with = "idgen::serde::bytes")]` to a field. The bytes are those of
/// [`Id::to_bytes`].
pub mod bytes {
    use super::{Adaptable, BYTES, Deserializer, Serializer};

    /// Writes the field's id or ids as bytes, or as strings if the format is human-readable.
    ///
    /// # Errors
    /// Returns any error from the serializer.
    pub fn serialize<T: Adaptable, Z: Serializer>(
        field: &T,
        serializer: Z,
    ) -> Result<Z::Ok, Z::Error> {
        field.write::<BYTES, Z>(serializer)
    }

    /// Reads the field's id or ids in the format that [`serialize`] writes.
    ///
    /// # Errors
    /// Returns an error if a value is not an id of the scheme.
    pub fn deserialize<'de, T: Adaptable, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<T, D::Error> {
        T::read::<BYTES, D>(deserializer)
    }
}

/// Serialises ids as `i64` in every format. Deserialising a negative value is an error, and so is
/// serialising an id of 2^63 or more.
///
/// Use it, as `#[serde(with = "idgen::serde::signed")]`, for a field that was stored as an `i64`.
/// postcard and bincode's varint encoding write signed and unsigned integers differently. Without this
/// adapter, they silently read such an id as twice its value.
pub mod signed {
    use super::{Adaptable, Deserializer, SIGNED, Serializer};

    /// Writes the field's id or ids as `i64`.
    ///
    /// # Errors
    /// Returns an error if an id is 2^63 or greater, or the serializer returns an error.
    pub fn serialize<T: Adaptable, Z: Serializer>(
        field: &T,
        serializer: Z,
    ) -> Result<Z::Ok, Z::Error> {
        field.write::<SIGNED, Z>(serializer)
    }

    /// Reads the field's id or ids from `i64`.
    ///
    /// # Errors
    /// Returns an error if a value is negative, or is not an id of the scheme.
    pub fn deserialize<'de, T: Adaptable, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<T, D::Error> {
        T::read::<SIGNED, D>(deserializer)
    }
}

/// Reads ids from strings and from integers, and writes them as a field without an adapter does.
///
/// Use it, as `#[serde(with = "idgen::serde::text_or_number")]`, if some clients send an id as a JSON
/// number. A number with a fraction or an exponent is an error. serde_json reads an integer of more than
/// 64 bits as such a number, so a 128-bit id must come as a string.
///
/// **JavaScript rounds numbers above 2^53**, and nearly all snowflakes are that large. A rounded id is
/// another valid id, so this adapter cannot notice the change. Clients in JavaScript must send strings.
///
/// **Do not use it with a format that guesses types from the text**, such as the `csv` crate or
/// unquoted YAML, unless the scheme's ids are decimal. An id in hex or another base can happen to
/// contain only digits, like `0583405129001000`. The format then reads it as a decimal number,
/// which is a different valid id. In such formats, use [`text`](super::text) or no adapter: both
/// ask for a string.
pub mod text_or_number {
    use super::{Adaptable, Deserializer, Serializer, TEXT_OR_NUMBER};

    /// Writes the field's id or ids as strings, or as numbers if the format is binary.
    ///
    /// # Errors
    /// Returns any error from the serializer.
    pub fn serialize<T: Adaptable, Z: Serializer>(
        field: &T,
        serializer: Z,
    ) -> Result<Z::Ok, Z::Error> {
        field.write::<TEXT_OR_NUMBER, Z>(serializer)
    }

    /// Reads the field's id or ids from strings or integers.
    ///
    /// # Errors
    /// Returns an error if a value is neither a string nor an integer, or is not a valid id of the
    /// scheme.
    pub fn deserialize<'de, T: Adaptable, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<T, D::Error> {
        T::read::<TEXT_OR_NUMBER, D>(deserializer)
    }
}

// The values of the parameter `ADAPTER`.
const TEXT: u8 = 0;
const BYTES: u8 = 1;
const TEXT_OR_NUMBER: u8 = 2;
const SIGNED: u8 = 3;

mod sealed {
    use super::{Deserializer, Serializer};

    pub trait Sealed: Sized {
        fn write<const ADAPTER: u8, Z: Serializer>(&self, to: Z) -> Result<Z::Ok, Z::Error>;

        fn read<'de, const ADAPTER: u8, D: Deserializer<'de>>(from: D) -> Result<Self, D::Error>;
    }
}

impl<S: IdScheme> Sealed for Id<S> {
    fn write<const ADAPTER: u8, Z: Serializer>(&self, to: Z) -> Result<Z::Ok, Z::Error> {
        match ADAPTER {
            TEXT_OR_NUMBER => self.serialize(to),
            BYTES if !to.is_human_readable() => to.serialize_bytes(self.to_bytes().as_ref()),
            SIGNED => match i64::try_from(u128::from(*self)) {
                Ok(number) => to.serialize_i64(number),
                Err(_) => {
                    Err(ser::Error::custom(format_args!("the id {self} does not fit an i64")))
                }
            },
            _ => to.serialize_str(&self.text(S::TEXT)),
        }
    }

    fn read<'de, const ADAPTER: u8, D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        match ADAPTER {
            TEXT_OR_NUMBER => TextOrNumberVisitor::<Self, S>::read(from),
            BYTES => BytesVisitor::<Self, S>::read(from),
            SIGNED => from.deserialize_i64(NumberVisitor(PhantomData)),
            _ => from.deserialize_str(TextVisitor(PhantomData)),
        }
    }
}

impl<E: Entity, S: IdScheme> Sealed for TypedId<E, S> {
    fn write<const ADAPTER: u8, Z: Serializer>(&self, to: Z) -> Result<Z::Ok, Z::Error> {
        match ADAPTER {
            TEXT_OR_NUMBER => self.serialize(to),
            BYTES if !to.is_human_readable() => to.serialize_bytes(self.to_bytes().as_ref()),
            SIGNED => self.id().write::<SIGNED, Z>(to),
            _ => to.serialize_str(&self.text()),
        }
    }

    fn read<'de, const ADAPTER: u8, D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        match ADAPTER {
            TEXT_OR_NUMBER => TextOrNumberVisitor::<Self, S>::read(from),
            BYTES => BytesVisitor::<Self, S>::read(from),
            SIGNED => Id::read::<SIGNED, D>(from).map(Self::new),
            _ => from.deserialize_str(TypedVisitor(PhantomData)),
        }
    }
}

impl<T: Sealed> Sealed for Option<T> {
    fn write<const ADAPTER: u8, Z: Serializer>(&self, to: Z) -> Result<Z::Ok, Z::Error> {
        self.as_ref().map(Element::<&T, ADAPTER>).serialize(to)
    }

    fn read<'de, const ADAPTER: u8, D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Ok(Option::<Element<T, ADAPTER>>::deserialize(from)?.map(|element| element.0))
    }
}

#[cfg(feature = "alloc")]
impl<T: Sealed> Sealed for Vec<T> {
    fn write<const ADAPTER: u8, Z: Serializer>(&self, to: Z) -> Result<Z::Ok, Z::Error> {
        to.collect_seq(self.iter().map(Element::<&T, ADAPTER>))
    }

    fn read<'de, const ADAPTER: u8, D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let elements = Vec::<Element<T, ADAPTER>>::deserialize(from)?;
        Ok(elements.into_iter().map(|element| element.0).collect())
    }
}

/// Applies the adapter to a value within an `Option` or a `Vec`.
struct Element<T, const ADAPTER: u8>(T);

impl<T: Sealed, const ADAPTER: u8> Serialize for Element<&T, ADAPTER> {
    fn serialize<Z: Serializer>(&self, serializer: Z) -> Result<Z::Ok, Z::Error> {
        self.0.write::<ADAPTER, Z>(serializer)
    }
}

impl<'de, T: Sealed, const ADAPTER: u8> Deserialize<'de> for Element<T, ADAPTER> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        T::read::<ADAPTER, D>(deserializer).map(Self)
    }
}

/// Reads a plain or typed id `T`. It takes bytes and strings in every format, because serde's
/// buffer hides whether the format is human-readable.
struct BytesVisitor<T, S>(PhantomData<fn() -> (T, S)>);

impl<T: From<Id<S>> + FromStr<Err: fmt::Display>, S: IdScheme> BytesVisitor<T, S> {
    fn read<'de, D: Deserializer<'de>>(from: D) -> Result<T, D::Error> {
        if from.is_human_readable() {
            from.deserialize_str(Self(PhantomData))
        } else {
            from.deserialize_bytes(Self(PhantomData))
        }
    }
}

impl<T: From<Id<S>> + FromStr<Err: fmt::Display>, S: IdScheme> Visitor<'_> for BytesVisitor<T, S> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a {} id as a string or as {} bytes", S::NAME, S::Word::BITS / 8)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<T, E> {
        super::parse(text)
    }

    fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<T, E> {
        read_bytes::<S, E>(bytes, &self).map(T::from)
    }
}

/// Reads a plain or typed id `T` from its text or its number.
struct TextOrNumberVisitor<T, S>(PhantomData<fn() -> (T, S)>);

impl<T: From<Id<S>> + FromStr<Err: fmt::Display>, S: IdScheme> TextOrNumberVisitor<T, S> {
    fn read<'de, D: Deserializer<'de>>(from: D) -> Result<T, D::Error> {
        // Many binary formats do not mark types, and so cannot offer a choice.
        if from.is_human_readable() {
            from.deserialize_any(Self(PhantomData))
        } else {
            number::deserialize::<S, D>(from).map(T::from)
        }
    }
}

impl<T: From<Id<S>> + FromStr<Err: fmt::Display>, S: IdScheme> Visitor<'_>
    for TextOrNumberVisitor<T, S>
{
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "a {} id as a string, or as an integer without a fraction or an exponent",
            S::NAME
        )
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<T, E> {
        super::parse(text)
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<T, E> {
        NumberVisitor::<S>(PhantomData).visit_i64(number).map(T::from)
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<T, E> {
        self.visit_u128(number.into())
    }

    fn visit_u128<E: Error>(self, number: u128) -> Result<T, E> {
        NumberVisitor::<S>(PhantomData).visit_u128(number).map(T::from)
    }

    fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<T, E> {
        read_buffered_number::<S, E>(bytes, &self).map(T::from)
    }
}
