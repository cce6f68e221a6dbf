//! SQL scripts for generating ids inside a database, and for reading their timestamps.
//!
//! [`Postgres`] creates a generator function for 64-bit schemes, and [`postgres_uuid_v7`] creates
//! one for UUIDv7. [`Times`] creates functions that convert between ids and times. This module only
//! returns the scripts, and never connects to a database.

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
