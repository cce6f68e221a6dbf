//! The steps of the `Fleet` model, and the words in which a counterexample tells them.

use std::fmt;

use super::Loss;
use super::client::Call;
use super::command::Step;
use crate::lease::name;

const STORES: [&str; 2] = ["source", "target"];

/// What can happen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// True time advances by one tick.
    Pass,
    /// The present state of a store is kept, and the next loss returns to it.
    Backup(Loss),
    /// A store returns to the state that was kept.
    Lose(Loss),
    /// The first or second run of the operator's command takes a step.
    Command(usize, Step),
    /// A client calls its store.
    Client(usize, Call),
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Pass => write!(f, "a tick passes"),
            Self::Backup(Loss::Restore) => write!(f, "a backup is made"),
            Self::Backup(loss) => write!(f, "the {}'s replica falls behind", STORES[loss.store()]),
            Self::Lose(Loss::Restore) => write!(f, "the backup is restored"),
            Self::Lose(loss) => write!(f, "the replica replaces the {}", STORES[loss.store()]),
            Self::Command(run, step) => write!(f, "run {} {step}", run + 1),
            Self::Client(client, call) => write!(f, "{} {call}", name(client)),
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match *self {
            Self::Seal => "seals the source",
            Self::Close => "closes the target",
            Self::Leave => "records that the fleet has left the source",
            Self::Fence(store) => return write!(f, "fences the {}'s namespace", STORES[store]),
            Self::Confirm => "finishes with the source",
            Self::Read => "reads the source's mark and clock",
            Self::Copy => "copies the mark",
            Self::Wait => "makes the target wait",
            Self::Open => "opens the target",
            Self::Narrow => "takes the node id out of the source's range",
            Self::Settle => "waits until the source's windows have ended",
            Self::Skip => "makes the target skip the past",
            Self::Widen => "adds the node id to the target's range",
        })
    }
}

impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::ReadNamespace => write!(f, "reads the namespace's record"),
            Self::ReadFleet => write!(f, "reads the fleet's record"),
            Self::Record => write!(f, "records an incarnation"),
            Self::Refused => write!(f, "is refused a window"),
            Self::Check(start, end) => write!(f, "has the window {start}..{end} checked"),
            Self::Grant(start, end) => write!(f, "is granted the window {start}..{end}"),
        }
    }
}
