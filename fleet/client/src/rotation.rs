//! Chooses the server for each batch, and moves on to the next server after a failure.
//!
//! A retry is always safe: the values in a lost answer are never used.

use core::time::Duration;
use std::sync::Arc;

use idgen_core::clock::{Clock, SystemClock};

use crate::batch::Batch;
use crate::breaker::Breaker;
use crate::ceiling::Ceiling;
use crate::error::Error;
use crate::source::Upstream;
use crate::transport::{Failure, Transport};

/// How long a check of a server's scheme is trusted. A server may restart with other settings
/// between two requests.
const SCHEME_CHECK_LASTS: Duration = Duration::from_secs(10);

/// An answer counts as quick if it takes at most `timeout / QUICK`. After a quick answer, the limit
/// on the batch size (see [`Ceiling`]) rises faster than after a slow one.
const QUICK: u32 = 4;

/// The state of all servers for one namespace or sequence.
pub(crate) struct Rotation {
    transport: Arc<Transport>,
    source: Upstream,
    servers: Vec<ServerState>,
    /// Index of the server whose turn is next, modulo the number of servers.
    turn: usize,
}

/// The state of one server for this namespace or sequence.
#[derive(Clone)]
struct ServerState {
    breaker: Breaker,
    scheme_checked_until: Duration,
    ceiling: Ceiling,
}

/// No server delivered a batch.
pub(crate) struct Outage {
    pub(crate) error: Error,
    /// When a server may be asked again, in monotonic time.
    pub(crate) retry_at: Duration,
}

impl Rotation {
    pub(crate) fn new(transport: Arc<Transport>, source: Upstream) -> Self {
        let server = ServerState {
            breaker: Breaker::default(),
            scheme_checked_until: Duration::ZERO,
            ceiling: Ceiling::new(source.capacity_within(transport.timeout / QUICK)),
        };
        let servers = vec![server; transport.addresses.len()];
        // A random start keeps short-lived programs from all asking the first server.
        let turn = getrandom::u32().unwrap_or(0) as usize % servers.len();
        Self { transport, source, servers, turn }
    }

    /// Fetches up to `count` values, and tries each server at most once. Servers that failed
    /// recently (those whose circuit breaker is open) are tried last.
    pub(crate) fn fetch(&mut self, count: usize) -> Result<Batch, Outage> {
        let now = SystemClock.monotonic();
        let servers = self.servers.len();
        let mut order: Vec<_> = (0..servers).map(|offset| (self.turn + offset) % servers).collect();
        order.retain(|&index| self.breaker(index).retry_at <= now);
        order.sort_by_cached_key(|&index| self.breaker(index).is_open(now));

        for index in order {
            match self.fetch_from(index, count) {
                Ok(batch) => {
                    self.servers[index].breaker = Breaker::default();
                    self.turn = index + 1;
                    return Ok(batch);
                }
                // The server did not answer. It may be restarting with other settings, so check its
                // scheme again before the next request.
                Err(Failure::Silent) => self.servers[index].scheme_checked_until = Duration::ZERO,
                Err(Failure::Answered { error, retry_after }) => {
                    self.servers[index].breaker.fail(error, retry_after, SystemClock.monotonic());
                }
            }
        }

        Err(self.outage())
    }

    fn fetch_from(&mut self, index: usize, count: usize) -> Result<Batch, Failure> {
        let server = &mut self.servers[index];
        let now = SystemClock.monotonic();
        if server.scheme_checked_until <= now {
            self.source.check_scheme(&self.transport, index)?;
            server.scheme_checked_until = now + SCHEME_CHECK_LASTS;
        }

        loop {
            let count = count.min(server.ceiling.count);
            let began = SystemClock.monotonic();
            let result = self.source.fetch(&self.transport, index, count);
            let now = SystemClock.monotonic();
            let was_quick = now - began <= self.transport.timeout / QUICK;

            match &result {
                Err(Failure::Answered { error: Error::Refused { code, .. }, .. })
                    if count > 1 && fewer_may_work(code) =>
                {
                    server.ceiling.after_refusal(count, now);
                    continue;
                }
                Err(_) => server.ceiling.after_failure(count),
                Ok(_) if was_quick => server.ceiling.after_quick_answer(count, now),
                Ok(_) => server.ceiling.after_slow_answer(count, now),
            }
            return result;
        }
    }

    /// Returns the circuit breaker that currently applies to a server.
    ///
    /// Each server has two breakers:
    ///
    /// - One counts requests that got no answer. It is shared by all namespaces and sequences, and
    ///   applies while the server does not answer.
    /// - The other counts error answers for this namespace or sequence. It applies otherwise.
    fn breaker(&self, index: usize) -> Breaker {
        let contact = self.transport.contact(index);
        let silent = contact.breaker.failures > 0;
        if silent { contact.breaker.clone() } else { self.servers[index].breaker.clone() }
    }

    /// Combines the errors of all servers into one. The result is a permanent error only if every
    /// server refused the request. One refusal is not enough, because servers may have different
    /// settings during a rollout.
    fn outage(&self) -> Outage {
        let breakers: Vec<_> = (0..self.servers.len()).map(|index| self.breaker(index)).collect();
        let errors = breakers.iter().filter_map(|breaker| breaker.error.as_ref());
        let refusals: Vec<_> = errors.clone().filter(|error| !error.is_temporary()).collect();

        let error = if refusals.len() == breakers.len() {
            refusals[0].clone()
        } else {
            let reasons = errors.map(|error| match error {
                Error::Unavailable(reason) => reason.clone(),
                refusal => refusal.to_string(),
            });
            Error::Unavailable(reasons.collect::<Vec<_>>().join("; "))
        };

        let retry_at = breakers.iter().map(|breaker| breaker.retry_at).min().unwrap_or_default();
        Outage { error, retry_at }
    }
}

/// Whether a smaller request may succeed after the server refused one with this error code. That is
/// so if the batch exceeded a limit, or reached past the end of a sequence.
fn fewer_may_work(code: &str) -> bool {
    matches!(code, "too_many_ids" | "exhausted")
}
