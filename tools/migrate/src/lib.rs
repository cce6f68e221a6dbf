//! Migrates ids in a running system: dual writes, backfill, verification and cutover.
//! Operators use it through `idgen migrate`. Use the crate directly to run a migration from code or
//! to follow its phases.
//!
//! A table's keys get new values, as does every foreign key that references them. Apps keep reading
//! and writing throughout. A migration has eleven [phases](Phase). Each phase has a *gate* (checks
//! that must pass first) and records what it did. Every phase except the last can be rolled back:
//!
//! ```text
//! planned → expanded → dual-write → backfilling → backfilled → constrained → verified
//!         → reading-new → swapped → old-writes-stopped → contracted
//! ```
//!
//! | to | see |
//! |---|---|
//! | see what a migration would do | [`plan`] |
//! | try it on a copy, and see what differs afterwards | [`Rehearsal`] |
//! | run it | [`Migration`], [`Options`] |
//! | make an app write both the old and the new id, and read by either | [`app`] |
//! | keep the existing ids, but let the app assign new ones from reserved ranges | [`segment`] |
//! | learn which new id an old row gets, and why ids cannot collide | [`slot`], [`target`] |
//!
//! The database being migrated also stores the migration's state, the progress of the
//! backfill and an audit trail. A phase change succeeds only if no other operator has changed the
//! state in the meantime. Every step is idempotent, so after a crash the next call continues where
//! the last one stopped.
//!
//! To add an engine or a check, see contributing/recipes.md. The source has its own terms, which
//! `schema/mod.rs` defines.

#![cfg_attr(docsrs, feature(doc_cfg))]
#![cfg_attr(
    not(all(feature = "mysql", feature = "postgres", feature = "sqlite")),
    allow(dead_code, unused_imports, reason = "each engine uses only a part of the shared code")
)]

#[cfg(not(any(feature = "mysql", feature = "postgres", feature = "sqlite")))]
compile_error!("enable at least one of the features postgres, mysql and sqlite");

/// The crate's README, with its example as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;

pub mod app;
mod backfill;
mod check;
mod course;
mod engine;
mod error;
mod evidence;
#[cfg(feature = "failpoints")]
mod failpoints;
mod fnv;
mod gate;
mod headroom;
mod machine;
mod millis;
mod object;
mod options;
mod pace;
pub mod plan;
mod plural;
mod rehearsal;
mod runner;
mod schema;
pub mod segment;
pub mod session;
pub mod slot;
mod status;
mod store;
mod survey;
pub mod target;
mod verify;
mod views;

pub use backfill::Lag;
pub use check::Check;
pub use engine::{Lock, Step, Work};
pub use error::Error;
pub use evidence::Evidence;
#[cfg(feature = "failpoints")]
pub use failpoints::Failpoints;
pub use headroom::Headroom;
#[doc(inline)]
pub use idgen_dual::{Phase, Reads, UnknownPhase, Writes};
pub use machine::Migration;
pub use options::{Ladder, Options, Unwatched, Watch};
pub use pace::Pace;
pub use rehearsal::{Difference, Rehearsal};
pub use runner::Done;
pub use status::{Filling, Progress, Status, Unasked};
pub use store::{Chunk, Entry, Instance, MigrationState};
pub use verify::{Digest, Makers, Referring, Report};
pub use views::Views;
