//! Decides whether a store may have lost writes. Leases, the reserve and sequences all act on this
//! verdict, and `idgen store check` and `idgen store recover` report it.
//!
//! To a server, a crash and a restore of its files look the same. With `durable=true`, the operator
//! declares that such a change loses no writes. Only three things override that: a process that
//! proves a loss, a recognised restore, and server settings that can lose writes.

/// What a server shows about the time since a record was written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Sign {
    /// The server has the same [identity](crate::remote::Incarnation::server).
    None,
    /// The server has another identity: it has crashed, failed over or restarted, or its files were
    /// restored.
    Change,
    /// Like `Change`, and the server's settings before or after it can lose writes.
    UnsafeChange,
    /// The server has loaded a dump, or was recovered to a point in time.
    Restore,
}

/// What a store has kept of the writes to a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Verdict {
    /// There is no sign of a loss.
    Kept,
    /// The server has changed, and the operator has declared that it keeps every write.
    Trusted,
    /// The server has changed, and may have lost writes.
    Unknown,
    /// The server has changed, and its settings no longer fit the operator's declaration.
    Unsafe,
    /// The records come from a backup, which is complete only if no process wrote after it.
    Restored,
    /// A process was granted more than the store shows.
    Lost,
}

impl Verdict {
    /// `is_durable` is the address's `durable=true`. `is_proven` tells whether this process has
    /// proven a loss, or has found another process's record of such a proof.
    #[must_use]
    pub const fn of(sign: Sign, is_durable: bool, is_proven: bool) -> Self {
        match sign {
            _ if is_proven => Self::Lost,
            Sign::None => Self::Kept,
            Sign::Change if is_durable => Self::Trusted,
            Sign::Change => Self::Unknown,
            Sign::UnsafeChange => Self::Unsafe,
            Sign::Restore => Self::Restored,
        }
    }

    /// Whether new windows must begin after all that the store may have forgotten. That costs only
    /// a wait, so no declaration of an operator prevents it.
    #[must_use]
    pub const fn delays_windows(self) -> bool {
        !matches!(self, Self::Kept)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durable_decides_only_what_a_plain_change_means() {
        for (sign, usual, durable) in [
            (Sign::None, Verdict::Kept, Verdict::Kept),
            (Sign::Change, Verdict::Unknown, Verdict::Trusted),
            (Sign::UnsafeChange, Verdict::Unsafe, Verdict::Unsafe),
            (Sign::Restore, Verdict::Restored, Verdict::Restored),
        ] {
            assert_eq!([false, true].map(|it| Verdict::of(sign, it, false)), [usual, durable]);
            assert_eq!([false, true].map(|it| Verdict::of(sign, it, true)), [Verdict::Lost; 2]);
            assert_eq!(durable.delays_windows(), sign != Sign::None);
        }
    }
}
