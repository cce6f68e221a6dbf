//! What the tests with real programs and servers share. This crate is not published.
//!
//! | a test needs | it uses |
//! |---|---|
//! | a server that it can kill, freeze or restore | `Redis`, `Postgres`, `MySql`, `PgBouncer`, `Pgpool`, `Etcd`, `ZooKeeper` |
//! | the same for another program | `Daemon` |
//! | a fault of the network, or reads that reach a replica | [`Proxy`] |
//! | to start one of our programs | [`isolated`] |
//! | to run itself again in a child process | [`rerun()`] |
//! | every scheme, built in or not | [`every_scheme`] |
//! | to wait | [`wait_until`] |
//! | numbers from a seed | `SplitMix64` of `idgen-testkit` |
//!
//! A server listens on the loopback interface, and ends when its value is dropped. `scripts/test`
//! installs the programs. It also starts servers for the tests that leave a server unharmed.

#![allow(
    clippy::unwrap_used,
    clippy::missing_panics_doc,
    reason = "a test that cannot be set up should panic"
)]

mod daemon;
mod environment;
mod port;
mod proxy;
mod rerun;
mod schemes;
#[cfg(unix)]
mod servers;
mod split;
mod wait;

pub use daemon::Daemon;
pub use environment::{isolated, zone_at_noon};
pub use port::free_port;
pub use proxy::{Chunk, Fate, Proxy};
pub use rerun::{output_of, rerun};
pub use schemes::{Listed, every_scheme};
#[cfg(unix)]
pub use servers::*;
pub use wait::{PATIENCE, wait_until};
