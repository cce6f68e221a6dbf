//! The interface of a store for sequences, and the loop that changes one of its records.
//!
//! A store keeps one line of text, a *record*, under each key, and offers compare-and-swap on it. It
//! does not understand the text. That is little enough for a folder, a SQL table, Redis, etcd and
//! ZooKeeper, and it keeps every rule about numbers in this crate.
//!
//! All writes go through [`update`], which reads, decides and swaps until no other process has come
//! between (optimistic concurrency control).

use core::fmt;
use core::time::Duration;

use idgen_core::UnixTime;
use idgen_core::clock::{Clock, SystemClock};

use crate::error::Error;
use crate::server::Server;

/// A place for the records of sequences.
///
/// Implementations can rely on these properties:
///
/// - A key has at most 49 characters, all of which are `a` to `z`, digits or `-`.
/// - A record is one line of at most 1,000 bytes.
/// - A record never returns to an earlier text. A write can repeat the current one.
pub trait SequenceStore: Send + Sync + fmt::Debug {
    /// Reads the record under `key`, together with the store's current
    /// [incarnation](Entry::incarnation): a string that changes whenever the store may have lost
    /// writes.
    ///
    /// # Errors
    /// [`Error::Unavailable`] if the store fails.
    fn read(&self, key: &str) -> Result<Entry, Error>;

    /// Compare-and-swap: atomically replaces the entry `read` with the record `text`. Returns
    /// `true` only if the record and the incarnation were still as in `read`, and the write is
    /// durable. After `false` the caller reads again and retries.
    ///
    /// # Errors
    /// [`Error::Unavailable`] if the store fails. The write may have happened or not.
    fn replace(&self, read: &Entry, text: &str) -> Result<bool, Error>;

    /// Reads all records, in any order, and the entries of [removed](Entry::was_removed) records.
    ///
    /// # Errors
    /// [`Error::Unavailable`] if the store fails.
    fn entries(&self) -> Result<Vec<Entry>, Error>;

    /// Reads the store's clock, which cycles and dated sequences need. The clock must be accurate
    /// to a second, and the result may be rounded down to a second.
    ///
    /// # Errors
    /// [`Error::Unavailable`] if the store fails. By default [`Error::BadValue`], for a store
    /// without a clock.
    fn now(&self) -> Result<UnixTime, Error> {
        let why = "this store has no clock; implement SequenceStore::now, or use a plain sequence";
        Err(Error::BadValue { why: why.into() })
    }

    /// Whether the store keeps every acknowledged write, even when its incarnation changes. A
    /// [restore](Entry::restore) stops its sequences all the same, and so do
    /// [unsafe settings](Entry::is_unsafe).
    fn is_durable(&self) -> bool {
        false
    }

    /// Whether a store without any record counts as new.
    ///
    /// A store that has lost its sequences looks the same. So by default, no sequence is created on
    /// first use until [`Sequences::confirm`](crate::Sequences::confirm) is called.
    fn is_new_if_blank(&self) -> bool {
        false
    }

    /// The server to ask for numbers, if the store is one and does not show its records.
    #[doc(hidden)]
    fn server(&self) -> Option<&dyn Server> {
        None
    }
}

/// What a store has under one key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Entry {
    /// The key.
    pub key: String,
    /// The record, if there is one.
    pub text: Option<String>,
    /// A string that changes whenever the store may have lost writes; at most 100 bytes.
    pub incarnation: String,
    /// The record's version, for stores that compare versions instead of strings.
    pub version: String,
    /// Whether the record is missing, and the store knows that it once existed.
    pub was_removed: bool,
    /// Identifies the last restore from a backup that the store has recognised, if there was one.
    /// A restore also changes the incarnation.
    pub restore: Option<u64>,
    /// Whether the server may have been promoted from a replica that lacked the latest writes.
    pub was_replica: bool,
    /// Whether the last [restore](Self::restore) was a recovery to a point in time, which discards
    /// all later writes. It matters only if the record [is outdated](crate::moving::is_outdated).
    pub was_rewound: bool,
    /// Whether the server's settings can lose writes, or could before its last restart.
    /// It matters only if the store [is durable](SequenceStore::is_durable), and the record
    /// [is outdated](crate::moving::is_outdated).
    pub is_unsafe: bool,
    /// Whether the entry may come from a replica that lags, and so proves no loss. The store refuses
    /// to replace such an entry, and prepares itself so that the next read is certain.
    #[doc(hidden)]
    pub is_provisional: bool,
    /// Whether the store could notice a restore of this record only once it is written again.
    pub(crate) needs_rewrite: bool,
}

impl Entry {
    /// An entry without a version.
    #[must_use]
    pub fn new(key: &str, text: Option<String>, incarnation: &str) -> Self {
        Self { key: key.into(), text, incarnation: incarnation.into(), ..Self::default() }
    }

    /// The same entry with a version.
    #[must_use]
    pub fn with_version(self, version: String) -> Self {
        Self { version, ..self }
    }

    /// The same entry with the store's last [restore](Self::restore).
    #[must_use]
    pub fn with_restore(self, restore: Option<u64>) -> Self {
        Self { restore, ..self }
    }
}

/// The longest random pause after a conflict with another writer.
const MAX_PAUSE_MICROS: u64 = 20_000;

/// What to do with a record that was just read. `T` is the result for the caller of [`update`].
pub(crate) enum Decision<T> {
    /// Leave the record as it is.
    Keep(T),
    /// Replace the record with this text. The result counts only if the write succeeds.
    Write(String, T),
}

impl<T> Decision<T> {
    pub(crate) fn write_if_some(text: Option<String>, result: T) -> Self {
        match text {
            Some(text) => Self::Write(text, result),
            None => Self::Keep(result),
        }
    }
}

/// Reads an entry, decides and writes. Starts again if another writer came first.
pub(crate) fn update<T>(
    store: &dyn SequenceStore,
    key: &str,
    timeout: Duration,
    decide: impl Fn(&Entry) -> Result<Decision<T>, Error>,
) -> Result<T, Error> {
    let begun = SystemClock.monotonic();
    let mut pause_micros = 500;
    loop {
        let entry = store.read(key)?;
        match decide(&entry)? {
            Decision::Keep(result) => return Ok(result),
            Decision::Write(text, result) => {
                if store.replace(&entry, &text)? {
                    return Ok(result);
                }
            }
        }

        if SystemClock.monotonic().saturating_sub(begun) >= timeout {
            let why = format!(
                "the record '{key}' could not be written within {timeout:?}, because the store is \
                 slow or other processes keep the record busy"
            );
            return Err(Error::unavailable(why));
        }

        // Another writer won. Retry with randomised exponential backoff.
        SystemClock.wait(Duration::from_micros(random()? % pause_micros));
        pause_micros = MAX_PAUSE_MICROS.min(2 * pause_micros);
    }
}

/// A random number above 0. It comes from the operating system, so a child of fork does not repeat
/// its parent's numbers.
pub(crate) fn random() -> Result<u64, Error> {
    getrandom::u64().map(|number| number.max(1)).map_err(Error::unavailable)
}
