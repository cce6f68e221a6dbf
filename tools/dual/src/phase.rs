//! Defines the phases of a migration, and what an app does in each.
//!
//! **Invariant:** what an app does in one phase also works while the database is in the phase
//! before or after it. So the instances of an app need not change phase at the same moment.

use std::fmt;
use std::str::FromStr;

/// The phase of a migration. An earlier phase compares as less than a later phase.
///
/// Each variant describes how the app behaves, and what holds for its data. With
/// [`Dual`](crate::Dual), the operator stops only in `planned`, `verified`, `swapped` and
/// `contracted`. `idgen-migrate` also changes a SQL database's schema in these phases, as
/// `docs/guides/migration.md` in the repository describes.
///
/// # Example
/// ```
/// use idgen_dual::{Phase, Reads, Writes};
///
/// let phase: Phase = "dual-write".parse()?;
/// assert_eq!((phase.writes(), phase.reads()), (Writes::Both, Reads::Old));
/// assert_eq!(phase.next(), Some(Phase::Backfilling));
/// assert!(Phase::Contracted.previous().is_none()); // the old ids are gone
/// # Ok::<(), idgen_dual::UnknownPhase>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(feature = "serde", serde(rename_all = "kebab-case"))]
pub enum Phase {
    /// The migration exists, and the app uses only old ids.
    Planned,
    /// The store is being prepared for new ids. The app still uses only old ids.
    Expanded,
    /// The app writes both ids of every new record.
    DualWrite,
    /// The backfill is giving existing records and references their new ids.
    Backfilling,
    /// Every record and every reference has its new id.
    Backfilled,
    /// New ids are complete and indexed, so the app can follow a reference by its new id.
    Constrained,
    /// The new ids have been checked. The app still prefers the old ids.
    Verified,
    /// The app prefers the new ids, and gives them to clients.
    ReadingNew,
    /// The new id is a record's main id. The app still writes the old id too.
    Swapped,
    /// The app writes only the new id. The migration can still be rolled back.
    OldWritesStopped,
    /// References no longer have valid old ids, and the migration can no longer be rolled back.
    Contracted,
}

/// The ids that an app writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Writes {
    /// The app writes only the old id.
    Old,
    /// The app writes both the old and the new id.
    Both,
    /// The app writes only the new id.
    New,
}

/// The id that an app uses to find a row when it knows both.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reads {
    /// The app looks up rows by their old ids.
    Old,
    /// The app looks up rows by their new ids.
    New,
}

impl Phase {
    /// All phases, in order.
    pub const ALL: [Self; 11] = [
        Self::Planned,
        Self::Expanded,
        Self::DualWrite,
        Self::Backfilling,
        Self::Backfilled,
        Self::Constrained,
        Self::Verified,
        Self::ReadingNew,
        Self::Swapped,
        Self::OldWritesStopped,
        Self::Contracted,
    ];

    /// Returns the phase's name, in lower case with hyphens.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Planned => "planned",
            Self::Expanded => "expanded",
            Self::DualWrite => "dual-write",
            Self::Backfilling => "backfilling",
            Self::Backfilled => "backfilled",
            Self::Constrained => "constrained",
            Self::Verified => "verified",
            Self::ReadingNew => "reading-new",
            Self::Swapped => "swapped",
            Self::OldWritesStopped => "old-writes-stopped",
            Self::Contracted => "contracted",
        }
    }

    /// Returns the next phase, or `None` for `contracted`.
    #[must_use]
    pub fn next(self) -> Option<Self> {
        Self::ALL.iter().copied().find(|phase| *phase > self)
    }

    /// Returns the phase that a rollback leads to, or `None` for the first and the last phase.
    #[must_use]
    pub fn previous(self) -> Option<Self> {
        if self == Self::Contracted {
            return None;
        }
        Self::ALL.iter().copied().rev().find(|phase| *phase < self)
    }

    /// Returns which ids an app writes in this phase.
    #[must_use]
    pub fn writes(self) -> Writes {
        match self {
            Self::Planned | Self::Expanded => Writes::Old,
            Self::OldWritesStopped | Self::Contracted => Writes::New,
            _ => Writes::Both,
        }
    }

    /// Returns which id an app prefers for finding rows in this phase.
    #[must_use]
    pub fn reads(self) -> Reads {
        if self < Self::ReadingNew { Reads::Old } else { Reads::New }
    }

    /// Returns `true` if an app can rely on the old columns. This is `false` from
    /// `old-writes-stopped` on, because they could then be dropped at any moment. With
    /// [`Dual`](crate::Dual), that applies only to references: records keep their old ids.
    #[must_use]
    pub fn knows_old(self) -> bool {
        self < Self::OldWritesStopped
    }

    /// Returns `true` if an app can look up a row by its new id. This holds from `constrained` on,
    /// when every row has a new id and the column has an index.
    #[must_use]
    pub fn knows_new(self) -> bool {
        self >= Self::Constrained
    }

    /// Returns `true` if a store without triggers needs a clean [`Backfill`](crate::Backfill) pass
    /// in this phase, before the step to the adjacent phase `to`. To decide whether to run a pass,
    /// ask [the record](crate::PhaseRecord::needs_clean_pass), which also knows of imports and of
    /// earlier passes.
    #[must_use]
    pub fn needs_clean_pass(self, to: Self) -> bool {
        matches!(
            (self, to),
            (Self::Backfilling, Self::Backfilled)
                | (Self::Backfilled, Self::Constrained)
                | (Self::Constrained, Self::Verified)
                | (Self::Verified, Self::ReadingNew)
                | (Self::Swapped, Self::OldWritesStopped)
                | (Self::OldWritesStopped, Self::Contracted)
                | (Self::Swapped, Self::ReadingNew)
                | (Self::ReadingNew, Self::Verified)
        )
    }

    /// Returns `true` if the backfill of a store without triggers repairs ids in this phase.
    pub(crate) fn has_backfill(self) -> bool {
        (Self::Backfilling..=Self::Swapped).contains(&self)
    }

    /// Returns `true` if a pass can run in this phase. In `old-writes-stopped`, it only reads.
    pub(crate) fn has_pass(self) -> bool {
        self.has_backfill() || self == Self::OldWritesStopped
    }

    /// Returns `true` if entering this phase destroys data permanently.
    #[must_use]
    pub fn is_destructive(self) -> bool {
        self == Self::Contracted
    }
}

impl fmt::Display for Phase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl FromStr for Phase {
    type Err = UnknownPhase;

    fn from_str(name: &str) -> Result<Self, UnknownPhase> {
        let found = Self::ALL.into_iter().find(|phase| phase.name() == name);
        found.ok_or_else(|| UnknownPhase { name: name.into() })
    }
}

/// An error for a string that is not the name of a phase, or of a `Stage` in `idgen-migrate`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnknownPhase {
    name: String,
}

impl UnknownPhase {
    /// Creates the error. `idgen-migrate` also uses it for the stages of segments.
    #[doc(hidden)]
    #[must_use]
    pub fn new(name: &str) -> Self {
        Self { name: name.into() }
    }

    /// Returns the kind of error, which is always `Invalid`.
    #[must_use]
    pub const fn kind(&self) -> idgen_core::ErrorKind {
        idgen_core::ErrorKind::Invalid
    }
}

impl fmt::Display for UnknownPhase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "'{}' is not the name of a phase; choose one of", self.name)?;
        for (index, phase) in Phase::ALL.iter().enumerate() {
            let separator = if index == 0 { "" } else { "," };
            write!(f, "{separator} {phase}")?;
        }
        Ok(())
    }
}

impl std::error::Error for UnknownPhase {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn next_and_previous_follow_the_order_of_phases() {
        let mut phase = Phase::Planned;
        let mut seen = vec![phase];
        while let Some(next) = phase.next() {
            if next != Phase::Contracted {
                assert_eq!(next.previous(), Some(phase));
            }
            assert_eq!(next.name().parse(), Ok(next));
            phase = next;
            seen.push(phase);
        }
        assert_eq!(seen, Phase::ALL);
        assert_eq!((Phase::Planned.previous(), Phase::Contracted.previous()), (None, None));
        assert!("swap".parse::<Phase>().is_err());
    }

    /// An app instance may be one phase behind the database, or one phase ahead after a rollback.
    /// So instances in two neighbouring phases must be able to work together.
    #[test]
    fn apps_in_neighbouring_phases_are_compatible() {
        for pair in Phase::ALL.windows(2) {
            let [before, after] = [pair[0], pair[1]];
            // No instance stops writing an id that another instance still uses for reads.
            assert!(after.writes() != Writes::New || before.reads() == Reads::New);
            assert!(before.writes() != Writes::Old || after.reads() == Reads::Old);
            // No instance writes old ids alone while another instance writes new ids alone.
            assert!(!(before.writes() == Writes::Old && after.writes() == Writes::New));
        }
        // Instances must not use the new columns while these are being added (from `Planned` to
        // `Expanded`), nor the old columns while these are being dropped (after
        // `OldWritesStopped`).
        assert_eq!(Phase::Planned.writes(), Writes::Old);
        assert_eq!(Phase::Expanded.writes(), Writes::Old);
        assert!(!Phase::OldWritesStopped.knows_old());
    }
}
