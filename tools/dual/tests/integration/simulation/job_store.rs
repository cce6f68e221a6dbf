//! The store as a backfill job sees it.

use std::sync::Arc;
use std::time::Duration;

use idgen_core::clock::{Clock, ScriptedClock};
use idgen_dual::{
    AsyncBackfillStore, AsyncPhaseStore, BackfillStore, Either, Page, PhaseRecord, PhaseStore,
};

use crate::memory::{Entry, Failure, Ids, LIMIT, Location, Memory, yield_once};

pub(super) const BROKEN_BATCH: &str = "the batch failed in part";
pub(super) const TIMED_OUT: &str = "the write timed out";

/// Lets a job pause anywhere. A batch times out if it arrives twice the limit after the job's
/// previous read, whatever that has read.
///
/// It also watches the job, and fails a write or a mark that the protocol must prevent. Such a write
/// harms a reference only in rare orders of events.
pub(super) struct JobStore<'a> {
    store: &'a Memory,
    clock: Arc<ScriptedClock>,
    last_read: Duration,
    /// The phase record that the job has last read.
    seen: Option<PhaseRecord>,
    /// The record that it had read before its current page.
    seen_before_page: Option<PhaseRecord>,
    /// The record that it had read before the first page of its pass.
    seen_before_pass: Option<PhaseRecord>,
}

impl<'a> JobStore<'a> {
    pub(super) fn new(store: &'a Memory, clock: Arc<ScriptedClock>) -> Self {
        Self {
            store,
            clock,
            last_read: Duration::ZERO,
            seen: None,
            seen_before_page: None,
            seen_before_pass: None,
        }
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
        self.seen = self.store.phase_record();
        let answer = self.store.read_phase();
        yield_once().await;
        answer
    }

    async fn replace_phase(&mut self, read: Option<&str>, record: &str) -> Result<bool, Failure> {
        yield_once().await;
        let marked: PhaseRecord = record.parse()?;
        let began = self.seen_before_pass.filter(|began| began.is_settled());
        if !marked.is_settled() || began.map(PhaseRecord::version) != Some(marked.version()) {
            return Err(format!("a pass that began at {began:?} marks {marked}").into());
        }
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
        self.seen_before_page = self.seen;
        if cursor.is_none() {
            self.seen_before_pass = self.seen;
        }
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

        let own_phase = self.seen_before_page.map(PhaseRecord::phase);
        let record = self.store.phase_record();
        if record.is_some_and(|record| record.is_settled() && Some(record.phase()) != own_phase) {
            return Err("a job writes after another phase has settled");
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
