//! The core of idgen: bit layouts, clocks, generators and string encodings. Most programs need only
//! the `idgen` crate, which re-exports this API. Depend on this crate directly to publish your own
//! scheme, or for `no_std` targets.
//!
//! The generators in this crate trust the node id that you pass, and two generators with the same
//! node id issue duplicate ids. Applications should use `idgen::Ids`, which leases its node id.
//!
//! An id starts as a *position*: its tick (time step) and sequence number, combined into one
//! increasing integer. A *layout* then combines the position with the node id into a *word*, the id
//! as a `u64` or `u128`.
//!
//! A [`Line`] is the counter that issues positions, each at most once. It issues only positions
//! between two bounds:
//!
//! - The lower bound, the *floor*, follows the clock.
//! - The upper bound is the *horizon*.
//!
//! The horizon is the smallest of three limits:
//!
//! - The *drift*: how far ids may run ahead of the clock.
//! - The end of the generator's *window* (the range of ticks that it was granted).
//! - The layout's last tick.
//!
//! The clock moves the two bounds, but the counter never returns to a position that it has issued.
//! A wrong clock can therefore delay ids, but cannot cause a duplicate.
//!
//! | to | see |
//! |---|---|
//! | generate ids | [`generator`] |
//! | define a scheme | [`IdScheme`], [`layout`] |
//! | read an id's fields | [`Id`] |
//! | format and parse ids | [`text`], and `serde` with its feature |
//! | control time or random bits in a test | [`clock::ScriptedClock`], [`random::ScriptedRandom`] |
//! | give order ids and user ids different types | [`typed`] |
//! | store ids in a database | the `db` module, which needs the database library's feature |
//! | run in a restored snapshot of a process or machine | `after_restore`, which needs `std` |
//! | find all ids in a time range | [`Id::between`], [`Scheme::words_between`] |
//! | generate an id for a given time | `Id::at`, which needs `random` |
//! | replace an exhausted layout | [`succession`] |
//!
//! # Features
//!
//! | feature | adds |
//! |---|---|
//! | `std` (default) | system clocks, a thread that caches the time, per-thread ranges of ids |
//! | `alloc` | batches as vectors, generators as trait objects, catalog entries |
//! | `counter` | a clock that reads the CPU's timestamp counter |
//! | `js` | JavaScript's clock and random source, on `wasm32-unknown-unknown` |
//! | `random` | random bits, and the generators of schemes with random bits |
//! | `public` | encrypted ids for use in URLs |
//! | `serde` | `Serialize` and `Deserialize` for ids |
//! | `jiff1` | conversions to and from `Timestamp` in jiff 1 |
//! | `schemars`, `utoipa` | schemas of ids, for JSON (schemars 1) and OpenAPI (utoipa 6) |
//! | `arbitrary`, `proptest` | valid ids as input for fuzzers (arbitrary 1) and property tests (proptest 1) |
//! | `uuid`, `ulid` | conversions of 128-bit ids to the types of uuid 1, or of ulid 3 |
//! | `sqlx09-postgres`, `sqlx09-mysql`, `sqlx09-sqlite` | support for sqlx 0.9 |
//! | `diesel-postgres`, `diesel-mysql`, `diesel-sqlite` | support for diesel 2.3 and 2.4 |
//! | `tokio-postgres`, `sea-orm` | support for tokio-postgres 0.7 or sea-orm 2 |
//! | `rusqlite`, `rusqlite044` | support for rusqlite 0.42 and 0.43, or rusqlite 0.44 |
//!
//! Without any of them the crate is `no_std` and needs a target with 64-bit atomics.

#![cfg_attr(docsrs, feature(doc_cfg))]
#![cfg_attr(not(any(feature = "std", test)), no_std)]

/// The crate's README, with its example as a test.
#[cfg(all(doctest, feature = "std"))]
#[doc = include_str!("../README.md")]
pub struct Readme;

#[cfg(feature = "alloc")]
extern crate alloc;

#[cfg(feature = "random")]
mod backdated;
#[cfg(feature = "std")]
#[doc(hidden)]
pub mod blueprint;
#[cfg(feature = "alloc")]
pub mod catalog;
pub mod clock;
mod contention;
mod current_window;
#[cfg(feature = "__db")]
pub mod db;
#[cfg(all(feature = "alloc", feature = "jiff1"))]
#[doc(hidden)]
pub mod duration;
#[cfg(feature = "std")]
#[doc(hidden)]
pub mod environment;
mod error;
mod error_kind;
mod field_error;
pub mod generator;
#[doc(hidden)]
pub mod guesses;
mod hint;
mod id;
mod lane_run;
pub mod layout;
mod line;
#[doc(hidden)]
pub mod literal;
mod name;
pub mod observer;
#[cfg(feature = "public")]
pub mod public;
pub mod random;
mod range;
#[cfg(feature = "std")]
pub mod restore;
#[cfg(any(feature = "schemars", feature = "utoipa"))]
mod schema;
mod scheme;
#[cfg(feature = "std")]
#[doc(hidden)]
pub mod scriptable;
#[doc(hidden)]
pub mod sequencer;
#[cfg(feature = "serde")]
pub mod serde;
#[cfg(feature = "alloc")]
#[doc(hidden)]
pub mod shell;
mod spread;
mod stall;
pub mod succession;
mod sync;
#[cfg(any(feature = "arbitrary", feature = "proptest"))]
mod test_data;
pub mod text;
mod time;
mod timebase;
pub mod typed;
#[cfg(feature = "ulid")]
mod ulid;
#[cfg(feature = "uuid")]
mod uuid;
mod value_error;
mod window;
mod windowed;
mod word;
#[doc(hidden)]
pub mod wrapper;
mod wraps;

pub use error::{
    ClockSkewError, DatedError, FillError, GenerateError, LayoutEndedError, NoShardError,
    SequenceOverflowError, WindowEndedError,
};
pub use error_kind::ErrorKind;
pub use field_error::FieldError;
pub use id::{Id, Inspection, IntegerError, ReadyScheme};
pub use line::Line;
pub use name::Name;
pub use range::TimeRangeError;
#[cfg(feature = "std")]
pub use restore::after_restore;
pub use scheme::{IdScheme, ParseIdError, Scheme};
pub use stall::Stall;
pub use time::{TimeConversionError, UnixTime};
pub use timebase::Timebase;
pub use value_error::ValueError;
pub use window::{Window, WindowError};
pub use windowed::Windowed;
pub use word::Word;
