//! Why the phase record could not be read or changed.

use std::error::Error;
use std::fmt;

use idgen_core::ErrorKind;

use crate::Phase;

/// An error returned when the phase record cannot be read, a change to it is not allowed, or a
/// backfill pass cannot continue.
#[derive(Debug)]
#[non_exhaustive]
pub enum PhaseError {
    /// The store of the phase record failed.
    Store(Box<dyn Error + Send + Sync>),
    /// The store has no phase record.
    Missing,
    /// The store already has a phase record.
    Exists {
        /// The phase in that record.
        phase: Phase,
    },
    /// The stored text is not a phase record that this version can read.
    Unreadable {
        /// The stored text.
        text: String,
    },
    /// The record does not continue the one that this process has read before. It was restored from
    /// a backup, or lost and imported again.
    Replaced,
    /// The staleness limit is zero, so no instance could ever use the phase.
    ZeroLimit,
    /// The requested phase is more than one step away, or the current phase is `contracted`.
    Unreachable {
        /// The current phase.
        from: Phase,
        /// The requested phase.
        to: Phase,
    },
    /// The operator has declared `swapped` final.
    Final,
    /// Only `swapped` can be declared final.
    NotSwapped {
        /// The current phase.
        phase: Phase,
    },
    /// Instances may still be using the previous phase.
    Unsettled {
        /// The current phase.
        phase: Phase,
    },
    /// The record was imported, and processes that do not follow it may still be running.
    Unconfirmed,
    /// The step needs a clean backfill pass, and the current phase has had none.
    NeedsCleanPass {
        /// The current phase.
        from: Phase,
        /// The requested phase.
        to: Phase,
    },
    /// `advance` was given an earlier phase, or `rollback` a later one.
    WrongDirection {
        /// The current phase.
        from: Phase,
        /// The requested phase.
        to: Phase,
    },
    /// The backfill does not run in this phase.
    NoBackfill {
        /// The phase in which the backfill was attempted.
        phase: Phase,
    },
    /// The phase has changed since the pass or the wait began.
    Changed,
    /// The pass has not reached the last page, or it was resumed from a cursor.
    PartialPass,
    /// The pass found missing or stale ids.
    UncleanPass,
}

impl PhaseError {
    /// Returns the kind of error, which tells you whether to retry.
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        match self {
            Self::Store(_) => ErrorKind::Unavailable,
            Self::Missing | Self::Unreadable { .. } | Self::Replaced | Self::Unconfirmed => {
                ErrorKind::Refused
            }
            _ => ErrorKind::Invalid,
        }
    }
}

impl fmt::Display for PhaseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Store(error) => write!(f, "cannot access the phase record: {error}"),
            Self::Missing => f.write_str(
                "the store has no phase record; check the store's address and the migration's \
                 name. If the migration has begun, `import` its phase. Use `create` \
                 only if no new id was ever written, or references can be lost",
            ),
            Self::Exists { phase } => write!(
                f,
                "the store already has a phase record, in {phase}; continue with `advance`"
            ),
            Self::Unreadable { text } => write!(
                f,
                "cannot read the phase record '{text}'; check that nothing else uses its key, and \
                 that no newer version of idgen wrote it"
            ),
            Self::Replaced => f.write_str(
                "the phase record is older than one that this process has read, or was imported \
                 again; check that the store reads from its primary. If the record was restored \
                 from a backup, delete it and import the current phase. After an import, restart \
                 this process",
            ),
            Self::ZeroLimit => f.write_str(
                "the staleness limit is zero; choose a longer one, or use `Dual::in_memory` with a \
                 `MemoryPhase`",
            ),
            Self::Unreachable { from: Phase::Contracted, to } => {
                write!(f, "cannot go from contracted to {to}, because contracted is final")
            }
            Self::Unreachable { from, to } => {
                write!(f, "cannot go from {from} to {to}; change one phase at a time")
            }
            Self::Final => f.write_str(
                "cannot leave swapped, because it was declared final and instances no longer \
                 follow changes in time",
            ),
            Self::NotSwapped { phase } => {
                write!(f, "only swapped can be declared final, but the phase is {phase}")
            }
            Self::Unsettled { phase } => write!(
                f,
                "{phase} is not settled, so instances may still use the previous phase; call \
                 `Operator::settle` first"
            ),
            Self::Unconfirmed => f.write_str(
                "the phase record was imported, and earlier instances or jobs may not follow it; \
                 replace or restart them all. Declare `NoEarlierProcessRuns` only after that, or \
                 references can be lost",
            ),
            Self::NeedsCleanPass { from, to } => write!(
                f,
                "cannot go from {from} to {to} without a clean pass in {from}; call \
                 `Backfill::run` first"
            ),
            Self::WrongDirection { from, to } if to < from => {
                write!(f, "the phase is already {from}; use `rollback` to return to {to}")
            }
            Self::WrongDirection { from, to } => {
                write!(f, "the phase is only {from}; use `advance` to reach {to}")
            }
            Self::NoBackfill { phase } => {
                write!(f, "passes run from backfilling through old-writes-stopped, not in {phase}")
            }
            Self::Changed => {
                f.write_str("the phase changed during the pass or the wait; start it again")
            }
            Self::PartialPass => {
                f.write_str("the pass has not read every page; run a full pass from the first page")
            }
            Self::UncleanPass => {
                f.write_str("the pass found missing or stale ids; repeat it until it finds none")
            }
        }
    }
}

impl Error for PhaseError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        match self {
            Self::Store(error) => Some(&**error),
            _ => None,
        }
    }
}
