//! Storing ids in databases.
//!
//! You can bind and read an [`Id`](crate::Id) directly with sqlx, diesel, tokio-postgres,
//! rusqlite and sea-orm. Each library has its own Cargo features. A
//! [`TypedId`](crate::typed::TypedId) is stored as its id, without the prefix. The wrappers `Old`,
//! `New` and `Public` are stored like the value inside, so a public id is not encrypted there.
//!
//! | scheme | PostgreSQL | MySQL, MariaDB | SQLite |
//! |---|---|---|---|
//! | at most 63 bits of a 64-bit word | BIGINT | BIGINT | INTEGER |
//! | all 64 bits | BIGINT, below 2^63 | BIGINT UNSIGNED | INTEGER, below 2^63 |
//! | 128 bits | UUID | BINARY(16) | BLOB of 16 bytes |
//!
//! **Invariant:** databases sort ids as the program does. Integers never wrap into the sign bit,
//! and bytes are in big-endian order.
//!
//! **Invariant:** every id that is read is valid for its scheme. Reading any other value returns a
//! error that shows the value. NULL is an error too, unless you read an `Option`. Writing
//! an id of 2^63 or more as a signed integer returns an [`IntegerError`](crate::IntegerError).

/// Calls a macro with the name of each wrapper, and the bound of its parameter if it has one.
macro_rules! each_wrapper {
    ($implement:ident) => {
        #[cfg(feature = "public")]
        const _: () = {
            use crate::public::{Prefixed, Public};
    $implement!(Public: Prefixed);
        };
        const _: () = {
            use crate::wrapper::{New, Old};
            $implement!(Old);
            $implement!(New);
        };
    };
}

mod column;
#[cfg(any(feature = "diesel-postgres", feature = "diesel-mysql", feature = "diesel-sqlite"))]
mod diesel;
#[cfg(any(feature = "rusqlite", feature = "rusqlite044"))]
mod rusqlite;
#[cfg(feature = "sea-orm")]
mod sea_orm;
#[cfg(any(feature = "sqlx09-mysql", feature = "sqlx09-postgres", feature = "sqlx09-sqlite"))]
mod sqlx;
#[cfg(feature = "tokio-postgres")]
mod tokio_postgres;
