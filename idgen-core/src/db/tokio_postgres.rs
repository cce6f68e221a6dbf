//! Lets tokio-postgres and postgres read and write ids, as BIGINT or UUID. These libraries add
//! `Option`, slices and `Vec` themselves.

use std::error::Error;

use bytes::BytesMut;
use postgres_types::{FromSql, IsNull, ToSql, Type, to_sql_checked};

use super::column;
use crate::typed::{Entity, TypedId};
use crate::{Id, IdScheme};

type Failure = Box<dyn Error + Send + Sync>;

fn is_column_of<S: IdScheme>(ty: &Type) -> bool {
    *ty == if column::is_integer::<S>() { Type::INT8 } else { Type::UUID }
}

/// Returns an error if a 64-bit id is 2^63 or more.
impl<S: IdScheme> ToSql for Id<S> {
    fn to_sql(&self, ty: &Type, out: &mut BytesMut) -> Result<IsNull, Failure> {
        if column::is_integer::<S>() {
            return column::signed(*self)?.to_sql(ty, out);
        }
        out.extend_from_slice(&column::bytes(*self));
        Ok(IsNull::No)
    }

    fn accepts(ty: &Type) -> bool {
        is_column_of::<S>(ty)
    }

    to_sql_checked!();
}

/// Returns an error if the value is not a valid id of the scheme.
impl<S: IdScheme> FromSql<'_> for Id<S> {
    fn from_sql(ty: &Type, raw: &[u8]) -> Result<Self, Failure> {
        if column::is_integer::<S>() {
            Ok(column::from_signed(i64::from_sql(ty, raw)?)?)
        } else {
            Ok(column::from_bytes(raw)?)
        }
    }

    fn accepts(ty: &Type) -> bool {
        is_column_of::<S>(ty)
    }
}

/// Returns an error if a 64-bit id is 2^63 or more.
impl<E: Entity, S: IdScheme> ToSql for TypedId<E, S> {
    fn to_sql(&self, ty: &Type, out: &mut BytesMut) -> Result<IsNull, Failure> {
        self.id.to_sql(ty, out)
    }

    fn accepts(ty: &Type) -> bool {
        is_column_of::<S>(ty)
    }

    to_sql_checked!();
}

/// Returns an error if the value is not a valid id of the scheme.
impl<E: Entity, S: IdScheme> FromSql<'_> for TypedId<E, S> {
    fn from_sql(ty: &Type, raw: &[u8]) -> Result<Self, Failure> {
        Id::from_sql(ty, raw).map(Self::new)
    }

    fn accepts(ty: &Type) -> bool {
        is_column_of::<S>(ty)
    }
}

macro_rules! transparent {
    ($Wrapper:ident $(: $Bound:path)?) => {
        impl<T: ToSql $(+ $Bound)?> ToSql for $Wrapper<T> {
            fn to_sql(&self, ty: &Type, out: &mut BytesMut) -> Result<IsNull, Failure> {
                self.0.to_sql(ty, out)
            }

            fn accepts(ty: &Type) -> bool {
                T::accepts(ty)
            }

            to_sql_checked!();
        }

        impl<'a, T: FromSql<'a> $(+ $Bound)?> FromSql<'a> for $Wrapper<T> {
            fn from_sql(ty: &Type, raw: &'a [u8]) -> Result<Self, Failure> {
                T::from_sql(ty, raw).map(Self)
            }

            fn from_sql_null(ty: &Type) -> Result<Self, Failure> {
                T::from_sql_null(ty).map(Self)
            }

            fn accepts(ty: &Type) -> bool {
                T::accepts(ty)
            }
        }
    };
}

each_wrapper!(transparent);
