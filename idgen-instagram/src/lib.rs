//! Ids that embed a shard number: Instagram's layout, and a variant for apps with several replicas.
//!
//! Most programs should use this crate through the `instagram` feature of `idgen`, and generate ids
//! with `idgen::Ids`. It leases each node id from a store, so processes that share the store cannot
//! issue the same ids.
//!
//! | to | see |
//! |---|---|
//! | generate ids for any shard, in any process | [`Sharded`] |
//! | generate ids with one writer per shard, or decode Instagram ids | [`Instagram`] |
//! | find the server of a key, a shard or an id; add servers; move shards | `Router`, `Plan` |
//! | run one generator for each shard of a server, and hand shards over | `Host` |
//! | generate plain numbers that interleave: odd and even, or every N-th | [`Stride`] |
//!
//! Without `idgen`, you can build a generator for a fixed shard. Nothing guards that shard: if a
//! second generator uses it, in this process or another, the two issue duplicate ids.
//!
//! ```
//! use idgen_core::generator::{Generator, Shared};
//! use idgen_instagram::Instagram;
//!
//! let ids = Shared::<Instagram>::builder().node(1_341).shared()?;
//! assert_eq!(ids.generate()?.field("shard"), Some(1_341));
//! # Ok::<(), Box<dyn core::error::Error>>(())
//! ```
//!
//! # What uniqueness depends on
//!
//! [`Sharded`] ids depend on a node id, as snowflakes do. The rest of this page is about [`Instagram`].
//!
//! Two ids are equal only if they have the same shard and the same position (tick and sequence). A
//! shard has one generator at a time. When the shard moves, its old server releases it before the
//! new server accepts it. The new generator starts at the first tick that the old generator did not
//! use.
//!
//! Ids can still repeat in two cases: if an operator starts the same shard on two servers, or if
//! the clock is set back across a restart. To prevent the second case, start the shard with
//! `Host::start_in`, in a range of ticks (a window) that a store has granted.
//!
//! # Signed integers
//!
//! The layout uses all 64 bits. At 2046-06-27T17:00:49.497Z, the highest bit becomes 1, and a
//! signed BIGINT then holds negative numbers. The first of them is -9223372036854775808, which
//! sorts before all earlier ids. The ids stay distinct and equality still works, but order and
//! range scans break. Before that date, move to an unsigned column or to a layout with an unused
//! highest bit. Existing ids stay as they are.
//!
//! # Features
//!
//! - `std` (default): generators that use the operating system's clock, and the catalog entries.
//! - `router` (default): `Router`, `Host`, and key hashing.
//! - `serde`: serialises routers and handovers, so that you can store and send them.

#![cfg_attr(docsrs, feature(doc_cfg))]
#![cfg_attr(not(any(feature = "std", test)), no_std)]

/// Runs the example in the crate's README as a doctest.
#[cfg(all(doctest, feature = "std"))]
#[doc = include_str!("../README.md")]
pub struct Readme;

#[cfg(feature = "router")]
mod host;
mod instagram;
#[cfg(feature = "router")]
mod plan;
#[cfg(feature = "router")]
mod ring;
#[cfg(feature = "router")]
mod router;
mod shard;
mod sharded;
#[cfg(feature = "std")]
mod stride;

#[cfg(feature = "router")]
pub use host::{AcceptError, Handover, Host, HostError};
/// A re-export of the generators and id types, for programs that depend only on this crate.
pub use idgen_core;
pub use instagram::Instagram;
#[cfg(feature = "router")]
pub use plan::{Change, Move, Plan};
#[cfg(feature = "router")]
pub use ring::hash_of_key;
#[cfg(feature = "router")]
pub use router::{Router, RouterError};
pub use shard::{Shard, ShardError};
pub use sharded::Sharded;
#[cfg(feature = "std")]
pub use stride::{Retired, Stride, StrideError};

#[cfg(feature = "std")]
use idgen_core::catalog::Entry;

/// The catalog entries for this crate's schemes. The entry for [`Sharded`] has no generator,
/// because each of its ids needs a shard from the caller.
#[cfg(feature = "std")]
pub const CATALOG: &[Entry] = &[
    Entry::positional::<Instagram>(
        "8,192 logical shards, 1,024 ids a millisecond each; negative as BIGINT from 2046-06-27 on",
        "Instagram Engineering, Sharding & IDs at Instagram, 2012",
        "one generator for each logical shard, and windows of time that never overlap",
    ),
    Entry::new::<Sharded>(
        "ids for any of 1,024 shards, from each of 62 nodes",
        "idgen",
        "the node id, and windows of time that never overlap for one node id",
    ),
];

/// [`CATALOG`] as a static, so that this crate compiles the generators instead of its dependents.
#[cfg(feature = "std")]
#[doc(hidden)]
pub static COMPILED_CATALOG: &[Entry] = CATALOG;
