//! Identifies and decodes unknown ids.
//! You need this crate only to use `idgen inspect` as a library.
//!
//! - A [`Format`] is a kind of id. It can be a scheme or preset of this workspace, or come from
//!   another system, such as MongoDB.
//! - A [`Reading`] is the result of decoding a string in one format.
//! - A [`Guesser`] ranks all readings of a string by probability. It can evaluate one id, or use
//!   other ids from the same source as evidence.
//! - [`fit`] finds the epoch and the tick of an unknown system, from ids whose times are known.
//! - A [`Codec`] reads and writes the ids of another system, such as ObjectIds.
//!
//! ```
//! use idgen_core::UnixTime;
//! use idgen_guess::Guesser;
//!
//! let now = UnixTime::from_seconds(1_790_000_000);
//! let readings = Guesser::at(now).rank("854337132158910467".into());
//! assert_eq!(readings[0].format.name(), "discord");
//! assert_eq!(readings[0].time.unwrap().to_string(), "2021-06-15T12:30:45.123Z");
//! ```
//!
//! The probabilities are based on estimates of how each format is used, so they are only a hint for
//! a person. A program that knows the format of its ids should not guess, but pass that format to
//! [`read`].

/// The crate's README, with its example as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;

mod byte_order;
mod codec;
mod decoded;
mod dominant;
mod fit;
mod foreign;
mod format;
mod guesser;
mod habits;
mod java;
mod known;
mod matcher;
mod member;
mod presets;
mod radix;
mod reading;
mod set;
mod spelling;
mod strays;
mod time_reader;
mod uuid;
mod verdict;

pub use codec::Codec;
pub use decoded::Value;
pub use fit::{Dated, Fit, fit};
pub use format::Format;
pub use guesser::Guesser;
pub use known::{find, formats, own_name};
pub use reading::{Reading, read};
pub use spelling::{Spelling, Text};
pub use uuid::Swap;
pub use verdict::{Certainty, Verdict};

// Only idgen's own programs use these.
#[doc(hidden)]
pub use {
    byte_order::SwapEvidence,
    codec::is_usual_uuid,
    dominant::CertainTime,
    guesser::{Guess, put_layout_first},
    presets::PRESETS,
    reading::{doubt_about_form, is_foreign_id},
    time_reader::TimeReader,
};
