//! The lender's algorithm, as in `idgen_lease::remote::Lending`. Each step has at most one access to
//! the store.

use super::job::{Answer, Job, Step, Task};
use super::state::State;
use super::store::{Entry, LostAt, Stamp, Ticket, begins, window_end};
use super::{Lending, Precaution};

impl Step {
    const fn new(state: &State, request: usize, done: Option<Job>) -> Self {
        Self { request, done, store: state.store, next: None, answer: None }
    }

    const fn then(self, lost_at: LostAt, task: Task) -> Self {
        Self { next: Some(Job { request: self.request, lost_at, task }), ..self }
    }

    const fn answers(self, answer: Answer) -> Self {
        Self { answer: Some(answer), ..self }
    }
}

impl Lending {
    /// Adds the steps with which a replica can begin to serve a request.
    pub(super) fn begin(&self, state: &State, request: usize, steps: &mut Vec<Step>) {
        let step = Step::new(state, request, None);
        let lost_at = state.store.lost_at;
        if let Some(ticket) = state.requests[request] {
            // The replica sends its write without reading the record.
            self.ask_for_window(state, step, lost_at, ticket, steps);
        }
        if self.lacks(Precaution::IncarnationLast) {
            steps.push(step.then(lost_at, Task::Read));
        } else {
            self.read(state, step, lost_at, steps);
        }
    }

    /// Adds the steps with which a replica can go on.
    pub(super) fn resume(&self, state: &State, job: Job, steps: &mut Vec<Step>) {
        let Job { request, lost_at, task } = job;
        let step = Step::new(state, request, Some(job));
        let stamp = self.stamp(state, request);
        // The replica can always drop the request: it is killed, or the store refuses.
        steps.push(step);
        match task {
            Task::Read => self.read(state, step, lost_at, steps),
            Task::Acquire(read) => {
                let Some(store) = state.store.acquire(lost_at, read, stamp) else { return };
                let step = Step { store, ..step };
                steps.push(step);
                self.ask_for_window(state, step, lost_at, store.ticket(read.node), steps);
            }
            Task::Update(read, mark) => {
                let updated = state.store.update(lost_at, read, (stamp, mark), state.now);
                let Some(store) = updated else { return };
                let from = read.record.mark.max(begins(lost_at));
                let answer = Answer::Window { ticket: store.ticket(read.node), from };
                steps.push(Step { store, ..step }.answers(answer));
            }
        }
    }

    /// The stamp that a request writes.
    fn stamp(&self, state: &State, request: usize) -> Stamp {
        let digest = request as u8 + 1;
        let Some(ticket) = state.requests[request] else { return Stamp { holder: digest, digest } };
        let last = ticket.record.stamp;
        let digest = if self.lacks(Precaution::Nonce) { last.digest + 100 } else { digest };
        Stamp { digest, ..last }
    }

    /// Prepares the write for the window that follows the record `read`. If no window can begin yet,
    /// the write changes only the stamp.
    fn ask_for_window(
        &self,
        state: &State,
        step: Step,
        lost_at: LostAt,
        read: Ticket,
        steps: &mut Vec<Step>,
    ) {
        let from = read.record.mark.max(begins(lost_at));
        let is_written = |&end: &u8| end > from || self.lacks(Precaution::RisingMark);
        let ends = (0..=self.lag).map(|lag| window_end(state.now.saturating_sub(lag)));
        let marks = ends.map(|end| if is_written(&end) { end } else { read.record.mark });
        steps.extend(marks.map(|mark| step.then(lost_at, Task::Update(read, mark))));
    }

    /// The replica reads the records, having read the incarnation `lost_at`.
    fn read(&self, state: &State, step: Step, lost_at: LostAt, steps: &mut Vec<Step>) {
        let stamp = self.stamp(state, step.request);
        let Some(sent) = state.requests[step.request] else {
            return self.read_for_first(state, step, lost_at, steps);
        };
        let found = state.store.ticket(sent.node);
        let Entry { mark, term, .. } = found.record;
        let is_own = found.record.stamp.holder == stamp.holder && term == sent.record.term;
        // After a loss, the record can show an earlier request of this borrower.
        let is_set_back = mark < sent.record.mark && sent.record.mark <= begins(lost_at);
        if is_own && found.record.stamp == stamp {
            let from = self.start_again(sent.record.mark, lost_at);
            steps.push(step.answers(Answer::Window { ticket: found, from }));
        } else if is_own && (found == sent || is_set_back) {
            self.ask_for_window(state, step, lost_at, found, steps);
        } else {
            steps.push(step.answers(Answer::Refused));
        }
    }

    /// Like `read`, for a request without a ticket.
    fn read_for_first(&self, state: &State, step: Step, lost_at: LostAt, steps: &mut Vec<Step>) {
        let stamp = self.stamp(state, step.request);
        let all = (0..self.nodes).map(|node| state.store.ticket(node));
        let own = all.clone().find(|found| found.record.stamp == stamp);
        if let Some(found) = own.filter(|_| !self.lacks(Precaution::FindByNonce)) {
            let taken = if self.lacks(Precaution::Term) { 0 } else { found.record.tick_of_term() };
            if taken < found.record.mark {
                let from = self.start_again(taken, lost_at);
                steps.push(step.answers(Answer::Window { ticket: found, from }));
            } else {
                self.ask_for_window(state, step, lost_at, found, steps);
            }
            return;
        }
        let is_renewed = |other: Stamp| other.holder == stamp.holder && other != stamp;
        let is_late = all.clone().any(|found| is_renewed(found.record.stamp));
        if is_late && !self.lacks(Precaution::RefuseLateCopy) {
            return steps.push(step.answers(Answer::Refused));
        }
        steps.extend(all.map(|found| step.then(lost_at, Task::Acquire(found))));
    }

    /// The start of the window that a repetition gets, if the record's mark was `mark` before.
    fn start_again(&self, mark: u8, lost_at: LostAt) -> u8 {
        if self.lacks(Precaution::RepeatAfterWait) { mark } else { mark.max(begins(lost_at)) }
    }
}
