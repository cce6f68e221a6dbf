//! Reserves a range. [`Step::of`] decides without the store, and [`Ledger::reserve`] does the writes.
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

/// What the lost writes of one sequence mean for the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LossScope {
    /// Nothing, because the store knows that this one record was removed.
    Record,
    /// The loss that the store has suspected is real, so no sequence may be resumed.
    Suspected,
    /// The same, and sequences that were created after a backup may be missing too.
    Missing,
    /// The store went back to an earlier state that nothing else reveals. All sequences must stop.
    Store,
}

impl Step {
    /// `record` and `refusal` are what [`Ledger::examine`] has made of `entry`.
    fn of(
        Request { known, floor, .. }: &Request,
        entry: &Entry,
        record: &Record,
        refusal: Option<Error>,
        is_durable: bool,
    ) -> Self {
        let is_loss_proven = entry.text.is_none() || record.has_forgotten(known, *floor);
        if matches!(refusal, Some(Error::Moved)) {
            // After `Moved`, the caller goes on issuing its buffer. If the source lost writes
            // before the move, the target can grant those numbers again, so the caller must stop
            // instead.
            let has_lost_writes = is_loss_proven || record.history.stopped;
            let error = if has_lost_writes {
                Error::stopped(&known.name, Loss::Forgotten)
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
        let was_set = record.history.term != known.history.term && record.first >= known.first;
        let is_unnoticed =
            matches!(record.history.verdict(entry, is_durable), Verdict::Kept | Verdict::Trusted);
        Self::Stop(if entry.was_removed {
            LossScope::Record
        } else if entry.text.is_none() {
            LossScope::Missing
        } else if is_unnoticed && !was_set {
            LossScope::Store
        } else {
            LossScope::Suspected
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
        let known = &request.known;
        let run = Run { first: known.next, count: 0, step: known.step.get() };
        let blank = Grant { run, date: 0, era: restore::era(), expires: self.clock.monotonic() };

        let outcome = self.update(&key(&known.name), |entry| {
            let Examined { record, refusal } = match entry.text {
                Some(_) => self.examine(&known.name, entry)?,
                // The record is gone. Write it back from memory, as a stopped sequence.
                None => Examined { record: known.clone(), refusal: None },
            };
            match Step::of(request, entry, &record, refusal, self.store.is_durable()) {
                Step::Sealed(error) => Err(error),
                Step::Stop(scope) => self.stop(record, entry, request, scope),
                Step::Refuse(error) => refuse(record, entry, known, error),
                Step::Grant => self.grant_range(record, entry, request, blank),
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
        blank: Grant,
    ) -> Result<Decision<Outcome>, Error> {
        let is_first_grant = record.next == record.first;
        let grant = self.grant(&mut record, request, blank);
        let has_numbers = grant.as_ref().is_ok_and(|grant| grant.run.count > 0);

        let text = if has_numbers {
            if is_first_grant {
                // The record may have been created during a move, too late to be sealed and copied.
                // The target would then issue the same numbers.
                self.check_unsealed()?;
            }
            record.history = record.history.continued(entry)?;
            record.undo = None;
            Some(encode(&record)?)
        } else {
            without_disproven_undo(&mut record, &request.known)?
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
        self.record_proof(scope)?;

        record.restore(&request.known, request.floor);
        record.history = record.history.stopping(entry)?;
        let text = encode(&record)?;

        let error = Error::stopped(&request.known.name, Loss::Forgotten);
        let outcome = Outcome {
            reservation: Reservation { record, grant: Err(error) },
            stop_others: if scope == LossScope::Store { Some(stop_all) } else { None },
        };
        Ok(Decision::Write(text, outcome))
    }

    /// The writes to other records that must come before a sequence is stopped for a proven loss.
    fn record_proof(&self, scope: LossScope) -> Result<(), Error> {
        // `is_complete` detects an emptied store, and records that loss. Otherwise the other
        // sequences would look new and begin at 1 again.
        self.is_complete()?;

        if scope != LossScope::Record {
            stop_outdated(&*self.store)?;
        }
        if scope == LossScope::Missing { self.record_incomplete() } else { Ok(()) }
    }
}

/// Carries out [`Step::Refuse`].
fn refuse(
    mut record: Record,
    entry: &Entry,
    known: &Record,
    error: Error,
) -> Result<Decision<Outcome>, Error> {
    // The store has noticed a possible loss, and has no valid incarnation. Only a write makes it
    // begin a new one, which also stops programs that cannot notice that loss themselves. So write
    // the same text again.
    let is_unproven = error.loss().is_some_and(Loss::is_unproven);
    let needs_incarnation = is_unproven && entry.incarnation.is_empty();
    let text = if needs_incarnation {
        entry.text.clone()
    } else {
        without_disproven_undo(&mut record, known)?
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
fn without_disproven_undo(record: &mut Record, known: &Record) -> Result<Option<String>, Error> {
    let Some(Undo::Wait(saved)) = &record.undo else { return Ok(None) };
    let has_seen_lost_grant = saved.next < known.next && known.next < record.first;
    if !has_seen_lost_grant {
        return Ok(None);
    }

    record.undo = None;
    encode(record).map(Some)
}
