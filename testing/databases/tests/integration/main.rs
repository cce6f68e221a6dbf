//! The integration tests of this crate. They form one program, so that they are linked once.

#![allow(clippy::unwrap_used, reason = "a test that cannot be set up should panic")]

mod binary_formats;
mod columns;
mod diesel;
mod json_schemas;
mod rusqlite;
#[cfg(feature = "sea-orm")]
mod sea_orm;
mod sqlx;
mod tokio_postgres;
mod utoipa;
