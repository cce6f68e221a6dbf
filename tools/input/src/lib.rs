//! Extracts ids from text: plain lines, CSV, SQL client output, SQL dumps, JSON or logs.
//! With the `compressed` feature, the text may be compressed with gzip, Zstandard, xz or bzip2.
//! Most programs use this crate through the `input` feature of `idgen`.
//!
//! ```
//! use idgen_input::{Options, Reader};
//!
//! let export = r#"{"orders": [{"no": 1763493252823306247}, {"no": "1763493252823306248"}]}"#;
//! let mut ids = Vec::new();
//! for record in Reader::new(export.as_bytes(), &Options::ids().key("orders.no"))? {
//!     ids.push(record?.value?.text);
//! }
//! assert_eq!(ids, ["1763493252823306247", "1763493252823306248"]);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! A [`Reader`] decodes the bytes, detects the structure from the first lines, and returns
//! [`Record`]s. A record without a usable value is [`Invalid`], and reading continues after it. An
//! [`Error`] means that the whole input cannot be read, for example because it is a table with
//! several columns and no column is selected, or because two readings fit.
//!
//! No line is dropped silently: [`Sink::skipped`] receives each header, title and empty row.
//!
//! To read a single id, use [`Value::id`]. To read a small text file as a whole, use [`read_text`].
//!
//! # Limits
//! An id may be at most [`MAX_ID_BYTES`] long, and a line at most [`MAX_LINE_BYTES`]. A JSON
//! document or an SQL dump may have any size, even if it is all on one line. A reader uses a few megabytes of
//! memory, however large the input is. Compressed input also needs a decompression window of up to
//! 128 MiB.

/// The crate's README, with its example as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;

mod bars;
mod binary;
mod cells;
mod column;
#[cfg(feature = "compressed")]
mod compressed;
mod detect;
mod doubt;
mod duckdb;
mod encoding;
mod error;
mod frame;
mod guard;
mod head;
mod header;
mod json;
mod lines;
mod link;
mod log;
mod multiline;
mod name;
mod number;
mod options;
mod path;
mod prefix;
mod reader;
mod record;
mod skip;
mod sql;
mod stamp;
mod table;
mod text;
mod time;
mod tokens;
mod unit;
mod words;
mod wrapper;

pub use doubt::Doubt;
pub use encoding::Encoding;
pub use error::{Error, Fault, MAX_ID_BYTES, MAX_LINE_BYTES};
#[doc(hidden)]
pub use idgen_support::escape::{escaped, excerpt};
pub use number::decimal;
pub use options::Options;
pub use prefix::prefixed;
pub use reader::Reader;
pub use record::{Invalid, Record, Sink, Value};
pub use skip::{Skip, Skipped};
pub use text::read_text;
#[doc(hidden)]
pub use wrapper::is_plain;
pub use wrapper::{Bare, bare};
