//! Decides whether a takeover may stop a counter on this server.
//!
//! A replica has only a copy of the counter. If idgen stopped that copy, the primary would keep
//! issuing the numbers that the new sequence issues too.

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

    /// Fails if the takeover would change a replica, or a server that may be one unless the operator
    /// has declared it the primary.
    pub(super) fn check(self, is_declared_primary: bool) -> Result<(), Fault> {
        let fact = match self {
            Self::Replica => return Err(REPLICA.into()),
            _ if is_declared_primary => return Ok(()),
            Self::Primary => return Ok(()),
            Self::ReadOnly => "is read-only (read_only or default_transaction_read_only is on)",
            Self::Replicating => "replicates from another one",
            Self::ReadOnlyHalf => "is a read-only one of two primaries",
        };
        let why = format!(
            "the server {fact}, so clients may take the counter's numbers from another server; use \
             the address of the primary; only if clients take them from no other server, add \
             --primary, or the new sequence repeats them"
        );
        Err(why.into())
    }
}
