//! Distributed unique ids. This is the only crate that most programs need. Each family of id
//! schemes is behind a Cargo feature.
//!
//! [`Ids`] is a thread-safe generator for any scheme. If the scheme needs a node id (worker ID), as
//! 64-bit ids do, it leases one from the store configured in the environment:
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
//! Most programs need only these five items:
//!
//! | item | purpose |
//! |---|---|
//! | [`Ids`] | the handle that generates ids; its clones share one generator |
//! | [`AnyIds`] | the same for a scheme that is chosen at run time |
//! | [`Id`] | an id, with parsing, formatting and access to its fields |
//! | [`IdScheme`] | the trait to implement for a custom scheme |
//! | [`Dual`](dual::Dual) | writes old and new ids while an app changes its scheme |
//!
//! Every error has a [kind](ErrorKind), which says what to do:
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
//! # Common tasks
//!
//! | to | see |
//! |---|---|
//! | generate a UUID or ULID without a handle | `UuidV7::generate()`, `UuidV4::generate()`, `Ulid::generate()` |
//! | keep one handle for the whole process | [`Ids::install`] |
//! | get the same ids in every test run | [`Ids::for_test`] |
//! | change a setting, such as `max_wait` | [`Ids::builder`] |
//! | give order ids and user ids different types | [`typed`] |
//! | minimise overhead, or assign node ids without a store | [`generator`] |
//! | lease a node id for such a generator, or write a store | [`lease`] |
//! | list the schemes of the enabled features | [`catalog()`] |
//!
//! If your platform restores snapshots of the process, call [`after_restore`] from its restore
//! hook.
//!
//! # Features
//!
//! These are on by default:
//!
//! | feature | adds |
//! |---|---|
//! | `all-schemes` | each family of schemes; the following features select single ones |
//! | `snowflake` | [`snowflake`]: 64-bit ids that sort by time, and the layouts of other systems |
//! | `sonyflake` | [`sonyflake`]: more machines than `snowflake`, but fewer ids a second on each |
//! | `instagram` | [`instagram`]: ids that contain the shard of their row |
//! | `uuid` | [`uuid`]: UUIDs of RFC 9562, with conversions for version 1 of the `uuid` crate |
//! | `wide`, or `ulid` | [`wide`]: ULIDs, with conversions for version 3 of the `ulid` crate, and ids with nanoseconds |
//! | `lamport` | [`lamport`]: logical clocks, whose ids are in causal order |
//! | `lease` | [`Ids`], [`AnyIds`] and [`lease`]: node ids that are safe across restarts |
//! | `config` | [`config`]: schemes and settings from TOML |
//! | `input` | [`input`]: reads ids from lines, CSV, JSON and logs |
//! | `sql` | [`sql`]: SQL functions that generate ids inside a database |
//! | `dual` | [`dual`]: writes old and new ids while an app changes its scheme |
//!
//! These are off by default:
//!
//! | feature | adds |
//! |---|---|
//! | `store-postgres`, `store-mysql`, `store-sqlite`, `store-redis`, `store-etcd`, `store-zookeeper`, `store-kubernetes` | the module `store`: node ids from a server that all machines share |
//! | `store-idgen` | `Lender`: node ids from `idgen serve` |
//! | `store-tls` | encrypted connections to these servers |
//! | `all-stores` | all of these `store-*` features |
//! | `sequence` | the module `sequence`: named sequences of plain numbers |
//! | `sequence-zones` | time zones, for a new count each day, month or year |
//! | `public` | the module `public`: encrypted texts of ids, for URLs |
//! | `metrics` | the module `metrics`: rate, latency and clock skew, for Prometheus |
//! | `gossip` | the module `gossip`: finds a node id that two processes use |
//! | `tracing` | logs of a lease's waits and changes of health, through tracing 0.1 |
//! | `plan` | the module `plan`: chooses a scheme for a load |
//! | `serde` | for serde 1, ids as strings in human-readable formats and numbers in binary ones; the module `serde` has other forms |
//! | `schemars`, `utoipa` | schemas of these strings, for JSON (schemars 1) and OpenAPI (utoipa 6) |
//! | `sqlx-postgres`, `sqlx-mysql`, `sqlx-sqlite` | ids as values of sqlx 0.8; the module `db` has the column types |
//! | `sqlx09-postgres`, `sqlx09-mysql`, `sqlx09-sqlite` | the same for sqlx 0.9 |
//! | `diesel-postgres`, `diesel-mysql`, `diesel-sqlite` | the same for diesel 2.3 and 2.4 |
//! | `tokio-postgres`, `sea-orm` | the same for tokio-postgres 0.7 and postgres 0.19, or for sea-orm 2 |
//! | `rusqlite`, `rusqlite044` | the same for rusqlite 0.32 to 0.43, or for rusqlite 0.44 |
//! | `arbitrary`, `proptest` | ids as test input, for version 1 of either crate |
//! | `jiff1`, `jiff` | conversions between [`UnixTime`] and the `Timestamp` of jiff 1, or of jiff 0.2 |
//! | `counter` | `clock::CounterClock`, which reads the processor's time-stamp counter |
//! | `private-ip` | `sonyflake::private_ipv4`, from which the original Sonyflake takes its machine id |
//! | `js` | in WebAssembly, the time and random bits of JavaScript |
//!
//! The examples in the re-exported modules use the names of their original crates. To use them with
//! this crate, replace `idgen_core` with `idgen`, and `idgen_uuid` with `idgen::uuid`.

#![cfg_attr(docsrs, feature(doc_cfg))]

mod compat;
#[cfg(feature = "config")]
pub mod config;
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

// Few programs need these, so their pages stay in idgen-core.
#[doc(no_inline)]
pub use idgen_core::{
    ClockSkewError, DatedError, FieldError, Inspection, IntegerError, LayoutEndedError, Line, Name,
    NameError, NoShardError, ReadyScheme, SequenceOverflowError, Stall, TickError,
    TimeConversionError, TimeRangeError, TimebaseError, Window, WindowEndedError, WindowError,
    Windowed, Word, catalog, clock, id, observer, random, restore, succession,
};

#[cfg(any(
    feature = "diesel-mysql",
    feature = "diesel-postgres",
    feature = "diesel-sqlite",
    feature = "rusqlite",
    feature = "rusqlite044",
    feature = "sea-orm",
    feature = "sqlx-mysql",
    feature = "sqlx-postgres",
    feature = "sqlx-sqlite",
    feature = "sqlx09-mysql",
    feature = "sqlx09-postgres",
    feature = "sqlx09-sqlite",
    feature = "tokio-postgres"
))]
#[doc(no_inline)]
pub use idgen_core::db;
#[cfg(feature = "serde")]
#[doc(no_inline)]
pub use idgen_core::serde;

#[doc(inline)]
pub use idgen_core::{
    ErrorKind, FillError, GenerateError, Id, IdScheme, ParseIdError, Scheme, Timebase, UnixTime,
    after_restore, generator, layout, text, typed,
};
pub use recipe::Recipe;
pub use schemes::{catalog, find, presets};

#[doc(hidden)]
pub use compat::*;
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

/// ULIDs, and 128-bit ids with a time in nanoseconds.
///
/// ```
/// # #[cfg(all(feature = "wide", feature = "lease"))] {
/// use idgen::prelude::*;
///
/// assert!(Ulid::generate().to_string() < Ulid::generate().to_string());
/// let ids = Ids::<Nano128>::from_env()?;
/// assert!(ids.generate()? < ids.generate()?);
/// # }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
#[cfg(feature = "wide")]
#[doc(inline)]
pub use idgen_128 as wide;
#[cfg(feature = "dual")]
#[doc(inline)]
pub use idgen_dual as dual;
#[cfg(feature = "input")]
#[doc(inline)]
pub use idgen_input as input;
/// Ids that contain the shard of their row.
///
/// ```
/// # #[cfg(all(feature = "instagram", feature = "lease"))] {
/// use idgen::prelude::*;
///
/// let ids = Ids::<Sharded>::from_env()?; // any process, for any shard
/// assert_eq!(ids.generate_for(42)?.field("shard"), Some(42));
/// # }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
#[cfg(feature = "instagram")]
#[doc(inline)]
pub use idgen_instagram as instagram;
/// Logical clocks, whose ids are in causal order.
///
/// ```
/// # #[cfg(all(feature = "lamport", feature = "lease"))] {
/// use idgen::prelude::*;
///
/// let (here, there) = (Ids::<Hlc>::from_env()?, Ids::<Hlc>::from_env()?);
/// let sent = here.generate()?;
/// there.observe(sent)?;
/// assert!(there.generate()? > sent);
/// # }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
#[cfg(feature = "lamport")]
#[doc(inline)]
pub use idgen_lamport as lamport;
#[cfg(feature = "lease")]
#[doc(inline)]
pub use idgen_lease as lease;
/// Measurements of a handle, for Prometheus.
///
/// ```
/// # #[cfg(all(feature = "metrics", feature = "snowflake"))] {
/// use idgen::prelude::*;
///
/// let metrics = idgen::metrics::Metrics::new();
/// let meter = metrics.meter("orders", &idgen::Scheme::of::<Snowflake>());
/// let ids = idgen::metrics::Metered::new(Ids::<Snowflake>::from_env()?, meter);
/// ids.generate()?;
/// assert!(metrics.encode().contains(r#"idgen_ids_total{generator="orders"} 1"#));
/// # }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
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
/// Sonyflake ids, with a leased machine id.
///
/// ```
/// # #[cfg(all(feature = "sonyflake", feature = "lease"))] {
/// use idgen::prelude::*;
///
/// let ids = Ids::<Sonyflake>::from_env()?;
/// assert_eq!(ids.generate()?.field("machine"), ids.node());
/// # }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
#[cfg(feature = "sonyflake")]
#[doc(inline)]
pub use idgen_sonyflake as sonyflake;
/// Node ids from a server that all machines share.
///
/// ```no_run
/// # #[cfg(all(feature = "store-postgres", feature = "snowflake"))] {
/// use idgen::prelude::*;
///
/// let ids = Ids::<Snowflake>::open("postgres://app@db.example.org/shop")?;
/// println!("{}", ids.generate()?); // made in memory, without a call to the server
/// # }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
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
#[cfg(all(doctest, feature = "default"))]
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
