//! Snowflake ids: a timestamp (tick), a node id (worker ID) and a sequence number in 64 bits.
//!
//! Most programs should use this crate through the `snowflake` feature of `idgen`, and generate ids
//! with `idgen::Ids::<Snowflake>::from_env()`. `Ids` leases a node id from a store, so processes
//! that share the store cannot issue the same ids.
//!
//! [`Snowflake`] is idgen's default layout. The presets match the ids of existing systems:
//! [`Twitter`], [`Discord`], [`Mastodon`], [`Leaf`] and [`Baidu`]. [`Js53`] ids have at most 53
//! bits, so a JavaScript number holds them exactly.
//!
//! Without `idgen`, you can build a generator with a fixed node id. Nothing guards that node id: if
//! a second generator uses it, in this process or another, the two issue duplicate ids.
//!
//! ```
//! use idgen_core::generator::{Generator, Shared};
//! use idgen_snowflake::Snowflake;
//!
//! let ids = Shared::<Snowflake>::builder().node(7).shared()?;
//! let id = ids.generate()?;
//! assert_eq!((id.field("datacenter"), id.field("worker")), (Some(0), Some(7)));
//! println!("{}", id.inspect());
//! # Ok::<(), Box<dyn core::error::Error>>(())
//! ```
//!
//! # What uniqueness depends on
//!
//! Two ids are equal only if they have the same node id and the same position (tick and sequence).
//! A generator issues each position once. If several generators use the same node id one after the
//! other, each needs its own range of ticks (a window), and these windows must not overlap.
//!
//! You can also use a fixed node id without a store that records windows. This is safe under two
//! conditions: no two generators use the node id at the same time, and the clock is not set back
//! across a restart.
//!
//! A fixed node id does not protect against assigning one node id to two generators, or against
//! cloning a running virtual machine.

#![cfg_attr(docsrs, feature(doc_cfg))]
#![cfg_attr(not(any(feature = "std", test)), no_std)]

/// Runs the example in the crate's README as a doctest.
#[cfg(all(doctest, feature = "std"))]
#[doc = include_str!("../README.md")]
pub struct Readme;

pub mod others;
mod presets;
mod snowflake;

/// A re-export of the generators and id types, for programs that depend only on this crate.
pub use idgen_core;
pub use presets::{Baidu, Discord, Js53, Leaf, Mastodon, Twitter};
pub use snowflake::Snowflake;

#[cfg(feature = "std")]
use idgen_core::catalog::Entry;

/// The catalog entries for this crate's schemes.
#[cfg(feature = "std")]
pub const CATALOG: &[Entry] = &[
    Entry::positional::<Snowflake>(
        "1,022 nodes, 4,096 ids a millisecond each, from 2020 to 2089",
        "idgen; after Twitter's Snowflake, 2010",
        NODE_AND_WINDOW,
    ),
    Entry::positional::<Twitter>(
        "Twitter's and X's ids since November 2010",
        "github.com/twitter-archive/snowflake, tag snowflake-2010, IdWorker.scala",
        NODE_AND_WINDOW,
    ),
    Entry::positional::<Discord>(
        "ids of Discord's users, messages and guilds; all 64 bits",
        "discord.com/developers/docs/reference#snowflakes",
        NODE_AND_WINDOW,
    ),
    Entry::positional::<Mastodon>(
        "ids of Mastodon's statuses and accounts; no node id, so only one generator",
        "github.com/mastodon/mastodon, lib/mastodon/snowflake.rb",
        "one generator at a time, with windows of time that never overlap",
    ),
    Entry::positional::<Leaf>(
        "ids of Meituan's Leaf in snowflake mode",
        "github.com/Meituan-Dianping/Leaf, SnowflakeIDGenImpl.java",
        NODE_AND_WINDOW,
    ),
    Entry::positional::<Baidu>(
        "ids of Baidu's UidGenerator with its default settings, which ended in 2024",
        "github.com/baidu/uid-generator, DefaultUidGenerator.java",
        NODE_AND_WINDOW,
    ),
    Entry::positional::<Js53>(
        "62 nodes, 64 ids a millisecond each, exact as a JavaScript number",
        "idgen; ECMA-262, Number.MAX_SAFE_INTEGER",
        NODE_AND_WINDOW,
    ),
];

/// [`CATALOG`] as a static, so that this crate compiles the generators instead of its dependents.
#[cfg(feature = "std")]
#[doc(hidden)]
pub static COMPILED_CATALOG: &[Entry] = CATALOG;

#[cfg(feature = "std")]
const NODE_AND_WINDOW: &str = "the node id, and windows of time that never overlap for one node id";
