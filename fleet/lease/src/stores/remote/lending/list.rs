//! A lender's list of a namespace's records, and of how many node ids each account has.
//!
//! An *account* is a group of borrowers, and its *cap* is the most node ids that it may have.
//!
//! The list saves a start the reading of all records. It only suggests a node id: the write still
//! names the incarnation and the overlapping records, so the store refuses an outdated suggestion.
//!
//! A longer list is kept for longer, so a start costs the same in a fleet of any size.

use core::time::Duration;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use super::cache::NamespaceCache;
use super::loan::{Borrower, LendError, Usage, tag_in};
use crate::process::lock;
use crate::stores::remote::Node;
use crate::stores::remote::holding::holder;
use crate::stores::remote::occupancy::Occupancy;
use crate::{Block, Realm};

/// Reading this many records costs no more than reading one, so a shorter list is not used twice.
const FEW_RECORDS: u32 = 8;

/// For each further record: how long a list suggests node ids, and how long it justifies a refusal.
const SUGGESTS_FOR: Duration = Duration::from_millis(10);
const REFUSES_FOR: Duration = Duration::from_millis(1);

/// An older list justifies no refusal, and gives no figure for a metric.
pub(super) const RECENT: Duration = Duration::from_secs(1);

/// A list is read again after one wrong suggestion for so many records.
const RECORDS_PER_MISS: u32 = 64;

/// A replica does not see the grants of the others. So it reads the list again when an account has
/// got this share of the room that was left below its cap.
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
    records: u32,
    misses: u32,
    /// By the [tag](Borrower::tag) of each account.
    counts: BTreeMap<String, Count>,
    /// The node id of each borrower, by the holder's part of its stamp and by its recorded name.
    borrowers: BTreeMap<(u64, String), Block>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Count {
    read: u64,
    added: u64,
}

impl RecordLists {
    pub(super) fn of(&self, realm: &Realm) -> SharedList {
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
        for node @ Node { record, .. } in &nodes {
            let Some(tag) = tag_in(&node.holder) else { continue };
            if record.stamp != 0 {
                borrowers.insert((holder(record.stamp), node.holder.clone()), node.block());
            }
            // A released node id counts until its mark has passed.
            if record.mark > now || (record.stamp != 0 && !cache.is_abandoned(record.mark)) {
                counts.entry(tag.to_owned()).or_default().read += 1;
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
        let Count { read, added } = self.count(borrower);
        let room = self.usage(cache, borrower).cap.saturating_sub(read);
        self.token == cache.opened.incarnation.token
            && self.age(cache) < SUGGESTS_FOR * self.records.saturating_sub(FEW_RECORDS)
            && self.misses <= self.records / RECORDS_PER_MISS
            && added < (room / SHARE_OF_ROOM).max(1)
    }

    pub(super) fn may_refuse(&self, cache: &NamespaceCache) -> bool {
        self.age(cache) < RECENT.min(REFUSES_FOR * self.records.saturating_sub(FEW_RECORDS))
    }

    pub(super) fn usage(&self, cache: &NamespaceCache, borrower: &Borrower<'_>) -> Usage {
        let granted = &cache.opened.granted.nodes;
        let count = self.count(borrower);
        let half = (granted.end() - granted.start()).div_ceil(2).max(1);
        Usage { lent: count.read + count.added, cap: borrower.cap.unwrap_or(half) }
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
    pub(super) fn correct(&mut self, borrower: &Borrower<'_>, block: Block, nodes: Vec<Node>) {
        self.misses += 1;
        self.occupancy.replace(block, nodes);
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
    (holder(borrower.stamp()), borrower.recorded())
}
