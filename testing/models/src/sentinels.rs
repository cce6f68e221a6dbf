//! A model of which server a process takes for the primary, while Sentinels fail over and are reset.
//!
//! It has no ticks. [`Failover`](crate::Failover) shows that a grant is safe if no client has reached
//! a later primary before it. Here, any other grant counts as a duplicate.

#[path = "../../../fleet/store/src/redis/primary.rs"]
mod primary;
mod site;

use std::fmt;

use stateright::{Checker, Model, Property};

use self::primary::{Named, newest};
pub use self::site::Operation;
use self::site::{Site, Step};

/// One process renews its lease while the operations happen, and other processes start at any time.
/// Any answer can be outdated by the time that the process decides.
#[derive(Clone, Debug)]
pub struct Sentinels {
    /// The Sentinels in the address.
    pub listing: Listing,
    /// How many Sentinels hide their epoch, counted from the first.
    pub hiding: usize,
    /// The epoch at the beginning.
    pub epoch: u64,
    /// What happens, in this order.
    pub operations: Vec<Operation>,
    /// Whether an answer can come too late for its round.
    pub misses_answers: bool,
    /// Whether the process can restart, and so forget its primary.
    pub restarts: bool,
    /// Whether the process follows Sentinels that were reset, as idgen does.
    pub follows_resets: bool,
}

/// Which of the three Sentinels an address lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Listing {
    /// Each of them.
    All,
    /// Only the last, which leads the failovers.
    One,
    /// One name, which leads to any of them.
    Balancer,
}

/// The state of the servers, the Sentinels and the process.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    site: Site,
    steps_done: usize,
    /// The latest promotion that a client has reached.
    reached: u8,
    /// The latest promotion from which the process has accepted a grant.
    used: u8,
    remembered: Option<Named<usize>>,
    is_connected: bool,
    round: Option<Round>,
    /// If the process has accepted an unsafe grant: how many Sentinels had answered.
    repeated_with: Option<usize>,
}

/// The questions to the Sentinels, to connect or to confirm a grant.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Round {
    has_unsafe_grant: bool,
    asked: usize,
    answers: Vec<Named<usize>>,
    rivals: Vec<Named<usize>>,
}

/// What can happen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Operate(Step),
    Reach(usize),
    Request,
    Hear(usize),
    Miss,
    Decide,
    Disconnect,
    Restart,
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Operate(step) => write!(f, "the operator or a Sentinel acts: {step:?}"),
            Self::Reach(server) => write!(f, "a new process reaches server {server}"),
            Self::Request => write!(f, "the process asks for a grant, or begins to connect"),
            Self::Hear(sentinel) => write!(f, "it asks Sentinel {sentinel}"),
            Self::Miss => write!(f, "an answer comes too late"),
            Self::Decide => write!(f, "the process decides"),
            Self::Disconnect => write!(f, "the process loses its connection"),
            Self::Restart => write!(f, "the process restarts"),
        }
    }
}

impl Sentinels {
    /// The violated properties, sorted. This is faster than [`check`](crate::check), which also looks
    /// for the shortest counterexamples.
    #[must_use]
    pub fn violations(self) -> Vec<&'static str> {
        let mut names = Vec::from_iter(self.checker().spawn_bfs().join().discoveries().into_keys());
        names.sort_unstable();
        names
    }

    fn listed(&self) -> usize {
        if self.listing == Listing::All { 3 } else { 1 }
    }

    /// The ways in which a round can lead to the Sentinels.
    fn routes(&self) -> &'static [&'static [usize]] {
        match self.listing {
            Listing::All => &[&[0, 1, 2]],
            Listing::One => &[&[2]],
            Listing::Balancer => &[&[0], &[1], &[2]],
        }
    }

    fn next_step(&self, state: &State) -> Option<Step> {
        self.operations.iter().flat_map(|it| it.steps()).nth(state.steps_done)
    }

    fn answer(&self, site: &Site, sentinel: usize) -> Option<Named<usize>> {
        let named = site.answer(sentinel)?;
        Some(Named { epoch: named.epoch.filter(|_| sentinel >= self.hiding), ..named })
    }

    fn hear(&self, state: &mut State, sentinel: usize) {
        let Some(round) = &mut state.round else { return };
        round.asked += 1;
        let Some(named) = self.answer(&state.site, sentinel) else { return };
        let is_primary = state.site.servers[named.server].is_primary;
        if state.remembered.as_ref().is_some_and(|it| named.is_rival_of(it).unwrap_or(is_primary)) {
            round.rivals.push(named.clone());
        }
        round.answers.push(named);
    }

    /// Ends a round as the store does. Returns whether the process accepts a grant.
    fn decide(&self, state: &mut State) -> bool {
        let Some(Round { has_unsafe_grant, answers, rivals, .. }) = state.round.take() else {
            return false;
        };
        let servers = state.site.servers;
        let linked = state.linked();
        if let Some(present) = &mut state.remembered
            && self.follows_resets
            && present.suggests_reset(&answers, self.listed())
            && let Some(chosen) = present.after_reset(&answers, |&it| Some(servers[it]))
        {
            *present = chosen;
        }
        let Some(linked) = linked else {
            let known = state.remembered.iter().filter(|it| it.outranks(&answers));
            let chosen =
                known.chain(newest(&answers)).find(|it| servers[it.server].is_primary).cloned();
            state.is_connected = chosen.is_some();
            state.remembered = chosen.or(state.remembered.take());
            return false;
        };
        if let Some(present) = state.remembered.as_mut().filter(|it| it.server == linked) {
            *present = present.after_grant(&answers, &rivals);
        }
        state.is_connected = state.linked() == Some(linked);
        if state.is_connected {
            state.repeated_with = has_unsafe_grant.then_some(answers.len());
            state.used = state.used.max(state.site.promotions[linked]);
        }
        state.is_connected
    }

    /// Whether the process gets a grant soon, once the operations are over and no answer is late.
    fn goes_on(&self, state: &State) -> bool {
        let is_granted = |route: &&[usize]| {
            let mut state = state.clone();
            (0..4).any(|_| {
                state.request();
                route.iter().for_each(|&sentinel| self.hear(&mut state, sentinel));
                self.decide(&mut state)
            })
        };
        state.round.is_some()
            || self.next_step(state).is_some()
            || self.routes().iter().all(is_granted)
    }
}

impl State {
    fn linked(&self) -> Option<usize> {
        self.remembered.as_ref().filter(|_| self.is_connected).map(|it| it.server)
    }

    fn reach(&mut self, server: usize) {
        self.reached = self.reached.max(self.site.promotions[server]);
    }

    /// A replica refuses the request, and the process then connects again.
    fn request(&mut self) {
        let granting = self.linked().filter(|&it| self.site.servers[it].is_primary);
        self.is_connected = granting.is_some();
        granting.into_iter().for_each(|server| self.reach(server));
        let has_unsafe_grant = granting.is_some_and(|it| self.site.promotions[it] < self.reached);
        self.round = Some(Round { has_unsafe_grant, ..Round::default() });
    }
}

impl Model for Sentinels {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let site = Site::new(self.epoch);
        vec![State {
            remembered: self.answer(&site, 2),
            site,
            steps_done: 0,
            reached: 0,
            used: 0,
            is_connected: true,
            round: None,
            repeated_with: None,
        }]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        actions.extend(self.next_step(state).map(Action::Operate));
        for route in self.routes() {
            let answers: Vec<_> =
                route.iter().filter_map(|&it| self.answer(&state.site, it)).collect();
            let heard = answers.chunks(if self.misses_answers { 1 } else { 3 });
            let named = heard.flat_map(newest).map(|it| it.server);
            actions
                .extend(named.filter(|&it| state.site.servers[it].is_primary).map(Action::Reach));
        }
        match &state.round {
            Some(round) if round.asked == self.listed() => actions.push(Action::Decide),
            Some(round) => {
                actions.extend(self.routes().iter().map(|route| Action::Hear(route[round.asked])));
                actions.extend(self.misses_answers.then_some(Action::Miss));
            }
            None => {
                actions.extend([Action::Request, Action::Disconnect]);
                actions.extend(self.restarts.then_some(Action::Restart));
            }
        }
    }

    fn next_state(&self, last: &State, action: Action) -> Option<State> {
        let mut state = State { repeated_with: None, ..last.clone() };
        match action {
            Action::Operate(step) => {
                state.site.apply(step);
                state.steps_done += 1;
            }
            Action::Reach(server) => state.reach(server),
            Action::Request => state.request(),
            Action::Hear(sentinel) => self.hear(&mut state, sentinel),
            Action::Miss => state.round.as_mut()?.asked += 1,
            Action::Decide => _ = self.decide(&mut state),
            Action::Disconnect => state.is_connected = false,
            Action::Restart => state.remembered = None,
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("never twice", |_, state: &State| state.repeated_with.is_none()),
            Property::always("never twice while most answer", |model: &Self, state: &State| {
                state.repeated_with.is_none_or(|answers| answers <= model.listed() / 2)
            }),
            Property::always("never back", |_, state: &State| {
                state.linked().is_none_or(|it| state.site.promotions[it] >= state.used)
            }),
            Property::always("goes on", Self::goes_on),
        ]
    }
}
