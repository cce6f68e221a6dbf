//! Turns a blocking function into a future that works in any async runtime.

use std::any::Any;
use std::future::Future;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use std::{io, thread};

/// Runs a function on a thread of its own. The future is ready when the function has returned.
pub(crate) fn on_thread<T: Send + 'static>(
    function: impl FnOnce() -> T + Send + 'static,
) -> io::Result<OnThread<T>> {
    let state = Arc::new(Mutex::new(State { result: None, waker: None }));
    let ended = Arc::clone(&state);
    thread::Builder::new().name("idgen-start".into()).spawn(move || {
        let result = catch_unwind(AssertUnwindSafe(function));
        let mut state = lock(&ended);
        state.result = Some(result);
        let waker = state.waker.take();
        drop(state);
        if let Some(waker) = waker {
            waker.wake();
        }
    })?;
    Ok(OnThread { state })
}

/// The future result of a function that runs on another thread.
pub(crate) struct OnThread<T> {
    state: Arc<Mutex<State<T>>>,
}

struct State<T> {
    /// What the function returned, or what it panicked with.
    result: Option<Result<T, Box<dyn Any + Send>>>,
    waker: Option<Waker>,
}

fn lock<T>(state: &Mutex<State<T>>) -> MutexGuard<'_, State<T>> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

impl<T> Future for OnThread<T> {
    type Output = T;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<T> {
        let mut state = lock(&self.state);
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

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::Wake;
    use std::thread::Thread;

    use super::*;

    struct Unpark(Thread);

    impl Wake for Unpark {
        fn wake(self: Arc<Self>) {
            self.0.unpark();
        }
    }

    fn block_on<T>(future: impl Future<Output = T>) -> T {
        let waker = Waker::from(Arc::new(Unpark(thread::current())));
        let mut future = pin!(future);
        loop {
            match future.as_mut().poll(&mut Context::from_waker(&waker)) {
                Poll::Ready(result) => return result,
                Poll::Pending => thread::park(),
            }
        }
    }

    #[test]
    fn a_result_and_a_panic_reach_the_caller() {
        let here = thread::current().id();
        let other = block_on(on_thread(|| thread::current().id()).unwrap());
        assert_ne!(other, here);
        let panicked = on_thread(|| panic!("as it does there")).unwrap();
        let panic = catch_unwind(AssertUnwindSafe(|| block_on::<()>(panicked))).unwrap_err();
        assert_eq!(panic.downcast_ref(), Some(&"as it does there"));
    }
}
