//! A model of what happens to a whole fleet: a move, a change of ranges, and a restore.
//!
//! There are two stores, one node id, and a namespace on each store. Two clients ask for windows
//! while an operator's command runs, one atomic step at a time. The model checks that no tick is
//! granted twice, by either store. A test can switch off one [`Guard`] to show that it is needed.
//!
//! The real code of `idgen_lease::remote` decides about incarnations and windows. The model makes
//! these simplifications:
//!
//! - *Holders.* [`Remote`](crate::Remote) shows that one store keeps its holders apart. So here a
//!   client takes the node id and its window in one step, and never gives ticks back.
//! - *Windows* are as long as the store allows, and clocks are as wrong as in `Remote`.
//! - *Kills.* A command that takes no further step was killed. A second run can begin at any time,
//!   so the first one may also be paused, and continue later.

use stateright::{Model, Property};

mod action;
mod client;
mod command;
mod state;

use action::Action;
use state::{Door, SOURCE, State};

/// What the operator does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// The fleet moves from the source to the target.
    Move,
    /// The node id is taken out of the source's range, and then added to the target's range.
    Range,
    /// The operator runs no command, and both clients use the source.
    Nothing,
}

/// An event in which a store returns to an earlier state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    /// A replica replaces the source's server.
    SourceFailover,
    /// A replica replaces the target's server.
    TargetFailover,
    /// A backup of the source is restored, and the server keeps its identity. The windows that are
    /// granted between the restore and the first witness are not checked.
    Restore,
}

/// A safeguard of a fleet. A test leaves it out to show that it is needed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guard {
    /// A move closes the source in its fleet record.
    Seal,
    /// The operator cuts the source off after a move, so that it cannot forget its seal.
    CutOff,
    /// A seal or a range gives each namespace a new token, so that its holders open it again.
    Token,
    /// A seal or a range raises the namespace's format, which stops released programs.
    Format,
    /// Before the target opens, a move checks that the source has not failed over meanwhile.
    SameServer,
    /// A client reads the namespace's record first, and the fleet's record second.
    Order,
    /// A client that has recorded an incarnation reads the fleet's record again.
    SecondRead,
    /// A client takes no node id outside the store's range.
    RangeCheck,
    /// The target of a move waits as after a loss. Between two changes of ranges, the operator
    /// waits as long.
    Wait,
    /// A store whose range changes grants no tick of the past.
    Past,
    /// The wait after a move begins at the later of the two stores' clocks.
    SourceClock,
    /// The target opens only after the copy.
    CopyFirst,
    /// The copy never lowers a mark.
    OnlyRaise,
    /// A process follows a move only when the target has noted its arrival.
    Arrival,
    /// A holder records a new incarnation if the store shows less than the holder was granted.
    Witness,
    /// A holder is no witness of windows that the present incarnation already waits for.
    Beginning,
}

/// Two stores, two clients and an operator.
#[derive(Clone, Debug)]
pub struct Fleet {
    /// What the operator does.
    pub change: Change,
    /// How often the operator's command can be started: 1 or 2.
    pub runs: usize,
    /// The losses that can happen, in this order.
    pub losses: &'static [Loss],
    /// The last tick that true time reaches, unless the operator waits.
    pub last_tick: u8,
    /// How many ticks the source's clock is ahead of the target's, beyond the allowed skew.
    pub source_ahead: u8,
    /// Whether a renewal that the store has checked can land much later, as on Kubernetes.
    pub lands_late: bool,
    /// Whether the scheme is a small counter. No wait protects it, so only the copy does.
    pub is_counter: bool,
    /// The safeguard that is left out.
    pub without: Option<Guard>,
}

impl Fleet {
    /// A move with all safeguards, by a command that is started once.
    pub const MOVE: Self = Self {
        change: Change::Move,
        runs: 1,
        losses: &[],
        last_tick: 1,
        source_ahead: 0,
        lands_late: true,
        is_counter: false,
        without: None,
    };

    /// A change of ranges with all safeguards.
    pub const RANGE: Self = Self { change: Change::Range, runs: 2, ..Self::MOVE };

    /// A restore with all safeguards.
    pub const RESTORE: Self = Self {
        change: Change::Nothing,
        runs: 0,
        losses: &[Loss::Restore],
        last_tick: 2,
        lands_late: false,
        ..Self::MOVE
    };

    /// Whether this safeguard is left out.
    fn lacks(&self, guard: Guard) -> bool {
        self.without == Some(guard)
    }

    /// Whether the store can now return to its backup.
    fn can_lose(&self, state: &State, loss: Loss) -> bool {
        let Some(backup) = state.backup else { return false };
        // Once the command has taken its last step on the source, only the operator can keep the
        // source from forgetting its seal.
        let is_sealed = matches!(backup.door, Door::Left(_))
            && backup.namespace.is_none_or(|namespace| namespace.is_fenced);
        let forgets_seal = loss == Loss::SourceFailover && state.is_source_done && !is_sealed;
        !forgets_seal || self.lacks(Guard::CutOff)
    }
}

impl Model for Fleet {
    type State = State;
    type Action = Action;

    /// Each store may or may not have the namespace yet. The first client may be a released
    /// program, but only if the namespace exists: nothing keeps such a program from creating one.
    fn init_states(&self) -> Vec<State> {
        let sources = [(true, false), (true, true), (false, false)].into_iter();
        let sources = sources.filter(|&(_, is_released)| !is_released || self.runs > 0);
        let states = sources.flat_map(|(source, is_released)| {
            [true, false].map(|target| State::new(self.change, [source, target], is_released))
        });
        states.collect()
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        if state.now < self.last_tick {
            actions.push(Action::Pass);
        }
        if let Some(&loss) = self.losses.get(state.losses) {
            if state.backup.is_none() {
                actions.push(Action::Backup(loss));
            } else if self.can_lose(state, loss) {
                actions.push(Action::Lose(loss));
            }
        }
        for run in 0..self.runs {
            let step = self.steps().get(state.runs[run].done).copied();
            let may_begin = run == 0 || state.runs[0].done > 0;
            actions.extend(step.filter(|_| may_begin).map(|step| Action::Command(run, step)));
        }
        for client in 0..2 {
            actions.extend(self.next_call(state, client).map(|call| Action::Client(client, call)));
        }
    }

    fn next_state(&self, last: &State, action: Action) -> Option<State> {
        let mut state = last.clone();
        match action {
            Action::Pass => state.now += 1,
            Action::Backup(loss) => state.backup = Some(state.stores[loss.store()].data),
            Action::Lose(loss) => state.lose(loss)?,
            Action::Command(run, step) => self.command(&mut state, run, step)?,
            Action::Client(client, call) => self.call(&mut state, client, call)?,
        }
        state.renumber_tokens();
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let twice = Property::always("never twice", |_, state: &State| !state.is_twice);
        let alarm = Property::always("no false alarm", |_, state: &State| !state.is_false_alarm);
        if self.change == Change::Nothing { vec![twice, alarm] } else { vec![twice] }
    }
}

impl Loss {
    const fn store(self) -> usize {
        if matches!(self, Self::TargetFailover) { state::TARGET } else { SOURCE }
    }
}
