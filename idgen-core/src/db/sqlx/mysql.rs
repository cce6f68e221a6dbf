//! Lets sqlx read and write ids on MySQL and MariaDB, as BIGINT, BIGINT UNSIGNED or BINARY(16).
//!
//! **Invariant:** a signed column is decoded as `i64`, and an unsigned column as `u64`. If we
//! always asked for `u64`, sqlx would silently turn a negative value in a signed column into a
//! large positive number.

use sqlx::encode::IsNull;
use sqlx::error::BoxDynError;
use sqlx::mysql::{MySql, MySqlTypeInfo, MySqlValueRef};
use sqlx::{Decode, Encode, Type, ValueRef};

use crate::db::column;
use crate::typed::{Entity, TypedId};
use crate::{Id, IdScheme};

/// Whether the layout uses the 64th bit, which a signed BIGINT does not have.
const fn is_unsigned<S: IdScheme>() -> bool {
    S::LAYOUT.significant_bits() == u64::BITS
}

/// Writes a 64-bit id as BIGINT, or as BIGINT UNSIGNED if its layout uses the highest bit, and a
/// 128-bit id as BINARY(16). Reads a 64-bit id from either kind of BIGINT.
impl<S: IdScheme> Type<MySql> for Id<S> {
    fn type_info() -> MySqlTypeInfo {
        if !column::is_integer::<S>() {
            <[u8] as Type<MySql>>::type_info()
        } else if is_unsigned::<S>() {
            <u64 as Type<MySql>>::type_info()
        } else {
            <i64 as Type<MySql>>::type_info()
        }
    }

    fn compatible(ty: &MySqlTypeInfo) -> bool {
        if column::is_integer::<S>() {
            <u64 as Type<MySql>>::compatible(ty) || <i64 as Type<MySql>>::compatible(ty)
        } else {
            // Servers report different types for BINARY(16), so accept any type of bytes. Decoding
            // checks the length.
            <[u8] as Type<MySql>>::compatible(ty)
        }
    }
}

/// Encoding never fails. If the id does not fit in the column, the server rejects the statement.
impl<S: IdScheme> Encode<'_, MySql> for Id<S> {
    fn encode_by_ref(&self, buffer: &mut Vec<u8>) -> Result<IsNull, BoxDynError> {
        if !column::is_integer::<S>() {
            Encode::<MySql>::encode(column::bytes(*self).as_slice(), buffer)
        } else if is_unsigned::<S>() {
            Encode::<MySql>::encode(column::unsigned(*self), buffer)
        } else {
            Encode::<MySql>::encode(column::signed(*self)?, buffer)
        }
    }
}

/// Returns an error if the value is not a valid id of the scheme.
impl<'r, S: IdScheme> Decode<'r, MySql> for Id<S> {
    fn decode(value: MySqlValueRef<'r>) -> Result<Self, BoxDynError> {
        if !column::is_integer::<S>() {
            Ok(column::from_bytes(<&[u8] as Decode<MySql>>::decode(value)?)?)
        } else if <u64 as Type<MySql>>::compatible(&value.type_info()) {
            Ok(column::from_word(<u64 as Decode<MySql>>::decode(value)?.into())?)
        } else {
            Ok(column::from_signed(<i64 as Decode<MySql>>::decode(value)?)?)
        }
    }
}

/// Uses the same SQL type as the underlying `Id`.
impl<E: Entity, S: IdScheme> Type<MySql> for TypedId<E, S> {
    fn type_info() -> MySqlTypeInfo {
        <Id<S> as Type<MySql>>::type_info()
    }

    fn compatible(ty: &MySqlTypeInfo) -> bool {
        <Id<S> as Type<MySql>>::compatible(ty)
    }
}

/// Encoding never fails. If the id does not fit in the column, the server rejects the statement.
impl<E: Entity, S: IdScheme> Encode<'_, MySql> for TypedId<E, S> {
    fn encode_by_ref(&self, buffer: &mut Vec<u8>) -> Result<IsNull, BoxDynError> {
        Encode::<MySql>::encode_by_ref(&self.id, buffer)
    }
}

/// Returns an error if the value is not a valid id of the scheme.
impl<'r, E: Entity, S: IdScheme> Decode<'r, MySql> for TypedId<E, S> {
    fn decode(value: MySqlValueRef<'r>) -> Result<Self, BoxDynError> {
        <Id<S> as Decode<MySql>>::decode(value).map(Self::new)
    }
}
