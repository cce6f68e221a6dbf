//! A model of a store that can crash, be copied or lose its tables, and of processes that reach a
//! server under several names.
//!
//! The original server has its printed name and a proxy's name, and a copy gets a third. A *run* of a
//! server ends with a crash, and a copy begins with a run of its own.

use std::fmt;

use stateright::{Model, Property};

/// A rule that keeps a store from starting over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Check {
    /// A process under an unrecorded name is refused if the run has changed since the last visit.
    RefuseNewName,
    /// A process that is admitted under a new name records that name.
    RecordName,
    /// A process with a fleet's address never creates tables.
    LeaveTablesMissing,
    /// A sequence is created on first use only in a store that is marked as complete.
    RequireMark,
}

/// A model of one fleet, from just after its setup.
#[derive(Clone, Debug)]
pub struct Copies {
    /// The rule that is switched off, if any.
    pub without: Option<Check>,
}

/// The name under which a process connects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Name {
    Printed,
    Proxy,
    Other,
}

const NAMES: [Name; 3] = [Name::Printed, Name::Proxy, Name::Other];

/// The contents of a server's tables.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Tables {
    /// Whether each name is recorded.
    names: [bool; 3],
    is_run_visited: bool,
    is_marked: bool,
    has_sequence: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct World {
    /// The tables of the original server, and of the one under the other name.
    servers: [Option<Tables>; 2],
    /// Whether a process was admitted under each name.
    admitted: [bool; 3],
    /// Whether an operator has taken the original's tables away. They may be in use elsewhere.
    are_tables_moved: bool,
    has_two_stores: bool,
    has_locked_out: bool,
    has_begun_sequence: bool,
    has_repeated_sequence: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    Start(Name),
    Crash,
    Copy,
    MoveTables,
    /// A running process finds the tables missing.
    Renew,
    TruncateSequences,
    UseSequence,
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

impl Copies {
    /// No two servers grant node ids of the fleet.
    pub const ONE_STORE: &str = "only one store grants node ids";
    /// The original never refuses a name under which it has admitted a process.
    pub const NO_LOCKOUT: &str = "a used name is never refused";
    /// The sequence begins at its first number at most once.
    pub const ONE_BEGINNING: &str = "a sequence begins only once";

    fn has(&self, check: Check) -> bool {
        self.without != Some(check)
    }

    fn start(&self, world: &mut World, name: Name) -> Option<()> {
        let index = name as usize;
        let tables = world.servers[usize::from(name == Name::Other)].as_mut()?;

        let is_in_doubt = !tables.names[index] && !tables.is_run_visited;
        if is_in_doubt && self.has(Check::RefuseNewName) {
            world.has_locked_out |= world.admitted[index];
            return Some(());
        }

        tables.names[index] |= self.has(Check::RecordName);
        tables.is_run_visited = true;
        world.admitted[index] = true;
        world.has_two_stores |= name == Name::Other;
        Some(())
    }

    fn use_sequence(&self, world: &mut World) -> Option<()> {
        let tables = world.servers[0].as_mut()?;
        if !tables.has_sequence && (tables.is_marked || !self.has(Check::RequireMark)) {
            tables.has_sequence = true;
            world.has_repeated_sequence |= world.has_begun_sequence;
            world.has_begun_sequence = true;
        }
        Some(())
    }
}

impl Model for Copies {
    type State = World;
    type Action = Event;

    fn init_states(&self) -> Vec<World> {
        let names = [true, false, false];
        let set_up = Tables { names, is_run_visited: true, is_marked: true, has_sequence: false };
        vec![World {
            servers: [Some(set_up), None],
            admitted: names,
            are_tables_moved: false,
            has_two_stores: false,
            has_locked_out: false,
            has_begun_sequence: false,
            has_repeated_sequence: false,
        }]
    }

    fn actions(&self, _: &World, actions: &mut Vec<Event>) {
        use Event::{Copy, Crash, MoveTables, Renew, Start, TruncateSequences, UseSequence};

        actions.extend(NAMES.map(Start));
        actions.extend([Crash, Copy, MoveTables, Renew, TruncateSequences, UseSequence]);
    }

    fn next_state(&self, world: &World, event: Event) -> Option<World> {
        let mut next = world.clone();
        match event {
            Event::Start(name) => self.start(&mut next, name)?,
            Event::UseSequence => self.use_sequence(&mut next)?,
            Event::Crash => next.servers[0].as_mut()?.is_run_visited = false,
            Event::Copy => {
                next.servers[1] = Some(Tables { is_run_visited: false, ..world.servers[0]? });
            }
            Event::MoveTables => {
                next.servers[0].take()?;
                next.are_tables_moved = true;
            }
            Event::Renew if world.are_tables_moved && !self.has(Check::LeaveTablesMissing) => {
                next.has_two_stores = true;
            }
            Event::Renew => return None,
            Event::TruncateSequences => {
                let tables = next.servers[0].as_mut()?;
                tables.is_marked = false;
                tables.has_sequence = false;
            }
        }
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(Self::ONE_STORE, |_, world: &World| !world.has_two_stores),
            Property::always(Self::NO_LOCKOUT, |_, world: &World| !world.has_locked_out),
            Property::always(Self::ONE_BEGINNING, |_, world: &World| !world.has_repeated_sequence),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check;

    #[test]
    fn model_a_store_never_starts_over() {
        let verdict = check(Copies { without: None });
        assert!(verdict.violated.is_empty(), "{verdict}");
    }

    #[test]
    fn model_each_check_is_needed() {
        for (without, property) in [
            (Check::RefuseNewName, Copies::ONE_STORE),
            (Check::RecordName, Copies::NO_LOCKOUT),
            (Check::LeaveTablesMissing, Copies::ONE_STORE),
            (Check::RequireMark, Copies::ONE_BEGINNING),
        ] {
            let verdict = check(Copies { without: Some(without) });
            assert!(verdict.counterexample(property).is_some(), "{without:?}: {verdict}");
        }
    }
}
