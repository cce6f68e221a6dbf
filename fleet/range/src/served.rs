//! The interface to a server that keeps the records to itself, and hands out numbers.
//!
//! `idgen_client::Lender` implements it over HTTP. It is not part of this crate's API.

use core::num::NonZeroU64;

use idgen_core::UnixTime;

use crate::calendar::SPAN;
use crate::cycle::SLICES;
use crate::error::Error;
use crate::kind::Kind;
use crate::record::{History, Record};
use crate::run::Run;
use crate::stride::Stride;

/// The requests that a server answers. Only `numbers` and `put` can create a sequence.
pub trait Server {
    /// Reads the state of one sequence from the server's store.
    ///
    /// # Errors
    /// [`Error::Unknown`] if the store has no such sequence.
    fn describe(&self, name: &str) -> Result<Description, Error>;

    /// Describes all sequences that the caller may use.
    ///
    /// # Errors
    /// If the server fails or refuses.
    fn list(&self) -> Result<Vec<Description>, Error>;

    /// Takes at least `least` and at most `most` numbers of a plain or an ordered sequence.
    ///
    /// # Errors
    /// If the server fails or refuses. The limit in [`Error::Exhausted`] has no meaning.
    fn numbers(&self, name: &str, least: u64, most: u64) -> Result<Run, Error>;

    /// Takes exactly `count` numbers of any kind of sequence, as texts.
    ///
    /// # Errors
    /// As for `numbers`.
    fn texts(&self, name: &str, count: u64) -> Result<Vec<String>, Error>;

    /// Creates a sequence, or moves it forwards.
    ///
    /// # Errors
    /// [`Error::Refused`] if the caller is no operator.
    fn put(&self, name: &str, change: Change<'_>) -> Result<Description, Error>;
}

/// What [`Server::put`] does.
#[derive(Clone, Copy, Debug)]
pub enum Change<'a> {
    /// Creates a plain sequence that begins at this number, unless the name exists.
    CreatePlain(u64),
    /// Creates a sequence of this kind, unless it exists.
    Create(&'a Kind),
    /// Makes a sequence continue at this number, and creates it if it is missing.
    Set(u64, Option<&'a Kind>),
}

/// What a server tells of a sequence. Most fields are those of [`Status`](crate::Status).
#[derive(Clone, Debug)]
pub struct Description {
    /// The name, or the key of an unreadable record.
    pub name: String,
    /// Why the server reserves no numbers.
    pub error: Option<Error>,
    /// The first number that no process has reserved.
    pub next: u64,
    /// The greatest number; 0 if the record is unreadable.
    pub limit: u64,
    /// The subset of numbers that the server's store issues.
    pub stride: Stride,
    /// How many numbers the replica that answered has in its own buffer.
    pub buffered: u64,
    /// How the sequence counts.
    pub kind: Kind,
    /// The period of a dated sequence, such as `2026-12`.
    pub period: Option<String>,
    /// When a cycle's next number is free.
    pub free_at: Option<UnixTime>,
}

/// What a server tells beyond the fields of a stored record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Told {
    /// How many numbers below `next` the server can still hand out.
    pub(crate) buffered: u64,
    pub(crate) free_at: Option<UnixTime>,
}

impl Description {
    /// A record that stands in for the stored one, and the reason not to reserve from it.
    ///
    /// The server tells neither the history nor a cycle's lap. So all such records have one term,
    /// and all positions of a cycle are in its first lap.
    pub(crate) fn into_record(self) -> Result<(Record, Option<Error>), Error> {
        let Self { name, error, next, limit, stride, buffered, kind, period, free_at } = self;
        if let Some(error) = error.clone().filter(|_| limit == 0) {
            return Err(error);
        }
        let (position, slices) = match &kind {
            Kind::Cycle { low, .. } => (next.checked_sub(*low), SLICES),
            Kind::Dated { .. } => (period.and_then(|period| dated_position(&period, next)), 0),
            _ => (Some(stride.round_up(next)), 0),
        };
        let record = Record {
            next: position.ok_or_else(|| unreadable(&name))?,
            name,
            first: 0,
            step: NonZeroU64::new(stride.step()).unwrap_or(NonZeroU64::MIN),
            has_stride: true,
            limit,
            has_limit: true,
            kind,
            granted: vec![0; slices],
            undo: None,
            history: History::unknown(),
            told: Told { buffered, free_at },
        };
        Ok((record, error))
    }
}

pub(crate) fn unreadable(name: &str) -> Error {
    Error::unavailable(format!("the server's answer does not fit the sequence '{name}'"))
}

fn dated_position(period: &str, count: u64) -> Option<u64> {
    let date: u64 = format!("{:0<8}", period.replace('-', "")).parse().ok()?;
    date.checked_mul(SPAN)?.checked_add(count)
}
