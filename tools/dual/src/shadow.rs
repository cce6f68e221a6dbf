//! Counts shadow reads: reads of one record by both of its ids.

use std::sync::atomic::{AtomicU64, Ordering};

/// The counts of a `Dual`'s shadow reads, which query one record by both of its ids.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ShadowReads {
    /// The number of reads in which both ids gave the same result.
    pub agreed: u64,
    /// The number of reads in which the results differed, or the second lookup failed.
    pub disagreed: u64,
    /// The number of reads that made no comparison, because only one id was known or allowed in the
    /// phase.
    pub unpaired: u64,
}

/// Any thread adds to these counters. They guard no other data, so relaxed ordering is enough.
#[derive(Debug, Default)]
pub(crate) struct Counters {
    agreed: AtomicU64,
    disagreed: AtomicU64,
    unpaired: AtomicU64,
}

impl Counters {
    pub(crate) fn count(&self, agrees: bool) {
        let counter = if agrees { &self.agreed } else { &self.disagreed };
        counter.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn count_unpaired(&self) {
        self.unpaired.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn totals(&self) -> ShadowReads {
        ShadowReads {
            agreed: self.agreed.load(Ordering::Relaxed),
            disagreed: self.disagreed.load(Ordering::Relaxed),
            unpaired: self.unpaired.load(Ordering::Relaxed),
        }
    }
}
