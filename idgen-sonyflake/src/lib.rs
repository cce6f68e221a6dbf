//! Sonyflake ids: a timestamp in 10 ms ticks, a sequence number and a machine id in 63 bits.
//!
//! Most programs should use this crate through the `sonyflake` feature of `idgen`, and generate ids
//! with `idgen::Ids::<Sonyflake>::from_env()`. `Ids` leases a machine id from a store, so processes
//! that share the store cannot issue the same ids.
//!
//! [`Sonyflake`] has the layout and epoch of version 1 of Sony's library, and [`SonyflakeV2`] has
//! the defaults of version 2. [`Settings`] lets you choose the field widths, the tick length and
//! the start time, as version 2 does.
//!
//! Without `idgen`, you can build a generator with a fixed machine id. Nothing guards that machine
//! id: if a second generator uses it, in this process or another, the two issue duplicate ids.
//!
//! ```
//! use idgen_core::generator::{Generator, Shared};
//! use idgen_sonyflake::Sonyflake;
//!
//! let ids = Shared::<Sonyflake>::builder().node(515).shared()?;
//! assert_eq!(ids.generate()?.field("machine"), Some(515));
//! # Ok::<(), Box<dyn core::error::Error>>(())
//! ```
//!
//! # What uniqueness depends on
//!
//! Two ids are equal only if they have the same machine id and the same position (tick and
//! sequence). A generator issues each position once. If several generators use the same machine id
//! one after the other, each needs its own range of ticks (a window), and these windows must not
//! overlap.
//!
//! A machine id can be the low 16 bits of a private address ([`machine_id_from_private_ipv4`]).
//! This is not always unique: the same bits can occur in different networks, behind NAT, and in
//! containers with their own addresses.
//!
//! # Features
//!
//! - `std` (default): generators that use the operating system's clock. Also `CATALOG`, which lets
//!   programs choose a scheme at run time.
//! - `private-ip`: the `private_ipv4` function, which finds the host's address.

#![cfg_attr(docsrs, feature(doc_cfg))]
#![cfg_attr(not(any(feature = "std", test)), no_std)]

/// Runs the example in the crate's README as a doctest.
#[cfg(all(doctest, feature = "std"))]
#[doc = include_str!("../README.md")]
pub struct Readme;

mod machine;
mod settings;
mod sonyflake;

/// A re-export of the generators and id types, for programs that depend only on this crate.
pub use idgen_core;
#[cfg(feature = "private-ip")]
pub use machine::{PrivateIpError, private_ipv4};
pub use machine::{PublicAddressError, machine_id_from_private_ipv4};
pub use settings::{Settings, SettingsError};
pub use sonyflake::{Sonyflake, SonyflakeV2};

#[cfg(feature = "std")]
use idgen_core::catalog::Entry;

/// The catalog entries for this crate's schemes.
#[cfg(feature = "std")]
pub const CATALOG: &[Entry] = &[
    Entry::positional::<Sonyflake>(
        "65,534 machines, 256 ids per 10 ms each, from 2014 to 2188",
        "github.com/sony/sonyflake, sonyflake.go",
        MACHINE_AND_WINDOW,
    ),
    Entry::positional::<SonyflakeV2>(
        "Sonyflake's version 2 with its default settings: the same layout, from 2025",
        "github.com/sony/sonyflake, v2/sonyflake.go",
        MACHINE_AND_WINDOW,
    ),
];

/// [`CATALOG`] as a static, so that this crate compiles the generators instead of its dependents.
#[cfg(feature = "std")]
#[doc(hidden)]
pub static COMPILED_CATALOG: &[Entry] = CATALOG;

#[cfg(feature = "std")]
const MACHINE_AND_WINDOW: &str =
    "the machine id, and windows of time that never overlap for one machine id";
