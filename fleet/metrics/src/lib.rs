//! Measures generators, leases and sequences, and encodes the results for Prometheus.
//! Most programs use this crate through the `metrics` feature of `idgen`.
//!
//! ```
//! # let folder = tempfile::tempdir()?;
//! # let folder = folder.path();
//! use idgen_core::Scheme;
//! use idgen_core::generator::{Builder, Generator};
//! use idgen_lease::{FileStore, Lease};
//! use idgen_metrics::{Metered, Metrics};
//! use idgen_snowflake::Snowflake;
//!
//! let metrics = Metrics::new();
//! let meter = metrics.meter("orders", &Scheme::of::<Snowflake>());
//! let leased = Lease::of::<Snowflake>(FileStore::new(folder))
//!     .watch(meter.clone())
//!     .start(|settings| Builder::<Snowflake>::new().settings(settings).shared())?;
//! let ids = Metered::new(leased, meter);
//!
//! ids.generate()?;
//! let text = metrics.encode();
//! assert!(text.contains(r#"idgen_ids_total{generator="orders"} 1"#));
//! assert!(text.contains(r#"idgen_lease_healthy{generator="orders"} 1"#));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! | type | purpose |
//! |---|---|
//! | [`Metrics`] | all measurements of a process |
//! | [`Meter`] | records what the generators of one namespace do |
//! | [`Metered`] | wraps a low-level generator, and reports each call to a meter |
//! | [`Requests`] | records the requests of one protocol, for servers |
//! | [`Snapshot`] | a copy of all measurements, for custom reporting |
//! | [`Alert`] | a rule of [`ALERT_RULES`] that fires in a snapshot |
//!
//! The crate does not start threads or timers. Recording a measurement briefly takes a lock. A forked
//! child inherits the meters, but has its own counts and locks.

#![cfg_attr(docsrs, feature(doc_cfg))]

/// The crate's README, with its example as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;

mod alerts;
mod clock;
mod collisions;
mod counter_rate;
mod dual_write;
mod exposition;
mod failed_opens;
mod gossip;
mod histogram;
mod history;
mod inherited;
mod labels;
mod lease;
mod lock;
mod meter;
mod metered;
mod metrics;
mod requests;
mod sequence_handles;
mod snapshot;
mod throughput;

pub use alerts::{ALERT_RULES, Alert, Severity};
pub use clock::ClockSnapshot;
#[doc(hidden)]
pub use dual_write::DualWriteSnapshot;
pub use exposition::{CONTENT_TYPE, PROMETHEUS_CONTENT_TYPE};
pub use gossip::GossipSnapshot;
pub use histogram::Histogram;
pub use history::{Activity, History};
pub use lease::LeaseSnapshot;
#[doc(hidden)]
pub use meter::{Call, OpenedGenerator, Slots};
pub use meter::{GeneratorSnapshot, Meter};
pub use metered::Metered;
pub use metrics::Metrics;
pub use requests::{Outcome, Requests, RequestsSnapshot};
#[doc(hidden)]
pub use sequence_handles::WatchedSequence;
pub use snapshot::Snapshot;
#[doc(hidden)]
pub use throughput::Throughput;
