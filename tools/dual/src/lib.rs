//! Dual write: generates old and new ids while an app changes its id scheme, and reads records by
//! either.
//!
//! Most programs use this crate through the `dual` feature of `idgen`.
//!
//! Create a [`Dual`] with two generators and the [`Phase`] from your app's settings. Your app does
//! all reads and writes itself, so any database works, with or without `async`.
//!
//! ```
//! use idgen_dual::{Dual, Phase};
//!
//! # let object_id = || "507f1f77bcf86cd799439011";
//! # let snowflakes = || 794_354_201_395_228_672_u64;
//! // `snowflakes` is a generator, such as `idgen::Ids::<Snowflake>::from_env()?`.
//! let ids = Dual::new(object_id, snowflakes, Phase::Expanded);
//! assert!(ids.mint()?.new.is_none());
//!
//! ids.try_set_phase("dual-write".parse()?)?;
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
//! Instances of the app that are at most one phase apart find each other's records, and resolve
//! each reference to the same target. There are no triggers to keep the ids in sync, so this holds
//! only if your app follows these rules:
//!
//! - Insert records with the ids from [`Dual::mint`], and read them through [`Dual::lookup`].
//! - Write references with [`Moment::set_reference`] and [`Moment::clear_reference`], and read them
//!   with [`Dual::follow`].
//! - Change one phase at a time, and wait until every instance has reached it.
//! - Wherever [`Phase::needs_clean_pass`] says so, run the [`Backfill`] until a pass is clean
//!   before you change the phase.
//! - In `expanded`, make the store accept the new fields, and index the new ids. Make the old id
//!   optional in references before `swapped`, and in records before `old-writes-stopped`.
//! - Remove the old fields only in `contracted`, which cannot be rolled back.
//!
//! `docs/guides/dual-write.md` in the repository describes each phase in detail.

#![cfg_attr(docsrs, feature(doc_cfg))]

mod backfill;
mod dual;
mod ids;
mod lookup;
mod moment;
mod phase;
mod shadow;
mod source;
mod update;

pub use backfill::{
    AsyncBackfillStore, Backfill, BackfillError, BackfillStore, Page, Progress, Stored,
};
pub use dual::{Dual, MintError};
pub use ids::{Either, Known, New, Old, ParseEitherError};
pub use lookup::Lookup;
pub use moment::{Moment, Untimely};
pub use phase::{Phase, PhaseError, Reads, UnknownPhase, Writes};
pub use shadow::ShadowReads;
pub use source::{Fallible, Source};
pub use update::{Change, Update};

/// Runs the example in the crate's README as a doctest.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;
