//! Chooses a free block of node ids on a server.
//!
//! Holders stay close together, so that large blocks remain free. They gather in an aligned
//! *stretch* of node ids, which grows with their number.
//!
//! A start in a large namespace does not read all records. It *probes*: it reads a small group of
//! node ids at the *home*, a node id on which all clients agree, and if none of them is free, a
//! random group in a wider stretch.

use core::ops::RangeInclusive;

use super::client::{Client, OpenNamespace};
use super::occupancy::{Occupancy, Taker, Wait};
use crate::rules::choice::{Order, comes_last};
use crate::rules::fleet_record::Fleet;
use crate::{Block, Realm, StoreError, Wanted};

/// Holders are spread over at least this many blocks.
const SMALLEST_STRETCH: u64 = 32;

/// A probe reads 2^5 node ids, and serves blocks of up to 2^3.
const GROUP_BITS: u32 = 5;
const MOST_PROBED_BITS: u32 = 3;

/// A start reads all records of a layout with at most this many node ids.
const FEW_NODES: u64 = 64;

/// After this many probes, the namespace is probably nearly full, and a start reads all records.
const MOST_PROBES: u32 = 16;

/// A stretch that covers half of the node ids stays so for this many doublings.
const DOUBLINGS_IN_HALF: u32 = 6;

/// A request for any free block.
#[derive(Clone, Copy)]
pub(super) struct BlockRequest {
    pub(super) taker: Taker,
    /// The block has 2^`bits` node ids.
    pub(super) bits: u32,
    /// How many earlier attempts other clients have won. Each doubles the stretch.
    pub(super) lost_races: u32,
    /// Decides where in the stretch the search begins.
    pub(super) random: u64,
}

/// Whether a start finds its block by probes.
pub(super) fn should_probe(realm: &Realm, wanted: Wanted) -> bool {
    matches!(wanted, Wanted::Any { bits } if bits <= MOST_PROBED_BITS)
        && realm.last_node() >= FEW_NODES
}

impl Client {
    /// The group of the first probe, if the address tells it. Opening the namespace can then read
    /// that group, which saves a round trip.
    pub(super) fn guess_first_probe(&self, realm: &Realm) -> Option<Block> {
        let id = self.terms.fleet?;
        if self.server().has_one_block_size() {
            return None;
        }

        // This is only a guess. Opening the namespace reports a range that does not fit.
        let fleet_from_address =
            Fleet::default().or_from_address(self.terms.nodes, self.terms.reserve);
        let granted = self.grantable_nodes(realm, &fleet_from_address).ok()?;
        Some(Block::containing(node_from_seed(id.0, &granted.nodes), GROUP_BITS))
    }

    /// Looks for a block that can be used at once, after `lost_races` attempts that other clients
    /// have won. If it finds one, `opened` gets the records that overlap it.
    pub(super) fn probe(
        &self,
        realm: &Realm,
        opened: &mut OpenNamespace,
        bits: u32,
        lost_races: u32,
    ) -> Result<Option<Block>, StoreError> {
        // A server with one block size reads only the record of exactly the block that a request
        // names. Such a probe says less, so the stretch grows more slowly.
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

            // The two greatest node ids are a last resort, which only the full search may take.
            if let Some(block) = free
                && !comes_last(realm, block)
            {
                return Ok(Some(block));
            }
        }
        Ok(None)
    }

    pub(super) fn occupancy(&self, opened: &OpenNamespace) -> Occupancy {
        Occupancy::new(opened.nodes.clone(), opened.now, self.terms.time_to_live)
    }

    /// Chooses among all blocks.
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
        let order = Order::within(realm, bits, first, &opened.granted.nodes);

        let rule = occupancy.availability_for(taker, realm, opened.margins.longest_window);
        let free = occupancy.free_or_lapsed(order, first_usable_tick(realm, opened), wait, &rule);
        let damaged_records = 0; // only a folder has those
        free.ok_or_else(|| {
            opened.granted.none_free_error(realm, bits, damaged_records, self.server().place())
        })
    }

    /// The node id at which the search for a free block begins.
    ///
    /// It is random, so that clients that start together rarely choose the same block. But it lies
    /// in a stretch around the present holders. That has room for twice as many holders, with
    /// 2^`bits_each` node ids for each.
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

    /// A node id on which all clients of a store agree, and two stores rarely do.
    fn home(&self, opened: &OpenNamespace) -> u64 {
        let seed = self.memory().fleet.id.map_or(opened.incarnation.token, |id| id.0);
        node_from_seed(seed, &opened.granted.nodes)
    }
}

/// The stretch of a probe: the group at `home`, doubled this many times. It stops at half of the node
/// ids for a while, so that the other half remains free for large blocks.
fn stretch_around(home: u64, doublings: u32, realm: &Realm) -> Block {
    let all_bits = realm.last_node().count_ones();
    let half_bits = all_bits - 1;
    let wanted_bits = GROUP_BITS + doublings;

    let needs_all = wanted_bits > half_bits + DOUBLINGS_IN_HALF;
    Block::containing(home, if needs_all { all_bits } else { wanted_bits.min(half_bits) })
}

fn node_from_seed(seed: u64, nodes: &RangeInclusive<u64>) -> u64 {
    nodes.start() + seed % (nodes.end() - nodes.start()).max(1)
}

/// The tick at which a new holder's first window can begin.
fn first_usable_tick(realm: &Realm, opened: &OpenNamespace) -> u64 {
    let begins = opened.incarnation.begins(realm, &opened.margins);

    // A scheme without time never waits for a clock, so with `u64::MAX` every block is usable.
    realm.tick_at(opened.now).unwrap_or(u64::MAX).max(begins)
}
