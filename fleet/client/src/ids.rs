//! The ids of one namespace.

use core::fmt;
use core::marker::PhantomData;
use std::sync::Arc;

use idgen_core::{Id, IdScheme, Word};

use crate::error::Error;
use crate::status::Status;
use crate::supply::Supply;

/// A buffer of ids from the servers. Create it once and share it: clones use the same buffer.
///
/// The ids are unique, but not ordered between threads or between the batches of different servers.
///
/// An id contains the time at which the server generated it, not the time of the call. The id can
/// be older than the call by up to [`max_age`](crate::Builder::max_age) plus the duration of one
/// request.
///
/// After a fork, the child process starts with an empty buffer.
///
/// # Example
/// ```no_run
/// use idgen_client::Client;
/// use idgen_snowflake::Snowflake;
///
/// # async fn example() -> Result<(), idgen_client::Error> {
/// let ids = Client::new(["http://ids:7474"])?.ids::<Snowflake>();
/// ids.ready_async().await?; // reports a wrong token or scheme when the program starts
/// assert_eq!(ids.generate_batch_async(500).await?.len(), 500);
/// # Ok(()) }
/// ```
pub struct Ids<S> {
    supply: Arc<Supply>,
    scheme: PhantomData<fn() -> S>,
}

impl<S: IdScheme> Ids<S> {
    pub(crate) fn new(supply: Supply) -> Self {
        Self { supply: Arc::new(supply), scheme: PhantomData }
    }

    /// The next id, without waiting. If the buffer is empty, the call requests a batch and returns
    /// `None`. If a fallback generator is configured, the call can return an id from that instead.
    #[inline(always)]
    #[must_use]
    pub fn try_generate(&self) -> Option<Id<S>> {
        match self.supply.stamp.pop() {
            Some(word) => Some(typed(word)),
            None => self.supply.try_id().map(typed),
        }
    }

    /// The next id. If the buffer is empty, the call blocks for up to
    /// [`max_wait`](crate::Builder::max_wait).
    ///
    /// # Errors
    /// If all servers refuse the request, or no id comes within the limit.
    #[inline(always)]
    pub fn generate(&self) -> Result<Id<S>, Error> {
        match self.try_generate() {
            Some(id) => Ok(id),
            None => self.supply.one().map(typed),
        }
    }

    /// [`generate`](Self::generate) for any asynchronous runtime. Cancelling it loses no id.
    ///
    /// # Errors
    /// Those of [`generate`](Self::generate).
    #[inline]
    pub async fn generate_async(&self) -> Result<Id<S>, Error> {
        match self.try_generate() {
            Some(id) => Ok(id),
            None => self.supply.one_async().await.map(typed),
        }
    }

    /// The next `count` ids. They may come from several requests, each with its own wait limit.
    ///
    /// # Errors
    /// Those of [`generate`](Self::generate). The ids that had come before the error are dropped.
    ///
    /// # Panics
    /// Like [`Vec::with_capacity`], panics or aborts if `count` ids do not fit in memory.
    pub fn generate_batch(&self, count: usize) -> Result<Vec<Id<S>>, Error> {
        self.supply.many(count, typed)
    }

    /// [`generate_batch`](Self::generate_batch) for any asynchronous runtime.
    ///
    /// # Errors
    /// Those of [`generate_batch`](Self::generate_batch).
    pub async fn generate_batch_async(&self, count: usize) -> Result<Vec<Id<S>>, Error> {
        self.supply.many_async(count, typed).await
    }

    /// Waits until the buffer has ids, without taking an id.
    ///
    /// If a fallback generator is configured, the call also returns `Ok` once all servers have
    /// failed. [`status`](Self::status) then says why they failed.
    ///
    /// # Errors
    /// Those of [`generate`](Self::generate), and [`Error::SharedNodeId`].
    pub fn ready(&self) -> Result<(), Error> {
        self.supply.ready()
    }

    /// [`ready`](Self::ready) for any asynchronous runtime.
    ///
    /// # Errors
    /// Those of [`ready`](Self::ready).
    pub async fn ready_async(&self) -> Result<(), Error> {
        self.supply.ready_async().await
    }

    /// The state of the buffer.
    #[must_use]
    pub fn status(&self) -> Status {
        self.supply.status()
    }
}

impl<S> Clone for Ids<S> {
    fn clone(&self) -> Self {
        Self { supply: Arc::clone(&self.supply), scheme: PhantomData }
    }
}

impl<S> fmt::Debug for Ids<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Ids").field("namespace", &self.supply.source.name).finish_non_exhaustive()
    }
}

/// Wraps an integer from the buffer in an `Id`, without checking it. The thread that fetched it has
/// already checked that it is a valid id of the scheme.
#[inline(always)]
fn typed<S: IdScheme>(word: u128) -> Id<S> {
    Id::stamped(S::Word::of_halves(word.halves()))
}
