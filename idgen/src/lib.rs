//! Distributed unique ids: UUIDs, ULIDs, snowflakes and custom schemes. This is the only crate that
//! most programs need.
//!
//! A *scheme* is an id format, such as `UuidV7` or `Snowflake`. [`Ids`] is a thread-safe generator
//! for any scheme, and returns [`Id`] values:
//!
//! ```
//! # #[cfg(all(feature = "snowflake", feature = "uuid", feature = "lease"))] {
//! use idgen::prelude::*;
//!
//! // UUIDs and ULIDs need no setup, on any number of machines.
//! println!("{}", UuidV7::generate());
//!
//! // 64-bit ids need a node id. Open one handle at startup, and clone it.
//! let ids = Ids::<Snowflake>::from_env()?;
//! let id = ids.generate()?;
//! assert_eq!(id.to_string().parse::<Id<Snowflake>>()?, id);
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! 64-bit ids are unique only if each process has its own *node id* (worker ID). `Ids` leases one
//! from a *store*, and fails unless **`IDGEN_STORE`** names one. On several machines or in containers,
//! set it to a server that they share, such as `postgres://app@db/shop`, and enable the matching
//! `store-*` [feature](#features). If all your processes run on one machine, set it to
//! `this-machine`, which uses a local folder. See [`Ids::from_env`].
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
//! Errors from these types have a [kind](ErrorKind), which tells you how to react:
//!
//! ```
//! use idgen::{ErrorKind, GenerateError};
//!
//! fn http_status(error: &GenerateError) -> u16 {
//!     match error.kind() {
//!         ErrorKind::Unavailable => 503, // a retry may help
//!         ErrorKind::Refused => 502,     // an operator must act
//!         ErrorKind::Invalid => 500,     // a bug in the caller
//!     }
//! }
//! ```
//!
//! # Common operations
//!
//! Generate one id or a batch, inspect an id, set up a test, and validate a configuration:
//!
//! ```
//! # #[cfg(all(feature = "snowflake", feature = "lease", feature = "config"))] {
//! use idgen::prelude::*;
//!
//! let ids = Ids::<Snowflake>::from_env()?;
//! let id = ids.generate()?;
//! let batch = ids.generate_batch(1_000)?;
//! assert!(id < batch[0]);
//! println!("{}", ids.inspect(id)); // its timestamp, and a diagram of its fields
//! assert_eq!(Some(ids.inspect(id).node()), ids.node()); // also `time`, `sequence` and `field`
//!
//! // A test handle needs no store, and generates the same ids in every run.
//! let repeatable = Ids::<Snowflake>::for_test(7);
//! assert_eq!(repeatable.generate()?.to_string(), "794354201395228672");
//!
//! // Check a configuration file before you deploy it. The error lists every problem.
//! let error = idgen::validate_config("[scheme]\nlike = 'snowflake'\n[generator]\nnode = 1025");
//! assert!(error.unwrap_err().to_string().contains("1025"));
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Choosing a scheme with a feature flag
//!
//! `Ids` has the same API for every scheme, so a type alias is enough to switch between them.
//! Forward your own features to this crate's:
//!
//! ```toml
//! [dependencies]
//! # REPOSITORY is the clone URL. The `idgen` crate on crates.io is unrelated.
//! idgen = { git = "REPOSITORY", default-features = false, features = ["lease"] }
//!
//! [features]
//! default = ["snowflake"]
//! snowflake = ["idgen/snowflake"]
//! uuid = ["idgen/uuid"]
//! ```
//!
//! ```
//! # #[cfg(all(feature = "lease", any(feature = "snowflake", feature = "uuid")))] {
//! use idgen::prelude::*;
//!
//! // Cargo may enable both features at once, so let one of them win.
//! #[cfg(feature = "uuid")]
//! type Scheme = UuidV7;
//! #[cfg(not(feature = "uuid"))]
//! type Scheme = Snowflake;
//!
//! let ids = Ids::<Scheme>::from_env()?;
//! println!("{}: {}", Scheme::NAME, ids.generate()?);
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! To choose the scheme at run time instead, use [`AnyIds`].
//!
//! # Comparing schemes in a benchmark
//!
//! Add the `idgen-bench` crate from the same repository, and run with `--release`. It interleaves
//! the generators, so that other load on the machine affects them equally.
//!
//! ```toml
//! [dependencies]
//! idgen = { git = "REPOSITORY" }
//! idgen-bench = { git = "REPOSITORY" }
//! ```
//!
//! ```no_run
//! # #[cfg(all(feature = "snowflake", feature = "uuid", feature = "lease"))] {
//! use idgen::prelude::*;
//! use idgen_bench::{Contender, Plan, compare};
//!
//! let snowflakes = Ids::<Snowflake>::from_env()?;
//! let uuids = Ids::<UuidV7>::from_env()?;
//!
//! let mut contenders = [Contender::generating(&snowflakes), Contender::generating(&uuids)];
//! for result in compare(&mut contenders, &Plan::FULL, || ()) {
//!     println!("{result}"); // or use `result.name()`, `result.nanos()` and `result.a_second()`
//! }
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! A snowflake's layout allows only 4,096 ids per millisecond, so a plain timing loop mostly
//! measures how long it waits for the clock. `nanos` excludes that wait, and `a_second` includes it.
//!
//! # Migrating to another scheme with dual write
//!
//! [`Dual`](dual::Dual) gives each new record its old id, its new id or both, depending on the
//! migration's [phase](dual::Phase). Your app does the reads and writes, so any database works.
//!
//! ```
//! # #[cfg(all(feature = "dual", feature = "snowflake", feature = "uuid", feature = "lease"))] {
//! use idgen::dual::{Dual, Either, Phase};
//! use idgen::prelude::*;
//!
//! // An app calls `Dual::connect`, which follows the phase record in its database.
//! let ids = Dual::for_test(UuidV4::generate, Ids::<Snowflake>::from_env()?, Phase::DualWrite);
//!
//! // Store both ids of a new record in one write. A vector stands in for the database.
//! let record = ids.mint()?;
//! let table = vec![(record, "Ada")];
//!
//! // Read by the id that the phase prefers.
//! let found = ids.lookup(record)?.read(|id| {
//!     let row = table.iter().find(|(stored, _)| match id {
//!         Either::Old(old) => stored.old == Some(old),
//!         Either::New(new) => stored.new == Some(new),
//!     });
//!     Ok::<_, std::io::Error>(row.map(|(_, name)| *name))
//! })?;
//! assert_eq!(found, Some("Ada"));
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! [`Operator::advance`](dual::Operator::advance) moves the migration from `planned` to `verified`,
//! `swapped` and `contracted`. On the way, it gives existing records their new ids, and refuses a
//! step until it is safe. The [`dual`] module lists the rules for the app.
//!
//! # Testing uniqueness
//!
//! Add the `idgen-testkit` crate from the same repository to your dev-dependencies, and call it
//! from a `#[test]` function. If an id is repeated, it panics and shows both calls.
//!
//! ```toml
//! [dev-dependencies]
//! idgen-testkit = { git = "REPOSITORY" }
//! ```
//!
//! ```no_run
//! # #[cfg(all(feature = "snowflake", feature = "lease"))] {
//! use idgen::prelude::*;
//!
//! // Call any function that returns ids from several threads at once.
//! let ids = Ids::<Snowflake>::from_env()?;
//! idgen_testkit::unique(|| ids.generate().unwrap());
//!
//! // Property test: run a built-in or custom scheme through seeded random schedules of clock
//! // jumps, full ticks and restarts.
//! idgen_testkit::any_scheme::<Snowflake>();
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! To run the handle itself through clock jumps and crashes, use the testkit's `Machine`.
//! If your own property tests need ids as input, the `proptest` feature provides `any::<Id<S>>()`.
//!
//! # Other tasks
//!
//! | to | see |
//! |---|---|
//! | generate a UUID or ULID without a handle | `UuidV7::generate()`, `UuidV4::generate()`, `Ulid::generate()` |
//! | replace `uuid::Uuid`, which can hold any version | [`Id<AnyUuid>`](uuid::AnyUuid) |
//! | keep one handle for the whole process | [`Ids::install`] |
//! | use a fixed node id, or change a setting such as `max_wait` | [`Ids::builder`] |
//! | give order ids and user ids different types | [`typed`] |
//! | minimise overhead, with no protection against duplicate node ids | [`generator`] |
//! | lease a node id for such a generator, or implement a store | [`lease`] |
//! | list the schemes of the enabled features | [`catalog()`] |
//!
//! If your platform restores processes from snapshots, call [`after_restore`] from its restore hook.
//!
//! # Features
//!
//! These are on by default:
//!
//! | feature | adds |
//! |---|---|
//! | `all-schemes` | all of the next six features |
//! | `snowflake` | [`snowflake`]: 64-bit ids that sort by time, and the layouts of other systems |
//! | `sonyflake` | [`sonyflake`]: more machines than `snowflake`, but fewer ids per second on each |
//! | `instagram` | [`instagram`]: ids that contain the shard of their row |
//! | `uuid` | [`uuid`]: RFC 9562 UUIDs, with conversions for version 1 of the `uuid` crate |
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
//! | `store-postgres`, `store-mysql`, `store-sqlite`, `store-redis`, `store-etcd`, `store-zookeeper`, `store-kubernetes` | the `store` module: node ids from a server that all machines share |
//! | `store-idgen` | `Lender`: node ids from `idgen serve` |
//! | `store-tls-aws-lc-rs`, `store-tls-ring` | encrypted connections to these servers, with the provider that your app's rustls uses |
//! | `all-stores` | all of these stores; it needs one of the TLS features |
//! | `sequence` | `Sequence` and the `sequence` module: named sequences of plain numbers |
//! | `sequence-zones` | time zones, for sequences that restart each day, month or year |
//! | `dual-commands` | `dual::Commands`: the operator's commands for dual write, as a clap 4 subcommand |
//! | `public` | the `public` module: encrypted ids for use in URLs |
//! | `metrics` | the `metrics` module: rate, latency and clock skew, for Prometheus |
//! | `gossip` | the `gossip` module: detects duplicate node ids |
//! | `tracing` | logs a lease's waits and health changes through tracing 0.1 |
//! | `plan` | the `plan` module: recommends a scheme for a workload |
//! | `serde` | serde 1 support: strings in human-readable formats, and numbers in binary ones; the `serde` module has adapters |
//! | `schemars`, `utoipa` | JSON Schema (schemars 1) and OpenAPI (utoipa 6) support |
//! | `sqlx09-postgres`, `sqlx09-mysql`, `sqlx09-sqlite` | ids as sqlx 0.9 values; the `db` module lists the column types |
//! | `diesel-postgres`, `diesel-mysql`, `diesel-sqlite` | the same for diesel 2.3 and 2.4 |
//! | `tokio-postgres`, `sea-orm` | the same for tokio-postgres 0.7 and postgres 0.19, or for sea-orm 2 |
//! | `rusqlite`, `rusqlite044` | the same for rusqlite 0.42 and 0.43, or for rusqlite 0.44 |
//! | `arbitrary`, `proptest` | ids as test input, for version 1 of either crate |
//! | `jiff1` | conversions between [`UnixTime`] and the `Timestamp` of jiff 1 |
//! | `counter` | `clock::CounterClock`, which reads the CPU's timestamp counter |
//! | `private-ip` | `sonyflake::private_ipv4`, from which the original Sonyflake derives its machine id |
//! | `js` | in WebAssembly, uses JavaScript's clock and random number generator |
//!
//! Many modules are re-exported from other crates, and their examples use those crates' names. To use
//! such an example with this crate, replace `idgen_core` with `idgen`, `idgen_uuid` with
//! `idgen::uuid`, and so on.

#![cfg_attr(docsrs, feature(doc_cfg))]

#[cfg(feature = "config")]
pub mod config;
mod error;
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
mod recipe;
mod schemes;
#[cfg(feature = "sequence")]
pub mod sequence;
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
    ClockSkewError, DatedError, FieldError, IntegerError, LayoutEndedError, Line, Name,
    NoShardError, ReadyScheme, SequenceOverflowError, TimeConversionError, TimeRangeError,
    ValueError, Window, WindowEndedError, WindowError, Windowed, Word, catalog, clock, id,
    observer, random, restore, succession,
};

#[cfg(feature = "__db")]
#[doc(no_inline)]
pub use idgen_core::db;
#[cfg(feature = "public")]
#[doc(inline)]
pub use idgen_core::public;
#[cfg(feature = "serde")]
#[doc(no_inline)]
pub use idgen_core::serde;

pub use error::Error;
#[doc(inline)]
pub use idgen_core::{
    ErrorKind, FillError, GenerateError, Id, IdScheme, Inspection, ParseIdError, Scheme, Stall,
    Timebase, UnixTime, after_restore, generator, layout, text, typed,
};
pub use recipe::Recipe;
pub use schemes::{catalog, find, presets};

// For the CLI, the server and the language packages.
#[doc(hidden)]
pub use idgen_core::{blueprint, environment};
#[cfg(feature = "lease")]
#[doc(hidden)]
pub use place::{check_absolute, check_state_folder};

#[cfg(feature = "config")]
#[doc(inline)]
pub use config::validate_config;
#[cfg(feature = "lease")]
#[doc(hidden)]
pub use ids::interned;
#[cfg(all(feature = "dual", feature = "metrics"))]
pub use ids::measure_dual;
#[cfg(feature = "lease")]
pub use ids::{AnyId, AnyIds, Ids, IdsBuilder};
#[cfg(feature = "lease")]
pub use node_variable::NODE_VARIABLE;
#[cfg(feature = "lease")]
pub use open_error::OpenError;
#[cfg(feature = "lease")]
pub use place::{Place, STORE_VARIABLE, THIS_MACHINE};
#[cfg(feature = "sequence")]
#[doc(inline)]
pub use sequence::{Sequence, SequenceBuilder, Serial};
#[cfg(feature = "lease")]
pub use state::{STATE_VARIABLE, state_folder};

/// ULIDs, and 128-bit ids with nanosecond timestamps.
///
/// ULIDs need no setup. For `Nano128`, use [`Ids`], which leases a unique node id:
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
/// Generate them with [`Ids`], which leases a unique node id:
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
/// | to | see |
/// |---|---|
/// | generate ids for any shard, in any process | [`Sharded`](instagram::Sharded) |
/// | generate ids with one writer per shard, or decode Instagram ids | [`Instagram`](instagram::Instagram) |
/// | find the server of a key, a shard or an id; add servers; move shards | [`Router`](instagram::Router) |
/// | run one generator for each shard of a server, and hand shards over | [`Host`](instagram::Host) |
/// | generate plain numbers that interleave: odd and even, or every N-th | [`Stride`](instagram::Stride) |
#[cfg(feature = "instagram")]
pub mod instagram {
    #[doc(hidden)]
    #[doc(no_inline)]
    pub use idgen_instagram::*;
    #[doc(inline)]
    pub use idgen_instagram::{
        AcceptError, CATALOG, Change, Handover, Host, HostError, Instagram, Move, Plan, Retired,
        Router, RouterError, Shard, ShardError, Sharded, Stride, StrideError, hash_of_key,
    };
}
/// Logical clocks, whose ids are in causal order.
///
/// Generate them with [`Ids`], and pass each id that you receive to [`Ids::observe`]:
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
/// Prometheus metrics for id generation.
///
/// Call [`Ids::measured`] to collect a handle's rate, latency and lease health:
///
/// ```
/// # #[cfg(all(feature = "metrics", feature = "snowflake"))] {
/// use idgen::prelude::*;
///
/// let metrics = idgen::metrics::Metrics::new();
/// let ids = Ids::<Snowflake>::from_env()?.measured(&metrics, "orders");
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
/// Snowflake ids: 64-bit integers that sort by time.
///
/// Generate them with [`Ids`], which leases a node id that no other process on the same store has:
///
/// ```
/// # #[cfg(all(feature = "snowflake", feature = "lease"))] {
/// use idgen::prelude::*;
///
/// let ids = Ids::<Snowflake>::from_env()?;
/// let id = ids.generate()?;
/// assert_eq!(Some(id.node()), ids.node());
/// # }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// On several machines, set `IDGEN_STORE` to a shared server, as [`Ids::from_env`] describes. If you
/// assign node ids yourself, use [`IdsBuilder::node`], which rejects a node id that is in use on the
/// same store. The lower-level generators in [`generator`] have no such check.
///
/// [`Snowflake`](snowflake::Snowflake) is the default layout. The other types match the ids of
/// existing systems, except [`Js53`](snowflake::Js53), whose ids fit a JavaScript number.
#[cfg(feature = "snowflake")]
pub mod snowflake {
    // Inlining a whole scheme crate would also copy the core's pages, because the crate re-exports
    // the core. So these modules list what rustdoc shows, and the hidden glob exports the rest.
    #[doc(hidden)]
    #[doc(no_inline)]
    pub use idgen_snowflake::*;
    #[doc(inline)]
    pub use idgen_snowflake::{
        Baidu, CATALOG, Discord, Js53, Leaf, Mastodon, Snowflake, Twitter, others,
    };
}
/// Sonyflake ids: 64-bit integers that sort by time, for up to 65,534 machines.
///
/// Generate them with [`Ids`], which leases a unique machine id:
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
/// [`Sonyflake`](sonyflake::Sonyflake) has the layout and epoch of version 1 of Sony's library, and
/// [`SonyflakeV2`](sonyflake::SonyflakeV2) has the defaults of version 2.
/// [`Settings`](sonyflake::Settings) lets you choose the field widths, tick length and start time.
#[cfg(feature = "sonyflake")]
pub mod sonyflake {
    #[doc(hidden)]
    #[doc(no_inline)]
    pub use idgen_sonyflake::*;
    #[doc(inline)]
    pub use idgen_sonyflake::{
        CATALOG, PublicAddressError, Settings, SettingsError, Sonyflake, SonyflakeV2,
        machine_id_from_private_ipv4,
    };
    #[cfg(feature = "private-ip")]
    #[doc(inline)]
    pub use idgen_sonyflake::{PrivateIpError, private_ipv4};
}
/// Stores that lease node ids to all of your machines, such as PostgreSQL or Redis.
///
/// Pass the server's address to [`Ids::open`], or set it in `IDGEN_STORE`:
///
/// ```no_run
/// # #[cfg(all(feature = "store-postgres", feature = "snowflake"))] {
/// use idgen::prelude::*;
///
/// let ids = Ids::<Snowflake>::open("postgres://app@db.example.org/shop")?;
/// println!("{}", ids.generate()?); // generated in memory, without a request to the server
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
/// UUIDs of versions 1 and 3 to 8. They need no node id or store.
///
/// Call `generate` on a version's type, or use [`Ids`] for the same API as every other scheme:
///
/// ```
/// # #[cfg(all(feature = "uuid", feature = "lease"))] {
/// use idgen::prelude::*;
/// use idgen::uuid::AnyUuid;
///
/// let id: Id<UuidV7> = UuidV7::generate();
/// let batch = Ids::<UuidV7>::from_env()?.generate_batch(100)?;
///
/// // `Id<UuidV7>` rejects other versions. For stored UUIDs of any version, use `Id<AnyUuid>`.
/// let nil = "00000000-0000-0000-0000-000000000000";
/// assert!(nil.parse::<Id<UuidV7>>().is_err());
/// assert!(nil.parse::<Id<AnyUuid>>().is_ok());
/// # }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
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
#[doc = include_str!("../../docs/guides/derived-ids.md")]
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
#[doc = include_str!("../../docs/reference/dual-write.md")]
pub struct DualWritePage;

/// Runs the examples in the README as doctests.
#[cfg(all(doctest, feature = "snowflake", feature = "uuid", feature = "wide", feature = "lease"))]
#[doc = include_str!("../../README.md")]
pub struct Readme;

/// Runs the examples in the page on the handles as doctests.
#[cfg(all(doctest, feature = "default"))]
#[doc = include_str!("../../docs/reference/ids.md")]
pub struct IdsPage;

/// Runs the examples in the page on sequences as doctests.
#[cfg(all(doctest, feature = "sequence"))]
#[doc = include_str!("../../docs/guides/sequences.md")]
pub struct SequencesPage;

#[cfg(all(doctest, feature = "default", feature = "public", feature = "serde"))]
#[doc = include_str!("../../docs/guides/public-ids.md")]
pub struct PublicIdsManual;
