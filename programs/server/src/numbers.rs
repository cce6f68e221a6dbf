//! Runs blocking calls to the sequence store on separate threads, so that requests can wait for
//! them without blocking the async runtime.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use idgen_range::{Sequences, Status};
use tokio::sync::{Mutex, Semaphore};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, timeout};

use crate::refusal::{Reason, Refusal, store_failed};

/// At most this many threads wait for the store, however long the store hangs.
const MAX_THREADS: usize = 32;

/// How long calls fail immediately after a slow failure, such as a timeout. Without this pause, if
/// the store hangs, every command of a pipeline would wait for its own timeout, one after another.
///
/// A failure counts as slow if the call took at least `PAUSE` or `max_wait`, whichever is shorter.
const PAUSE: Duration = Duration::from_secs(1);

pub(crate) struct Numbers {
    pub(crate) sequences: Sequences,
    threads: Arc<Semaphore>,
    /// When a slow call last failed, and why.
    slow_failure: ArcSwapOption<(Instant, Refusal)>,
    /// Allows only one listing of the sequences at a time, because each reads all records into
    /// memory.
    listing: Arc<Mutex<()>>,
}

impl Numbers {
    pub(crate) fn new(sequences: Sequences) -> Self {
        let threads = Arc::new(Semaphore::new(MAX_THREADS));
        Self { sequences, threads, slow_failure: ArcSwapOption::empty(), listing: Arc::default() }
    }

    /// Runs a blocking call on another thread. A call that times out may still complete later. Any
    /// numbers that it takes are then lost, and leave a gap in the sequence.
    pub(crate) async fn ask<T: Send + 'static>(
        &self,
        max_wait: Duration,
        call: impl FnOnce(&Sequences) -> Result<T, Refusal> + Send + 'static,
    ) -> Result<T, Refusal> {
        if let Some((failed_at, refusal)) = self.slow_failure.load().as_deref()
            && failed_at.elapsed() < PAUSE
        {
            return Err(refusal.clone());
        }
        let began = Instant::now();
        within(max_wait, self.on_thread(call)).await.inspect_err(|refusal| {
            if refusal.reason == Reason::Unavailable && began.elapsed() >= PAUSE.min(max_wait) {
                self.slow_failure.store(Some(Arc::new((Instant::now(), refusal.clone()))));
            }
        })
    }

    /// The first `limit` sequences of the store that pass `is_wanted`, sorted by name.
    pub(crate) async fn list(
        &self,
        max_wait: Duration,
        limit: usize,
        is_wanted: impl Fn(&Status) -> bool + Send + 'static,
    ) -> Result<Vec<Status>, Refusal> {
        within(max_wait, async {
            let turn = Arc::clone(&self.listing).lock_owned().await;
            self.on_thread(move |sequences| {
                let _held_until_the_call_returns = turn;
                let all = sequences.list().map_err(store_failed)?;
                Ok(all.into_iter().filter(is_wanted).take(limit).collect())
            })
            .await
        })
        .await
    }

    /// Records any loss that this process knows of, and gives unused numbers back. This is the last
    /// chance, so it ignores the pause after a slow failure.
    pub(crate) async fn close(&self, max_wait: Duration) -> Result<(), Refusal> {
        let close = |all: &Sequences| all.close().map_err(store_failed);
        within(max_wait, self.on_thread(close)).await
    }

    async fn on_thread<T: Send + 'static>(
        &self,
        call: impl FnOnce(&Sequences) -> Result<T, Refusal> + Send + 'static,
    ) -> Result<T, Refusal> {
        let thread = Arc::clone(&self.threads).acquire_owned().await;
        let sequences = self.sequences.clone();
        let answer = spawn_blocking(move || {
            let _held_until_the_call_returns = thread;
            call(&sequences)
        });
        answer.await.map_err(|panic| Reason::Unavailable.because(panic))?
    }
}

async fn within<T>(
    max_wait: Duration,
    answer: impl Future<Output = Result<T, Refusal>>,
) -> Result<T, Refusal> {
    let late = |_| Reason::Unavailable.because(format!("the store did not answer in {max_wait:?}"));
    Box::pin(timeout(max_wait, answer)).await.map_err(late)?
}

#[cfg(test)]
mod tests {
    use idgen_range::{FileSequences, Options};

    use super::*;

    #[tokio::test]
    async fn after_a_time_out_calls_fail_at_once_for_a_while() {
        let folder = tempfile::tempdir().unwrap();
        let store = Arc::new(FileSequences::new(&folder));
        let numbers = Numbers::new(Sequences::new(store, Options::new()));
        let ask = |millis| numbers.ask(Duration::from_millis(millis), |_| Ok(()));

        let began = Instant::now();
        let stuck = numbers.threads.acquire_many(MAX_THREADS.try_into().unwrap()).await;
        assert_eq!(ask(1).await.unwrap_err().message, "the store did not answer in 1ms");
        drop(stuck);
        // On a very busy machine the pause may be over already.
        assert!(ask(60_000).await.is_err() || began.elapsed() >= PAUSE);
        tokio::time::sleep(PAUSE).await;
        assert!(ask(60_000).await.is_ok());
    }
}
