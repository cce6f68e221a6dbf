//! Lets sqlx read and write ids. Each database has one file.

#[cfg(feature = "sqlx09-mysql")]
mod mysql;
#[cfg(feature = "sqlx09-postgres")]
mod postgres;
#[cfg(feature = "sqlx09-sqlite")]
mod sqlite;
mod wrappers;
