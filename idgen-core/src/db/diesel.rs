//! Lets diesel read and write ids as `BigInt`, `Unsigned<BigInt>`, `Uuid` or `Binary`.
//!
//! Each database has its own Cargo feature, for three reasons: `Uuid` exists only for PostgreSQL
//! and `Unsigned` only for MySQL, SQLite needs a C library, and each database encodes values
//! differently.
//!
//! diesel's derives are applied where the types are defined. They cannot be here with
//! `foreign_derive`, because since diesel 2.4 that also implements traits for `Rc` and `Arc`, which
//! the orphan rule forbids outside diesel.

use diesel::backend::Backend;
use diesel::deserialize::{self, FromSql};
use diesel::serialize::{self, Output, ToSql};
use diesel::sql_types::{BigInt, Binary, Integer, Text};

use super::column;
use crate::typed::{Entity, TypedId};
use crate::{Id, IdScheme};

/// A typed id supports the same SQL types, in each database, as the id that it wraps.
macro_rules! typed {
    ($Sql:ty) => {
        impl<E: Entity, S: IdScheme, DB: Backend> ToSql<$Sql, DB> for TypedId<E, S>
        where
            Id<S>: ToSql<$Sql, DB>,
        {
            fn to_sql<'b>(&'b self, out: &mut Output<'b, '_, DB>) -> serialize::Result {
                ToSql::<$Sql, DB>::to_sql(&self.id, out)
            }
        }

        impl<E: Entity, S: IdScheme, DB: Backend> FromSql<$Sql, DB> for TypedId<E, S>
        where
            Id<S>: FromSql<$Sql, DB>,
        {
            fn from_sql(value: DB::RawValue<'_>) -> deserialize::Result<Self> {
                FromSql::<$Sql, DB>::from_sql(value).map(Self::new)
            }
        }
    };
}

typed!(BigInt);
typed!(Binary);
#[cfg(feature = "diesel-mysql")]
typed!(diesel::sql_types::Unsigned<BigInt>);
#[cfg(feature = "diesel-postgres")]
typed!(diesel::sql_types::Uuid);

/// A wrapper supports the usual types of keys, as far as the value inside does. `wrapper.rs` lists
/// the same types.
macro_rules! transparent {
    ($Wrapper:ident $(: $Bound:path)?) => {
        transparent!(BigInt => $Wrapper $(: $Bound)?);
        transparent!(Binary => $Wrapper $(: $Bound)?);
        transparent!(Integer => $Wrapper $(: $Bound)?);
        transparent!(Text => $Wrapper $(: $Bound)?);
        #[cfg(feature = "diesel-mysql")]
        transparent!(diesel::sql_types::Unsigned<BigInt> => $Wrapper $(: $Bound)?);
        #[cfg(feature = "diesel-mysql")]
        transparent!(diesel::sql_types::Unsigned<Integer> => $Wrapper $(: $Bound)?);
        #[cfg(feature = "diesel-postgres")]
        transparent!(diesel::sql_types::Uuid => $Wrapper $(: $Bound)?);
    };
    ($Sql:ty => $Wrapper:ident $(: $Bound:path)?) => {
        impl<T: ToSql<$Sql, DB> $(+ $Bound)?, DB: Backend> ToSql<$Sql, DB> for $Wrapper<T> {
            fn to_sql<'b>(&'b self, out: &mut Output<'b, '_, DB>) -> serialize::Result {
                self.0.to_sql(out)
            }
        }

        impl<T: FromSql<$Sql, DB> $(+ $Bound)?, DB: Backend> FromSql<$Sql, DB> for $Wrapper<T> {
            fn from_sql(value: DB::RawValue<'_>) -> deserialize::Result<Self> {
                T::from_sql(value).map(Self)
            }
        }
    };
}

each_wrapper!(transparent);

#[cfg(feature = "diesel-postgres")]
mod postgres {
    use diesel::pg::{Pg, PgValue};
    use diesel::serialize::IsNull;
    use diesel::sql_types::Uuid;
    use std::io::Write;

    use super::{BigInt, FromSql, Id, IdScheme, Output, ToSql, column, deserialize, serialize};
    use crate::Name;
    use crate::db::column::ColumnError;

    /// Returns an error if the id is 2^63 or more.
    impl<S: IdScheme<Word = u64>> ToSql<BigInt, Pg> for Id<S> {
        fn to_sql<'b>(&'b self, out: &mut Output<'b, '_, Pg>) -> serialize::Result {
            ToSql::<BigInt, Pg>::to_sql(&column::signed(*self)?, &mut out.reborrow())
        }
    }

    /// Returns an error if the value is not a valid id of the scheme.
    impl<S: IdScheme<Word = u64>> FromSql<BigInt, Pg> for Id<S> {
        fn from_sql(value: PgValue<'_>) -> deserialize::Result<Self> {
            check_type::<S>(&value)?;
            Ok(column::from_signed(FromSql::<BigInt, Pg>::from_sql(value)?)?)
        }
    }

    impl<S: IdScheme<Word = u128>> ToSql<Uuid, Pg> for Id<S> {
        fn to_sql<'b>(&'b self, out: &mut Output<'b, '_, Pg>) -> serialize::Result {
            out.write_all(&column::bytes(*self))?;
            Ok(IsNull::No)
        }
    }

    /// Returns an error if the value is not a valid id of the scheme.
    impl<S: IdScheme<Word = u128>> FromSql<Uuid, Pg> for Id<S> {
        fn from_sql(value: PgValue<'_>) -> deserialize::Result<Self> {
            check_type::<S>(&value)?;
            Ok(column::from_bytes(value.as_bytes())?)
        }
    }

    /// Refuses the usual types whose values can have the length of an id. diesel trusts the
    /// program's schema, and would return their raw bytes. Other types pass, because an element of an
    /// array or a domain may have a type id of its own.
    fn check_type<S: IdScheme>(value: &PgValue<'_>) -> Result<(), ColumnError> {
        // The numbers are from `pg_type`, and never change.
        let found = match value.get_oid().get() {
            25 | 1042 | 1043 => "text",
            701 => "a real number",
            1114 | 1184 => "a timestamp",
            1700 => "a NUMERIC",
            _ => return Ok(()),
        };
        let expected = if column::is_integer::<S>() { "a BIGINT" } else { "a UUID" };
        Err(ColumnError::Kind { found, expected, scheme: Name::new(S::NAME) })
    }
}

#[cfg(feature = "diesel-mysql")]
mod mysql {
    use diesel::mysql::{Mysql, MysqlType, MysqlValue};
    use diesel::serialize::IsNull;
    use diesel::sql_types::{Double, Unsigned};
    use std::io::Write;

    use super::{
        BigInt, Binary, FromSql, Id, IdScheme, Output, ToSql, column, deserialize, serialize,
    };
    use crate::Name;
    use crate::db::column::ColumnError;

    /// Returns an error if the id is 2^63 or more. An `Unsigned<BigInt>` holds such ids.
    impl<S: IdScheme<Word = u64>> ToSql<BigInt, Mysql> for Id<S> {
        fn to_sql<'b>(&'b self, out: &mut Output<'b, '_, Mysql>) -> serialize::Result {
            ToSql::<BigInt, Mysql>::to_sql(&column::signed(*self)?, &mut out.reborrow())
        }
    }

    /// Returns an error if the value is not a valid id of the scheme.
    impl<S: IdScheme<Word = u64>> FromSql<BigInt, Mysql> for Id<S> {
        fn from_sql(value: MysqlValue<'_>) -> deserialize::Result<Self> {
            check_exact::<S>(&value)?;
            Ok(column::from_signed(FromSql::<BigInt, Mysql>::from_sql(value)?)?)
        }
    }

    impl<S: IdScheme<Word = u64>> ToSql<Unsigned<BigInt>, Mysql> for Id<S> {
        fn to_sql<'b>(&'b self, out: &mut Output<'b, '_, Mysql>) -> serialize::Result {
            let number = column::unsigned(*self);
            ToSql::<Unsigned<BigInt>, Mysql>::to_sql(&number, &mut out.reborrow())
        }
    }

    /// Returns an error if the value is not a valid id of the scheme.
    impl<S: IdScheme<Word = u64>> FromSql<Unsigned<BigInt>, Mysql> for Id<S> {
        fn from_sql(value: MysqlValue<'_>) -> deserialize::Result<Self> {
            check_exact::<S>(&value)?;
            let number: u64 = FromSql::<Unsigned<BigInt>, Mysql>::from_sql(value)?;
            Ok(column::from_word(number.into())?)
        }
    }

    impl<S: IdScheme<Word = u128>> ToSql<Binary, Mysql> for Id<S> {
        fn to_sql<'b>(&'b self, out: &mut Output<'b, '_, Mysql>) -> serialize::Result {
            out.write_all(&column::bytes(*self))?;
            Ok(IsNull::No)
        }
    }

    /// Returns an error if the value is not a valid id of the scheme.
    impl<S: IdScheme<Word = u128>> FromSql<Binary, Mysql> for Id<S> {
        fn from_sql(value: MysqlValue<'_>) -> deserialize::Result<Self> {
            Ok(column::from_bytes(value.as_bytes())?)
        }
    }

    /// Refuses a number that has a fraction, or that is too large for its floating-point type to be
    /// exact. diesel would convert it to an integer.
    fn check_exact<S: IdScheme>(value: &MysqlValue<'_>) -> deserialize::Result<()> {
        let is_exact = match value.value_type() {
            MysqlType::Float => is_whole(value, f32::MANTISSA_DIGITS)?,
            MysqlType::Double => is_whole(value, f64::MANTISSA_DIGITS)?,
            MysqlType::Numeric => {
                let mut decimals = value.as_bytes().iter().skip_while(|&&byte| byte != b'.');
                decimals.all(|byte| matches!(byte, b'.' | b'0'))
            }
            _ => true,
        };
        if is_exact {
            return Ok(());
        }

        let scheme = Name::new(S::NAME);
        Err(ColumnError::Kind { found: "a real number", expected: "an integer", scheme }.into())
    }

    /// Returns whether a floating-point value is an integer of at most this many bits.
    fn is_whole(value: &MysqlValue<'_>, bits: u32) -> deserialize::Result<bool> {
        let number: f64 = FromSql::<Double, Mysql>::from_sql(value.clone())?;
        Ok(number.fract() == 0.0 && number < f64::from(bits).exp2())
    }
}

#[cfg(feature = "diesel-sqlite")]
mod sqlite {
    use diesel::backend::Backend;
    use diesel::serialize::IsNull;
    use diesel::sqlite::{Sqlite, SqliteType};

    use super::{
        BigInt, Binary, FromSql, Id, IdScheme, Output, ToSql, column, deserialize, serialize,
    };
    use crate::Name;
    use crate::db::column::ColumnError;

    type Value<'a> = <Sqlite as Backend>::RawValue<'a>;

    /// Returns an error if the id is 2^63 or more.
    impl<S: IdScheme<Word = u64>> ToSql<BigInt, Sqlite> for Id<S> {
        fn to_sql<'b>(&'b self, out: &mut Output<'b, '_, Sqlite>) -> serialize::Result {
            out.set_value(column::signed(*self)?);
            Ok(IsNull::No)
        }
    }

    /// Returns an error if the value is not an integer, or not an id of the scheme.
    impl<S: IdScheme<Word = u64>> FromSql<BigInt, Sqlite> for Id<S> {
        fn from_sql(mut value: Value<'_>) -> deserialize::Result<Self> {
            check_class::<S>(&value, SqliteType::Long)?;
            Ok(column::from_signed(value.read_long())?)
        }
    }

    impl<S: IdScheme<Word = u128>> ToSql<Binary, Sqlite> for Id<S> {
        fn to_sql<'b>(&'b self, out: &mut Output<'b, '_, Sqlite>) -> serialize::Result {
            out.set_value(column::bytes(*self).to_vec());
            Ok(IsNull::No)
        }
    }

    /// Returns an error if the value is not a blob, or not an id of the scheme.
    impl<S: IdScheme<Word = u128>> FromSql<Binary, Sqlite> for Id<S> {
        fn from_sql(mut value: Value<'_>) -> deserialize::Result<Self> {
            check_class::<S>(&value, SqliteType::Binary)?;
            Ok(column::from_bytes(value.read_blob())?)
        }
    }

    /// Checks that the value has this storage class. Otherwise SQLite would convert it silently.
    /// For example, reading the text `abc` as an integer gives 0, and any text can be read as a
    /// blob.
    fn check_class<S: IdScheme>(value: &Value<'_>, class: SqliteType) -> Result<(), ColumnError> {
        let found = value.value_type().map_or("NULL", in_words);
        let expected = in_words(class);
        if found == expected {
            return Ok(());
        }
        Err(ColumnError::Kind { found, expected, scheme: Name::new(S::NAME) })
    }

    /// The storage class in words, for errors.
    fn in_words(class: SqliteType) -> &'static str {
        match class {
            SqliteType::Binary => "a blob",
            SqliteType::Text => "text",
            SqliteType::Float | SqliteType::Double => "a real number",
            _ => "an integer",
        }
    }
}
