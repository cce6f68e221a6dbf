//! Helpers that measure and rank unusual events in a set of ids, such as bursts and gaps.

use super::result::EventKind;

/// An id with its tick.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Point {
    pub(crate) tick: u64,
    pub(crate) word: u128,
}

/// A stretch of ids: its first id, its last id and its size. Depending on the kind of event, the
/// size is a number of ids or a number of ticks.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Extent {
    pub(super) size: u64,
    pub(super) from: Point,
    pub(super) to: Point,
}

impl Extent {
    /// The distance between two ids, in ticks.
    pub(super) fn between(from: Point, to: Point) -> Self {
        Self { size: from.tick.abs_diff(to.tick), from, to }
    }

    /// Appends a later extent.
    #[inline]
    pub(super) fn add(&mut self, later: &Self) {
        if self.size == 0 {
            self.from = later.from;
        }
        if later.size > 0 {
            self.size += later.size;
            self.to = later.to;
        }
    }
}

/// An unusual event in raw form. Its ids are still integers, and are formatted later for the
/// report.
#[derive(Clone, Copy, Debug)]
pub(super) struct Found {
    pub(super) kind: EventKind,
    pub(super) node: Option<u64>,
    pub(super) extent: Extent,
}

/// Keeps the largest events so far, in descending order of size.
#[derive(Debug)]
pub(super) struct Greatest {
    pub(super) found: Vec<Found>,
    room: usize,
}

impl Greatest {
    /// Keeps up to `room` events, and never more than 1,000.
    pub(super) fn new(room: usize) -> Self {
        Self { found: Vec::new(), room: room.min(1_000) }
    }

    #[inline]
    pub(super) fn offer(&mut self, kind: EventKind, node: Option<u64>, extent: Extent) {
        let is_less = |other: &Found| other.extent.size < extent.size;
        if self.found.len() < self.room || self.found.last().is_some_and(is_less) {
            let at = self.found.partition_point(|other| !is_less(other));
            self.found.insert(at, Found { kind, node, extent });
            self.found.truncate(self.room);
        }
    }
}

/// The lower median of the counts that are not 0.
pub(super) fn median(counts: impl Iterator<Item = u64>) -> u64 {
    let mut counts: Vec<_> = counts.filter(|&count| count > 0).collect();
    counts.sort_unstable();
    counts.get(counts.len().saturating_sub(1) / 2).copied().unwrap_or(0)
}

/// Whether `count` exceeds `factor` times the usual count. The margin of 20 keeps small counts from
/// standing out by chance.
pub(super) fn stands_out(count: u64, factor: u64, usual: u64) -> bool {
    count > factor * usual + 20
}
