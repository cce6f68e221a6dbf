//! The operator's commands on one sequence: set its next number, resume it after a possible loss,
//! or undo such a step.
//!
//! After a possible loss of writes, a cycle cannot know which of its numbers are in use. So it
//! *waits*: it treats all numbers as issued just now, until they may be reused. The record's field
//! `undo` lets the operator cancel that wait, or correct a guessed kind, until the next number is
//! issued.

use super::kinds::EarlierUse;
use super::{Ledger, Setting, check_within_limit, write};
use crate::error::{Error, Loss};
use crate::kind::Kind;
use crate::name::key;
use crate::record::{Examined, History, Record, SavedCycle, Undo, encode};
use crate::store::Entry;
use crate::update::Decision;

/// A record has room for 1,000 bytes, and a move adds up to 75.
const MAX_RECORD_BYTES: usize = 925;

/// What [`Ledger::set`] finds in the store.
enum Found {
    /// The store has no readable record. The name is new, or its record was lost or damaged.
    Missing,
    /// The sequence is usable.
    Healthy(Record),
    /// An earlier `set` found no record and was given no kind, so it made the sequence plain. No
    /// number was issued since, so the operator may still name another kind.
    KindGuessed(Record),
    /// The same, and the operator now names a cycle or a dated sequence. Those count positions, so
    /// the guessed record's plain numbers mean nothing for them, and it is discarded.
    WrongGuess,
    /// The sequence is stopped, because the store may have lost writes. Even a guessed kind is now
    /// final, because a lost write may have issued numbers of that kind.
    Stopped(Record, Loss),
    /// This process may not reserve from the record for another reason, such as a stride that
    /// differs from its options.
    Refused(Record),
}

impl Found {
    /// The stored record that the new one continues.
    const fn record(&self) -> Option<&Record> {
        match self {
            Self::Missing | Self::WrongGuess => None,
            Self::Healthy(record)
            | Self::KindGuessed(record)
            | Self::Stopped(record, _)
            | Self::Refused(record) => Some(record),
        }
    }

    /// What the operator can still take back after `new` has replaced the stored record.
    fn undo_for(&self, new: &Record) -> Option<Undo> {
        match self {
            // The operator may yet find that the store has lost nothing.
            Self::Stopped(old, loss) if loss.is_unproven() => undo_for_wait(old, new),
            // Setting issues no number, so an earlier wait can still be cancelled.
            Self::Healthy(old) => old.undo.clone(),
            _ => None,
        }
    }

    /// Fails if `new` would issue numbers that the stored record may have issued.
    fn check_not_backwards(
        &self,
        name: &str,
        new: &Record,
        is_recovery: bool,
    ) -> Result<(), Error> {
        let Some(old) = self.record() else { return Ok(()) };
        let goes_back = new.next < old.next;
        if let Self::Stopped(_, loss) = *self {
            // To continue at the stored number is to assume that nothing was lost. A recovery may
            // find that after a mere restart or failover. After a restored backup or a proven loss,
            // the numbers from there on may be in use.
            let denies_loss = new.next == old.next && !(is_recovery && loss.is_suspected());
            if goes_back || denies_loss {
                return Err(Error::TooLow { name: name.into(), loss });
            }
        } else if goes_back {
            return Err(Error::Backwards { name: name.into(), least: old.next_number() });
        }
        Ok(())
    }
}

impl Ledger {
    /// Sets the next number. `last_seen` is the record as this process last saw it. If the store has
    /// lost the record, the stride, the limit and the kind come from `last_seen`.
    pub(crate) fn set(
        &self,
        name: &str,
        setting: Setting<'_>,
        last_seen: Option<&Record>,
    ) -> Result<Record, Error> {
        if let Some(served) = self.served() {
            return served.set(name, setting);
        }

        let Setting { next, kind, may_widen_stride, may_exhaust, is_recovery } = setting;
        let record = self.update(&key(name), |entry| {
            let found = self.classify(name, entry, setting)?;
            // If the store was emptied, record that now. Other sequences may be missing too.
            self.sync_store_record()?;

            let previous = match &found {
                Found::Missing => last_seen,
                found => found.record(),
            };
            // A sequence keeps its kind, unless that was only guessed.
            let record_with_final_kind = match &found {
                Found::KindGuessed(_) => None,
                _ => previous,
            };
            let is_kind_guessed = kind.is_none() && record_with_final_kind.is_none();
            let new_kind = resolve_kind(record_with_final_kind, kind)?;

            // A cycle has its own range of numbers, and neither a stride nor a limit to keep.
            let inherits_from = if new_kind.as_cycle().is_some() { None } else { previous };
            let plain =
                self.plain_record(name, next, inherits_from, History::begun_by_operator(entry)?)?;
            if !may_exhaust {
                check_within_limit(&plain)?;
            }

            // An operator also sets a sequence after a loss that nothing in the store shows. So
            // even a healthy record does not prove that the numbers are unused.
            let mut new = self.apply_kind(plain, new_kind, previous, EarlierUse::Possible)?;
            new.undo = if is_kind_guessed { Some(Undo::Kind) } else { found.undo_for(&new) };

            if !may_widen_stride && let Some(previous) = previous {
                previous.check_stride(new.stride())?;
            }
            found.check_not_backwards(name, &new, is_recovery)?;
            write(new)
        })?;

        // A move to another store may have begun during the write, and missed this record.
        self.check_unsealed()?;
        Ok(record)
    }

    /// Classifies `entry` for [`set`](Self::set).
    fn classify(&self, name: &str, entry: &Entry, setting: Setting<'_>) -> Result<Found, Error> {
        let Setting { next, kind, may_widen_stride, .. } = setting;
        match self.examine(name, entry) {
            Ok(Examined { record, refusal }) => match refusal {
                None if record.undo != Some(Undo::Kind) => Ok(Found::Healthy(record)),
                None if kind.is_some_and(Kind::reuses_numbers) => Ok(Found::WrongGuess),
                None => Ok(Found::KindGuessed(record)),
                Some(Error::Stopped { loss, .. }) => Ok(Found::Stopped(record, loss)),
                // The target of the move issues the numbers now. A write would revive the source.
                Some(Error::Moved) => Err(Error::Moved),
                Some(_) => Ok(Found::Refused(record)),
            },
            // The name is new to this store, but the machine's state folder may have used it.
            Err(Error::Unknown { .. }) => match self.check_folder(name, Some(next)) {
                Ok(()) => Ok(Found::Missing),
                Err(Error::WiderStride { .. }) if may_widen_stride => Ok(Found::Missing),
                Err(error) => Err(error),
            },
            // The record is damaged or was removed. Setting it is the repair.
            Err(Error::Stopped { .. }) => Ok(Found::Missing),
            Err(error) => Err(error),
        }
    }

    /// Lets a stopped sequence continue at its stored number, if `accepts_loss` returns `true` for
    /// the reason why it stopped. The record keeps its `term`, so a process that remembers a lost
    /// write still detects the loss.
    ///
    /// A cycle waits as after a loss, unless the operator has declared that even a restore lost
    /// nothing.
    pub(crate) fn resume(
        &self,
        name: &str,
        accepts_loss: fn(Loss) -> bool,
    ) -> Result<Record, Error> {
        self.update(&key(name), |entry| {
            let Examined { mut record, refusal } = self.examine(name, entry)?;
            match refusal {
                Some(Error::Stopped { loss, .. }) if accepts_loss(loss) => {}
                Some(error @ (Error::Stopped { .. } | Error::Moved)) => return Err(error),
                // The sequence is not stopped.
                _ => return Ok(Decision::Keep(record)),
            }

            record.undo = None;
            // Only `declare_nothing_lost` accepts a restored backup. After a mere `resume`, a cycle
            // waits as a precaution.
            let is_declared_intact = accepts_loss(Loss::Restored);
            if !is_declared_intact {
                let old = record.clone();
                self.restart_waits(&mut record)?;
                record.undo = undo_for_wait(&old, &record);
            }
            write(Record { history: record.history.for_next_write(entry)?, ..record })
        })
    }

    /// Takes back the wait that a cycle has begun for a loss, since the operator declares that there
    /// was none. Returns the record if it has changed.
    pub(crate) fn undo_wait(&self, name: &str) -> Result<Option<Record>, Error> {
        self.update(&key(name), |entry| {
            let Examined { record: old, refusal: None } = self.examine(name, entry)? else {
                return Ok(Decision::Keep(None));
            };
            let Some(Undo::Wait(saved)) = old.undo.clone() else { return Ok(Decision::Keep(None)) };
            let Some(cycle) = old.kind.as_cycle() else { return Ok(Decision::Keep(None)) };

            // Go back to the saved number, but in the lap after the present one. A lower position
            // would look like a loss to every process that has read the waiting record. Nothing was
            // lost, so the lap need not be derived from the time, which is passed as 0.
            let next = cycle.position(cycle.number(saved.next), old.next, 0);
            // `first == next` makes the next grant wait for the slice that it begins in (see
            // `Cycle::free_at`). Keep that as it was. Otherwise a cycle that was in the middle of a
            // slice would wait for its own last grant.
            let had_entered_slice = saved.first != saved.next;
            let first = if had_entered_slice { next - 1 } else { next };

            let history = History::begun_by_operator(entry)?;
            let new = Record { next, first, granted: saved.granted, undo: None, history, ..old };
            Ok(Decision::Write(encode(&new)?, Some(new)))
        })
    }
}

/// The `undo` with which `new` can cancel its wait and return to `old`. It is `None` if `old` is no
/// cycle, or if the record would become too long. The wait is then final, which is safe.
fn undo_for_wait(old: &Record, new: &Record) -> Option<Undo> {
    // Only a cycle has a wait.
    old.kind.as_cycle()?;

    let saved = SavedCycle { next: old.next, first: old.first, granted: old.granted.clone() };
    let with_undo = Record { undo: Some(Undo::Wait(saved)), ..new.clone() };

    // If encoding fails, the caller's own write of the record reports that.
    let fits = encode(&with_undo).is_ok_and(|text| text.len() <= MAX_RECORD_BYTES);
    if fits { with_undo.undo } else { None }
}

/// The kind of a record that replaces `old`. Fails if the caller wants another kind than `old` has.
fn resolve_kind<'a>(old: Option<&'a Record>, wanted: Option<&'a Kind>) -> Result<&'a Kind, Error> {
    match (old, wanted) {
        (Some(Record { name, kind, .. }), Some(wanted)) if kind != wanted => Err(Error::BadValue {
            why: format!(
                "the sequence '{name}' is {kind}, and cannot become {wanted}; keep its kind; only \
                 if the numbers of both are never mixed, create a sequence with another name, or \
                 they can repeat"
            ),
        }),
        (Some(old), _) => Ok(&old.kind),
        (None, wanted) => Ok(wanted.unwrap_or(&Kind::Plain)),
    }
}
