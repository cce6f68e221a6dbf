//! What a careless operator does, and how a careful one then finishes.

use std::future::ready;
use std::ops::ControlFlow;
use std::rc::Rc;
use std::time::Duration;

use idgen_dual::{Backfill, Declaration, Dual, Known, Operator, Phase, PhaseError};
use idgen_testkit::SplitMix64;

use super::Outcome;
use super::job_store::JobStore;
use super::world::{Task, World};
use crate::memory::{LIMIT, Slow, both, poll, settled, yield_once};

const INSTANCES: usize = 3;
const FIRST_RECORDS: usize = 4;

impl<'a> World<'a> {
    pub(super) fn operator(&self) -> Operator {
        Operator::new().clock(self.clock.clone())
    }

    /// Begins a new migration, or takes over one whose phase was a setting.
    pub(super) fn begin(&mut self) {
        if self.below(3) == 0 {
            self.store.faults.replace(Some(SplitMix64::new(self.random.next_u64())));
        }

        if self.below(2) == 0 {
            self.fill(Phase::Planned);
            self.record = self.operator().create(&mut self.store).unwrap();
            self.restart_all();
            return;
        }

        let phase = Phase::ALL[self.below(Phase::ALL.len() - 1)];
        self.fill(phase);
        self.record = self.operator().import(&mut self.store, phase).unwrap();
        let earlier = Rc::new(Dual::for_test(self.generator(), self.generator(), phase));
        self.instances = vec![earlier, self.open().unwrap()];
    }

    /// Stores records that read correctly in `phase`. Where a read falls back to the other id,
    /// references lack the one that a skipped pass would have added.
    pub(super) fn fill(&mut self, phase: Phase) {
        let next = self.generator();
        for _ in 0..FIRST_RECORDS {
            let ids = both(next(), next());
            self.insert(if phase < Phase::Backfilled { Known { new: None, ..ids } } else { ids });
        }

        for key in 0..FIRST_RECORDS {
            let target = self.below(FIRST_RECORDS);
            let ids = self.store.get(target).ids;
            let reference = match (phase, self.below(3)) {
                (Phase::OldWritesStopped, _) => ids,
                (Phase::Constrained | Phase::Swapped, 0) => Known { old: None, ..ids },
                (_, 1) => Known { new: None, ..ids },
                _ => ids,
            };
            self.store.records.borrow_mut().get_mut(&key).unwrap().reference = reference;
            self.plain.insert(key, Some(target));
        }
    }

    /// Requests in flight still arrive.
    fn restart_all(&mut self) {
        self.tasks.clear();
        self.instances = (0..INSTANCES).map(|_| self.open().unwrap()).collect();
    }

    /// Returns a task that settles the phase. It sleeps until it is polled again.
    fn wait(&self) -> Task<'a> {
        let operator = self.operator();
        let mut store = Slow(self.store);
        Box::pin(async move {
            operator.settle_async(&mut store, |_| yield_once()).await?;
            Ok(())
        })
    }

    /// Starts to settle the phase, in a process that then pauses.
    pub(super) fn start_wait(&mut self) -> Outcome {
        if self.is_restored { Ok(()) } else { self.run(self.wait(), 3) }
    }

    /// Settles the phase. Meanwhile, an instance can begin a request at the last moment.
    pub(super) fn settle(&mut self) -> Outcome {
        if self.is_restored || self.record.is_settled() {
            return Ok(());
        }

        let mut wait = self.wait();
        let mut seconds = 0;
        // The first three polls read the record.
        while (0..3).all(|_| poll(wait.as_mut()).is_pending()) {
            self.clock.advance(Duration::from_secs(1));
            seconds += 1;
            if seconds == LIMIT.as_secs() && self.below(2) == 0 {
                self.begin_request()?;
            }
        }
        Ok(())
    }

    fn job(&mut self) -> Option<Task<'a>> {
        let ids = self.open().filter(|_| !self.is_restored)?;
        let mut store = JobStore::new(self.store, self.clock.clone());
        let cursor = if self.below(4) == 0 { self.any_key() } else { None };
        Some(Box::pin(async move {
            let pass = match cursor {
                Some(key) => Backfill::resume(&ids, key.to_string()),
                None => Backfill::new(&ids),
            };
            // In these runs, a reference dangles only if its target was deleted.
            let mut pass = pass.max_dangling(u64::MAX);
            pass.run_async(&mut store, |_, _| ready(ControlFlow::Continue(()))).await
        }))
    }

    /// Starts a job, which pauses after a few requests.
    pub(super) fn start_job(&mut self) -> Outcome {
        let steps = self.below(40);
        self.job().map_or(Ok(()), |job| self.run(job, steps))
    }

    pub(super) fn run_job(&mut self) -> Outcome {
        self.job().map_or(Ok(()), |job| self.run(job, 1_000))
    }

    /// Tries a step towards the goal, or sometimes to any phase, whether or not it is time.
    pub(super) fn try_step(&mut self) -> Outcome {
        if self.is_restored {
            return Ok(());
        }

        let from = self.record.phase();
        if from == self.goal {
            let turns =
                [Phase::Expanded, Phase::Constrained, Phase::Swapped, Phase::OldWritesStopped];
            self.goal = turns[self.below(turns.len())];
        }
        let to = match (self.below(10), from < self.goal) {
            (0, _) => Some(Phase::ALL[self.below(Phase::ALL.len())]),
            (_, true) => from.next(),
            (_, false) => from.previous(),
        };

        match self.operator().set_phase(&mut self.store, to.unwrap_or(from)) {
            Ok(record) if from == Phase::OldWritesStopped && record.phase() < from => {
                self.events.insert("a rollback from old-writes-stopped");
            }
            Err(PhaseError::NeedsCleanPass { .. }) => _ = self.events.insert("a skipped pass"),
            _ => {}
        }
        Ok(())
    }

    pub(super) fn make_mistake(&mut self) -> Outcome {
        match self.below(8) {
            0 | 1 => {
                self.store.phase.take();
                self.is_restored = false;
                self.events.insert("a lost record");
            }
            2 | 3 => self.restore_record(),
            _ if !self.is_restored => {
                _ = self.operator().declare(&mut self.store, Declaration::SwappedIsFinal);
            }
            _ => {}
        }
        Ok(())
    }

    /// Restores the first version of the record, after every instance has seen a later one. No
    /// process that starts from now on could notice that, so none does until the operator recovers.
    fn restore_record(&mut self) {
        let mut store = self.store;
        if self.record.version() > 1
            && self.instances.iter().all(|ids| ids.refresh(&mut store).is_ok())
        {
            self.tasks.clear();
            self.store.phase.replace(Some(settled(Phase::Planned, 1)));
            self.is_restored = true;
            self.events.insert("a restored record");
        }
    }

    /// Takes the next step after the loss of the record, or after an import.
    pub(super) fn recover(&mut self) -> Outcome {
        let operator = self.operator();
        if std::mem::take(&mut self.is_restored) {
            self.store.phase.take();
        }

        if self.store.phase_record().is_none() {
            self.record = operator.import(&mut self.store, self.record.phase()).unwrap();
        } else if self.record.is_unconfirmed() {
            self.restart_all();
            operator.declare(&mut self.store, Declaration::NoEarlierProcessRuns).unwrap();
        }
        Ok(())
    }

    /// Writes each valid reference with only a new id again, and then declares the others cleared.
    pub(super) fn resolve_lone_new_ids(&mut self) {
        self.events.insert("a lone new id");
        if self.record.phase() > Phase::Verified || self.is_restored {
            return;
        }

        for (key, target) in &self.plain {
            let mut records = self.store.records.borrow_mut();
            if records[key].reference.old.is_none()
                && let Some(target) = target.and_then(|target| records.get(&target).copied())
            {
                records.get_mut(key).unwrap().reference = target.ids;
            }
        }
        _ = self.operator().declare(&mut self.store, Declaration::LoneNewIdsWereCleared);
    }

    pub(super) fn declare_empty(&mut self) {
        _ = self.operator().declare(&mut self.store, Declaration::StoreIsEmpty);
    }

    /// Whatever has happened, the guide's steps must still lead to the end.
    pub(super) fn finish(&mut self) -> Outcome {
        self.store.faults.take();
        for _ in 0..100 {
            self.recover()?;
            _ = self.operator().settle(&mut self.store);
            self.check()?;
            if self.record.is_final() && self.record.is_settled() {
                return self.check_end();
            }

            let Some(to) = self.record.phase().next() else { continue };
            if self.record.needs_clean_pass(to) {
                self.run_job()?;
            }
            _ = self.operator().set_phase(&mut self.store, to);
            self.check()?;
        }
        Err(format!("the migration is stuck at {}", self.record))
    }
}
