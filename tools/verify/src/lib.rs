//! Checks large sets of ids of one scheme. It counts the ids, and finds duplicates and where they
//! occur. It also finds invalid records, out-of-order ids within a node, and time gaps.
//! You need this crate only to use `idgen verify` as a library.
//!
//! ```
//! use idgen_core::Scheme;
//! use idgen_snowflake::Snowflake;
//! use idgen_verify::{Checker, Format, Options};
//!
//! let mut checker = Checker::new(Scheme::of::<Snowflake>(), Options::default());
//! let words = [5_u64, 9, 7, 9].map(u64::to_le_bytes).concat();
//! checker.check_reader("words", &*words, Format::U64_LE)?;
//!
//! let report = checker.finish()?;
//! assert_eq!((report.ids, report.distinct), (4, 3));
//! assert_eq!(report.duplicates.first[0].places[1].record, 4);
//! assert_eq!(report.order.of_nodes, 1); // 7 after 9
//! assert!(!report.is_clean());
//! # Ok::<(), idgen_verify::Error>(())
//! ```
//!
//! # How it works
//! Each id is decoded when it is read, to count it and to check its order. The ids are collected in
//! chunks, which other threads sort. Sorted chunks are written to disk if they do not fit in the
//! allowed memory. At the end, all chunks are merged into one sorted stream. In that stream,
//! duplicates are adjacent and ticks ascend, so one pass finds both duplicates and gaps.
//!
//! Files are read a second time only to find out where and why duplicates occur. Ids that are already in
//! order are not sorted again, and chunks that do not overlap are merged without comparing their
//! ids.
//!
//! # Memory
//! The check uses [`Options::memory_bytes`], and about 10 MB more for buffers and per-node
//! statistics.

/// The crate's README, with its example as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;

mod causes;
mod checker;
mod error;
mod format;
mod json;
mod layouts;
mod lines;
mod lists;
mod locate;
mod merge;
mod nodes;
mod notation;
mod options;
mod order;
mod others;
mod profile;
mod read;
mod report;
mod rounding;
mod sample;
mod scan;
mod shares;
mod sorter;
mod source;
mod tally;
mod versions;
mod work;
mod writing;

pub use causes::{Cause, Diagnosis};
pub use checker::Checker;
pub use error::Error;
pub use format::{Endian, Format, UnknownFormat};
pub use lines::{guess_form, id_of_line};
pub use notation::{AnyText, Notation};
pub use options::{Options, Progress};
pub use profile::{Event, EventKind, Moment, NodeColumns, Profile};
pub use report::{
    Bad, BadRecord, Disorder, Duplicate, Duplicates, FileReport, Gap, Inversion, Location,
    NodeReport, Report, Rounded, Rounding, Span, VersionReport,
};
pub use sample::Sample;
