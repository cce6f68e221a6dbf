//! Records what happened in each second of the last five minutes. The history needs no timer: it
//! moves on to the current second whenever an event is recorded or a snapshot is taken.

use std::collections::VecDeque;

use crate::histogram::Histogram;

/// Rates are averages over this many seconds.
const RATE_SECONDS: u64 = 5;

/// Counts and latencies for a period of time.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Activity {
    /// The number of ids issued (for a generator) or of requests answered (for a protocol).
    pub count: u64,
    /// Calls that failed through no fault of the caller.
    pub errors: u64,
    /// Requests that were invalid, had no valid token, or exceeded a rate limit.
    pub refused: u64,
    /// The number of ticks in which a caller found all sequence numbers used up.
    pub overflows: u64,
    /// For a generator, each call's duration divided by its number of ids. For a protocol, each
    /// request's duration.
    pub latency: Histogram,
}

impl Activity {
    /// Adds the counts of `other`.
    pub fn add(&mut self, other: &Self) {
        self.count += other.count;
        self.errors += other.errors;
        self.refused += other.refused;
        self.overflows += other.overflows;
        self.latency.add(&other.latency);
    }
}

/// The activity of each recent second, and the total since the start.
#[derive(Clone, Debug, Default)]
pub struct History {
    /// The current second of monotonic time, and its activity so far.
    now: u64,
    current: Activity,
    /// Finished seconds, oldest first. Seconds in which the history was not used are missing.
    finished: VecDeque<(u64, Activity)>,
    /// The sum of all finished seconds, including those that were dropped from `finished`.
    earlier: Activity,
}

impl History {
    /// The number of finished seconds that a history keeps.
    pub const SECONDS: u64 = 300;

    /// All activity since the start.
    #[must_use]
    pub fn total(&self) -> Activity {
        let mut total = self.earlier.clone();
        total.add(&self.current);
        total
    }

    /// The activity of the last `seconds` finished seconds.
    #[must_use]
    pub fn last(&self, seconds: u64) -> Activity {
        let mut sum = Activity::default();
        for (_, activity) in self.by_age().take_while(|&(age, _)| age < seconds) {
            sum.add(activity);
        }
        sum
    }

    /// The number of ids or requests per second, averaged over the last five finished seconds.
    #[must_use]
    pub fn rate(&self) -> f64 {
        self.last(RATE_SECONDS).count as f64 / RATE_SECONDS as f64
    }

    /// The finished seconds, newest first, each with its age in `0..SECONDS`. Seconds without
    /// activity may be missing.
    pub fn by_age(&self) -> impl Iterator<Item = (u64, &Activity)> {
        self.finished.iter().rev().map(|(second, activity)| (self.now - 1 - second, activity))
    }

    /// Advances the history to the second `now`, and returns the activity of the current second.
    #[inline]
    pub(crate) fn at(&mut self, now: u64) -> &mut Activity {
        self.advance_to(now);
        &mut self.current
    }

    /// Returns the activity of the second that the history has reached.
    pub(crate) const fn current(&mut self) -> &mut Activity {
        &mut self.current
    }

    /// Advances the history to the second `now`. The history never moves backwards.
    #[inline]
    pub(crate) fn advance_to(&mut self, now: u64) {
        if now > self.now {
            self.begin_second(now);
        }
    }

    #[cold]
    fn begin_second(&mut self, now: u64) {
        self.earlier.add(&self.current);
        self.finished.push_back((self.now, core::mem::take(&mut self.current)));
        self.now = now;

        while self.finished.front().is_some_and(|(second, _)| now - second > Self::SECONDS) {
            self.finished.pop_front();
        }
    }
}
