//! Reserves ranges of numbers in a store, so that no number is reserved twice.
//!
//! The store has one [`Record`] for each sequence, whose field `next` is the first number that no
//! process has reserved. To reserve 1,000 numbers, [`Allocator::reserve`] reads the record, adds
//! 1,000 to `next`, and writes it back with compare-and-swap. The numbers that a process gets in
//! this way are a [`Grant`]. These rules are the same for every kind of store.
//!
//! # Lost writes
//!
//! After a failover or a restored backup, a store may have forgotten a write, and would grant the
//! same numbers again. Each request looks for such a *loss* in two ways:
//!
//! - The process sends along the record as it last saw it, and its *high-water mark*: the smallest
//!   number above all that it has issued or buffered. If the stored record lies behind these, the
//!   loss is *proven*.
//! - The store reports its *incarnation*, a string that changes whenever it may have lost writes, as
//!   in a restart. If the record was written in another incarnation, a loss is *suspected*.
//!
//! The sequence then *stops*: it grants nothing until an operator sets or resumes it.
//!
//! Two more fields of a record matter here. Its *term* is a random number that changes when the
//! sequence is created or set, so that a process can tell an operator's jump from a loss. And it is
//! *sealed*, which makes it read-only, once the sequence has moved to another store.
//!
//! **Invariant:** a write succeeds only if neither the record nor the store's incarnation has
//! changed since the record was read. A record's `next` only grows, with one exception: the process
//! that reserved the last range may give back the numbers that it has not issued.
//!
//! # The other files
//!
//! You can skip them to follow a reservation from a plain sequence in a healthy store.
//!
//! - `setting.rs` creates, sets and resumes a sequence.
//! - `kinds.rs` has the rules of cycles and dated sequences.
//! - `remote.rs` takes the place of this file if the store is an idgen server.
//! - `store_record.rs` detects that a store has lost whole sequences.
//! - `folder.rs` keeps a new sequence from repeating the numbers of the machine's state folder.

mod folder;
mod kinds;
mod remote;
mod setting;
mod store_record;

use core::time::Duration;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use idgen_core::clock::{Clock, SystemClock};
use idgen_core::restore;
use idgen_lease::verdict::Verdict;

use self::kinds::{check_fits, grant_of_cycle, grant_of_period};
pub(crate) use self::setting::{Creator, Setting};
use crate::buffer::Run;
use crate::calendar::{POSITIONS_PER_DATE, Zones};
use crate::cycle::GRANT_LASTS;
use crate::error::{Error, Loss};
use crate::kind::Kind;
use crate::name::key;
use crate::options::Options;
use crate::record::{Decoded, Examined, History, Record, STORE_KEY, Undo, decode, encode};
use crate::stopping::{stop_all, stop_outdated, stop_unsafe};
use crate::store::{Decision, Entry, SequenceStore, update};
use crate::texts::{Format, Texts};

/// Reserves ranges in one store, with this process's options.
///
/// If the store is an idgen server, [`remote`](Self::remote) returns the rules that apply instead.
pub(crate) struct Allocator {
    pub(crate) store: Arc<dyn SequenceStore>,
    pub(crate) options: Options,
    /// The clock by whose monotonic time grants expire.
    pub(crate) clock: Arc<dyn Clock>,
    zones: Zones,
    /// A state folder that may have held the sequences before `store` did.
    folder: Option<PathBuf>,
    /// Identifies the record under `STORE_KEY` that this process last read (its `History::term`),
    /// so that the process notices if that record is lost and created again. It is 0 before the
    /// first read. No other memory depends on the value, so relaxed ordering is enough.
    store_term: AtomicU64,
}

/// A request for a range, with what the process remembers of the sequence.
pub(crate) struct Request {
    /// The record as the process last saw it.
    pub(crate) last_seen: Record,
    /// The smallest number that is greater than every number the process has issued or buffered.
    pub(crate) high_water_mark: u64,
    /// The last buffered range, which the new range may extend.
    pub(crate) tail: Option<Run>,
    /// How many consecutive numbers the caller needs. With 0 the record is only checked, and the
    /// range is empty.
    pub(crate) needed: u64,
    /// How many numbers to reserve, if the limit allows.
    pub(crate) size: u64,
    /// Whether the buffer is refilled in the background, with no caller waiting.
    ///
    /// If an operator has set the sequence meanwhile, a prefetch reserves nothing. Suppose that it
    /// jumped from 100 to 1,000,000, and an idle process buffered numbers there. If the store then
    /// lost the jump, a recovery would continue a little above 100, and in time repeat that buffer.
    pub(crate) is_prefetch: bool,
}

impl Request {
    /// A request that reserves nothing, and only compares the record with the process's memory.
    pub(crate) const fn loss_check(last_seen: Record, high_water_mark: u64) -> Self {
        Self { last_seen, high_water_mark, tail: None, needed: 0, size: 0, is_prefetch: false }
    }
}

/// The answer to a [`Request`].
pub(crate) struct Reservation {
    /// The latest record. The process learns from it even if it got no numbers.
    pub(crate) record: Record,
    /// The numbers, or the reason for refusing them.
    pub(crate) grant: Result<Grant, Error>,
}

/// The numbers that one request has reserved.
#[derive(Clone, Copy)]
pub(crate) struct Grant {
    pub(crate) run: Run,
    /// The date of a dated sequence's numbers; otherwise 0.
    pub(crate) date: u64,
    /// The monotonic time from which no buffer may issue the numbers. Plain sequences ignore it.
    /// It counts from before the request, so a slow answer or a paused process only shortens it.
    pub(crate) expires: Duration,
    /// The [`snapshot_generation`] before the request.
    pub(crate) generation: u64,
}

impl Grant {
    /// Fails if the grant became invalid while its request was under way.
    ///
    /// A cycle's late numbers could be reused too soon. Other kinds stay unique however late the
    /// answer is, so the caller that asked for them may still have them.
    pub(crate) fn check_fresh(self, kind: &Kind, now: Duration) -> Result<Self, Error> {
        match kind {
            Kind::Plain => Ok(self),
            _ if snapshot_generation() != self.generation => Err(Error::unavailable(
                "the process may have been restored from a snapshot during the request; try again",
            )),
            Kind::Cycle { .. } if now >= self.expires => Err(Error::unavailable(format!(
                "the numbers expired, because the request took {GRANT_LASTS:?} or more; try again"
            ))),
            _ => Ok(self),
        }
    }

    pub(crate) fn texts(self, kind: &Kind) -> Result<Texts, Error> {
        Ok(match kind {
            Kind::Dated { format, period, .. } => {
                Format::new(format, *period)?.texts(self.date, self.run)
            }
            _ => self.run.into(),
        })
    }
}

/// Returns a number that changes when the process may have been restored from a snapshot, like the
/// generation id of a virtual machine.
///
/// A snapshot can be restored many times, and each copy has the same numbers in memory. So numbers
/// may only be issued in the generation in which they were requested.
#[inline]
pub(crate) fn snapshot_generation() -> u64 {
    restore::era()
}

/// The result of reading a sequence's record.
pub(crate) type Read = Result<Examined, Error>;

impl Allocator {
    pub(crate) fn new(
        store: Arc<dyn SequenceStore>,
        options: Options,
        folder: Option<PathBuf>,
    ) -> Self {
        let clock = Arc::new(SystemClock);
        let zones = Zones::default();
        Self { store, options, clock, zones, folder, store_term: AtomicU64::new(0) }
    }

    /// Reserves a range. Returns the latest record, together with the range or the reason for
    /// refusing it.
    ///
    /// If the record lacks writes that this process remembers, the store has lost data. The
    /// function then marks the sequence as stopped, so that all other processes stop too.
    pub(crate) fn reserve(&self, request: &Request) -> Result<Reservation, Error> {
        if let Some(remote) = self.remote() {
            return remote.reserve(request);
        }

        // An empty grant that notes the time before the request, from which its numbers expire.
        let last_seen = &request.last_seen;
        let run = Run { first: last_seen.next, count: 0, step: last_seen.step.get() };
        let empty_grant = Grant {
            run,
            date: 0,
            generation: snapshot_generation(),
            expires: self.clock.monotonic(),
        };

        let outcome = self.update(&key(&last_seen.name), |entry| {
            let Examined { record, refusal } = match entry.text {
                Some(_) => self.examine(&last_seen.name, entry)?,
                // The record is gone. Write it back from memory, as a stopped sequence.
                None => Examined { record: last_seen.clone(), refusal: None },
            };
            match Action::decide(request, entry, &record, refusal, self.store.is_durable()) {
                Action::Sealed(error) => Err(error),
                Action::Stop(scope) => self.stop(record, entry, request, scope),
                Action::Refuse(error) => refuse(record, entry, last_seen, error),
                Action::Grant => self.grant_range(record, entry, request, empty_grant),
            }
        })?;

        // Ignore a failure, because the caller must learn that its own sequence is stopped.
        if let Some(stop_others) = outcome.stop_others {
            _ = stop_others(&*self.store);
        }
        Ok(outcome.reservation)
    }

    /// Carries out [`Action::Grant`].
    fn grant_range(
        &self,
        mut record: Record,
        entry: &Entry,
        request: &Request,
        empty_grant: Grant,
    ) -> Result<Decision<Outcome>, Error> {
        let is_first_grant = record.next == record.first;
        let grant = self.grant(&mut record, request, empty_grant);
        let has_numbers = grant.as_ref().is_ok_and(|grant| grant.run.count > 0);

        let text = if has_numbers {
            if is_first_grant {
                // The record may have been created during a move, too late to be sealed and copied.
                // The target would then issue the same numbers.
                self.check_unsealed()?;
            }
            record.history = record.history.for_next_write(entry)?;
            record.undo = None;
            Some(encode(&record)?)
        } else {
            clear_disproven_undo(&mut record, &request.last_seen)?
        };

        let reservation = Reservation { record, grant };
        Ok(Decision::write_if_some(text, Outcome { reservation, stop_others: None }))
    }

    /// Grants numbers, and moves the record past them. After an error the record is unchanged.
    /// `empty_grant` has the snapshot generation and the monotonic time from before the request.
    fn grant(
        &self,
        record: &mut Record,
        request: &Request,
        empty_grant: Grant,
    ) -> Result<Grant, Error> {
        let Request { needed, size, .. } = *request;
        let only_checks = needed == 0;
        let was_set_meanwhile = record.history.term != request.last_seen.history.term;
        // If an operator has just set the sequence much higher, a prefetch would buffer numbers far
        // above all issued ones. If the store then lost that change, a recovery would not expect
        // buffered numbers there, and could repeat them.
        let is_prefetch_after_set = request.is_prefetch && was_set_meanwhile;
        if only_checks || is_prefetch_after_set {
            return Ok(empty_grant);
        }

        if let Some(cycle) = record.kind.as_cycle() {
            let run = grant_of_cycle(record, cycle, request, self.now()?)?;
            return Ok(Grant { run, expires: empty_grant.expires + GRANT_LASTS, ..empty_grant });
        }

        if let Kind::Dated { period, zone, .. } = &record.kind {
            check_fits(record, needed, record.limit)?;
            let now = self.now()?;
            let current =
                self.zones.period_at(zone, *period, now, record.next / POSITIONS_PER_DATE)?;
            return grant_of_period(record, &current, request, now, empty_grant);
        }

        // An ordered sequence has no buffer, so it gets only the numbers that are needed.
        let wanted = if record.kind.is_plain() { size } else { needed };
        let run = next_range(record, request, wanted)?;
        record.next = run.end();
        Ok(Grant { run, ..empty_grant })
    }

    /// Gives an unused range back, if it is the last reserved range and the store's record still
    /// equals `last_seen`.
    ///
    /// Comparing only `next` would be unsafe, because a write that has succeeded can still be
    /// retried. Suppose that this process gives back 50..100, which lowers `next` from 100 to 50.
    /// Another process reserves 50..100, so `next` is 100 again. A retry of the first write would
    /// now give back numbers that the other process is using.
    pub(crate) fn give_back(&self, last_seen: &Record, unused: Run) -> Result<Record, Error> {
        if self.remote().is_some() {
            // A server takes no numbers back.
            return Ok(last_seen.clone());
        }

        self.update(&key(&last_seen.name), |entry| match self.examine(&last_seen.name, entry) {
            Ok(Examined { record, refusal: None })
                if record == *last_seen && record.next == unused.end() =>
            {
                let history = record.history.for_next_write(entry)?;
                write(Record { next: unused.first, history, ..record })
            }
            // The record has changed or is unreadable. The numbers become a gap, which is safe.
            _ => Ok(Decision::Keep(last_seen.clone())),
        })
    }

    fn update<T>(
        &self,
        key: &str,
        decide: impl Fn(&Entry) -> Result<Decision<T>, Error>,
    ) -> Result<T, Error> {
        update(&*self.store, key, self.options.timeout, decide)
    }
}

/// The range for a request, cut off at the limit.
fn next_range(record: &Record, request: &Request, size: u64) -> Result<Run, Error> {
    // Near the limit, the new range may be too short by itself. It is still enough if it continues
    // the process's last buffered range, and no operator has set the sequence between them.
    let is_same_term = record.history.term == request.last_seen.history.term;
    let adjacent_count = match request.tail {
        Some(tail) if is_same_term && tail.end() == record.next => tail.count,
        _ => 0,
    };

    let count = size.max(request.needed).min(record.remaining());
    if count == 0 || count + adjacent_count < request.needed {
        return Err(Error::Exhausted { name: record.name.clone(), limit: record.limit });
    }
    Ok(Run { first: record.next, count, step: record.step.get() })
}

/// The decision to store this record, and to return it.
fn write(record: Record) -> Result<Decision<Record>, Error> {
    Ok(Decision::Write(encode(&record)?, record))
}

// Reading records.
impl Allocator {
    /// Reads the record of a sequence. If this process must not reserve from the sequence, for
    /// example because it is stopped, the reason is returned along with the record.
    pub(crate) fn read(&self, name: &str) -> Read {
        match self.remote() {
            Some(remote) => remote.read(name),
            None => self.examine(name, &self.store.read(&key(name))?),
        }
    }

    /// Reads the records of all sequences, and returns each with its key.
    pub(crate) fn read_all(&self) -> Result<Vec<(String, Read)>, Error> {
        // An unreadable record has no name, so its error shows the key instead.
        let keyed = |entry: Entry| (entry.key.clone(), self.examine(&entry.key, &entry));
        match self.remote() {
            Some(remote) => remote.read_all(),
            None => Ok(self.entries()?.map(keyed).collect()),
        }
    }

    /// The entries of all sequences.
    pub(crate) fn entries(&self) -> Result<impl Iterator<Item = Entry>, Error> {
        Ok(self.store.entries()?.into_iter().filter(|entry| entry.key != STORE_KEY))
    }

    /// Decodes an entry into a record. The record comes with an error if this process must not
    /// reserve from it: the sequence is stopped, or its stride differs from the options.
    pub(crate) fn examine(&self, name: &str, entry: &Entry) -> Read {
        let record = match decode::<Record>(entry)? {
            Decoded::Intact(record) if key(&record.name) == entry.key => record,
            Decoded::Missing if entry.was_removed => {
                return Err(Error::stopped(name, Loss::Forgotten));
            }
            Decoded::Missing => return Err(Error::Unknown { name: name.into() }),
            // A move also seals a damaged record. The sequence must be repaired in the target.
            _ if History::from_entry(entry)?.is_some_and(|history| history.is_sealed()) => {
                return Err(Error::Moved);
            }
            _ => return Err(Error::stopped(name, Loss::Damaged)),
        };

        let loss = record.history.loss(&*self.store, entry);

        // A move takes precedence over a loss, and a loss over a mismatched stride.
        let refusal = if let Some(seal) = record.history.seal {
            Some(seal.refusal())
        } else if let Some(loss) = loss {
            Some(Error::stopped(&record.name, loss))
        } else {
            self.stride_mismatch(&record)
        };
        Ok(Examined { record, refusal })
    }

    /// The error for a record whose stride differs from this process's options.
    fn stride_mismatch(&self, record: &Record) -> Option<Error> {
        let name = &record.name;
        let stored = record.stride();
        let wanted = self.options.stride?;
        if wanted == stored || record.kind.reuses_numbers() {
            return None;
        }

        let why = format!(
            "the sequence '{name}' has the stride {stored} in this store, not {wanted}; correct the \
             stride or the address; only if the two strides share no number, use a separate \
             store for each, or numbers repeat. To change this store's stride, set the sequence"
        );
        Some(Error::BadValue { why })
    }
}

/// What a request for a range has to do.
#[derive(Debug)]
enum Action {
    /// Grant a range, if the sequence's kind has one.
    Grant,
    /// Return this error with the record.
    Refuse(Error),
    /// Return this error without the record, which is sealed. The caller then keeps the record that
    /// it knows, with which it can record a loss in the target of the move.
    Sealed(Error),
    /// The store lacks writes that this process has seen. Stop the sequence, and the others that
    /// the same loss can have hit.
    Stop(LossScope),
}

/// Which records must stop, once this process has proven a loss in one sequence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LossScope {
    /// Only this one, because the store knows that just this record was removed.
    ThisRecord,
    /// Also those from an earlier incarnation. An operator may no longer simply resume them.
    OutdatedRecords,
    /// The same, and since this record has vanished, other sequences may be missing too.
    OutdatedAndMissingRecords,
    /// All, because the store went back to an earlier state without any sign of it.
    AllRecords,
}

impl Action {
    /// `record` and `refusal` are what [`Allocator::examine`] has made of `entry`.
    fn decide(
        Request { last_seen, high_water_mark, .. }: &Request,
        entry: &Entry,
        record: &Record,
        refusal: Option<Error>,
        is_durable: bool,
    ) -> Self {
        let is_loss_proven =
            entry.text.is_none() || record.shows_lost_writes(last_seen, *high_water_mark);
        if matches!(refusal, Some(Error::Moved)) {
            // After `Moved`, the caller goes on issuing its buffer. If the source lost writes
            // before the move, the target can grant those numbers again, so the caller must stop
            // instead.
            let has_lost_writes = is_loss_proven || record.history.stopped;
            let error = if has_lost_writes {
                Error::stopped(&last_seen.name, Loss::Forgotten)
            } else {
                Error::Moved
            };
            return Self::Sealed(error);
        }

        if !is_loss_proven {
            return match refusal {
                Some(error) => Self::Refuse(error),
                None => Self::Grant,
            };
        }

        // After a known loss, an operator may have set this sequence too low. That mistake says
        // nothing about the sequences that were set correctly, so they must not stop again.
        //
        // A restored backup can have another term too. But each set moves `first` forwards, so a term
        // with a lower `first` is an old one that has come back.
        let has_other_term = record.history.term != last_seen.history.term;
        let was_set_since = has_other_term && record.first >= last_seen.first;

        let store_looks_healthy =
            matches!(record.history.verdict(entry, is_durable), Verdict::Kept | Verdict::Trusted);

        // The first matching case decides how many records stop; see `LossScope`.
        Self::Stop(if entry.was_removed {
            LossScope::ThisRecord
        } else if entry.text.is_none() {
            LossScope::OutdatedAndMissingRecords
        } else if store_looks_healthy && !was_set_since {
            LossScope::AllRecords
        } else {
            LossScope::OutdatedRecords
        })
    }
}

/// A function that stops the store's other sequences, after this one's record is written.
type StopOthers = fn(&dyn SequenceStore) -> Result<(), Error>;

/// What [`Allocator::reserve`] has decided about one record.
struct Outcome {
    reservation: Reservation,
    stop_others: Option<StopOthers>,
}

// Stopping sequences after a proven loss.
impl Allocator {
    /// Carries out [`Action::Stop`].
    fn stop(
        &self,
        mut record: Record,
        entry: &Entry,
        request: &Request,
        scope: LossScope,
    ) -> Result<Decision<Outcome>, Error> {
        // The store refuses the write below for a provisional entry. The loss then counts if the
        // next read shows it too.
        if !entry.is_provisional {
            self.record_loss_in_other_records(scope)?;
        }

        record.repair_from_memory(&request.last_seen, request.high_water_mark);
        record.history = record.history.marked_stopped(entry)?;
        let text = encode(&record)?;

        let error = Error::stopped(&request.last_seen.name, Loss::Forgotten);
        let outcome = Outcome {
            reservation: Reservation { record, grant: Err(error) },
            stop_others: if scope == LossScope::AllRecords { Some(stop_all) } else { None },
        };
        Ok(Decision::Write(text, outcome))
    }

    /// The writes to other records that must come before a sequence is stopped for a proven loss.
    fn record_loss_in_other_records(&self, scope: LossScope) -> Result<(), Error> {
        // If the store was emptied, record that. Otherwise the other sequences would look new and
        // begin at 1 again.
        self.sync_store_record()?;

        if scope != LossScope::ThisRecord {
            stop_outdated(&*self.store)?;
        }
        if scope == LossScope::OutdatedAndMissingRecords {
            self.record_incomplete()
        } else {
            Ok(())
        }
    }
}

/// Carries out [`Action::Refuse`].
fn refuse(
    mut record: Record,
    entry: &Entry,
    last_seen: &Record,
    error: Error,
) -> Result<Decision<Outcome>, Error> {
    // An empty incarnation means that the store has noticed a possible loss, and begins its next
    // incarnation only with a write. Programs that cannot notice that loss themselves stop only
    // when they see the new incarnation. So write the same text again. For a provisional entry, that
    // write finds out whether the store has changed at all.
    let is_unproven = error.loss().is_some_and(Loss::is_unproven);
    let needs_incarnation = is_unproven && (entry.incarnation.is_empty() || entry.is_provisional);
    let text = if needs_incarnation {
        entry.text.clone()
    } else {
        clear_disproven_undo(&mut record, last_seen)?
    };

    // The server has changed, and its settings can lose writes. Record that in all sequences.
    // Otherwise they would continue once an operator corrects the settings.
    let is_newly_unsafe = error.loss() == Some(Loss::UnsafeSettings) && !record.history.stopped;
    let outcome = Outcome {
        reservation: Reservation { record, grant: Err(error) },
        stop_others: if is_newly_unsafe { Some(stop_unsafe) } else { None },
    };
    Ok(Decision::write_if_some(text, outcome))
}

/// Makes a cycle's wait final if this process can prove the loss. Returns the text to write then.
///
/// An operator has set or resumed the cycle after a suspected loss, and could still cancel its
/// wait. But this process has seen a position beyond the saved one, from before the wait. So the
/// store did lose grants, and cancelling the wait would issue their numbers again.
fn clear_disproven_undo(record: &mut Record, last_seen: &Record) -> Result<Option<String>, Error> {
    let Some(Undo::Wait(saved)) = &record.undo else { return Ok(None) };
    let has_seen_lost_grant = saved.next < last_seen.next && last_seen.next < record.first;
    if !has_seen_lost_grant {
        return Ok(None);
    }

    record.undo = None;
    encode(record).map(Some)
}
