//! Parses database connection strings and opens connections.
//! Users do not need this crate: it is internal to idgen's stores and migrations.
//!
//! An [`Address`] accepts connection strings as printed by dashboards and ORMs. Each option is
//! honoured, ignored as harmless, reported in a warning, or rejected.
//!
//! Architecture invariant: no other crate of idgen parses the address of a SQL server, or chooses
//! how a connection to it is encrypted.

#![cfg_attr(docsrs, feature(doc_cfg))]

/// The crate's README, whose example is a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;

mod address;
#[cfg(all(any(feature = "mysql", feature = "postgres"), not(feature = "tls")))]
mod cleartext;
mod escapes;
#[cfg(any(feature = "mysql", feature = "postgres"))]
mod failure;
mod home;
mod kind;
mod logins;
#[cfg(feature = "lookup")]
#[doc(hidden)]
pub mod lookup;
mod message;
#[cfg(feature = "mysql")]
pub mod mysql;
mod options;
mod parts;
mod pem;
#[cfg(feature = "postgres")]
pub mod postgres;
mod protection;
#[cfg(any(feature = "mysql", feature = "postgres"))]
mod route;
mod search_path;
mod secrecy;
mod selection;
mod separators;
mod service;
mod settings;
mod spelling;
mod table;
mod targets;
#[cfg(feature = "tls")]
#[doc(hidden)]
pub mod tls;
mod warning;

pub use address::Address;
#[cfg(any(feature = "mysql", feature = "postgres"))]
pub use failure::{explained, read_only_advice};
pub use kind::Kind;
#[doc(hidden)]
pub use logins::mariadb_advice;
pub use message::message_of;
pub use options::Options;
pub use parts::{Parts, with_port};
pub use spelling::kind_of;
pub use warning::Warning;

/// An error of a client library.
pub type Fault = Box<dyn std::error::Error + Send + Sync>;
