//! Writes old and new ids while an app changes its id scheme, and reads by either.
//!
//! The app gives [`Dual`] two generators, and the [`Phase`] from its own settings. It does all reads
//! and writes itself, so any store works, with or without `async`.
//!
//! ```
//! use idgen_core::generator::Shared;
//! use idgen_dual::{Dual, Phase};
//! use idgen_snowflake::Snowflake;
//!
//! # let object_id = || "507f1f77bcf86cd799439011";
//! let snowflakes = Shared::<Snowflake>::builder().node(1).shared()?;
//! let ids = Dual::new(object_id, snowflakes, Phase::Expanded);
//! assert!(ids.mint()?.new.is_none());
//!
//! ids.set_phase("dual-write".parse()?);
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
//! **Invariant:** instances of the app that are at most one phase apart find each other's records.
//! No trigger fills in a missing id, so this needs a backfill with [`Dual::complete`]:
//!
//! - Before `backfilled`, give a new id to each record that lacks one.
//! - After a rollback from `old-writes-stopped` to `swapped`, give an old id to each record that
//!   lacks one, before you go back further.
//!
//! `docs/guides/dual-write.md` in the repository says what to do in each phase.

#![cfg_attr(docsrs, feature(doc_cfg))]

mod dual;
mod ids;
mod lookup;
mod moment;
mod phase;
mod shadow;
mod source;

pub use dual::{Dual, MintError};
pub use ids::{Either, Known, New, Old};
pub use lookup::Lookup;
pub use moment::{Moment, Untimely};
pub use phase::{Phase, Reads, UnknownPhase, Writes};
pub use shadow::ShadowReads;
pub use source::{Fallible, Source};
