//! Distinguishes the real store from a copy of it, by a note of the last *visit*.
//!
//! A *run* of the server lasts until it crashes or is replaced. A process records the current run
//! in the note if it has reached the server at a place that the fleet has used before. So does an
//! operator's command that adopts the server. A copy of the store has the same note but is a
//! different run, so the two do not match.

use core::fmt;

/// The key of the note.
pub(crate) const VISIT: &str = "visit";

/// The length of a `run_id` of Redis. No identity of a SQL server is longer.
const RUN_LENGTH: usize = 40;

/// The note. Its text is `1.RUN.RESTORE`, where 1 is the format.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Visit<'a> {
    pub(crate) run: &'a str,
    /// The server's [last restore](idgen_range::Entry::restore) at that time.
    pub(crate) restore: Option<u64>,
}

impl<'a> Visit<'a> {
    pub(crate) fn parse(text: &'a str) -> Option<Self> {
        let (run, restore) = text.strip_prefix("1.")?.split_once('.')?;
        // Without a restore, the last part is `none`.
        Some(Self { run, restore: restore.parse().ok() })
    }
}

impl fmt::Display for Visit<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.restore {
            Some(restore) => write!(f, "1.{}.{restore}", self.run),
            None => write!(f, "1.{}.none", self.run),
        }
    }
}

/// The part of an identity that only a start of the server changes. Redis appends its replication
/// id, which also changes when the first replica connects.
pub(crate) fn run_of(identity: &str) -> &str {
    identity.get(..RUN_LENGTH).unwrap_or(identity)
}
