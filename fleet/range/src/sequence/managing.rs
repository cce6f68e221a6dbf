//! Opens, monitors, sets and closes a sequence. Taking a number needs none of this.

use core::fmt;
use core::mem::discriminant;
use core::time::Duration;
use std::sync::Arc;

use idgen_fork::PerProcess;

use super::{
    InFlight, InheritedSequences, LocalState, Need, OpenSequence, ProcessState, Shared, now,
};
use crate::allocator::{Allocator, Grant, Read, Setting};
use crate::error::Error;
use crate::memory::Remembered;
use crate::record::{Examined, Record};
use crate::status::{State, Status, lasts};
use crate::workers::Workers;

impl OpenSequence {
    pub(crate) fn new(
        opened: Record,
        error: Option<Error>,
        allocator: Arc<Allocator>,
        workers: Workers,
        inherited: InheritedSequences,
    ) -> Self {
        let process = PerProcess::of(ProcessState::new(&opened));
        let sequence = Self(Arc::new(Shared { opened, allocator, workers, process, inherited }));
        sequence.lock().error = error;
        sequence
    }

    /// The name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.0.opened.name
    }

    /// The distance between two numbers. This is cheaper than a whole [`status`](Self::status).
    #[doc(hidden)]
    #[must_use]
    #[inline]
    pub fn step(&self) -> u64 {
        self.lock().record.stride().step()
    }

    /// The last number that this process issued.
    ///
    /// Right after the sequence is opened or set, this is the number that comes before the store's
    /// next number. For example, it is 90 if the next number is 100 and the step is 10. For a new
    /// sequence that begins at 1, and for a kind that reuses numbers, it is `None`.
    #[must_use]
    pub fn last(&self) -> Option<u64> {
        self.lock().last
    }

    /// Returns the sequence's state in this process, without waiting for the store.
    ///
    /// If the last request to the store failed, this call starts a new request in the background. A
    /// later call can then show that the store has recovered.
    #[must_use]
    pub fn status(&self) -> Status {
        let mut local = self.lock();
        let status = local.status(None, self.0.allocator.clock.monotonic());
        self.start_due_request(local);
        status
    }

    /// Like [`status`](Self::status), but starts no request.
    pub(crate) fn cached_status(&self) -> Status {
        self.lock().status(None, self.0.allocator.clock.monotonic())
    }

    pub(crate) fn allocator(&self) -> &Arc<Allocator> {
        &self.0.allocator
    }

    /// Takes note of a *review*, a background read of the record that keeps the status current.
    /// Returns whether the sequence's state has changed.
    /// Contacts the store only if the read disagrees with what this process knows.
    pub(crate) fn review(&self, read: Read) -> Result<bool, Error> {
        if let Err(error @ Error::Unavailable(_)) = read {
            return Err(error);
        }

        let before = self.cached_status().state;
        let mut local = self.lock();
        // If another thread's request is in flight, it brings newer facts than `read`. Otherwise
        // apply `read`, and ask the store only if that is not enough.
        if local.is_request_in_flight || local.accept_review(read) {
            drop(local);
        } else if let Ok(local) = self.refill(local, Need::Check) {
            self.start_due_request(local);
        }

        // If `refill` has failed, it has saved its error in the status.
        Ok(self.cached_status().state != before)
    }

    /// Does for this sequence what [`Sequences::close`](crate::Sequences::close) does for all. A
    /// forked child needs it for the handles that it has inherited, because its `Sequences` begin
    /// with no open sequence.
    ///
    /// # Errors
    /// If the store is unavailable. Numbers that were not given back become a gap.
    pub fn close(&self) -> Result<(), Error> {
        if self.0.allocator.remote().is_none() {
            // If the store has lost writes, record that while the buffer can still prove it.
            self.reconcile_with_store(None)?;
        }
        self.give_back()
    }

    /// Buffers the number that a server has handed out when it created the sequence.
    pub(crate) fn buffer_first_grant(&self, Grant { run, generation, .. }: Grant) {
        let mut local = self.lock();
        // Drop the number if the process may have been restored from a snapshot since the request,
        // because other copies would have it too. Also drop it if another thread has already issued
        // later numbers.
        if local.clear_if_restored() == generation && local.usage.issued == 0 {
            local.buffer.push(run);
            // `last` came from the record, which counts this number although it is not issued yet.
            local.last = None;
        }
    }

    /// Returns the status, given a record that the caller has just read from the store. `usable` is
    /// `None` if that record is missing or must not be used.
    ///
    /// If the record is unusable or disagrees with this process's state, the store may have lost
    /// writes. To find out, this call runs [`check_record`](Self::check_record).
    pub(crate) fn reconcile_with_store(&self, usable: Option<&Record>) -> Result<Status, Error> {
        let mut local = self.lock();
        if usable.is_some_and(|record| local.agrees_with(record)) {
            return Ok(local.status(usable, self.0.allocator.clock.monotonic()));
        }
        drop(local);

        self.check_record()?;
        Ok(self.cached_status())
    }

    /// Compares the store's record with this process's state, and stops the sequence if writes were
    /// lost. Fails only if the store is unavailable; `refill` saves other errors in the status.
    fn check_record(&self) -> Result<(), Error> {
        match self.refill(self.lock_when_idle()?, Need::Check) {
            Err(error @ Error::Unavailable(_)) => Err(error),
            _ => Ok(()),
        }
    }

    /// Returns a sort key that puts the least used sequences first. Sequences to which no caller
    /// has a handle come first, and ties are ordered by the time of the last refill.
    pub(crate) fn eviction_key(&self) -> (bool, Duration) {
        let has_handles = Arc::strong_count(&self.0) > 1;
        (has_handles, self.lock().usage.refilled_at())
    }

    /// Empties the buffer, and gives its last range back if no process has reserved a later range.
    pub(crate) fn give_back(&self) -> Result<(), Error> {
        let in_flight = InFlight::begin(self, self.lock_when_idle()?);
        in_flight.give_back()
    }

    /// The record as last seen, and the smallest number above all that this process has issued.
    pub(crate) fn memory(&self) -> Remembered {
        let local = self.lock();
        Remembered { record: local.record.clone(), high_water_mark: local.issued_high_water_mark() }
    }

    /// Empties the buffer, and sets the sequence's next number in the store.
    pub(crate) fn set_next(&self, setting: Setting<'_>) -> Result<(), Error> {
        // Check that the store answers before emptying the buffer. During an outage, the buffered
        // numbers are the only numbers that this process can issue. The check also records a loss,
        // while the buffer still shows what the store had granted.
        self.check_record()?;

        let local = self.lock_when_idle()?;
        local.check_not_backwards(setting.next)?;
        let last_seen = local.record.clone();

        let in_flight = InFlight::begin(self, local);
        in_flight.give_back()?;
        // Check again: other threads may have taken numbers before `give_back` emptied the buffer.
        self.lock().check_not_backwards(setting.next)?;
        let record = self.0.allocator.set(self.name(), setting, Some(&last_seen))?;

        let mut local = in_flight.end();
        local.last = record.last();
        local.note_success();
        local.record = record;
        local.none_free_until = None;
        Ok(())
    }
}

impl fmt::Debug for OpenSequence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("OpenSequence").field(&self.name()).finish()
    }
}

impl LocalState {
    /// Whether this process can continue as before after reading `record`. It can if the last
    /// refill did not fail, no operator has set the next number, and the store has lost no writes.
    fn agrees_with(&self, record: &Record) -> bool {
        self.error.is_none()
            && record.history.term == self.record.history.term
            && !record.shows_lost_writes(&self.record, self.buffer.end())
    }

    /// Takes note of a record that a review has read, with the reason not to reserve from it. Returns
    /// `false` if only a request to the store can bring this state up to date.
    fn accept_review(&mut self, read: Result<Examined, Error>) -> bool {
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

    /// Fails if setting the sequence to `next` would repeat numbers that this process has issued.
    fn check_not_backwards(&self, next: u64) -> Result<(), Error> {
        // If numbers are reused, only the store knows the lap or period in which `next` would fall.
        let least = self.issued_high_water_mark();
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
    fn issued_high_water_mark(&self) -> u64 {
        let Some(last) = self.last else { return 0 };
        // Until this process issues a number, `last` only reflects the stored record.
        if self.usage.issued == 0 {
            return 0;
        }

        // Reused numbers have no order, but the record's position only grows.
        if self.record.kind.reuses_numbers() { self.record.next } else { last + 1 }
    }

    /// Builds the status. `fresh_record` is a usable record that the caller has just read, if it
    /// has one. `grant_time` is the monotonic time of the clock by which grants expire.
    fn status(&mut self, fresh_record: Option<&Record>, grant_time: Duration) -> Status {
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

        let rate = self.usage.rate(now());
        let runway =
            if status.kind.reuses_numbers() { None } else { lasts(status.remaining, rate) };
        Status { issued: self.usage.issued, range_size: self.usage.size, rate, runway, ..status }
    }
}
