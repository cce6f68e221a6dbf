//! Turns a blocking function into a future that works in any async runtime.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};
use std::thread;

use idgen_fork::Thread;

use crate::process::lock;

/// Runs a function on a thread of its own. The future is ready when the function has returned.
///
/// Dropping the future sets the flag that the function receives. A result that was never taken is
/// dropped on the function's thread, because dropping it may block.
///
/// # Errors
/// If the thread cannot be started.
pub fn on_thread<T: Send + 'static>(
    function: impl FnOnce(&AtomicBool) -> T + Send + 'static,
) -> io::Result<OnThread<T>> {
    let state = Mutex::new(Completion { result: None, waker: None });
    let shared = Arc::new(Shared { state, is_dropped: AtomicBool::new(false) });
    let thread_shared = Arc::clone(&shared);
    let thread = idgen_fork::spawn("idgen-start", move || {
        let result = catch_unwind(AssertUnwindSafe(|| function(&thread_shared.is_dropped)));

        let mut state = lock(&thread_shared.state);
        state.result = Some(result);
        let waker = state.waker.take();
        drop(state);
        if let Some(waker) = waker {
            waker.wake();
        }

        // Stay until the future is dropped, so that a result that it never took is dropped here.
        while !thread_shared.is_dropped.load(Ordering::Relaxed) {
            #[allow(clippy::disallowed_methods, reason = "this is our own thread")]
            thread::park();
        }
        let untaken = lock(&thread_shared.state).result.take();
        drop(untaken);
    })?;
    Ok(OnThread { shared, thread })
}

/// The future result of a function that runs on another thread.
#[expect(missing_debug_implementations, reason = "callers only await it")]
pub struct OnThread<T> {
    shared: Arc<Shared<T>>,
    thread: Thread,
}

struct Shared<T> {
    state: Mutex<Completion<T>>,
    /// Set when the future is dropped. It guards no data, so relaxed ordering is enough.
    is_dropped: AtomicBool,
}

struct Completion<T> {
    /// What the function returned, or what it panicked with.
    result: Option<thread::Result<T>>,
    waker: Option<Waker>,
}

impl<T> Future for OnThread<T> {
    type Output = T;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<T> {
        let mut state = lock(&self.shared.state);
        match state.result.take() {
            Some(Ok(result)) => Poll::Ready(result),
            Some(Err(panic)) => resume_unwind(panic),
            None => {
                state.waker = Some(context.waker().clone());
                Poll::Pending
            }
        }
    }
}

impl<T> Drop for OnThread<T> {
    fn drop(&mut self) {
        self.shared.is_dropped.store(true, Ordering::Relaxed);
        self.thread.unpark();
    }
}

#[cfg(test)]
mod tests {
    use idgen_testkit::block_on;

    use super::*;

    #[test]
    fn a_result_and_a_panic_reach_the_caller() {
        let here = thread::current().id();
        let other = block_on(on_thread(|_| thread::current().id()).unwrap());
        assert_ne!(other, here);
        let panicked = on_thread(|_| panic!("as it does there")).unwrap();
        let panic = catch_unwind(AssertUnwindSafe(|| block_on::<()>(panicked))).unwrap_err();
        assert_eq!(panic.downcast_ref(), Some(&"as it does there"));
    }

    #[test]
    fn a_result_that_is_not_taken_is_dropped_on_the_other_thread() {
        struct Noted(std::sync::mpsc::Sender<thread::ThreadId>);
        impl Drop for Noted {
            fn drop(&mut self) {
                self.0.send(thread::current().id()).unwrap();
            }
        }
        let (sender, dropped_on) = std::sync::mpsc::channel();
        let future = on_thread(|_| Noted(sender)).unwrap();
        while lock(&future.shared.state).result.is_none() {
            thread::yield_now();
        }
        drop(future);
        assert_ne!(dropped_on.recv().unwrap(), thread::current().id());
    }
}
