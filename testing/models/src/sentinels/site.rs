//! Three servers of Redis, three Sentinels, and what an operator does with them.

use std::array;

use super::primary::{Named, Replication};

/// What happens to the servers and the Sentinels. A process can ask between any two Sentinels' parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    /// The last Sentinel promotes the next server. The old primary still accepts writes.
    FailOver,
    /// The Sentinels learn the configuration with the highest epoch.
    Agree,
    /// The old primaries become replicas.
    Demote,
    /// The operator promotes the next server, and tells no Sentinel.
    Move,
    /// `SENTINEL REMOVE` to all, and then `SENTINEL MONITOR` to all.
    Reset,
    /// The Sentinels restart from their first configuration, which names server 0 at epoch 0.
    Recreate,
    /// Only the first Sentinel does so.
    RecreateOne,
    /// The first Sentinel dies, or returns with the configuration that it had.
    Toggle,
    /// Each primary gets a new replication id, as it does an hour after its last replica has left.
    Expire,
}

/// An atomic part of an [`Operation`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    Promote,
    Demote,
    Expire,
    Announce(usize),
    Learn(usize),
    Remove(usize),
    Monitor(usize),
    Recreate(usize),
    Toggle(usize),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Site {
    pub(super) servers: [Replication<u8>; 3],
    /// The server that was promoted last.
    promoted: usize,
    /// When each server was promoted. A later promotion has a greater number.
    pub(super) promotions: [u8; 3],
    opinions: [Option<Named<usize>>; 3],
    is_dead: [bool; 3],
    last_id: u8,
}

impl Operation {
    pub(super) fn steps(self) -> Vec<Step> {
        match self {
            Self::FailOver => vec![Step::Promote, Step::Announce(2)],
            Self::Agree => (0..3).map(Step::Learn).collect(),
            Self::Demote => vec![Step::Demote],
            Self::Move => vec![Step::Promote],
            Self::Reset => (0..3).map(Step::Remove).chain((0..3).map(Step::Monitor)).collect(),
            Self::Recreate => (0..3).map(Step::Recreate).collect(),
            Self::RecreateOne => vec![Step::Recreate(0)],
            Self::Toggle => vec![Step::Toggle(0)],
            Self::Expire => vec![Step::Expire],
        }
    }
}

impl Site {
    /// Server 0 is the primary, and all Sentinels name it at this epoch.
    pub(super) fn new(epoch: u64) -> Self {
        Self {
            servers: array::from_fn(|at| Replication {
                is_primary: at == 0,
                id: Some(1),
                former_id: Some(0),
            }),
            promoted: 0,
            promotions: [0; 3],
            opinions: array::from_fn(|_| Some(Named { server: 0, epoch: Some(epoch) })),
            is_dead: [false; 3],
            last_id: 1,
        }
    }

    pub(super) fn answer(&self, sentinel: usize) -> Option<Named<usize>> {
        self.opinions[sentinel].clone().filter(|_| !self.is_dead[sentinel])
    }

    pub(super) fn apply(&mut self, step: Step) {
        let newest = (0..3).filter_map(|it| self.answer(it)).max_by_key(|it| it.epoch);
        let highest = newest.as_ref().and_then(|it| it.epoch);
        let named = |server, epoch| Some(Named { server, epoch: Some(epoch) });
        match step {
            Step::Promote => {
                let former_id = self.servers[self.promoted].id;
                self.promoted = (self.promoted + 1) % 3;
                self.give_new_id(self.promoted, former_id);
                self.promotions[self.promoted] = self.last_id;
            }
            Step::Demote => {
                self.servers =
                    [Replication { is_primary: false, ..self.servers[self.promoted] }; 3];
                self.servers[self.promoted].is_primary = true;
            }
            Step::Expire => {
                for server in 0..3 {
                    if self.servers[server].is_primary {
                        self.give_new_id(server, Some(0));
                    }
                }
            }
            Step::Announce(it) => self.tell(it, named(self.promoted, highest.unwrap_or(0) + 1)),
            Step::Learn(it) => {
                if self.answer(it).is_some_and(|own| own.epoch < highest) {
                    self.tell(it, newest);
                }
            }
            Step::Remove(it) => self.tell(it, None),
            Step::Monitor(it) => self.tell(it, named(self.promoted, 0)),
            Step::Recreate(it) => self.tell(it, named(0, 0)),
            Step::Toggle(it) => self.is_dead[it] ^= true,
        }
    }

    fn give_new_id(&mut self, server: usize, former_id: Option<u8>) {
        self.last_id += 1;
        self.servers[server] = Replication { is_primary: true, id: Some(self.last_id), former_id };
    }

    fn tell(&mut self, sentinel: usize, opinion: Option<Named<usize>>) {
        if !self.is_dead[sentinel] {
            self.opinions[sentinel] = opinion;
        }
    }
}
