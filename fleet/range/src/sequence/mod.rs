//! An open sequence: the handle from which the threads of one process take numbers.
//!
//! Asking the store for each number would take a round trip. So a process reserves a whole range,
//! and issues its numbers from a [`Buffer`] in memory (the hi/lo algorithm). A call to
//! [`OpenSequence::take`] goes one of three ways:
//!
//! 1. Usually, it locks the [`LocalState`], and takes the numbers from the buffer.
//! 2. If that leaves the buffer half empty, it also starts a *prefetch*: a background thread
//!    refills the buffer, so that no caller has to wait.
//! 3. If the buffer has too few numbers, the caller refills it, or waits for the thread that is
//!    already doing so.
//!
//! To refill, [`OpenSequence::refill`] asks the [`Allocator`] to reserve a range in the sequence's
//! [`Record`], its entry in the store. The recent [`Usage`] decides the size: a busy process rarely
//! asks, and a quiet one wastes few numbers.
//!
//! **Invariant:** at most one request for a sequence is [in flight](InFlight) in a process, and no
//! thread holds the lock while it waits for the store. So other threads keep taking buffered
//! numbers during a refill, and a hundred waiting threads cause one request.
//!
//! # Copies of the process
//!
//! A copy of a process must not issue the numbers that it finds in memory, because the original has
//! them too. A forked child gets a new, empty [`ProcessState`]. A process that is restored from a
//! snapshot sees another [`snapshot_generation`], and empties its buffer.
//!
//! # The other files
//!
//! - `expiring.rs` has the sequences that do more than count up, such as cycles. Their plain buffer
//!   stays empty. So they branch off in the third case above, and cost a plain sequence nothing.
//! - `asynchronous.rs` waits for a refill in an async task.
//! - `managing.rs` opens, monitors, sets and closes a sequence.

mod asynchronous;
mod expiring;
mod managing;

use core::convert::Infallible;
use core::time::Duration;
use std::collections::HashMap;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, Weak};

use idgen_core::clock::{Clock, SystemClock};
use idgen_fork::{IgnorePoison, PerProcess};

use self::expiring::ExpiringBuffer;
use crate::allocator::{Allocator, Request, snapshot_generation};
use crate::buffer::{Buffer, Run};
use crate::error::Error;
use crate::options::Options;
use crate::record::Record;
use crate::workers::Workers;

/// A sequence that this process has opened, for any number of threads. Its clones share one buffer.
///
/// A service uses `idgen::Sequence` instead, which opens this from the environment.
#[derive(Clone)]
pub struct OpenSequence(Arc<Shared>);

struct Shared {
    /// The record as it was when the sequence was opened. A forked child starts from this record.
    opened: Record,
    allocator: Arc<Allocator>,
    workers: Workers,
    process: PerProcess<ProcessState>,
    inherited: InheritedSequences,
}

/// The part of a sequence that a forked child does not inherit.
struct ProcessState {
    local: Mutex<LocalState>,
    /// Notified when the request that is in flight ends.
    request_ended: Condvar,
}

impl ProcessState {
    fn new(opened: &Record) -> Self {
        Self { local: Mutex::new(LocalState::new(opened.clone())), request_ended: Condvar::new() }
    }
}

/// What this process knows of the sequence. One lock guards all of it.
struct LocalState {
    buffer: Buffer,
    /// The [`snapshot_generation`] in which the buffered numbers were requested.
    generation: u64,
    /// The rate of use, which determines the size of the next range.
    usage: Usage,
    /// The record as this process last saw it.
    record: Record,
    /// The value of [`OpenSequence::last`].
    last: Option<u64>,
    /// Why the last refill failed. `Error::Exhausted` is not kept here.
    error: Option<Error>,
    /// A stop that a background read has found while the store still showed all that this process has
    /// reserved. It is reported, but the buffered numbers are safe to issue.
    precautionary_stop: Option<Error>,
    /// The monotonic time before which no refill starts in the background.
    retry_at: Option<Duration>,
    /// Whether a thread has the [`InFlight`] guard, and is making a request for this sequence.
    is_request_in_flight: bool,
    /// Whether the workers' queue has a job for this sequence.
    is_queued: bool,
    /// Whether a caller has asked for numbers since the unused ones were last returned to the
    /// store. The buffer is refilled in the background only if this is true.
    is_active: bool,
    /// Takes the place of `buffer` if the sequence is not plain.
    expiring: ExpiringBuffer,
    /// The monotonic time until which the store has no free number.
    none_free_until: Option<Duration>,
}

impl OpenSequence {
    /// Takes `count` consecutive numbers. If the buffer does not have them, waits for the store.
    ///
    /// # Errors
    /// If `count` is 0, the sequence is stopped or exhausted, or the store is unavailable. Also if
    /// a cycle has too few free numbers, or the sequence is [dated](Self::take_texts).
    pub fn take(&self, count: u64) -> Result<Run, Error> {
        check_count(count)?;

        let mut local = self.lock();
        let mut waiting_since = None;
        loop {
            if let Some(run) = local.take(count) {
                self.start_due_request(local);
                return Ok(run);
            }
            if !local.record.kind.is_plain() {
                local.record.kind.check_has_numbers(self.name())?;
                return self.take_expiring(local, count).map(|(grant, _)| grant.run);
            }

            // If this thread waited for another thread's refill and that refill failed, return the
            // same error. Otherwise each waiting thread would try again, and each attempt could
            // take as long as the store's timeout.
            if waiting_since.is_some()
                && let Some(error @ Error::Unavailable(_)) = &local.error
            {
                return Err(error.clone());
            }

            local = if local.is_request_in_flight {
                self.wait(local, *waiting_since.get_or_insert_with(now))?
            } else {
                self.refill(local, Need::Numbers(count))?
            };
        }
    }

    /// Takes `count` consecutive numbers from the buffer in memory, and never waits for the store.
    ///
    /// Returns `None` if the buffer does not have that many consecutive numbers, or if `count`
    /// is 0, or if the sequence's [`Kind`](crate::Kind) is not plain. In that case, call
    /// [`take`](Self::take).
    #[must_use]
    #[inline]
    pub fn try_take(&self, count: u64) -> Option<Run> {
        let mut local = self.lock();
        let run = local.take(count);
        self.start_due_request(local);
        run
    }

    /// Returns the last `unused` numbers of this method's previous result, and takes up to `count`
    /// from memory. The Java package then issues them without a native call for each.
    #[doc(hidden)]
    #[must_use]
    #[inline]
    pub fn exchange(&self, unused: u64, count: u64) -> Option<Run> {
        let mut local = self.lock();
        let run = local.exchange(unused, count);
        self.start_due_request(local);
        run
    }

    #[inline]
    fn lock(&self) -> MutexGuard<'_, LocalState> {
        self.process_state().local.lock().ignore_poison()
    }

    /// The state of the current process. A forked child creates it on first use.
    #[inline]
    fn process_state(&self) -> &ProcessState {
        let new = || {
            self.0.inherited.lock().insert(self.name().into(), Arc::downgrade(&self.0));
            ProcessState::new(&self.0.opened)
        };
        let Ok(here) = self.0.process.try_here(|| Ok::<_, Infallible>(new()));
        here
    }

    #[inline]
    fn start_due_request(&self, local: MutexGuard<'_, LocalState>) {
        if !local.is_queued && local.due_request().is_some() {
            self.start_request(local);
        }
    }

    #[cold]
    fn start_request(&self, mut local: MutexGuard<'_, LocalState>) {
        // Only a plain sequence refills in the background. The others only check an error again.
        let is_plain = local.record.kind.is_plain();
        if !is_plain && local.error.is_none() {
            return;
        }
        local.is_queued = true;
        drop(local);

        let shared = Arc::downgrade(&self.0);
        self.0.workers.run(move || {
            let Some(sequence) = shared.upgrade().map(Self) else { return };
            let mut local = sequence.lock();
            local.is_queued = false;

            let need = match local.due_request() {
                Some(Due::Refill) if is_plain => Need::Prefetch,
                Some(_) => Need::Check,
                None => return,
            };
            // Ignore the result. `refill` saves any error for `status`, and a later call retries.
            drop(sequence.refill(local, need));
        });
    }

    /// Makes one request to the store, and buffers the numbers that it grants. Returns with the lock
    /// held, so that the caller gets its numbers before other threads.
    fn refill(
        &self,
        mut local: MutexGuard<'_, LocalState>,
        need: Need,
    ) -> Result<MutexGuard<'_, LocalState>, Error> {
        let generation = local.clear_if_restored();
        let size = local.usage.next_size(now(), &self.0.allocator.options);
        let needed = match need {
            Need::Check => 0,
            Need::Numbers(count) => count,
            // Any range will do, however short. `size` says how many numbers are wanted.
            Need::Prefetch => 1,
        };
        let request = Request {
            last_seen: local.record.clone(),
            high_water_mark: local.buffer.end(),
            tail: local.buffer.tail(),
            needed,
            size,
            is_prefetch: matches!(need, Need::Prefetch),
        };

        let in_flight = InFlight::begin(self, local);
        let answer = self.0.allocator.reserve(&request);
        let mut local = in_flight.end();

        let grant = answer.and_then(|reservation| {
            local.note_record(reservation.record);
            reservation.grant
        });
        let is_remote = self.0.allocator.remote().is_some();
        let run = match grant {
            Ok(grant) => grant.run,
            // A server refuses a request above its limit. That stops no other caller.
            Err(error @ Error::BadValue { .. }) if is_remote && needed > 1 => return Err(error),
            Err(error) => {
                local.note_failure(&error);
                return Err(error);
            }
        };

        // If the process may have been restored from a snapshot during the request, other copies
        // could have the same numbers, so they are dropped.
        if run.count > 0 && local.clear_if_restored() == generation {
            local.buffer.push(run);
            // If a server limits its ranges, the next refill is due at half of what it has sent.
            let range_size = if is_remote { size.min(run.count) } else { size };
            local.usage.note_refill(now(), range_size);
        }
        local.note_success();
        Ok(local)
    }

    /// Takes the lock at a moment when no request is in flight.
    fn lock_when_idle(&self) -> Result<MutexGuard<'_, LocalState>, Error> {
        let mut local = self.lock();
        let since = now();
        while local.is_request_in_flight {
            local = self.wait(local, since)?;
        }
        Ok(local)
    }

    /// Waits for the request in flight to end. Fails after the timeout, which counts from `since`.
    fn wait<'a>(
        &self,
        local: MutexGuard<'a, LocalState>,
        since: Duration,
    ) -> Result<MutexGuard<'a, LocalState>, Error> {
        let left = self.time_left(since)?;
        let woken = self.process_state().request_ended.wait_timeout(local, left);
        let (local, _) = woken.ignore_poison();
        Ok(local)
    }

    /// Returns how much longer a call may wait that began at `since`. Fails after the timeout.
    fn time_left(&self, since: Duration) -> Result<Duration, Error> {
        let name = self.name();
        let timeout = self.0.allocator.options.timeout;
        timeout.checked_sub(now().saturating_sub(since)).ok_or_else(|| {
            Error::unavailable(format!("the store sent no range for '{name}' within {timeout:?}"))
        })
    }
}

/// What a request to the store is for.
#[derive(Clone, Copy)]
enum Need {
    /// No numbers. The request only checks the record, and stops the sequence if writes were lost.
    Check,
    /// A caller waits for this many consecutive numbers.
    Numbers(u64),
    /// The buffer is low, but no caller waits.
    Prefetch,
}

/// A request to the store that is due in the background.
enum Due {
    /// Refill the buffer, which is low.
    Refill,
    /// Only check whether the last error persists.
    Check,
}

/// After a failed refill, no refill starts in the background for this long.
const RETRY_AFTER: Duration = Duration::from_millis(250);

// Nothing here waits for the store, because the caller holds the lock.
impl LocalState {
    fn new(record: Record) -> Self {
        Self {
            buffer: Buffer::default(),
            generation: snapshot_generation(),
            usage: Usage::new(now()),
            last: record.last(),
            record,
            error: None,
            precautionary_stop: None,
            retry_at: None,
            is_request_in_flight: false,
            is_queued: false,
            is_active: false,
            expiring: ExpiringBuffer::default(),
            none_free_until: None,
        }
    }

    #[inline]
    fn take(&mut self, count: u64) -> Option<Run> {
        self.issue(|buffer| buffer.take(count))
    }

    /// Takes back the last `unused` numbers of the previous call, and lends up to `count` numbers.
    #[inline]
    fn exchange(&mut self, unused: u64, count: u64) -> Option<Run> {
        // After a restore, `issue` drops these numbers with all others.
        if let Some(rest) = self.buffer.take_back(unused) {
            self.usage.take_back(rest.count);
            self.last = Some(rest.first - rest.step);
        }
        self.issue(|buffer| buffer.lend(count))
    }

    #[inline]
    fn issue(&mut self, take: impl FnOnce(&mut Buffer) -> Option<Run>) -> Option<Run> {
        self.clear_if_restored();
        self.is_active = true;
        let run = take(&mut self.buffer)?;
        self.usage.issued += run.count;
        self.last = Some(run.last());
        Some(run)
    }

    /// Empties the buffer if the [`snapshot_generation`] has changed, and returns the current one.
    #[inline]
    fn clear_if_restored(&mut self) -> u64 {
        let generation = snapshot_generation();
        if core::mem::replace(&mut self.generation, generation) != generation {
            self.buffer.clear();
        }
        generation
    }

    /// Decides whether a background request to the store is due.
    #[inline]
    fn due_request(&self) -> Option<Due> {
        let is_low = self.is_active && self.buffer.len() <= self.usage.size / 2;
        let due = if is_low {
            Due::Refill
        } else if self.error.is_some() {
            Due::Check
        } else {
            return None;
        };

        let may_start =
            !self.is_request_in_flight && self.retry_at.is_none_or(|retry_at| now() >= retry_at);
        if may_start { Some(due) } else { None }
    }

    fn note_record(&mut self, record: Record) {
        // A new `term` usually means that an operator has set the next number. The buffered numbers
        // are then too low, so drop them. The term also changes if the record is created again.
        if record.history.term != self.record.history.term {
            self.buffer.clear();
            self.expiring.clear();
            self.is_active = false;
        }
        self.record = record;
    }

    fn note_success(&mut self) {
        self.error = None;
        self.precautionary_stop = None;
        self.retry_at = None;
    }

    fn note_failure(&mut self, error: &Error) {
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
}

/// Marks a request to the store as in flight, which keeps other threads from starting one. The mark
/// is cleared when this guard is dropped, even if the store panics.
struct InFlight<'a>(&'a OpenSequence);

impl<'a> InFlight<'a> {
    /// Sets the mark and releases the lock. The caller must have checked that nothing is in flight.
    fn begin(sequence: &'a OpenSequence, mut local: MutexGuard<'_, LocalState>) -> Self {
        local.is_request_in_flight = true;
        Self(sequence)
    }

    /// Clears the mark, and returns with the lock held. The caller can then store the result
    /// before any waiting thread continues.
    fn end(self) -> MutexGuard<'a, LocalState> {
        // Skip `Drop`, which would take the lock again and deadlock on the returned guard.
        core::mem::ManuallyDrop::new(self).release()
    }

    fn release(&self) -> MutexGuard<'a, LocalState> {
        let mut local = self.0.lock();
        local.is_request_in_flight = false;
        self.0.process_state().request_ended.notify_all();
        local
    }

    fn give_back(&self) -> Result<(), Error> {
        let Self(sequence) = self;
        let mut local = sequence.lock();
        local.is_active = false;
        local.expiring.clear();
        // After a restored snapshot, this empties the buffer: other copies may be using its numbers.
        local.clear_if_restored();
        let Some(unused) = local.buffer.tail() else { return Ok(()) };

        // Empty the buffer first, and leave it empty even if the write reports an error. The store
        // may have applied the write anyway, and another process could then reserve these numbers.
        local.buffer.clear();
        let last_seen = local.record.clone();
        drop(local);

        let record = sequence.0.allocator.give_back(&last_seen, unused)?;
        sequence.lock().record = record;
        Ok(())
    }
}

impl Drop for InFlight<'_> {
    fn drop(&mut self) {
        drop(self.release());
    }
}

/// Limits a new range to `GROWTH` times the numbers issued since the last refill.
///
/// A range is sized to last for a minute by default. Without this limit, a burst of a few
/// milliseconds would count as a steady rate, and the next range would be far too large.
pub(crate) const GROWTH: u64 = 8;

/// The shortest time between two samples for the reported rate.
const BETWEEN_SAMPLES: Duration = Duration::from_secs(30);

/// How many numbers had been issued at a monotonic time.
#[derive(Clone, Copy)]
struct Sample {
    at: Duration,
    issued: u64,
}

/// How fast the process issues numbers, and the size of range that suits this rate.
///
/// Time is sampled only at refills and when the status is read, so no timer is needed.
struct Usage {
    issued: u64,
    /// The size that was chosen at the last refill.
    size: u64,
    refilled: Sample,
    /// The last two samples. The rate is measured from `older` until now, because `newer` may be
    /// only an instant old.
    older: Sample,
    newer: Sample,
}

impl Usage {
    const fn new(now: Duration) -> Self {
        let start = Sample { at: now, issued: 0 };
        Self { issued: 0, size: 0, refilled: start, older: start, newer: start }
    }

    /// The size of the next range: enough for `range_lasts`, at the rate since the last refill.
    fn next_size(&self, now: Duration, options: &Options) -> u64 {
        let used = self.issued - self.refilled.issued;
        let nanos = now.saturating_sub(self.refilled.at).as_nanos().max(1);
        let ideal = u128::from(used).saturating_mul(options.range_lasts.as_nanos()) / nanos;
        let ideal = u64::try_from(ideal).unwrap_or(u64::MAX);
        ideal.min(used.saturating_mul(GROWTH)).clamp(options.smallest, options.largest)
    }

    /// Stops counting numbers that were lent and not used. A sample may have counted them too.
    fn take_back(&mut self, count: u64) {
        self.issued = self.issued.saturating_sub(count);
        for sample in [&mut self.refilled, &mut self.older, &mut self.newer] {
            sample.issued = sample.issued.min(self.issued);
        }
    }

    fn note_refill(&mut self, now: Duration, size: u64) {
        self.size = size;
        self.refilled = Sample { at: now, issued: self.issued };
        self.sample(now);
    }

    const fn refilled_at(&self) -> Duration {
        self.refilled.at
    }

    /// Returns how many numbers are issued per second, measured over at least one second.
    fn rate(&mut self, now: Duration) -> f64 {
        self.sample(now);
        let seconds = now.saturating_sub(self.older.at).as_secs_f64();
        (self.issued - self.older.issued) as f64 / seconds.max(1.0)
    }

    fn sample(&mut self, now: Duration) {
        if now.saturating_sub(self.newer.at) >= BETWEEN_SAMPLES {
            self.older = self.newer;
            self.newer = Sample { at: now, issued: self.issued };
        }
    }
}

/// The sequences that a forked child has used, but that its parent opened.
#[derive(Clone, Default)]
pub(crate) struct InheritedSequences(Arc<PerProcess<Mutex<WeakByName>>>);

type WeakByName = HashMap<String, Weak<Shared>>;

impl InheritedSequences {
    pub(crate) fn in_use(&self) -> Vec<OpenSequence> {
        self.lock().values().filter_map(Weak::upgrade).map(OpenSequence).collect()
    }

    fn lock(&self) -> MutexGuard<'_, WeakByName> {
        self.0.here().lock().ignore_poison()
    }
}

/// Checks the size of a request.
///
/// # Errors
/// If `count` is 0.
pub fn check_count(count: u64) -> Result<(), Error> {
    match count {
        0 => Err(Error::BadValue { why: "cannot take 0 numbers; take at least 1".into() }),
        _ => Ok(()),
    }
}

pub(crate) fn now() -> Duration {
    SystemClock.monotonic()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_follow_the_rate_up_and_down() {
        let (mut now, mut usage) = (Duration::ZERO, Usage::new(Duration::ZERO));
        let sizes = [1, 2_000, 2_000, 2_000, 2_000, 1_000_000, 1_000_000, 1_000_000, 100, 1];
        let sizes = sizes.map(|rate| {
            usage.issued += usage.size;
            now += Duration::from_secs(usage.size) / rate;
            usage.note_refill(now, usage.next_size(now, &Options::new()));
            usage.size / 1_000
        });
        assert_eq!(sizes, [1, 8, 64, 120, 120, 960, 7_680, 10_000, 6, 1]);
    }

    #[test]
    fn numbers_that_return_after_a_refill_count_as_unused() {
        let (mut usage, minute) = (Usage::new(Duration::ZERO), Duration::from_secs(60));
        usage.issued = 600;
        usage.note_refill(minute, 8_000);
        usage.take_back(100);
        assert_eq!(usage.next_size(2 * minute, &Options::new()), 1_000);
        assert_eq!(usage.rate(2 * minute), 0.0);
    }

    #[test]
    fn the_rate_falls_to_zero_at_rest() {
        let mut usage = Usage::new(Duration::ZERO);
        usage.issued = 600;
        assert_eq!([10, 30, 60].map(|at| usage.rate(Duration::from_secs(at))), [60.0, 20.0, 0.0]);
    }
}
