//! Ids and number ranges for programs in any language: the server behind `idgen serve`.
//! You need this crate only to embed the server in your own program.
//!
//! Every id comes from a generator in memory, and every number from a buffer. The server uses the
//! store only to reserve time windows and number ranges, so any number of replicas can share
//! a store. `docs/guides/server.md` is the manual.
//!
//! A program can offer the server as one of its own subcommands:
//!
//! ```no_run
//! #[derive(clap::Parser)]
//! enum Command {
//!     Serve(idgen_server::Arguments),
//! }
//!
//! let Command::Serve(arguments) = clap::Parser::parse();
//! idgen_server::run(&arguments)?;
//! # Ok::<(), idgen_server::Error>(())
//! ```
//!
//! Architecture invariant: the protocol modules (`http` and `redis`) only translate requests and
//! responses. They get all ids and numbers from `service`, which checks permissions and limits.

#![cfg_attr(docsrs, feature(doc_cfg))]

/// The examples of the client's manual, as tests. They need both `idgen-client` and `idgen`.
#[cfg(doctest)]
#[doc = include_str!("../../../docs/guides/client.md")]
pub struct ClientManual;

mod access;
mod advice;
mod arguments;
mod borrowers;
mod config;
mod data;
mod departure;
mod error;
mod failure_log;
mod generators;
mod gossip;
mod health;
mod http;
mod leap;
mod leftovers;
mod lender;
mod listener;
mod log;
mod memory;
mod monitor;
mod names;
mod numbers;
mod outage;
mod rate;
mod redis;
mod refusal;
mod scope;
mod served;
mod server;
mod service;
mod signals;
mod taken;
mod timed;
mod usage;

pub use arguments::{Arguments, EXAMPLES};
pub use config::check_file;
pub use error::Error;
pub use server::run;
