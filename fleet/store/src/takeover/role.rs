//! Decides whether a takeover may stop a counter on this server.
//!
//! A replica has only a copy of the counter. If idgen stopped that copy, the primary would keep
//! issuing the numbers that the new sequence issues too.

use super::report::Mode;
use crate::client::Fault;

/// What a server shows about its place in a replication.
#[derive(Clone, Copy)]
pub(super) enum Role {
    /// The server is writable, and shows no source.
    Primary,
    /// A Redis replica, or a read-only SQL server that replicates from another.
    Replica,
    /// A replica that has stopped replicating, or a primary that an operator has frozen.
    ReadOnly,
    /// A writable replica, or one of two primaries that replicate each other.
    Replicating,
    /// A read-only server in a pair of primaries. It is either the passive one, or the active one
    /// that an operator has frozen; idgen cannot tell which.
    ReadOnlyHalf,
}

const REPLICA: &str = "the server is a replica, so its primary would keep issuing the counter's \
    numbers; use the address of the primary, or if this is the active one of several primaries, pause \
    its replication first";

impl Role {
    pub(super) const fn of_database(is_read_only: bool, is_replicating: bool) -> Self {
        match (is_read_only, is_replicating) {
            (false, false) => Self::Primary,
            (true, true) => Self::Replica,
            (true, false) => Self::ReadOnly,
            (false, true) => Self::Replicating,
        }
    }

    /// Fails if the takeover would change a replica. A counter that `was_stopped` needs no change.
    pub(super) fn check(self, mode: Mode, was_stopped: bool) -> Result<(), Fault> {
        match self {
            Self::Replica if mode == Mode::Stop && !was_stopped => Err(REPLICA.into()),
            _ => Ok(()),
        }
    }

    /// Returns [`Report::warnings`](super::Report::warnings).
    pub(super) fn warnings(self) -> Vec<String> {
        let fact = match self {
            Self::Primary => return Vec::new(),
            Self::Replica => "is a replica",
            Self::ReadOnly => "is read-only",
            Self::Replicating => "replicates from another one",
            Self::ReadOnlyHalf => "is a read-only one of two primaries",
        };
        vec![format!(
            "the old counter's server {fact}; if clients take its numbers from another server, \
             stop the counter there, or the new sequence will repeat them"
        )]
    }
}
