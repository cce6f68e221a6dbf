//! The counts of a pass, and the entries that its messages name.

use std::fmt;

/// A pass names at most this many dangling references.
const NAMED_DANGLING: usize = 5;

/// The progress of one backfill pass, or the [totals](crate::Backfill::totals) of several.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Progress {
    /// The number of records and references that were read.
    pub checked: u64,
    /// The number of records and references that had a missing or stale id. In a clean pass, this
    /// is 0.
    pub found: u64,
    /// The number of records and references that the pass repaired. This is less than `found` if
    /// some had changed since they were read, or their batch failed.
    pub repaired: u64,
    /// The number of references whose target does not exist. They are left unchanged, and a clean
    /// pass may have some.
    pub dangling: u64,
    /// The number of repairs that erased a reference's new id, because the reference was cleared or
    /// its target was deleted.
    pub erased: u64,
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { checked, found, repaired, dangling, erased } = self;
        write!(f, "{checked} checked, {repaired} of {found} repaired, {dangling} dangling")?;
        if *erased > 0 {
            write!(f, ", {erased} erased")?;
        }
        Ok(())
    }
}

/// The progress of a pass, with some locations as `Debug` prints them.
#[derive(Debug, Default)]
pub(super) struct Tally {
    pub(super) progress: Progress,
    /// The first dangling references.
    pub(super) dangling: Vec<String>,
    /// Those of the pages that have succeeded, so that a retried page counts once.
    pub(super) stranded: Stranded,
    /// The last entry that needed a repair.
    pub(super) last_found: Option<String>,
    /// The totals of the earlier passes.
    earlier: Progress,
}

impl Tally {
    pub(super) fn start_next_pass(&mut self) {
        *self = Self { earlier: self.totals(), ..Self::default() };
    }

    /// Adds up the repairs of all passes. Each pass reads the same entries, so `checked` and
    /// `dangling` are those of the last one.
    pub(super) fn totals(&self) -> Progress {
        Progress {
            found: self.earlier.found + self.progress.found,
            repaired: self.earlier.repaired + self.progress.repaired,
            erased: self.earlier.erased + self.progress.erased,
            ..self.progress
        }
    }

    pub(super) fn count_dangling(&mut self, reference: &impl fmt::Debug) {
        self.progress.dangling += 1;
        if self.dangling.len() < NAMED_DANGLING {
            self.dangling.push(format!("{reference:?}"));
        }
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.totals().fmt(f)?;
        self.dangling.iter().try_for_each(|reference| write!(f, "\n  dangling: {reference}"))
    }
}

/// The dangling references that have no new id. They read as cleared once old ids are ignored.
#[derive(Clone, Debug, Default)]
pub(super) struct Stranded {
    pub(super) count: u64,
    /// The location of the first, as `Debug` prints it.
    pub(super) first: Option<String>,
}

impl Stranded {
    pub(super) fn add(&mut self, reference: &impl fmt::Debug) {
        self.count += 1;
        self.first.get_or_insert_with(|| format!("{reference:?}"));
    }
}
