//! Lets rusqlite read and write ids, as an INTEGER or a BLOB of 16 bytes.
//!
//! rusqlite 0.44 changed the signature of `to_sql`. The `rusqlite` feature rules that version out,
//! so it selects the older signature. With `rusqlite044` alone, the newer one applies.

#[cfg(not(feature = "rusqlite"))]
use rusqlite::types::Assign;
#[cfg(feature = "rusqlite")]
use rusqlite::types::ToSqlOutput;
use rusqlite::types::{FromSql, FromSqlError, FromSqlResult, ToSql, ValueRef};

use super::column::{self, ColumnError};
use crate::typed::{Entity, TypedId};
use crate::{Id, IdScheme, Name};

/// Returns an error if a 64-bit id is 2^63 or more.
impl<S: IdScheme> ToSql for Id<S> {
    #[cfg(feature = "rusqlite")]
    fn to_sql(&self) -> rusqlite::Result<ToSqlOutput<'_>> {
        if !column::is_integer::<S>() {
            return Ok(column::bytes(*self).to_vec().into());
        }
        signed(*self).map(ToSqlOutput::from)
    }

    #[cfg(not(feature = "rusqlite"))]
    fn to_sql(&self, value: Assign<'_>) -> rusqlite::Result<()> {
        if !column::is_integer::<S>() {
            return value.assign_transient_blob(column::bytes(*self));
        }
        value.assign_int(signed(*self)?)
    }
}

fn signed<S: IdScheme>(id: Id<S>) -> rusqlite::Result<i64> {
    column::signed(id).map_err(|error| rusqlite::Error::ToSqlConversionFailure(error.into()))
}

/// Returns an error if the value is not a valid id of the scheme.
impl<S: IdScheme> FromSql for Id<S> {
    fn column_result(value: ValueRef<'_>) -> FromSqlResult<Self> {
        let is_integer = column::is_integer::<S>();
        let expected = if is_integer { "an integer" } else { "a blob" };
        let wrong_kind =
            |found| Err(ColumnError::Kind { found, expected, scheme: Name::new(S::NAME) });

        let id = match value {
            ValueRef::Integer(number) if is_integer => column::from_signed(number),
            ValueRef::Blob(bytes) if !is_integer => column::from_bytes(bytes),
            ValueRef::Integer(_) => wrong_kind("an integer"),
            ValueRef::Blob(_) => wrong_kind("a blob"),
            ValueRef::Text(_) => wrong_kind("text"),
            ValueRef::Real(_) => wrong_kind("a real number"),
            ValueRef::Null => return Err(FromSqlError::InvalidType),
        };
        id.map_err(|error| FromSqlError::Other(error.into()))
    }
}

/// Returns an error if a 64-bit id is 2^63 or more.
impl<E: Entity, S: IdScheme> ToSql for TypedId<E, S> {
    #[cfg(feature = "rusqlite")]
    fn to_sql(&self) -> rusqlite::Result<ToSqlOutput<'_>> {
        self.id.to_sql()
    }

    #[cfg(not(feature = "rusqlite"))]
    fn to_sql(&self, value: Assign<'_>) -> rusqlite::Result<()> {
        self.id.to_sql(value)
    }
}

/// Returns an error if the value is not a valid id of the scheme.
impl<E: Entity, S: IdScheme> FromSql for TypedId<E, S> {
    fn column_result(value: ValueRef<'_>) -> FromSqlResult<Self> {
        Id::column_result(value).map(Self::new)
    }
}

macro_rules! transparent {
    ($Wrapper:ident $(: $Bound:path)?) => {
        impl<T: ToSql $(+ $Bound)?> ToSql for $Wrapper<T> {
            #[cfg(feature = "rusqlite")]
            fn to_sql(&self) -> rusqlite::Result<ToSqlOutput<'_>> {
                self.0.to_sql()
            }

            #[cfg(not(feature = "rusqlite"))]
            fn to_sql(&self, value: Assign<'_>) -> rusqlite::Result<()> {
                self.0.to_sql(value)
            }
        }

        impl<T: FromSql $(+ $Bound)?> FromSql for $Wrapper<T> {
            fn column_result(value: ValueRef<'_>) -> FromSqlResult<Self> {
                T::column_result(value).map(Self)
            }
        }
    };
}

each_wrapper!(transparent);
