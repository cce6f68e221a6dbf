//! A model of dual write, in which the operator tries every step and processes pause or crash.
//!
//! There are two instances, one backfill job, two customers and one order that refers to a customer.
//! One instance can lag, and the other always has the recorded phase. A tick is as long as the
//! staleness limit. The instances' reads and writes follow the real rules of `idgen-dual`.

mod shop;
mod state;

use std::fmt;

use idgen_dual::Phase;
use stateright::{Model, Property};

use self::shop::{CUSTOMERS, Customer, Shop};
use self::state::{Aged, Job, Record, State, Task};

/// An instance may start a request until its read of the record is this many ticks old.
const LIMIT: u8 = 1;

/// A write arrives at most this many ticks after it was decided: less than twice the limit.
const LONGEST_PAUSE: u8 = 1;

/// A migration by dual write, whose phase is a record in the store.
#[derive(Clone, Debug)]
pub struct DualWrite {
    /// The protections that are switched off. With [`Protection::ALL`], the phase is a plain
    /// setting, and only the guide tells the operator what to do.
    pub without: &'static [Protection],
    /// What the app does wrong. Instances can then read wrongly, but never in `contracted`.
    pub mistake: Option<Mistake>,
}

/// A fault of the app that the passes must notice before the old ids are given up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mistake {
    /// A job without `Dual` writes only old ids.
    ForgottenJob,
    /// The store's `find` looks among the wrong records, so every reference dangles.
    WrongFind,
}

/// A rule of the phase record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protection {
    /// An instance stops when its last read of the record is older than the limit.
    Expiry,
    /// A phase settles after three limits, and not after two.
    ThirdLimit,
    /// The record moves only out of a settled phase.
    SettledStep,
    /// A step forwards needs its clean pass.
    PassForwards,
    /// A rollback needs its clean pass.
    PassBackwards,
    /// A job begins only in a settled phase.
    SettledJob,
    /// A job reads the record again before it writes.
    ReadBeforeWrite,
    /// A job marks only the version in which it began.
    OwnVersion,
    /// The first step after an import needs a clean pass.
    PassAfterImport,
    /// A job stops at a reference with only a new id, unless the operator declares it cleared. The
    /// model's operator does so, except between an import and the next clean pass.
    StopAtLoneNewId,
    /// The step to `reading-new` needs a clean pass.
    PassBeforeReadingNew,
    /// The step to `contracted` needs a clean pass, which only reads.
    PassBeforeContracted,
    /// That pass fails at a dangling reference without a new id.
    DanglingLimit,
}

impl Protection {
    /// All protections that a correct app needs. The others guard against a [`Mistake`].
    pub const ALL: [Self; 10] = [
        Self::Expiry,
        Self::ThirdLimit,
        Self::SettledStep,
        Self::PassForwards,
        Self::PassBackwards,
        Self::SettledJob,
        Self::ReadBeforeWrite,
        Self::OwnVersion,
        Self::PassAfterImport,
        Self::StopAtLoneNewId,
    ];
}

/// What can happen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// The clocks advance by one limit.
    Pass,
    /// The operator moves the record.
    Step(Phase),
    /// The record is lost. The operator imports its phase, and restarts every process.
    Import,
    /// The lagging instance reads the record.
    Refresh,
    /// An instance begins a request in its phase.
    Request(Phase),
    /// The request inserts the second customer.
    Insert,
    /// The request writes the reference, given these ids of its target.
    Refer(Option<Customer>, shop::Ids),
    /// The request or the job's write times out, or the job is killed.
    Abandon(Actor),
    /// The job takes its next step.
    Work,
    /// The job without `Dual` inserts the second customer.
    StrayInsert,
    /// The job without `Dual` writes the reference's old id.
    StrayRefer(Option<Customer>),
}

/// A process that writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Actor {
    /// The request in flight.
    Request,
    /// The backfill job.
    Job,
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Pass => write!(f, "a limit passes"),
            Self::Step(phase) => write!(f, "the operator goes to {phase}"),
            Self::Import => write!(f, "the record is lost and imported again"),
            Self::Refresh => write!(f, "the lagging instance reads the record"),
            Self::Request(phase) => write!(f, "a request begins in {phase}"),
            Self::Insert => write!(f, "the request inserts Grace"),
            Self::Refer(Some(to), ids) => write!(f, "the request refers to {to:?}, by {ids:?}"),
            Self::Refer(None, _) => write!(f, "the request clears the reference"),
            Self::Abandon(Actor::Request) => write!(f, "the request times out"),
            Self::Abandon(Actor::Job) => write!(f, "the job is killed"),
            Self::Work => write!(f, "the job takes a step"),
            Self::StrayInsert => write!(f, "a job without Dual inserts Grace"),
            Self::StrayRefer(to) => write!(f, "a job without Dual refers to {to:?}"),
        }
    }
}

impl DualWrite {
    fn has(&self, protection: Protection) -> bool {
        !self.without.contains(&protection)
    }

    /// Any process may settle the phase, so the model does it as early as possible.
    fn ticks_to_settle(&self) -> u8 {
        if self.has(Protection::ThirdLimit) { 3 * LIMIT } else { 2 * LIMIT }
    }

    fn is_settled(&self, record: Record) -> bool {
        record.age == self.ticks_to_settle()
    }

    fn allows_step(&self, record: Record, to: Phase) -> bool {
        let has_rule = match to {
            _ if to < record.phase => self.has(Protection::PassBackwards),
            _ if !self.has(Protection::PassForwards) => false,
            Phase::ReadingNew => self.has(Protection::PassBeforeReadingNew),
            Phase::Contracted => self.has(Protection::PassBeforeContracted),
            _ => true,
        };
        let by_phase = record.phase.needs_clean_pass(to) && has_rule;
        let by_import = record.is_unproven
            && has_backfill(record.phase)
            && self.has(Protection::PassAfterImport);

        let has_settled = self.is_settled(record) || !self.has(Protection::SettledStep);
        has_settled && (record.is_clean || !(by_phase || by_import))
    }

    fn pass_time(&self, state: &mut State) -> Option<()> {
        state.record.age = self.ticks_to_settle().min(state.record.age + 1);

        if self.has(Protection::Expiry) {
            state.instance = state.instance.and_then(|read| read.older(LIMIT));
        }

        // The stated limit: time waits for a write that has paused for as long as it may.
        if let Some(request) = state.request {
            state.request = Some(request.older(LONGEST_PAUSE)?);
        }
        if let Some(Job { task: Task::Write(repair), .. }) = &mut state.job {
            *repair = repair.older(LONGEST_PAUSE)?;
        }
        Some(())
    }

    /// Takes the job's next step. Returns `None` if it stops with an error, which `Abandon` covers.
    fn work(&self, state: &mut State) -> Option<()> {
        let record = state.record;
        let Some(job) = state.job else {
            let has_settled = self.is_settled(record) || !self.has(Protection::SettledJob);
            state.job = Some(Job { phase: record.phase, is_current: true, task: Task::Read });
            let has_pass = has_backfill(record.phase) || record.phase == Phase::OldWritesStopped;
            return (has_settled && has_pass).then_some(());
        };

        let finds_targets = self.mistake != Some(Mistake::WrongFind);
        let task = match job.task {
            Task::Read if job.phase == Phase::OldWritesStopped => {
                let checks_reference = finds_targets || self.has(Protection::DanglingLimit);
                let is_clean = state.shop.customers_have_new_ids()
                    && (state.shop.reference_has_new_id() || !checks_reference)
                    && !(finds_targets && state.shop.reference_disagrees());
                Some(is_clean.then_some(Task::Mark)?)
            }
            Task::Read
                if job.phase >= Phase::Verified
                    && finds_targets
                    && state.shop.reference_disagrees() =>
            {
                return None;
            }
            Task::Read => {
                let doubts = record.is_unproven && self.has(Protection::StopAtLoneNewId);
                match state.shop.next_repair(job.phase, finds_targets) {
                    Some(repair) if doubts && repair.erases_lone_new_id() => return None,
                    Some(repair) => Some(Task::Check(repair)),
                    None => Some(Task::Mark),
                }
            }
            Task::Check(_) if !job.is_current && self.has(Protection::ReadBeforeWrite) => {
                return None;
            }
            Task::Check(repair) => Some(Task::Write(Aged::new(repair))),
            Task::Write(repair) => {
                state.shop.repair(repair.value);
                None
            }
            Task::Mark if !job.is_current && self.has(Protection::OwnVersion) => return None,
            Task::Mark => {
                state.record = Record { is_clean: true, is_unproven: false, ..record };
                None
            }
        };
        state.job = task.map(|task| Job { task, ..job });
        Some(())
    }

    /// Adds the actions of a run with a mistake. Lagging instances and imports are left to the runs
    /// without one.
    fn mistaken_actions(&self, state: &State, actions: &mut Vec<Action>) {
        // In `expanded`, a reference can get a stale new id, which a wrong `find` cannot notice.
        let ignored = [Action::Refresh, Action::Import, Action::Step(Phase::Expanded)];
        actions.retain(|action| !ignored.contains(action));

        // No pass notices what is written after it, and `advance` steps right after its pass.
        let phase = state.record.phase;
        let precedes_pass = state.job.is_none() && !state.record.is_clean;
        if self.mistake != Some(Mistake::ForgottenJob) || !precedes_pass || phase.is_destructive() {
            return;
        }
        actions.push(Action::StrayInsert);
        actions.extend(CUSTOMERS.map(|customer| Action::StrayRefer(Some(customer))));

        // Later, a reference with only a new id is what the app itself may write.
        if phase <= Phase::Verified {
            actions.push(Action::StrayRefer(None));
        }
    }
}

impl Model for DualWrite {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        if self.mistake.is_some() {
            return vec![State::new(Record::at(Phase::DualWrite), Shop::before_migration())];
        }
        let mut states = vec![State::new(Record::at(Phase::Planned), Shop::before_migration())];

        // Apps that have skipped passes without harm so far. Without any record, there is no import.
        if self.without != Protection::ALL {
            states.push(State::new(Record::imported(Phase::Swapped), Shop::not_backfilled()));
            states.push(State::new(Record::imported(Phase::Constrained), Shop::rolled_back()));
        }
        states
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        let phase = state.record.phase;
        let steps = [phase.next(), phase.previous()].into_iter().flatten();
        actions.extend(steps.filter(|to| self.allows_step(state.record, *to)).map(Action::Step));
        actions.extend([Action::Pass, Action::Refresh, Action::Work]);
        if self.without != Protection::ALL {
            actions.push(Action::Import);
        }
        actions.extend(state.job.map(|_| Action::Abandon(Actor::Job)));
        if self.mistake.is_some() {
            self.mistaken_actions(state, actions);
        }

        if state.request.is_none() {
            actions.extend(state.phases().map(Action::Request));
            return;
        }
        actions.extend([Action::Abandon(Actor::Request), Action::Insert]);
        actions.extend(state.shop.targets().map(|(target, ids)| Action::Refer(target, ids)));
    }

    fn next_state(&self, last: &State, action: Action) -> Option<State> {
        let mut state = *last;
        match action {
            Action::Pass => self.pass_time(&mut state)?,
            Action::Step(to) => {
                state.record = Record { is_unproven: last.record.is_unproven, ..Record::at(to) };
                state.job = last.job.map(|job| Job { is_current: false, ..job });
            }
            Action::Import => state = State::new(Record::imported(last.record.phase), last.shop),
            Action::Refresh => state.instance = Some(Aged::new(last.record.phase)),
            Action::Request(phase) => state.request = Some(Aged::new(phase)),
            Action::Insert => state.shop.insert_grace(state.request.take()?.value)?,
            Action::Refer(to, ids) => state.shop.refer(state.request.take()?.value, to, ids)?,
            Action::Abandon(Actor::Request) => state.request = None,
            Action::Abandon(Actor::Job) => state.job = None,
            Action::Work => self.work(&mut state)?,
            Action::StrayInsert => state.shop.insert_grace(Phase::Planned)?,
            Action::StrayRefer(to) => state.shop.refer_without_dual(to)?,
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let mut properties = vec![Property::always("right target", |model: &Self, state| {
            let is_promised = model.mistake.is_none() || state.record.phase == Phase::Contracted;
            !is_promised || state.phases().all(|phase| state.shop.reads_right(phase))
        })];

        // With a second property, the checker would not stop at the first counterexample.
        if self.without.is_empty() {
            properties.push(Property::sometimes("finished", |_, state: &State| {
                state.record.phase == Phase::Contracted && !state.record.is_unproven
            }));
        }
        properties
    }
}

fn has_backfill(phase: Phase) -> bool {
    (Phase::Backfilling..=Phase::Swapped).contains(&phase)
}
