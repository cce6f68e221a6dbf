//! The state of the phase record, the instance and the job.

use idgen_dual::Phase;

use super::shop::{Repair, Shop};

/// The state of the whole model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct State {
    pub(super) record: Record,
    pub(super) shop: Shop,
    /// The phase that the lagging instance has read, unless it is stale.
    pub(super) instance: Option<Aged<Phase>>,
    /// The phase of the request in flight.
    pub(super) request: Option<Aged<Phase>>,
    pub(super) job: Option<Job>,
}

impl State {
    /// Creates a state in which no process runs.
    pub(super) fn new(record: Record, shop: Shop) -> Self {
        Self { record, shop, instance: None, request: None, job: None }
    }

    /// Returns the phase of each instance that can serve requests.
    pub(super) fn phases(&self) -> impl Iterator<Item = Phase> {
        self.instance.map(|read| read.value).into_iter().chain([self.record.phase])
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Record {
    pub(super) phase: Phase,
    /// The ticks since the phase began, until it has settled.
    pub(super) age: u8,
    pub(super) is_clean: bool,
    /// No pass has been clean since the import.
    pub(super) is_unproven: bool,
}

impl Record {
    pub(super) fn at(phase: Phase) -> Self {
        Self { phase, age: 0, is_clean: false, is_unproven: false }
    }

    pub(super) fn imported(phase: Phase) -> Self {
        Self { is_unproven: true, ..Self::at(phase) }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Job {
    pub(super) phase: Phase,
    /// The record still has the version in which the job began.
    pub(super) is_current: bool,
    pub(super) task: Task,
}

/// The job's next step. It can pause for any time before each, except before `Write`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Task {
    /// Reads the shop.
    Read,
    /// Reads the record again.
    Check(Repair),
    Write(Aged<Repair>),
    /// Marks the record as clean.
    Mark,
}

/// A value, and the ticks since it was read or decided.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Aged<T> {
    pub(super) value: T,
    ticks: u8,
}

impl<T> Aged<T> {
    pub(super) fn new(value: T) -> Self {
        Self { value, ticks: 0 }
    }

    /// Adds a tick, unless the value is already `most` ticks old.
    pub(super) fn older(self, most: u8) -> Option<Self> {
        (self.ticks < most).then_some(Self { ticks: self.ticks + 1, ..self })
    }
}
