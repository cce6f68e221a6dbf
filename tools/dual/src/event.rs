//! What the operator's `advance` and `rollback` report while they run.

use std::fmt;
use std::time::Duration;

use crate::{Phase, Progress};

/// A progress report from [`Operator::advance`](crate::Operator::advance) or
/// [`rollback`](crate::Operator::rollback). Display it for a log.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Event {
    /// The record is in this phase, and the operator begins to wait until all instances follow it.
    Settling {
        /// The current phase.
        phase: Phase,
        /// How long the wait takes.
        wait: Duration,
    },
    /// A pass has finished a page.
    Page {
        /// The current phase.
        phase: Phase,
        /// The counts of this pass so far.
        progress: Progress,
    },
    /// A pass was clean.
    Clean {
        /// The current phase.
        phase: Phase,
        /// The totals of this phase's passes, and a line for each of the first dangling references.
        report: String,
    },
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Settling { phase, wait } => {
                write!(f, "{phase}: waiting {wait:?} for all instances to follow")
            }
            Self::Page { phase, progress } => write!(f, "{phase}: {progress} so far"),
            Self::Clean { phase, report } => write!(f, "{phase}: {report}"),
        }
    }
}
