//! What an operator does to one sequence: sets it, resumes it, or takes such a step back.

use super::{Ledger, write};
use crate::error::{Error, Loss};
use crate::kind::Kind;
use crate::name::key;
use crate::record::{History, Record, Undo, encode};

/// A record has room for 1,000 bytes, and a move adds up to 75.
const MAX_RECORD_BYTES: usize = 925;

impl Ledger {
    /// Sets the next number. `known` is the record as this process last saw it. If the store has
    /// lost the record, the stride, the limit and the kind come from `known`.
    pub(crate) fn set(
        &self,
        name: &str,
        next: u64,
        known: Option<&Record>,
        kind: Option<&Kind>,
        may_widen: bool,
    ) -> Result<Record, Error> {
        if let Some(served) = self.served() {
            return served.set(name, next, kind, may_widen);
        }
        let record = self.update(&key(name), |entry| {
            let old = match self.examine(name, entry) {
                Ok((_, Some(error @ Error::Moved))) => return Err(error),
                Ok((record, refusal)) => Some((record, refusal)),
                Err(Error::Unknown { .. }) => match self.check_folder(name, Some(next)) {
                    Err(Error::WiderStride { .. }) if may_widen => None,
                    checked => checked.map(|()| None)?,
                },
                Err(Error::Stopped { .. }) => None,
                Err(error) => return Err(error),
            };
            self.is_complete()?;
            // A lost write may have issued numbers, so only a record without a loss is still a guess.
            let was_guess = matches!(&old, Some((Record { undo: Some(Undo::Kind), .. }, None)));
            let corrects = was_guess && kind.is_some_and(Kind::reuses_numbers);
            let old = old.filter(|_| !corrects);
            let before = old.as_ref().map(|(record, _)| record).or(known).filter(|_| !corrects);
            let is_guess = kind.is_none() && (was_guess || before.is_none());
            let kind = kept_kind(before.filter(|_| !was_guess), kind)?;
            // A cycle has its own range of numbers, and neither a stride nor a limit to keep.
            let shape = before.filter(|_| kind.as_cycle().is_none());
            let new = self.begin(name, next, shape, History::begun_by_operator(entry)?)?;
            // An operator also sets a sequence after a loss that nothing in the store shows.
            let mut new = self.begin_kind(new, kind, before, true)?;
            new.undo = match &old {
                _ if is_guess => Some(Undo::Kind),
                Some((old, Some(Error::Stopped { loss, .. }))) if loss.is_unproven() => {
                    undo_for_wait(old, &new)
                }
                Some((old, None)) if !was_guess => old.undo.clone(),
                _ => None,
            };
            if let Some(before) = before.filter(|_| !may_widen) {
                before.check_stride(new.stride())?;
            }
            match old {
                // To continue at the stored number is to declare that nothing was lost. As for
                // `resume`, that is refused if more than a restart speaks against it.
                Some((old, Some(Error::Stopped { loss, .. })))
                    if new.next < old.next || new.next == old.next && !loss.is_suspected() =>
                {
                    Err(Error::TooLow { name: name.into(), loss })
                }
                Some((old, _)) if new.next < old.next => {
                    Err(Error::Backwards { name: name.into(), least: old.next_number() })
                }
                _ => write(new),
            }
        })?;
        self.check_unsealed().map(|()| record)
    }

    /// Accepts the store's incarnation for a sequence, unless `accepts` refuses its loss. The term
    /// stays, so that a process that remembers a lost write still detects the loss.
    ///
    /// A cycle waits as after a loss, unless the operator has declared that even a restore lost
    /// nothing.
    pub(crate) fn resume(&self, name: &str, accepts: fn(Loss) -> bool) -> Result<Record, Error> {
        self.update(&key(name), |entry| match self.examine(name, entry)? {
            (mut record, Some(Error::Stopped { loss, .. })) if accepts(loss) => {
                record.undo = None;
                if !accepts(Loss::Restored) {
                    let old = record.clone();
                    self.restart_waits(&mut record)?;
                    record.undo = undo_for_wait(&old, &record);
                }
                write(Record { history: record.history.continued(entry)?, ..record })
            }
            (_, Some(error @ (Error::Stopped { .. } | Error::Moved))) => Err(error),
            (record, _) => Ok((None, record)),
        })
    }

    /// Takes back the wait that a cycle has begun for a loss, since the operator declares that there
    /// was none. Returns the record if it has changed.
    pub(crate) fn undo_wait(&self, name: &str) -> Result<Option<Record>, Error> {
        self.update(&key(name), |entry| {
            let (old, refusal) = self.examine(name, entry)?;
            let (Some(Undo::Wait(was, first, granted)), Some(cycle), None) =
                (old.undo.clone(), old.kind.as_cycle(), refusal)
            else {
                return Ok((None, None));
            };
            // Positions only grow. The present slice is checked again only if it was before.
            let next = cycle.position(cycle.number(was), old.next, 0);
            let (first, history) =
                (next - u64::from(first != was), History::begun_by_operator(entry)?);
            let new = Record { next, first, granted, undo: None, history, ..old };
            Ok((Some(encode(&new)?), Some(new)))
        })
    }
}

/// What `new` must keep of the cycle `old` to take its wait back, if there is room for that.
fn undo_for_wait(old: &Record, new: &Record) -> Option<Undo> {
    let undo = old.kind.as_cycle().map(|_| Undo::Wait(old.next, old.first, old.granted.clone()));
    let whole = Record { undo, ..new.clone() };
    encode(&whole).ok().filter(|text| text.len() <= MAX_RECORD_BYTES).and(whole.undo)
}

/// The kind of a record that replaces `old`. Fails if the caller wants another kind than `old` has.
fn kept_kind<'a>(old: Option<&'a Record>, wanted: Option<&'a Kind>) -> Result<&'a Kind, Error> {
    match (old, wanted) {
        (Some(Record { name, kind, .. }), Some(wanted)) if kind != wanted => Err(Error::BadValue {
            why: format!(
                "the sequence '{name}' is {kind}, and cannot become {wanted}; keep its kind, or \
                 create a sequence with another name"
            ),
        }),
        (Some(old), _) => Ok(&old.kind),
        (None, wanted) => Ok(wanted.unwrap_or(&Kind::Plain)),
    }
}
