//! A model of generators that get windows of ticks from a store, under arbitrary clocks, crashes,
//! pauses and lost messages. The store may lose its data, and a machine may be cloned.

use std::fmt;

use stateright::{Model, Property};

use crate::lease::name;

/// How a store decides where a window starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoreRule {
    /// At the high-water mark or later. The same atomic write raises the mark.
    Mark,
    /// At the high-water mark or later, but the mark is written after the reply is sent.
    MarkAfterReply,
    /// At the requested tick. The store trusts that the clock has passed the last window.
    ClockAlone,
}

/// What clocks may show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Clocks {
    /// Clocks may show any time at each reading.
    Arbitrary,
    /// Clocks of generators show anything, but the store's clock does not go back.
    StoreForward {
        /// How many ticks ahead of the store's clock a window may start.
        max_ahead: u8,
    },
}

/// Whether a machine is cloned while it runs, and what its clone does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Clones {
    /// No machine is cloned.
    Never,
    /// The clone does not notice that it is a clone, and keeps using the original's window.
    Unnoticed,
    /// The clone notices, and begins without a window.
    Noticed,
}

/// A model of two generators that share one node id, and of the store that grants their windows.
///
/// The store grants a window by this formula: `start = max(mark, min(requested, store_now +
/// max_skew)); end = start + length`. Here `mark` is the high-water mark: the end of the last
/// window granted.
///
/// The model has no action for a paused process. It covers pauses anyway, because any number of
/// other actions can happen between two actions of a generator.
#[derive(Clone, Debug)]
pub struct Windows {
    /// Number of ticks.
    pub ticks: u8,
    /// Length of a window in ticks.
    pub length: u8,
    /// How many ticks a generator may run ahead of its clock.
    pub drift: u8,
    /// How many ticks a request may be ahead of the store's clock.
    pub max_skew: u8,
    /// How the store decides where a window starts.
    pub rule: StoreRule,
    /// What clocks may show.
    pub clocks: Clocks,
    /// If set, the store may lose its data once. Its new high-water mark is then its clock plus
    /// this many ticks.
    pub loss: Option<u8>,
    /// Whether a machine is cloned once.
    pub clones: Clones,
}

impl Windows {
    /// Eight ticks in windows of two, with arbitrary clocks. The store loses no data, and no
    /// machine is cloned.
    pub const SOUND: Self = Self {
        ticks: 8,
        length: 2,
        drift: 1,
        max_skew: 1,
        rule: StoreRule::Mark,
        clocks: Clocks::Arbitrary,
        loss: None,
        clones: Clones::Never,
    };
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Window {
    start: u8,
    end: u8,
}

impl fmt::Display for Window {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}..{}", self.start, self.end)
    }
}

/// The message between a generator and the store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Mail {
    #[default]
    None,
    Request,
    Reply(Window),
}

/// The memory of a generator. A crash clears it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Memory {
    window: Option<Window>,
    next: u8,
}

/// The state of both generators, their messages and the store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    memory: [Memory; 2],
    mail: [Mail; 2],
    mark: u8,
    /// The high-water mark that the store has yet to write, under `MarkAfterReply`.
    unwritten: Option<u8>,
    /// The store's clock. It advances only with `Clocks::StoreForward`.
    now: u8,
    lost: bool,
    cloned: Option<Window>,
    issued: u16,
    twice: Option<u8>,
}

/// What can happen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// The store's clock advances by one tick.
    Pass,
    /// A generator asks for a window, for the first time or again.
    Ask(usize),
    /// The store grants a window.
    Grant {
        /// The generator that gets the window.
        generator: usize,
        /// The tick at which the generator asked the window to start, going by its own clock.
        requested: u8,
        /// What the store's clock shows.
        now: u8,
        /// First tick of the window, and the first tick after the window.
        window: (u8, u8),
    },
    /// The store writes the high-water mark for a window that it has already granted. This happens
    /// only with `StoreRule::MarkAfterReply`.
    Write,
    /// The store crashes, and forgets the high-water mark that it has not written.
    StoreCrash,
    /// The message to or from a generator is lost.
    Lose(usize),
    /// A generator gets its window.
    Get(usize),
    /// A generator issues a tick.
    Issue {
        /// The generator.
        generator: usize,
        /// What the generator's clock shows.
        now: u8,
        /// The tick.
        tick: u8,
    },
    /// A generator's process dies, and starts again with an empty memory.
    Crash(usize),
    /// The store loses its data, and sets the high-water mark to this tick.
    Loss(u8),
    /// The machine of generator A is cloned. The clone replaces the other generator, B.
    Clone,
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Pass => write!(f, "a tick passes"),
            Self::Ask(generator) => write!(f, "{} asks for a window", name(generator)),
            Self::Grant { generator, requested, now, window: (start, end) } => write!(
                f,
                "the store (clock {now}) grants {start}..{end} to {}, which asked for {requested}",
                name(generator)
            ),
            Self::Write => write!(f, "the store writes its mark"),
            Self::StoreCrash => write!(f, "the store crashes"),
            Self::Lose(generator) => {
                write!(f, "the message to or from {} is lost", name(generator))
            }
            Self::Get(generator) => write!(f, "{} gets its window", name(generator)),
            Self::Issue { generator, now, tick } => {
                write!(f, "{} (clock {now}) issues tick {tick}", name(generator))
            }
            Self::Crash(generator) => write!(f, "{} crashes and starts again", name(generator)),
            Self::Loss(mark) => write!(f, "the store loses its data; its mark is now {mark}"),
            Self::Clone => write!(f, "the machine of A is cloned, and the clone called B"),
        }
    }
}

impl Windows {
    /// The window that the store grants, if any.
    fn grant(&self, state: &State, requested: u8, now: u8) -> Option<Window> {
        let asked = requested.min(now + self.max_skew);
        let start = match self.rule {
            StoreRule::ClockAlone => asked,
            StoreRule::Mark | StoreRule::MarkAfterReply => asked.max(state.mark),
        };
        let near = match self.clocks {
            Clocks::Arbitrary => true,
            Clocks::StoreForward { max_ahead } => start <= now + max_ahead,
        };
        let end = start + self.length;
        (near && end <= self.ticks).then_some(Window { start, end })
    }

    fn store_actions(&self, state: &State, generator: usize, actions: &mut Vec<Action>) {
        if state.unwritten.is_some() {
            return; // the store first writes the last mark
        }
        let shown = match self.clocks {
            Clocks::Arbitrary => 0..=self.ticks,
            Clocks::StoreForward { .. } => state.now..=state.now,
        };
        for now in shown {
            for requested in 0..=self.ticks {
                if let Some(Window { start, end }) = self.grant(state, requested, now) {
                    actions.push(Action::Grant { generator, requested, now, window: (start, end) });
                }
            }
        }
    }

    fn issue_actions(&self, state: &State, generator: usize, actions: &mut Vec<Action>) {
        let Memory { window: Some(window), next } = state.memory[generator] else { return };
        for now in 0..self.ticks {
            let tick = next.max(now).max(window.start);
            if tick < window.end && tick <= now + self.drift {
                actions.push(Action::Issue { generator, now, tick });
            }
        }
    }
}

impl Model for Windows {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::default()]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        if self.clocks != Clocks::Arbitrary && state.now < self.ticks {
            actions.push(Action::Pass);
        }
        if state.unwritten.is_some() {
            actions.extend([Action::Write, Action::StoreCrash]);
        }
        for generator in 0..2 {
            match state.mail[generator] {
                Mail::None => actions.push(Action::Ask(generator)),
                Mail::Request => self.store_actions(state, generator, actions),
                Mail::Reply(_) => actions.push(Action::Get(generator)),
            }
            if state.mail[generator] != Mail::None {
                actions.push(Action::Lose(generator));
            }
            self.issue_actions(state, generator, actions);
            if state.memory[generator] != Memory::default() {
                actions.push(Action::Crash(generator));
            }
        }
        if let Some(wait) = self.loss.filter(|_| !state.lost) {
            actions.push(Action::Loss(state.now + wait));
        }
        let cloneable = state.cloned.is_none() && state.memory[0].window.is_some();
        if self.clones != Clones::Never && cloneable {
            actions.push(Action::Clone);
        }
    }

    fn next_state(&self, last: &State, action: Action) -> Option<State> {
        let mut state = *last;
        match action {
            Action::Pass => state.now += 1,
            Action::Ask(generator) => state.mail[generator] = Mail::Request,
            Action::Grant { generator, window: (start, end), .. } => {
                state.mail[generator] = Mail::Reply(Window { start, end });
                if self.rule == StoreRule::MarkAfterReply {
                    state.unwritten = Some(end);
                } else {
                    state.mark = state.mark.max(end);
                }
            }
            Action::Write => state.mark = state.mark.max(state.unwritten.take()?),
            Action::StoreCrash => state.unwritten = None,
            Action::Lose(generator) => state.mail[generator] = Mail::None,
            Action::Get(generator) => {
                let Mail::Reply(window) = core::mem::take(&mut state.mail[generator]) else {
                    return None;
                };
                let next = state.memory[generator].next.max(window.start);
                state.memory[generator] = Memory { window: Some(window), next };
            }
            Action::Issue { generator, tick, .. } => {
                state.memory[generator].next = tick + 1;
                if state.issued & 1 << tick != 0 {
                    state.twice = Some(tick);
                }
                state.issued |= 1 << tick;
            }
            Action::Crash(generator) => state.memory[generator] = Memory::default(),
            Action::Loss(mark) => (state.lost, state.mark) = (true, mark),
            Action::Clone => {
                state.cloned = state.memory[0].window;
                state.memory[1] = match self.clones {
                    Clones::Noticed => Memory::default(),
                    Clones::Never | Clones::Unnoticed => state.memory[0],
                };
                state.mail[1] = Mail::None;
            }
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let never = Property::always("never twice", |_, state: &State| state.twice.is_none());
        if self.clones == Clones::Never {
            return vec![never];
        }
        let inside = |_: &Self, state: &State| {
            let cloned = |tick| state.cloned.is_some_and(|it| (it.start..it.end).contains(&tick));
            state.twice.is_none_or(cloned)
        };
        vec![never, Property::always("twice in the cloned window alone", inside)]
    }
}
