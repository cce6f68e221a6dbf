//! The Redis protocol, for clients that count with `INCR`. A key is the name of a sequence.
//!
//! This file sends and receives the bytes of a connection. `wire` decodes and encodes the protocol,
//! `command` recognises each command, and `session` carries it out.

mod command;
mod session;
mod transaction;
mod wire;

use std::future::poll_fn;
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use idgen_metrics::Requests;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_util::sync::CancellationToken;

use crate::departure;
use crate::listener::Protocol;
use crate::memory::{Reservation, UNCOUNTED};
use crate::refusal::Refusal;
use crate::service::Service;
use crate::timed::{Expected, Timed};
use session::Session;
use wire::{MAX_COMMAND_BYTES, ReadError};

/// If this many bytes of replies are unsent, the server reads no further commands.
const MAX_UNSENT_BYTES: usize = 16 << 20;

#[derive(Clone)]
pub(crate) struct Redis {
    service: Arc<Service>,
    requests: Requests,
}

impl Redis {
    pub(crate) fn new(service: &Arc<Service>) -> Self {
        Self { service: Arc::clone(service), requests: service.metrics.requests("redis") }
    }
}

impl Protocol for Redis {
    async fn converse(self, stream: Timed, stop: CancellationToken) {
        let mut connection = Connection {
            service: &self.service,
            session: Session::new(&self.service, &self.requests, stream.peer),
            stream,
            input: vec![0; MAX_COMMAND_BYTES].into(),
            received: 0,
            output: Vec::new(),
            sent: 0,
            reservation: None,
        };

        let _ = connection.run(&stop).await;
        if let Some(refusal) = connection.stream.overdue() {
            session::refuse(&mut connection.output, &refusal);
        }

        let _ = poll_fn(|context| connection.poll_send(context)).await;
        connection.stream.close_with(b"").await;
    }

    fn refuse(&self, refusal: &Refusal) -> Vec<u8> {
        self.requests.record(refusal.reason.outcome(), Duration::ZERO);
        // Send the exact error text of Redis, which clients recognise and treat as a failed
        // connection.
        b"-ERR max number of clients reached\r\n".into()
    }
}

struct Connection<'a> {
    service: &'a Service,
    session: Session<'a>,
    stream: Timed,
    input: Box<[u8]>,
    /// How many bytes at the front of `input` hold commands that are not yet carried out.
    received: usize,
    output: Vec<u8>,
    /// How many bytes at the front of `output` have been written to the stream.
    sent: usize,
    /// Counts `output` against the limit on memory while the client is not reading.
    reservation: Option<Reservation>,
}

impl Connection<'_> {
    async fn run(&mut self, stop: &CancellationToken) -> io::Result<()> {
        let mut stopped = pin!(stop.cancelled());
        loop {
            while self.carry_out().await? {
                poll_fn(|context| self.poll_room(context)).await?;
            }
            if self.session.is_over() {
                return Ok(());
            }

            self.stream.expect(match self.received {
                // Set no idle timeout, because the connection pools of Redis clients expect idle
                // connections to stay open.
                0 if self.session.may_stay_idle() => Expected::Nothing,
                0 => Expected::Request,
                _ => Expected::Rest,
            });
            tokio::select! {
                biased;
                () = &mut stopped => return Ok(()),
                received = poll_fn(|context| self.poll_receive(context)) => received?,
            }
        }
    }

    /// Carries out the complete commands in `input`. Returns `true` if it stopped early because
    /// many replies have piled up. The caller then sends replies and calls again.
    async fn carry_out(&mut self) -> io::Result<bool> {
        self.session.begin_batch();
        let mut rest = &self.input[..self.received];
        let enough = self.output.len() + UNCOUNTED;

        while self.output.len() < enough && !self.session.is_over() {
            match wire::read(rest) {
                Ok((words, after)) => {
                    let answer = self.session.answer(words.as_slice(), &mut self.output);
                    departure::unless(pin!(answer), || departure::of_redis(&mut self.stream))
                        .await?;
                    rest = after;
                }
                Err(ReadError::Incomplete) => break,
                Err(ReadError::Broken(why)) => {
                    wire::error(&mut self.output, "ERR", &format!("Protocol error: {why}"));
                    return Err(io::ErrorKind::InvalidData.into());
                }
            }
        }
        self.session.end_batch();

        let unread = rest.len();
        self.input.copy_within(self.received - unread..self.received, 0);
        self.received = unread;
        Ok(self.output.len() >= enough)
    }

    /// Sends replies, and waits for more input.
    fn poll_receive(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_room(context))?;

        let mut space = ReadBuf::new(&mut self.input[self.received..]);
        ready!(Pin::new(&mut self.stream).poll_read(context, &mut space))?;
        if space.filled().is_empty() {
            return Poll::Ready(Err(io::ErrorKind::UnexpectedEof.into()));
        }
        self.received += space.filled().len();
        Poll::Ready(Ok(()))
    }

    /// Sends replies, and is ready when the server may read more commands.
    ///
    /// Some clients send a whole pipeline before they read any reply. If the server stopped reading
    /// until all replies were sent, both sides would deadlock. So the server keeps reading while
    /// unsent replies pile up, until they reach `MAX_UNSENT_BYTES` or the server's limit on memory.
    fn poll_room(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.poll_send(context)?.is_ready() {
            return Poll::Ready(Ok(()));
        }
        // Reserve twice the length, because the buffer doubles when it grows.
        match self.service.reserve(2 * self.output.len()) {
            Ok(reservation) if self.output.len() < MAX_UNSENT_BYTES => {
                self.reservation = Some(reservation);
                Poll::Ready(Ok(()))
            }
            _ => Poll::Pending,
        }
    }

    fn poll_send(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut stream = Pin::new(&mut self.stream);
        while self.sent < self.output.len() {
            match ready!(stream.as_mut().poll_write(context, &self.output[self.sent..]))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                written => self.sent += written,
            }
        }

        self.output.clear();
        self.output.shrink_to(2 * UNCOUNTED);
        self.sent = 0;
        self.reservation = None;
        stream.poll_flush(context)
    }
}
