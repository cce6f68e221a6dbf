//! A model of clients that lease a node id from a server that can lose its last writes.
//!
//! The server grants *windows* to the client that holds the node id. A window is a range of ticks
//! in which the client may issue ids. The model checks that no tick is issued twice. After any
//! event that can lose writes, such as a failover, a new *incarnation* of the store begins.
//!
//! The model runs the real protocol code in `idgen_lease::remote` to build requests, to decide
//! whether the store accepts a write, and to interpret records. The model adds time, faults and
//! messages. A test can switch off one safeguard of the protocol (a [`Part`]) to show that it is
//! needed.
//!
//! The model makes these simplifications, none of which can hide a duplicate:
//!
//! - *Issuing.* A holder can be paused, and issue any tick of its window much later. So every
//!   granted tick counts as issued, unless its holder gave it back. The model does not remember all
//!   these ticks. Each execution picks one, the *watched* tick, and checks that no other client is
//!   granted it. The checker explores every possible pick.
//! - *Clocks of holders.* A holder's clock could show any time, so the model leaves it out. A
//!   holder always asks for a window that starts as early as possible. This is the worst case,
//!   because a later start would only remove ticks from the window.
//! - *Clocks of servers.* The model assumes the worst case. When a server grants windows, its clock
//!   is ahead by [`SERVER_SKEW`], so the windows end as late as possible. When a server first sees
//!   a new incarnation, its clock is right, so the new windows begin as early as possible. With any
//!   other clock error, fewer ticks would be granted.
//! - *Expiry.* Any client may take the node id at any time, even from a holder that is alive.
//! - *Replicas.* After a failover, the new server's record of the node id can be outdated or
//!   missing. For an outdated record, the model tries each client that still believes it holds the
//!   node id. It tries only the two extremes of that client's high-water mark (the end of its last
//!   recorded window). The lowest is the mark when the client took the node id. The highest is the
//!   mark of its last request, if the store granted that request.
//! - *Discovery.* In the model, a client notices and records a new incarnation at once. In reality
//!   that can take a while, but the delay cannot cause a duplicate. The store grants nothing until
//!   the incarnation is recorded, so the new windows would only begin later.

use std::sync::Arc;

use idgen_lease::Ask;
use idgen_lease::remote::{Acquisition, Holding, Seen, Update};
use stateright::{Model, Property};

mod action;
pub(crate) mod rule;
mod state;
mod store;

use action::Action;
use rule::{MARGINS, REALM, SERVER_SKEW, node, time};
use state::{Client, Request, State};

/// A safeguard of the protocol. A test leaves it out to show that it is needed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// The store compares the record with what the client read, and refuses the write if they
    /// differ.
    Comparison,
    /// The store's comparison of the record includes the high-water mark.
    Mark,
    /// Each acquisition writes its own random stamp, which identifies the holder.
    Stamp,
    /// The store refuses a write that names an earlier incarnation.
    Incarnation,
    /// Each incarnation is identified by a random token. Without this part, the server's name
    /// serves as the token, so the token stays the same if a server loses writes but keeps its
    /// name.
    Token,
    /// The store refuses a window that ends too far ahead of its clock.
    End,
    /// After lost writes, the store may have forgotten windows that are still in use. So new
    /// windows wait until every forgotten window is sure to have ended.
    Wait,
    /// The wait after lost writes applies to every window. Without this part, it applies only until
    /// the first write after the loss.
    EveryWindow,
    /// The wait after lost writes includes the length of the longest possible window.
    LongestWindow,
    /// The wait after lost writes includes the skew of holders' clocks.
    MaxSkew,
    /// The wait after lost writes includes the skew of servers' clocks.
    ServerSkew,
}

/// Two clients that want the same node id, and the store that grants its windows.
#[derive(Clone, Debug)]
pub struct Remote {
    /// Last tick of true time.
    pub last_tick: u64,
    /// The safeguard that is left out.
    pub without: Option<Part>,
    /// Whether a request can arrive after its sender gave up, or a second time.
    pub delays: bool,
    /// Whether holders ask for windows of every length. If not, they ask for one tick, or for as
    /// many as they can get.
    pub all_windows: bool,
}

impl Remote {
    /// The model with all safeguards, and enough ticks for one failover.
    pub const SOUND: Self = Self { last_tick: 1, without: None, delays: false, all_windows: false };

    /// Whether this safeguard is left out.
    fn lacks(&self, part: Part) -> bool {
        self.without == Some(part)
    }

    /// A holder asks for a window, or repeats its last request if it does not know the answer.
    fn ask(&self, state: &State, holding: &mut Holding, length: u64) -> Option<Update> {
        // A real holder estimates the store's time. Here the holder knows it exactly. That hides no
        // bug: at worst, a holder that overestimates asks for a window that ends too late, and the
        // store refuses it (`Part::End`). If a test omits that safeguard, let the holder
        // overestimate by 3 ticks.
        let beyond = if self.lacks(Part::End) { 3 } else { 0 };
        let now = time(state.now + SERVER_SKEW + beyond);
        holding.ask(Ask { from: 0, length }, now).ok()
    }

    /// Returns the windows that a holder can ask for. They differ only in their end.
    fn windows(
        &self,
        state: &State,
        client: usize,
        holding: &Holding,
    ) -> impl Iterator<Item = Action> + use<> {
        let mut longest = Holding::clone(holding);
        let window = self.ask(state, &mut longest, u64::MAX / 2).and_then(|_| longest.granted());
        let (start, end) = window.map_or((0, 0), |window| (window.start(), window.end()));
        let all = self.all_windows;
        let ends = (start + 1..=end).filter(move |last| all || *last == start + 1 || *last == end);
        ends.map(move |end| Action::Ask { client, start, end })
    }

    fn client_actions(&self, state: &State, client: usize, actions: &mut Vec<Action>) {
        match &state.clients[client] {
            Client::Idle => return actions.push(Action::Take(client)),
            Client::Taking(..) => {}
            Client::Holding(holding) => {
                if state.clients[client].asked().is_none() {
                    actions.extend(self.windows(state, client, holding));
                }
                actions.push(Action::Release { client, reached: 0 });
                if let Some((tick, _)) = state.watched.filter(|&(_, owner)| owner == client) {
                    actions.push(Action::Release { client, reached: tick + 1 });
                }
            }
        }
        actions.push(Action::Crash(client));
        let can_learn = state.watchable(client);
        actions.extend(can_learn.clone().map(|watched| Action::Look { client, watched }));
        if self.request(state, client).is_some() {
            actions.push(Action::CarryOut(client));
            actions.extend(can_learn.map(|watched| Action::Answer { client, watched }));
            if self.delays {
                actions.push(Action::Delay(client));
            }
        }
    }

    /// A client's pending request, if it has one.
    fn request(&self, state: &State, client: usize) -> Option<Request> {
        match &state.clients[client] {
            Client::Idle => None,
            Client::Taking(_, acquisition) => Some(Request::Take(acquisition.clone())),
            Client::Holding(holding) => {
                state.clients[client].asked()?;
                self.ask(state, &mut Holding::clone(holding), 1).map(Request::Write)
            }
        }
    }

    /// A client reads the record, and asks for the node id.
    fn take(&self, state: &mut State, client: usize) {
        let incarnation = self.read(state);
        let stamp = if self.lacks(Part::Stamp) { 1 } else { state.draw() };
        let records = state.record.map(|record| (node(), record));
        let acquisition = Acquisition::new(&REALM, &MARGINS, &incarnation, node(), stamp, records);
        state.clients[client] = Client::Taking(incarnation, acquisition);
    }

    /// The store carries out what a client asked for.
    fn answer(&self, state: &mut State, client: usize) -> Option<()> {
        let request = self.request(state, client)?;
        self.carry_out(state, request).ok()
    }

    /// A client reads the record, and learns what became of its request.
    fn look(&self, state: &mut State, client: usize, watched: Option<u64>) {
        let (incarnation, record) = (self.read(state), state.record);
        match &mut state.clients[client] {
            Client::Idle => {}
            Client::Taking(_, acquisition) => {
                if record.is_some_and(|record| record.stamp == acquisition.stamp) {
                    state.hold(client);
                } else {
                    state.leave(client);
                }
            }
            Client::Holding(holding) => {
                match Arc::make_mut(holding).look(&incarnation, record.as_ref()) {
                    Seen::Granted(window) => state.grant(client, window, watched),
                    Seen::Held => state.is_done[client] = false,
                    Seen::Lost => state.leave(client),
                }
            }
        }
    }
}

impl Model for Remote {
    type State = State;
    type Action = Action;

    /// Starts with a store that is known to be unused. It cannot have forgotten any windows, so its
    /// first windows begin at once.
    fn init_states(&self) -> Vec<State> {
        vec![State::new()]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        if state.now < self.last_tick {
            actions.push(Action::Pass);
        }
        actions.extend([Action::Promote(None), Action::Lose]);
        actions.extend(state.replicas().map(|record| Action::Promote(Some(record))));
        if state.late.is_some() {
            actions.push(Action::Arrive);
        }
        (0..2).for_each(|client| self.client_actions(state, client, actions));
    }

    fn next_state(&self, last: &State, action: Action) -> Option<State> {
        let mut state = last.clone();
        match action {
            Action::Pass => state.now += 1,
            Action::Promote(replica) => {
                state.record = replica.map(|(stamp, mark)| state::record(stamp, mark));
                self.lose_writes(&mut state, false);
            }
            Action::Lose => {
                state.record = None;
                self.lose_writes(&mut state, true);
            }
            Action::Take(client) => self.take(&mut state, client),
            Action::Ask { client, start, end } => {
                let Client::Holding(holding) = &mut state.clients[client] else { return None };
                self.ask(last, Arc::make_mut(holding), end - start)?;
            }
            Action::CarryOut(client) => self.answer(&mut state, client)?,
            Action::Answer { client, watched } => {
                self.answer(&mut state, client)?;
                state.learn(client, watched);
            }
            Action::Delay(client) => state.late = Some(self.request(last, client)?),
            Action::Arrive => {
                let request = state.late.take()?;
                self.carry_out(&mut state, request).ok()?;
            }
            Action::Look { client, watched } => self.look(&mut state, client, watched),
            Action::Release { client, reached } => {
                let request = state.release(client, reached)?;
                if self.delays {
                    state.late = Some(request);
                } else {
                    // The client has given up the node id, even if the store refuses this write.
                    let _ = self.carry_out(&mut state, request);
                }
            }
            Action::Crash(client) => state.leave(client),
        }
        state.clear_unknown_stamp();
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("never twice", |_, state: &State| !state.is_twice)]
    }
}
