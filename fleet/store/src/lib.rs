//! Leases node ids to many machines. The leases are kept on a server that you already run, such as
//! PostgreSQL or Redis. All machines use the same URL for that server.
//! Most programs do not need this crate: they pass the URL to `idgen::Ids`, with a feature such as
//! `store-postgres`.
//!
//! ```no_run
//! use idgen_core::generator::{Builder, Generator};
//! use idgen_lease::Lease;
//! use idgen_snowflake::Snowflake;
//! use idgen_store::RemoteStore;
//!
//! let store = RemoteStore::connect("redis://cache.example.org")?;
//! let ids = Lease::of::<Snowflake>(store)
//!     .start(|settings| Builder::<Snowflake>::new().settings(settings).shared())?;
//! println!("{}", ids.generate()?);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! | feature | address | tables or keys |
//! |---|---|---|
//! | `postgres` | `postgres://user:password@host/database` | `idgen_namespaces`, `idgen_nodes`, `idgen_server` |
//! | `mysql` | `mysql://user:password@host/database`, MariaDB too | `idgen_namespaces`, `idgen_nodes`, `idgen_server` |
//! | `sqlite` | `sqlite:FILE?mode=rwc` | `idgen_namespaces`, `idgen_nodes` |
//! | `redis` | `redis://:password@host/0`, also with `redis+sentinel`, `redis+cluster` or `redis+unix`; Valkey too | a hash `idgen:NAMESPACE` |
//! | `etcd` | `etcd://user:password@host1,host2` | keys below `idgen/` |
//! | `zookeeper` | `zookeeper://user:password@host1,host2` | nodes below `/idgen` |
//! | `kubernetes` | in a pod, just `kubernetes:`; through `kubectl proxy`, `kubernetes://127.0.0.1:8001/shop` | `Lease` objects named `idgen.…` |
//!
//! With `?idgen=shop` in the address, all these names begin with `shop` instead of `idgen`.
//!
//! With `?fleet=ID`, a process rejects a server that belongs to another fleet or has lost its data.
//! With `?nodes=32-511` or `?datacenter=3`, the server grants only these node ids. See
//! [`idgen_lease::fleet`], and [`RemoteStore::move_from`] for moving to another server.
//!
//! The first client to connect creates the tables. To let an administrator create them instead, get
//! the SQL from [`RemoteStore::schema`].
//!
//! With the feature `tls-aws-lc-rs` or `tls-ring`, addresses can request encryption: `rediss://`,
//! `etcds://`, `?sslmode=require` for PostgreSQL, and `?ssl-mode=REQUIRED` for MySQL.
//!
//! A process leases one node id by default, but can lease a block of several. On etcd, ZooKeeper
//! and Kubernetes, all blocks in a namespace must have the same size.
//!
//! # Sequences
//!
//! [`RemoteStore`] is also a store for the named sequences of [`idgen_range`]. If the server may
//! have lost writes, as after a crash of PostgreSQL or Redis, the sequences stop, because they
//! could repeat numbers. If your server never loses a write, add `?durable=true` to the address to
//! let them continue: see [`RemoteStore::durable`].
//!
//! To replace another system's counter with a sequence, use the `takeover` module. It stops the old
//! counter so that the sequence can continue from its last value. It requires the `postgres`,
//! `mysql` and `redis` features.
//!
//! # Async usage
//!
//! `Lease::start` blocks the thread until the server has responded and the first window begins.
//! `Lease::start_async` does the same without blocking. After startup, ids are generated in memory.
//!
//! Architecture invariant: all decisions about windows are made in `idgen_lease::remote`. The
//! clients in this crate, one for each kind of server, only carry out those decisions.

#![cfg_attr(docsrs, feature(doc_cfg))]
#![cfg_attr(
    not(all(feature = "etcd", feature = "kubernetes", feature = "redis", feature = "sqlite")),
    allow(dead_code, unused_variables, reason = "each kind of server uses a part of the rest")
)]

/// The crate's README, whose example is a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;

mod advice;
mod answer;
#[cfg(feature = "by-version")]
mod by_version;
pub mod check;
mod client;
mod connect;
mod connection;
mod deployment;
#[cfg(feature = "etcd")]
mod etcd;
mod examination;
#[cfg(feature = "http")]
mod http;
mod key_space;
#[cfg(feature = "kubernetes")]
mod kubernetes;
mod moving;
#[cfg(any(feature = "postgres", feature = "mysql", feature = "sqlite", feature = "redis"))]
mod paging;
pub mod recovery;
#[cfg(feature = "redis")]
mod redis;
mod request;
mod runtime;
mod sequences;
mod sharing;
#[cfg(any(feature = "postgres", feature = "mysql", feature = "sqlite"))]
mod sql;
mod store;
#[cfg(all(feature = "postgres", feature = "mysql", feature = "redis"))]
pub mod takeover;
#[cfg(any(feature = "http", feature = "redis"))]
mod tls;
mod visit;
#[cfg(feature = "zookeeper")]
mod zookeeper;

use answer::Fault;

pub use deployment::Setup;
pub use moving::{Following, Moved, NEXT_STORE_VARIABLE, Source};
pub use sharing::quit_idle_connections;
pub use store::RemoteStore;

/// A random number from 1 to 2^63 - 1.
fn random() -> Result<u64, idgen_lease::StoreError> {
    let number = getrandom::u64().map_err(|error| idgen_lease::StoreError::Server {
        doing: "draw random bits",
        place: "this machine".into(),
        source: error.into(),
    })?;
    Ok((number >> 1).max(1))
}
