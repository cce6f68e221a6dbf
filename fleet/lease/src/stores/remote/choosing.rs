//! Chooses a free block of node ids on a server, for a process that accepts any node id.
//!
//! A *block* is one node id, or an aligned range of them. The choice has three goals:
//!
//! - Processes that start at the same time should rarely pick the same block, so it is random.
//! - Large blocks should stay available, so the node ids in use should stay close together.
//! - A starting process should not have to read the records of all node ids.
//!
//! So the random choice is limited to an aligned range of node ids, called the *stretch*. The
//! stretch grows with the number of holders, and doubles whenever another client takes the chosen
//! block first (a *lost race*).
//!
//! In a large namespace, the client first *probes*: it reads the records of one *group* of 32 node
//! ids. The first group contains the *home*, a node id that all clients of the store derive from
//! the same seed. For example, with 1,024 node ids and the home 700, the client reads 672..=703. If
//! none of those is free, it reads a random group in 512..=767, and then in 512..=1023. If all
//! probes fail, the caller reads all records, and calls `choose_any`.
//!
//! In this file, `opened` is what the client has read of the namespace so far.

use core::ops::RangeInclusive;

use super::client::{Client, OpenNamespace};
use super::occupancy::{Occupancy, Rules, Taker, Wait};
use crate::rules::choice::{Order, comes_last};
use crate::rules::fleet_record::Fleet;
use crate::{Block, Realm, StoreError, Wanted};

/// The minimum size of the stretch in `first_to_try`, in blocks.
const SMALLEST_STRETCH: u64 = 32;

/// A probe reads the records of 2^5 node ids.
const GROUP_BITS: u32 = 5;
/// Probing is used only for blocks of up to 2^3 node ids.
const MOST_PROBED_BITS: u32 = 3;

/// If a layout has at most this many node ids, the client reads all records instead of probing.
const FEW_NODES: u64 = 64;

/// After this many failed probes, the namespace is probably nearly full, so the client gives up
/// probing and reads all records.
const MOST_PROBES: u32 = 16;

/// Once the stretch covers half of the node ids, it ignores this many further doublings before it
/// covers them all. That keeps the other half free for large blocks as long as possible.
const DOUBLINGS_IN_HALF: u32 = 6;

/// A request for any free block.
#[derive(Clone, Copy)]
pub(super) struct BlockRequest {
    /// Who the block is for: an ordinary process, a lender, or one of a lender's borrowers.
    pub(super) taker: Taker,
    /// The block has 2^`bits` node ids.
    pub(super) bits: u32,
    /// How many times another client took the chosen block first. Each time doubles the stretch.
    pub(super) lost_races: u32,
    /// A random number that selects where in the stretch the search begins.
    pub(super) random: u64,
}

/// Returns whether to probe for a free block, instead of reading all records.
pub(super) fn should_probe(realm: &Realm, wanted: Wanted) -> bool {
    matches!(wanted, Wanted::Any { bits } if bits <= MOST_PROBED_BITS)
        && realm.last_node() >= FEW_NODES
}

impl Client {
    /// Predicts the group of the first probe from the fleet id in the address, if it has one. The
    /// caller can then read that group together with the namespace's record, saving a round trip.
    pub(super) fn guess_first_probe(&self, realm: &Realm) -> Option<Block> {
        let id = self.terms.fleet?;
        if self.server().has_one_block_size() {
            return None;
        }

        // This is only a guess. Opening the namespace reports a range that does not fit.
        let fleet_from_address =
            Fleet::default().or_from_address(self.terms.nodes, self.terms.reserve);
        let granted = self.grantable_nodes(realm, &fleet_from_address).ok()?;
        Some(Block::containing(node_from_seed(id.get(), &granted.nodes), GROUP_BITS))
    }

    /// Probes for a free block of 2^`bits` node ids that needs no wait. Returns `None` if all
    /// probes fail. On success, `opened` contains the records that overlap the block.
    pub(super) fn probe(
        &self,
        realm: &Realm,
        opened: &mut OpenNamespace,
        bits: u32,
        lost_races: u32,
    ) -> Result<Option<Block>, StoreError> {
        // Some servers allow only one block size per namespace, and return only the record of the
        // exact block that is requested. Finding one block taken says little about how full the
        // stretch is, so the stretch then grows by a factor of 2 per probe, instead of 8.
        let reads_single_blocks = self.server().has_one_block_size();
        let group_bits = if reads_single_blocks { bits } else { GROUP_BITS };
        let doublings_per_probe = if reads_single_blocks { 1 } else { 3 };
        let granted = opened.granted.nodes.clone();
        let home = self.home(opened);

        for probes in 0..MOST_PROBES {
            // Pick a random group in the granted part of the stretch.
            let stretch = stretch_around(home, lost_races + probes * doublings_per_probe, realm);
            let low = stretch.first().max(*granted.start());
            let high = stretch.last().min(*granted.end());
            let first = low + self.server().random()? % (high - low + 1);
            let group = Block::containing(first, group_bits);

            // Read the group's records, unless `guess_first_probe` let the caller read them
            // already.
            let is_already_read = probes == 0 && opened.block == Some(group);
            if !is_already_read {
                let reading = self.read(realm, Some(group))?.reading;
                opened.now = reading.now;
                opened.nodes = reading.nodes;
                opened.block = Some(group);
            }

            let nodes = group.first().max(low)..=group.last().min(high);
            let order = Order::within(realm, bits, first, &nodes);
            let free = self.occupancy(opened).free(
                order,
                first_usable_tick(realm, opened),
                Wait::Forbidden,
            );

            // Only `choose_any` decides whether a lease may have the two highest node ids.
            if let Some(block) = free
                && !comes_last(realm, block)
            {
                return Ok(Some(block));
            }
        }
        Ok(None)
    }

    /// Indexes the records that were read, for the search for a free block.
    pub(super) fn occupancy(&self, opened: &OpenNamespace) -> Occupancy {
        Occupancy::new(opened.nodes.clone(), opened.now, self.terms.time_to_live)
    }

    /// Chooses a block after all records were read. If no block is free, falls back to one whose
    /// holder has let its window expire, and has probably exited.
    pub(super) fn choose_any(
        &self,
        realm: &Realm,
        opened: &OpenNamespace,
        occupancy: &Occupancy,
        request: BlockRequest,
        wait: Wait,
    ) -> Result<Block, StoreError> {
        let BlockRequest { taker, bits, lost_races, random } = request;

        // Each lost race adds a bit, and so doubles the stretch over which the rivals spread.
        let first = self.first_to_try(opened, occupancy, bits + lost_races, random);
        let order = Order::within(realm, bits, first, &opened.granted.nodes)
            .only(&opened.granted.for_any(realm, bits).nodes);

        let rules = Rules::new(occupancy, taker, realm, opened.margins.longest_window);
        let free = occupancy.free_or_lapsed(order, first_usable_tick(realm, opened), wait, &rules);
        let damaged_records = 0; // only a folder has those
        free.ok_or_else(|| {
            opened.granted.none_free_error(realm, bits, damaged_records, self.server().place())
        })
    }

    /// The node id at which the search for a free block begins.
    ///
    /// The node id is random, so that clients that start together rarely choose the same block. It
    /// lies in the stretch that contains the lowest held node id. That stretch has room for twice
    /// the current number of holders, with 2^`bits_each` node ids for each.
    fn first_to_try(
        &self,
        opened: &OpenNamespace,
        occupancy: &Occupancy,
        bits_each: u32,
        random: u64,
    ) -> u64 {
        let nodes = &opened.granted.nodes;
        let (held, lowest) = occupancy.holders();
        let blocks = (2 * held).max(SMALLEST_STRETCH).next_power_of_two();
        let stretch = blocks.saturating_mul(1 << bits_each.min(63));
        if stretch > nodes.end() - nodes.start() {
            // The stretch covers the whole range. `Order::within` maps any number into it.
            return random;
        }

        let anchor = lowest.unwrap_or_else(|| self.home(opened));
        let stretch_start = anchor - anchor % stretch;
        stretch_start + random % stretch
    }

    /// Returns the node id around which holders cluster. All clients of a store compute the same
    /// one, because the seed is the fleet id, or else the namespace's random token. Two stores
    /// rarely get the same one.
    fn home(&self, opened: &OpenNamespace) -> u64 {
        let seed = self.memory().fleet.id.map_or(opened.incarnation.token, |id| id.get());
        node_from_seed(seed, &opened.granted.nodes)
    }
}

/// Returns the range from which a probe picks its group: the group that contains `home`, doubled
/// `doublings` times. Growth pauses at half of the node ids; see `DOUBLINGS_IN_HALF`.
fn stretch_around(home: u64, doublings: u32, realm: &Realm) -> Block {
    let all_bits = realm.last_node().count_ones();
    let half_bits = all_bits - 1;
    let wanted_bits = GROUP_BITS + doublings;

    let needs_all = wanted_bits > half_bits + DOUBLINGS_IN_HALF;
    Block::containing(home, if needs_all { all_bits } else { wanted_bits.min(half_bits) })
}

/// Maps a random number to a node id in `nodes`.
fn node_from_seed(seed: u64, nodes: &RangeInclusive<u64>) -> u64 {
    nodes.start() + seed % (nodes.end() - nodes.start()).max(1)
}

/// The tick at which a new holder's first window can begin.
fn first_usable_tick(realm: &Realm, opened: &OpenNamespace) -> u64 {
    let begins = opened.incarnation.begins(realm, &opened.margins);

    // A scheme without time never waits for a clock, so with `u64::MAX` every block is usable.
    realm.tick_at(opened.now).unwrap_or(u64::MAX).max(begins)
}
