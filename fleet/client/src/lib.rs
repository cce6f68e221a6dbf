//! A client for `idgen serve` that prefetches ids and sequence numbers in batches.
//! You need this crate only to fetch ids from a server; `idgen::Ids` generates them in-process.
//!
//! ```no_run
//! use idgen_client::Client;
//! use idgen_snowflake::Snowflake;
//!
//! let client = Client::new(["http://ids-1:7474", "http://ids-2:7474"])?;
//! let ids = client.ids::<Snowflake>();
//! assert_ne!(ids.generate()?, ids.generate()?);
//! # Ok::<(), idgen_client::Error>(())
//! ```
//!
//! A [`Client`] manages the server connections. [`Ids`] buffers the ids of one namespace, and
//! [`Sequence`] the numbers of one sequence. Each method that can wait has an `_async` form for any
//! runtime.
//!
//! Alternatively, use a [`Lender`] to borrow a node id from the servers and generate ids locally.
//!
//! # How an id reaches the caller
//!
//! | module | job |
//! |---|---|
//! | `lane` | a few ids that a busy thread sets aside, so that it can take them without a lock |
//! | `supply` | fills lanes from the `buffer` or a local `fallback` generator, or waits for ids |
//! | `refill` | one thread fetches batches; another discards old ids and ends waits that time out |
//! | `rotation` | chooses a server; each has a circuit `breaker` and a `ceiling` on batch size |
//! | `source`, `transport` | sends requests and validates responses |
//!
//! Architecture invariant: only the fetcher thread sends a buffer's requests, and it does not
//! hold the buffer's lock during a request, so a slow server cannot block the buffered ids.
//!
//! Architecture invariant: a forked child never uses its parent's ids, locks or connections.

#![cfg_attr(docsrs, feature(doc_cfg))]

/// The crate's README, with its example as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;

mod batch;
mod breaker;
mod buffer;
mod ceiling;
mod client;
mod error;
mod fallback;
mod ids;
mod lane;
mod lender;
mod refill;
mod rotation;
mod sequence;
mod settings;
mod source;
mod status;
mod supply;
mod transport;

pub use client::{Builder, Client};
pub use error::Error;
pub use ids::Ids;
pub use lender::Lender;
#[cfg(feature = "simulation")]
pub use lender::Simulation;
pub use sequence::Sequence;
pub use status::{ServerStatus, Status};
