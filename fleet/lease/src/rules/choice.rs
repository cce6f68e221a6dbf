//! Chooses a node id for a process that accepts any free node id. All stores use this rule.
//!
//! Architecture invariant: [`take_any`] decides which block of node ids is tried first. A store
//! supplies just three inputs: the node id at which the search starts, the earliest tick at which
//! each block can be used again, and a function that tries to take a block.
//!
//! There are two exceptions. If the clock was set back, the folder store first tries the blocks
//! that have a record. If the chosen block is announced by a peer or barred, the gossip store walks
//! an [`Order`] by itself. Both still respect [`database_nodes`] and [`comes_last`].

use core::ops::RangeInclusive;
use core::time::Duration;

pub use idgen_core::layout::database_nodes;

use crate::{Block, Realm};

/// How long a process waits for another block rather than take one that [comes last](comes_last).
/// It is well below the time after which a start gives up.
const LAST_BLOCK_PENALTY: Duration = Duration::from_secs(5);

/// All blocks of node ids that have a given size, in the order in which a store tries them.
///
/// The range of node ids is split into two halves. The order begins at a given node id, goes up to
/// the end of its half, and wraps around within that half. The other half comes last. This keeps
/// the node ids in use close together, and leaves one half free for large blocks until the other
/// half is full.
///
/// # Example
/// ```
/// use idgen_core::Scheme;
/// use idgen_lease::{Realm, choice::Order};
/// use idgen_snowflake::Snowflake;
///
/// let realm = Realm::of(Scheme::of::<Snowflake>()); // node ids 0 to 1023
/// let nodes = Order::new(&realm, 0, 1022).map(|block| block.first());
/// assert_eq!(nodes.take(4).collect::<Vec<_>>(), [1022, 1023, 512, 513]);
/// ```
#[derive(Clone, Debug)]
pub struct Order {
    realm: Realm,
    bits: u32,
    /// The remaining block numbers: from the starting block to the end of its half, then the rest
    /// of that half, then the other half.
    ranges: [RangeInclusive<u64>; 3],
}

impl Order {
    /// Creates an order of blocks of 2^`bits` node ids. It begins with the block that contains the
    /// node id `first`. If `first` is too large, only its low bits are used, so any random number
    /// will do.
    #[must_use]
    pub fn new(realm: &Realm, bits: u32, first: u64) -> Self {
        let index = |node: u64| node.checked_shr(bits).unwrap_or(0);
        let first = index(first & realm.last_node());
        let last = index(realm.last_node());

        let middle = last / 2;
        let lower = 0..=middle;
        let upper = middle + 1..=last;
        let (half, other) = if first <= middle { (lower, upper) } else { (upper, lower) };

        let below = match first.checked_sub(1) {
            Some(before) => *half.start()..=before,
            None => EMPTY,
        };
        Self { realm: *realm, bits, ranges: [first..=*half.end(), below, other] }
    }

    /// Like [`new`](Self::new), but only with the blocks that lie within `nodes`. If `first` lies
    /// outside, it is mapped into the range.
    #[must_use]
    pub fn within(realm: &Realm, bits: u32, first: u64, nodes: &RangeInclusive<u64>) -> Self {
        let start = *nodes.start();
        let end = *nodes.end();

        // Choose the starting node id. The count overflows only if the range has all 2^64 of them.
        let node = first & realm.last_node();
        let first = match (end - start).checked_add(1) {
            Some(count) if !nodes.contains(&node) => start + first % count,
            _ => node,
        };

        Self::new(realm, bits, first).only(nodes)
    }

    /// Omits the blocks that do not lie within `nodes`, and keeps the order of the others.
    #[must_use]
    pub(crate) fn only(mut self, nodes: &RangeInclusive<u64>) -> Self {
        let bits = self.bits;
        let start = *nodes.start();
        let end = *nodes.end();

        // Find the numbers of the first and the last block that lie entirely within the range.
        let lowest = Block::containing(start, bits);
        let lowest_number = start >> lowest.bits();
        let low = if lowest.first() < start { lowest_number + 1 } else { lowest_number };

        // `high` is `None` if even the block 0 ends after the range.
        let highest = Block::containing(end, bits);
        let highest_number = end >> highest.bits();
        let high =
            if highest.last() > end { highest_number.checked_sub(1) } else { Some(highest_number) };

        for range in &mut self.ranges {
            *range = match high {
                Some(high) => low.max(*range.start())..=high.min(*range.end()),
                None => EMPTY,
            };
        }
        self
    }

    /// Each block has 2^`bits` node ids. Returns that exponent.
    #[must_use]
    pub const fn bits(&self) -> u32 {
        self.bits
    }

    /// Advances the iterator past `held`, if the next block overlaps `held`.
    fn skip_past(&mut self, held: Block) {
        let index = |node: u64| node.checked_shr(self.bits).unwrap_or(0);
        let overlapping = index(held.first())..=index(held.last());

        let next = self.ranges.iter_mut().find(|range| !range.is_empty());
        if let Some(next) = next
            && overlapping.contains(next.start())
        {
            *next = match overlapping.end().checked_add(1) {
                Some(after) => after..=*next.end(),
                None => EMPTY,
            };
        }
    }
}

/// An empty range of block numbers.
const EMPTY: RangeInclusive<u64> = RangeInclusive::new(1, 0);

impl Iterator for Order {
    type Item = Block;

    fn next(&mut self) -> Option<Block> {
        let index = self.ranges.iter_mut().find_map(Iterator::next)?;
        // If blocks of this size do not fit the layout, the order is empty.
        self.realm.block(index.checked_shl(self.bits)?, self.bits).ok()
    }
}

/// Whether a block contains one of the layout's two highest node ids. Even if they are not the
/// [database's](database_nodes), a migration prefers them, so processes take them last.
#[must_use]
pub fn comes_last(realm: &Realm, block: Block) -> bool {
    block.last() >= realm.last_node().saturating_sub(1)
}

/// Takes the first free block in this order that is usable at once. If there is none, takes the
/// free block with the shortest wait. Returns `None` if no block is free.
///
/// A block that [comes last](comes_last) counts as if its wait were 5 s longer.
///
/// The store provides two callbacks:
///
/// - `mark_of` returns the earliest tick at which a block's next window can start, or `None` if a
///   record of the block is unreadable. A block is usable at once if that tick is at most `due`.
/// - `take` tries to take a block. If another holder is in the way, it returns `Ok(Err(held))`,
///   where `held` is that holder's block.
///
/// # Errors
/// The first error of `take`.
///
/// # Example
/// ```
/// use idgen_core::Scheme;
/// use idgen_lease::{Realm, choice::{Order, take_any}};
/// use idgen_snowflake::Snowflake;
///
/// let realm = Realm::of(Scheme::of::<Snowflake>());
/// let held = realm.block(700, 0)?; // by another process
/// let mark_of = |_| Some(0); // none was ever used
/// let taken = take_any(Order::new(&realm, 0, 700), 0, mark_of, |block| {
///     Ok::<_, idgen_lease::StoreError>(if block.overlaps(held) { Err(held) } else { Ok(block) })
/// })?;
/// assert_eq!(taken.map(|block| block.first()), Some(701));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub fn take_any<T, E>(
    mut order: Order,
    due: u64,
    mark_of: impl Fn(Block) -> Option<u64>,
    mut take: impl FnMut(Block) -> Result<Result<T, Block>, E>,
) -> Result<Option<T>, E> {
    let realm = order.realm;
    let penalty =
        realm.scheme().timebase.map_or(0, |base| base.ticks_in(LAST_BLOCK_PENALTY)).max(1);

    // Try the blocks that are usable at once, and collect the others with their start ticks.
    let mut later = Vec::new();
    while let Some(block) = order.next() {
        match mark_of(block) {
            // The record is damaged, so it is unknown which ticks the block has used.
            None => {}
            Some(mark) if comes_last(&realm, block) => {
                later.push((mark.max(due).saturating_add(penalty), block));
            }
            Some(mark) if mark > due => later.push((mark, block)),
            Some(_) => match take(block)? {
                Ok(taken) => return Ok(Some(taken)),
                // The held block may be larger than this one. Skip all blocks inside it.
                Err(held) => order.skip_past(held),
            },
        }
    }

    // The sort is stable, so blocks with equal start ticks keep their order.
    later.sort_by_key(|&(mark, _)| mark);
    for (_, block) in later {
        if let Ok(taken) = take(block)? {
            return Ok(Some(taken));
        }
    }
    Ok(None)
}

/// A random number, for the node id that an [`Order`] begins at.
pub(crate) fn random() -> u64 {
    use core::hash::{BuildHasher, Hasher};
    // The standard library seeds its hash tables with random keys from the operating system, so the
    // hash of no input is a random number.
    std::hash::RandomState::new().build_hasher().finish()
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use idgen_core::Scheme;
    use idgen_core::layout::{Field, Kind, Layout};
    use idgen_snowflake::Snowflake;
    use proptest::prelude::*;

    use super::*;

    /// A namespace whose scheme has 2^`bits` node ids.
    fn realm(bits: u8) -> Realm {
        let fields = [
            Field::new(Kind::Unused, 1),
            Field::new(Kind::Tick, 41),
            Field::new(Kind::Node, bits),
            Field::new(Kind::Sequence, 22 - bits),
        ];
        let fields = fields.iter().copied().filter(|field| field.bits() > 0).collect::<Vec<_>>();
        Realm::of(Scheme { layout: Layout::new(64, &fields), ..Scheme::of::<Snowflake>() })
    }

    /// Takes any block that does not overlap a block in `held`, and adds it to `held`.
    fn take(held: &mut Vec<Block>, order: Order) -> Option<Block> {
        let taken = take_any(
            order,
            0,
            |_| Some(0),
            |block| {
                let holder = held.iter().copied().find(|held| held.overlaps(block));
                Ok::<_, ()>(holder.map_or(Ok(block), Err))
            },
        );
        held.extend(taken.unwrap());
        taken.unwrap()
    }

    proptest! {
        #[test]
        fn prop_each_block_comes_once_starting_at_the_given_node_id(
            bits in 0..=8_u8, size in 0..=8_u32, first: u64,
        ) {
            let realm = realm(bits);
            let size = size.min(bits.into());
            let blocks: Vec<_> = Order::new(&realm, size, first).collect();
            let first = first & realm.last_node();
            prop_assert!((blocks[0].first()..=blocks[0].last()).contains(&first));
            prop_assert_eq!(blocks.len(), 1 << (u32::from(bits) - size));
            prop_assert_eq!(blocks.iter().collect::<HashSet<_>>().len(), blocks.len());
        }

        #[test]
        fn prop_an_order_within_a_range_has_exactly_its_blocks(
            size in 0..=6_u32, first: u64, one in 0..64_u64, other in 0..64_u64,
        ) {
            let realm = realm(6);
            let nodes = one.min(other)..=one.max(other);
            let mut blocks: Vec<_> = Order::within(&realm, size, first, &nodes).collect();
            blocks.sort_unstable();
            let is_inside = |it: &Block| nodes.contains(&it.first()) && nodes.contains(&it.last());
            let expected: Vec<_> = Order::new(&realm, size, 0).filter(is_inside).collect();
            prop_assert_eq!(blocks, expected);
        }

        /// Whichever node id is tried first, one half of the node ids stays available as a single
        /// block until the other half is full, apart from the two greatest node ids.
        #[test]
        fn prop_half_of_the_node_ids_stay_whole(bits in 3..=8_u8, first: u64) {
            let realm = realm(bits);
            let mut held = Vec::new();
            for _ in 0..(1 << (bits - 1)) - 2 {
                prop_assert!(take(&mut held, Order::new(&realm, 0, first)).is_some());
            }
            let half = take(&mut held, Order::new(&realm, u32::from(bits) - 1, first));
            prop_assert!(half.is_some(), "{held:?}");
        }

        #[test]
        fn prop_the_two_greatest_node_ids_are_taken_last(
            size in 0..=3_u32, first: u64, lowest in 0..=56_u64,
        ) {
            let realm = realm(6);
            let mut held = Vec::new();
            let order = Order::within(&realm, size, first, &(lowest..=63));
            while take(&mut held, order.clone()).is_some() {}
            prop_assert_eq!(held.len(), order.count());
            prop_assert!(held.is_sorted_by_key(|block| block.last() >= 62), "{held:?}");
        }
    }

    /// Every node id is equally likely to come first. So if two machines each pick a random start,
    /// the chance that they begin at the same node id is 1 in 1,024.
    #[test]
    fn each_node_id_is_equally_likely_to_come_first() {
        let realm = realm(10);
        let mut counts = [0_u32; 1_024];
        for number in 0..64 * 1_024_u64 {
            let first = Order::new(&realm, 0, number.wrapping_mul(0x9E37_79B9_7F4A_7C15)).next();
            counts[usize::try_from(first.unwrap().first()).unwrap()] += 1;
        }
        assert_eq!(counts, [64; 1_024]);
    }

    /// Each bit must be set in about half of the numbers, within 8 standard deviations.
    #[test]
    fn random_numbers_have_no_stuck_bit() {
        let numbers: Vec<_> = (0..10_000).map(|_| random()).collect();
        for bit in 0..u64::BITS {
            let set = numbers.iter().filter(|&number| number >> bit & 1 == 1).count();
            assert!((4_600..5_400).contains(&set), "bit {bit} was set {set} times in 10,000");
        }
    }

    #[test]
    fn blocks_that_wait_come_last_and_damaged_ones_never() {
        let realm = realm(3);
        // The two greatest node ids come after a short wait, but before a wait of an hour.
        let marks = [Some(9), Some(7), None, Some(7), Some(3_600_000), Some(5), Some(0), Some(0)];
        let mark_of = |block: Block| marks[usize::try_from(block.first()).unwrap()];
        let mut tried = Vec::new();
        let none = take_any(Order::new(&realm, 0, 3), 5, mark_of, |block| {
            tried.push(block.first());
            Ok::<Result<(), _>, ()>(Err(block))
        });
        assert_eq!((none, tried), (Ok(None), vec![5, 3, 1, 0, 6, 7, 4]));
    }
}
