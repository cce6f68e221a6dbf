//! Detects a client that disconnects while its request waits, so that the work for it can stop.
//!
//! A client that has closed its connection looks like one that has only shut down its sending side,
//! as `nc -N` does. The latter still reads its answer. Only a write distinguishes them, because a
//! closed socket answers it with a TCP reset.

use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::sync::{Mutex, MutexGuard};
use std::task::{Context, Poll};
use std::time::Duration;

use idgen_fork::IgnorePoison;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{sleep, timeout};

use crate::timed::Timed;

/// Every HTTP response begins with these bytes, so the server can send them before it is ready.
const START_OF_HTTP: &[u8] = b"HTTP/1.";

/// A client that only finishes sending does so within this time after its last command.
const PROMPTLY: Duration = Duration::from_millis(50);

/// A connection that hyper and the request in progress both use, within one task.
pub(crate) struct Shared<'a>(Mutex<&'a mut Timed>);

/// Awaits `answer`, unless `departure` ends first. An answer that is ready at once costs nothing more.
pub(crate) async fn unless<T, D: Future<Output = ()>>(
    mut answer: Pin<&mut impl Future<Output = T>>,
    departure: impl FnOnce() -> D,
) -> io::Result<T> {
    if let Poll::Ready(answer) = poll_fn(|context| Poll::Ready(answer.as_mut().poll(context))).await
    {
        return Ok(answer);
    }

    tokio::select! {
        biased;
        answer = answer => Ok(answer),
        () = Box::pin(departure()) => Err(io::ErrorKind::ConnectionAborted.into()),
    }
}

/// Returns when a Redis client has disconnected.
///
/// Redis replies have no common prefix to probe with. Instead, if the input ends promptly, the client
/// is assumed to be still reading. If it ends later, the client has given up.
pub(crate) async fn of_redis(stream: &mut Timed) {
    match timeout(PROMPTLY, poll_fn(|context| stream.poll_end_of_input(context))).await {
        Ok(Ok(())) => std::future::pending().await,
        Ok(Err(_)) => {}
        Err(_) => drop(poll_fn(|context| stream.poll_end_of_input(context)).await),
    }
}

impl<'a> Shared<'a> {
    pub(crate) const fn new(stream: &'a mut Timed) -> Self {
        Self(Mutex::new(stream))
    }

    /// Returns when an HTTP client has disconnected. Once its input ends, sends the start of the
    /// response byte by byte, until a write fails.
    pub(crate) async fn departure_of_http(&self) {
        if poll_fn(|context| self.stream().poll_end_of_input(context)).await.is_err() {
            return;
        }

        let mut pause = Duration::from_millis(1);
        for _ in START_OF_HTTP {
            match poll_fn(|context| self.stream().poll_send_ahead(context, START_OF_HTTP)).await {
                Ok(()) => sleep(pause).await,
                Err(_) => return,
            }
            pause *= 4;
        }

        std::future::pending().await
    }

    fn stream(&self) -> MutexGuard<'_, &'a mut Timed> {
        self.0.lock().ignore_poison()
    }
}

impl AsyncRead for &Shared<'_> {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut **self.stream()).poll_read(context, buffer)
    }
}

impl AsyncWrite for &Shared<'_> {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut **self.stream()).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut **self.stream()).poll_write_vectored(context, parts)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream().is_write_vectored()
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut **self.stream()).poll_flush(context)
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut **self.stream()).poll_shutdown(context)
    }
}
