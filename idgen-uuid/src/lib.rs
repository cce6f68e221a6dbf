//! UUIDs as specified by RFC 9562.
//!
//! Most programs use this crate through the `uuid` feature of `idgen`. UUIDs need no node id, so
//! `UuidV7::generate()` is safe to call from any process without setup. `idgen::Ids` also supports
//! them, with the same interface as for other schemes.
//!
//! | version | contents | order |
//! |---|---|---|
//! | [`UuidV1`] | 100 ns since 1582, clock sequence, node | its text does not sort by time |
//! | [`UuidV3`], [`UuidV5`] | a hash of a name: MD5, SHA-1 | none |
//! | [`UuidV4`] | 122 random bits | none |
//! | [`UuidV6`] | as version 1, with the time first | strictly increasing per generator |
//! | [`UuidV7`] | Unix milliseconds, a counter, random bits | strictly increasing per generator |
//! | [`UuidV8`] | a SHA-256 of a name, or a 64-bit id | 64-bit ids keep their order |
//!
//! If in doubt, use version 7. Each type only accepts its own version. To hold any UUID, as
//! `uuid::Uuid` does, use [`Id<AnyUuid>`](AnyUuid).
//!
//! ```
//! # #[cfg(feature = "std")] {
//! use idgen_uuid::UuidV7;
//!
//! let (first, second) = (UuidV7::generate(), UuidV7::generate());
//! assert!(first < second && first.to_string() < second.to_string());
//! # }
//! ```
//!
//! To generate batches, change settings or use a test clock, create your own generator with
//! `UuidV7::generator()`.
//!
//! With the `uuid` feature of `idgen-core`, ids of every version convert to `uuid::Uuid`. The
//! conversion from `uuid::Uuid` checks the version.
//!
//! # What uniqueness depends on
//!
//! - Version 4 relies on random bits alone. They come from a cryptographically secure source, and
//!   a forked child gets different bits than its parent.
//! - Version 7, and versions 1 and 6 without a node id, also rely on random bits. In addition, a
//!   single generator never uses the same time and counter twice.
//! - Versions 1 and 6 with a node id work like a snowflake: generators with the same node id must
//!   use ranges of time (windows) that do not overlap.
//! - Name-based UUIDs (versions 3, 5 and 8) are unique as long as the names differ and their hashes
//!   do not collide.
//!
//! # Features
//!
//! - `std` (default): generators, and the catalog entries.
//! - `names` (default): name-based UUIDs, and [`Carrier`], which embeds a 64-bit id in a UUID.
//! - `light`: only `UuidV4::generate` and `UuidV7::generate`, for programs that must compile
//!   quickly. Without `std`, each id needs a system call to get random bits.
//!
//! # Source
//! RFC 9562, *Universally Unique IDentifiers (UUIDs)*, May 2024.

#![cfg_attr(docsrs, feature(doc_cfg))]
#![cfg_attr(not(any(feature = "std", test)), no_std)]

/// Runs the example in the crate's README as a doctest.
#[cfg(all(doctest, feature = "std"))]
#[doc = include_str!("../README.md")]
pub struct Readme;

mod any;
#[cfg(feature = "names")]
mod carrier;
#[cfg(feature = "std")]
mod catalog;
mod gregorian;
#[cfg(all(feature = "light", any(test, not(feature = "std"))))]
mod light;
#[cfg(feature = "names")]
mod namespace;
mod v1;
mod v3;
mod v4;
mod v5;
mod v6;
mod v7;
mod v8;

pub use any::AnyUuid;
#[cfg(feature = "names")]
pub use carrier::{Carrier, CarrierError};
#[cfg(feature = "std")]
pub use catalog::CATALOG;
#[doc(no_inline)]
pub use idgen_core::Id;
#[cfg(feature = "names")]
pub use namespace::{Namespace, UnknownNamespace};
pub use v1::UuidV1;
pub use v3::UuidV3;
pub use v4::UuidV4;
pub use v5::UuidV5;
pub use v6::UuidV6;
pub use v7::UuidV7;
pub use v8::UuidV8;

/// [`CATALOG`] as a static, so that this crate compiles the generators instead of its dependents.
#[cfg(feature = "std")]
#[doc(hidden)]
pub static COMPILED_CATALOG: &[idgen_core::catalog::Entry] = CATALOG;
