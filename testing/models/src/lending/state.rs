//! The state of the `Lending` model, and the steps of its borrowers and its direct holder.

use super::job::{Answer, Job, Step};
use super::store::{Entry, Stamp, Store, Ticket, window_end};

/// The direct holder's index in [`State::granted`].
const DIRECT: usize = 2;

/// What a borrower knows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) enum Borrower {
    /// It has no ticket.
    #[default]
    New,
    /// It has sent the request with this index, and has no answer.
    Waiting(usize),
    Holding(Ticket),
    /// It has sent its release.
    Ended,
}

impl Borrower {
    pub(super) const fn ticket(self) -> Option<Ticket> {
        if let Self::Holding(ticket) = self { Some(ticket) } else { None }
    }
}

/// The state of all parties and their messages at one step of the model.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    /// True time, in ticks.
    pub(super) now: u8,
    pub(super) store: Store,
    /// The records that a loss brings back. Without a backup, the loss empties the store.
    pub(super) backup: Option<[Entry; 2]>,
    pub(super) borrowers: [Borrower; 2],
    /// The ticket of each request that was ever sent. The index is the request's nonce.
    pub(super) requests: Vec<Option<Ticket>>,
    /// The ticket of the last release that was sent.
    pub(super) release: Option<Ticket>,
    /// What the replicas will do next. The list is sorted, because replicas are interchangeable.
    pub(super) jobs: Vec<Job>,
    /// Whether the direct holder has taken a node id. It does so once.
    pub(super) has_held: bool,
    /// The direct holder's record, and the start of its window.
    pub(super) direct: Option<(Ticket, u8)>,
    /// For each party and node id, the ticks that the party was granted, as bits.
    pub(super) granted: [[u16; 2]; 3],
}

impl State {
    /// Whether two parties were granted the same tick of a node id.
    pub(super) fn is_twice(&self) -> bool {
        (0..2).any(|node| {
            let [first, second, direct] = self.granted.map(|ticks| ticks[node]);
            first & second != 0 || (first | second) & direct != 0
        })
    }

    /// A borrower sends a request with a fresh nonce.
    pub(super) fn ask(&mut self, borrower: usize) {
        let ticket = self.borrowers[borrower].ticket();
        self.borrowers[borrower] = Borrower::Waiting(self.requests.len());
        self.requests.push(ticket);
    }

    /// A replica takes a step. If the step has an answer, the borrower `to` receives it.
    pub(super) fn serve(&mut self, step: Step, to: Option<usize>) {
        self.store = step.store;
        if let Some(done) = self.jobs.iter().position(|&job| Some(job) == step.done) {
            self.jobs.remove(done);
        }
        self.jobs.extend(step.next);
        self.jobs.sort_unstable();
        match step.answer.zip(to) {
            Some((Answer::Window { ticket, from }, to)) => {
                self.borrowers[to] = Borrower::Holding(ticket);
                self.grant(to, ticket, from);
            }
            Some((Answer::Refused, to)) => self.borrowers[to] = Borrower::New,
            None => {}
        }
    }

    /// The direct holder takes a node id, and gets a window. `Remote` checks the steps in between.
    pub(super) fn hold(&mut self, node: usize) -> Option<()> {
        let stamp = Stamp { holder: u8::MAX, digest: 0 };
        let lost_at = self.store.lost_at;
        let store = self.store.acquire(lost_at, self.store.ticket(node), stamp)?;
        let from = store.records[node].mark;
        let until = window_end(self.now).max(from);
        self.store = store.update(lost_at, store.ticket(node), (stamp, until), self.now)?;
        let ticket = self.store.ticket(node);
        self.has_held = true;
        self.direct = Some((ticket, from));
        self.grant(DIRECT, ticket, from);
        Some(())
    }

    /// The direct holder gives back its whole window, which lowers the mark.
    pub(super) fn give_back(&mut self) -> Option<()> {
        let (ticket, from) = self.direct.take()?;
        self.store = self.store.release(ticket, from, self.now)?;
        self.granted[DIRECT] = [0; 2];
        Some(())
    }

    /// A party learns that it has the ticks from `from` up to the ticket's mark.
    fn grant(&mut self, party: usize, ticket: Ticket, from: u8) {
        (from..ticket.record.mark).for_each(|tick| self.granted[party][ticket.node] |= 1 << tick);
    }
}
