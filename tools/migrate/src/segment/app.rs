//! Hands out key values inside the app. The app reserves a *segment* (a batch of numbers) in the
//! database, uses it up, and then reserves the next one.

use std::sync::{Mutex, MutexGuard};

use idgen_core::restore;
use idgen_fork::IgnorePoison;
use idgen_lease::PerProcess;
use idgen_range::{Buffer, Run};

use super::CountedKey;
use super::change::{self, Kept};
use crate::Error;
use crate::session::{ANSWER_WITHIN, Address, Session};

/// The key value for a new row, or the instruction to let the database generate it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Number {
    /// A number from this process's segment. The app writes it.
    Ours(i64),
    /// The database makes the number. The statement must not name the column.
    Database,
}

/// Hands out key values for one table from *segments*: ranges of numbers reserved in the database.
/// Many tasks can share it.
///
/// The numbers are issued from memory. When the segment is used up, one task takes the next segment
/// in a single round trip, while the other tasks wait.
///
/// The numbers of one process increase, but there is no order across processes. After a fork, the
/// child process opens its own connection and takes its own segments. A restored snapshot of the
/// process takes its own segments too.
#[derive(Debug)]
pub struct Segments {
    address: Address,
    name: String,
    source: CountedKey,
    size: i64,
    buffer: PerProcess<Mutex<Reserved>>,
    /// The task that takes the next segment holds this lock.
    connection: PerProcess<tokio::sync::Mutex<Option<Session>>>,
}

/// The numbers that this process has not handed out yet.
#[derive(Debug, Default)]
struct Reserved {
    numbers: Buffer,
    /// The value of `restore::era` when they were requested. That value changes if the process may
    /// have been restored from a snapshot, whose other copies would hold the same numbers.
    era: u64,
}

impl Segments {
    /// Connects to the database, and loads the segment settings that the operator stored under
    /// `name`.
    ///
    /// # Errors
    /// If there are no settings under this name, or the database cannot be reached.
    pub async fn join(address: &str, name: &str) -> Result<Self, Error> {
        let mut session = Session::connect_own(address).await?.answering_within(ANSWER_WITHIN);
        let Kept { source, size, .. } = change::load(&mut session, name).await?;
        Ok(Self {
            address: address.into(),
            name: name.into(),
            source,
            size,
            buffer: PerProcess::new(),
            connection: PerProcess::of(Some(session).into()),
        })
    }

    /// Returns a number that no other process gets, or says that the database still generates the
    /// numbers.
    ///
    /// # Errors
    /// If a new segment is needed and the database does not answer. The next call reconnects. If
    /// the database had already reserved the segment, its numbers are never used.
    pub async fn next(&self) -> Result<Number, Error> {
        loop {
            if let Some(number) = self.try_next() {
                return Ok(Number::Ours(number));
            }

            let mut connection = self.connection.here().lock().await;
            // Another task may have taken a segment in the meantime.
            if let Some(number) = self.try_next() {
                return Ok(Number::Ours(number));
            }

            let era = restore::era();
            let ranges = self.take(&mut connection).await?;
            if ranges.is_empty() {
                return Ok(Number::Database);
            }

            // If a snapshot was restored meanwhile, another copy of this process may have the same
            // segment. It is then discarded, and the loop reserves another.
            let mut reserved = self.buffer();
            if reserved.era == era {
                for range in ranges {
                    reserved.numbers.push(range);
                }
            }
        }
    }

    /// A number from the current segment; `None` if the segment is used up.
    #[must_use]
    pub fn try_next(&self) -> Option<i64> {
        let run = self.buffer().numbers.take(1)?;
        // Each number came from the database as an `i64`, so the conversion cannot fail.
        i64::try_from(run.first).ok()
    }

    /// Locks the buffer, and empties it if the process may be a restored snapshot.
    fn buffer(&self) -> MutexGuard<'_, Reserved> {
        let mut buffer = self.buffer.here().lock().ignore_poison();
        let era = restore::era();
        if buffer.era != era {
            *buffer = Reserved { numbers: Buffer::default(), era };
        }
        buffer
    }

    /// Reserves a new segment. Its numbers need not be consecutive, so this returns a list of
    /// ranges. The list is empty if the database still generates the numbers.
    async fn take(&self, connection: &mut Option<Session>) -> Result<Vec<Run>, Error> {
        let mut session = match connection.take() {
            Some(session) => session,
            None => Session::connect_own(&self.address).await?.answering_within(ANSWER_WITHIN),
        };

        // Put the session back only after success. If the call fails or is cancelled, a transaction
        // may still be open, so the session must be dropped.
        let taken = self.source.take(&mut session, &self.name, self.size).await?;
        *connection = Some(session);

        let mut ranges = Vec::new();
        for (first, last) in taken {
            let (Ok(first), Ok(last)) = (u64::try_from(first), u64::try_from(last)) else {
                let table = &self.source.name;
                return Err(Error::Schema(format!(
                    "the counter of {table} gave the negative number {first}"
                )));
            };
            ranges.push(Run { first, count: last + 1 - first, step: 1 });
        }
        Ok(ranges)
    }
}
