//! The state of the `Fleet` model.

use idgen_lease::remote::Incarnation;

use super::{Change, Loss};
use crate::remote::rule::time;

pub(super) const SOURCE: usize = 0;
pub(super) const TARGET: usize = 1;

/// A token that no record has. [`State::renumber_tokens`] replaces it at the end of the step.
pub(super) const NEW_TOKEN: u8 = u8::MAX;

/// Whether a store serves its fleet. The number identifies a move.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Door {
    Open,
    Leaving(u8),
    Left(u8),
    Arriving(u8),
    /// The store is open, and has noted that this move has arrived.
    Arrived(u8),
}

/// The record of a namespace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Namespace {
    pub(super) token: u8,
    pub(super) server: u8,
    pub(super) first_seen: Option<u8>,
    /// Whether the record has the format that stops released programs.
    pub(super) is_fenced: bool,
}

impl Namespace {
    pub(super) fn incarnation(self) -> Incarnation {
        let first_seen = self.first_seen.map(|tick| time(tick.into()));
        Incarnation { token: self.token.into(), server: self.server.to_string(), first_seen }
    }
}

/// What a store has recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Data {
    pub(super) door: Door,
    /// Whether the store's range includes the node id.
    pub(super) has_node: bool,
    pub(super) namespace: Option<Namespace>,
    /// The high-water mark of the node id.
    pub(super) mark: u8,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Store {
    /// The identity of the server that answers.
    pub(super) server: u8,
    pub(super) data: Data,
}

/// A process that wants windows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Client {
    pub(super) store: usize,
    /// Whether the process is a released program, which knows no fleet record.
    pub(super) is_released: bool,
    pub(super) stage: Stage,
    /// The end of the last window that the client was granted, or 0.
    pub(super) end: u8,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Stage {
    Closed,
    /// The client has read the fleet's record first. Only without `Guard::Order`.
    Admitted,
    /// The client has read the namespace's record and the mark.
    Read(Option<Namespace>, u8),
    /// The client is about to replace this record of the namespace.
    Recording(Option<Namespace>),
    Open(Namespace),
    /// The store has checked the window `start..end`, when the mark was `read`.
    Landing {
        namespace: Namespace,
        read: u8,
        start: u8,
        end: u8,
    },
}

impl Client {
    pub(super) const fn new(store: usize, is_released: bool) -> Self {
        Self { store, is_released, stage: Stage::Closed, end: 0 }
    }

    /// The namespace's record as the client has read it.
    pub(super) const fn namespace(&mut self) -> Option<&mut Namespace> {
        match &mut self.stage {
            Stage::Closed | Stage::Admitted => None,
            Stage::Read(namespace, _) | Stage::Recording(namespace) => namespace.as_mut(),
            Stage::Open(namespace) | Stage::Landing { namespace, .. } => Some(namespace),
        }
    }
}

/// What one run of a command knows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Run {
    /// How many steps the run has taken.
    pub(super) done: usize,
    /// The number of the move.
    pub(super) id: u8,
    /// The source's server when the run began.
    pub(super) server: u8,
    /// The source's mark, or `None` if the source has no namespace.
    pub(super) mark: Option<u8>,
    /// What the source's clock showed after the fence.
    pub(super) clock: u8,
}

/// The stores, the clients and the operator's commands at one step of the model.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// True time, in ticks.
    pub(super) now: u8,
    pub(super) stores: [Store; 2],
    pub(super) clients: [Client; 2],
    pub(super) runs: [Run; 2],
    /// The state to which the next loss returns its store.
    pub(super) backup: Option<Data>,
    /// How many losses have happened.
    pub(super) losses: usize,
    /// Whether a move has taken its last step on the source.
    pub(super) is_source_done: bool,
    /// Whether a process has turned to the target. It never returns.
    pub(super) is_target_used: bool,
    /// Whether a backup was ever restored.
    pub(super) was_restored: bool,
    /// Whether a restore has happened that no client has noticed yet.
    pub(super) is_unnoticed: bool,
    /// One bit for each tick that was granted.
    granted: u32,
    pub(super) is_twice: bool,
    /// Whether a holder has recorded a loss as a witness, though no backup was restored.
    pub(super) is_false_alarm: bool,
}

impl State {
    /// Stores that have granted nothing. `exists` says which of them have the namespace.
    pub(super) fn new(change: Change, exists: [bool; 2], is_released: bool) -> Self {
        let stores = [SOURCE, TARGET].map(|store| {
            let token = u8::from(store == TARGET);
            let unused = Namespace { token, server: 0, first_seen: None, is_fenced: false };
            let has_node = store == SOURCE || change == Change::Move;
            let namespace = exists[store].then_some(unused);
            Store { server: 0, data: Data { door: Door::Open, has_node, namespace, mark: 0 } }
        });
        let second = if change == Change::Nothing { SOURCE } else { TARGET };
        Self {
            now: 0,
            stores,
            clients: [Client::new(SOURCE, is_released), Client::new(second, false)],
            runs: [Run::default(); 2],
            backup: None,
            losses: 0,
            is_source_done: false,
            is_target_used: false,
            was_restored: false,
            is_unnoticed: false,
            granted: 0,
            is_twice: false,
            is_false_alarm: false,
        }
    }

    /// Returns a store to its backup.
    pub(super) fn lose(&mut self, loss: Loss) -> Option<()> {
        let store = &mut self.stores[loss.store()];
        store.data = self.backup.take()?;
        if loss == Loss::Restore {
            (self.was_restored, self.is_unnoticed) = (true, true);
        } else {
            store.server += 1;
        }
        self.losses += 1;
        Some(())
    }

    /// Notes that the ticks `start..end` were granted.
    pub(super) fn grant(&mut self, start: u8, end: u8) {
        let ticks = (1 << end) - (1 << start);
        self.is_twice |= self.granted & ticks != 0 && !self.is_unnoticed;
        self.granted |= ticks;
    }

    /// Numbers the tokens in order of first appearance. The protocol only compares tokens for
    /// equality, so this merges states that differ in nothing else.
    pub(super) fn renumber_tokens(&mut self) {
        let data = self.stores.iter_mut().map(|store| &mut store.data).chain(&mut self.backup);
        let recorded = data.filter_map(|data| data.namespace.as_mut());
        let mut known = Vec::new();
        for namespace in recorded.chain(self.clients.iter_mut().filter_map(Client::namespace)) {
            if !known.contains(&namespace.token) {
                known.push(namespace.token);
            }
            let earlier = known.iter().take_while(|token| **token != namespace.token);
            namespace.token = earlier.map(|_| 1).sum();
        }
    }
}
