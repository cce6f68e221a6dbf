//! Defines the handle on a sequence. Threads take numbers from a shared buffer, and one thread at a
//! time refills the buffer from the store.
//!
//! **Invariant:** only the thread that has the [`Turn`] writes the sequence's record. No thread
//! holds the buffer's lock while it waits for the store.
//!
//! The [`Ledger`] makes the requests to the store. A store is *served* if it is an idgen server. The
//! *era* changes when the process may have been restored from a snapshot; other copies of the
//! process would then have the same numbers.

mod asynchronous;
mod kinds;

use core::convert::Infallible;
use core::fmt;
use core::time::Duration;
use std::collections::HashMap;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, Weak};

use idgen_fork::IgnorePoison;
use idgen_lease::PerProcess;

use crate::error::Error;
use crate::grant::Grant;
use crate::ledger::{Ledger, Read, Request, Setting};
use crate::local::{Due, Local, now};
use crate::memory::Remembered;
use crate::record::Record;
use crate::run::Run;
use crate::status::Status;
use crate::workers::Workers;

/// A handle on a sequence, for any number of threads. Its clones share one buffer.
///
/// A service uses `idgen::Sequence` instead, which opens this from the environment.
#[derive(Clone)]
pub struct Sequence(Arc<Shared>);

struct Shared {
    /// The record as it was when the sequence was opened. A forked child starts from this record.
    opened: Record,
    ledger: Arc<Ledger>,
    workers: Workers,
    process: PerProcess<ProcessState>,
    inherited: InheritedSequences,
}

/// The sequences that a forked child has used, but that its parent opened.
#[derive(Clone, Default)]
pub(crate) struct InheritedSequences(Arc<PerProcess<Mutex<WeakByName>>>);

type WeakByName = HashMap<String, Weak<Shared>>;

impl InheritedSequences {
    pub(crate) fn in_use(&self) -> Vec<Sequence> {
        self.lock().values().filter_map(Weak::upgrade).map(Sequence).collect()
    }

    fn lock(&self) -> MutexGuard<'_, WeakByName> {
        self.0.here().lock().ignore_poison()
    }
}

/// The part of a sequence that a forked child does not inherit.
struct ProcessState {
    local: Mutex<Local>,
    /// Notified when a [`Turn`] ends.
    turn_ended: Condvar,
}

impl ProcessState {
    fn new(opened: &Record) -> Self {
        Self { local: Mutex::new(Local::new(opened.clone())), turn_ended: Condvar::new() }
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

impl Sequence {
    pub(crate) fn new(
        opened: Record,
        error: Option<Error>,
        ledger: Arc<Ledger>,
        workers: Workers,
        inherited: InheritedSequences,
    ) -> Self {
        let process = PerProcess::of(ProcessState::new(&opened));
        let sequence = Self(Arc::new(Shared { opened, ledger, workers, process, inherited }));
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
                return self.take_grant(local, count).map(|(grant, _)| grant.run);
            }

            // If this thread waited for another thread's refill and that refill failed, return the
            // same error. Otherwise each waiting thread would try in turn, and each attempt could
            // take as long as the store's timeout.
            if waiting_since.is_some()
                && let Some(error @ Error::Unavailable(_)) = &local.error
            {
                return Err(error.clone());
            }

            local = if local.is_turn_taken {
                self.wait(local, *waiting_since.get_or_insert_with(now))?
            } else {
                self.refill(local, Need::Numbers(count))?
            };
        }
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
        let status = local.status(None, self.0.ledger.clock.monotonic());
        self.start_due_request(local);
        status
    }

    /// Like [`status`](Self::status), but starts no request.
    pub(crate) fn cached_status(&self) -> Status {
        self.lock().status(None, self.0.ledger.clock.monotonic())
    }

    pub(crate) fn ledger(&self) -> &Arc<Ledger> {
        &self.0.ledger
    }

    /// Takes note of a read of the record, and returns whether the sequence's state has changed.
    /// Contacts the store only if the read disagrees with what this process knows.
    pub(crate) fn review(&self, read: Read) -> Result<bool, Error> {
        if let Err(error @ Error::Unavailable(_)) = read {
            return Err(error);
        }

        let before = self.cached_status().state;
        let mut local = self.lock();
        // If another thread has the turn, its request brings newer facts than `read`. Otherwise
        // apply `read`, and ask the store only if that is not enough.
        if local.is_turn_taken || local.accept_review(read) {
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
        if self.0.ledger.served().is_none() {
            // If the store has lost writes, record that while the buffer can still prove it.
            self.reconcile_with_store(None)?;
        }
        self.give_back()
    }

    /// Buffers the number that a server has handed out when it created the sequence.
    pub(crate) fn buffer_first_grant(&self, Grant { run, era, .. }: Grant) {
        let mut local = self.lock();
        // Drop the number if the process may have been restored from a snapshot since the request,
        // because other copies would have it too. Also drop it if another thread has already issued
        // later numbers.
        if local.refresh_era() == era && local.pace.issued == 0 {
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
            return Ok(local.status(usable, self.0.ledger.clock.monotonic()));
        }
        drop(local);

        self.check_record()?;
        Ok(self.cached_status())
    }

    /// Compares the store's record with this process's state, and stops the sequence if writes were
    /// lost. Fails only if the store is unavailable; `refill` saves other errors in the status.
    fn check_record(&self) -> Result<(), Error> {
        match self.refill(self.wait_for_turn()?, Need::Check) {
            Err(error @ Error::Unavailable(_)) => Err(error),
            _ => Ok(()),
        }
    }

    /// Returns a sort key that puts the least used sequences first. Sequences to which no caller
    /// has a handle come first, and ties are ordered by the time of the last refill.
    pub(crate) fn usage(&self) -> (bool, Duration) {
        let has_handles = Arc::strong_count(&self.0) > 1;
        (has_handles, self.lock().pace.refilled_at())
    }

    /// Empties the buffer, and gives its last range back if no process has reserved a later range.
    pub(crate) fn give_back(&self) -> Result<(), Error> {
        let turn = Turn::begin(self, self.wait_for_turn()?);
        turn.give_back()
    }

    /// The record as last seen, and the smallest number above all that this process has issued.
    pub(crate) fn memory(&self) -> Remembered {
        let local = self.lock();
        Remembered { record: local.record.clone(), floor: local.issued_floor() }
    }

    /// Empties the buffer, and sets the sequence's next number in the store.
    pub(crate) fn set_next(&self, setting: Setting<'_>) -> Result<(), Error> {
        // Check that the store answers before emptying the buffer. During an outage, the buffered
        // numbers are the only numbers that this process can issue. The check also records a loss,
        // while the buffer still shows what the store had granted.
        self.check_record()?;

        let local = self.wait_for_turn()?;
        local.check_not_backwards(setting.next)?;
        let last_seen = local.record.clone();

        let turn = Turn::begin(self, local);
        turn.give_back()?;
        // Check again: other threads may have taken numbers before `give_back` emptied the buffer.
        self.lock().check_not_backwards(setting.next)?;
        let record = self.0.ledger.set(self.name(), setting, Some(&last_seen))?;

        let mut local = turn.end();
        local.last = record.last();
        local.note_success();
        local.record = record;
        local.none_free_until = None;
        Ok(())
    }

    #[inline]
    fn start_due_request(&self, local: MutexGuard<'_, Local>) {
        if !local.is_queued && local.due_request().is_some() {
            self.start_request(local);
        }
    }

    #[cold]
    fn start_request(&self, mut local: MutexGuard<'_, Local>) {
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
    /// held, so that the caller is served before other threads.
    fn refill(
        &self,
        mut local: MutexGuard<'_, Local>,
        need: Need,
    ) -> Result<MutexGuard<'_, Local>, Error> {
        let era = local.refresh_era();
        let size = local.pace.next_size(now(), &self.0.ledger.options);
        let needed = match need {
            Need::Check => 0,
            Need::Numbers(count) => count,
            // Any range will do, however short. `size` says how many numbers are wanted.
            Need::Prefetch => 1,
        };
        let request = Request {
            last_seen: local.record.clone(),
            floor: local.buffer.end(),
            tail: local.buffer.tail(),
            needed,
            size,
            is_prefetch: matches!(need, Need::Prefetch),
        };

        let turn = Turn::begin(self, local);
        let answer = self.0.ledger.reserve(&request);
        let mut local = turn.end();

        let grant = answer.and_then(|reservation| {
            local.note_record(reservation.record);
            reservation.grant
        });
        let is_served = self.0.ledger.served().is_some();
        let run = match grant {
            Ok(grant) => grant.run,
            // A server refuses a request above its limit. That stops no other caller.
            Err(error @ Error::BadValue { .. }) if is_served && needed > 1 => return Err(error),
            Err(error) => {
                local.note_failure(&error);
                return Err(error);
            }
        };

        // If the era has changed, the process may have been restored from a snapshot during the
        // request. Other copies could have the same numbers, so they are dropped.
        if run.count > 0 && local.refresh_era() == era {
            local.buffer.push(run);
            // If a server limits its ranges, the next refill is due at half of what it has sent.
            let range_size = if is_served { size.min(run.count) } else { size };
            local.pace.note_refill(now(), range_size);
        }
        local.note_success();
        Ok(local)
    }

    fn wait_for_turn(&self) -> Result<MutexGuard<'_, Local>, Error> {
        let mut local = self.lock();
        let since = now();
        while local.is_turn_taken {
            local = self.wait(local, since)?;
        }
        Ok(local)
    }

    /// Waits for the current turn to end. Fails after the timeout, which counts from `since`.
    fn wait<'a>(
        &self,
        local: MutexGuard<'a, Local>,
        since: Duration,
    ) -> Result<MutexGuard<'a, Local>, Error> {
        let left = self.time_left(since)?;
        let woken = self.process_state().turn_ended.wait_timeout(local, left);
        let (local, _) = woken.ignore_poison();
        Ok(local)
    }

    /// Returns how much longer a call may wait that began at `since`. Fails after the timeout.
    fn time_left(&self, since: Duration) -> Result<Duration, Error> {
        let name = self.name();
        let timeout = self.0.ledger.options.timeout;
        timeout.checked_sub(now().saturating_sub(since)).ok_or_else(|| {
            Error::unavailable(format!("the store sent no range for '{name}' within {timeout:?}"))
        })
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
    fn lock(&self) -> MutexGuard<'_, Local> {
        self.process_state().local.lock().ignore_poison()
    }
}

impl fmt::Debug for Sequence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Sequence").field(&self.name()).finish()
    }
}

/// One thread's exclusive right to write the record. The turn ends when this value is dropped, even
/// if the store panics.
struct Turn<'a>(&'a Sequence);

impl<'a> Turn<'a> {
    /// Takes the turn and releases the lock. The caller must have checked that the turn is free.
    fn begin(sequence: &'a Sequence, mut local: MutexGuard<'_, Local>) -> Self {
        local.is_turn_taken = true;
        Self(sequence)
    }

    /// Ends the turn, and returns with the lock held. The caller can then store the turn's result
    /// before any waiting thread continues.
    fn end(self) -> MutexGuard<'a, Local> {
        // Skip `Drop`, which would release the turn again and deadlock on the returned guard.
        core::mem::ManuallyDrop::new(self).release()
    }

    fn release(&self) -> MutexGuard<'a, Local> {
        let mut local = self.0.lock();
        local.is_turn_taken = false;
        self.0.process_state().turn_ended.notify_all();
        local
    }

    fn give_back(&self) -> Result<(), Error> {
        let Self(sequence) = self;
        let mut local = sequence.lock();
        local.is_active = false;
        local.expiring.clear();
        // After a restored snapshot, this empties the buffer: other copies may be using its numbers.
        local.refresh_era();
        let Some(unused) = local.buffer.tail() else { return Ok(()) };

        // Empty the buffer first, and leave it empty even if the write reports an error. The store
        // may have applied the write anyway, and another process could then reserve these numbers.
        local.buffer.clear();
        let last_seen = local.record.clone();
        drop(local);

        let record = sequence.0.ledger.give_back(&last_seen, unused)?;
        sequence.lock().record = record;
        Ok(())
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        drop(self.release());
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
