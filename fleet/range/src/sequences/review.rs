//! Keeps the reported state of open sequences up to date, at a cost that does not grow with their
//! number.
//!
//! A sequence with a full buffer may not contact the store for an hour, and would not learn that it
//! has stopped. But a loss stops all sequences of a store together, and a recovery repairs them
//! together. So a review reads a small sample, and reads all records only if that shows a change.

use core::time::Duration;
use std::collections::HashMap;
use std::sync::{MutexGuard, PoisonError};

use super::Sequences;
use crate::error::Error;
use crate::local::now;
use crate::name::key;
use crate::sequence::Sequence;
use crate::status::Status;

/// How many healthy sequences a review reads, and how many of those with an error.
const SAMPLE: usize = 2;

/// The pause between two reviews while all sequences are healthy, and while one has an error.
const PAUSE: Duration = Duration::from_secs(10);
const PAUSE_WITH_ERROR: Duration = Duration::from_secs(1);

/// The reviews of one process.
#[derive(Default)]
pub(super) struct Reviews {
    is_running: bool,
    /// The monotonic time at which the last review ended.
    ended: Option<Duration>,
    /// How many have begun. It moves the sample through the sequences.
    count: usize,
}

impl Sequences {
    /// The state of each open sequence, sorted by name. This never waits for the store.
    /// In a forked child, it includes the inherited sequences that the child has used.
    ///
    /// From time to time, the call compares the sequences with the store in the background, with a
    /// few requests. A later call then shows that they have stopped, or have been repaired. A sequence
    /// that is stopped as a precaution still issues the numbers in its buffer.
    #[must_use]
    pub fn statuses(&self) -> Vec<Status> {
        let mut open = self.in_use();
        open.extend(self.inherited.in_use());
        open.sort_by(|one, other| one.name().cmp(other.name()));
        open.dedup_by(|one, other| one.name() == other.name());

        let all: Vec<_> = open.iter().map(Sequence::cached_status).collect();
        let has_error = all.iter().any(|status| status.error.is_some());
        let pause = if has_error { PAUSE_WITH_ERROR } else { PAUSE };

        let mut reviews = self.reviews();
        let is_due = reviews.ended.is_none_or(|ended| now() >= ended + pause);
        if is_due && !reviews.is_running && !open.is_empty() {
            reviews.is_running = true;
            reviews.count += 1;
            let review = Review(self.clone());
            let round = reviews.count;
            drop(reviews);
            // Ignore a failure of the store. The next review tries again.
            self.workers.run(move || drop(review.run(open, round)));
        }
        all
    }

    /// How many numbers this process has issued from the open sequences, and from those that it has
    /// dropped at the limit of [`Options::max_open`](crate::Options::max_open).
    #[must_use]
    pub fn issued(&self) -> u64 {
        let open = self.by_name();
        let dropped = self.memory().issued;
        open.values()
            .chain(&self.inherited.in_use())
            .map(|sequence| sequence.cached_status().issued)
            .fold(dropped, u64::saturating_add)
    }

    fn reviews(&self) -> MutexGuard<'_, Reviews> {
        self.reviews.here().lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A review that has begun. It ends when this value is dropped, even if the store panics.
struct Review(Sequences);

impl Review {
    fn run(&self, open: Vec<Sequence>, round: usize) -> Result<(), Error> {
        let ledger = &self.0.ledger;
        let (failing, healthy): (Vec<_>, Vec<_>) =
            open.into_iter().partition(|sequence| sequence.cached_status().error.is_some());

        let mut has_changed = false;
        for sequence in sample(&failing, round).chain(sample(&healthy, round)) {
            has_changed |= sequence.review(ledger.read(sequence.name()))?;
        }
        let sample_was_complete = failing.len() <= SAMPLE && healthy.len() <= SAMPLE;
        if !has_changed || sample_was_complete {
            return Ok(());
        }

        let mut reads: HashMap<_, _> = ledger.read_all()?.into_iter().collect();
        for sequence in failing.iter().chain(&healthy) {
            let name = sequence.name();
            let unknown = || Err(Error::Unknown { name: name.into() });
            sequence.review(reads.remove(&key(name)).unwrap_or_else(unknown))?;
        }
        Ok(())
    }
}

impl Drop for Review {
    fn drop(&mut self) {
        let mut reviews = self.0.reviews();
        reviews.is_running = false;
        reviews.ended = Some(now());
    }
}

/// Up to [`SAMPLE`] sequences. Each round continues where the previous one ended.
fn sample(all: &[Sequence], round: usize) -> impl Iterator<Item = &Sequence> {
    let start = round.wrapping_mul(SAMPLE).checked_rem(all.len()).unwrap_or(0);
    all.iter().cycle().skip(start).take(SAMPLE.min(all.len()))
}
