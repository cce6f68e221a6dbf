//! The interface to an idgen server, which hands out numbers without exposing its store's records.
//!
//! `idgen_client::Lender` implements it over HTTP. It is not part of this crate's API.

use idgen_core::UnixTime;

use crate::buffer::Run;
use crate::error::Error;
use crate::kind::Kind;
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

    /// Takes exactly `count` numbers of any kind of sequence, as strings.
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

/// A server's description of a sequence. Most fields match those of [`Status`](crate::Status).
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
