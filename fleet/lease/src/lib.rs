//! Leases node ids from a store, so that ids stay unique across processes and restarts.
//! Most programs do not need this crate, because `idgen::Ids` holds a lease for them. Use it, as
//! `idgen::lease`, for advanced settings or a custom store.
//!
//! A *window* is a range of ticks in which one holder of a node id may issue ids. The store records
//! a window durably before any id from the window is issued. The next window of that node id starts
//! at or after the recorded end, whichever process gets the node id. Ids therefore stay unique
//! despite wrong clocks, pauses, crashes and restarts.
//!
//! ```
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let folder = tempfile::tempdir()?;
//! # let folder = folder.path();
//! use idgen_core::generator::{Builder, Generator, Shared};
//! use idgen_lease::{FileStore, Lease};
//! use idgen_snowflake::Snowflake;
//!
//! let ids = Lease::of::<Snowflake>(FileStore::new(folder))
//! #   .interval(idgen_lease::Interval::Time(std::time::Duration::from_millis(20)))
//!     .start(|settings| Builder::<Snowflake>::new().settings(settings).shared())?;
//! assert!(ids.generate()? < ids.generate()?); // as fast as without a lease
//! # Ok(())
//! # }
//! ```
//!
//! | item | purpose |
//! |---|---|
//! | [`Realm`] | a namespace, and the scheme whose ids are unique in it |
//! | [`Store`] | records where each node id's last window ends; [`FileStore`] needs only a folder |
//! | [`Hold`] | the exclusive right to use a node id, or a block of node ids |
//! | [`Lease`] | the builder; [`Lease::start`] takes a node id and builds the generator |
//! | [`Leased`] | the generator; a background thread renews its window well before it ends |
//! | [`Idle`] | whether a lease stops renewing its window (*rests*) while it is idle |
//! | [`fleet`], [`moving`] | a store's identity, range and reserve of node ids, and its move to another store |
//! | [`change`] | a new layout, range or window for a running fleet, by vote |
//! | [`Health`] | whether windows are renewed, and if not, when ids will run out |
//!
//! Async programs use [`Lease::start_async`] and [`Leased::generate_async`], on any runtime. With the
//! `tracing` feature, a lease logs its [events](Event), waits and health changes.
//!
//! Each hold has a [*term*](Hold::term), a number that grows whenever the node id gets a new
//! holder.
//!
//! # Recording ahead
//!
//! The store records a window's end, the *high-water mark*, before any id below the mark is issued.
//!
//! It would not be enough to record afterwards what was issued, for instance every 10,000 ids. The
//! ids since the last record would be forgotten in a crash, and the next process would repeat them
//! if its clock were behind. `tests/integration/checkpoints.rs` shows both approaches.
//!
//! # What it does not prevent
//!
//! - If a virtual machine is cloned, both copies can issue the rest of the current window. That is
//!   at most one [`Interval`], 2 s by default. If the store is cloned with the machine, all later
//!   ids can be duplicated as well.
//! - A store that is restored from an old backup has forgotten its latest windows. Ids can then
//!   repeat, if holders are running at the time or the clock was set back. A completely empty store
//!   delays new ids until forgotten windows have ended, so it is safe unless the clock was set
//!   back: see [`FileStore`].
//!
//! Architecture invariant: for every store, [`grant::next`] alone decides where a window begins,
//! and the [`choice`] module decides which free node id a holder gets.

#![cfg_attr(docsrs, feature(doc_cfg))]

/// The crate's README, with its example as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;

mod holder;
mod operator;
mod process;
mod rules;
mod stores;
mod text;

pub use holder::interval::Interval;
pub use holder::lease::Lease;
pub use holder::leased::Leased;
#[doc(hidden)]
pub use holder::on_thread::on_thread;
pub use holder::rest::Idle;
pub use holder::timer::pause;
#[doc(hidden)]
pub use idgen_address::{password, saved};
pub use idgen_core::ErrorKind;
pub use operator::{change, fleet, moving};
#[doc(hidden)]
pub use process::PerProcess;
#[doc(hidden)]
pub use rules::clock_offset::ClockOffset;
pub use rules::dated_tick::DatedTick;
pub use rules::error::{LeaseError, StoreError};
pub use rules::health::{Event, Health, ReserveHealth, Watch};
#[doc(hidden)]
pub use rules::health::{LeaseProbe, LeaseReport};
pub use rules::realm::{Block, Realm};
pub use rules::remedy::Remedy;
pub use rules::store::{Ask, Hold, NodeState, ReserveStore, Store, Wanted};
#[doc(hidden)]
pub use rules::verdict;
pub use rules::{choice, grant};
#[cfg(feature = "conformance")]
pub use stores::conformance;
pub use stores::folder::FileStore;
#[doc(hidden)]
pub use stores::folder::LockoutCheck;
#[doc(hidden)]
pub use stores::folder::{Disk, Folder, Lock, MemoryDisk, SystemDisk};
#[doc(hidden)]
pub use stores::remote;
#[doc(hidden)]
pub use text::{folder_name, shell, warning::warn};
