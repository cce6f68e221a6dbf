//! Finds the counter that generates a numeric key, and reserves ranges of numbers from it.

use super::reader::Answer;
use crate::Error;
use crate::schema::{Column, CountedKey, Counter, Table};
use crate::session::Session;

/// The numbers that a key runs through.
#[derive(Clone, Copy)]
pub(crate) struct KeyRange {
    /// Where the key has begun, which is 0 unless its counter was turned to the negative numbers.
    pub(crate) first: i128,
    /// The key's last number, if this user may read it.
    pub(crate) last: Option<i128>,
    /// The number at which the key runs out. It is less than `first` if the key counts down.
    pub(crate) end: i128,
}

/// Access to an engine's counters, such as sequences and AUTO_INCREMENT.
pub(crate) trait Numbers {
    /// Finds the counter that generates the values of the column `key`. Returns `None` if there is
    /// no counter, or if we could not reserve a range from it without disturbing other clients.
    ///
    /// # Errors
    /// If the counter does not step by one, or wraps around.
    fn counter<'a>(
        &self,
        session: &'a mut Session,
        table: &'a Table,
        key: &'a Column,
    ) -> Answer<'a, Option<Counter>>;

    /// Reads an integer column's counter without advancing it. Returns its current value, and the
    /// maximum that both the counter and the column can hold. Returns `None` if there is no counter,
    /// or if this user may not read it.
    fn counted<'a>(
        &self,
        _session: &'a mut Session,
        _table: &'a Table,
        _column: &'a Column,
    ) -> Answer<'a, Option<(i128, i128)>> {
        Box::pin(async { Ok(None) })
    }

    /// Returns the course of a column's counter if it counts down, or is among the negative numbers.
    fn negative_counter<'a>(
        &self,
        _session: &'a mut Session,
        _table: &'a Table,
        _column: &'a Column,
    ) -> Answer<'a, Option<KeyRange>> {
        Box::pin(async { Ok(None) })
    }

    /// The greatest value of an integer column.
    fn greatest(&self, _column: &Column) -> i128 {
        i64::MAX.into()
    }

    /// Returns SQL that reserves a segment (a range of numbers for one app) and records that it was
    /// granted, in one atomic operation. The second result is SQL that cleans up after a failure.
    ///
    /// Depending on the engine, each result row holds either one number, or the first and last
    /// number of a range. In the stage `planned`, segments are not enabled yet, so the result is
    /// empty.
    fn take(&self, source: &CountedKey, grant: &Grant) -> Result<(String, &'static str), Error>;

    /// Returns a query that reads the counter's last value. The second result is how many numbers
    /// the query uses up, such as 1 if it calls `nextval`.
    ///
    /// # Errors
    /// If this engine has no such counter.
    fn position(&self, source: &CountedKey) -> Result<(String, i64), Error>;

    /// Returns SQL to read and set the counter's cache size. Returns `None` if sessions do not
    /// cache numbers.
    fn cache(&self, _source: &CountedKey) -> Option<Cache> {
        None
    }

    /// Returns the clause that restores this default on a column.
    fn set_default(&self, default: &str) -> String {
        format!("SET DEFAULT {default}")
    }
}

/// The SQL that reads and sets a counter's cache size: how many numbers each session reserves in
/// advance.
pub(crate) struct Cache {
    /// SQL that reads the cache size.
    pub(crate) size: String,
    /// SQL that sets the cache size. The caller appends the size. Running this SQL makes all
    /// sessions discard their cached numbers.
    pub(crate) resize: String,
}

/// An app's request for a segment: a range of numbers that the app hands out itself.
pub(crate) struct Grant {
    /// How many numbers the segment has.
    pub(crate) size: i64,
    /// SQL that records the request as granted, provided that the condition `granting` holds.
    pub(crate) record: String,
    /// An SQL condition that is true once segments are enabled, in any stage after `planned`.
    pub(crate) granting: String,
    /// The table in which grants are recorded.
    pub(crate) table: String,
}

/// Checks that the counter steps by one and never wraps around.
pub(super) fn check_increment(name: &str, step: i64, cycles: bool) -> Result<(), Error> {
    if step == 1 && !cycles {
        return Ok(());
    }
    let how =
        if cycles { "wraps around at its maximum".into() } else { format!("grows by {step}") };
    Err(Error::Schema(format!(
        "{name} {how}; segments need numbers that grow by one and never repeat"
    )))
}

/// Returns the error for a kind of counter that this engine does not have.
pub(super) fn unsupported_counter(source: &CountedKey) -> Error {
    Error::Kept(format!(
        "the numbers of {} come from {:?}, which {:?} does not have",
        source.name, source.counter, source.engine
    ))
}
