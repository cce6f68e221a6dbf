//! Lets sqlx read and write ids.
//!
//! Each database has one file, which is compiled once for each version of sqlx. A file takes the
//! crate, and whatever differs between the versions, from its parent module.

#![allow(clippy::duplicate_mod, reason = "each version of sqlx has its own traits")]

#[cfg(any(feature = "sqlx-mysql", feature = "sqlx-postgres", feature = "sqlx-sqlite"))]
#[path = "."]
mod v08 {
    use ::sqlx08 as sqlx;

    #[cfg(feature = "sqlx-mysql")]
    mod mysql;
    #[cfg(feature = "sqlx-postgres")]
    mod postgres;
    #[cfg(feature = "sqlx-sqlite")]
    mod sqlite;
    mod wrappers;

    type Arguments<'q, DB> = <DB as sqlx::Database>::ArgumentBuffer<'q>;
}

#[cfg(any(feature = "sqlx09-mysql", feature = "sqlx09-postgres", feature = "sqlx09-sqlite"))]
#[path = "."]
mod v09 {
    use ::sqlx;

    #[cfg(feature = "sqlx09-mysql")]
    mod mysql;
    #[cfg(feature = "sqlx09-postgres")]
    mod postgres;
    #[cfg(feature = "sqlx09-sqlite")]
    mod sqlite;
    mod wrappers;

    type Arguments<'q, DB> = <DB as sqlx::Database>::ArgumentBuffer;
}
