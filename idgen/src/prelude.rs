//! The items that most programs need. Import them with `use idgen::prelude::*`.
//!
//! ```
//! # #[cfg(all(feature = "snowflake", feature = "uuid", feature = "lease"))] {
//! use idgen::prelude::*;
//!
//! let event: Id<UuidV7> = UuidV7::generate(); // needs no setup
//!
//! let ids = Ids::<Snowflake>::from_env()?; // leases a node id for this process
//! let order: Id<Snowflake> = ids.generate()?;
//! assert!(event < UuidV7::generate() && order < ids.generate()?);
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! | to | use |
//! |---|---|
//! | generate ids | [`Ids`], or [`AnyIds`] to choose the scheme at run time |
//! | store, parse and print an id | [`Id`] |
//! | choose a 128-bit scheme that needs no setup | [`UuidV7`] or [`Ulid`], which sort by time, or [`UuidV4`], which is random |
//! | choose a 64-bit scheme that fits a `BIGINT` | [`Snowflake`], [`Sonyflake`], or [`Sharded`] to embed a shard |
//! | order events causally across processes | [`Lamport`], [`Hlc`] |
//! | give order ids and user ids different types | [`TypedId`], [`Entity`] |
//! | count 1, 2, 3 across replicas | `Sequence`, with the `sequence` feature |
//! | encrypt ids in URLs | `Public` and `PublicIds`, with the `public` feature |
//! | write code for any scheme or generator | [`IdScheme`], [`Generator`] |
//!
//! Each scheme is available only if its Cargo feature is enabled. If another glob import, such as
//! `sonyflake::*`, has one of these names too, import the one that you want by name.

#[doc(no_inline)]
pub use idgen_core::generator::Generator;
#[doc(no_inline)]
pub use idgen_core::typed::{Entity, TypedId};
#[doc(no_inline)]
pub use idgen_core::{Id, IdScheme};

#[cfg(feature = "public")]
#[doc(no_inline)]
pub use crate::public::{Public, PublicIds};
#[cfg(feature = "lease")]
#[doc(no_inline)]
pub use crate::{AnyIds, Ids};
#[cfg(feature = "sequence")]
#[doc(no_inline)]
pub use crate::{Sequence, Serial};
#[cfg(feature = "wide")]
#[doc(no_inline)]
pub use idgen_128::{Nano128, Ulid};
#[cfg(feature = "instagram")]
#[doc(no_inline)]
pub use idgen_instagram::{Instagram, Sharded};
#[cfg(feature = "lamport")]
#[doc(no_inline)]
pub use idgen_lamport::{Hlc, Lamport};
#[cfg(feature = "snowflake")]
#[doc(no_inline)]
pub use idgen_snowflake::Snowflake;
#[cfg(feature = "sonyflake")]
#[doc(no_inline)]
pub use idgen_sonyflake::Sonyflake;
#[cfg(feature = "uuid")]
#[doc(no_inline)]
pub use idgen_uuid::{UuidV1, UuidV4, UuidV6, UuidV7};
