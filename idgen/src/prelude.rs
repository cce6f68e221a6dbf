//! The items that most programs need.
//!
//! ```
//! # #[cfg(all(feature = "snowflake", feature = "uuid", feature = "lease"))] {
//! use idgen::prelude::*;
//!
//! let event = UuidV7::generate(); // needs no set-up
//!
//! let ids = Ids::<Snowflake>::from_env()?; // leases a node id for this process
//! let order = ids.generate()?;
//! assert!(event < UuidV7::generate() && order < ids.generate()?);
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! The prelude has the handles `Ids` and `AnyIds`, the types and traits of ids, and the main schemes
//! of each enabled family. If another `*` import has one of these names too, such as `sonyflake::*`,
//! import the one that you mean by its name.

#[doc(no_inline)]
pub use idgen_core::generator::Generator;
#[doc(no_inline)]
pub use idgen_core::typed::{Entity, TypedId};
#[doc(no_inline)]
pub use idgen_core::{Id, IdScheme};

#[cfg(feature = "public")]
pub use crate::public::PublicIds;
#[cfg(feature = "lease")]
#[doc(no_inline)]
pub use crate::{AnyIds, Ids};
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

#[doc(hidden)]
pub use crate::compat::in_prelude::*;
