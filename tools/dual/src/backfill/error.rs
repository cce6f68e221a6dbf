//! Why the backfill failed.

use std::error::Error;
use std::fmt;

use crate::{MintError, Phase, PhaseError};

/// Why the backfill failed. `E` is the store's error.
#[derive(Debug)]
#[non_exhaustive]
pub enum BackfillError<E> {
    /// The store failed.
    Store(E),
    /// A generator made no id.
    Mint(MintError),
    /// The phase has no backfill, or it has changed.
    Phase(PhaseError),
    /// From `verified` on, the two ids of a reference do not belong to one record. Only the app
    /// knows which is right.
    Conflict {
        /// The reference's location, as `Debug` prints it.
        reference: String,
    },
    /// The store's `find` returned a record that lacks the id that was asked for.
    WrongRecord {
        /// The record's location, as `Debug` prints it.
        record: String,
    },
    /// The store has recorded another phase than that of the pass. The page has changed nothing.
    OtherPhase {
        /// The phase of the pass.
        phase: Phase,
        /// The phase in the store.
        recorded: Phase,
    },
    /// Before `verified`, a record has only a new id. So the app has been in `old-writes-stopped`,
    /// and the phase of the pass is stale. The page has changed nothing.
    LaterRecord {
        /// The phase of the pass.
        phase: Phase,
        /// The record's location, as `Debug` prints it.
        record: String,
    },
    /// The store's `find_many` did not return one answer for each lookup.
    WrongCount {
        /// The number of lookups.
        lookups: usize,
        /// The number of answers.
        answers: usize,
    },
    /// Each of the [allowed passes](crate::Backfill::max_passes) found something to repair.
    NoCleanPass {
        /// The number of these passes.
        passes: u32,
        /// The location of an entry that the last pass found, as `Debug` prints it.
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

impl<E: fmt::Display> fmt::Display for BackfillError<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Store(error) => write!(f, "the store failed during the backfill: {error}"),
            Self::Mint(error) => error.fmt(f),
            Self::Phase(error) => error.fmt(f),
            Self::Conflict { reference } => write!(
                f,
                "the old and new ids of the reference {reference} do not belong to one record; \
                 write it again with `set_reference`"
            ),
            Self::WrongRecord { record } => write!(
                f,
                "`find` returned the record {record}, which does not have the requested id; check \
                 the store's index"
            ),
            Self::OtherPhase { phase, recorded } => write!(
                f,
                "the pass is in {phase}, but the store has recorded {recorded}; set the job to the \
                 app's phase, and start another pass"
            ),
            Self::LaterRecord { phase, record } => write!(
                f,
                "the pass is in {phase}, but the record {record} has only a new id, as in \
                 old-writes-stopped; set the job to the app's phase, or if the app was rolled back, \
                 first run the passes in swapped and reading-new"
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

/// The message includes the store's. `E` need not be an `Error`, so that it can be a boxed one.
impl<E: fmt::Debug + fmt::Display> Error for BackfillError<E> {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        match self {
            Self::Mint(error) => error.source(),
            _ => None,
        }
    }
}
