//! The records of a namespace as they were read, indexed for the search for a free block.
//!
//! A *lender* is a server that leases node ids on behalf of other processes, its *borrowers*. A
//! block has *lapsed* if its holder has let its window end without a renewal.

use core::convert::Infallible;
use core::time::Duration;
use std::collections::BTreeMap;

use idgen_core::UnixTime;

use super::{Node, after};
use crate::rules::choice::{Order, take_any};
use crate::stores::host::Holder;
use crate::{Block, Realm};

#[derive(Debug)]
pub(super) struct Occupancy {
    /// By their first node id and their size.
    nodes: BTreeMap<(u64, u32), Node>,
    /// The greatest `bits` of any record.
    most_bits: u32,
    /// The store's time of the reading. Holders go on renewing, so a later time would make them
    /// look silent.
    read_at: UnixTime,
    /// How long a silent holder keeps its block.
    time_to_live: Duration,
    /// How many blocks have a holder.
    held: u64,
    lowest_held: Option<u64>,
}

/// What a block is chosen for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Taker {
    /// A process that uses the store directly.
    Process,
    /// The own lease of a lender.
    Lender,
    /// A process that gets its node id from a lender.
    Borrower,
}

/// Whether a search accepts a block whose last window has not ended yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Wait {
    Allowed,
    Forbidden,
}

/// What a record means for the search of a [`Taker`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Availability {
    Free,
    /// The block may be taken if no other is free.
    Lapsed,
    Taken,
}

/// Decides which blocks are available to one [`Taker`].
///
/// Two rules concern lenders:
///
/// - A lender cannot serve without a node id, and may be restarting. So its node id is not lent
///   for a time to live after its last write, even if it has released it.
/// - While a killed lender is down, its borrowers cannot renew, and their blocks may lapse before
///   its own. The restarted lender must not take those, so it waits for its predecessor's.
pub(super) struct Rules<'a> {
    occupancy: &'a Occupancy,
    realm: &'a Realm,
    taker: Taker,
    /// Whether the taker is a lender whose killed predecessor still holds a block.
    awaits_predecessor: bool,
}

impl<'a> Rules<'a> {
    /// `window` is the longest one of the namespace.
    pub(super) fn new(
        occupancy: &'a Occupancy,
        taker: Taker,
        realm: &'a Realm,
        window: Duration,
    ) -> Self {
        let awaits_predecessor =
            taker == Taker::Lender && occupancy.has_killed_lender(realm, window);
        Self { occupancy, realm, taker, awaits_predecessor }
    }

    fn availability(&self, node: &Node) -> Availability {
        let Occupancy { read_at, time_to_live, .. } = *self.occupancy;

        let is_recent = read_at < after(node.record.written, time_to_live);
        if self.taker == Taker::Borrower && is_recent && is_lender(node) {
            return Availability::Taken;
        }
        if !self.occupancy.is_held(node) {
            return Availability::Free;
        }

        let may_take = !self.awaits_predecessor || is_lender(node);
        if may_take && has_lapsed(self.realm, node, read_at) {
            Availability::Lapsed
        } else {
            Availability::Taken
        }
    }
}

impl Occupancy {
    pub(super) fn new(nodes: Vec<Node>, read_at: UnixTime, time_to_live: Duration) -> Self {
        let mut all = Self {
            nodes: BTreeMap::new(),
            most_bits: 0,
            read_at,
            time_to_live,
            held: 0,
            lowest_held: None,
        };
        nodes.into_iter().for_each(|node| all.insert(node));
        all
    }

    /// How many blocks have a holder, and the lowest node id that has had one since the reading.
    pub(super) const fn holders(&self) -> (u64, Option<u64>) {
        (self.held, self.lowest_held)
    }

    /// Replaces all records that overlap `block`.
    pub(super) fn replace(&mut self, block: Block, nodes: impl IntoIterator<Item = Node>) {
        let old: Vec<_> = self.overlapping(block).map(|node| (node.first, node.bits)).collect();
        for key in old {
            if self.nodes.remove(&key).is_some_and(|node| self.is_held(&node)) {
                self.held -= 1;
            }
        }
        nodes.into_iter().for_each(|node| self.insert(node));
    }

    /// The records of the larger blocks around `block`, then of itself and of the blocks inside it.
    pub(super) fn overlapping(&self, block: Block) -> impl Iterator<Item = &Node> {
        let larger = (block.bits() + 1..=self.most_bits).filter_map(move |bits| {
            self.nodes.get(&(Block::containing(block.first(), bits).first(), bits))
        });

        // A larger block can begin at the same node id. It is listed above, so leave it out here.
        let starting_inside = self.nodes.range((block.first(), 0)..=(block.last(), u32::MAX));
        let inside =
            starting_inside.map(|(_, node)| node).filter(move |node| node.bits <= block.bits());
        larger.chain(inside)
    }

    /// The first tick after the recorded windows of a block.
    pub(super) fn mark(&self, block: Block) -> u64 {
        self.overlapping(block).map(|node| node.record.mark).max().unwrap_or(0)
    }

    /// The block that [`take_any`] prefers among those without a holder. A block whose mark is
    /// after the tick `due` needs a wait.
    pub(super) fn free(&self, order: Order, due: u64, wait: Wait) -> Option<Block> {
        self.search(order, due, wait, &|node| self.is_held(node))
    }

    /// Like [`free`](Self::free), but follows a taker's `rules`, and falls back on a lapsed block.
    pub(super) fn free_or_lapsed(
        &self,
        order: Order,
        due: u64,
        wait: Wait,
        rules: &Rules<'_>,
    ) -> Option<Block> {
        let free = self.search(order.clone(), due, wait, &|node| {
            rules.availability(node) != Availability::Free
        });
        if free.is_some() {
            return free;
        }
        self.search(order, due, wait, &|node| rules.availability(node) == Availability::Taken)
    }

    /// Returns whether a lender holds a block, but has probably been killed. A running lender
    /// renews when half of its `window` is left, so it never has less.
    fn has_killed_lender(&self, realm: &Realm, window: Duration) -> bool {
        let earliest_end = after(self.read_at, window / 2);
        let mut lenders = self.nodes.values().filter(|node| is_lender(node) && self.is_held(node));
        lenders
            .any(|node| realm.dated(node.record.mark).time.is_some_and(|end| end <= earliest_end))
    }

    fn search(
        &self,
        order: Order,
        due: u64,
        wait: Wait,
        is_obstacle: &dyn Fn(&Node) -> bool,
    ) -> Option<Block> {
        let Ok(free) = take_any(
            order,
            due,
            |block| self.usable_mark(block, due, wait),
            |block| Ok::<_, Infallible>(self.unobstructed(block, is_obstacle)),
        );
        free
    }

    /// Returns a block's mark, or `None` if the block needs a wait that is forbidden. [`take_any`]
    /// skips such a block.
    fn usable_mark(&self, block: Block, due: u64, wait: Wait) -> Option<u64> {
        let mark = self.mark(block);
        (mark <= due || wait == Wait::Allowed).then_some(mark)
    }

    /// Returns `block` if no obstacle overlaps it, and otherwise the obstacle's block as the error.
    fn unobstructed(
        &self,
        block: Block,
        is_obstacle: &dyn Fn(&Node) -> bool,
    ) -> Result<Block, Block> {
        match self.overlapping(block).find(|node| is_obstacle(node)) {
            Some(obstacle) => Err(obstacle.block()),
            None => Ok(block),
        }
    }

    fn is_held(&self, node: &Node) -> bool {
        !node.record.is_free(self.read_at, self.time_to_live)
    }

    fn insert(&mut self, node: Node) {
        if self.is_held(&node) {
            self.held += 1;
            self.lowest_held = Some(self.lowest_held.unwrap_or(node.first).min(node.first));
        }

        self.most_bits = self.most_bits.max(node.bits);
        self.nodes.insert((node.first, node.bits), node);
    }
}

fn is_lender(node: &Node) -> bool {
    Holder::is_lender(&node.holder)
}

/// Whether a holder has let its window end, and has been silent since before that. It has probably
/// ended without a release. If it is alive, it takes another node id.
fn has_lapsed(realm: &Realm, node: &Node, now: UnixTime) -> bool {
    realm.dated(node.record.mark).time.is_some_and(|end| node.record.written < end && end < now)
}

#[cfg(test)]
mod tests {
    use proptest::collection::btree_set;
    use proptest::prelude::*;

    use super::super::Record;
    use super::*;

    fn any_block() -> impl Strategy<Value = Block> {
        (0..64_u64, 0..=6_u32).prop_map(|(node, bits)| Block::containing(node, bits))
    }

    #[test]
    fn a_lender_s_node_id_waits_for_a_lender() {
        use Availability::{Free, Lapsed, Taken};

        let realm = Realm::of(idgen_core::Scheme::of::<idgen_snowflake::Snowflake>());
        let at = |second: i64| UnixTime::from_seconds(1_800_000_000 + second);
        let node = |first, holder: &str, stamp, written| {
            let mark = realm.tick_at(at(written + 10)).unwrap();
            let record = Record { stamp, mark, term: 1, written: at(written) };
            Node { first, bits: 0, record, holder: holder.into() }
        };
        // The lender last writes at second 4, and its borrower at second 0.
        for (taker, stamp, now, expected) in [
            (Taker::Borrower, 0, 5, [Taken, Taken]),
            (Taker::Lender, 0, 5, [Free, Taken]),
            (Taker::Lender, 1, 11, [Taken, Taken]),
            (Taker::Process, 1, 11, [Taken, Lapsed]),
            (Taker::Lender, 1, 15, [Lapsed, Taken]),
            (Taker::Borrower, 1, 15, [Taken, Lapsed]),
            (Taker::Borrower, 0, 65, [Free, Free]),
        ] {
            let nodes = [node(0, "a (lender):1", stamp, 4), node(1, "b (lent to shop):2", 1, 0)];
            let occupancy = Occupancy::new(nodes.to_vec(), at(now), Duration::from_secs(60));
            let rules = Rules::new(&occupancy, taker, &realm, Duration::from_secs(10));
            let found = nodes.each_ref().map(|node| rules.availability(node));
            assert_eq!(found, expected, "{taker:?} at {now}");
        }
    }

    proptest! {
        #[test]
        fn prop_the_index_finds_what_a_scan_finds(
            blocks in btree_set(any_block(), 0..20), wanted in any_block(),
        ) {
            let record = Record { stamp: 1, mark: 0, term: 1, written: UnixTime::EPOCH };
            let node = |it: &Block| {
                Node { first: it.first(), bits: it.bits(), record, holder: String::new() }
            };
            let nodes = blocks.iter().map(node).collect();
            let mut occupancy = Occupancy::new(nodes, UnixTime::EPOCH, Duration::from_secs(60));
            let mut found: Vec<_> = occupancy.overlapping(wanted).map(Node::block).collect();
            found.sort_unstable();
            let scanned: Vec<_> = blocks.iter().copied().filter(|it| it.overlaps(wanted)).collect();
            prop_assert_eq!(&found, &scanned);
            occupancy.replace(wanted, []);
            prop_assert_eq!(occupancy.holders().0, (blocks.len() - found.len()) as u64);
        }
    }
}
