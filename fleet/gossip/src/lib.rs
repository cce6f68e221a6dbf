//! Detects duplicate node ids and clock skew between processes.
//! Most programs use this crate through the `gossip` feature of `idgen`.
//!
//! The processes of a fleet tell each other over UDP which node ids they hold, with their windows,
//! rates and clocks. If two hold the same node id, the newer holder releases it, and both report
//! the range of ids that may have repeated. `docs/guides/gossip.md` is the manual.
//!
//! ```
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let folder = tempfile::tempdir()?;
//! # let folder = folder.path();
//! use idgen_core::generator::{Builder, Generator};
//! use idgen_gossip::Settings;
//! use idgen_lease::{FileStore, Lease};
//! use idgen_snowflake::Snowflake;
//!
//! let gossip = Settings::new("127.0.0.1:0".parse()?).join()?; // the first member of a fleet
//! let ids = Lease::of::<Snowflake>(gossip.store(FileStore::new(folder)))
//!     .start(|settings| Builder::<Snowflake>::new().settings(settings).shared())?;
//! let id = ids.generate()?;
//! assert_eq!(*gossip.status().members[0].holdings[0].nodes.start(), id.node());
//! # Ok(())
//! # }
//! ```
//!
//! | type | purpose |
//! |---|---|
//! | [`Settings`] | the builder: addresses, the secret, metrics and a log |
//! | [`Gossip`] | this process as a *member* of a fleet; [`Gossip::store`] monitors a store |
//! | [`Status`] | what the member knows: each [`Member`] with its [`Holding`]s, and each [`Conflict`] |
//!
//! Membership and failure detection use the SWIM protocol from the `foca` crate. Each member also
//! *visits* the others in turn, to exchange reports and clock readings.
//!
//! Architecture invariant: gossip can veto a node id or window, but only the store can grant one.
//! Neither a message nor its loss can therefore cause a duplicate that the store alone would have
//! prevented.

#![cfg_attr(docsrs, feature(doc_cfg))]

/// The crate's README, with its example as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;

mod claim;
mod clock;
mod conflict;
mod envelope;
mod gossip;
mod ledger;
mod message;
mod peers;
mod protocol;
mod running;
mod seeds;
mod settings;
mod status;
mod store;
mod swim;

pub use conflict::{Conflict, Span};
pub use gossip::Gossip;
pub use settings::{SECRET_VARIABLE, Settings};
pub use status::{Holding, Member, Status};
