//! The units of an input, and what becomes of each.
//!
//! The reader works in three stages: bytes become text, text is cut into units, and each unit gets
//! an outcome.
//!
//! **Invariant:** the units cover the text without gaps, and only an [`Outcome`] can skip one.

use std::ops::Range;

use crate::error::Fault;
use crate::options::Content;
use crate::record::{Record, Sink, deliver};
use crate::skip::Skip;

/// A line, or the lines of one row.
#[derive(Clone, Debug)]
pub(crate) struct Unit<'a> {
    /// The numbers of its lines.
    pub(crate) lines: Range<u64>,
    pub(crate) raw: &'a [u8],
}

/// What a unit gives. A unit that no rule explains is invalid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Outcome<'a> {
    /// The text of its value, which is not cleaned yet.
    Value(&'a [u8]),
    Skipped(Skip),
    Invalid(Fault),
}

impl<'a> Unit<'a> {
    /// Creates the unit of a single line.
    pub(crate) fn line(number: u64, raw: &'a [u8]) -> Self {
        Self { lines: number..number + 1, raw }
    }

    /// Returns the number of the first line.
    pub(crate) fn number(&self) -> u64 {
        self.lines.start
    }

    /// Passes the outcome to the sink, and accounts for the unit's further lines.
    pub(crate) fn report(&self, outcome: Outcome<'_>, content: Content, sink: &mut dyn Sink) {
        let number = self.number();
        match outcome {
            Outcome::Value(text) => deliver(number, text, content, sink),
            Outcome::Skipped(skip) => sink.skipped(number, skip),
            Outcome::Invalid(fault) => sink.record(Record::invalid(number, self.raw, fault)),
        }

        for further in number + 1..self.lines.end {
            sink.skipped(further, Skip::Continued);
        }
    }
}
