//! Creates a sequence, sets its next number, resumes it after a possible loss, or undoes such a step.
//!
//! These are the only writes that choose a number, so each checks that it cannot be in use.
//!
//! After a possible loss of writes, a cycle cannot know which of its numbers are in use. So it
//! *waits*: it treats all numbers as issued just now, until they may be reused. The record's field
//! `undo` lets the operator cancel that wait, or correct a guessed kind, until the next number is
//! issued.

use core::num::NonZeroU64;

use super::kinds::EarlierUse;
use super::{Allocator, write};
use crate::buffer::MAX_NUMBER;
use crate::error::{Error, Loss};
use crate::kind::Kind;
use crate::name::key;
use crate::record::{Examined, History, Record, SavedCycle, ServerReport, Undo, encode};
use crate::store::{Decision, Entry};
use crate::stride::Stride;

/// A record has room for 1,000 bytes, and a move adds up to 75.
const MAX_RECORD_BYTES: usize = 925;

/// How an operator wants a sequence to continue.
#[derive(Clone, Copy)]
pub(crate) struct Setting<'a> {
    /// The next number to issue.
    pub(crate) next: u64,
    /// The kind, if the operator has named one.
    pub(crate) kind: Option<&'a Kind>,
    /// Whether the new stride may have numbers that the old one left to other stores.
    pub(crate) may_widen_stride: bool,
    /// Whether `next` may lie above the limit, which leaves the sequence exhausted.
    pub(crate) may_exhaust: bool,
    /// Whether `next` follows from the operator's answers in a recovery. After a restart of the
    /// server, it may then be the stored number.
    pub(crate) is_recovery: bool,
}

impl<'a> Setting<'a> {
    /// A setting that must stay within the stride and the limit.
    pub(crate) const fn new(next: u64, kind: Option<&'a Kind>) -> Self {
        Self { next, kind, may_widen_stride: false, may_exhaust: false, is_recovery: false }
    }
}

/// What causes a sequence to be created.
#[derive(Clone, Copy)]
pub(crate) enum Creator {
    /// An operator declares that the numbers are unused.
    Operator,
    /// A program asks for a name that the store does not have. The name is either new, or the store
    /// has lost its record.
    FirstUse,
}

/// What [`Allocator::set`] finds in the store.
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

impl Allocator {
    /// Creates a sequence. Fails if the store shows signs of having forgotten sequences, and with
    /// `Creator::FirstUse` also if the store is unconfirmed.
    pub(crate) fn create(
        &self,
        name: &str,
        kind: &Kind,
        first: Option<u64>,
        creator: Creator,
    ) -> Result<Record, Error> {
        let record = self.update(&key(name), |entry| {
            match self.examine(name, entry) {
                Err(Error::Unknown { .. }) => {}
                Err(error) => return Err(error),
                Ok(Examined { refusal: Some(Error::Moved), .. }) => return Err(Error::Moved),
                Ok(_) => return Err(Error::Exists { name: name.into() }),
            }

            // On first use, 1 is only the default, and says nothing about the folder's numbers.
            let is_first_explicit =
                matches!(creator, Creator::Operator) || first.is_some_and(|first| first > 1);
            self.check_folder(name, if is_first_explicit { first } else { None })?;

            let history = match creator {
                Creator::Operator => History::begun_by_operator(entry)?,
                Creator::FirstUse => {
                    self.check_never_lost(name)?;
                    History::begun_by_first_use(entry)?
                }
            };

            // A deployment script that runs again after a loss would repeat its first number.
            let store = self.sync_store_record()?;
            if store.loss != Some(Loss::Unconfirmed) {
                store.check_complete(name)?;
            }

            // A cycle or a dated sequence must allow for numbers that were issued under this name
            // before: in a store that was emptied, or in the state folder. When it is given no first
            // number, `check_folder` fails if the folder has used the name.
            let folder_has_used_name = || self.check_folder(name, None).is_err();
            let may_be_in_use =
                kind.reuses_numbers() && (store.loss.is_some() || folder_has_used_name());
            let earlier_use = if may_be_in_use { EarlierUse::Possible } else { EarlierUse::None };

            let default_first = kind.as_cycle().map_or(1, |cycle| cycle.low);
            let next = first.unwrap_or(default_first);
            let plain = self.plain_record(name, next, None, history)?;
            check_within_limit(&plain)?;
            write(self.apply_kind(plain, kind, None, earlier_use)?)
        })?;

        // A move to another store may have begun during the write, and missed this record.
        self.check_unsealed()?;
        Ok(record)
    }

    /// Sets the next number. `last_seen` is the record as this process last saw it. If the store has
    /// lost the record, the stride, the limit and the kind come from `last_seen`.
    pub(crate) fn set(
        &self,
        name: &str,
        setting: Setting<'_>,
        last_seen: Option<&Record>,
    ) -> Result<Record, Error> {
        if let Some(remote) = self.remote() {
            return remote.set(name, setting);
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

    /// Builds the record of a sequence that is being created or set. The stride and the limit come
    /// from the options, or else from `old`.
    fn plain_record(
        &self,
        name: &str,
        next: u64,
        old: Option<&Record>,
        history: History,
    ) -> Result<Record, Error> {
        let stride = self.options.stride.or(old.map(Record::stride)).unwrap_or(Stride::ALL);
        let limit = self.options.limit.or(old.map(|old| old.limit)).unwrap_or(MAX_NUMBER);
        let next = stride.round_up(next);

        if limit > MAX_NUMBER {
            let why = format!("the limit {limit} is too large; the maximum is {MAX_NUMBER}");
            return Err(Error::BadValue { why });
        }

        Ok(Record {
            name: name.into(),
            next,
            first: next,
            step: NonZeroU64::new(stride.step()).unwrap_or(NonZeroU64::MIN),
            has_stride: self.options.stride.is_some() || old.is_some_and(|old| old.has_stride),
            limit,
            has_limit: self.options.limit.is_some() || old.is_some_and(|old| old.has_limit),
            kind: Kind::Plain,
            granted: Vec::new(),
            undo: None,
            history,
            server_report: ServerReport::default(),
        })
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

/// Fails if a new plain record has no number to issue.
fn check_within_limit(Record { name, next, limit, .. }: &Record) -> Result<(), Error> {
    if next > limit {
        let why = format!(
            "the number {next} is above the limit of the sequence '{name}', which is {limit}"
        );
        return Err(Error::BadValue { why });
    }
    Ok(())
}
