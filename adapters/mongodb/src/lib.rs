//! Dual write and backfill for MongoDB, using the official driver.
//!
//! [`Fields`] identifies a pair of old and new id fields, and builds the filters and updates for
//! [`idgen_dual`]. [`MongoStore`] stores the phase record and supports the
//! [`Backfill`](idgen_dual::Backfill). [`BsonId`] defines an id's BSON representation, and the
//! [`serde`] module applies it to struct fields.
//!
//! ```
//! use idgen::dual::{Known, Moment, New, Old, Phase};
//! use idgen_mongodb::Fields;
//! use mongodb::bson::doc;
//!
//! let buyer = Fields::<i64, String>::new("orders", "buyer.number", "buyer.key")?;
//! let ada = Known { old: Some(Old(7)), new: Some(New("ada".to_owned())) };
//! let update = Moment::of(Phase::DualWrite).set_reference(ada)?;
//! assert_eq!(buyer.update(update), doc! { "$set": { "buyer.number": 7_i64, "buyer.key": "ada" } });
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! `adapters/mongodb/README.md` in the repository has a complete example.

mod backfill;
mod bulk;
mod cursor;
mod encoding;
mod entry;
mod error;
mod fields;
mod id;
mod indexes;
mod lookup;
mod path;
mod phase;
mod sample;
pub mod serde;
mod store;
mod twins;
mod write;

pub use entry::Location;
pub use error::Error;
pub use fields::Fields;
pub use id::BsonId;
pub use store::MongoStore;
pub use twins::IndexReport;
