//! Reads the address of a database, and connects to it.
//!
//! An [`Address`] takes what a dashboard or an ORM prints. Each of its options is honoured, or is
//! harmless and ignored, or is refused.
//!
//! Architecture invariant: no other crate of idgen parses the address of a SQL server, or chooses
//! how a connection to it is encrypted.

#![cfg_attr(docsrs, feature(doc_cfg))]

/// The crate's README, whose example is a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;

mod address;
#[cfg(any(feature = "mysql", feature = "postgres"))]
mod authority;
mod escapes;
mod kind;
#[cfg(feature = "mysql")]
pub mod mysql;
mod options;
#[cfg(feature = "postgres")]
pub mod postgres;
mod protection;
mod search_path;
mod selection;
mod spelling;
#[cfg(all(feature = "postgres", feature = "tls"))]
mod tunnel;

pub use address::{Address, Parts, with_port};
pub use kind::Kind;
pub use options::Options;
pub use spelling::kind_of;

/// An error of a client library.
pub type Fault = Box<dyn std::error::Error + Send + Sync>;
