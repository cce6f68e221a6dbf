//! Wraps a connection so that reads and writes fail if the client is too slow.
//!
//! A time limit starts when the stream first has to wait. It covers the whole request or answer,
//! and is not reset when more bytes arrive. A client therefore cannot hold a connection open by
//! sending one byte per second.
//!
//! The stream does not parse requests, so it has to guess where one ends. When the server begins to
//! write an answer, the stream assumes that the request was complete. The client then has
//! `idle-timeout` to begin its next request. Protocol code that knows better can choose a different
//! limit with [`Timed::expect`].

use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio::time::{Instant, Sleep, sleep, timeout};

use crate::config::Limits;
use crate::refusal::{Reason, Refusal};

/// How long a closing connection waits for the client to read the last answer.
const LINGER: Duration = Duration::from_secs(1);

/// While a request waits, the server reads this many bytes ahead to see whether the input ends.
const READ_AHEAD: usize = 4 * 1_024;

/// A connection, with or without TLS.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// What the server expects from a client after an answer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Expected {
    /// The rest of a request that has begun, within `client-timeout`.
    Rest,
    /// A new request, within `idle-timeout`.
    Request,
    /// The client may stay silent for any time.
    Nothing,
}

pub(crate) struct Timed {
    pub(crate) peer: SocketAddr,
    stream: Box<dyn Stream>,
    /// Bytes that were put back. Reads return these first, before reading from the stream.
    unread: Vec<u8>,
    /// How many bytes of the next answer were already sent, to test whether the client is still
    /// connected (see `departure`). Writes skip them.
    sent_ahead: usize,
    /// Whether all earlier answers are sent in full.
    is_flushed: bool,
    client_timeout: Duration,
    idle_timeout: Duration,
    expected: Expected,
    /// Whether the server is waiting for the rest of a request. A new connection starts in this
    /// state, so its first request must arrive within `client_timeout`, unless the protocol code
    /// chooses `Expected::Nothing`.
    is_in_request: bool,
    reading: Deadline,
    writing: Deadline,
}

impl Timed {
    pub(crate) fn new(stream: Box<dyn Stream>, peer: SocketAddr, limits: &Limits) -> Self {
        Self {
            peer,
            stream,
            unread: Vec::new(),
            sent_ahead: 0,
            is_flushed: true,
            client_timeout: limits.client_timeout,
            idle_timeout: limits.idle_timeout,
            expected: Expected::Request,
            is_in_request: true,
            reading: Deadline::new(),
            writing: Deadline::new(),
        }
    }

    /// Makes the bytes of the last read available again.
    pub(crate) fn put_back(&mut self, bytes: &[u8]) {
        self.unread.splice(..0, bytes.iter().copied());
    }

    /// Is ready when the client has finished sending, or the connection has failed. No time limit
    /// applies, and later reads get any bytes that come.
    pub(crate) fn poll_end_of_input(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        while self.unread.len() < READ_AHEAD {
            let mut bytes = [0; 512];
            let mut bytes = ReadBuf::new(&mut bytes);
            ready!(Pin::new(&mut self.stream).poll_read(context, &mut bytes))?;
            if bytes.filled().is_empty() {
                return Poll::Ready(Ok(()));
            }
            self.unread.extend_from_slice(bytes.filled());
        }
        Poll::Pending
    }

    /// Sends the next byte of `start`, with which the coming answer must begin. Sends nothing if an
    /// earlier answer is still on its way.
    pub(crate) fn poll_send_ahead(
        &mut self,
        context: &mut Context<'_>,
        start: &[u8],
    ) -> Poll<io::Result<()>> {
        if self.is_flushed
            && let Some(&byte) = start.get(self.sent_ahead)
        {
            self.sent_ahead += ready!(Pin::new(&mut self.stream).poll_write(context, &[byte]))?;
        }
        Poll::Ready(Ok(()))
    }

    /// Chooses the time limit that applies after the next answer.
    pub(crate) fn expect(&mut self, expected: Expected) {
        self.expected = expected;
        if expected == Expected::Nothing {
            self.set_in_request(false);
        }
    }

    /// Returns the error to send to the client if it did not finish its request in time.
    pub(crate) fn overdue(&self) -> Option<Refusal> {
        let limit = self.client_timeout;
        let is_incomplete = self.is_in_request || self.expected == Expected::Rest;
        (is_incomplete && self.reading.has_passed()).then(|| {
            Reason::TooSlow.because(format!("no complete request arrived within {limit:?}"))
        })
    }

    /// Writes the last bytes, and closes the connection.
    ///
    /// Closing a socket with unread input resets the connection, and the client may then lose the
    /// answer. So this function discards input until the client closes its side.
    pub(crate) async fn close_with(mut self, last: &[u8]) {
        let close = async {
            self.stream.write_all(last.get(self.sent_ahead..).unwrap_or_default()).await?;
            self.stream.shutdown().await?;
            tokio::io::copy(&mut self.stream, &mut tokio::io::sink()).await
        };
        let _ = timeout(LINGER, close).await;
    }

    fn set_in_request(&mut self, is_in_request: bool) {
        if self.is_in_request != is_in_request {
            self.is_in_request = is_in_request;
            self.reading.clear();
        }
    }

    /// Returns the result of a write, or an error if the client takes too long to read the answer.
    fn limit_write<T>(
        &mut self,
        written: Poll<io::Result<T>>,
        context: &mut Context<'_>,
    ) -> Poll<io::Result<T>> {
        match written {
            Poll::Pending => self.writing.poll(self.client_timeout, context),
            Poll::Ready(_) => written,
        }
    }
}

impl AsyncRead for Timed {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if !self.unread.is_empty() {
            let len = self.unread.len().min(buffer.remaining());
            buffer.put_slice(self.unread.drain(..len).as_slice());
            self.set_in_request(true);
            return Poll::Ready(Ok(()));
        }

        let read = Pin::new(&mut self.stream).poll_read(context, buffer);
        if read.is_ready() {
            self.set_in_request(true);
            return read;
        }

        let limit = match (self.is_in_request, self.expected) {
            (true, _) | (_, Expected::Rest) => self.client_timeout,
            (false, Expected::Request) => self.idle_timeout,
            (false, Expected::Nothing) => return Poll::Pending,
        };
        self.reading.poll(limit, context)
    }
}

impl AsyncWrite for Timed {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.set_in_request(false);
        self.is_flushed = false;

        if self.sent_ahead > 0 {
            let skipped = self.sent_ahead.min(bytes.len());
            self.sent_ahead -= skipped;
            return Poll::Ready(Ok(skipped));
        }

        let written = Pin::new(&mut self.stream).poll_write(context, bytes);
        self.limit_write(written, context)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if self.sent_ahead > 0
            && let Some(first) = parts.iter().find(|part| !part.is_empty())
        {
            return self.poll_write(context, first);
        }

        self.set_in_request(false);
        self.is_flushed = false;
        let written = Pin::new(&mut self.stream).poll_write_vectored(context, parts);
        self.limit_write(written, context)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.stream).poll_flush(context);
        if flushed.is_ready() {
            self.writing.clear();
            self.is_flushed = true;
        }
        self.limit_write(flushed, context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let closed = Pin::new(&mut self.stream).poll_shutdown(context);
        self.limit_write(closed, context)
    }
}

/// A timer that is reused for every request, because resetting a timer is much cheaper than
/// creating one.
struct Deadline {
    timer: Pin<Box<Sleep>>,
    is_set: bool,
}

impl Deadline {
    fn new() -> Self {
        Self { timer: Box::pin(sleep(Duration::ZERO)), is_set: false }
    }

    fn clear(&mut self) {
        self.is_set = false;
    }

    fn has_passed(&self) -> bool {
        self.is_set && self.timer.is_elapsed()
    }

    /// Starts the timer with `limit` if it is not running yet. Fails once the time is up.
    fn poll<T>(&mut self, limit: Duration, context: &mut Context<'_>) -> Poll<io::Result<T>> {
        if !std::mem::replace(&mut self.is_set, true) {
            self.timer.as_mut().reset(Instant::now() + limit);
        }
        ready!(self.timer.as_mut().poll(context));
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }
}
