//! Moves all sequences from one store to another, and acts on a store as a whole.
//!
//! A move is [`check`], [`prepare`], [`seal`] and [`copy`], in this order. After a failure or a
//! kill at any point, run all four again.
//!
//! ```
//! use idgen_range::{Error, FileSequences, Options, Sequences, moving};
//! use std::sync::Arc;
//!
//! # let folders = (tempfile::tempdir()?, tempfile::tempdir()?);
//! let (from, to) = (FileSequences::new(&folders.0), FileSequences::new(&folders.1));
//! let old = Sequences::new(Arc::new(from.clone()), Options::new());
//! old.create("orders", 500)?;
//!
//! moving::check(&from, &to)?;
//! moving::prepare(&from, &to)?;
//! moving::seal(&from)?;
//! moving::copy(&from, &to)?;
//!
//! assert!(matches!(old.take_unbuffered("orders", 1), Err(Error::Moved)));
//! let new = Sequences::new(Arc::new(to), Options::new());
//! assert_eq!(new.take_unbuffered("orders", 1)?.first, 500);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! **Invariant:** a sealed record grants no range, and only sealed records are copied. So the
//! target continues above every range of the source, and buffered numbers stay valid.

use crate::error::{Error, Loss};
use crate::record::{Decoded, History, Record, STORE_KEY, Seal, decode, encode};
use crate::status::Status;
use crate::stopping::{TIMEOUT, change_history, has_existed, intact};
pub use crate::stopping::{
    is_outdated, is_stopped, stop_all, stop_outdated, stop_unsafe, stop_with_leases,
};
use crate::store::{Entry, SequenceStore};
use crate::update::update;

/// The result of [`copy`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Copied {
    /// The source's sequences as the target has them now, sorted by name.
    pub sequences: Vec<Status>,
    /// The names that the target was already using. The two stores may have issued equal numbers.
    pub merged: Vec<String>,
    /// Whether whole sequences may be missing. If so, the target creates no sequence on first use
    /// until [`Sequences::confirm`](crate::Sequences::confirm) is called.
    pub needs_confirmation: bool,
}

/// The result of [`survey`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Survey {
    /// Whether the store has no trace of sequences: no sequence, and no record about itself.
    pub is_blank: bool,
    /// The sign, if any, that whole sequences may be missing.
    pub loss: Option<Loss>,
    /// Whether an operator has declared at some time that no sequence was missing.
    pub was_confirmed: bool,
    /// Whether the store is the source of a move.
    pub is_sealed: bool,
    /// Whether the store is the target of a move that has not finished.
    pub is_receiving: bool,
}

/// Checks that the sequences of `from` can be copied to `to`. Writes nothing.
///
/// # Errors
/// If a name has different strides or kinds in the two stores, a record has a newer format, or a
/// store is unavailable.
pub fn check(from: &dyn SequenceStore, to: &dyn SequenceStore) -> Result<(), Error> {
    let mut targets = std::collections::HashMap::new();
    for entry in to.entries()? {
        targets.extend(intact(&entry)?.map(|record| (entry.key, record)));
    }
    from.entries()?.iter().try_for_each(|entry| match (intact(entry)?, targets.get(&entry.key)) {
        (Some(source), Some(target)) => check_alike(&source, target),
        _ => Ok(()),
    })
}

/// Makes `to` refuse to create sequences until [`copy`] has finished. Otherwise a process could
/// begin a sequence at 1 there before the sequence has arrived.
///
/// # Errors
/// If a store is unavailable, or `to` has received this move before and has moved on since.
pub fn prepare(from: &dyn SequenceStore, to: &dyn SequenceStore) -> Result<(), Error> {
    let unsealed = History::of(&from.read(STORE_KEY)?)?;
    let source = unsealed.clone().filter(History::is_sealed);
    update(to, STORE_KEY, TIMEOUT, |entry| {
        let old = History::of(entry)?;
        let stopped = match &old {
            Some(old) if source.as_ref().is_some_and(|source| is_copy(old, source)) => {
                return if old.is_sealed() { Err(Error::Moved) } else { Ok((None, ())) };
            }
            // The sequences return from an earlier move, and the source knows what became of them.
            Some(old) if old.is_sealed() => false,
            Some(old) if unsealed.as_ref().is_some_and(|it| is_backup(old, it, to, entry)) => false,
            Some(old) => old.loss(to, entry).is_some(),
            None => has_existed(entry),
        };
        let (seal, origin) = (Some(Seal::Receiving), None);
        let own = History { stopped, seal, origin, ..History::begun_by_operator(entry)? };
        Ok((Some(encode(&own)?), ()))
    })
}

/// Seals all sequences of `from`. Processes issue their buffered numbers, and then fail with
/// [`Error::Moved`]. A sequence that is stopped now, for any reason, is recorded as stopped.
///
/// # Errors
/// If the store is unavailable, has a newer format, or is the target of an unfinished move.
pub fn seal(from: &dyn SequenceStore) -> Result<(), Error> {
    // The store's own record comes first, because its seal ends the creation of sequences.
    seal_record(from, STORE_KEY)?;
    loop {
        let mut entries = from.entries()?;
        entries.retain(|entry| !is_sealed(entry));
        if entries.is_empty() {
            return Ok(());
        }
        entries.iter().try_for_each(|entry| seal_record(from, &entry.key))?;
    }
}

/// Whether `entry` is a record that [`seal`] has sealed.
#[must_use]
pub fn is_sealed(entry: &Entry) -> bool {
    matches!(History::of(entry), Ok(Some(history)) if history.is_sealed())
}

/// Copies the sealed sequences of `from` to `to`, with their strides and limits.
///
/// If `to` has a sequence already, it gets the greater next number and the lower limit, and is
/// stopped if either store has stopped it. A damaged or removed record arrives as stopped. A
/// process whose store switches from `from` to `to` continues.
///
/// # Errors
/// If `from` is not sealed, and as for [`check`] and [`prepare`].
pub fn copy(from: &dyn SequenceStore, to: &dyn SequenceStore) -> Result<Copied, Error> {
    let Some(own) = History::of(&from.read(STORE_KEY)?)?.filter(History::is_sealed) else {
        return Err(Error::BadValue { why: "seal the sequences before you copy them".into() });
    };
    prepare(from, to)?;
    // A program that knows no seals can have finished a creation after the seal's last listing.
    seal(from)?;
    let (mut sequences, mut merged) = (Vec::new(), Vec::new());
    for source in from.entries()?.iter().filter(|entry| entry.key != STORE_KEY && is_sealed(entry))
    {
        let (status, is_merged) = copy_record(source, to)?;
        merged.extend(is_merged.then(|| status.name.clone()));
        sequences.push(status);
    }
    sequences.sort_unstable_by(|one, other| one.name.cmp(&other.name));
    merged.sort_unstable();
    // These sequences left `to` in an earlier move, and have not come back. Their numbers since
    // then are unknown.
    for left in to.entries()?.iter().filter(|entry| entry.key != STORE_KEY && is_sealed(entry)) {
        change_history(to, &left.key, |old, entry| old.map(|old| old.stopping(entry)).transpose())?;
    }
    change_history(to, STORE_KEY, |old, entry| {
        if old.is_some_and(|old| is_copy(old, &own)) {
            return Ok(None);
        }
        let stopped = own.stopped || old.is_none_or(|old| old.loss(to, entry).is_some());
        Ok(Some(History { stopped, origin: Some(own.stamp), ..History::begun_by_operator(entry)? }))
    })?;
    change_history(from, STORE_KEY, |old, _| {
        let old = old.filter(|&old| *old == own && old.seal == Some(Seal::Sealed));
        Ok(old.map(|old| History { seal: Some(Seal::Copied), ..old.clone() }))
    })?;
    Ok(Copied {
        sequences,
        merged,
        needs_confirmation: own_loss(to, &to.read(STORE_KEY)?)?.is_some(),
    })
}

/// Reads the state of the store as a whole. Writes nothing.
///
/// # Errors
/// If the store is unavailable, or its record about itself has a newer format.
pub fn survey(store: &dyn SequenceStore) -> Result<Survey, Error> {
    let entry = store.read(STORE_KEY)?;
    Ok(Survey {
        is_blank: !has_existed(&entry) && store.entries()?.is_empty(),
        loss: own_loss(store, &entry)?,
        was_confirmed: History::of(&entry)?.is_some_and(|own| own.by_operator),
        is_sealed: is_sealed(&entry),
        is_receiving: History::of(&entry)?.is_some_and(|own| own.seal == Some(Seal::Receiving)),
    })
}

fn own_loss(store: &dyn SequenceStore, entry: &Entry) -> Result<Option<Loss>, Error> {
    Ok(match decode::<History>(entry)? {
        Decoded::Intact(own) => own.loss(store, entry),
        Decoded::Missing if entry.was_removed => Some(Loss::Forgotten),
        Decoded::Missing => entry.restore.map(|_| Loss::Restored),
        Decoded::Damaged => Some(Loss::Damaged),
    })
}

fn seal_record(store: &dyn SequenceStore, key: &str) -> Result<(), Error> {
    change_history(store, key, |old, entry| {
        let (stopped, history) = match old {
            Some(History { seal: Some(Seal::Receiving), .. }) => Err(Seal::Receiving.refusal())?,
            Some(old) if old.is_sealed() => return Ok(None),
            Some(old) => (old.loss(store, entry).is_some(), old.continued(entry)?),
            None => {
                let is_new = key == STORE_KEY && !has_existed(entry) && entry.restore.is_none();
                (!is_new || store.may_come_back_empty(), History::begun_by_first_use(entry)?)
            }
        };
        Ok(Some(History { stopped, seal: Some(Seal::Sealed), ..history }))
    })
}

/// Copies one sealed record. Returns the result, and whether `to` was using the name already.
fn copy_record(sealed: &Entry, to: &dyn SequenceStore) -> Result<(Status, bool), Error> {
    let Some(source) = intact(sealed)? else {
        let origin = History::of(sealed)?.map(|history| history.stamp);
        change_history(to, &sealed.key, |old, entry| match old {
            Some(old) if old.origin == origin => Ok(None),
            Some(old) => Ok(Some(History { origin, ..old.stopping(entry)? })),
            None => {
                Ok(Some(History { origin, ..History::begun_by_operator(entry)?.stopping(entry)? }))
            }
        })?;
        let entry = to.read(&sealed.key)?;
        return Ok((status(intact(&entry)?.as_ref(), to, &entry), false));
    };
    update(to, &sealed.key, TIMEOUT, |entry| {
        let history =
            History { origin: Some(source.history.stamp), ..source.history.continued(entry)? };
        let mut new = Record { history, ..source.clone() };
        let mut is_merged = false;
        match intact(entry)? {
            Some(old) if is_copy(&old.history, &source.history) => {
                return Ok((None, (status(Some(&old), to, entry), false)));
            }
            Some(old) if old.history.is_sealed() && old.kind != source.kind => {}
            Some(old) if old.history.is_sealed() => {
                new.next = source.stride().round_up(source.next.max(old.next));
                new.merge_waits(&old);
            }
            // The source knows all that became of the sequence since the backup.
            Some(old) if is_backup(&old.history, &source.history, to, entry) => {}
            Some(old)
                if old.history.loss(to, entry) == Some(Loss::Restored)
                    && source.history.by_operator
                    && old.next <= source.first => {}
            Some(old) => {
                check_alike(&source, &old)?;
                is_merged = old.history.term != source.history.term;
                merge(&mut new, &old, to, entry)?;
            }
            None => new.history.stopped |= has_existed(entry) && !is_sealed(entry),
        }
        Ok((Some(encode(&new)?), (status(Some(&new), to, entry), is_merged)))
    })
}

/// Adds to `new` what the target's record `old` knows.
fn merge(
    new: &mut Record,
    old: &Record,
    to: &dyn SequenceStore,
    entry: &Entry,
) -> Result<(), Error> {
    new.next = new.next.max(old.next);
    new.merge_waits(old);
    new.limit = new.limit.min(old.limit);
    new.has_limit |= old.has_limit;
    new.has_stride |= old.has_stride;
    new.history.stopped |= old.history.loss(to, entry).is_some();
    if old.history.term != new.history.term {
        // The processes of both stores accept a term that an operator began. They drop their
        // buffers, whose numbers the other store may have issued too.
        let History { stopped, origin, .. } = new.history;
        new.history = History { stopped, origin, ..History::begun_by_operator(entry)? };
        new.first = new.next;
    }
    Ok(())
}

fn check_alike(source: &Record, target: &Record) -> Result<(), Error> {
    let (name, from, to) = (&source.name, source.stride(), target.stride());
    let why = if target.history.is_sealed() || is_copy(&target.history, &source.history) {
        return Ok(());
    } else if source.kind != target.kind {
        format!(
            "the sequence '{name}' is {} in the source and {} in the target; move to a store \
             that does not have this name",
            source.kind, target.kind
        )
    } else if from != to {
        format!(
            "the sequence '{name}' has the stride {from} in the source and {to} in the target; \
             set both to one stride before the move"
        )
    } else {
        return Ok(());
    };
    Err(Error::BadValue { why })
}

fn status(record: Option<&Record>, store: &dyn SequenceStore, entry: &Entry) -> Status {
    let Some(record) = record else {
        return Status::without_record(&entry.key, Some(Error::stopped(&entry.key, Loss::Damaged)));
    };
    let loss = record.history.loss(store, entry);
    Status::new(record, 0, loss.map(|loss| Error::stopped(&record.name, loss)))
}

/// Whether the target's record has come from a backup of the source, and was not written since.
fn is_backup(target: &History, source: &History, to: &dyn SequenceStore, entry: &Entry) -> bool {
    (target.term, target.origin) == (source.term, source.origin)
        && target.loss(to, entry).is_some_and(Loss::is_unproven)
}

fn is_copy(target: &History, source: &History) -> bool {
    target.origin == Some(source.stamp)
}
