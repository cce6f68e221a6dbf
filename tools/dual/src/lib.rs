//! Dual write: generates old and new ids while an app changes its id scheme, and reads records by
//! either.
//!
//! Most programs use this crate through the `dual` feature of `idgen`.
//!
//! The migration's phase is a [`PhaseRecord`] in your store. [`Operator::advance`] moves it, and each
//! instance of the app follows it with [`Dual::connect`]. The crates `idgen-redis` and
//! `idgen-mongodb` are adapters for those stores. For any other, implement [`PhaseStore`] and
//! [`BackfillStore`], with or without `async`.
//!
//! ```
//! use idgen_dual::{Dual, MemoryPhase, Operator, Phase};
//!
//! # let object_id = || "507f1f77bcf86cd799439011";
//! # let snowflakes = || 794_354_201_395_228_672_u64;
//! // `snowflakes` is a generator, such as `idgen::Ids::<Snowflake>::from_env()?`.
//! // A real app keeps the record in its database, and calls `Dual::connect`.
//! let mut record = MemoryPhase::new();
//! let ids = Dual::in_memory(object_id, snowflakes, &record);
//! assert!(ids.mint()?.new.is_none());
//!
//! let operator = Operator::new();
//! for phase in [Phase::Expanded, Phase::DualWrite] {
//!     operator.settle(&mut record)?;
//!     operator.set_phase(&mut record, phase)?;
//! }
//! let both = ids.mint()?;
//! assert!(both.old.is_some() && both.new.is_some());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Phases
//!
//! | phases | a new record gets | lookups use |
//! |---|---|---|
//! | planned, expanded | the old id | the old id |
//! | dual-write, backfilling, backfilled | both | the old id |
//! | constrained, verified | both | the old id, then the new |
//! | reading-new, swapped | both | the new id, then the old |
//! | old-writes-stopped, contracted | the new id | the new id |
//!
//! A lookup by a record's old id alone works in every phase, and by its new id alone from
//! `dual-write` on.
//!
//! The record refuses a step until every instance has followed the last one, and until the
//! [`Backfill`] has done what the step needs. An instance that cannot read the record stops writing.
//! There are no triggers to keep the ids in sync, so your app must follow these rules:
//!
//! - Insert records with the ids from [`Dual::mint`], and read them through [`Dual::lookup`].
//! - Write references with [`Moment::set_reference`] and [`Moment::clear_reference`], and read them
//!   with [`Dual::follow`].
//! - Finish each request within twice the [staleness limit](Operator::limit).
//! - In `planned`, make the store accept the new fields, and index the new ids. Make the old id
//!   optional in references before `swapped`, and in records before `old-writes-stopped`.
//! - Remove the references' old fields only in `contracted`. Keep the records' old ids, so that old
//!   links keep working.
//!
//! `docs/guides/dual-write.md` in the repository is the guide.

#![cfg_attr(docsrs, feature(doc_cfg))]

mod backfill;
mod blocking;
#[cfg(feature = "commands")]
mod commands;
mod dual;
mod error;
mod event;
mod follower;
mod freshness;
mod ids;
mod lookup;
mod memory;
mod moment;
mod operator;
mod phase;
mod phase_store;
mod record;
#[cfg(feature = "serde")]
mod serialising;
mod shadow;
mod source;
mod update;

pub use backfill::{
    AsyncBackfillStore, Backfill, BackfillError, BackfillStore, Page, Progress, Stored,
};
#[cfg(feature = "commands")]
pub use commands::Commands;
pub use dual::{Dual, MintError};
pub use error::PhaseError;
pub use event::Event;
#[doc(hidden)]
pub use freshness::Freshness;
pub use freshness::Stale;
#[doc(inline)]
pub use ids::{Either, Known, New, Old, ParseEitherError};
pub use lookup::Lookup;
pub use memory::MemoryPhase;
pub use moment::{Moment, Untimely};
pub use operator::Operator;
pub use phase::{Phase, Reads, UnknownPhase, Writes};
pub use phase_store::{AsyncPhaseStore, PhaseStore};
pub use record::{Declaration, PhaseRecord};
pub use shadow::ShadowReads;
pub use source::{Fallible, Source};
pub use update::{Change, Update};

/// Runs the example in the crate's README as a doctest.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;
