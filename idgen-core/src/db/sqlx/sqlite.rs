//! Lets sqlx read and write ids on SQLite, as an INTEGER or a BLOB of 16 bytes.
//!
//! **Invariant:** a value is read only if it has the storage class that ids are written with.
//! Without this check, SQLite would silently convert the value: it reads NULL and most strings as
//! the integer 0, and any string as bytes.

use sqlx::encode::IsNull;
use sqlx::error::BoxDynError;
use sqlx::sqlite::{Sqlite, SqliteArgumentsBuffer, SqliteTypeInfo, SqliteValueRef};
use sqlx::{Decode, Encode, Type, TypeInfo, ValueRef};

use crate::db::column::{self, ColumnError};
use crate::typed::{Entity, TypedId};
use crate::{Id, IdScheme, Name};

/// Maps a 64-bit id to `INTEGER`, and a 128-bit id to `BLOB`.
impl<S: IdScheme> Type<Sqlite> for Id<S> {
    fn type_info() -> SqliteTypeInfo {
        if column::is_integer::<S>() {
            <i64 as Type<Sqlite>>::type_info()
        } else {
            <[u8] as Type<Sqlite>>::type_info()
        }
    }

    /// Accepts every column type. In SQLite each value has its own type, and decoding checks the
    /// value's type.
    fn compatible(_: &SqliteTypeInfo) -> bool {
        true
    }
}

/// Returns an error if a 64-bit id is 2^63 or more.
impl<S: IdScheme> Encode<'_, Sqlite> for Id<S> {
    fn encode_by_ref(&self, arguments: &mut SqliteArgumentsBuffer) -> Result<IsNull, BoxDynError> {
        if column::is_integer::<S>() {
            Encode::<Sqlite>::encode(column::signed(*self)?, arguments)
        } else {
            Encode::<Sqlite>::encode(column::bytes(*self).to_vec(), arguments)
        }
    }
}

/// Returns an error if the value is not a valid id of the scheme.
impl<'r, S: IdScheme> Decode<'r, Sqlite> for Id<S> {
    fn decode(value: SqliteValueRef<'r>) -> Result<Self, BoxDynError> {
        // For NULL, sqlx reports the column's declared type.
        if value.is_null() {
            return Err(ColumnError::Null { scheme: Name::new(S::NAME) }.into());
        }

        let found = class(value.type_info().name());
        let expected = if column::is_integer::<S>() { "an integer" } else { "a blob" };
        if found != expected {
            return Err(ColumnError::Kind { found, expected, scheme: Name::new(S::NAME) }.into());
        }

        if column::is_integer::<S>() {
            Ok(column::from_signed(<i64 as Decode<Sqlite>>::decode(value)?)?)
        } else {
            Ok(column::from_bytes(<&[u8] as Decode<Sqlite>>::decode(value)?)?)
        }
    }
}

/// Uses the same SQL type as the underlying `Id`.
impl<E: Entity, S: IdScheme> Type<Sqlite> for TypedId<E, S> {
    fn type_info() -> SqliteTypeInfo {
        <Id<S> as Type<Sqlite>>::type_info()
    }

    fn compatible(ty: &SqliteTypeInfo) -> bool {
        <Id<S> as Type<Sqlite>>::compatible(ty)
    }
}

/// Returns an error if a 64-bit id is 2^63 or more.
impl<E: Entity, S: IdScheme> Encode<'_, Sqlite> for TypedId<E, S> {
    fn encode_by_ref(&self, arguments: &mut SqliteArgumentsBuffer) -> Result<IsNull, BoxDynError> {
        Encode::<Sqlite>::encode_by_ref(&self.id, arguments)
    }
}

/// Returns an error if the value is not a valid id of the scheme.
impl<'r, E: Entity, S: IdScheme> Decode<'r, Sqlite> for TypedId<E, S> {
    fn decode(value: SqliteValueRef<'r>) -> Result<Self, BoxDynError> {
        <Id<S> as Decode<Sqlite>>::decode(value).map(Self::new)
    }
}

/// The storage class in words, for errors.
fn class(name: &str) -> &'static str {
    match name {
        "INTEGER" => "an integer",
        "BLOB" => "a blob",
        "TEXT" => "text",
        "REAL" => "a real number",
        _ => "something else",
    }
}
