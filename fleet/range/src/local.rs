//! Keeps one process's state for a sequence. Nothing here waits for the store.
//!
//! A *refill* is a request to the store for more numbers. A *review* is a background read of the
//! record, which keeps the reported status current. The *era* changes when the process may have been
//! restored from a snapshot. A record's *term* changes when an operator sets the sequence.

use core::mem::discriminant;
use core::time::Duration;

use idgen_core::clock::{Clock, SystemClock};
use idgen_core::restore;

use crate::buffer::Buffer;
use crate::error::Error;
use crate::grant::Expiring;
use crate::pace::Pace;
use crate::record::{Examined, Record};
use crate::run::Run;
use crate::status::{State, Status, lasts};

/// After a failed refill, no refill starts in the background for this long.
const RETRY_AFTER: Duration = Duration::from_millis(250);

/// A request to the store that is due in the background.
pub(crate) enum Due {
    /// Refill the buffer, which is low.
    Refill,
    /// Only check whether the last error persists.
    Check,
}

/// The state of a sequence in one process.
pub(crate) struct Local {
    pub(crate) buffer: Buffer,
    /// The era in which the buffered numbers were requested; see `refresh_era`.
    era: u64,
    /// The rate of use, which determines the size of the next range.
    pub(crate) pace: Pace,
    /// The record as this process last saw it.
    pub(crate) record: Record,
    /// The value of [`Sequence::last`](crate::Sequence::last).
    pub(crate) last: Option<u64>,
    /// Why the last refill failed. `Error::Exhausted` is not kept here.
    pub(crate) error: Option<Error>,
    /// A stop that a review has found while the store still showed all that this process has
    /// reserved. It is reported, but the buffered numbers are safe to issue.
    precautionary_stop: Option<Error>,
    /// The monotonic time before which no refill starts in the background.
    pub(crate) retry_at: Option<Duration>,
    /// Whether a thread is making a request for this sequence. Only one may do so at a time.
    pub(crate) is_turn_taken: bool,
    /// Whether the workers' queue has a job for this sequence.
    pub(crate) is_queued: bool,
    /// Whether a caller has asked for numbers since the unused ones were last returned to the
    /// store. The buffer is refilled in the background only if this is true.
    pub(crate) is_active: bool,
    /// Takes the place of `buffer` if the sequence is not plain.
    pub(crate) expiring: Expiring,
    /// The monotonic time until which the store has no free number.
    pub(crate) none_free_until: Option<Duration>,
}

impl Local {
    pub(crate) fn new(record: Record) -> Self {
        Self {
            buffer: Buffer::default(),
            era: restore::era(),
            pace: Pace::new(now()),
            last: record.last(),
            record,
            error: None,
            precautionary_stop: None,
            retry_at: None,
            is_turn_taken: false,
            is_queued: false,
            is_active: false,
            expiring: Expiring::default(),
            none_free_until: None,
        }
    }

    /// Returns the current [era](restore::era). If it has changed, the process may be a restored
    /// snapshot. Other copies would have the same numbers, so the buffer is emptied.
    #[inline]
    pub(crate) fn refresh_era(&mut self) -> u64 {
        let era = restore::era();
        if core::mem::replace(&mut self.era, era) != era {
            self.buffer.clear();
        }
        era
    }

    #[inline]
    pub(crate) fn take(&mut self, count: u64) -> Option<Run> {
        self.issue(|buffer| buffer.take(count))
    }

    /// Takes back the last `unused` numbers of the previous call, and lends up to `count` numbers.
    #[inline]
    pub(crate) fn exchange(&mut self, unused: u64, count: u64) -> Option<Run> {
        // After a restore, `issue` drops these numbers with all others.
        if let Some(rest) = self.buffer.take_back(unused) {
            self.pace.take_back(rest.count);
            self.last = Some(rest.first - rest.step);
        }
        self.issue(|buffer| buffer.lend(count))
    }

    #[inline]
    fn issue(&mut self, take: impl FnOnce(&mut Buffer) -> Option<Run>) -> Option<Run> {
        self.refresh_era();
        self.is_active = true;
        let run = take(&mut self.buffer)?;
        self.pace.issued += run.count;
        self.last = Some(run.last());
        Some(run)
    }

    /// Decides whether a background request to the store is due.
    #[inline]
    pub(crate) fn due_request(&self) -> Option<Due> {
        let is_low = self.is_active && self.buffer.len() <= self.pace.size / 2;
        let due = if is_low {
            Due::Refill
        } else if self.error.is_some() {
            Due::Check
        } else {
            return None;
        };

        let may_start =
            !self.is_turn_taken && self.retry_at.is_none_or(|retry_at| now() >= retry_at);
        if may_start { Some(due) } else { None }
    }

    /// Whether this process can continue as before after reading `record`. It can if the last
    /// refill did not fail, no operator has set the next number, and the store has lost no writes.
    pub(crate) fn agrees_with(&self, record: &Record) -> bool {
        self.error.is_none()
            && record.history.term == self.record.history.term
            && !record.shows_lost_writes(&self.record, self.buffer.end())
    }

    /// Takes note of a record that a review has read, with the reason not to reserve from it. Returns
    /// `false` if only a request to the store can bring this state up to date.
    pub(crate) fn accept_review(&mut self, read: Result<Examined, Error>) -> bool {
        let Examined { record, refusal } = match read {
            Ok(examined) => examined,
            Err(error) => return self.has_error_like(&error),
        };

        if self.agrees_with(&record) {
            // Nothing of this process was lost, so a stop is only reported, and the buffer stays.
            // Any other refusal, such as a move, is left to a request.
            let needs_no_request = matches!(refusal, None | Some(Error::Stopped { .. }));
            self.precautionary_stop = if needs_no_request { refusal } else { None };
            return needs_no_request;
        }
        if record.shows_lost_writes(&self.record, self.buffer.end()) {
            // A request must record this loss in the store.
            return false;
        }
        // The last refill failed, or an operator has set the sequence. A request is needless only
        // if it would fail in the same way again.
        refusal.is_some_and(|refusal| self.has_error_like(&refusal))
    }

    /// Returns whether the last refill failed with the same error variant as `new`.
    fn has_error_like(&self, new: &Error) -> bool {
        self.error.as_ref().is_some_and(|old| discriminant(old) == discriminant(new))
    }

    pub(crate) fn note_success(&mut self) {
        self.error = None;
        self.precautionary_stop = None;
        self.retry_at = None;
    }

    /// Fails if setting the sequence to `next` would repeat numbers that this process has issued.
    pub(crate) fn check_not_backwards(&self, next: u64) -> Result<(), Error> {
        // If numbers are reused, only the store knows the lap or period in which `next` would fall.
        let least = self.issued_floor();
        if self.record.kind.reuses_numbers() || next >= least {
            return Ok(());
        }

        let name = self.record.name.clone();
        match self.error {
            Some(Error::Stopped { loss, .. }) => Err(Error::TooLow { name, loss }),
            _ => Err(Error::Backwards { name, least }),
        }
    }

    /// The smallest number above all that this process has issued; 0 if it has issued none.
    pub(crate) fn issued_floor(&self) -> u64 {
        let Some(last) = self.last else { return 0 };
        // Until this process issues a number, `last` only reflects the stored record.
        if self.pace.issued == 0 {
            return 0;
        }

        // Reused numbers have no order, but the record's position only grows.
        if self.record.kind.reuses_numbers() { self.record.next } else { last + 1 }
    }

    pub(crate) fn note_record(&mut self, record: Record) {
        // A new `term` usually means that an operator has set the next number. The buffered numbers
        // are then too low, so drop them. The term also changes if the record is created again.
        if record.history.term != self.record.history.term {
            self.buffer.clear();
            self.expiring.clear();
            self.is_active = false;
        }
        self.record = record;
    }

    pub(crate) fn note_failure(&mut self, error: &Error) {
        // `Stopped` means that the store may have lost writes. It may have forgotten that it gave
        // us the buffered numbers, and could give them to another process too. So drop them.
        if matches!(error, Error::Stopped { .. }) {
            self.buffer.clear();
            self.expiring.clear();
        }

        self.error = match error {
            Error::Exhausted { .. } => None,
            _ => Some(error.clone()),
        };
        self.retry_at = Some(now() + RETRY_AFTER);
    }

    /// Notes a failed request for `count` numbers of a sequence that is not plain.
    pub(crate) fn note_refusal(&mut self, error: &Error, count: u64) {
        match error {
            Error::NoneFree { wait, .. } => {
                self.note_success();
                // After a larger request, single numbers may still be free.
                if count == 1 {
                    self.none_free_until = Some(now() + *wait);
                }
            }
            // The caller may only have asked for too many numbers. That stops no other caller.
            Error::BadValue { .. } if count > 1 => {}
            _ => self.note_failure(error),
        }
    }

    /// Builds the status. `fresh_record` is a usable record that the caller has just read, if it
    /// has one. `grant_time` is the monotonic time of the clock by which grants expire.
    pub(crate) fn status(&mut self, fresh_record: Option<&Record>, grant_time: Duration) -> Status {
        let buffered = self.buffer.len() + self.expiring.len(grant_time);
        // The record is usable again, so the stop that a review saw is over.
        if fresh_record.is_some() {
            self.precautionary_stop = None;
        }

        let error = self.error.clone().or_else(|| self.precautionary_stop.clone());
        let mut status = Status::new(fresh_record.unwrap_or(&self.record), buffered, error);
        if status.state == State::Ready && self.none_free_until.is_some_and(|until| now() < until) {
            status.state = State::Exhausted;
        }

        let rate = self.pace.rate(now());
        let runway =
            if status.kind.reuses_numbers() { None } else { lasts(status.remaining, rate) };
        Status { issued: self.pace.issued, range_size: self.pace.size, rate, runway, ..status }
    }
}

pub(crate) fn now() -> Duration {
    SystemClock.monotonic()
}
