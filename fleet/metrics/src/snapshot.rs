//! A copy of all measurements.

use idgen_range::{State, Status};

use crate::clock::ClockSnapshot;
use crate::gossip::GossipSnapshot;
use crate::meter::GeneratorSnapshot;
use crate::requests::RequestsSnapshot;

/// The most sequences in a snapshot. A limit is needed because clients can create any number of
/// sequences, and each sequence adds five time series to Prometheus.
const MAX_SEQUENCES: usize = 1_000;

const SHORT_RUNWAY_SECONDS: u64 = 30 * 86_400;

/// A copy of all measurements of a process.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Snapshot {
    /// The clock.
    pub clock: ClockSnapshot,
    /// One entry for each meter.
    pub generators: Vec<GeneratorSnapshot>,
    /// One entry for each protocol.
    pub requests: Vec<RequestsSnapshot>,
    /// Up to 1,000 of the sequences that the process has opened. Sequences that fail or will reach
    /// their limit within 30 days come first.
    pub sequences: Vec<Status>,
    /// The number of open sequences, including those that `sequences` leaves out.
    pub sequences_open: usize,
    /// The fleet, if the process takes part in gossip.
    pub gossip: Option<GossipSnapshot>,
}

/// Returns the status of up to `MAX_SEQUENCES` sequences. Failing sequences come first, followed by
/// those that will soon reach their limit.
pub(crate) fn most_urgent(mut all: Vec<Status>) -> Vec<Status> {
    all.sort_by_key(|sequence| (sequence.state == State::Ready, !has_short_runway(sequence)));
    all.truncate(MAX_SEQUENCES);
    all
}

pub(crate) fn has_short_runway(sequence: &Status) -> bool {
    sequence.runway.is_some_and(|left| left.as_secs() < SHORT_RUNWAY_SECONDS)
}
