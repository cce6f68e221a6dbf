//! A conformance suite for id schemes and generators, with scripted time.
//! Add it to your dev-dependencies to test a custom scheme or generator.
//!
//! With a few lines, a test can check any scheme or generator, including one from another crate:
//!
//! ```
//! # use idgen_core::{Id, IdScheme, Timebase, UnixTime, layout::{Field, Kind, Layout}, text::Form};
//! # struct Snowflake;
//! # impl IdScheme for Snowflake {
//! #     type Word = u64;
//! #     const NAME: &'static str = "snowflake";
//! #     const LAYOUT: Layout = Layout::new(64, &[
//! #         Field::new(Kind::Unused, 1), Field::new(Kind::Tick, 41),
//! #         Field::new(Kind::Node, 10), Field::new(Kind::Sequence, 12)]);
//! #     const TIMEBASE: Option<Timebase> =
//! #         Some(Timebase::new(UnixTime::EPOCH, core::time::Duration::from_millis(1)));
//! #     const TEXT: Form = Form::Decimal;
//! # }
//! idgen_testkit::any_scheme::<Snowflake>();
//! ```
//!
//! | to check | call |
//! |---|---|
//! | any function that returns ids, from multiple threads | [`unique`] |
//! | an `Ids` and your code around it, under clock jumps and crashes | [`Machine`] |
//! | a scheme of any layout, with its generators | [`any_scheme`] |
//! | a scheme's layout, bounds, text forms and times | [`scheme`] |
//! | a generator under scripted clocks, restarts and threads | [`generator`] |
//! | per-thread handles of a generator (lanes) | [`lane`] |
//! | a type-erased generator | [`erased`] |
//! | a generator that depends on random bits | [`drawn`] |
//! | the ids of your own simulation | [`Oracle`] |
//! | ids in the child of a real fork (feature `fork`) | `in_child` |
//! | a dual-write backfill store (feature `dual`) | `backfill_store` |
//!
//! If a generator breaks a promise, the suite panics. The message shows the values, and the events
//! that led to the failure. [`replay`] runs the schedule of a given seed again. If the generator
//! passes, the suite prints a [`Report`] of what it could and could not test.
//!
//! For deterministic ids on a clock that the test moves, use [`create_test_generator`].

#![cfg_attr(docsrs, feature(doc_cfg))]

/// Runs the example in the crate's README as a doctest.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;

mod any_scheme;
#[cfg(feature = "dual")]
mod backfill;
mod checks;
mod conformance;
mod crowd;
mod deadline;
mod drawn;
mod executor;
mod expectation;
#[cfg(all(unix, feature = "fork"))]
mod fork;
mod grid;
mod interrupt;
mod log;
mod machine;
mod oracle;
mod overtake;
mod pause;
mod play;
mod promise;
mod random;
mod report;
mod scenarios;
mod schedule;
mod scheme;
mod suite;
mod test_generator;
mod threads;
mod ticks;
mod unique;
mod vectors;
mod views;
mod violation;
mod worker;

#[doc(hidden)]
pub use any_scheme::any_layout;
pub use any_scheme::{any_scheme, positional};
#[cfg(feature = "dual")]
pub use backfill::{Sample, backfill_store, backfill_store_async};
pub use conformance::{erased, generator, lane, replay};
pub use deadline::{Deadline, eventually};
pub use drawn::drawn;
pub use executor::block_on;
#[cfg(all(unix, feature = "fork"))]
pub use fork::{alone, end_child, in_child};
pub use machine::{Fault, Machine};
pub use oracle::Oracle;
pub use promise::{Order, Promise, Setup};
pub use random::SplitMix64;
pub use report::Report;
pub use schedule::{Call, Event, Schedule};
pub use scheme::scheme;
pub use suite::Suite;
pub use test_generator::{TestGenerator, create_test_generator};
pub use ticks::{ScriptedTicks, Wait};
pub use unique::unique;
pub use vectors::VECTORS;
pub use violation::Violation;
