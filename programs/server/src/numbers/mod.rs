//! Lets requests wait for the sequences' store without blocking the async runtime.
//!
//! Calls to the store block, so they run on other threads. Each request first waits in a queue for
//! its *turn*, the moment at which a thread begins its work, and then waits for the result.
//!
//! **Invariant:** work begins only while its request is waiting, and the request then waits again for
//! the result. So a request that is refused or abandoned before its turn takes no number.

mod creations;
mod queues;

use std::sync::Arc;
use std::time::Duration;

use idgen_range::{Error, Sequences, Status, Texts};
use tokio::sync::oneshot;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use crate::refusal::{Reason, Refusal, store_failed};
use crate::taken::Form;
pub(crate) use queues::Subject;
use queues::{Job, Queues, Take, Work};

/// The store's answer, or a refusal if the server did not ask the store or stopped waiting for it.
pub(crate) type Answer<T> = Result<Result<T, Error>, Refusal>;

pub(crate) struct Numbers(Arc<Queues>);

impl Numbers {
    pub(crate) fn new(sequences: Sequences) -> Self {
        Self(Arc::new(Queues::new(sequences)))
    }

    /// The sequences, for calls that do not block.
    pub(crate) fn sequences(&self) -> &Sequences {
        &self.0.sequences
    }

    /// Runs a blocking call in the queue of its subject.
    pub(crate) async fn ask<T: Send + 'static>(
        &self,
        subject: Subject,
        max_wait: Duration,
        call: impl FnOnce(&Sequences) -> Result<T, Error> + Send + 'static,
    ) -> Answer<T> {
        let (reply, answer) = oneshot::channel();
        let work = Work::Call(Box::new(move |sequences| {
            let result = call(sequences);
            let error = result.as_ref().err().cloned();
            drop(reply.send(result));
            error
        }));
        self.run(subject, max_wait, work, answer).await
    }

    /// Takes numbers from a sequence. If the store answers too late, they become a gap.
    pub(crate) async fn take(
        &self,
        name: &str,
        form: Form,
        creates: bool,
        count: u64,
        max_wait: Duration,
    ) -> Answer<Texts> {
        let (reply, answer) = oneshot::channel();
        let work = Work::Take(Take { name: name.into(), form, creates, count, reply });
        self.run(Subject::Sequence(name.into()), max_wait, work, answer).await
    }

    /// Creates a sequence unless it exists. Returns whether it is new.
    pub(crate) async fn create(&self, name: &str, first: u64, max_wait: Duration) -> Answer<bool> {
        let queues = Arc::clone(&self.0);
        let subject = Subject::Sequence(name.into());
        let name = name.to_owned();
        self.ask(subject, max_wait, move |all| queues.creations.create_if_new(all, &name, first))
            .await
    }

    /// The first `limit` sequences of the store that pass `is_wanted`, sorted by name.
    pub(crate) async fn list(
        &self,
        max_wait: Duration,
        limit: usize,
        is_wanted: impl Fn(&Status) -> bool + Send + 'static,
    ) -> Result<Vec<Status>, Refusal> {
        let list = move |all: &Sequences| {
            Ok(all.list()?.into_iter().filter(is_wanted).take(limit).collect())
        };
        self.ask(Subject::Listing, max_wait, list).await?.map_err(store_failed)
    }

    /// Records any loss that this process knows of, and gives unused numbers back. This is the last
    /// chance, so it waits in no queue.
    pub(crate) async fn close(&self, max_wait: Duration) -> Result<(), Refusal> {
        let sequences = self.sequences().clone();
        let closed = timeout(max_wait, spawn_blocking(move || sequences.close())).await;
        closed.map_err(|_| silent(max_wait))?.map_err(store_failed)?.map_err(store_failed)
    }

    /// Waits up to `max_wait` for the turn of the work, and as long again for its answer.
    async fn run<T>(
        &self,
        subject: Subject,
        max_wait: Duration,
        work: Work,
        answer: oneshot::Receiver<T>,
    ) -> Result<T, Refusal> {
        let (begin, mut begun) = oneshot::channel();
        let answers_before = self.0.answers();
        self.0.push(subject.clone(), Job { begin, work })?;

        let turn = match timeout(max_wait, &mut begun).await {
            Ok(turn) => turn.ok(),
            Err(_) => {
                // Close the channel, so that the work cannot begin any more. It may have begun just
                // before that, so check once more.
                begun.close();
                begun.try_recv().ok()
            }
        };

        // If the turn never came but the store answered other calls meanwhile, the server is only
        // busy. If it answered none, treat the store as failing.
        match turn {
            Some(turn) => turn?,
            None if self.0.answers() != answers_before => {
                return Err(Reason::Busy.because(format!(
                    "other requests have kept the store busy for {max_wait:?}; retry later"
                )));
            }
            None => return Err(self.0.failed_slowly(&subject, answers_before, silent(max_wait))),
        }

        let answers_before = self.0.answers();
        match timeout(max_wait, answer).await {
            Ok(answer) => answer.map_err(|_| store_failed("the call has panicked")),
            Err(_) => Err(self.0.failed_slowly(&subject, answers_before, silent(max_wait))),
        }
    }
}

/// Returns the refusal for a store that did not answer in time.
fn silent(max_wait: Duration) -> Refusal {
    Reason::Unavailable.because(format!("the store did not answer in {max_wait:?}"))
}

#[cfg(test)]
mod tests;
