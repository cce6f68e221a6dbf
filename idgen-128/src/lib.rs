//! ULIDs, and 128-bit ids with nanosecond timestamps.
//!
//! Most programs use this crate through the `wide` feature of `idgen`. ULIDs need no setup.
//! Generate [`Nano128`] ids with `idgen::Ids`, which leases a node id from a store.
//!
//! | scheme | contents | needs |
//! |---|---|---|
//! | [`Nano128`] | 64-bit nanosecond timestamp, 48-bit node id, 16-bit sequence | a node id, time windows |
//! | [`Ulid`] | 48-bit millisecond timestamp, 80 random bits | nothing |
//!
//! This example gives `Nano128` a fixed node id. Nothing guards that node id: if a second generator
//! uses it, the two can issue duplicate ids.
//!
//! ```
//! # #[cfg(feature = "std")] {
//! use idgen_128::{Nano128, Ulid};
//! use idgen_core::generator::Generator;
//!
//! let ids = Nano128::builder().node(7).ticked()?;
//! assert!(ids.generate()? < ids.generate()?);
//!
//! assert!(Ulid::generate().to_string() < Ulid::generate().to_string());
//! # }
//! # Ok::<(), Box<dyn core::error::Error>>(())
//! ```
//!
//! The `ulid` feature of `idgen-core` converts 128-bit ids to and from `ulid::Ulid`. Converting
//! from `ulid::Ulid` fails if the bits are not a valid id of the scheme.
//!
//! # What uniqueness depends on
//!
//! - [`Nano128`]: like a snowflake, on the node id and its windows, which are the ranges of time in
//!   which the node id may issue ids. These windows never overlap.
//! - [`Ulid`]: on random bits from a cryptographically secure source. `Ulid::generate` and
//!   `idgen::Ids` draw 60 new bits for each id.
//!   The monotonic generator (`Ulid::generator`) draws 80 bits once per
//!   millisecond, and then counts up. After a fork, parent and child draw different bits. One
//!   generator never issues an id twice.
//!
//! # Features
//!
//! `std` (default): generators, and the catalog entries.

#![cfg_attr(docsrs, feature(doc_cfg))]
#![cfg_attr(not(any(feature = "std", test)), no_std)]

/// Runs the example in the crate's README as a doctest.
#[cfg(all(doctest, feature = "std"))]
#[doc = include_str!("../README.md")]
pub struct Readme;

mod nano128;
mod ulid;

pub use nano128::Nano128;
pub use ulid::Ulid;

#[cfg(feature = "std")]
use idgen_core::{Id, blueprint::Inlined, catalog::Entry, generator::Monotonic};

/// The catalog entries for this crate's schemes.
#[cfg(feature = "std")]
pub const CATALOG: &[Entry] = &[
    Entry::new::<Nano128>(
        "nanoseconds from 1970 to 2554, 281 trillion nodes",
        "idgen's own 128-bit layout, with nanosecond timestamps",
        "the node id, and windows of time that never overlap for one node id",
    )
    .made_by(Inlined::<Nano128>::boxed),
    Entry::new::<Ulid>(
        "milliseconds and 80 random bits, as 26 characters that sort by time",
        "github.com/ulid/spec",
        "60 random bits, and a counter that starts at a random value in each millisecond",
    )
    .made_by(Inlined::<Ulid>::boxed)
    .followed_by(|word| Some(Monotonic::<Ulid>::successor(Id::from_word(word).ok()?)?.word()))
    .without_node(),
];

/// [`CATALOG`] as a static, so that this crate compiles the generators instead of its dependents.
#[cfg(feature = "std")]
#[doc(hidden)]
pub static COMPILED_CATALOG: &[Entry] = CATALOG;
