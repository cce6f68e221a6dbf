//! The clients of the `Fleet` model: how they open a namespace, and how they get windows.

use idgen_core::Scheme;
use idgen_core::layout::{Field, Kind, Layout};
use idgen_lease::Realm;
use idgen_lease::remote::Present;

use super::state::{Client, Door, NEW_TOKEN, Namespace, SOURCE, Stage, State, Store, TARGET};
use super::{Change, Fleet, Guard, Loss};
use crate::remote::rule::{MARGINS, REALM, SERVER_SKEW, next_window, time};

/// How many numbers a counter has.
const NUMBERS: u8 = 3;

/// A call of a client to its store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Call {
    /// The client reads the namespace's record and the mark.
    ReadNamespace,
    /// The client reads the fleet's record.
    ReadFleet,
    /// The client records an incarnation, if the namespace's record is still as it was read.
    Record,
    /// The store refuses a window, and the client must open the namespace again.
    Refused,
    /// The store checks the request for the window `start..end`, and the write is on its way.
    Check(u8, u8),
    /// The store grants the window `start..end`.
    Grant(u8, u8),
}

impl Fleet {
    /// What a store's clock shows when it records an incarnation.
    pub(super) const fn clock(&self, state: &State, store: usize) -> u8 {
        state.now + if store == SOURCE { self.source_ahead } else { 0 }
    }

    fn realm(&self) -> Realm {
        const SMALL: Layout =
            Layout::new(64, &[Field::new(Kind::Unused, 56), Field::new(Kind::Tick, 8)]);
        let counter = Scheme { layout: SMALL, timebase: None, ..*REALM.scheme() };
        if self.is_counter { Realm::of(counter) } else { REALM }
    }

    /// Whether a process would turn to the target now.
    fn has_come(&self, state: &State) -> bool {
        let [source, target] = state.stores.map(|store| store.data.door);
        match (self.change, target) {
            (Change::Range | Change::Nothing, _) | (_, Door::Arrived(_)) => true,
            // A process can be deployed with the target's address while the move runs. That is safe
            // only if the target does not forget that it is closed.
            (_, Door::Arriving(_)) => !self.losses.contains(&Loss::TargetFailover),
            _ => self.lacks(Guard::Arrival) && source != Door::Open,
        }
    }

    /// The client's next call, if it has one to make.
    pub(super) fn next_call(&self, state: &State, number: usize) -> Option<Call> {
        let client = state.clients[number];
        let store = state.stores[client.store];
        Some(match client.stage {
            Stage::Closed if client.store == TARGET && !state.is_target_used => {
                return self.has_come(state).then(|| self.first_call(client));
            }
            Stage::Closed => self.first_call(client),
            Stage::Admitted => Call::ReadNamespace,
            Stage::Read(..) => Call::ReadFleet,
            Stage::Recording(_) => Call::Record,
            Stage::Open(namespace) => match self.window(state, client, namespace) {
                Some((start, end)) if self.lands_late => Call::Check(start, end),
                Some((start, end)) => Call::Grant(start, end),
                None => Call::Refused,
            },
            Stage::Landing { read, start, end, .. } if read == store.data.mark => {
                Call::Grant(start, end)
            }
            Stage::Landing { .. } => Call::Refused,
        })
    }

    fn first_call(&self, client: Client) -> Call {
        let is_reversed = self.lacks(Guard::Order) && !client.is_released;
        if is_reversed { Call::ReadFleet } else { Call::ReadNamespace }
    }

    /// The longest window that the store would grant now, by the real rules.
    fn window(&self, state: &State, client: Client, read: Namespace) -> Option<(u8, u8)> {
        let Store { server, data } = state.stores[client.store];
        if client.end > 0 && client.end != data.mark || self.is_counter && data.mark == NUMBERS {
            return None;
        }
        let now = time(u64::from(self.clock(state, client.store)) + SERVER_SKEW);
        let (server, recorded) = (server.to_string(), data.namespace?.incarnation());
        let present = Present { server: &server, now, incarnation: Some(&recorded) };
        let length = if self.is_counter { 1 } else { u64::MAX / 2 };
        next_window((self.realm(), MARGINS), &present, read.incarnation(), data.mark.into(), length)
    }

    /// Carries out a client's call.
    pub(super) fn call(&self, state: &mut State, number: usize, call: Call) -> Option<()> {
        let mut client = state.clients[number];
        let data = state.stores[client.store].data;
        state.is_target_used |= client.store == TARGET;
        let admits = matches!(data.door, Door::Open | Door::Arrived(_))
            && (data.has_node || self.lacks(Guard::RangeCheck));
        client.stage = match (call, client.stage) {
            (Call::ReadNamespace, _) if client.is_released => match data.namespace {
                Some(namespace) if namespace.is_fenced => Stage::Closed,
                read => self.examine(state, &mut client, read, data.mark),
            },
            (Call::ReadNamespace, Stage::Admitted) => {
                self.examine(state, &mut client, data.namespace, data.mark)
            }
            (Call::ReadNamespace, _) => Stage::Read(data.namespace, data.mark),
            (Call::ReadFleet, _) if !admits => Stage::Closed,
            (Call::ReadFleet, Stage::Read(read, mark)) => {
                self.examine(state, &mut client, read, mark)
            }
            (Call::ReadFleet, _) => Stage::Admitted,
            (Call::Record, Stage::Recording(read)) => self.record(state, client, read),
            (Call::Check(start, end), Stage::Open(namespace)) => {
                Stage::Landing { namespace, read: data.mark, start, end }
            }
            (
                Call::Grant(start, end),
                Stage::Open(namespace) | Stage::Landing { namespace, .. },
            ) => {
                state.grant(start, end);
                state.stores[client.store].data.mark = end;
                client.end = if self.losses.is_empty() || client.is_released { 0 } else { end };
                Stage::Open(namespace)
            }
            (Call::Refused, _) => Stage::Closed,
            _ => return None,
        };
        state.clients[number] = client;
        Some(())
    }

    /// Decides whether a client can use the namespace as it has read it, or must record a loss.
    fn examine(
        &self,
        state: &mut State,
        client: &mut Client,
        read: Option<Namespace>,
        mark: u8,
    ) -> Stage {
        let server = state.stores[client.store].server;
        let Some(namespace) = read.filter(|namespace| namespace.server == server) else {
            return Stage::Recording(read);
        };
        let begins = namespace.incarnation().begins(&self.realm(), &MARGINS);
        let is_waited_for = begins >= client.end.into() && !self.lacks(Guard::Beginning);
        if mark < client.end && !is_waited_for {
            state.is_false_alarm |= !state.was_restored;
            if !self.lacks(Guard::Witness) {
                return Stage::Recording(read);
            }
            state.is_unnoticed = false;
        }
        if mark != client.end {
            client.end = 0; // The client has lost the node id, and takes it anew.
        }
        Stage::Open(namespace)
    }

    fn record(&self, state: &mut State, client: Client, read: Option<Namespace>) -> Stage {
        let first_seen = Some(self.clock(state, client.store));
        let Store { server, data } = &mut state.stores[client.store];
        if data.namespace != read {
            return Stage::Closed;
        }
        let is_fenced = read.is_some_and(|read| read.is_fenced);
        let kept = read.filter(|read| read.server == *server && self.lacks(Guard::Token));
        let token = kept.map_or(NEW_TOKEN, |kept| kept.token);
        let namespace = Namespace { token, server: *server, first_seen, is_fenced };
        data.namespace = Some(namespace);
        state.is_unnoticed = false;
        let trusts = client.is_released || self.lacks(Guard::SecondRead);
        if trusts { Stage::Open(namespace) } else { Stage::Closed }
    }
}
