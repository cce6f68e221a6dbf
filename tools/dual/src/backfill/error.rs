//! Why the backfill failed.

use std::error::Error;
use std::fmt;

use crate::{MintError, PhaseError, Stale};

/// An error from the backfill, or from the operator's `advance` or `rollback`. `E` is the store's error type.
#[derive(Debug)]
#[non_exhaustive]
pub enum BackfillError<E> {
    /// An operation on the store failed.
    Store(E),
    /// A generator failed to produce an id.
    Mint(MintError),
    /// The phase record cannot be read, does not allow a pass, or has moved since the pass began.
    Phase(PhaseError),
    /// In `verified` or later, a reference's old and new ids do not belong to the same record. Only
    /// the app knows which one is right.
    Conflict {
        /// The reference's location, formatted with `Debug`.
        reference: String,
    },
    /// The store's `find` or `find_many` returned a record that does not have the requested id.
    WrongRecord {
        /// The record's location, formatted with `Debug`.
        record: String,
    },
    /// A pass before `reading-new` found a reference with only a new id. An instance before `dual-write`,
    /// or a job without `Dual`, may have cleared it. But it is valid if the app was in `swapped` or
    /// later, and then skipped the passes of a rollback or lost its phase record. The reference is
    /// unchanged, and its target has both ids.
    LoneNewId {
        /// The reference's location, formatted with `Debug`.
        reference: String,
    },
    /// The pass in `old-writes-stopped` found a record or reference that lacks its new id, or a
    /// reference whose ids disagree. That pass repairs nothing.
    Incomplete {
        /// The entry's location, formatted with `Debug`.
        entry: String,
    },
    /// More references than [expected](crate::Backfill::max_dangling) have neither a target nor a
    /// new id. From `old-writes-stopped` on, they read as cleared.
    Dangling {
        /// The number of such references.
        count: u64,
        /// The location of the first, formatted with `Debug`.
        reference: String,
    },
    /// A whole pass read no record and no reference. It does not count as clean, because the job
    /// may be reading the wrong table or key prefix.
    NothingRead,
    /// The store's `find_many` did not return one answer for each lookup.
    WrongCount {
        /// The number of lookups that were requested.
        lookups: usize,
        /// The number of results that the store returned.
        answers: usize,
    },
    /// Each of the [allowed passes](crate::Backfill::max_passes) found something to repair.
    NoCleanPass {
        /// The number of passes that found something to repair.
        passes: u32,
        /// The location of an entry that needed repair in the last pass, formatted with `Debug`.
        entry: String,
    },
    /// The caller stopped [`run`](crate::Backfill::run) before a pass was clean.
    Stopped,
}

impl<E> From<PhaseError> for BackfillError<E> {
    fn from(error: PhaseError) -> Self {
        Self::Phase(error)
    }
}

impl<E> From<Stale> for BackfillError<E> {
    fn from(stale: Stale) -> Self {
        Self::Mint(MintError::Stale(stale))
    }
}

impl<E: fmt::Display> fmt::Display for BackfillError<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Store(error) => write!(f, "the store failed during the backfill: {error}"),
            Self::Mint(error) => error.fmt(f),
            Self::Phase(error) => error.fmt(f),
            Self::Conflict { reference } => write!(
                f,
                "the old and new ids of the reference {reference} do not belong to one record; \
                 stop any job that writes without `Dual`, and write the reference again with \
                 `set_reference`"
            ),
            Self::WrongRecord { record } => write!(
                f,
                "`find` returned the record {record}, which does not have the requested id; check \
                 the store's index"
            ),
            Self::LoneNewId { reference } => write!(
                f,
                "the reference {reference} has only a new id. If the phase record was created again \
                 or restored, delete it and import the real phase. Otherwise the app has usually cleared \
                 the reference. Declare `LoneNewIdsWereCleared` in this phase, but only if the app \
                 never reached swapped or has left it by `rollback`; a false declaration loses \
                 valid references. In doubt, write the reference again with `set_reference`"
            ),
            Self::Incomplete { entry } => write!(
                f,
                "{entry} lacks its new id, or has ids that disagree; stop any job that writes \
                 without `Dual`, use `rollback` to return to swapped, and `advance` again"
            ),
            Self::Dangling { count, reference } => write!(
                f,
                "references without a target and without a new id read as cleared after swapped, \
                 and the pass found {count}, such as {reference}; check that the store looks for \
                 their targets among the right records. Set max-dangling to {count} only if those \
                 targets were deleted; otherwise the references are lost"
            ),
            Self::NothingRead => f.write_str(
                "the pass read no record; check that `page` reads the app's table or key prefix. \
                 Declare `StoreIsEmpty` only if the app has no records; otherwise their references are lost",
            ),
            Self::WrongCount { lookups, answers } => write!(
                f,
                "`find_many` returned {answers} answers for {lookups} lookups; return one for each \
                 lookup, even if its id is repeated or has no record"
            ),
            Self::NoCleanPass { passes, entry } => write!(
                f,
                "pass {passes} still found missing or stale ids, such as {entry}; check that every \
                 writer follows the phase, and that the store can replace this entry"
            ),
            Self::Stopped => {
                f.write_str("the backfill was stopped before a pass was clean; run it again")
            }
        }
    }
}

/// The message includes the store's error. `E` does not have to implement `Error`, so it can be a
/// boxed error.
impl<E: fmt::Debug + fmt::Display> Error for BackfillError<E> {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        match self {
            Self::Mint(error) => error.source(),
            Self::Phase(error) => error.source(),
            _ => None,
        }
    }
}
