//! Stores an id of a struct as [`BsonId`] does, so that lookups and the backfill find it.
//!
//! Use this module in `#[serde(with)]` for an id, and [`option`] for an id that can be missing.
//!
//! ```
//! use idgen::prelude::*;
//!
//! #[derive(serde::Serialize, serde::Deserialize)]
//! struct Customer {
//!     #[serde(default, skip_serializing_if = "Option::is_none", with = "idgen_mongodb::serde::option")]
//!     uuid: Option<Id<UuidV7>>,
//! }
//! ```

use std::any::type_name;

use mongodb::bson::Bson;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::BsonId;

/// Writes an id.
///
/// # Errors
/// If the serializer fails.
pub fn serialize<T: BsonId, S: Serializer>(id: &T, serializer: S) -> Result<S::Ok, S::Error> {
    id.to_bson().serialize(serializer)
}

/// Reads an id.
///
/// # Errors
/// If the value is not an id of this type.
pub fn deserialize<'de, T: BsonId, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    id_from(&Bson::deserialize(deserializer)?)
}

/// The same for an `Option`. Add `default`, to read a document without the field. Also add
/// `skip_serializing_if`, because two nulls collide in the unique index of new ids.
pub mod option {
    use super::{Bson, BsonId, Deserialize, Deserializer, Serialize, Serializer, id_from};

    /// Writes an id, or null.
    ///
    /// # Errors
    /// If the serializer fails.
    pub fn serialize<T: BsonId, S: Serializer>(
        id: &Option<T>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        id.as_ref().map(T::to_bson).serialize(serializer)
    }

    /// Reads an id, or null.
    ///
    /// # Errors
    /// If the value is neither null nor an id of this type.
    pub fn deserialize<'de, T: BsonId, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Option<T>, D::Error> {
        Option::<Bson>::deserialize(deserializer)?.as_ref().map(id_from).transpose()
    }
}

fn id_from<T: BsonId, E: de::Error>(value: &Bson) -> Result<T, E> {
    T::from_bson(value).ok_or_else(|| {
        E::custom(format!(
            "the stored {:?} is not an id of the type {}",
            value.element_type(),
            type_name::<T>()
        ))
    })
}
