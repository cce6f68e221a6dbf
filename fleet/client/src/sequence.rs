//! The numbers of one sequence.

use core::fmt;
use std::sync::Arc;

use crate::error::Error;
use crate::status::Status;
use crate::supply::Supply;

/// A buffer of numbers from a sequence. Create it once and share it: clones use the same buffer.
///
/// The numbers are unique and fit an `i64`. If there is only one server, they increase from call to
/// call.
///
/// Buffered numbers never expire. When the last clone is dropped, its unused numbers are lost and
/// leave a gap in the sequence. After a fork, the child process starts with an empty buffer.
///
/// # Example
/// ```no_run
/// let tickets = idgen_client::Client::new(["http://ids:7474"])?.sequence("tickets");
/// assert!(tickets.take()? < tickets.take()?);
/// # Ok::<(), idgen_client::Error>(())
/// ```
#[derive(Clone)]
pub struct Sequence {
    supply: Arc<Supply>,
}

impl Sequence {
    pub(crate) fn new(supply: Supply) -> Self {
        Self { supply: Arc::new(supply) }
    }

    /// The next number, without waiting. If the buffer is empty, the call requests a batch and
    /// returns `None`.
    #[inline]
    #[must_use]
    pub fn try_take(&self) -> Option<u64> {
        self.supply.try_number().map(number)
    }

    /// The next number. If the buffer is empty, the call blocks for up to
    /// [`max_wait`](crate::Builder::max_wait).
    ///
    /// # Errors
    /// If all servers refuse the request, or no number comes within the limit.
    #[inline]
    pub fn take(&self) -> Result<u64, Error> {
        match self.try_take() {
            Some(number) => Ok(number),
            None => self.supply.one().map(number),
        }
    }

    /// [`take`](Self::take) for any asynchronous runtime. Cancelling it loses no number.
    ///
    /// # Errors
    /// Those of [`take`](Self::take).
    #[inline]
    pub async fn take_async(&self) -> Result<u64, Error> {
        match self.try_take() {
            Some(number) => Ok(number),
            None => self.supply.one_async().await.map(number),
        }
    }

    /// Returns the next `count` numbers. They may come from several requests, so they need not be
    /// consecutive. The wait limit applies to each request separately.
    ///
    /// # Errors
    /// Those of [`take`](Self::take). Any numbers received before the error are lost, and leave a
    /// gap in the sequence.
    pub fn take_batch(&self, count: usize) -> Result<Vec<u64>, Error> {
        self.supply.many(count, number)
    }

    /// [`take_batch`](Self::take_batch) for any asynchronous runtime.
    ///
    /// # Errors
    /// Those of [`take_batch`](Self::take_batch).
    pub async fn take_batch_async(&self, count: usize) -> Result<Vec<u64>, Error> {
        self.supply.many_async(count, number).await
    }

    /// Waits until the buffer has numbers. It takes no number.
    ///
    /// # Errors
    /// Those of [`take`](Self::take).
    pub fn ready(&self) -> Result<(), Error> {
        self.supply.ready()
    }

    /// [`ready`](Self::ready) for any asynchronous runtime.
    ///
    /// # Errors
    /// Those of [`take`](Self::take).
    pub async fn ready_async(&self) -> Result<(), Error> {
        self.supply.ready_async().await
    }

    /// The state of the buffer.
    #[must_use]
    pub fn status(&self) -> Status {
        self.supply.status()
    }
}

impl fmt::Debug for Sequence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sequence").field("name", &self.supply.source.name).finish_non_exhaustive()
    }
}

#[inline]
#[expect(clippy::cast_possible_truncation, reason = "the values of a run are widened from u64")]
const fn number(value: u128) -> u64 {
    value as u64
}
