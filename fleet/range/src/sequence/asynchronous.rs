//! Takes numbers in an async task, on any runtime.
//!
//! A call that needs the store runs on one of the refill threads, so any number of waiting tasks
//! share at most four threads.

use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::{Arc, Mutex};
use std::task::{Poll, Waker};
use std::thread;

use idgen_fork::IgnorePoison;

use super::{OpenSequence, now};
use crate::buffer::Run;
use crate::error::Error;
use crate::texts::Texts;

/// Where a thread leaves its result for a task.
struct Reply<T> {
    result: Option<thread::Result<Result<T, Error>>>,
    waker: Option<Waker>,
}

impl OpenSequence {
    /// Takes numbers like [`take`](Self::take), but waits without blocking the thread. If the future
    /// is dropped while the store is being asked, its numbers become a gap.
    ///
    /// # Errors
    /// As for `take`.
    pub async fn take_async(&self, count: u64) -> Result<Run, Error> {
        match self.try_take_numbers(count) {
            Some(run) => Ok(run),
            None => self.on_worker(move |sequence| sequence.take(count)).await,
        }
    }

    /// Takes strings like [`take_texts`](Self::take_texts), but waits like
    /// [`take_async`](Self::take_async).
    ///
    /// # Errors
    /// As for `take`.
    pub async fn take_texts_async(&self, count: u64) -> Result<Texts, Error> {
        match self.try_take_texts(count) {
            Some(texts) => Ok(texts),
            None => self.on_worker(move |sequence| sequence.take_texts(count)).await,
        }
    }

    async fn on_worker<T: Send + 'static>(
        &self,
        call: impl FnOnce(&Self) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        let reply = Arc::new(Mutex::new(Reply { result: None, waker: None }));
        let awaited = Arc::downgrade(&reply);
        let sequence = self.clone();
        let queued_at = now();

        let has_thread = self.0.workers.run(move || {
            let Some(reply) = awaited.upgrade() else { return };

            // In an outage, each queued call would otherwise add its own wait to all later ones.
            let result = catch_unwind(AssertUnwindSafe(|| {
                sequence.time_left(queued_at).and_then(|_| call(&sequence))
            }));

            let mut reply = reply.lock().ignore_poison();
            reply.result = Some(result);
            let waker = reply.waker.take();
            drop(reply);
            waker.into_iter().for_each(Waker::wake);
        });
        if !has_thread {
            return Err(Error::unavailable("cannot start a thread to ask the store"));
        }

        poll_fn(|context| {
            let mut reply = reply.lock().ignore_poison();
            reply.waker = Some(context.waker().clone());
            reply.result.take().map_or(Poll::Pending, Poll::Ready)
        })
        .await
        .unwrap_or_else(|panic| resume_unwind(panic))
    }
}
