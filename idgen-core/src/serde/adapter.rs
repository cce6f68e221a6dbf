//! The adapters `text` and `bytes`, and the types of fields that they accept.

#[cfg(feature = "alloc")]
use alloc::vec::Vec;
use core::fmt;
use core::marker::PhantomData;
use core::str::FromStr;

use ::serde::de::{Error, Visitor};
use ::serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{TextVisitor, TypedVisitor, read_bytes};
use crate::typed::{Entity, TypedId};
use crate::{Id, IdScheme, Word};
use sealed::Sealed;

/// A field that [`text`] and [`bytes`] accept: an [`Id`], a [`TypedId`], or an `Option` or a `Vec`
/// of these.
///
/// Serde requires a field that has an adapter. If an `Option` may be missing, add
/// `#[serde(default)]`.
pub trait Adaptable: Sealed {}

impl<T: Sealed> Adaptable for T {}

/// Serialises ids as strings in every format, as the crate `ulid` does.
///
/// To use it, add `#[serde(with = "idgen::serde::text")]` to a field.
pub mod text {
    use super::{Adaptable, Deserializer, Serializer, TEXT};

    /// Writes each id of the field as a string.
    ///
    /// # Errors
    /// If the serializer returns an error.
    pub fn serialize<T: Adaptable, Z: Serializer>(
        field: &T,
        serializer: Z,
    ) -> Result<Z::Ok, Z::Error> {
        field.write::<TEXT, Z>(serializer)
    }

    /// Reads what [`serialize`] writes.
    ///
    /// # Errors
    /// If a value is not an id of the scheme.
    pub fn deserialize<'de, T: Adaptable, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<T, D::Error> {
        T::read::<TEXT, D>(deserializer)
    }
}

/// Serialises ids as byte strings in binary formats, as the crate `uuid` does. In human-readable
/// formats they stay strings.
///
/// To use it, add `#[serde(with = "idgen::serde::bytes")]` to a field. The bytes are those of
/// [`Id::to_bytes`].
pub mod bytes {
    use super::{Adaptable, BYTES, Deserializer, Serializer};

    /// Writes each id of the field as bytes, or as a string if the format is human-readable.
    ///
    /// # Errors
    /// If the serializer returns an error.
    pub fn serialize<T: Adaptable, Z: Serializer>(
        field: &T,
        serializer: Z,
    ) -> Result<Z::Ok, Z::Error> {
        field.write::<BYTES, Z>(serializer)
    }

    /// Reads what [`serialize`] writes.
    ///
    /// # Errors
    /// If a value is not an id of the scheme.
    pub fn deserialize<'de, T: Adaptable, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<T, D::Error> {
        T::read::<BYTES, D>(deserializer)
    }
}

// The values of the parameter `AS_BYTES`, which selects the adapter.
const TEXT: bool = false;
const BYTES: bool = true;

mod sealed {
    use super::{Deserializer, Serializer};

    pub trait Sealed: Sized {
        fn write<const AS_BYTES: bool, Z: Serializer>(&self, to: Z) -> Result<Z::Ok, Z::Error>;

        fn read<'de, const AS_BYTES: bool, D: Deserializer<'de>>(from: D)
        -> Result<Self, D::Error>;
    }
}

impl<S: IdScheme> Sealed for Id<S> {
    fn write<const AS_BYTES: bool, Z: Serializer>(&self, to: Z) -> Result<Z::Ok, Z::Error> {
        if AS_BYTES && !to.is_human_readable() {
            to.serialize_bytes(self.to_bytes().as_ref())
        } else {
            to.serialize_str(&self.text(S::TEXT))
        }
    }

    fn read<'de, const AS_BYTES: bool, D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        if AS_BYTES {
            BytesVisitor::<Self, S>::read(from)
        } else {
            from.deserialize_str(TextVisitor(PhantomData))
        }
    }
}

impl<E: Entity, S: IdScheme> Sealed for TypedId<E, S> {
    fn write<const AS_BYTES: bool, Z: Serializer>(&self, to: Z) -> Result<Z::Ok, Z::Error> {
        if AS_BYTES && !to.is_human_readable() {
            to.serialize_bytes(self.to_bytes().as_ref())
        } else {
            to.serialize_str(&self.text())
        }
    }

    fn read<'de, const AS_BYTES: bool, D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        if AS_BYTES {
            BytesVisitor::<Self, S>::read(from)
        } else {
            from.deserialize_str(TypedVisitor(PhantomData))
        }
    }
}

impl<T: Sealed> Sealed for Option<T> {
    fn write<const AS_BYTES: bool, Z: Serializer>(&self, to: Z) -> Result<Z::Ok, Z::Error> {
        self.as_ref().map(Element::<&T, AS_BYTES>).serialize(to)
    }

    fn read<'de, const AS_BYTES: bool, D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Ok(Option::<Element<T, AS_BYTES>>::deserialize(from)?.map(|element| element.0))
    }
}

#[cfg(feature = "alloc")]
impl<T: Sealed> Sealed for Vec<T> {
    fn write<const AS_BYTES: bool, Z: Serializer>(&self, to: Z) -> Result<Z::Ok, Z::Error> {
        to.collect_seq(self.iter().map(Element::<&T, AS_BYTES>))
    }

    fn read<'de, const AS_BYTES: bool, D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let elements = Vec::<Element<T, AS_BYTES>>::deserialize(from)?;
        Ok(elements.into_iter().map(|element| element.0).collect())
    }
}

/// Applies the adapter to a value within an `Option` or a `Vec`.
struct Element<T, const AS_BYTES: bool>(T);

impl<T: Sealed, const AS_BYTES: bool> Serialize for Element<&T, AS_BYTES> {
    fn serialize<Z: Serializer>(&self, serializer: Z) -> Result<Z::Ok, Z::Error> {
        self.0.write::<AS_BYTES, Z>(serializer)
    }
}

impl<'de, T: Sealed, const AS_BYTES: bool> Deserialize<'de> for Element<T, AS_BYTES> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        T::read::<AS_BYTES, D>(deserializer).map(Self)
    }
}

/// Reads a plain or typed id `T`. It takes bytes and texts in every format, because serde's buffer
/// hides whether the format is human-readable.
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
        text.parse().map_err(E::custom)
    }

    fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<T, E> {
        read_bytes::<S, E>(bytes, &self).map(T::from)
    }
}
