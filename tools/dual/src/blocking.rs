//! Runs this crate's asynchronous code on a blocking store.

use std::pin::pin;
use std::task::{Context, Poll, Waker};

/// Presents a blocking store as an asynchronous one whose futures are always ready.
pub(crate) struct Blocking<'s, S>(pub(crate) &'s mut S);

/// Runs a future that waits only by blocking.
pub(crate) fn finish<T>(future: impl Future<Output = T>) -> T {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(output) => output,
        Poll::Pending => unreachable!("a blocking store and blocking generators never yield"),
    }
}
