//! A model of the reserve: node ids whose long windows outlast an outage of the store.
//!
//! A store has two node ids, and the upper one is its reserve. The usual namespace and that of the
//! reserve have different longest windows. Two processes ask for windows, and can be killed and
//! started again. The store can lose writes, and an operator can end the reserve. The model checks
//! that no tick of a node id is issued twice. A test can switch off one [`Rule`] to show that it is
//! needed.
//!
//! The real code of `idgen_lease` divides the node ids, and decides about windows and waits. The
//! model repeats the rules for the fleet's record, which are private. It makes these simplifications:
//!
//! - *Node ids* do not affect each other. So each execution follows one of the two.
//! - *Issuing and clocks* are as in [`Remote`](crate::Remote): a process can issue any tick that it
//!   was granted, at any time. Each execution watches one tick.
//! - *Cuts.* A process that takes no step is cut off, or paused.
//! - *Requests.* A process reads the fleet's record, takes a node id and gets the longest window in
//!   one step. It never gives ticks back. `Remote` and [`Fleet`](crate::Fleet) check the steps in
//!   between, and the fence that makes a holder read the record.
//! - *Losses.* The store forgets all marks, which is the worst case. It keeps any version of the
//!   fleet's record, or none. The next request notices the loss in both namespaces.
//!
//! The model omits adding a reserve to a store that is in use, moves, restores that the store
//! does not notice, and the change between the two generators of a process.

use stateright::{Model, Property};

mod action;
mod state;
mod step;

use action::Action;
use state::{Kind, State};

/// A safeguard of the reserve. A test leaves it out to show that it is needed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rule {
    /// Usual windows avoid the node ids of the reserve.
    Split,
    /// After a loss, the reserve waits for its own longest window, and not for the usual one.
    LongWait,
    /// Every address names the reserve.
    SameAddress,
    /// A running process writes the fleet's record back if the store has lost it.
    Restore,
    /// A node id of the reserve is free only when its mark has passed.
    MarkPassed,
    /// A reserve that is ending grants no window.
    Stop,
    /// The node ids of an ended reserve stay aside for as long as the reserve waits after a loss.
    /// Without this rule, they stay aside for the usual wait.
    EndWait,
    /// When the node ids become usual ones, the store grants no tick of the past.
    Past,
    /// Addresses name the reserve until the time that `idgen store reserve off` has printed.
    KeepAddresses,
    /// `idgen store reserve off` fails on a store without the fleet's record.
    RefuseEmptyStore,
    /// If a process writes the end of a reserve back over a record from before that end, the wait
    /// begins again. The reserve may have granted windows since the loss.
    WaitAgain,
}

/// A store with a reserve, two processes and an operator.
#[derive(Clone, Debug)]
pub struct Reserve {
    /// Last tick of true time.
    pub last_tick: u8,
    /// How often the store can lose writes.
    pub losses: u8,
    /// Whether the operator can run `idgen store reserve off`.
    pub ends: bool,
    /// Whether the store can stop answering for good. The model then looks for an execution in which
    /// id generation continues.
    pub has_outage: bool,
    /// The safeguard that is left out.
    pub without: Option<Rule>,
}

impl Reserve {
    /// A reserve whose store loses writes once. The ticks suffice for the reserve to return.
    pub const LOSS: Self =
        Self { last_tick: 6, losses: 1, ends: false, has_outage: false, without: None };

    /// A reserve that the operator ends, on a store that loses nothing.
    pub const END: Self = Self { losses: 0, ends: true, ..Self::LOSS };

    /// Whether this safeguard is left out.
    fn lacks(&self, rule: Rule) -> bool {
        self.without == Some(rule)
    }

    fn process_actions(&self, state: &State, process: usize, actions: &mut Vec<Action>) {
        if state.processes[process].is_none() {
            actions.push(Action::Start { process, names_reserve: true });
            if state.may_omit_reserve() || self.lacks(Rule::SameAddress) {
                actions.push(Action::Start { process, names_reserve: false });
            }
            return;
        }
        actions.extend([Action::Kill(process), Action::Read(process)]);
        let mut read = state.clone();
        self.read(&mut read, process);
        for kind in [Kind::Usual, Kind::Reserve] {
            let Some((start, end)) = self.window(&read, process, kind) else { continue };
            // The processes are interchangeable, so it suffices to watch the ticks of the first.
            let ticks = (start..end).filter(|_| state.watched.is_none() && process == 0);
            let choices = std::iter::once(None).chain(ticks.map(Some));
            let node = state.node;
            let grant = |watched| Action::Grant { process, kind, node, start, end, watched };
            actions.extend(choices.map(grant));
        }
    }
}

impl Model for Reserve {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        step::NODES.map(|node| State::new(node, self.losses)).collect()
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        if state.now < self.last_tick {
            actions.push(Action::Pass);
        }
        if state.away_since.is_some() {
            let stocked = (0..2).filter(|&process| state.has_only_reserve(process));
            return actions.extend(stocked.map(|process| Action::Issue(process, state.now)));
        }
        if self.has_outage {
            actions.push(Action::Outage);
        }
        if state.losses_left > 0 {
            actions.push(Action::Lose(None));
            actions.extend(state.versions.iter().map(|&record| Action::Lose(Some(record))));
        }
        if self.ends {
            actions.push(Action::Off(state.record.map(|record| record.stage)));
        }
        (0..2).for_each(|process| self.process_actions(state, process, actions));
    }

    fn next_state(&self, last: &State, action: Action) -> Option<State> {
        let mut state = last.clone();
        match action {
            Action::Pass => state.now += 1,
            Action::Outage => state.away_since = Some(state.now),
            Action::Issue(..) => state.has_gone_on = true,
            Action::Lose(record) => state.lose(record),
            Action::Off(_) => self.end_reserve(&mut state)?,
            Action::Start { process, names_reserve } => state.start(process, names_reserve)?,
            Action::Kill(process) => state.kill(process),
            Action::Read(process) => self.read(&mut state, process),
            Action::Grant { process, kind, start, end, watched, .. } => {
                self.read(&mut state, process);
                state.grant(process, kind, start..end, watched)?;
            }
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let mut all = vec![Property::always("never twice", |_, state: &State| !state.is_twice)];
        if self.has_outage {
            all.push(Property::always("usable at once", |_, state: &State| !state.is_unusable));
            all.push(Property::sometimes("ids go on", |_, state: &State| state.has_gone_on));
        }
        all
    }
}
