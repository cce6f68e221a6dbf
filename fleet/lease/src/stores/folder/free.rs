//! Finds and locks a free block of node ids, for a process that accepts any node id.

use core::time::Duration;
use std::sync::Arc;

use idgen_core::UnixTime;
use idgen_core::clock::Clock;

use super::folders::{Folders, is_unreadable};
use super::lock::{Blocked, LOCK_RETRY_PAUSE, Locks};
use crate::rules::choice::{Order, comes_last, take_any};
use crate::rules::grant::Reach;
use crate::rules::granted::GrantedNodes;
use crate::rules::store::MAX_START_WAIT;
use crate::{Block, Event, Realm, StoreError};

/// The limits on when a block's first window can start. All numbers are ticks.
#[derive(Clone, Copy, Debug)]
pub(super) struct StartLimits {
    now: u64,
    /// The tick at which a block's first window starts if the block has no record. It is the
    /// folder's creation time plus the longest window length. No other block starts earlier.
    earliest_start: u64,
    /// Whether the clock must have been set back. With a correct clock, `earliest_start` is at most
    /// `now` plus the longest window or `MAX_START_WAIT`, whichever is longer.
    is_set_back: bool,
    /// The latest tick at which a window may start. A block that begins later cannot be used.
    latest_start: u64,
}

impl StartLimits {
    pub(super) fn new(
        realm: &Realm,
        now: UnixTime,
        earliest_start: u64,
        reach: Reach,
        max_ahead: Duration,
    ) -> Self {
        // If the scheme's ids contain no time, there is no clock to wait for. So set `now` to the
        // greatest value, which makes every block usable at once.
        let now = realm.tick_at(now).unwrap_or(u64::MAX);
        let base = realm.scheme().timebase;
        let after = |time| now.saturating_add(base.map_or(0, |base| base.ticks_in(time)));

        let is_set_back = earliest_start > reach.end(now).max(after(MAX_START_WAIT));
        Self { now, earliest_start, is_set_back, latest_start: after(max_ahead) }
    }
}

/// A search for a free block in the folders of a namespace.
pub(super) struct Search<'a> {
    pub(super) folders: &'a Folders,
    pub(super) clock: &'a dyn Clock,
    pub(super) order: Order,
    pub(super) start_limits: StartLimits,
    pub(super) granted: &'a GrantedNodes,
}

/// The high-water mark (the end of the last recorded window) of each block that has a record. The
/// mark is `None` if the record is damaged, or if this user lacks permission to read it.
type Marks = [(Block, Option<u64>)];

impl Search<'_> {
    /// Locks any free block. Skips a block if this process cannot use its record or its lock file.
    pub(super) fn lock_any(&self, events: &dyn Fn(Event)) -> Result<(Block, Locks), StoreError> {
        let marks = self.read_marks(events)?;

        let mut unusable = None;
        let mut free = self.lock_free(&marks, &mut unusable)?;

        // A process that only lists the node ids takes each lock for a moment. So a free block can
        // look held, and is worth a second attempt.
        if free.is_none() {
            self.clock.wait(LOCK_RETRY_PAUSE);
            free = self.lock_free(&marks, &mut unusable)?;
        }
        if let Some(locked) = free {
            return Ok(locked);
        }

        // An unusable lock file is the more specific cause.
        if let Some(error) = unusable {
            return Err(error);
        }
        let damaged = marks.iter().filter(|(_, mark)| mark.is_none()).count();
        let place = format!("lock files in {}", self.folders.main().path().display());
        Err(self.granted.none_free_error(self.folders.realm(), self.order.bits(), damaged, &place))
    }

    fn read_marks(&self, events: &dyn Fn(Event)) -> Result<Vec<(Block, Option<u64>)>, StoreError> {
        let mut marks = Vec::new();
        for block in self.folders.recorded_blocks()? {
            match self.folders.read_record(block, events) {
                Ok(record) => marks.push((block, Some(record.map_or(0, |record| record.mark)))),
                Err(error) if is_unreadable(&error) => {
                    events(Event::Damaged { error: Arc::new(error) });
                    marks.push((block, None));
                }
                Err(error) => return Err(error),
            }
        }
        Ok(marks)
    }

    /// Locks the block that [`take_any`] chooses, if any is free.
    ///
    /// If the clock was set back to before the folder was created, every block starts in the
    /// future. In that case, blocks that have a record are tried first. A record shows what time an
    /// earlier holder's clock had reached, so the new holder can continue from that time instead of
    /// waiting. A block without a record would not begin any sooner.
    ///
    /// `unusable` receives the error from the last lock file that this process cannot use.
    fn lock_free(
        &self,
        marks: &Marks,
        unusable: &mut Option<StoreError>,
    ) -> Result<Option<(Block, Locks)>, StoreError> {
        // The outer error ends the search. The inner one is the block that is in the way.
        let mut take = |block| match Locks::take(self.folders, block) {
            Ok(locks) => Ok(Ok((block, locks))),
            Err(Blocked::Held(held)) => Ok(Err(held)),
            Err(Blocked::Unusable(block, error)) => {
                *unusable = Some(*error);
                Ok(Err(block))
            }
            Err(Blocked::Failed(error)) => Err(error),
        };

        if self.start_limits.is_set_back {
            for block in self.previously_used_blocks(marks) {
                if let Ok(taken) = take(block)? {
                    return Ok(Some(taken));
                }
            }
        }

        let due = self.start_limits.now.max(self.start_limits.earliest_start);
        take_any(self.order.clone(), due, |block| mark_of(block, marks), take)
    }

    /// Lists the blocks of the wanted size that overlap a recorded block, sorted by when their next
    /// window can start. Omits a block if that start is too far in the future.
    fn previously_used_blocks(&self, marks: &Marks) -> Vec<Block> {
        let realm = self.folders.realm();
        let grantable = self.granted.for_any(realm, self.order.bits());

        let mut candidates = Vec::new();
        for (recorded, _) in marks {
            let block = recorded.sized(self.order.bits());
            if !grantable.contains(block) {
                continue;
            }
            let Some(mark) = mark_of(block, marks) else { continue };

            let begins = mark.max(self.start_limits.earliest_start);
            if begins <= self.start_limits.latest_start {
                candidates.push((begins, block));
            }
        }

        candidates
            .sort_unstable_by_key(|&(begins, block)| (comes_last(realm, block), begins, block));
        candidates.dedup();
        candidates.into_iter().map(|(_, block)| block).collect()
    }
}

/// The greatest high-water mark of the blocks that overlap `block`, or `None` if one of their
/// records is unreadable.
fn mark_of(block: Block, marks: &Marks) -> Option<u64> {
    let mut greatest = 0;
    for &(other, mark) in marks {
        if block.overlaps(other) {
            greatest = greatest.max(mark?);
        }
    }
    Some(greatest)
}
