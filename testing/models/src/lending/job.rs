//! The work of a replica in the `Lending` model, as data.

use super::store::{LostAt, Store, Ticket};

/// A request that a replica has begun to serve.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Job {
    pub(super) request: usize,
    /// The incarnation that the replica has read.
    pub(super) lost_at: LostAt,
    pub(super) task: Task,
}

/// A replica's next access to the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Task {
    /// It reads the records.
    Read,
    /// It takes the node id, if its record is still this one.
    Acquire(Ticket),
    /// It writes the request's stamp and this mark, if the record is still this one.
    Update(Ticket, u8),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    /// The window from `from` up to the ticket's mark. It can be empty.
    Window {
        ticket: Ticket,
        from: u8,
    },
    Refused,
}

/// One step of a replica, with all its effects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    pub(super) request: usize,
    /// The job that the step ends.
    pub(super) done: Option<Job>,
    /// The store after the step.
    pub(super) store: Store,
    pub(super) next: Option<Job>,
    pub(super) answer: Option<Answer>,
}
