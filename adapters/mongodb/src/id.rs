//! How each type of id is stored.

use idgen_core::typed::{Entity, TypedId};
use idgen_core::{Id, IdScheme, Word};
use mongodb::bson::oid::ObjectId;
use mongodb::bson::spec::BinarySubtype;
use mongodb::bson::{self, Binary, Bson};

/// From here on, a double cannot hold every integer.
const INEXACT_DOUBLE: f64 = (1_u64 << f64::MANTISSA_DIGITS) as f64;

/// A type of id that a field can hold.
///
/// | type | is written as | also reads |
/// |---|---|---|
/// | `ObjectId`, `String` | itself | |
/// | `i32`, `i64` | an integer of that width | the other width, and whole doubles |
/// | `uuid::Uuid`, `bson::Uuid`, an [`Id`] or [`TypedId`] of 128 bits | binary data of subtype 4 | |
/// | an `Id` or `TypedId` of 64 bits | a 64-bit integer with the same bits | as `i64` |
/// | `Bson`, for ids of mixed types | itself; a number as a 64-bit integer | ObjectIds, strings, integers, binary data |
///
/// For another form, implement this trait for a type of your own. Two ids must be equal if the
/// server treats their values as equal.
///
/// # Example
/// ```
/// use idgen_mongodb::BsonId;
/// use mongodb::bson::Bson;
///
/// assert_eq!(i64::from_bson(&Bson::Int32(7)), Some(7));
/// assert_eq!(i64::from_bson(&Bson::from("7")), None);
/// ```
pub trait BsonId: Clone + PartialEq {
    /// The value to store. It must be neither null nor an array.
    fn to_bson(&self) -> Bson;

    /// Reads a stored value. Returns `None` if it is not an id of this type.
    fn from_bson(value: &Bson) -> Option<Self>;
}

impl BsonId for ObjectId {
    fn to_bson(&self) -> Bson {
        Bson::ObjectId(*self)
    }

    fn from_bson(value: &Bson) -> Option<Self> {
        value.as_object_id()
    }
}

impl BsonId for String {
    fn to_bson(&self) -> Bson {
        Bson::String(self.clone())
    }

    fn from_bson(value: &Bson) -> Option<Self> {
        value.as_str().map(Self::from)
    }
}

impl BsonId for i64 {
    fn to_bson(&self) -> Bson {
        Bson::Int64(*self)
    }

    #[allow(clippy::cast_possible_truncation, reason = "the double is whole and in range")]
    fn from_bson(value: &Bson) -> Option<Self> {
        match *value {
            Bson::Int32(id) => Some(id.into()),
            Bson::Int64(id) => Some(id),
            // JavaScript clients store integers as doubles.
            Bson::Double(id) if id.fract() == 0.0 && id.abs() < INEXACT_DOUBLE => Some(id as Self),
            _ => None,
        }
    }
}

impl BsonId for i32 {
    fn to_bson(&self) -> Bson {
        Bson::Int32(*self)
    }

    fn from_bson(value: &Bson) -> Option<Self> {
        i64::from_bson(value)?.try_into().ok()
    }
}

impl BsonId for bson::Uuid {
    fn to_bson(&self) -> Bson {
        Binary::from_uuid(*self).into()
    }

    /// The legacy subtype 3 is refused, because each driver has its own byte order.
    fn from_bson(value: &Bson) -> Option<Self> {
        match value {
            Bson::Binary(Binary { subtype: BinarySubtype::Uuid, bytes }) => {
                bytes.as_slice().try_into().ok().map(Self::from_bytes)
            }
            _ => None,
        }
    }
}

impl BsonId for uuid::Uuid {
    fn to_bson(&self) -> Bson {
        bson::Uuid::from_bytes(self.into_bytes()).to_bson()
    }

    fn from_bson(value: &Bson) -> Option<Self> {
        bson::Uuid::from_bson(value).map(|id| Self::from_bytes(id.bytes()))
    }
}

impl<S: IdScheme> BsonId for Id<S> {
    fn to_bson(&self) -> Bson {
        match S::Word::BITS {
            64 => self.word().halves()[1].cast_signed().to_bson(),
            _ => uuid::Uuid::from_u128(self.word().into()).to_bson(),
        }
    }

    fn from_bson(value: &Bson) -> Option<Self> {
        let word = match S::Word::BITS {
            64 => i64::from_bson(value)?.cast_unsigned().into(),
            _ => S::Word::from_u128(uuid::Uuid::from_bson(value)?.as_u128())?,
        };
        Self::from_word(word).ok()
    }
}

impl<E: Entity, S: IdScheme> BsonId for TypedId<E, S> {
    fn to_bson(&self) -> Bson {
        self.id().to_bson()
    }

    fn from_bson(value: &Bson) -> Option<Self> {
        Id::from_bson(value).map(Self::new)
    }
}

impl BsonId for Bson {
    fn to_bson(&self) -> Bson {
        self.clone()
    }

    fn from_bson(value: &Bson) -> Option<Self> {
        match value {
            Self::ObjectId(_) | Self::String(_) | Self::Binary(_) => Some(value.clone()),
            // The server treats numbers of different types as equal, but `Bson` does not.
            _ => i64::from_bson(value).map(Self::Int64),
        }
    }
}
