//! Finds clock faults, in files that list their ids in the order of creation.

use std::collections::BTreeMap;

use super::events::{Extent, Found, Greatest, Point};
use super::result::EventKind;
use crate::nodes::NodeIndex;

/// If a node's time goes backwards more often than once in this many ids, we assume that the file
/// is not in the order of creation. Its order then says nothing about clocks.
const IDS_PER_JUMP: u64 = 20;

/// A node's clock is reported as wrong only after this many disagreements. A disagreement is a pair
/// of neighbouring ids from different nodes, in which time goes backwards by more than
/// `Clocks::tolerance_ticks`.
const MIN_DISAGREEMENTS: u64 = 10;

/// This many of the longest steps back are kept, to see whether they are only the file's order.
const KEPT_JUMPS: usize = 1_000;

/// What the order of the ids says about clocks.
#[derive(Debug)]
pub(super) struct Verdict {
    pub(super) events: Vec<Found>,
    /// The number of steps back that come from the order of the file.
    pub(super) restarts: u64,
}

/// The ids on both sides of the backward jumps, and whether each of them is a duplicate.
#[derive(Debug, Default)]
pub(crate) struct JumpEnds(BTreeMap<u128, bool>);

impl JumpEnds {
    pub(crate) fn see_duplicate(&mut self, word: u128) {
        if let Some(is_duplicate) = self.0.get_mut(&word) {
            *is_duplicate = true;
        }
    }

    fn is_duplicate(&self, end: Point) -> bool {
        self.0.get(&end.word) == Some(&true)
    }
}

/// Collects evidence of wrong clocks: ids whose time is earlier than that of the id before them.
#[derive(Debug)]
pub(crate) struct Clocks {
    /// The longest backward jumps in time within a node. `jump_count` counts all of them.
    jumps: Greatest,
    jump_count: u64,
    listed: usize,
    /// Ids of two nodes that are out of order by up to this many ticks do not count as a clock
    /// fault. One of them might simply have been written to the file late.
    tolerance_ticks: u64,
    index: NodeIndex,
    /// One entry per node: `(node id, [ahead, behind])`. Each `Extent` counts how often the node's
    /// clock was ahead or behind, and keeps the latest example.
    disagreements: Vec<(u64, [Extent; 2])>,
}

impl Clocks {
    pub(crate) fn new(node_bits: u32, tolerance_ticks: u64, listed: usize) -> Self {
        Self {
            jumps: Greatest::new(KEPT_JUMPS),
            listed,
            jump_count: 0,
            tolerance_ticks,
            index: NodeIndex::new(node_bits),
            disagreements: Vec::new(),
        }
    }

    /// Compares two successive ids of a node, and records a step back in time.
    pub(crate) fn step_of_node(&mut self, node: u64, from: Point, to: Point) {
        if to.tick < from.tick {
            self.jump_count += 1;
            self.jumps.offer(EventKind::ClockJump, Some(node), Extent::between(from, to));
        }
    }

    /// Compares the times of two successive ids of a file. `nodes` has the node ids of `from` and
    /// `to`.
    pub(crate) fn step_of_file(&mut self, nodes: [u64; 2], from: Point, to: Point) {
        if from.tick.saturating_sub(to.tick) <= self.tolerance_ticks {
            return;
        }

        for (side, node) in nodes.into_iter().enumerate() {
            let Some(at) = self.index.index_of(node) else { continue };
            if at == self.disagreements.len() {
                self.disagreements.push((node, Default::default()));
            }
            let extent = &mut self.disagreements[at].1[side];
            *extent = Extent { size: extent.size + 1, from, to };
        }
    }

    pub(crate) fn jump_ends(&self) -> JumpEnds {
        let ends = self.jumps.found.iter().flat_map(|jump| [jump.extent.from, jump.extent.to]);
        JumpEnds(ends.map(|end| (end.word, false)).collect())
    }

    /// Forgets the jumps to or from a duplicate. The copy of a record is out of order with its
    /// neighbours, although no clock went back.
    pub(crate) fn forget_copies(&mut self, ends: &JumpEnds) {
        let copies = self.jumps.found.extract_if(.., |jump| {
            ends.is_duplicate(jump.extent.from) || ends.is_duplicate(jump.extent.to)
        });
        self.jump_count -= copies.count() as u64;
    }

    /// Returns the clock events that were found among `ids` ids. `None` if the order of the ids
    /// says nothing about clocks. `span` returns the ticks over which a node's ids are spread.
    pub(super) fn verdict(mut self, ids: u64, span: impl Fn(u64) -> u64) -> Option<Verdict> {
        if self.jump_count > (ids / IDS_PER_JUMP).max(1) {
            return None;
        }

        // In an export that is sorted by customer, time restarts with each customer. A node then
        // repeatedly goes back over most of its span, which a real clock does not do.
        let is_restart = |jump: &&Found| {
            let span = jump.node.map_or(0, &span);
            (span.div_ceil(2)..=span).contains(&jump.extent.size)
        };
        let mut nodes: Vec<_> =
            self.jumps.found.iter().filter(is_restart).map(|jump| jump.node).collect();
        nodes.sort_unstable();
        if nodes.windows(2).any(|pair| pair[0] == pair[1]) {
            let restarts = nodes.len() as u64;
            // If there are also many shorter jumps, assume that they come from customers whose ids
            // cover only a part of the span, and report no jump at all.
            if self.jump_count - restarts > restarts.div_ceil(4) {
                return Some(Verdict { events: Vec::new(), restarts: self.jump_count });
            }
            let jumps = self.jumps.found.iter().filter(|jump| !is_restart(jump));
            return Some(Verdict { events: jumps.take(self.listed).copied().collect(), restarts });
        }

        self.jumps.found.truncate(self.listed);
        let all: u64 = self.disagreements.iter().map(|(_, [ahead, _])| ahead.size).sum();

        // In each disagreement, one node is ahead and the other is behind. Blame a node's clock
        // only if it is the one ahead in at least 90 % of all disagreements, or the one behind in
        // at least 90 %.
        let culprit = |side: usize, kind| {
            let (node, sides) = self.disagreements.iter().max_by_key(|node| node.1[side].size)?;
            let extent = sides[side];
            let is_off = extent.size >= MIN_DISAGREEMENTS && 10 * extent.size >= 9 * all;
            is_off.then_some(Found { kind, node: Some(*node), extent })
        };
        let off = culprit(0, EventKind::ClockAhead).or(culprit(1, EventKind::ClockBehind));
        Some(Verdict { events: self.jumps.found.into_iter().chain(off).collect(), restarts: 0 })
    }
}
