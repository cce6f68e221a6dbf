//! Distributed unique ids. This is the one crate that most programs need. Each family of id schemes
//! is behind a Cargo feature.
//!
//! [`Ids`] makes the ids of any scheme. If the scheme needs a node id, as 64-bit ids do, it takes
//! one from where the environment says:
//!
//! ```
//! # #[cfg(all(feature = "snowflake", feature = "lease"))] {
//! use idgen::prelude::*;
//!
//! let ids = Ids::<Snowflake>::from_env()?;
//! assert!(ids.generate()? < ids.generate()?);
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! Five names serve most programs:
//!
//! | name | is |
//! |---|---|
//! | [`Ids`] | the handle that makes ids; its clones share one generator |
//! | [`AnyIds`] | the same for a scheme that is chosen at run time |
//! | [`Id`] | an id, which prints, parses and shows its parts |
//! | [`IdScheme`] | the trait of all schemes; implement it for a scheme of your own |
//! | [`Dual`](dual::Dual) | writes old and new ids while an app changes its scheme |
//!
//! Each of their errors has a [kind](ErrorKind), which says what to do:
//!
//! ```
//! use idgen::{ErrorKind, GenerateError};
//!
//! fn http_status(error: &GenerateError) -> u16 {
//!     match error.kind() {
//!         ErrorKind::Unavailable => 503, // a retry may help
//!         ErrorKind::Refused => 502,     // an operator must act
//!         ErrorKind::Invalid => 500,     // the call is wrong, for example on a closed handle
//!     }
//! }
//! ```
//!
//! # Behind the handles
//!
//! | to | see |
//! |---|---|
//! | make a UUID or a ULID without a handle | `UuidV7::generate()`, `UuidV4::generate()`, `Ulid::generate()` |
//! | keep one handle for the whole process | [`Ids::install`] |
//! | get the same ids in every test run | [`Ids::for_test`] |
//! | change a setting, such as `max_wait` | [`Ids::builder`] |
//! | give order ids and user ids different types | [`typed`] |
//! | save the last nanosecond, or assign node ids without a store | [`generator`] |
//! | lease a node id for such a generator, or write a store | [`lease`] |
//! | list the schemes of the enabled features | [`catalog()`] |
//!
//! If your platform restores snapshots of the process, call [`after_restore`] from its restore
//! hook.
//!
//! # Features
//!
//! `snowflake`: the scheme above and its presets.
//!
//! `sonyflake`: allows more machines than `snowflake`, but fewer ids per second on each.
//! ```
//! # #[cfg(all(feature = "sonyflake", feature = "lease"))] {
//! use idgen::prelude::*;
//!
//! let ids = Ids::<Sonyflake>::from_env()?;
//! assert_eq!(ids.generate()?.field("machine"), ids.node());
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! `instagram`: ids that contain the shard of their row.
//! ```
//! # #[cfg(all(feature = "instagram", feature = "lease"))] {
//! use idgen::prelude::*;
//!
//! let ids = Ids::<Sharded>::from_env()?; // any process, for any shard
//! assert_eq!(ids.generate_for(42)?.field("shard"), Some(42));
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! `uuid`: versions 1 to 8, with conversions for the `uuid` crate.
//! ```
//! # #[cfg(feature = "uuid")] {
//! use idgen::uuid::UuidV7;
//!
//! assert!(UuidV7::generate().to_string() < UuidV7::generate().to_string());
//! # }
//! ```
//!
//! `ulid` or `wide` (two names for one feature): ULIDs, with conversions for the `ulid` crate, and
//! 128-bit ids with a time in nanoseconds.
//! ```
//! # #[cfg(all(feature = "wide", feature = "lease"))] {
//! use idgen::prelude::*;
//!
//! assert!(Ulid::generate().to_string() < Ulid::generate().to_string());
//! let ids = Ids::<Nano128>::from_env()?;
//! assert!(ids.generate()? < ids.generate()?);
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! `lamport`: logical clocks. Their ids are in causal order.
//! ```
//! # #[cfg(all(feature = "lamport", feature = "lease"))] {
//! use idgen::prelude::*;
//!
//! let (here, there) = (Ids::<Hlc>::from_env()?, Ids::<Hlc>::from_env()?);
//! let sent = here.generate()?;
//! there.observe(sent)?;
//! assert!(there.generate()? > sent);
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! All of these are on by default, and so are five more:
//!
//! - `lease`: `Ids` and `AnyIds`. Records node ids and reserved ranges of time (windows), so that
//!   they survive restarts.
//! - `config`: schemes and settings from TOML.
//! - `input`: reads ids from lines, CSV, JSON and logs, as the `idgen` command does.
//! - `sql`: SQL functions that generate ids inside a database.
//! - `dual`: writes old and new ids while an app changes its scheme, and reads by either.
//!
//! The other features are off by default:
//!
//! `plan`: chooses a scheme for a given load, and computes the scheme's capacity and cost.
//!
//! `private-ip`: the host's private address, which the original Sonyflake uses as a machine id.
//! ```
//! # #[cfg(feature = "private-ip")] {
//! use idgen::sonyflake::{machine_id_from_private_ipv4, private_ipv4};
//!
//! match private_ipv4() {
//!     Ok(address) => println!("machine id {}", machine_id_from_private_ipv4(address)?),
//!     Err(error) => println!("{error}"),
//! }
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! `counter`: a clock that reads the processor's time-stamp counter.
//! ```
//! # #[cfg(feature = "counter")] {
//! use idgen::clock::{Clock, CounterClock};
//!
//! let clock = CounterClock::new();
//! assert!(clock.wall().as_millis() > 0);
//! # }
//! ```
//!
//! `sequence`: named sequences of plain numbers, in a folder or on a server. `sequence-zones` adds
//! the time zones for a new count each day, month or year.
//! ```
//! # #[cfg(feature = "sequence")] {
//! use idgen::sequence::{FileSequences, Options, Sequences};
//!
//! # let folder = tempfile::tempdir()?;
//! let store = std::sync::Arc::new(FileSequences::new(&folder));
//! let sequences = Sequences::new(store, Options::new());
//! assert_eq!(sequences.open_or_create("orders")?.take(1)?.first, 1);
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! `store-postgres`, `store-mysql`, `store-sqlite`, `store-redis`, `store-etcd`, `store-zookeeper`
//! and `store-kubernetes`: node ids from a server that all machines share. With `store-idgen`, that
//! server can be `idgen serve`.
//! ```no_run
//! # #[cfg(all(feature = "store-postgres", feature = "snowflake"))] {
//! use idgen::prelude::*;
//!
//! let ids = Ids::<Snowflake>::open("postgres://app@db.example.org/shop")?;
//! println!("{}", ids.generate()?); // made in memory, without a call to the server
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! `gossip`: processes tell each other their node ids and clocks, and find a doubled node id. The
//! module `gossip` has an example.
//!
//! `metrics`: rate, latency, clock skew and more of any generator, for Prometheus.
//! ```
//! # #[cfg(all(feature = "metrics", feature = "snowflake"))] {
//! use idgen::prelude::*;
//!
//! let metrics = idgen::metrics::Metrics::new();
//! let meter = metrics.meter("orders", &idgen::Scheme::of::<Snowflake>());
//! let ids = idgen::metrics::Metered::new(Ids::<Snowflake>::from_env()?, meter);
//! ids.generate()?;
//! assert!(metrics.encode().contains(r#"idgen_ids_total{generator="orders"} 1"#));
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! `serde`: ids are strings in human-readable formats and numbers in binary ones. With
//! `idgen::serde::number` they are numbers in all formats. Binary data of the crates `uuid` and
//! `ulid` needs `idgen::serde::bytes` and `idgen::serde::text`.
//! ```
//! # #[cfg(feature = "serde")] {
//! # use core::time::Duration;
//! # use idgen::{IdScheme, Timebase, UnixTime, layout::{Field, Kind, Layout}, text::Form};
//! # struct Order;
//! # impl IdScheme for Order {
//! #     type Word = u64;
//! #     const NAME: &'static str = "order";
//! #     const LAYOUT: Layout = Layout::new(64, &[
//! #         Field::new(Kind::Unused, 1), Field::new(Kind::Tick, 41),
//! #         Field::new(Kind::Node, 10), Field::new(Kind::Sequence, 12)]);
//! #     const TIMEBASE: Option<Timebase> =
//! #         Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1)));
//! #     const TEXT: Form = Form::Decimal;
//! # }
//! let id: idgen::Id<Order> = serde_json::from_str("\"1541815603606036480\"")?;
//! assert_eq!(serde_json::to_string(&id)?, "\"1541815603606036480\"");
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! `schemars`: the JSON schemas of these strings, for schemars 1.
//! ```
//! # #[cfg(feature = "schemars")] {
//! # use core::time::Duration;
//! # use idgen::{IdScheme, Timebase, UnixTime, layout::{Field, Kind, Layout}, text::Form};
//! # struct Order;
//! # impl IdScheme for Order {
//! #     type Word = u64;
//! #     const NAME: &'static str = "order";
//! #     const LAYOUT: Layout = Layout::new(64, &[
//! #         Field::new(Kind::Unused, 1), Field::new(Kind::Tick, 41),
//! #         Field::new(Kind::Node, 10), Field::new(Kind::Sequence, 12)]);
//! #     const TIMEBASE: Option<Timebase> =
//! #         Some(Timebase::new(UnixTime::EPOCH, Duration::from_millis(1)));
//! #     const TEXT: Form = Form::Decimal;
//! # }
//! let schema = schemars::SchemaGenerator::default().into_root_schema_for::<idgen::Id<Order>>();
//! assert_eq!(schema.get("type").and_then(|kind| kind.as_str()), Some("string"));
//! # }
//! ```
//!
//! `jiff`: conversions between instants and `jiff::Timestamp`, of jiff 0.2.
//! ```
//! # #[cfg(feature = "jiff")] {
//! let noon: jiff::Timestamp = "2026-01-01T12:00:00Z".parse()?;
//! assert_eq!(idgen::UnixTime::from(noon).to_string(), "2026-01-01T12:00:00Z");
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! `sqlx-postgres`, `sqlx09-postgres` and `diesel-postgres`, and the same for `mysql` and `sqlite`:
//! ids as values of sqlx 0.8, sqlx 0.9, and diesel 2.3 and 2.4. `tokio-postgres`, `rusqlite` and
//! `sea-orm` do the same for these libraries, and `rusqlite044` for rusqlite 0.44. Their examples
//! are in docs/guides/databases.md.
//!
//! `utoipa`: OpenAPI schemas of ids. `arbitrary` and `proptest`: ids as input of tests.
//!
//! `tracing`: leases log their waits and changes of health.
//!
//! `js`: in WebAssembly, takes the time and random bits from JavaScript. See docs/reference/systems.md.
//!
//! This crate re-exports all of `idgen-core` under the same names.
//!
//! The examples in the re-exported modules use the names of their original crates. To use them with
//! this crate, replace `idgen_core` with `idgen`, and `idgen_uuid` with `idgen::uuid`.

#![cfg_attr(docsrs, feature(doc_cfg))]

#[cfg(feature = "config")]
pub mod config;
#[cfg(feature = "lease")]
mod connect;
mod factory;
#[cfg(feature = "gossip")]
pub mod gossip;
#[cfg(feature = "lease")]
mod ids;
#[cfg(feature = "lease")]
mod node_variable;
#[cfg(feature = "lease")]
mod open_error;
#[cfg(feature = "lease")]
mod place;
pub mod prelude;
#[cfg(feature = "public")]
pub mod public;
mod recipe;
mod schemes;
#[cfg(feature = "sql")]
pub mod sql;
#[cfg(feature = "lease")]
mod state;
#[cfg(feature = "wide")]
pub mod ulid;
#[cfg(feature = "lease")]
mod warning;

// The engine's own types have their pages in idgen-core.
#[doc(no_inline)]
pub use idgen_core::*;
#[doc(inline)]
pub use idgen_core::{
    ErrorKind, FillError, GenerateError, Id, IdScheme, ParseIdError, Scheme, Timebase, UnixTime,
    after_restore, generator, layout, text, typed,
};
pub use recipe::Recipe;
pub use schemes::{catalog, find, presets};

#[cfg(feature = "lease")]
#[doc(hidden)]
#[allow(deprecated, reason = "released programs call it")]
pub use connect::leased_in;
#[cfg(feature = "store")]
#[doc(hidden)]
#[allow(deprecated, reason = "released programs call them")]
pub use connect::{connect, connect_async};
#[cfg(feature = "lease")]
pub use ids::{AnyId, AnyIds, Ids, IdsBuilder};
#[cfg(feature = "lease")]
pub use node_variable::NODE_VARIABLE;
#[cfg(feature = "lease")]
pub use open_error::OpenError;
#[cfg(feature = "lease")]
pub use place::{Place, STORE_VARIABLE};
#[cfg(feature = "lease")]
pub use state::{STATE_VARIABLE, state_folder};

#[cfg(feature = "wide")]
#[doc(inline)]
pub use idgen_128 as wide;
#[cfg(feature = "dual")]
#[doc(inline)]
pub use idgen_dual as dual;
#[cfg(feature = "input")]
#[doc(inline)]
pub use idgen_input as input;
#[cfg(feature = "instagram")]
#[doc(inline)]
pub use idgen_instagram as instagram;
#[cfg(feature = "lamport")]
#[doc(inline)]
pub use idgen_lamport as lamport;
#[cfg(feature = "lease")]
#[doc(inline)]
pub use idgen_lease as lease;
#[cfg(feature = "metrics")]
#[doc(inline)]
pub use idgen_metrics as metrics;
#[cfg(feature = "plan")]
#[doc(inline)]
pub use idgen_plan as plan;
#[cfg(feature = "sequence")]
#[doc(inline)]
pub use idgen_range as sequence;
#[cfg(feature = "snowflake")]
#[doc(inline)]
pub use idgen_snowflake as snowflake;
#[cfg(feature = "sonyflake")]
#[doc(inline)]
pub use idgen_sonyflake as sonyflake;
#[cfg(feature = "store")]
#[doc(inline)]
pub use idgen_store as store;

#[cfg(feature = "store-idgen")]
#[doc(inline)]
pub use idgen_client::Lender;
#[cfg(feature = "uuid")]
#[doc(inline)]
pub use idgen_uuid as uuid;

/// Runs the programs in the pages on the schemes as doctests.
#[cfg(all(doctest, feature = "default"))]
#[doc = include_str!("../../docs/reference/schemes/snowflake.md")]
#[doc = include_str!("../../docs/reference/schemes/sonyflake.md")]
#[doc = include_str!("../../docs/reference/schemes/instagram.md")]
#[doc = include_str!("../../docs/reference/schemes/sharded.md")]
#[doc = include_str!("../../docs/reference/schemes/uuid.md")]
#[doc = include_str!("../../docs/reference/schemes/ulid.md")]
#[doc = include_str!("../../docs/reference/schemes/nano128.md")]
#[doc = include_str!("../../docs/reference/schemes/lamport.md")]
#[doc = include_str!("../../docs/reference/schemes/hlc.md")]
#[doc = include_str!("../../docs/guides/own-scheme.md")]
pub struct SchemePages;

/// Runs the example in the page on monitoring as a doctest.
#[cfg(all(doctest, feature = "metrics", feature = "snowflake"))]
#[doc = include_str!("../../docs/guides/monitoring.md")]
pub struct MonitoringPage;

/// Compiles the example in the page on gossip as a doctest.
#[cfg(all(doctest, feature = "gossip", feature = "snowflake"))]
#[doc = include_str!("../../docs/guides/gossip.md")]
pub struct GossipPage;

/// Runs the examples in the page on dual write as doctests.
#[cfg(all(doctest, feature = "dual", feature = "snowflake", feature = "uuid", feature = "lease"))]
#[doc = include_str!("../../docs/guides/dual-write.md")]
pub struct DualWritePage;

/// Runs the examples in the README as doctests.
#[cfg(all(doctest, feature = "snowflake", feature = "uuid", feature = "wide", feature = "lease"))]
#[doc = include_str!("../../README.md")]
pub struct Readme;

/// Runs the examples in the page on the handles as doctests.
#[cfg(all(doctest, feature = "default"))]
#[doc = include_str!("../../docs/reference/ids.md")]
pub struct IdsPage;

#[cfg(all(doctest, feature = "default", feature = "public", feature = "serde"))]
#[doc = include_str!("../../docs/guides/public-ids.md")]
pub struct PublicIdsManual;
