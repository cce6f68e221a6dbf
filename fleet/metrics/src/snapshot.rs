//! A copy of all measurements.

use idgen_range::{State, Status};

use crate::clock::ClockSnapshot;
use crate::dual_write::DualWriteSnapshot;
use crate::gossip::GossipSnapshot;
use crate::meter::GeneratorSnapshot;
use crate::requests::RequestsSnapshot;

/// The maximum number of sequences in a snapshot. A limit is needed because clients can create any number of
/// sequences, and each sequence adds six time series to Prometheus.
pub(crate) const MAX_SEQUENCES: usize = 1_000;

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
    /// their limit within 30 days come first. The remaining places go to the busiest sequences.
    pub sequences: Vec<Status>,
    /// The number of open sequences, including those that `sequences` omits.
    pub sequences_open: usize,
    /// How many numbers all sequences together have issued.
    pub numbers_issued: u64,
    /// The fleet, if the process takes part in gossip.
    pub gossip: Option<GossipSnapshot>,
    /// Each migration by dual write, with its name.
    pub(crate) dual_writes: Vec<(String, DualWriteSnapshot)>,
    /// The labels of the handles that the packages have recently failed to open.
    pub(crate) failed_opens: Vec<String>,
    /// The names of the sequences that the packages have recently failed to open.
    pub(crate) failed_sequences: Vec<String>,
}

impl Snapshot {
    /// Returns up to `most` of the [sequences](Self::sequences), chosen and sorted in the same way.
    #[must_use]
    pub fn first_sequences(&self, most: usize) -> Vec<Status> {
        most_urgent(self.sequences.clone(), most)
    }
}

/// Keeps the sequences that fail, then those that will soon reach their limit, and then the busiest.
/// Those of equal urgency are sorted by name, so that a list does not change with the load.
pub(crate) fn most_urgent(mut all: Vec<Status>, most: usize) -> Vec<Status> {
    // `false` sorts first, so the most urgent sequences have the smallest key.
    let urgency = |sequence: &Status| (sequence.state == State::Ready, !has_short_runway(sequence));

    all.sort_by(|one, other| {
        let load = || other.rate.total_cmp(&one.rate).then(other.issued.cmp(&one.issued));
        urgency(one).cmp(&urgency(other)).then_with(load)
    });
    all.truncate(most);

    all.sort_by(|one, other| (urgency(one), &one.name).cmp(&(urgency(other), &other.name)));
    all
}

pub(crate) fn has_short_runway(sequence: &Status) -> bool {
    sequence.runway.is_some_and(|left| left.as_secs() < SHORT_RUNWAY_SECONDS)
}
