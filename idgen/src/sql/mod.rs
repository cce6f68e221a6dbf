//! SQL functions that generate ids inside a database, and that read their times.
//!
//! [`Postgres`] writes a generator for any 64-bit scheme, [`postgres_uuid_v7`] one for UUIDv7, and
//! [`Times`] the conversions between ids and times. This module does not connect to a database.

mod column;
mod error;
mod name;
mod postgres;
mod text;
mod times;
mod uuid_v7;

pub use error::SqlError;
pub use name::{NamePart, split_name};
pub use postgres::Postgres;
pub use times::Times;
pub use uuid_v7::postgres_uuid_v7;
