//! Detects that a store may have lost writes to a record, in which case numbers could repeat.
//!
//! A store's *incarnation* is a string that changes whenever the store may have lost writes, as in a
//! restart or a failover. Each record notes the incarnation of its last write, so a difference shows
//! a possible loss. A loss is *proven* once a process has found that a write it remembers is gone.

use idgen_lease::verdict::{Sign, Verdict};
use serde::{Deserialize, Serialize};

use super::{Decoded, decode};
use crate::error::{Error, Loss};
use crate::store::{Entry, SequenceStore, random};

/// The incarnation that a record notes: that of the store, or a placeholder that differs from it.
/// It is stored as a plain string.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub(crate) enum Incarnation {
    /// What the store reported at the last write.
    Reported(String),
    /// The record was stopped as a precaution, because the server has
    /// [unsafe settings](Entry::is_unsafe). A proven loss also sets `stopped`, but notes the real
    /// incarnation. Earlier releases see only `stopped`.
    Unsafe,
    /// The record was created in a store that had been restored from a backup, or its own file was
    /// restored.
    Restored,
    /// Only for the store's own record: nobody has declared that the store was new when it got its
    /// first sequence. This also sets `stopped`, which is all that earlier releases see.
    Unconfirmed,
}

// Stored text: the placeholders are in the records of every release.
impl Incarnation {
    const UNSAFE: &str = "unsafe";
    pub(crate) const RESTORED: &str = "restored";
    const UNCONFIRMED: &str = "unconfirmed";

    /// Returns the store's incarnation at the time when it read `entry`.
    pub(crate) fn of(entry: &Entry) -> Self {
        entry.incarnation.clone().into()
    }

    /// Whether the store still had this incarnation when it read `entry`.
    pub(crate) fn is_current(&self, entry: &Entry) -> bool {
        self.as_str() == entry.incarnation
    }

    fn as_str(&self) -> &str {
        match self {
            Self::Reported(text) => text,
            Self::Unsafe => Self::UNSAFE,
            Self::Restored => Self::RESTORED,
            Self::Unconfirmed => Self::UNCONFIRMED,
        }
    }
}

impl From<String> for Incarnation {
    fn from(text: String) -> Self {
        match text.as_str() {
            Self::UNSAFE => Self::Unsafe,
            Self::RESTORED => Self::Restored,
            Self::UNCONFIRMED => Self::Unconfirmed,
            _ => Self::Reported(text),
        }
    }
}

impl From<Incarnation> for String {
    fn from(incarnation: Incarnation) -> Self {
        incarnation.as_str().into()
    }
}

/// The fields that reveal lost writes. They are part of each sequence's record. The store also has
/// one record about itself, with only these fields.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct History {
    /// A random number above 0 that identifies the *term*. A new term begins when the record is
    /// created, and whenever an operator sets the sequence.
    pub(crate) term: u64,
    /// Whether an operator began this term. If not, a program created the record on first use.
    pub(crate) by_operator: bool,
    /// Whether a process has seen that the store lost writes, or has unsafe settings.
    pub(crate) stopped: bool,
    /// The store's incarnation at the last write.
    pub(crate) incarnation: Incarnation,
    /// The store's [last restore](Entry::restore) at the last write. Earlier releases of idgen drop
    /// this field when they rewrite the record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) restore: Option<u64>,
    /// A new random number for each write. It makes the record's text change with every write, even
    /// if all other fields return to earlier values.
    pub(crate) stamp: u64,
    /// Set if the record takes part in a move to another store.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) seal: Option<Seal>,
    /// The `stamp` of the sealed record that a move has copied into this record. A repeated move
    /// skips the record, and so does not stop a sequence that an operator has set since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) origin: Option<u64>,
    /// When the loss was recorded, in Unix seconds. Only the store's own record has this, and only
    /// if the loss also makes the leases of node ids wait. A recovery compares it with the losses
    /// that each namespace has recorded, to avoid a second wait. Earlier versions of idgen drop it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) noticed: Option<u64>,
}

/// The part that a record plays in a move to another store. Only the module `moving` sets it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Seal {
    /// The record is in the source of a move, and is final.
    Sealed,
    /// Like `Sealed`, and the target has all sequences. Only for the store's own record.
    Copied,
    /// The store is the target of an unfinished move. Only for the store's own record.
    Receiving,
}

impl Seal {
    /// The error for a process that wants to use the record.
    pub(crate) fn refusal(self) -> Error {
        match self {
            Self::Sealed | Self::Copied => Error::Moved,
            Self::Receiving => Error::unavailable(
                "a move of sequences into this store has not finished; if `idgen store move` was \
                 interrupted, run it again",
            ),
        }
    }
}

impl History {
    /// The fields of a record that a program creates, because it found none.
    pub(crate) fn begun_by_first_use(entry: &Entry) -> Result<Self, Error> {
        let term = random()?;
        Ok(Self {
            term,
            by_operator: false,
            stopped: false,
            incarnation: Incarnation::of(entry),
            restore: entry.restore,
            stamp: term,
            seal: None,
            origin: None,
            noticed: None,
        })
    }

    /// The fields for a record whose history a server keeps to itself.
    pub(crate) const fn unknown() -> Self {
        Self {
            term: 1,
            by_operator: true,
            stopped: false,
            incarnation: Incarnation::Reported(String::new()),
            restore: None,
            stamp: 1,
            seal: None,
            origin: None,
            noticed: None,
        }
    }

    /// A new record about a store that has none.
    ///
    /// If the store was restored from a backup, that backup may predate all its sequences. The
    /// record then gets a placeholder and no `restore`, so that its verdict reports the restore.
    pub(crate) fn of_store_without_record(
        store: &dyn SequenceStore,
        entry: &Entry,
    ) -> Result<Self, Error> {
        let new = Self::begun_by_first_use(entry)?;
        Ok(if entry.restore.is_some() {
            Self { incarnation: Incarnation::Restored, restore: None, ..new }
        } else if store.is_new_if_blank() && store.entries()?.is_empty() {
            new
        } else {
            new.marked_unconfirmed()
        })
    }

    /// The fields of a new term that an operator begins. Only `origin` is kept from the old record.
    pub(crate) fn begun_by_operator(entry: &Entry) -> Result<Self, Error> {
        let origin = Self::from_entry(entry)?.and_then(|old| old.origin);
        Ok(Self { by_operator: true, origin, ..Self::begun_by_first_use(entry)? })
    }

    /// The fields of the record in `entry`, or `None` if the record is missing or damaged.
    pub(crate) fn from_entry(entry: &Entry) -> Result<Option<Self>, Error> {
        Ok(match decode(entry)? {
            Decoded::Intact(history) => Some(history),
            Decoded::Missing | Decoded::Damaged => None,
        })
    }

    /// Whether the record is in the source of a move.
    pub(crate) const fn is_sealed(&self) -> bool {
        matches!(self.seal, Some(Seal::Sealed | Seal::Copied))
    }

    /// Whether a process has recorded its proof of a loss.
    pub(crate) fn has_proven_loss(&self) -> bool {
        self.stopped && !matches!(self.incarnation, Incarnation::Unsafe | Incarnation::Unconfirmed)
    }

    pub(crate) fn is_unconfirmed(&self) -> bool {
        self.incarnation == Incarnation::Unconfirmed
    }

    /// Whether the server has changed since this record, which was read as `entry`, was written. A
    /// sealed record gets no more writes, so later incarnations cannot have lost any.
    pub(crate) fn is_outdated(&self, entry: &Entry) -> bool {
        !self.incarnation.is_current(entry) && !self.is_sealed()
    }

    /// What the store has kept of this record, which was read as `entry`.
    pub(crate) fn verdict(&self, entry: &Entry, is_durable: bool) -> Verdict {
        let is_restored = self.incarnation == Incarnation::Restored
            || (entry.restore.is_some() && entry.restore != self.restore);

        // If the incarnation has changed, pick the most serious explanation that applies.
        let sign = if !self.is_outdated(entry) {
            Sign::None
        } else if is_restored {
            Sign::Restore
        } else if entry.is_unsafe || self.incarnation == Incarnation::Unsafe {
            Sign::UnsafeChange
        } else {
            Sign::Change
        };
        Verdict::of(sign, is_durable, self.has_proven_loss())
    }

    /// Why the [verdict](Self::verdict) stops the sequence, if it does.
    pub(crate) fn loss(&self, store: &dyn SequenceStore, entry: &Entry) -> Option<Loss> {
        if self.is_unconfirmed() {
            return Some(Loss::Unconfirmed);
        }
        match self.verdict(entry, store.is_durable()) {
            Verdict::Restored if entry.was_rewound => Some(Loss::Rewound),
            verdict => Loss::from_verdict(verdict),
        }
    }

    /// The fields for the next write in the same term.
    pub(crate) fn for_next_write(&self, entry: &Entry) -> Result<Self, Error> {
        Ok(Self {
            // A stop for unsafe settings ends with this write. A stop for a proven loss stays.
            stopped: self.has_proven_loss(),
            incarnation: Incarnation::of(entry),
            restore: entry.restore,
            stamp: random()?,
            seal: None,
            ..*self
        })
    }

    /// The fields for a write that keeps the record stopped after the settings are corrected.
    pub(crate) fn marked_unsafe(&self) -> Result<Self, Error> {
        Ok(Self { stopped: true, incarnation: Incarnation::Unsafe, stamp: random()?, ..*self })
    }

    /// The same fields, for a store that may be new or may have been emptied.
    pub(crate) fn marked_unconfirmed(self) -> Self {
        Self { stopped: true, incarnation: Incarnation::Unconfirmed, ..self }
    }

    /// The fields for a write that tells all other processes about a loss.
    pub(crate) fn marked_stopped(&self, entry: &Entry) -> Result<Self, Error> {
        Ok(Self { stopped: true, ..self.for_next_write(entry)? })
    }

    /// Whether the record was lost and then created again on first use.
    ///
    /// `known_term` is the term that this process saw earlier. Only an operator may replace an
    /// existing term. So if a program began a new term, that program must have found the record
    /// missing.
    pub(crate) const fn is_recreated(&self, known_term: u64) -> bool {
        self.term != known_term && !self.by_operator
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reference_incarnations_are_stored_as_plain_strings() {
        for (incarnation, json) in [
            (Incarnation::Reported("7:1".into()), r#""7:1""#),
            (Incarnation::Unsafe, r#""unsafe""#),
            (Incarnation::Restored, r#""restored""#),
            (Incarnation::Unconfirmed, r#""unconfirmed""#),
        ] {
            assert_eq!(serde_json::to_string(&incarnation).unwrap(), json);
            assert_eq!(serde_json::from_str::<Incarnation>(json).unwrap(), incarnation);
        }
    }
}
