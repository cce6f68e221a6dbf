//! Defines the interface of a store for sequences. A store reads, compares and replaces lines of
//! text.

use core::fmt;

use idgen_core::UnixTime;

use crate::error::Error;
use crate::served::Server;

/// A place for the records of sequences.
///
/// Implementations can rely on these properties:
///
/// - A key has at most 49 characters, all of which are `a` to `z`, digits or `-`.
/// - A record is one line of at most 1,000 bytes.
/// - No two writes have the same text.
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
