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
//! let from = FileSequences::new(&folders.0);
//! let to = FileSequences::new(&folders.1);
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
//!
//! Besides one record per sequence, a store has its *own record*, which says whether whole sequences
//! may be missing. A record is *stopped* if its store may have lost writes. Each write gives it a
//! random *stamp*, and a copy names the stamp of the sealed record as its *origin*. A record's
//! *term* changes when the sequence is created or set.

use std::collections::HashMap;

use crate::error::{Error, Loss};
use crate::record::{Decoded, History, Record, STORE_KEY, Seal, decode, encode};
use crate::status::Status;
use crate::stopping::{TIMEOUT, change_history, has_existed, intact_record};
pub use crate::stopping::{
    is_outdated, is_stopped, stop_all, stop_outdated, stop_unsafe, stop_with_leases,
};
use crate::store::{Decision, Entry, SequenceStore, update};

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
    let mut targets = HashMap::new();
    for entry in to.entries()? {
        if let Some(record) = intact_record(&entry)? {
            targets.insert(entry.key, record);
        }
    }

    for entry in from.entries()? {
        if let Some(source) = intact_record(&entry)?
            && let Some(target) = targets.get(&entry.key)
        {
            check_mergeable(&source, target)?;
        }
    }
    Ok(())
}

/// Makes `to` refuse to create sequences until [`copy`] has finished. Otherwise a process could
/// begin a sequence at 1 there before the sequence has arrived.
///
/// # Errors
/// If a store is unavailable, or `to` has received this move before and has moved on since.
pub fn prepare(from: &dyn SequenceStore, to: &dyn SequenceStore) -> Result<(), Error> {
    prepare_for(from, to, false)
}

/// Like [`prepare`]. `is_same_fleet` says that `to` already has the identity of the fleet that moves, so
/// that a backup in it can only lack sequences that `from` knows about.
#[doc(hidden)]
pub fn prepare_for(
    from: &dyn SequenceStore,
    to: &dyn SequenceStore,
    is_same_fleet: bool,
) -> Result<(), Error> {
    let source_store_record = History::from_entry(&from.read(STORE_KEY)?)?;

    update(to, STORE_KEY, TIMEOUT, |entry| {
        // Decide whether the target may have lost whole sequences that this move does not bring.
        // The first matching arm wins, so the exceptions come before the general check for a loss.
        let stopped = match (History::from_entry(entry)?, &source_store_record) {
            // An earlier run has finished this move.
            (Some(old), Some(source)) if source.is_sealed() && was_copied_from(&old, source) => {
                return if old.is_sealed() { Err(Error::Moved) } else { Ok(Decision::Keep(())) };
            }
            // The sequences return from an earlier move, and the source knows what became of them.
            (Some(old), _) if old.is_sealed() => false,
            // The target was filled from a backup of the source. The move brings all that it lacks.
            (Some(old), Some(source)) if is_restored_backup_of(&old, source, to, entry) => false,
            // The same, but an operator has recovered the source since the backup.
            (Some(old), Some(_)) if is_same_fleet && is_restored(&old, to, entry) => false,
            (Some(old), _) => old.loss(to, entry).is_some(),
            // A damaged or removed record is a loss. A store that never had one is new.
            (None, _) => has_existed(entry),
        };

        let store_record = History {
            stopped,
            seal: Some(Seal::Receiving),
            origin: None,
            ..History::begun_by_operator(entry)?
        };
        Ok(Decision::Write(encode(&store_record)?, ()))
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

    // List again after each pass, because a creation may have been under way.
    loop {
        let mut entries = from.entries()?;
        entries.retain(|entry| !is_sealed(entry));
        if entries.is_empty() {
            return Ok(());
        }
        entries.iter().try_for_each(|entry| seal_record(from, &entry.key))?;
    }
}

/// Whether `entry` is a record that [`seal`] has sealed. An unreadable record does not count.
#[must_use]
pub fn is_sealed(entry: &Entry) -> bool {
    matches!(History::from_entry(entry), Ok(Some(history)) if history.is_sealed())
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
    let Some(store_record) =
        History::from_entry(&from.read(STORE_KEY)?)?.filter(History::is_sealed)
    else {
        return Err(Error::BadValue { why: "seal the sequences before you copy them".into() });
    };

    prepare(from, to)?;
    // An earlier version of idgen does not check for a seal after it creates a sequence. It may
    // have added one since the caller sealed the store, so seal again.
    seal(from)?;

    let mut sequences = Vec::new();
    let mut merged = Vec::new();
    for source in sealed_sequences(from)? {
        let CopiedRecord { status, is_merged } = copy_record(&source, to)?;
        if is_merged {
            merged.push(status.name.clone());
        }
        sequences.push(status);
    }
    sequences.sort_unstable_by(|one, other| one.name.cmp(&other.name));
    merged.sort_unstable();

    stop_unreturned(to)?;
    finish_target(to, &store_record)?;
    finish_source(from, &store_record)?;

    let needs_confirmation = store_record_loss(to, &to.read(STORE_KEY)?)?.is_some();
    Ok(Copied { sequences, merged, needs_confirmation })
}

/// Reads the state of the store as a whole. Writes nothing.
///
/// # Errors
/// If the store is unavailable, or its record about itself has a newer format.
pub fn survey(store: &dyn SequenceStore) -> Result<Survey, Error> {
    let entry = store.read(STORE_KEY)?;
    Ok(Survey {
        is_blank: !has_existed(&entry) && store.entries()?.is_empty(),
        loss: store_record_loss(store, &entry)?,
        is_sealed: is_sealed(&entry),
        is_receiving: History::from_entry(&entry)?
            .is_some_and(|store_record| store_record.seal == Some(Seal::Receiving)),
    })
}

fn sealed_sequences(store: &dyn SequenceStore) -> Result<Vec<Entry>, Error> {
    let mut entries = store.entries()?;
    entries.retain(|entry| entry.key != STORE_KEY && is_sealed(entry));
    Ok(entries)
}

/// Stops the sequences that left `to` in an earlier move, and have not come back. Their numbers
/// since then are unknown.
fn stop_unreturned(to: &dyn SequenceStore) -> Result<(), Error> {
    for unreturned in sealed_sequences(to)? {
        change_history(to, &unreturned.key, |old, entry| match old {
            Some(old) => Ok(Some(old.marked_stopped(entry)?)),
            None => Ok(None),
        })?;
    }
    Ok(())
}

/// Undoes [`prepare`]: makes the target's own record a copy of the source's.
fn finish_target(to: &dyn SequenceStore, source: &History) -> Result<(), Error> {
    change_history(to, STORE_KEY, |old, entry| {
        if old.is_some_and(|old| was_copied_from(old, source)) {
            return Ok(None);
        }

        let has_own_loss = old.is_none_or(|old| old.loss(to, entry).is_some());
        let stopped = source.stopped || has_own_loss;
        let origin = Some(source.stamp);
        let new = History { stopped, origin, ..History::begun_by_operator(entry)? };
        Ok(Some(if source.is_unconfirmed() && !has_own_loss {
            new.marked_unconfirmed()
        } else {
            new
        }))
    })
}

/// Notes in the source's own record, if that still equals `store_record`, that all sequences have
/// arrived.
fn finish_source(from: &dyn SequenceStore, store_record: &History) -> Result<(), Error> {
    change_history(from, STORE_KEY, |old, _| match old {
        Some(old) if old == store_record && old.seal == Some(Seal::Sealed) => {
            Ok(Some(History { seal: Some(Seal::Copied), ..old.clone() }))
        }
        _ => Ok(None),
    })
}

/// The sign of a loss in `entry`, which is the store's own record.
fn store_record_loss(store: &dyn SequenceStore, entry: &Entry) -> Result<Option<Loss>, Error> {
    Ok(match decode::<History>(entry)? {
        Decoded::Intact(store_record) => store_record.loss(store, entry),
        Decoded::Missing if entry.was_removed => Some(Loss::Forgotten),
        Decoded::Missing => History::of_store_without_record(store, entry)?.loss(store, entry),
        Decoded::Damaged => Some(Loss::Damaged),
    })
}

fn seal_record(store: &dyn SequenceStore, key: &str) -> Result<(), Error> {
    change_history(store, key, |old, entry| {
        let history = match old {
            Some(History { seal: Some(Seal::Receiving), .. }) => {
                return Err(Seal::Receiving.refusal());
            }
            Some(old) if old.is_sealed() => return Ok(None),
            Some(old) if old.is_unconfirmed() => old.for_next_write(entry)?.marked_unconfirmed(),
            Some(old) => {
                History { stopped: old.loss(store, entry).is_some(), ..old.for_next_write(entry)? }
            }
            None if key == STORE_KEY && !has_existed(entry) && entry.restore.is_none() => {
                History::of_store_without_record(store, entry)?
            }
            // The record is damaged or was removed.
            None => History { stopped: true, ..History::begun_by_first_use(entry)? },
        };
        Ok(Some(History { seal: Some(Seal::Sealed), ..history }))
    })
}

/// One sequence as it has arrived in the target.
struct CopiedRecord {
    status: Status,
    /// Whether the target was using the name already.
    is_merged: bool,
}

/// Copies one sealed record.
fn copy_record(sealed: &Entry, to: &dyn SequenceStore) -> Result<CopiedRecord, Error> {
    let Some(source) = intact_record(sealed)? else { return copy_damaged(sealed, to) };

    update(to, &sealed.key, TIMEOUT, |entry| {
        let history =
            History { origin: Some(source.history.stamp), ..source.history.for_next_write(entry)? };
        let mut new = Record { history, ..source.clone() };
        let mut is_merged = false;

        // What happens depends on the target's existing record. The first matching arm wins, and
        // merging is the last resort.
        match intact_record(entry)? {
            // An earlier run has copied this record.
            Some(old) if was_copied_from(&old.history, &source.history) => {
                let status = status(Some(&old), to, entry);
                return Ok(Decision::Keep(CopiedRecord { status, is_merged: false }));
            }
            // The sequence returns to a store that it has left. The counters of different kinds
            // cannot be compared.
            Some(old) if old.history.is_sealed() => {
                if old.kind == source.kind {
                    new.next = source.stride().round_up(source.next.max(old.next));
                    new.merge_waits(&old);
                }
            }
            // In these two cases the target has only a record from a backup. The source knows all
            // that has happened since, so its record replaces the target's.
            Some(old) if is_restored_backup_of(&old.history, &source.history, to, entry) => {}
            Some(old) if is_superseded(&old, &source, to, entry) => {}
            // Both stores have used the name. If the terms differ, they did so independently.
            Some(old) => {
                check_mergeable(&source, &old)?;
                is_merged = old.history.term != source.history.term;
                merge(&mut new, &old, to, entry)?;
            }
            // If the target's record is damaged or was removed, its numbers are unknown, so the
            // sequence stops. If it is also sealed, an earlier move has already passed that stop
            // on.
            None => new.history.stopped |= has_existed(entry) && !is_sealed(entry),
        }

        let status = status(Some(&new), to, entry);
        Ok(Decision::Write(encode(&new)?, CopiedRecord { status, is_merged }))
    })
}

/// Stops the sequence in the target, because the source no longer knows its numbers.
fn copy_damaged(sealed: &Entry, to: &dyn SequenceStore) -> Result<CopiedRecord, Error> {
    let origin = History::from_entry(sealed)?.map(|history| history.stamp);
    change_history(to, &sealed.key, |old, entry| {
        let stopped = match old {
            // An earlier run has copied this record.
            Some(old) if old.origin == origin => return Ok(None),
            Some(old) => old.marked_stopped(entry)?,
            None => History::begun_by_operator(entry)?.marked_stopped(entry)?,
        };
        Ok(Some(History { origin, ..stopped }))
    })?;

    let entry = to.read(&sealed.key)?;
    let status = status(intact_record(&entry)?.as_ref(), to, &entry);
    Ok(CopiedRecord { status, is_merged: false })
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
        // Begin a new term, as if an operator had set the sequence; any other change of term would
        // look like a loss. The processes of both stores then drop their buffers, whose numbers the
        // other store may have issued too.
        let History { stopped, origin, .. } = new.history;
        new.history = History { stopped, origin, ..History::begun_by_operator(entry)? };
        new.first = new.next;
    }
    Ok(())
}

/// Fails if the two records would have to be merged, but differ in their kind or stride.
fn check_mergeable(source: &Record, target: &Record) -> Result<(), Error> {
    if target.history.is_sealed() || was_copied_from(&target.history, &source.history) {
        return Ok(());
    }

    let name = &source.name;
    if source.kind != target.kind {
        let why = format!(
            "the sequence '{name}' is {from} in the source and {to} in the target; move to a store \
             that does not have this name",
            from = source.kind,
            to = target.kind
        );
        return Err(Error::BadValue { why });
    }
    if source.stride() != target.stride() {
        let why = format!(
            "the sequence '{name}' has the stride {from} in the source and {to} in the target; \
             set both to one stride before the move",
            from = source.stride(),
            to = target.stride()
        );
        return Err(Error::BadValue { why });
    }
    Ok(())
}

fn status(record: Option<&Record>, store: &dyn SequenceStore, entry: &Entry) -> Status {
    let Some(record) = record else {
        return Status::without_record(&entry.key, Some(Error::stopped(&entry.key, Loss::Damaged)));
    };
    let loss = record.history.loss(store, entry);
    Status::new(record, 0, loss.map(|loss| Error::stopped(&record.name, loss)))
}

/// Whether the target's record has come from a backup of the source, and was not written since.
fn is_restored_backup_of(
    target: &History,
    source: &History,
    to: &dyn SequenceStore,
    entry: &Entry,
) -> bool {
    (target.term, target.origin) == (source.term, source.origin)
        && target.loss(to, entry).is_some_and(Loss::is_inferred)
}

/// Whether the target's record was restored from a backup, and an operator has set the source above
/// all its numbers.
fn is_superseded(target: &Record, source: &Record, to: &dyn SequenceStore, entry: &Entry) -> bool {
    is_restored(&target.history, to, entry)
        && source.history.by_operator
        && target.next <= source.first
}

fn is_restored(target: &History, to: &dyn SequenceStore, entry: &Entry) -> bool {
    matches!(target.loss(to, entry), Some(Loss::Restored | Loss::Rewound))
}

/// Whether a move has copied `source` into the target's record.
fn was_copied_from(target: &History, source: &History) -> bool {
    target.origin == Some(source.stamp)
}
