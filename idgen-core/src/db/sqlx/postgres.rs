//! Lets sqlx read and write ids on PostgreSQL, as BIGINT or UUID, or as arrays of those types.

use sqlx::encode::IsNull;
use sqlx::error::BoxDynError;
use sqlx::postgres::{PgArgumentBuffer, PgHasArrayType, PgTypeInfo, PgValueRef, Postgres};
use sqlx::types::Uuid;
use sqlx::{Decode, Encode, Type};

use crate::db::column;
use crate::typed::{Entity, TypedId};
use crate::{Id, IdScheme};

/// Maps a 64-bit id to `BIGINT`, and a 128-bit id to `UUID`.
impl<S: IdScheme> Type<Postgres> for Id<S> {
    fn type_info() -> PgTypeInfo {
        if column::is_integer::<S>() {
            <i64 as Type<Postgres>>::type_info()
        } else {
            <Uuid as Type<Postgres>>::type_info()
        }
    }
}

/// Maps an array of 64-bit ids to `BIGINT[]`, and an array of 128-bit ids to `UUID[]`.
impl<S: IdScheme> PgHasArrayType for Id<S> {
    fn array_type_info() -> PgTypeInfo {
        if column::is_integer::<S>() { i64::array_type_info() } else { Uuid::array_type_info() }
    }
}

/// Returns an error if a 64-bit id is 2^63 or more.
impl<S: IdScheme> Encode<'_, Postgres> for Id<S> {
    fn encode_by_ref(&self, buffer: &mut PgArgumentBuffer) -> Result<IsNull, BoxDynError> {
        if column::is_integer::<S>() {
            Encode::<Postgres>::encode(column::signed(*self)?, buffer)
        } else {
            // The binary form of a UUID is its 16 bytes, so write them directly. Going through a
            // `Uuid` is slower: the bytes would be stored as two halves and then loaded as one
            // value, which stalls the CPU.
            buffer.extend_from_slice(&column::bytes(*self));
            Ok(IsNull::No)
        }
    }
}

/// Returns an error if the value is not a valid id of the scheme.
impl<'r, S: IdScheme> Decode<'r, Postgres> for Id<S> {
    fn decode(value: PgValueRef<'r>) -> Result<Self, BoxDynError> {
        if column::is_integer::<S>() {
            Ok(column::from_signed(<i64 as Decode<Postgres>>::decode(value)?)?)
        } else {
            Ok(column::from_bytes(<Uuid as Decode<Postgres>>::decode(value)?.as_bytes())?)
        }
    }
}

/// Uses the same SQL type as the underlying `Id`.
impl<E: Entity, S: IdScheme> Type<Postgres> for TypedId<E, S> {
    fn type_info() -> PgTypeInfo {
        <Id<S> as Type<Postgres>>::type_info()
    }
}

/// Uses the same SQL array type as the underlying `Id`.
impl<E: Entity, S: IdScheme> PgHasArrayType for TypedId<E, S> {
    fn array_type_info() -> PgTypeInfo {
        Id::<S>::array_type_info()
    }
}

/// Returns an error if a 64-bit id is 2^63 or more.
impl<E: Entity, S: IdScheme> Encode<'_, Postgres> for TypedId<E, S> {
    fn encode_by_ref(&self, buffer: &mut PgArgumentBuffer) -> Result<IsNull, BoxDynError> {
        Encode::<Postgres>::encode_by_ref(&self.id, buffer)
    }
}

/// Returns an error if the value is not a valid id of the scheme.
impl<'r, E: Entity, S: IdScheme> Decode<'r, Postgres> for TypedId<E, S> {
    fn decode(value: PgValueRef<'r>) -> Result<Self, BoxDynError> {
        <Id<S> as Decode<Postgres>>::decode(value).map(Self::new)
    }
}

macro_rules! array_of_wrapper {
    ($Wrapper:ident $(: $Bound:path)?) => {
        impl<T: PgHasArrayType $(+ $Bound)?> PgHasArrayType for $Wrapper<T> {
            fn array_type_info() -> PgTypeInfo {
                T::array_type_info()
            }

            fn array_compatible(ty: &PgTypeInfo) -> bool {
                T::array_compatible(ty)
            }
        }
    };
}

each_wrapper!(array_of_wrapper);
