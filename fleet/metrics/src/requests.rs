//! Counts and latency of a server's requests.

use core::time::Duration;
use std::sync::{Arc, Mutex};

use idgen_lease::PerProcess;

use crate::clock::SampledClock;
use crate::history::History;
use crate::lock::lock;

/// How a request ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Outcome {
    /// The client got what it asked for.
    Ok,
    /// The request was malformed, or asked for something that does not exist.
    Invalid,
    /// The client had no valid token for the request.
    Denied,
    /// The request exceeded a rate limit.
    Limited,
    /// The server could not serve a valid request.
    Failed,
}

const OUTCOMES: [Outcome; 5] =
    [Outcome::Ok, Outcome::Invalid, Outcome::Denied, Outcome::Limited, Outcome::Failed];

impl Outcome {
    /// Returns the outcome for an HTTP status code.
    #[must_use]
    pub const fn of_status(status: u16) -> Self {
        match status {
            0..=399 => Self::Ok,
            401 | 403 => Self::Denied,
            429 => Self::Limited,
            500.. => Self::Failed,
            _ => Self::Invalid,
        }
    }

    /// Returns the value of the `outcome` label.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Invalid => "invalid",
            Self::Denied => "denied",
            Self::Limited => "limited",
            Self::Failed => "failed",
        }
    }
}

/// Records the requests of one protocol. Clones share their measurements.
#[derive(Clone, Debug)]
pub struct Requests {
    clock: Arc<SampledClock>,
    protocol: &'static str,
    state: Arc<PerProcess<Mutex<RequestCounts>>>,
}

#[derive(Default)]
struct RequestCounts {
    history: History,
    /// Indexed by `Outcome as usize`, so `OUTCOMES` must list the variants in declaration order.
    outcomes: [u64; OUTCOMES.len()],
}

/// A copy of the measurements of one [`Requests`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct RequestsSnapshot {
    /// The name of the protocol.
    pub protocol: &'static str,
    /// Requests, errors and latency.
    pub history: History,
    /// The number of requests with each outcome, since the start.
    pub outcomes: Vec<(Outcome, u64)>,
}

impl Requests {
    pub(crate) fn new(protocol: &'static str, clock: Arc<SampledClock>) -> Self {
        Self { clock, protocol, state: Arc::default() }
    }

    /// Records one request.
    pub fn record(&self, outcome: Outcome, took: Duration) {
        self.record_many(outcome, 1, took);
    }

    /// Records `count` pipelined requests that were answered together. The latency histogram gets a
    /// single sample, `took`, for all of them.
    pub fn record_many(&self, outcome: Outcome, count: u64, took: Duration) {
        if count == 0 {
            return;
        }

        let second = self.clock.second();
        let mut state = lock(self.state.here());
        state.outcomes[outcome as usize] += count;

        let activity = state.history.at(second);
        activity.count += count;
        activity.latency.record(took);
        match outcome {
            Outcome::Ok => {}
            Outcome::Invalid | Outcome::Denied | Outcome::Limited => activity.refused += count,
            Outcome::Failed => activity.errors += count,
        }
    }

    /// Copies the current measurements.
    #[must_use]
    pub fn snapshot(&self) -> RequestsSnapshot {
        let second = self.clock.second();
        let mut state = lock(self.state.here());
        state.history.advance_to(second);
        RequestsSnapshot {
            protocol: self.protocol,
            history: state.history.clone(),
            outcomes: OUTCOMES.into_iter().zip(state.outcomes).collect(),
        }
    }
}
