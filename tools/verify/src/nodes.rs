//! Tracks each node id: how many ids it has, whether they ascend, and which ticks they use.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::hint::cold_path;

use idgen_core::Word;

/// The greatest number of nodes that are tracked. Ids of further nodes are still counted and
/// checked for duplicates, but not for order and gaps. In practice, only schemes with random node
/// ids reach this limit.
pub(crate) const MAX_NODES: usize = 1 << 16;

/// The statistics of one node.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Node<W> {
    pub(crate) node: u64,
    pub(crate) ids: u64,
    pub(crate) inversions: u64,
    /// The node's most recently read id, and the number of the file that it came from.
    pub(crate) last: W,
    pub(crate) file: u32,
    pub(crate) ticks: Ticks,
    /// The node's greatest id that the scan of the sorted ids has reached.
    pub(crate) scanned: W,
    /// How many sequence numbers are missing between ids of the same tick.
    pub(crate) left_out: u64,
    /// The number of distinct ids whose sequence number is 0.
    pub(crate) zeros: u64,
}

/// A summary of the ticks that have ids. Ticks must be recorded in ascending order.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Ticks {
    pub(crate) first: u64,
    pub(crate) last: u64,
    /// Number of ticks with ids.
    pub(crate) count: u64,
    /// `widest` is the greatest distance between two successive ticks that have ids. `widest_from`
    /// is the tick at which that gap begins.
    pub(crate) widest: u64,
    pub(crate) widest_from: u64,
}

impl Ticks {
    /// Records a tick. Returns whether it is the same as the last one.
    #[inline]
    pub(crate) fn see(&mut self, tick: u64) -> bool {
        if self.count == 0 {
            *self = Self { first: tick, last: tick, count: 1, ..Self::default() };
            return false;
        }
        self.see_further(tick)
    }

    /// Like `see`, for any tick but the first.
    #[inline]
    pub(crate) fn see_further(&mut self, tick: u64) -> bool {
        let distance = tick - self.last;
        if distance > self.widest {
            cold_path();
            self.widest = distance;
            self.widest_from = self.last;
        }
        self.count += u64::from(distance > 0);
        self.last = tick;
        distance == 0
    }

    /// Records a tick, unless it is the first, equals the last one, or ends the widest gap so far.
    /// Returns whether it has recorded the tick.
    #[inline]
    pub(crate) fn see_if_ordinary(&mut self, tick: u64) -> bool {
        // A distance of 0 wraps around. Before the second tick, `widest` is 0.
        let is_ordinary = (tick - self.last).wrapping_sub(1) < self.widest;
        if is_ordinary {
            self.count += 1;
            self.last = tick;
        }
        is_ordinary
    }
}

/// Gives each node id an index, from 0 on, in the order in which the node ids first occur.
#[derive(Debug)]
pub(crate) struct NodeIndex {
    /// A table indexed by node id. An entry is the node's index plus 1, or 0 for an unseen node. If
    /// the layout allows too many nodes for a table, this is empty and `sparse` is used.
    dense: Vec<u32>,
    sparse: HashMap<u64, u32>,
    len: u32,
}

impl NodeIndex {
    pub(crate) fn new(node_bits: u32) -> Self {
        let dense =
            if node_bits <= MAX_NODES.ilog2() { vec![0; 1 << node_bits] } else { Vec::new() };
        Self { dense, sparse: HashMap::new(), len: 0 }
    }

    /// Returns a node's index. A new node gets the next free index, unless `MAX_NODES` is reached.
    #[inline]
    pub(crate) fn index_of(&mut self, node: u64) -> Option<usize> {
        match self.dense.get(usize::try_from(node).unwrap_or(usize::MAX)) {
            Some(&place) if place > 0 => Some(place as usize - 1),
            _ => self.find_or_add(node),
        }
    }

    /// The slow path of `index_of`. It is separate so that the hash map's code does not keep
    /// `index_of` from being inlined.
    #[inline(never)]
    fn find_or_add(&mut self, node: u64) -> Option<usize> {
        self.sparse.get(&node).map(|&place| place as usize - 1).or_else(|| self.add(node))
    }

    #[cold]
    fn add(&mut self, node: u64) -> Option<usize> {
        let index = Some(self.len as usize).filter(|&index| index < MAX_NODES)?;
        self.len += 1;

        match usize::try_from(node).ok().and_then(|node| self.dense.get_mut(node)) {
            Some(slot) => *slot = self.len,
            None => {
                self.sparse.insert(node, self.len);
            }
        }
        Some(index)
    }
}

/// The statistics of all nodes.
#[derive(Debug)]
pub(crate) struct Nodes<W> {
    pub(crate) known: Vec<Node<W>>,
    index: NodeIndex,
    /// Ids of nodes beyond `MAX_NODES`.
    pub(crate) other_ids: u64,
}

impl<W: Word> Nodes<W> {
    pub(crate) fn new(node_bits: u32) -> Self {
        Self { known: Vec::new(), index: NodeIndex::new(node_bits), other_ids: 0 }
    }

    /// Returns a node's statistics. A new node is added, unless `MAX_NODES` is reached.
    #[inline(always)]
    pub(crate) fn get(&mut self, node: u64) -> Option<&mut Node<W>> {
        let index = self.index.index_of(node)?;
        if index == self.known.len() {
            self.known.push(Node { node, ..Node::default() });
        }
        self.known.get_mut(index)
    }

    /// The table `dense` of [`NodeIndex`], and the nodes that its entries refer to.
    pub(crate) fn table(&mut self) -> (&[u32], &mut [Node<W>]) {
        (&self.index.dense, &mut self.known)
    }

    /// The node ids, by descending number of ids.
    pub(crate) fn busiest(&self) -> Vec<u64> {
        let mut nodes: Vec<_> =
            self.known.iter().map(|stats| (Reverse(stats.ids), stats.node)).collect();
        nodes.sort_unstable();
        nodes.into_iter().map(|(_, node)| node).collect()
    }
}
