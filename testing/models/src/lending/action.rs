//! The steps of the `Lending` model.

use std::fmt;

use super::job::{Answer, Step, Task};
use crate::lease::name;

/// What can happen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// True time advances by one tick.
    Pass,
    /// True time advances to the end of the wait that follows a loss.
    EndWait,
    /// The records are copied to a backup, or to a server that then falls behind.
    Backup,
    /// The store loses all writes since the backup, and a new incarnation begins.
    Lose,
    /// The direct holder takes this node id, and gets a window.
    Hold(usize),
    /// The direct holder gives back its whole window.
    GiveBack,
    /// A borrower sends a new request.
    Ask {
        /// The borrower.
        borrower: usize,
        /// The request's index.
        request: usize,
    },
    /// The second borrower begins as a clone of the first.
    Clone,
    /// A borrower stops, and sends its release.
    Release(usize),
    /// The store carries out the release.
    ArriveRelease,
    /// A replica takes a step.
    Serve {
        /// The step.
        step: Step,
        /// The borrower that receives the step's answer. `None` if the answer is lost.
        to: Option<usize>,
    },
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Pass => write!(f, "a tick passes"),
            Self::EndWait => write!(f, "the wait after the loss passes"),
            Self::Backup => write!(f, "the records are copied to a backup"),
            Self::Lose => write!(f, "the store loses all writes that are in no backup"),
            Self::Hold(node) => write!(f, "a direct holder gets a window of node id {node}"),
            Self::GiveBack => write!(f, "the direct holder gives back its window"),
            Self::Ask { borrower, request } => {
                write!(f, "{} sends request {request}", name(borrower))
            }
            Self::Clone => write!(f, "{} is cloned as {}", name(0), name(1)),
            Self::Release(borrower) => write!(f, "{} stops, and sends its release", name(borrower)),
            Self::ArriveRelease => write!(f, "the store carries out the release"),
            Self::Serve { step, to } => describe(step, to, f),
        }
    }
}

fn describe(step: Step, to: Option<usize>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    write!(f, "for request {}, a replica ", step.request)?;
    match (step.done.map(|job| job.task), step.next.map(|job| job.task)) {
        (Some(Task::Acquire(read)), _) => write!(f, "tries to take node id {}", read.node)?,
        (Some(Task::Update(_, mark)), _) => write!(f, "tries to write the mark {mark}")?,
        (None, Some(Task::Read)) => write!(f, "reads the incarnation")?,
        (None, Some(Task::Update(_, mark))) => write!(f, "prepares to write the mark {mark}")?,
        _ => write!(f, "reads the records")?,
    }
    match (step.answer, to) {
        (Some(Answer::Window { ticket, from }), Some(to)) => {
            write!(f, ", and {} gets the window {from}..{}", name(to), ticket.record.mark)
        }
        (Some(Answer::Refused), Some(to)) => write!(f, ", and {} is refused", name(to)),
        (Some(_), None) => write!(f, ", and its answer is lost"),
        (None, _) => Ok(()),
    }
}
