//! Named sequences of plain numbers, reserved in ranges from a store and issued from memory.
//!
//! A service needs only `idgen::Sequence`, from the `sequence` feature of `idgen`, which opens a
//! sequence in the store that its replicas share. This crate also creates, sets and recovers
//! sequences. The example uses a folder, which serves only the processes of one machine:
//!
//! ```
//! use idgen_range::{FileSequences, Options, Sequences};
//! use std::sync::Arc;
//!
//! # let folder = tempfile::tempdir()?;
//! let sequences = Sequences::new(Arc::new(FileSequences::new(folder.path())), Options::new());
//! let tickets = sequences.create("tickets", 1_000)?;
//! assert!(tickets.take(3)?.numbers().eq([1_000, 1_001, 1_002]));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! [`Sequences`] returns an [`OpenSequence`] by name. A sequence issues [`Run`]s of consecutive
//! numbers from a [`Buffer`], and refills the buffer from a [`SequenceStore`].
//!
//! Within one process, numbers increase. Across processes they are unique, but not ordered. Numbers
//! that a process reserved and did not issue become a gap, unless [`Sequences::close`] can give
//! them back. A forked child reserves its own ranges.
//!
//! Other [`Kind`]s of sequences are ordered across processes, reuse their numbers after a wait, or
//! begin a new count each day, month or year.
//!
//! A store that has lost writes could hand out the same numbers again. If a sequence detects signs
//! of such a loss, it stops until an operator runs a [`recovery`], or calls
//! [`Sequences::set_next`]. [`Loss`] lists these signs.
//!
//! Architecture invariant: a range is durable in the store before its first number is issued. A
//! store only provides compare-and-swap on an opaque string. All decisions are
//! made in the modules `allocator`, `stopping` and [`moving`], based on the result of
//! [`idgen_lease::verdict`]. If the store is an idgen server, that server makes the decisions.

/// The crate's README, whose example is a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;

mod advice;
mod allocator;
mod buffer;
mod calendar;
mod cycle;
mod error;
mod file;
mod kind;
mod memory;
pub mod moving;
mod name;
mod options;
mod record;
pub mod recovery;
mod rehearsal;
mod sequence;
mod sequences;
#[doc(hidden)]
pub mod server;
mod status;
mod stopping;
mod store;
mod stride;
mod texts;
mod workers;

pub use buffer::{Buffer, MAX_NUMBER, Run};
pub use calendar::Period;
pub use error::{Error, Loss};
pub use file::FileSequences;
pub use kind::Kind;
pub use name::{MAX_NAME_BYTES, check_name};
pub use options::Options;
pub use sequence::OpenSequence;
#[doc(hidden)]
pub use sequence::check_count;
#[doc(hidden)]
pub use sequences::Reviewer;
pub use sequences::Sequences;
pub use status::{State, Status};
pub use store::{Entry, SequenceStore};
pub use stride::Stride;
pub use texts::Texts;
