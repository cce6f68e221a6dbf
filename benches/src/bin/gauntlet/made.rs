//! Collects the ids that a generator makes under a fault, and checks them.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};

use crate::clock;
use crate::subject::{Next, Subject};

/// A call that takes longer than this counts as a hang. For a generator with long ticks, the limit
/// is raised to three ticks.
const HANG: Duration = Duration::from_millis(1_500);

/// By default, a lease lets calls in a forked child wait this long before they fail, because the
/// child must first reach the store. Such a wait is no hang.
const WAIT_AFTER_FORK: Duration = Duration::from_secs(5);

/// Only waits longer than this are reported, because the scheduler of a busy machine can cause
/// shorter ones.
const NOTED: Duration = Duration::from_millis(150);

/// The ids and answers of a generator.
pub struct Made {
    ordered: bool,
    hang: Duration,
    pub words: Vec<u128>,
    /// The last answer, if it was an error.
    pub error: Option<String>,
    panicked: bool,
    /// The duration of the slowest call.
    longest: Duration,
    /// The longest period in which every call failed.
    refused: Duration,
}

impl Made {
    /// An empty result for this generator.
    pub fn by(subject: &Subject) -> Self {
        Self {
            ordered: subject.ordered,
            hang: HANG.max(subject.tick * 3),
            words: Vec::new(),
            error: None,
            panicked: false,
            longest: Duration::ZERO,
            refused: Duration::ZERO,
        }
    }

    /// An empty result for ids that come from several clones of a generator. The order of these ids
    /// is not checked.
    pub fn by_copies(subject: &Subject) -> Self {
        Self { ordered: false, ..Self::by(subject) }
    }

    /// An empty result for a child that inherited its generator through a fork.
    pub fn by_child(subject: &Subject) -> Self {
        let made = Self::by(subject);
        Self { hang: made.hang.max(WAIT_AFTER_FORK + HANG), ..made }
    }

    /// Generates up to `count` ids. It stops when the time is up or the generator does not return
    /// an id.
    pub fn ask(&mut self, next: &mut Next, count: usize, time: Duration) {
        let start = clock::monotonic();
        let mut asked = start;
        for _ in 0..count {
            match catch_unwind(AssertUnwindSafe(&mut *next)) {
                Ok(Ok(word)) => self.words.push(word),
                Ok(Err(error)) => self.error = Some(error),
                Err(_) => self.panicked = true,
            }
            let answered = clock::monotonic();
            self.longest = self.longest.max(answered.saturating_sub(asked));
            asked = answered;
            if self.panicked || self.error.is_some() || answered.saturating_sub(start) > time {
                return;
            }
        }
    }

    /// If the last answer was an error, retries until there is an id or `patience` has passed.
    pub fn ask_again(&mut self, next: &mut Next, patience: Duration) {
        let start = clock::monotonic();
        while self.error.take().is_some() {
            self.ask(next, 1, Duration::ZERO);
            self.refused = self.refused.max(clock::since(start));
            if self.error.is_some() {
                if clock::since(start) > patience {
                    return;
                }
                SystemClock.wait(Duration::from_millis(5));
            }
        }
    }

    /// Describes the first problem found: a panic, duplicates, ids out of order, or a hang. Returns
    /// `None` if there is no problem.
    pub fn fault(&self) -> Option<String> {
        if self.panicked {
            return Some("panics".into());
        }
        let (copies, len) = (copies(&self.words), self.words.len());
        if copies > 0 {
            return Some(format!("{copies} of {len} ids duplicated"));
        }
        let inversions = self.words.windows(2).filter(|pair| pair[0] >= pair[1]).count();
        if self.ordered && inversions > 0 {
            return Some(format!("{inversions} of {len} out of order"));
        }
        if self.longest > self.hang {
            return Some(format!("hangs for {:.1} s", self.longest.as_secs_f64()));
        }
        None
    }

    /// Returns a short description of what the generator did. Returns an error if `fault` finds a
    /// problem, or if the generator was still failing when `ask_again` gave up.
    pub fn verdict(&self) -> Result<String, String> {
        if let Some(fault) = self.fault() {
            return Err(fault);
        }
        let refused = self.refused.as_millis();
        Ok(match &self.error {
            Some(_) if refused > 0 => {
                return Err(format!("still refuses after {:.0} s", self.refused.as_secs_f64()));
            }
            Some(_) => "refuses".into(),
            None if refused > 0 => format!("refuses for {refused} ms"),
            None if self.longest > NOTED => format!("waits {} ms", self.longest.as_millis()),
            None => String::new(),
        })
    }
}

/// Number of ids that are copies of others.
pub fn copies(words: &[u128]) -> usize {
    let mut sorted = words.to_vec();
    sorted.sort_unstable();
    sorted.windows(2).filter(|pair| pair[0] == pair[1]).count()
}

/// Checks that no id was made again after a restart.
pub fn check_no_reissue(before: &[u128], after: &[u128]) -> Result<(), String> {
    let mut known = before.to_vec();
    known.sort_unstable();
    match after.iter().filter(|word| known.binary_search(word).is_ok()).count() {
        0 => Ok(()),
        again => Err(format!("{again} of {} ids reissued", after.len())),
    }
}
