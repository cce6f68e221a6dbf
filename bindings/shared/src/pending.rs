//! `Pending`: a call that may have to wait.

use std::fmt;
use std::pin::Pin;
use std::sync::mpsc::{self, TryRecvError};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen_fork::{IgnorePoison, Wakeup};

use crate::{Environment, Error, Kind, guard};

/// How long a package should wait at a time, before it checks for an interrupt.
pub const SLICE: Duration = Duration::from_millis(20);

type Job<T> = Box<dyn FnOnce() -> Result<T, Error> + Send>;

/// A call that may have to wait. It does nothing until it is driven in one of three ways:
///
/// - [`block`](Self::block) waits until the end.
/// - [`wait`](Self::wait) waits for one slice, so that the caller can look for an interrupt.
/// - As a [`Future`], it needs no runtime and never blocks. Any thread may call the waker.
///
/// Dropping it cancels the call, and never blocks. Any ids that it had generated become a gap. A
/// panic in the call becomes its error. Each call has its own timeout.
#[must_use = "the call does nothing until it is driven"]
pub struct Pending<T>(Work<T>);

enum Work<T> {
    Future(Pin<Box<dyn Future<Output = Result<T, Error>> + Send>>),
    /// A function that blocks. It gets a thread of its own, unless the caller blocks anyway.
    Job(Job<T>),
    Done,
}

impl<T: Send + 'static> Pending<T> {
    /// Wraps a future, which must not block.
    pub fn new(future: impl Future<Output = Result<T, Error>> + Send + 'static) -> Self {
        Self(Work::Future(Box::pin(future)))
    }

    /// Wraps a blocking function.
    pub fn blocking(job: impl FnOnce() -> Result<T, Error> + Send + 'static) -> Self {
        Self(Work::Job(Box::new(job)))
    }

    /// Makes the call take its settings from these variables.
    pub fn within(self, environment: Environment) -> Self {
        match self.0 {
            Work::Job(job) => Self::blocking(move || environment.apply(job)),
            Work::Future(mut future) => Self::new(std::future::poll_fn(move |context| {
                environment.apply(|| future.as_mut().poll(context))
            })),
            Work::Done => self,
        }
    }

    /// Waits until the call has ended.
    ///
    /// # Errors
    /// The call's error.
    pub fn block(mut self) -> Result<T, Error> {
        match std::mem::replace(&mut self.0, Work::Done) {
            Work::Job(job) => return guard(job),
            other => self.0 = other,
        }
        loop {
            if let Some(result) = self.wait(Duration::from_secs(1)) {
                return result;
            }
        }
    }

    /// Waits for at most this long. Returns `None` if the call is still running, in which case you
    /// should call this again.
    pub fn wait(&mut self, at_most: Duration) -> Option<Result<T, Error>> {
        let end = SystemClock.monotonic().saturating_add(at_most);
        let wakeup = Wakeup::new();
        let waker = Waker::from(Arc::clone(&wakeup));

        loop {
            if let Poll::Ready(result) = Pin::new(&mut *self).poll(&mut Context::from_waker(&waker))
            {
                return Some(result);
            }

            let left = end.saturating_sub(SystemClock.monotonic());
            if left.is_zero() {
                return None;
            }
            wakeup.wait_timeout(left);
        }
    }
}

impl<T: Send + 'static> Future for Pending<T> {
    type Output = Result<T, Error>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let mut future = match std::mem::replace(&mut self.0, Work::Done) {
            Work::Future(future) => future,
            Work::Job(job) => Box::pin(on_thread(job)),
            Work::Done => return Poll::Ready(Err(Error::invalid("the call has already finished"))),
        };

        let polled = guard(|| Ok(future.as_mut().poll(context)));
        let polled = polled.unwrap_or_else(|panic| Poll::Ready(Err(panic)));
        if polled.is_pending() {
            self.0 = Work::Future(future);
        }
        polled
    }
}

async fn on_thread<T: Send + 'static>(job: Job<T>) -> Result<T, Error> {
    let (sender, receiver) = mpsc::channel();
    let waker = Arc::new(Mutex::new(Waker::noop().clone()));
    let waker_of_thread = Arc::clone(&waker);
    let run = move || {
        if sender.send(guard(job)).is_ok() {
            let waker = waker_of_thread.lock().ignore_poison().clone();
            waker.wake();
        }
    };
    idgen_fork::spawn("idgen-call", run).map_err(|error| {
        Error::new(Kind::Unavailable, format_args!("cannot start a thread: {error}"))
    })?;

    let poll = move |context: &mut Context<'_>| {
        // Store the waker first. If the result arrives after the check below, the thread then wakes
        // this task.
        waker.lock().ignore_poison().clone_from(context.waker());
        match receiver.try_recv() {
            Ok(result) => Poll::Ready(result),
            Err(TryRecvError::Empty) => Poll::Pending,
            Err(lost) => Poll::Ready(Err(Error::new(Kind::Internal, lost))),
        }
    };
    std::future::poll_fn(poll).await
}

impl<T> fmt::Debug for Pending<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pending").finish_non_exhaustive()
    }
}
