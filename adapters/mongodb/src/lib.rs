//! Dual write and its backfill on MongoDB, through the official driver.
//!
//! [`Fields`] names the two fields of a record's ids or of a reference, and turns the decisions of
//! [`idgen_dual`] into filters and updates. [`MongoStore`] is the store for the
//! [`Backfill`](idgen_dual::Backfill), and keeps the phase. [`BsonId`] says how an id is stored,
//! and the module [`serde`] stores the ids of a struct in that form.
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
//! `docs/guides/dual-write-mongodb.md` in the repository has a whole program.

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
