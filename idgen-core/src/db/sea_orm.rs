//! Lets sea-orm use ids as columns and primary keys: as `BigInt`, `BigUnsigned` or `Uuid`.
//!
//! The conversion to sea-orm's `Value` cannot fail, and does not know the database. So an id of 2^63
//! or more becomes a `BigUnsigned`, which only MySQL and MariaDB can store. On the other databases
//! sea-orm panics when it binds that value, as it does for such a `u64`.

use std::sync::Arc;

use sea_orm::sea_query::postgres_array::NotU8;
use sea_orm::sea_query::{ArrayType, ColumnType, Nullable, ValueType, ValueTypeErr};
use sea_orm::{
    ActiveValue, ColIdx, DbErr, IntoActiveValue, QueryResult, TryFromU64, TryGetError, TryGetable,
    Value,
};
use uuid::Uuid;

use super::column::{self, ColumnError};
use crate::typed::{Entity, TypedId};
use crate::{Id, IdScheme};

fn to_value<S: IdScheme>(id: Id<S>) -> Value {
    if !column::is_integer::<S>() {
        return Uuid::from_bytes(column::bytes(id)).into();
    }
    column::signed(id).map_or_else(|_| column::unsigned(id).into(), Value::from)
}

fn from_value<S: IdScheme>(value: Value) -> Option<Id<S>> {
    match (value, column::is_integer::<S>()) {
        (Value::BigInt(Some(number)), true) => column::from_signed(number).ok(),
        (Value::BigUnsigned(Some(number)), true) => column::from_word(number.into()).ok(),
        (Value::Uuid(Some(uuid)), false) => column::from_bytes(uuid.as_bytes()).ok(),
        _ => None,
    }
}

fn read<S: IdScheme>(row: &QueryResult, index: impl ColIdx) -> Result<Id<S>, TryGetError> {
    let id = if column::is_integer::<S>() {
        match i64::try_get_by(row, index) {
            // An unsigned column of MySQL can be read only as `u64`.
            Err(error @ TryGetError::DbErr(_)) => {
                column::from_word(u64::try_get_by(row, index).map_err(|_| error)?.into())
            }
            signed => column::from_signed(signed?),
        }
    } else {
        column::from_bytes(Uuid::try_get_by(row, index)?.as_bytes())
    };
    Ok(id.map_err(not_an_id::<S>)?)
}

fn not_an_id<S: IdScheme>(error: ColumnError) -> DbErr {
    DbErr::TryIntoErr { from: "column", into: S::NAME, source: Arc::new(error) }
}

/// Implements the traits that sea-orm's `DeriveValueType` would.
macro_rules! value_type {
    ($Id:ty $(, $E:ident)?) => {
        impl<$($E: Entity,)? S: IdScheme> From<$Id> for Value {
            fn from(id: $Id) -> Self {
                to_value::<S>(id.into())
            }
        }

        /// Returns an error if the value is not a valid id of the scheme.
        impl<$($E: Entity,)? S: IdScheme> TryGetable for $Id {
            fn try_get_by<I: ColIdx>(row: &QueryResult, index: I) -> Result<Self, TryGetError> {
                read::<S>(row, index).map(Self::from)
            }
        }

        impl<$($E: Entity,)? S: IdScheme> ValueType for $Id {
            fn try_from(value: Value) -> Result<Self, ValueTypeErr> {
                from_value::<S>(value).map(Self::from).ok_or(ValueTypeErr)
            }

            fn type_name() -> String {
                format!("{} id", S::NAME)
            }

            fn array_type() -> ArrayType {
                if column::is_integer::<S>() { ArrayType::BigInt } else { ArrayType::Uuid }
            }

            fn column_type() -> ColumnType {
                if !column::is_integer::<S>() {
                    ColumnType::Uuid
                } else if S::LAYOUT.significant_bits() == u64::BITS {
                    ColumnType::BigUnsigned
                } else {
                    ColumnType::BigInteger
                }
            }
        }

        impl<$($E: Entity,)? S: IdScheme> Nullable for $Id {
            fn null() -> Value {
                if column::is_integer::<S>() { i64::null() } else { Uuid::null() }
            }
        }

        /// Converts the key that a database reports after an insert.
        impl<$($E: Entity,)? S: IdScheme> TryFromU64 for $Id {
            fn try_from_u64(number: u64) -> Result<Self, DbErr> {
                if !column::is_integer::<S>() {
                    return Err(DbErr::ConvertFromU64(S::NAME));
                }
                column::from_word::<S>(number.into()).map(Self::from).map_err(not_an_id::<S>)
            }
        }

        impl<$($E: Entity,)? S: IdScheme> IntoActiveValue<Self> for $Id {
            fn into_active_value(self) -> ActiveValue<Self> {
                ActiveValue::Set(self)
            }
        }

        impl<$($E: Entity,)? S: IdScheme> NotU8 for $Id {}
    };
}

value_type!(Id<S>);
value_type!(TypedId<E, S>, E);

macro_rules! transparent {
    ($Wrapper:ident $(: $Bound:path)?) => {
        impl<T: Into<Self> $(+ $Bound)?> From<$Wrapper<T>> for Value {
            fn from(id: $Wrapper<T>) -> Self {
                id.0.into()
            }
        }

        impl<T: TryGetable $(+ $Bound)?> TryGetable for $Wrapper<T> {
            fn try_get_by<I: ColIdx>(row: &QueryResult, index: I) -> Result<Self, TryGetError> {
                T::try_get_by(row, index).map(Self)
            }
        }

        impl<T: ValueType $(+ $Bound)?> ValueType for $Wrapper<T> {
            fn try_from(value: Value) -> Result<Self, ValueTypeErr> {
                <T as ValueType>::try_from(value).map(Self)
            }

            fn type_name() -> String {
                T::type_name()
            }

            fn array_type() -> ArrayType {
                T::array_type()
            }

            fn column_type() -> ColumnType {
                T::column_type()
            }
        }

        impl<T: Nullable $(+ $Bound)?> Nullable for $Wrapper<T> {
            fn null() -> Value {
                T::null()
            }
        }

        impl<T: TryFromU64 $(+ $Bound)?> TryFromU64 for $Wrapper<T> {
            fn try_from_u64(number: u64) -> Result<Self, DbErr> {
                T::try_from_u64(number).map(Self)
            }
        }

        impl<T: Into<Value> $(+ $Bound)?> IntoActiveValue<Self> for $Wrapper<T> {
            fn into_active_value(self) -> ActiveValue<Self> {
                ActiveValue::Set(self)
            }
        }

        impl<T: NotU8 $(+ $Bound)?> NotU8 for $Wrapper<T> {}
    };
}

each_wrapper!(transparent);
