//! A model of a plain lease with a time to live. It shows that such a lease allows duplicate ids,
//! even if all clocks are perfect.

use std::fmt;

use stateright::{Model, Property};

/// A lease that holds a node id for a fixed time, and then expires.
///
/// Two generators compete for the lease, under ideal conditions. They read the same clock, which is
/// never wrong. Neither is paused between reading the clock and issuing an id, and no message is
/// lost.
///
/// Even so, a tick can be issued twice if ids are allowed to run ahead of the clock. Running ahead
/// is needed when a caller wants more ids than a tick holds. For example, A's lease expires at
/// tick 2. At tick 1, A runs ahead and issues tick 2. At tick 2, B takes the lease and issues tick
/// 2 again.
#[derive(Clone, Debug)]
pub struct Lease {
    /// The clock's last tick.
    pub last_tick: u8,
    /// How long a lease is.
    pub time_to_live: u8,
    /// How far ids may run ahead of the clock.
    pub drift: u8,
}

/// The state of the lease and of both generators.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    now: u8,
    /// The holder of the lease, and the first tick after the lease.
    lease: Option<(usize, u8)>,
    /// The earliest tick that each generator may issue next.
    next: [u8; 2],
    /// The ticks that were issued, one bit each.
    issued: u16,
    twice: Option<u8>,
}

/// What can happen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// The clock advances by one tick.
    Pass,
    /// A generator takes the free lease, or renews its own.
    Take(usize, u8),
    /// The holder issues a tick.
    Issue(usize, u8),
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Pass => write!(f, "a tick passes"),
            Self::Take(generator, end) => {
                write!(f, "{} takes the lease, up to tick {end}", name(generator))
            }
            Self::Issue(generator, tick) => write!(f, "{} issues tick {tick}", name(generator)),
        }
    }
}

/// The name of a generator or client.
pub(crate) fn name(generator: usize) -> char {
    if generator == 0 { 'A' } else { 'B' }
}

impl Model for Lease {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::default()]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        if state.now < self.last_tick {
            actions.push(Action::Pass);
        }
        for generator in 0..2 {
            let expired = state.lease.is_none_or(|(_, end)| end <= state.now);
            if expired || state.lease.is_some_and(|(holder, _)| holder == generator) {
                actions.push(Action::Take(generator, state.now + self.time_to_live));
            }
            let tick = state.next[generator].max(state.now);
            let holds =
                state.lease.is_some_and(|(holder, end)| holder == generator && state.now < end);
            if holds && tick <= state.now + self.drift {
                actions.push(Action::Issue(generator, tick));
            }
        }
    }

    fn next_state(&self, last: &State, action: Action) -> Option<State> {
        let mut state = *last;
        match action {
            Action::Pass => state.now += 1,
            Action::Take(generator, end) => state.lease = Some((generator, end)),
            Action::Issue(generator, tick) => {
                state.next[generator] = tick + 1;
                if state.issued & 1 << tick != 0 {
                    state.twice = Some(tick);
                }
                state.issued |= 1 << tick;
            }
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("never twice", |_, state: &State| state.twice.is_none())]
    }
}
