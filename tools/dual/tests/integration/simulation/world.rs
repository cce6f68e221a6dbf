//! The processes of a run, and the order in which they act.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::task::Poll;
use std::time::Duration;

use idgen_core::clock::ScriptedClock;
use idgen_dual::{BackfillError, Dual, Phase, PhaseError, PhaseRecord, Update};
use idgen_testkit::{SplitMix64, block_on};

use super::Outcome;
use super::job_store::{BROKEN_BATCH, TIMED_OUT};
use crate::memory::{Ids, Memory, Slow, clock, poll, settled};

const ACTIONS: usize = 400;
const MOST_TASKS: usize = 4;

/// The steps of the clock, in seconds. They add up to each boundary of the protocol.
const PAUSES: [u64; 6] = [1, 1, 5, 9, 10, 19];

pub(super) type Instance = Rc<Dual<u32, u32>>;
pub(super) type JobError = BackfillError<&'static str>;

/// A refresh, a wait or a job, which runs only while the seed polls it.
pub(super) type Task<'a> = Pin<Box<dyn Future<Output = Result<(), JobError>> + 'a>>;

/// A write of the app that has been decided, and has yet to reach the store.
pub(super) struct Request {
    pub(super) phase: Phase,
    pub(super) began: Duration,
    pub(super) write: Write,
}

pub(super) enum Write {
    Insert(Ids),
    Refer { key: usize, target: Option<usize>, update: Update<u32, u32> },
}

pub(super) struct World<'a> {
    pub(super) random: SplitMix64,
    pub(super) clock: Arc<ScriptedClock>,
    pub(super) store: &'a Memory,
    /// The key of each record, and that of its target.
    pub(super) plain: BTreeMap<usize, Option<usize>>,
    pub(super) next_key: usize,
    /// Old and new ids come from this one counter. It guards no other data.
    last_id: Arc<AtomicU32>,
    /// Each id that a record has had.
    pub(super) confirmed: BTreeSet<u32>,

    pub(super) instances: Vec<Instance>,
    pub(super) requests: Vec<Request>,
    pub(super) tasks: Vec<Task<'a>>,

    /// The last record that the operator has written, even if the store has lost it.
    pub(super) record: PhaseRecord,
    /// The store has the record from an old backup, and the operator has yet to notice.
    pub(super) is_restored: bool,
    /// The phase that the operator wants to reach.
    pub(super) goal: Phase,
    pub(super) events: BTreeSet<&'static str>,
}

/// Something that can happen next.
pub(super) type Action<'a> = fn(&mut World<'a>) -> Outcome;

impl<'a> World<'a> {
    pub(super) fn new(seed: u64, store: &'a Memory) -> Self {
        Self {
            random: SplitMix64::new(seed),
            clock: clock(),
            store,
            plain: BTreeMap::new(),
            next_key: 0,
            last_id: Arc::default(),
            confirmed: BTreeSet::new(),
            instances: Vec::new(),
            requests: Vec::new(),
            tasks: Vec::new(),
            record: settled(Phase::Planned, 0).parse().unwrap(),
            is_restored: false,
            goal: Phase::OldWritesStopped,
            events: BTreeSet::new(),
        }
    }

    /// Lets anything happen for a while, and then finishes the migration as the guide says.
    pub(super) fn play(&mut self) -> Outcome {
        self.begin();
        self.check()?;

        let actions = self.choose_actions();
        for _ in 0..ACTIONS {
            actions[self.below(actions.len())](self)?;
            self.check()?;
        }
        self.finish()
    }

    /// Gives each action a weight for this run. Some faults show only if the app writes so rarely
    /// that nothing hides them, and others only if it writes often.
    fn choose_actions(&mut self) -> Vec<Action<'a>> {
        let choices: [(Action<'a>, &[usize]); 16] = [
            (Self::begin_request, &[2, 6, 16]),
            (Self::finish_request, &[2, 8, 16]),
            (Self::delete_record, &[0, 0, 1]),
            (Self::refresh, &[4, 12]),
            (Self::start_refresh, &[0, 3]),
            (Self::pass_time, &[1, 6]),
            (Self::poll_task, &[4, 16]),
            (Self::finish_task, &[1, 4]),
            (Self::kill_task, &[0, 1]),
            (Self::start_wait, &[1, 4]),
            (Self::settle, &[4, 10]),
            (Self::start_job, &[2, 6]),
            (Self::run_job, &[3, 8]),
            (Self::try_step, &[8, 16]),
            (Self::recover, &[1]),
            (Self::make_mistake, &[0, 1]),
        ];
        let mut actions = Vec::new();
        for (action, weights) in choices {
            let weight = weights[self.below(weights.len())];
            actions.extend(std::iter::repeat_n(action, weight));
        }
        actions
    }

    pub(super) fn below(&mut self, bound: usize) -> usize {
        usize::try_from(self.random.below(bound as u64)).unwrap()
    }

    pub(super) fn generator(&self) -> impl Fn() -> u32 + Send + Sync + use<> {
        let last_id = Arc::clone(&self.last_id);
        move || last_id.fetch_add(1, Ordering::Relaxed)
    }

    /// Starts a process. That fails if the record is lost.
    pub(super) fn open(&self) -> Option<Instance> {
        let mut store = Slow(self.store);
        let ids = Dual::open_on(self.generator(), self.generator(), &mut store, self.clock.clone());
        block_on(ids).ok().map(Rc::new)
    }

    fn pass_time(&mut self) -> Outcome {
        let seconds = PAUSES[self.below(PAUSES.len())];
        self.clock.advance(Duration::from_secs(seconds));
        Ok(())
    }

    fn take_task(&mut self) -> Option<Task<'a>> {
        let index = self.below(self.tasks.len());
        (index < self.tasks.len()).then(|| self.tasks.swap_remove(index))
    }

    fn kill_task(&mut self) -> Outcome {
        self.take_task();
        Ok(())
    }

    fn poll_task(&mut self) -> Outcome {
        let steps = 1 + self.below(4);
        self.take_task().map_or(Ok(()), |task| self.run(task, steps))
    }

    fn finish_task(&mut self) -> Outcome {
        self.take_task().map_or(Ok(()), |task| self.run(task, 100))
    }

    /// Lets a task take some steps, and keeps it if it has not ended by then.
    pub(super) fn run(&mut self, mut task: Task<'a>, steps: usize) -> Outcome {
        for _ in 0..steps {
            if let Poll::Ready(outcome) = poll(task.as_mut()) {
                return outcome.or_else(|error| self.answer(&error));
            }
        }

        if self.tasks.len() == MOST_TASKS {
            self.take_task();
        }
        self.tasks.push(task);
        Ok(())
    }

    /// Reacts to the error with which a task has ended.
    fn answer(&mut self, error: &JobError) -> Outcome {
        match error {
            BackfillError::Phase(PhaseError::Changed) => _ = self.events.insert("a stale job"),
            BackfillError::Phase(PhaseError::Store(_)) => return Err(error.to_string()),
            BackfillError::LoneNewId { .. } => self.resolve_lone_new_ids(),
            BackfillError::NothingRead => self.declare_empty(),
            BackfillError::Phase(_)
            | BackfillError::NoCleanPass { .. }
            | BackfillError::Store(BROKEN_BATCH | TIMED_OUT) => {}
            // A job that has paused can judge a page by the rules of an earlier phase.
            BackfillError::Conflict { .. } | BackfillError::Incomplete { .. } => {}
            _ => return Err(error.to_string()),
        }
        Ok(())
    }
}
