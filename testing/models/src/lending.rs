//! A model of the protocol by which a server lends node ids: `fleet/client/PROTOCOL.md`.
//!
//! Two borrowers send requests to replicas that keep no state. A direct holder uses the same node
//! ids. Requests and answers are lost, delayed and repeated, borrowers are cloned, and the store
//! loses writes. The model checks that no tick of a node id is granted to two parties. A test can
//! switch off one [`Precaution`] to show that it is needed.
//!
//! The real code of `idgen_lease::remote` prepares acquisitions, decides about every write, and
//! computes the wait after a loss. The model repeats the lender's choice of the write. It makes these
//! simplifications:
//!
//! - *Issuing.* A borrower can use every tick that an answer has granted it, at any later time. So
//!   its clock does not matter. It uses each position once, so it may get the same tick twice.
//! - *Messages.* A request that was sent can arrive at any later time, and any number of times. An
//!   answer arrives at once or never. A delayed answer has the same effect as a borrower that
//!   pauses after the answer.
//! - *Replicas.* A replica reads, and writes in a later step. After a refused write it drops the
//!   request, because starting again is the same as serving another copy. A cached incarnation is
//!   one that was read before a loss.
//! - *Clones.* A clone that has no unanswered request does not notice that it is one. It shares the
//!   windows that it was cloned with, and no protocol can prevent that. So the model checks only new
//!   windows, and its tickets do not list the earlier ones.
//! - *Expiry.* Any party may take a node id at any time, even before its mark has passed.
//! - *Digests* of different requests differ.
//!
//! [`Remote`](crate::Remote) checks the clocks of the store's servers. [`Fleet`](crate::Fleet) and
//! [`Vote`](crate::Vote) check moves, votes, and losses that the store does not notice.

use stateright::{Model, Property};

mod action;
mod job;
mod replica;
mod state;
mod store;

use action::Action;
use state::{Borrower, State};

/// A safeguard of lending. A test leaves it out to show that it is needed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Precaution {
    /// The record keeps a digest of the nonce. Without it, the stamp depends only on the ticket.
    Nonce,
    /// A repetition gets no tick from before the end of the wait that follows a loss.
    RepeatAfterWait,
    /// To answer a repetition, a replica reads the incarnation with the record or after it.
    IncarnationLast,
    /// A repeated first request gets no tick from before the time of the record's term.
    Term,
    /// A clone drops its unanswered request: rule 6 of a borrower.
    DropRequest,
    /// A first request looks for its own stamp in the records before it takes a node id.
    FindByNonce,
    /// A first request is refused if a record shows that its borrower has sent a later one.
    RefuseLateCopy,
    /// A write never lowers the mark, even if the replica's clock is behind.
    RisingMark,
}

/// Two borrowers, a direct holder, the replicas of a lender, and their store.
#[derive(Clone, Debug)]
pub struct Lending {
    /// Last tick of true time. The wait after a loss can also pass, in one step.
    pub last_tick: u8,
    /// The number of node ids. With 1, the model checks that no tick is granted twice. With 2, it
    /// checks that no first request takes both.
    pub nodes: usize,
    /// How many requests can be served at the same time.
    pub replicas: usize,
    /// How many different requests the borrowers send in all.
    pub requests: usize,
    /// Whether the store can lose writes once.
    pub has_loss: bool,
    /// Whether the second borrower can begin as a clone of the first.
    pub has_clone: bool,
    /// Whether borrowers can release, and a direct holder can take a node id and give it back.
    pub has_turnover: bool,
    /// How many ticks a replica's estimate of the store's time can be behind: 0 or 1.
    pub lag: u8,
    /// The safeguard that is left out.
    pub without: Option<Precaution>,
}

impl Lending {
    /// Two replicas whose steps interleave, and a store that loses writes.
    pub const RACE: Self = Self {
        last_tick: 0,
        nodes: 1,
        replicas: 2,
        requests: 2,
        has_loss: true,
        has_clone: false,
        has_turnover: false,
        lag: 0,
        without: None,
    };

    /// Enough requests for two clones to send the same ticket, on a store that loses nothing.
    pub const CLONES: Self = Self {
        last_tick: 1,
        replicas: 1,
        requests: 3,
        has_loss: false,
        has_clone: true,
        lag: 1,
        ..Self::RACE
    };

    /// Borrowers that release, beside a direct holder.
    pub const TURNOVER: Self = Self { requests: 2, has_turnover: true, lag: 0, ..Self::CLONES };

    /// Two node ids, and requests that are served one after the other.
    pub const IN_ORDER: Self = Self { nodes: 2, has_turnover: false, ..Self::TURNOVER };

    /// Whether this safeguard is left out.
    fn lacks(&self, precaution: Precaution) -> bool {
        self.without == Some(precaution)
    }

    fn borrower_actions(&self, state: &State, actions: &mut Vec<Action>) {
        // The borrowers are interchangeable, so the first one begins.
        let borrowers = if state.requests.is_empty() { 1 } else { 2 };
        for (index, borrower) in state.borrowers.iter().enumerate().take(borrowers) {
            let can_ask = matches!(borrower, Borrower::New | Borrower::Holding(_));
            if can_ask && state.requests.len() < self.requests {
                actions.push(Action::Ask { borrower: index, request: state.requests.len() });
            }
            if self.has_turnover && matches!(borrower, Borrower::Holding(_)) {
                actions.push(Action::Release(index));
            }
        }
        if self.has_clone && state.borrowers[1] == Borrower::New && state.granted[1] == [0; 2] {
            actions.push(Action::Clone);
        }
    }

    fn replica_actions(&self, state: &State, actions: &mut Vec<Action>) {
        let mut steps = Vec::new();
        if state.jobs.len() < self.replicas {
            (0..state.requests.len()).for_each(|request| self.begin(state, request, &mut steps));
        }
        state.jobs.iter().for_each(|&job| self.resume(state, job, &mut steps));
        for step in steps {
            actions.push(Action::Serve { step, to: None });
            let is_waiting = |&to: &usize| state.borrowers[to] == Borrower::Waiting(step.request);
            let receivers = (0..2).filter(is_waiting).filter(|_| step.answer.is_some());
            actions.extend(receivers.map(|to| Action::Serve { step, to: Some(to) }));
        }
    }

    fn store_actions(&self, state: &State, actions: &mut Vec<Action>) {
        if state.now < self.last_tick {
            actions.push(Action::Pass);
        }
        if state.now < state.store.begins() {
            actions.push(Action::EndWait);
        }
        if self.has_loss && state.store.lost_at.is_none() {
            actions.push(Action::Lose);
            actions.extend(state.backup.is_none().then_some(Action::Backup));
        }
        if self.has_turnover && !state.has_held {
            actions.extend((0..self.nodes).map(Action::Hold));
        }
        actions.extend(state.direct.map(|_| Action::GiveBack));
        actions.extend(state.release.map(|_| Action::ArriveRelease));
    }
}

impl Model for Lending {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::default()]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        self.borrower_actions(state, actions);
        self.replica_actions(state, actions);
        self.store_actions(state, actions);
    }

    fn next_state(&self, last: &State, action: Action) -> Option<State> {
        let mut state = last.clone();
        match action {
            Action::Pass => state.now += 1,
            Action::EndWait => state.now = state.store.begins(),
            Action::Backup => state.backup = Some(state.store.records),
            Action::Lose => {
                state.store.records = state.backup.take().unwrap_or_default();
                state.store.lost_at = Some(state.now);
            }
            Action::Hold(node) => state.hold(node)?,
            Action::GiveBack => state.give_back()?,
            Action::Ask { borrower, .. } => state.ask(borrower),
            Action::Clone => {
                let is_waiting = matches!(state.borrowers[0], Borrower::Waiting(_));
                let drops_all = is_waiting && !self.lacks(Precaution::DropRequest);
                state.borrowers[1] = if drops_all { Borrower::New } else { state.borrowers[0] };
            }
            Action::Release(borrower) => {
                state.release = state.borrowers[borrower].ticket();
                state.borrowers[borrower] = Borrower::Ended;
            }
            Action::ArriveRelease => {
                let ticket = state.release?;
                state.store = state.store.release(ticket, ticket.record.mark, state.now)?;
            }
            Action::Serve { step, to } => state.serve(step, to),
        }
        Some(state)
    }

    /// Late copies of a first request could take a node id in turn for ever, and raise its term each
    /// time without a window. The model stops after a few such terms.
    fn within_boundary(&self, state: &State) -> bool {
        state.store.records.iter().all(|record| record.terms_in_tick() <= 2)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        // Node ids do not affect each other's ticks, and one node id cannot leak.
        vec![match self.nodes {
            1 => Property::always("never twice", |_, state: &State| !state.is_twice()),
            _ => Property::always("no leak", |_, state: &State| !state.store.has_leak()),
        }]
    }
}
