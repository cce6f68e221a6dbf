//! Keeps the reported state of open sequences up to date, at a cost that does not grow with their
//! number.
//!
//! A sequence with a full buffer may not contact the store for an hour, and would not learn that it
//! has stopped. But a loss stops all sequences of a store together, and a recovery repairs them
//! together. So a review reads a small sample, and reads all records only if that shows a change.

use core::time::Duration;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};

use idgen_fork::IgnorePoison;
use idgen_lease::PerProcess;

use super::Sequences;
use crate::error::Error;
use crate::name::key;
use crate::sequence::{OpenSequence, now};
use crate::status::Status;

/// How many healthy sequences a review reads, and how many of those with an error.
const SAMPLE: usize = 2;

/// The pause between two reviews while all sequences are healthy, and while one has an error.
const PAUSE: Duration = Duration::from_secs(10);
const PAUSE_WITH_ERROR: Duration = Duration::from_secs(1);

/// Schedules the reviews of one store. Clones share the schedule. This serves idgen's own crates.
#[derive(Clone, Debug, Default)]
pub struct Reviewer(Arc<PerProcess<Mutex<Reviews>>>);

/// The reviews of one process.
#[derive(Default)]
struct Reviews {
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
        let open = self.used_by_this_process();
        let all: Vec<_> = open.iter().map(OpenSequence::cached_status).collect();
        let has_error = all.iter().any(|status| status.error.is_some());

        if let Some(review) = self.reviewer.begin_if_due(open, has_error) {
            // Ignore a failure of the store. The next review tries again.
            self.workers.run(move || drop(review.run()));
        }
        all
    }

    /// Like [`statuses`](Self::statuses), but leaves the reviews to the caller's [`Reviewer`].
    #[doc(hidden)]
    #[must_use]
    pub fn cached_statuses(&self) -> Vec<Status> {
        self.used_by_this_process().iter().map(OpenSequence::cached_status).collect()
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

    fn used_by_this_process(&self) -> Vec<OpenSequence> {
        let mut open = self.in_use();
        open.extend(self.inherited.in_use());
        open.sort_by(|one, other| one.name().cmp(other.name()));
        open.dedup_by(|one, other| one.name() == other.name());
        open
    }
}

impl Reviewer {
    /// Starts one background review for all these handles of one store, if a review is due.
    pub fn review<'a>(&self, handles: impl IntoIterator<Item = &'a Sequences>) {
        let open: Vec<_> = handles.into_iter().flat_map(Sequences::used_by_this_process).collect();
        let has_error = open.iter().any(is_failing);

        if let Some(review) = self.begin_if_due(open, has_error) {
            // If the thread cannot start or the store fails, the next review tries again.
            let _ = idgen_fork::spawn("idgen-range", move || drop(review.run()));
        }
    }

    fn begin_if_due(&self, open: Vec<OpenSequence>, has_error: bool) -> Option<Review> {
        let pause = if has_error { PAUSE_WITH_ERROR } else { PAUSE };

        let mut reviews = self.reviews();
        let is_due = reviews.ended.is_none_or(|ended| now() >= ended + pause);
        if !is_due || reviews.is_running || open.is_empty() {
            return None;
        }

        reviews.is_running = true;
        reviews.count += 1;
        Some(Review { reviewer: self.clone(), open, round: reviews.count })
    }

    fn reviews(&self) -> MutexGuard<'_, Reviews> {
        self.0.here().lock().ignore_poison()
    }
}

/// A review that has begun. It ends when this value is dropped, even if the store panics.
struct Review {
    reviewer: Reviewer,
    open: Vec<OpenSequence>,
    round: usize,
}

impl Review {
    fn run(&self) -> Result<(), Error> {
        let (failing, healthy): (Vec<_>, Vec<_>) = self.open.iter().cloned().partition(is_failing);

        let mut has_changed = false;
        for sequence in sample(&failing, self.round).chain(sample(&healthy, self.round)) {
            has_changed |= review_one(sequence)?;
        }
        let sample_was_complete = failing.len() <= SAMPLE && healthy.len() <= SAMPLE;
        if !has_changed || sample_was_complete {
            return Ok(());
        }

        // Handles may have different logins, so each reads the records of its own sequences.
        let all = [failing, healthy].concat();
        all.chunk_by(|one, next| Arc::ptr_eq(one.allocator(), next.allocator()))
            .try_for_each(review_all)
    }
}

impl Drop for Review {
    fn drop(&mut self) {
        let mut reviews = self.reviewer.reviews();
        reviews.is_running = false;
        reviews.ended = Some(now());
    }
}

fn is_failing(sequence: &OpenSequence) -> bool {
    sequence.cached_status().error.is_some()
}

/// Reviews a sequence, and returns whether its state has changed.
fn review_one(sequence: &OpenSequence) -> Result<bool, Error> {
    sequence.review(sequence.allocator().read(sequence.name()))
}

/// Reviews sequences that share an allocator.
fn review_all(sequences: &[OpenSequence]) -> Result<(), Error> {
    let allocator = match sequences {
        [] => return Ok(()),
        // In the language packages, each handle has one sequence, and must not list the whole store.
        [only] => return review_one(only).map(drop),
        [first, ..] => first.allocator(),
    };

    let mut reads: HashMap<_, _> = allocator.read_all()?.into_iter().collect();
    for sequence in sequences {
        let name = sequence.name();
        let unknown = || Err(Error::Unknown { name: name.into() });
        sequence.review(reads.remove(&key(name)).unwrap_or_else(unknown))?;
    }
    Ok(())
}

/// Up to [`SAMPLE`] sequences. Each round continues where the previous one ended.
fn sample(all: &[OpenSequence], round: usize) -> impl Iterator<Item = &OpenSequence> {
    let start = round.wrapping_mul(SAMPLE).checked_rem(all.len()).unwrap_or(0);
    all.iter().cycle().skip(start).take(SAMPLE.min(all.len()))
}
