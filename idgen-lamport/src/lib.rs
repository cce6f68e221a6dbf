//! Ids from logical clocks: if one event happened before another, its id is smaller.
//!
//! Most programs should use this crate through the `lamport` feature of `idgen`, and generate ids
//! with `idgen::Ids`. It leases a node id, and records the clock's progress so that a restart
//! repeats no ids.
//!
//! | scheme | contents | needs |
//! |---|---|---|
//! | [`Lamport`] | a sign bit, a 53-bit counter, a 10-bit node id | a node id, and windows |
//! | [`Hlc`] | a 48-bit millisecond timestamp, a 16-bit counter, a 64-bit node id | nothing, or a node id |
//!
//! Like most generators, both schemes take their ids from a counter that only grows. When a
//! [`LogicalClock`] observes the id in a message, it raises its counter above that id. A hybrid
//! clock ([`Hlc`]) also raises its counter as time passes, and rejects ids that are too far in the
//! future. A Lamport clock ignores time.
//!
//! This example uses fixed node ids and always counts from 0. It would repeat its ids after a
//! restart, or if another process used the same node ids.
//!
//! ```
//! # #[cfg(feature = "std")] {
//! use idgen_core::Window;
//! use idgen_lamport::{Lamport, LogicalClock};
//!
//! let here = Lamport::builder().node(1).window(Window::from_start(0)).shared()?;
//! let there = Lamport::builder().node(2).window(Window::from_start(0)).shared()?;
//!
//! let (_, sent) = (here.tick()?, here.tick()?);
//! there.observe(sent)?; // the message arrives
//! let received = there.tick()?;
//! assert!(sent < received && received.tick() == sent.tick() + 1);
//! # }
//! # Ok::<(), Box<dyn core::error::Error>>(())
//! ```
//!
//! # What uniqueness depends on
//!
//! - [`Lamport`]: the node id, and ranges of counter values (windows) that never overlap for one
//!   node id. After a restart, a Lamport clock has no physical time to tell it where to continue,
//!   so it cannot be built without a window.
//! - [`Hlc`]: a random 64-bit node id for each clock, or a node id that you assign, as for a
//!   snowflake.
//!
//! `idgen::Ids` handles both, including after a fork. If you build a clock yourself, a forked
//! child's copy issues no ids. The child must be granted its own window, or make a new clock.
//!
//! # Features
//!
//! `std` (default): logical clocks that use the operating system's time and random node ids, and
//! the catalog entries.

#![cfg_attr(docsrs, feature(doc_cfg))]
#![cfg_attr(not(any(feature = "std", test)), no_std)]

/// Runs the example in the crate's README as a doctest.
#[cfg(all(doctest, feature = "std"))]
#[doc = include_str!("../README.md")]
pub struct Readme;

mod clock;
mod error;
mod hlc;
mod lamport;
mod observed;

pub use clock::LogicalClock;
pub use error::ObserveError;
pub use hlc::Hlc;
pub use lamport::Lamport;
#[doc(hidden)]
pub use observed::Observed;

#[cfg(feature = "std")]
use idgen_core::{blueprint::Inlined, catalog::Entry};

/// The catalog entries for this crate's schemes.
///
/// [`Lamport::builder`] needs a *window*, a range of counter values that you have recorded durably.
/// The catalog's generator also works without one. Its counter then follows the system clock, in
/// microseconds since 1970. After a restart, a generator with the same node id therefore starts
/// above all earlier ids, provided that the system clock was not set back.
#[cfg(feature = "std")]
pub const CATALOG: &[Entry] = &[
    Entry::new::<Lamport>(
        "a count of events, greater than every count observed",
        "L. Lamport, Time, Clocks, and the Ordering of Events, 1978",
        "the node id, and windows of counters that never overlap for one node id",
    )
    .made_by(lamport::generator),
    Entry::new::<Hlc>(
        "milliseconds where clocks agree, a count of events where they do not",
        "Kulkarni et al., Logical Physical Clocks, 2014",
        "a random 64-bit node id per clock; or a given node id, and windows that never overlap",
    )
    .made_by(Inlined::<Hlc>::boxed)
    .without_node(),
];

/// [`CATALOG`] as a static, so that this crate compiles the generators instead of its dependents.
#[cfg(feature = "std")]
#[doc(hidden)]
pub static COMPILED_CATALOG: &[Entry] = CATALOG;
