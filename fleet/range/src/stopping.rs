//! Marks the sequences of a store as stopped after it has lost writes.
//!
//! The evidence of a loss can disappear, for example when the process that noticed it ends. So the
//! stop is written into each record, and into the store's *own record*, which says whether whole
//! sequences may be missing.
//!
//! A store's *incarnation* changes whenever it may have lost writes. A record is *outdated* if it was
//! written in an earlier one, and *sealed* if its sequence has moved to another store.

use core::time::Duration;

use idgen_core::UnixTime;

use crate::error::{Error, Loss};
use crate::name::key;
use crate::record::{Decoded, History, Record, STORE_KEY, decode, encode};
use crate::store::{Decision, Entry, SequenceStore, random, update};

/// How long the write of one record is retried while other processes keep changing the record.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);

/// The time of a loss that shows as a new incarnation.
///
/// After a loss, each namespace of node ids must wait once. A recovery skips those that have
/// recorded a loss since [`History::noticed`]. A namespace detects a new incarnation by itself,
/// perhaps before the sequences do, so the earliest possible time is stored.
const ANY_TIME: u64 = 0;

/// Records that `store` has lost writes. Every sequence stops until it is set, and no sequence is
/// created on first use until the store is confirmed. Sealed records stay as they are.
///
/// # Errors
/// If the store is unavailable, or a record has a newer format.
pub fn stop_all(store: &dyn SequenceStore) -> Result<(), Error> {
    let stop = |old: Option<&History>, entry: &Entry| match old {
        Some(old) if old.has_proven_loss() || old.is_sealed() => Ok(None),
        // `marked_stopped` clears the seal, but the target of an unfinished move must keep its own.
        Some(old) => Ok(Some(History { seal: old.seal, ..old.marked_stopped(entry)? })),
        // A damaged or removed record counts as stopped already.
        None if has_existed(entry) => Ok(None),
        None => History::begun_by_first_use(entry)?.marked_stopped(entry).map(Some),
    };

    change_history(store, STORE_KEY, stop)?;
    // A stored time belongs to an earlier loss. Without one, a recovery makes all namespaces wait.
    set_loss_time(store, None)?;
    store.entries()?.iter().try_for_each(|entry| change_history(store, &entry.key, stop))
}

/// Like [`stop_all`], for a caller that then records the same loss in the namespaces of ids. A
/// [recovery](crate::recovery::Recovery::noticed) need not make those wait again.
///
/// # Errors
/// As for [`stop_all`].
pub fn stop_with_leases(store: &dyn SequenceStore) -> Result<(), Error> {
    stop_all(store)?;

    // A clock before 1970 gives no time. A recovery then makes the namespaces wait, which is safe.
    let seconds = u64::try_from(store.now()?.as_millis() / 1_000).ok();
    set_loss_time(store, seconds)
}

/// Records that `store` did lose writes before its present incarnation began. The sequences that
/// are stopped for that incarnation can then only be set, not resumed. All others stay as they are.
///
/// # Errors
/// As for [`stop_all`].
pub fn stop_outdated(store: &dyn SequenceStore) -> Result<(), Error> {
    // The store's own record is written last, so it tells later callers that the work is done.
    let store_entry = store.read(STORE_KEY)?;
    let is_done = History::from_entry(&store_entry)?.is_some_and(|store_record| {
        store_record.stopped && store_record.incarnation.is_current(&store_entry)
    });
    if is_done {
        return Ok(());
    }

    let stop = |old: Option<&History>, entry: &Entry| match old {
        Some(old) if old.is_outdated(entry) && old.loss(store, entry).is_some() => {
            Ok(Some(History { seal: old.seal, ..old.marked_stopped(entry)? }))
        }
        _ => Ok(None),
    };
    change_sequences(store, stop)?;

    change_history(store, STORE_KEY, |old, entry| {
        if !has_existed(entry) {
            return History::begun_by_first_use(entry)?.marked_stopped(entry).map(Some);
        }
        Ok(stop(old, entry)?
            .map(|store_record| History { noticed: Some(ANY_TIME), ..store_record }))
    })
}

/// Records a stop in each sequence that is stopped because of [unsafe settings](Entry::is_unsafe).
/// Otherwise they would continue as soon as an operator corrects the settings, although writes may
/// have been lost.
///
/// # Errors
/// As for [`stop_all`].
pub fn stop_unsafe(store: &dyn SequenceStore) -> Result<(), Error> {
    let stop = |old: Option<&History>, entry: &Entry| match old {
        Some(old) if !old.stopped && old.loss(store, entry) == Some(Loss::UnsafeSettings) => {
            Ok(Some(old.marked_unsafe()?))
        }
        _ => Ok(None),
    };

    change_sequences(store, stop)?;
    change_history(store, STORE_KEY, stop)
}

/// Whether `entry` has a readable record that was last written in an earlier incarnation.
#[must_use]
pub fn is_outdated(entry: &Entry) -> bool {
    matches!(History::from_entry(entry), Ok(Some(history)) if history.is_outdated(entry))
}

/// Whether `entry` has a readable record that is stopped after a possible loss of `store`.
#[doc(hidden)]
#[must_use]
pub fn is_stopped(store: &dyn SequenceStore, entry: &Entry) -> bool {
    matches!(History::from_entry(entry), Ok(Some(history)) if history.loss(store, entry).is_some())
}

/// When the loss that stops the store was recorded, if the leases of node ids notice it too. See
/// [`Recovery::noticed`](crate::recovery::Recovery::noticed).
pub(crate) fn loss_time(store: &dyn SequenceStore) -> Result<Option<UnixTime>, Error> {
    let entry = store.read(STORE_KEY)?;
    let Some(store_record) = History::from_entry(&entry)? else { return Ok(None) };
    if matches!(store_record.loss(store, &entry), None | Some(Loss::Unconfirmed)) {
        return Ok(None);
    }

    let seconds =
        if store_record.is_outdated(&entry) { Some(ANY_TIME) } else { store_record.noticed };
    Ok(seconds.map(|seconds| UnixTime::from_seconds(seconds.cast_signed())))
}

/// Changes [`History::noticed`] in the store's own record.
pub(crate) fn set_loss_time(store: &dyn SequenceStore, noticed: Option<u64>) -> Result<(), Error> {
    change_history(store, STORE_KEY, |old, _| match old {
        Some(old) if old.stopped && !old.is_sealed() && old.noticed != noticed => {
            Ok(Some(History { noticed, stamp: random()?, ..old.clone() }))
        }
        _ => Ok(None),
    })
}

/// Calls [`change_history`] for each sequence that `change` would change.
fn change_sequences(
    store: &dyn SequenceStore,
    change: impl Fn(Option<&History>, &Entry) -> Result<Option<History>, Error>,
) -> Result<(), Error> {
    for entry in store.entries()?.iter().filter(|entry| entry.key != STORE_KEY) {
        // Try the change on the listed entry first, which saves a read for each unaffected record.
        if change(History::from_entry(entry)?.as_ref(), entry)?.is_some() {
            change_history(store, &entry.key, &change)?;
        }
    }
    Ok(())
}

/// Replaces the history of a record with the result of `change`, unless that is `None`.
///
/// `change` gets `None` if the record is missing or damaged. The new record then consists of the
/// history alone, and under a sequence's key it still counts as damaged.
pub(crate) fn change_history(
    store: &dyn SequenceStore,
    key: &str,
    change: impl Fn(Option<&History>, &Entry) -> Result<Option<History>, Error>,
) -> Result<(), Error> {
    update(store, key, TIMEOUT, |entry| {
        let Some(history) = change(History::from_entry(entry)?.as_ref(), entry)? else {
            return Ok(Decision::Keep(()));
        };

        let text = match intact_record(entry)? {
            Some(record) => encode(&Record { history, ..record })?,
            None => encode(&history)?,
        };
        Ok(Decision::Write(text, ()))
    })
}

/// The record in `entry`, if it is the intact record of the sequence that belongs there.
pub(crate) fn intact_record(entry: &Entry) -> Result<Option<Record>, Error> {
    Ok(match decode::<Record>(entry)? {
        Decoded::Intact(record) if key(&record.name) == entry.key => Some(record),
        _ => None,
    })
}

/// Returns whether the store has a record under this key, or knows that one was removed.
pub(crate) const fn has_existed(entry: &Entry) -> bool {
    entry.text.is_some() || entry.was_removed
}
