//! Dual write and backfill for Redis, for records that are hashes under keys such as `order:{id}`.
//!
//! A [`RedisStore`] is described by its key patterns, and by the fields that refer to other records.
//! It then holds the phase record, serves the operator's calls, and reads and writes each [`Record`]
//! as the phase requires.
//!
//! ```no_run
//! use idgen::dual::Dual;
//! use idgen::prelude::*;
//! use idgen_redis::RedisStore;
//!
//! let mut store = RedisStore::new("redis://127.0.0.1", "snowflakes")?
//!     .references("order:{id}", "customer", "customer:{id}")?;
//! let ids = Dual::connect(UuidV4::generate, Ids::<Snowflake>::from_env()?, store.clone())?;
//!
//! let ada = store.insert(&ids, "customer:{id}", &[("name", "Ada")], &[])?;
//! let order = store.insert(&ids, "order:{id}", &[("item", "tea")], &[("customer", &ada)])?;
//! let customer = store.follow(&ids, &order, "customer")?.ok_or("Ada was deleted")?;
//! assert_eq!(customer.field::<String>("name")?, "Ada");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! `docs/guides/dual-write.md` in the repository is the guide.

mod app;
mod backfill;
mod declarations;
mod error;
mod kind;
mod record;
mod server;
mod store;

pub use backfill::Location;
pub use error::Error;
pub use record::Record;
pub use store::RedisStore;

/// Compiles the examples in the guide as doctests.
#[cfg(doctest)]
#[doc = include_str!("../../../docs/guides/dual-write.md")]
pub struct Guide;
