//! A lender's list of a namespace's records, and of how many node ids each account has.
//!
//! A *lender* is a server that leases node ids on behalf of other processes, its *borrowers*. An
//! *account* is a group of borrowers, and its *cap* is the most node ids that it may have.
//!
//! The list is a cache, so that the lender need not read all records for each new borrower. It only
//! suggests a node id: the write still names the records that it expects, so the store refuses an
//! outdated suggestion.
//!
//! A longer list costs more to read, so it is cached for longer. That keeps the cost of each new
//! borrower independent of the size of the fleet.

use core::time::Duration;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use super::cache::NamespaceCache;
use super::loan::{Borrower, LendError, Usage, tag_in};
use crate::process::lock;
use crate::stores::remote::Node;
use crate::stores::remote::holding::holder_bits;
use crate::stores::remote::occupancy::Occupancy;
use crate::{Block, Realm};

/// Reading up to this many records costs no more than reading one, so such a list is never reused.
const FEW_RECORDS: u32 = 8;

/// Each record beyond `FEW_RECORDS` lets the list suggest node ids for this much longer.
const SUGGESTION_AGE_PER_RECORD: Duration = Duration::from_millis(10);

/// The same for refusing a borrower. The store does not check a refusal, so that needs a fresher list.
const REFUSAL_AGE_PER_RECORD: Duration = Duration::from_millis(1);

/// An older list justifies no refusal, and gives no figure for a metric.
pub(super) const RECENT: Duration = Duration::from_secs(1);

/// The list may make one wrong suggestion per this many records, before it is read again.
const RECORDS_PER_MISS: u32 = 64;

/// A lender does not see the grants of its replicas. So it reads the list again when an account has
/// used an eighth of the room that was left below its cap.
const SHARE_OF_ROOM: u64 = 8;

/// The list of one namespace. Its lock is held until the store has answered an acquisition.
pub(super) type SharedList = Arc<Mutex<Option<RecordList>>>;

#[derive(Debug, Default)]
pub(super) struct RecordLists(Mutex<Vec<(Realm, SharedList)>>);

#[derive(Debug)]
pub(super) struct RecordList {
    pub(super) occupancy: Occupancy,
    /// The token of the incarnation that was read.
    token: u64,
    /// By the monotonic clock.
    read_at: Duration,
    /// How many records were read.
    records: u32,
    /// How many suggestions have turned out wrong.
    misses: u32,
    /// By the [tag](Borrower::tag) of each account.
    counts: BTreeMap<String, Count>,
    /// The node id of each borrower, by the holder's part of its stamp and by its recorded name.
    borrowers: BTreeMap<(u64, String), Block>,
}

/// The node ids of one account.
#[derive(Clone, Copy, Debug, Default)]
struct Count {
    /// Those that it had when the list was read.
    at_reading: u64,
    /// Those that this lender has granted since.
    added: u64,
}

impl RecordLists {
    pub(super) fn get_or_create(&self, realm: &Realm) -> SharedList {
        let mut lists = lock(&self.0);
        if let Some((_, list)) = lists.iter().find(|(other, _)| other == realm) {
            return Arc::clone(list);
        }
        let list = SharedList::default();
        lists.push((*realm, Arc::clone(&list)));
        list
    }

    /// Drops the list of a namespace that a vote is ending.
    pub(super) fn forget(&self, realm: &Realm) {
        lock(&self.0).retain(|(other, _)| other != realm);
    }
}

impl RecordList {
    /// `nodes` are all records, and were read together with the cache.
    pub(super) fn new(cache: &NamespaceCache, nodes: Vec<Node>) -> Self {
        let mut counts = BTreeMap::<_, Count>::new();
        let mut borrowers = BTreeMap::new();
        let now = cache.now_tick();

        for node in &nodes {
            let record = node.record;
            let Some(tag) = tag_in(&node.holder) else { continue };
            if record.has_holder() {
                borrowers.insert((holder_bits(record.stamp), node.holder.clone()), node.block());
            }

            // A released node id counts until its last window has ended.
            let has_window = record.mark > now;
            if has_window || (record.has_holder() && !cache.is_abandoned(record.mark)) {
                counts.entry(tag.to_owned()).or_default().at_reading += 1;
            }
        }

        Self {
            token: cache.opened.incarnation.token,
            read_at: cache.client.server().clock().monotonic(),
            records: u32::try_from(nodes.len()).unwrap_or(u32::MAX),
            occupancy: Occupancy::new(nodes, cache.now(), cache.client.terms.time_to_live),
            misses: 0,
            counts,
            borrowers,
        }
    }

    pub(super) fn age(&self, cache: &NamespaceCache) -> Duration {
        cache.client.server().clock().monotonic().saturating_sub(self.read_at)
    }

    /// Whether the list is still good enough to grant this borrower a node id.
    pub(super) fn may_suggest(&self, cache: &NamespaceCache, borrower: &Borrower<'_>) -> bool {
        let Count { at_reading, added } = self.count(borrower);
        let room = self.usage(cache, borrower).cap.saturating_sub(at_reading);

        let is_same_incarnation = self.token == cache.opened.incarnation.token;
        let max_age = SUGGESTION_AGE_PER_RECORD * self.records.saturating_sub(FEW_RECORDS);
        let is_accurate = self.misses <= self.records / RECORDS_PER_MISS;
        let is_far_from_cap = added < (room / SHARE_OF_ROOM).max(1);
        is_same_incarnation && self.age(cache) < max_age && is_accurate && is_far_from_cap
    }

    /// Whether the list is fresh enough to refuse a borrower.
    pub(super) fn may_refuse(&self, cache: &NamespaceCache) -> bool {
        self.age(cache)
            < RECENT.min(REFUSAL_AGE_PER_RECORD * self.records.saturating_sub(FEW_RECORDS))
    }

    pub(super) fn usage(&self, cache: &NamespaceCache, borrower: &Borrower<'_>) -> Usage {
        let granted = &cache.opened.granted.nodes;
        let count = self.count(borrower);
        let half = (granted.end() - granted.start()).div_ceil(2).max(1);
        Usage { lent: count.at_reading + count.added, cap: borrower.cap.unwrap_or(half) }
    }

    /// Fails if the account has as many node ids as it may.
    pub(super) fn check_cap(
        &self,
        cache: &NamespaceCache,
        borrower: &Borrower<'_>,
    ) -> Result<(), LendError> {
        let Usage { lent, cap } = self.usage(cache, borrower);
        if lent < cap { Ok(()) } else { Err(LendError::Cap(cap)) }
    }

    /// The node id that an earlier copy of this first request may have taken.
    pub(super) fn taken_by(&self, borrower: &Borrower<'_>) -> Option<Block> {
        self.borrowers.get(&key(borrower)).copied()
    }

    /// Counts one more node id for the borrower's account.
    pub(super) fn count_one(&mut self, borrower: &Borrower<'_>) {
        self.counts.entry(borrower.tag()).or_default().added += 1;
    }

    /// Adds the record that a first request is about to write.
    pub(super) fn add(&mut self, borrower: &Borrower<'_>, node: Node) {
        self.count_one(borrower);
        self.borrowers.insert(key(borrower), node.block());
        self.occupancy.replace(node.block(), [node]);
    }

    /// Notes that the borrower has not got this block, whose records are `nodes`.
    pub(super) fn undo_wrong_suggestion(
        &mut self,
        borrower: &Borrower<'_>,
        block: Block,
        nodes: Vec<Node>,
    ) {
        self.misses += 1;
        self.occupancy.replace(block, nodes);

        // `add` has counted the node id before the store answered, so take that back.
        if self.borrowers.remove(&key(borrower)).is_some()
            && let Some(count) = self.counts.get_mut(&borrower.tag())
        {
            count.added = count.added.saturating_sub(1);
        }
    }

    fn count(&self, borrower: &Borrower<'_>) -> Count {
        self.counts.get(&borrower.tag()).copied().unwrap_or_default()
    }
}

fn key(borrower: &Borrower<'_>) -> (u64, String) {
    (holder_bits(borrower.stamp()), borrower.holder_name())
}
