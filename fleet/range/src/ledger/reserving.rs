//! Reserves a range. [`Step::decide`] decides without the store, and [`Ledger::reserve`] does the
//! writes.
//!
//! Each request also looks for a *loss*: writes that the store has forgotten. The loss is *proven* if
//! the record lacks something that this process remembers. It is only *suspected* if the store has a
//! new *incarnation*, as after a restart. The sequence then normally *stops* until an operator acts. A
//! record's *term* changes when an operator sets it, and it is *sealed* by a move to another store.

use idgen_core::restore;
use idgen_lease::verdict::Verdict;

use super::{Ledger, Request, Reservation};
use crate::error::{Error, Loss};
use crate::grant::Grant;
use crate::name::key;
use crate::record::{Examined, Record, Undo, encode};
use crate::run::Run;
use crate::stopping::{stop_all, stop_outdated, stop_unsafe};
use crate::store::{Entry, SequenceStore};
use crate::update::Decision;

/// What a request for a range has to do.
#[derive(Debug)]
enum Step {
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

impl Step {
    /// `record` and `refusal` are what [`Ledger::examine`] has made of `entry`.
    fn decide(
        Request { last_seen, floor, .. }: &Request,
        entry: &Entry,
        record: &Record,
        refusal: Option<Error>,
        is_durable: bool,
    ) -> Self {
        let is_loss_proven = entry.text.is_none() || record.shows_lost_writes(last_seen, *floor);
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

/// What [`Ledger::reserve`] has decided about one record.
struct Outcome {
    reservation: Reservation,
    stop_others: Option<StopOthers>,
}

impl Ledger {
    /// Reserves a range. Returns the latest record, together with the range or the reason for
    /// refusing it.
    ///
    /// If the record lacks writes that this process remembers, the store has lost data. The
    /// function then marks the sequence as stopped, so that all other processes stop too.
    pub(crate) fn reserve(&self, request: &Request) -> Result<Reservation, Error> {
        if let Some(served) = self.served() {
            return served.reserve(request);
        }

        // An empty grant that notes the time before the request, from which its numbers expire.
        let last_seen = &request.last_seen;
        let run = Run { first: last_seen.next, count: 0, step: last_seen.step.get() };
        let empty_grant =
            Grant { run, date: 0, era: restore::era(), expires: self.clock.monotonic() };

        let outcome = self.update(&key(&last_seen.name), |entry| {
            let Examined { record, refusal } = match entry.text {
                Some(_) => self.examine(&last_seen.name, entry)?,
                // The record is gone. Write it back from memory, as a stopped sequence.
                None => Examined { record: last_seen.clone(), refusal: None },
            };
            match Step::decide(request, entry, &record, refusal, self.store.is_durable()) {
                Step::Sealed(error) => Err(error),
                Step::Stop(scope) => self.stop(record, entry, request, scope),
                Step::Refuse(error) => refuse(record, entry, last_seen, error),
                Step::Grant => self.grant_range(record, entry, request, empty_grant),
            }
        })?;

        // Ignore a failure, because the caller must learn that its own sequence is stopped.
        if let Some(stop_others) = outcome.stop_others {
            _ = stop_others(&*self.store);
        }
        Ok(outcome.reservation)
    }

    /// Carries out [`Step::Grant`].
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

    /// Carries out [`Step::Stop`].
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

        record.repair_from_memory(&request.last_seen, request.floor);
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

/// Carries out [`Step::Refuse`].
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
