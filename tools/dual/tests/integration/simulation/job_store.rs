//! The store as a backfill job sees it.

use std::sync::Arc;
use std::time::Duration;

use idgen_core::clock::{Clock, ScriptedClock};
use idgen_dual::{AsyncBackfillStore, AsyncPhaseStore, BackfillStore, Either, Page, PhaseStore};

use crate::memory::{Entry, Failure, Ids, LIMIT, Location, Memory, yield_once};

pub(super) const BROKEN_BATCH: &str = "the batch failed in part";
pub(super) const TIMED_OUT: &str = "the write timed out";

/// Lets a job pause anywhere. A batch times out if it arrives twice the limit after the job's
/// previous read, whatever that has read.
pub(super) struct JobStore<'a> {
    store: &'a Memory,
    clock: Arc<ScriptedClock>,
    last_read: Duration,
}

impl<'a> JobStore<'a> {
    pub(super) fn new(store: &'a Memory, clock: Arc<ScriptedClock>) -> Self {
        Self { store, clock, last_read: Duration::ZERO }
    }

    /// Pauses before a read, and notes when it was sent.
    async fn begin_read(&mut self) {
        yield_once().await;
        self.last_read = self.clock.monotonic();
    }
}

impl AsyncPhaseStore for JobStore<'_> {
    async fn read_phase(&mut self) -> Result<Option<String>, Failure> {
        self.begin_read().await;
        let answer = self.store.read_phase();
        yield_once().await;
        answer
    }

    async fn replace_phase(&mut self, read: Option<&str>, record: &str) -> Result<bool, Failure> {
        yield_once().await;
        self.store.replace_phase(read, record)
    }
}

impl AsyncBackfillStore<u32, u32> for JobStore<'_> {
    type Location = Location;
    type Error = &'static str;

    async fn page(
        &mut self,
        cursor: Option<&str>,
    ) -> Result<Page<Location, u32, u32>, &'static str> {
        self.begin_read().await;
        self.store.page(cursor)
    }

    async fn find(
        &mut self,
        reference: &Location,
        id: Either<u32, u32>,
    ) -> Result<Option<Entry>, &'static str> {
        self.begin_read().await;
        self.store.find(reference, id)
    }

    async fn replace(&mut self, read: &Entry, ids: &Ids) -> Result<bool, &'static str> {
        yield_once().await;
        if self.clock.monotonic() - self.last_read >= 2 * LIMIT {
            return Err(TIMED_OUT);
        }
        self.store.replace(read, ids)
    }

    /// With faults, a batch writes in any order, misses writes, and fails halfway.
    async fn replace_many(&mut self, writes: &[(&Entry, Ids)]) -> Result<u64, &'static str> {
        let memory = self.store;
        let mut writes = writes.to_vec();
        if memory.fails_one_in(2) {
            writes.reverse();
        }

        let mut count = 0;
        for (read, ids) in writes {
            if !memory.fails_one_in(4) {
                count += u64::from(self.replace(read, &ids).await?);
            }
            if memory.fails_one_in(6) {
                return Err(BROKEN_BATCH);
            }
        }
        Ok(count)
    }
}
