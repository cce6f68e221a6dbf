//! A model of `idgen store recover` on a second server, which replaces the original or becomes a copy
//! for staging.
//!
//! The original keeps granting windows until it is retired or sealed. The second server can be filled
//! with a dump at any time, also while staging's processes still have windows from it. The operator
//! answers truthfully, but may point the command at the original by mistake.

use std::fmt;

use stateright::{Model, Property};

/// The length of a window, and of the wait after a loss, in ticks.
const WINDOW: u8 = 2;

const LAST_TICK: u8 = 8;

/// A rule of the recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Duty {
    /// If the original still accepts writes, the fleet moves, which seals the original.
    MoveFromRunningOriginal,
    /// A replacement waits for the windows that its dump lacks.
    WaitInReplacement,
    /// A copy waits for the windows that it granted before its refresh.
    WaitInCopy,
    /// Only a store that is not the original gets the identity of a copy.
    ProveCopy,
}

/// A model of one node id, on two servers.
#[derive(Clone, Debug)]
pub struct Recoveries {
    /// The rule that is switched off, if any.
    pub without: Option<Duty>,
}

/// A fleet id. That of staging is derived from its place, and so is the same after each refresh.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Fleet {
    Production,
    Staging,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    Original,
    Second,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Server {
    /// The fleet whose processes it admits. It is `None` if the server is empty, sealed, retired, or
    /// has a dump that awaits its recovery.
    serves: Option<Fleet>,
    has_unrecovered_dump: bool,
    /// The first tick that it may grant.
    mark: u8,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct World {
    now: u8,
    servers: [Server; 2],
    /// The end of the last window that a process of each fleet has got, from any server.
    granted_until: [u8; 2],
    has_overlap: bool,
    has_locked_out: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    Tick,
    Grant(Place),
    /// The second server loads a dump of the original.
    Refresh,
    RetireOriginal,
    RecoverAsReplacement,
    RecoverAsCopy(Place),
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

impl Recoveries {
    /// No two processes of one fleet have a window for the same tick.
    pub const NO_OVERLAP: &str = "the windows of a fleet never overlap";
    /// The original keeps the identity that production's addresses have.
    pub const NO_LOCKOUT: &str = "production is never locked out";

    fn has(&self, duty: Duty) -> bool {
        self.without != Some(duty)
    }

    fn recover_as_replacement(&self, world: &mut World) -> Option<()> {
        let [original, second] = &mut world.servers;
        if !second.has_unrecovered_dump {
            return None;
        }

        if original.serves.is_some() && self.has(Duty::MoveFromRunningOriginal) {
            original.serves = None;
            second.mark = original.mark;
        } else if self.has(Duty::WaitInReplacement) {
            second.mark = second.mark.max(world.now + WINDOW);
        }
        second.serves = Some(Fleet::Production);
        second.has_unrecovered_dump = false;
        Some(())
    }

    fn recover_as_copy(&self, world: &mut World, place: Place) -> Option<()> {
        let server = &mut world.servers[place as usize];
        let is_original = server.serves == Some(Fleet::Production);
        if !server.has_unrecovered_dump && (!is_original || self.has(Duty::ProveCopy)) {
            return None;
        }

        world.has_locked_out |= is_original;
        if self.has(Duty::WaitInCopy) {
            server.mark = server.mark.max(world.now + WINDOW);
        }
        server.serves = Some(Fleet::Staging);
        server.has_unrecovered_dump = false;
        Some(())
    }
}

impl World {
    fn grant(&mut self, place: Place) -> Option<()> {
        let server = &mut self.servers[place as usize];
        let fleet = server.serves?;
        if self.now < server.mark {
            return None;
        }

        server.mark = self.now + WINDOW;
        let granted_until = &mut self.granted_until[fleet as usize];
        self.has_overlap |= self.now < *granted_until;
        *granted_until = server.mark;
        Some(())
    }

    fn refresh(&mut self) -> Option<()> {
        let [original, second] = &mut self.servers;
        // Nobody overwrites the store that production uses.
        if original.serves.is_none() || second.serves == Some(Fleet::Production) {
            return None;
        }
        *second = Server { serves: None, has_unrecovered_dump: true, mark: original.mark };
        Some(())
    }
}

impl Model for Recoveries {
    type State = World;
    type Action = Event;

    fn init_states(&self) -> Vec<World> {
        let original = Server { serves: Some(Fleet::Production), ..Server::default() };
        vec![World {
            now: 0,
            servers: [original, Server::default()],
            granted_until: [0; 2],
            has_overlap: false,
            has_locked_out: false,
        }]
    }

    fn actions(&self, _: &World, actions: &mut Vec<Event>) {
        use Event::{Grant, RecoverAsCopy, RecoverAsReplacement, Refresh, RetireOriginal, Tick};

        actions.extend([Tick, Refresh, RetireOriginal, RecoverAsReplacement]);
        for place in [Place::Original, Place::Second] {
            actions.extend([Grant(place), RecoverAsCopy(place)]);
        }
    }

    fn next_state(&self, world: &World, event: Event) -> Option<World> {
        let mut next = world.clone();
        match event {
            Event::Tick if world.now == LAST_TICK => return None,
            Event::Tick => next.now += 1,
            Event::Grant(place) => next.grant(place)?,
            Event::Refresh => next.refresh()?,
            Event::RetireOriginal => next.servers[0].serves = None,
            Event::RecoverAsReplacement => self.recover_as_replacement(&mut next)?,
            Event::RecoverAsCopy(place) => self.recover_as_copy(&mut next, place)?,
        }
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(Self::NO_OVERLAP, |_, world: &World| !world.has_overlap),
            Property::always(Self::NO_LOCKOUT, |_, world: &World| !world.has_locked_out),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check;

    #[test]
    fn model_no_recovery_repeats_a_window_or_locks_production_out() {
        let verdict = check(Recoveries { without: None });
        assert!(verdict.violated.is_empty(), "{verdict}");
    }

    #[test]
    fn model_each_duty_is_needed() {
        for (without, property) in [
            (Duty::MoveFromRunningOriginal, Recoveries::NO_OVERLAP),
            (Duty::WaitInReplacement, Recoveries::NO_OVERLAP),
            (Duty::WaitInCopy, Recoveries::NO_OVERLAP),
            (Duty::ProveCopy, Recoveries::NO_LOCKOUT),
        ] {
            let verdict = check(Recoveries { without: Some(without) });
            assert!(verdict.counterexample(property).is_some(), "{without:?}: {verdict}");
        }
    }
}
