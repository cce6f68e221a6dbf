//! Wrappers that give an id a role, and that a database stores as the id inside.
//!
//! Users get `Old` and `New` from `idgen::dual`. They are defined here, because only the crate that
//! defines a type can implement a database library's traits for it.

use core::fmt;
use core::str::FromStr;

/// Defines a wrapper with diesel's derives, for the SQL types in `db/diesel.rs`.
macro_rules! wrapper {
    ($(#[$attribute:meta])* $Wrapper:ident $(: $Bound:path)?) => {
        $(#[$attribute])*
        #[cfg_attr(
            any(feature = "diesel-mysql", feature = "diesel-postgres", feature = "diesel-sqlite"),
            derive(diesel::expression::AsExpression, diesel::deserialize::FromSqlRow),
            diesel(sql_type = diesel::sql_types::BigInt, sql_type = diesel::sql_types::Binary),
            diesel(sql_type = diesel::sql_types::Integer, sql_type = diesel::sql_types::Text)
        )]
        #[cfg_attr(
            feature = "diesel-mysql",
            diesel(sql_type = diesel::sql_types::Unsigned<diesel::sql_types::BigInt>),
            diesel(sql_type = diesel::sql_types::Unsigned<diesel::sql_types::Integer>)
        )]
        #[cfg_attr(feature = "diesel-postgres", diesel(sql_type = diesel::sql_types::Uuid))]
        pub struct $Wrapper<T $(: $Bound)?>(pub T);
    };
}

#[cfg(feature = "public")]
pub(crate) use wrapper;

wrapper! {
    /// An id of the old scheme. It is formatted, parsed, serialised and stored like the id inside.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize), serde(transparent))]
    Old
}

wrapper! {
    /// An id of the new scheme. It is formatted, parsed, serialised and stored like the id inside.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize), serde(transparent))]
    New
}

macro_rules! same_text {
    ($Wrapper:ident) => {
        impl<T: fmt::Display> fmt::Display for $Wrapper<T> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }

        impl<T: FromStr> FromStr for $Wrapper<T> {
            type Err = T::Err;

            fn from_str(text: &str) -> Result<Self, T::Err> {
                text.parse().map(Self)
            }
        }
    };
}

same_text!(Old);
same_text!(New);
