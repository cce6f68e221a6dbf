//! A model of a planned failover by Sentinel, after which two primaries accept writes.

use std::fmt;

use stateright::{Model, Property};

/// A replica is promoted while the old primary goes on granting windows.
///
/// Holder A stays with the old primary, whose clock is ahead by the whole skew between servers. Each
/// of its windows reaches as far as that clock allows. Holder B finds the new primary through either
/// of two Sentinels, and takes the same node id there. The new primary has lost all of A's windows.
/// Any step can take any time.
#[derive(Clone, Debug)]
pub struct Failover {
    /// The last tick of the new primary's clock.
    pub last_tick: u8,
    /// How far a window may end ahead of its server's clock, with the skew that is allowed to holders.
    pub reach: u8,
    /// How far the old primary's clock is ahead of the new one's.
    pub skew: u8,
    /// When holder A asks the Sentinels, and which of them.
    pub confirmation: Confirmation,
}

/// How a holder learns that its primary was replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Confirmation {
    /// It asks each Sentinel after the primary's answer has arrived, as idgen does.
    AllAfterwards,
    /// It asks each Sentinel before it sends its request.
    AllBefore,
    /// It asks only the first Sentinel, after the answer has arrived.
    OneAfterwards,
    /// It asks no Sentinel.
    Never,
}

/// The state of the Sentinels, the primaries and holder A.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    now: u8,
    /// Whether each Sentinel names the new primary.
    has_switched: [bool; 2],
    /// The tick at which the windows of the new primary begin, once B has reached it.
    begins: Option<u8>,
    /// The end of the window that A has been granted, but does not use yet.
    pending: Option<u8>,
    /// The Sentinels that have named the old primary to A, for its present request.
    has_confirmed: [bool; 2],
    has_left: bool,
    /// The end of the windows that A uses.
    end: u8,
}

/// What can happen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// The clocks advance by one tick.
    Pass,
    /// A Sentinel begins to name the new primary.
    Switch(usize),
    /// B reaches the new primary, whose windows begin at this tick.
    Reach(u8),
    /// The old primary grants A a window that ends at this tick.
    Grant(u8),
    /// A Sentinel answers A.
    Ask(usize),
    /// A uses its window.
    Accept,
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Pass => write!(f, "a tick passes"),
            Self::Switch(sentinel) => write!(f, "Sentinel {sentinel} names the new primary"),
            Self::Reach(tick) => write!(f, "the new primary grants B the ticks from {tick}"),
            Self::Grant(end) => write!(f, "the old primary grants A the ticks before {end}"),
            Self::Ask(sentinel) => write!(f, "A asks Sentinel {sentinel}"),
            Self::Accept => write!(f, "A uses its window"),
        }
    }
}

impl Model for Failover {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::default()]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        // The old primary's latest end, and the new one's wait, are the same distance from `now`.
        let furthest = state.now + self.skew + self.reach;
        actions.extend((state.now < self.last_tick).then_some(Action::Pass));
        actions.extend((0..2).filter(|&it| !state.has_switched[it]).map(Action::Switch));
        if state.has_switched.contains(&true) && state.begins.is_none() {
            actions.push(Action::Reach(furthest));
        }
        if state.has_left {
            return;
        }
        let asked = match self.confirmation {
            Confirmation::AllAfterwards | Confirmation::AllBefore => 0..2,
            Confirmation::OneAfterwards => 0..1,
            Confirmation::Never => 0..0,
        };
        let unasked: Vec<_> = asked.filter(|&it| !state.has_confirmed[it]).collect();
        let asks_now = state.pending.is_none() == (self.confirmation == Confirmation::AllBefore);
        if asks_now && !unasked.is_empty() {
            actions.extend(unasked.into_iter().map(Action::Ask));
        } else {
            actions.push(state.pending.map_or(Action::Grant(furthest), |_| Action::Accept));
        }
    }

    fn next_state(&self, last: &State, action: Action) -> Option<State> {
        let mut state = *last;
        match action {
            Action::Pass => state.now += 1,
            Action::Switch(sentinel) => state.has_switched[sentinel] = true,
            Action::Reach(tick) => state.begins = Some(tick),
            Action::Grant(end) => state.pending = Some(end),
            Action::Ask(sentinel) if state.has_switched[sentinel] => state.has_left = true,
            Action::Ask(sentinel) => state.has_confirmed[sentinel] = true,
            Action::Accept => {
                state.end = state.pending.take()?;
                state.has_confirmed = [false; 2];
            }
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("never twice", |_, state: &State| {
                state.begins.is_none_or(|begins| state.end <= begins)
            }),
            Property::sometimes("no tick to spare", |_, state: &State| {
                state.begins == Some(state.end)
            }),
        ]
    }
}
