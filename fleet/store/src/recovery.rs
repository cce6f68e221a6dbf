//! Brings a fleet back after a loss or a restore, as `idgen store recover` does.
//!
//! A fleet's *terms* are its id, its range of node ids, its reserve and its longest window. The
//! address repeats them, so that a store can get them back. The address also records the server's
//! location, its *place*, which distinguishes the store from a copy.
//!
//! The command first diagnoses what has happened to the store, and decides the server's [`Role`]. A
//! [`Recovery`] then repairs the store in that role.
//!
//! ```no_run
//! use idgen_store::recovery::{Answers, Issued, Recovery, Role};
//! use idgen_store::{RemoteStore, Source};
//!
//! let store = Source::Server(RemoteStore::connect(&std::env::var("IDGEN_STORE")?)?);
//! let mut answers = Answers::default();
//! answers.issued.push(Issued::new("orders", 48_213));
//! Recovery::examine(&store, Role::Same)?.run(&answers)?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod diagnosis;
mod holders;
mod original;
mod role;

use core::time::Duration;
use std::sync::Arc;

use idgen_lease::StoreError;
use idgen_lease::fleet::{Difference, Fleet, FleetTerms, Nodes, Records, Term};
pub use idgen_range::recovery::{Answers, Issued};
use idgen_range::{Error, FileSequences, SequenceStore, Status, recovery};

#[doc(hidden)]
pub use self::diagnosis::{Diagnosis, Event, Standing};
#[doc(hidden)]
pub use self::original::{Inactivity, Original};
pub use self::role::Role;
#[doc(hidden)]
pub use self::role::{Claims, Question, Step};
use crate::request::MissingTables;
use crate::{RemoteStore, Source};

/// What a store has lost, as far as it shows.
#[derive(Debug)]
#[non_exhaustive]
pub struct Recovery {
    /// The terms that the address has, and the store gets back.
    pub lost_terms: Vec<Difference>,
    /// The sequences, and the signs of a loss.
    pub found: recovery::Recovery,
    server: Option<RemoteStore>,
    store: Source,
    /// The server that this one replaces, if it answers.
    original: Option<Source>,
    /// The label of another address that leads to this very store.
    other_name: Option<String>,
    role: Role,
}

impl Recovery {
    /// Reads the store, and writes nothing. Of a folder, only the sequences are recovered.
    ///
    /// # Errors
    /// If the store cannot be reached, takes part in a move, or cannot have this role. Also if the
    /// address would widen its range or change its reserve, or lists two separate servers that both
    /// accept writes, or if a table lacks its key.
    pub fn examine(store: &Source, role: Role) -> Result<Self, Error> {
        let mut server = None;
        let mut lost_terms = Vec::new();
        let sequences: Arc<dyn SequenceStore> = match store {
            Source::Folder(files) => Arc::new(FileSequences::beside(files).new_if_blank(false)),
            Source::Server(original) => {
                original.refuse_unusable().map_err(Error::unavailable)?;

                let mut adapted = original.clone().with_rule(MissingTables::Create).for_repairs();
                let fleet = assume_role(&mut adapted, role).map_err(Error::unavailable)?;
                lost_terms = find_lost_terms(&adapted, &fleet).map_err(Error::unavailable)?;

                let sequences = adapted.stored_sequences();
                server = Some(adapted);
                sequences
            }
        };

        // A store that lacks the fleet's id has lost all its data.
        let is_emptied = lost_terms.iter().any(|lost| lost.term == Term::Id);
        let mut found = recovery::Recovery::examine(sequences, is_emptied)?;
        if role == Role::NewFleet {
            found = found.for_other_ids();
        }

        let store = store.clone();
        Ok(Self { lost_terms, found, server, store, original: None, other_name: None, role })
    }

    /// The window that the address names, or that [`assume_window`](Self::assume_window) has set.
    /// After [`run`](Self::run), each namespace waits at least until such a window has ended, because
    /// the store may have forgotten a vote for it.
    #[must_use]
    pub fn window(&self) -> Option<Duration> {
        self.server.as_ref()?.client.named_terms().window
    }

    /// Assumes that windows of this length may be in use, if the address names no longer one.
    #[must_use]
    pub fn assume_window(mut self, window: Duration) -> Self {
        let longest = self.window().map_or(window, |in_address| in_address.max(window));
        if let Some(server) = &mut self.server {
            let terms = &mut server.client.terms;
            terms.margins.longest_window = longest;
            terms.requires_window = true;
        }
        self
    }

    /// Makes [`all_stopped`](Answers::all_stopped) also watch the leases on the server that this one
    /// replaces. If the original's address leads to this very store, it stays one of its places.
    #[doc(hidden)]
    #[must_use]
    pub fn replacing(self, original: &Original) -> Self {
        if let Original::ThisStore { label, .. } = original {
            return Self { other_name: Some(label.clone()), ..self };
        }

        let original = original.with_records().cloned().map(Source::Server);
        // A standby of PostgreSQL refuses to show leases.
        let is_readable = original.as_ref().is_some_and(|store| holders::names(store).is_ok());
        Self { original: if is_readable { original } else { None }, ..self }
    }

    /// Whether the recovery can see the leases on the server that this one replaces.
    #[doc(hidden)]
    #[must_use]
    pub const fn watches_original(&self) -> bool {
        self.original.is_some()
    }

    /// The processes that hold a node id, and so may hold numbers. On a server, a killed process is
    /// among them for a minute.
    ///
    /// # Errors
    /// If the store cannot be reached.
    pub fn holders(&self) -> Result<Vec<String>, Error> {
        holders_in(&self.store)
    }

    /// Whether [`run`](Self::run) makes new windows wait for those that the store may have lost.
    #[must_use]
    pub fn delays_ids(&self, answers: &Answers) -> bool {
        // A refreshed copy has forgotten the windows that it granted before the refresh.
        !answers.nothing_was_lost || self.role == Role::NewFleet
    }

    /// Restores the terms, makes ids wait for lost windows, and lets the sequences go on. Returns the
    /// sequences. After a failure or a kill, examine the store and run again.
    ///
    /// With [`all_stopped`](Answers::all_stopped), and for [`Role::NewFleet`], the call first watches
    /// the [holders](Self::holders) for up to 25 s, and fails if one of them runs.
    ///
    /// # Errors
    /// If an answer is missing or cannot be true; nothing has changed then. Also if the store fails.
    pub fn run(&self, answers: &Answers) -> Result<Vec<Status>, Error> {
        // Try the answers in memory first, so that a wrong one changes nothing.
        self.found.rehearse(answers)?;
        if self.role == Role::NewFleet {
            holders::check_unused(&self.store)?;
        } else if answers.all_stopped && !answers.issued.is_empty() {
            self.original.iter().chain([&self.store]).try_for_each(holders::check_stopped)?;
        }

        let Some(server) = &self.server else { return self.found.run(answers) };
        self.restore_ids(server, answers).map_err(Error::unavailable)?;
        let sequences = self.found.run(answers)?;
        self.finish(server).map_err(Error::unavailable)?;
        Ok(sequences)
    }

    /// Records only the new place of a store that has lost nothing, instead of a [`run`](Self::run).
    ///
    /// # Errors
    /// If the store cannot be reached.
    #[doc(hidden)]
    pub fn record_place(&self) -> Result<(), Error> {
        self.server.iter().try_for_each(|server| self.finish(server)).map_err(Error::unavailable)
    }

    /// Writes the lost terms back, and makes each namespace wait until lost windows have ended.
    fn restore_ids(&self, server: &RemoteStore, answers: &Answers) -> Result<(), StoreError> {
        // Restoring a lost identity also records the loss.
        let is_loss_recorded = server.client.restore_identity()?;

        if self.delays_ids(answers) {
            if !is_loss_recorded {
                match self.found.noticed {
                    // Namespaces that have noticed the loss by themselves need not wait again.
                    Some(since) => server.client.complete_loss(since)?,
                    None => server.client.assume_loss()?,
                }
            }
            // The store may have forgotten that the fleet uses a longer window. Wait for the
            // address's.
            server.client.assume_named_window()?;
        }

        server.client.restore_terms()
    }

    /// Records the server's role.
    fn finish(&self, server: &RemoteStore) -> Result<(), StoreError> {
        if self.role == Role::NewFleet {
            server.client.found_new_fleet()?;
        }

        let client = &server.client;
        let has_new_home =
            self.role != Role::Same || client.is_current_place(client)? == Some(false);
        client.adopt_server()?;
        if has_new_home { client.record_home(self.other_name.as_deref()) } else { Ok(()) }
    }
}

/// Returns the processes that hold a node id in a store, as [`Recovery::holders`] does.
///
/// # Errors
/// If the store cannot be reached.
#[doc(hidden)]
pub fn holders_in(store: &Source) -> Result<Vec<String>, Error> {
    holders::names(store).map_err(Error::unavailable)
}

/// Checks that the server can have this role, and adapts `server` to it. Returns the fleet's record.
fn assume_role(server: &mut RemoteStore, role: Role) -> Result<Fleet, StoreError> {
    match role {
        Role::Same => {
            let fleet = server.client.inspect()?;
            server.client.check_is_original()?;
            Ok(fleet)
        }
        Role::MovedHere => {
            // The operator knows that this is another place, so do not refuse it as a copy.
            server.client.terms.place = None;
            server.client.inspect()
        }
        Role::NewFleet => assume_role_of_copy(server),
    }
}

fn assume_role_of_copy(server: &mut RemoteStore) -> Result<Fleet, StoreError> {
    let fleet = server.client.fleet()?;
    role::check_can_be_copy(server, &fleet)?;

    // After a refresh, the store has the original's id, and the address has the copy's. The address
    // keeps its other terms, unless the original has changed its own in a way that rules them out.
    let in_address = server.client.named_terms();
    let mut terms = in_address;
    terms.id = fleet.id;
    terms.place = None;
    *server = server.clone().naming(terms).with_rule(MissingTables::Create);

    if in_address.id != fleet.id && find_lost_terms(server, &fleet).is_err() {
        let mut recorded = FleetTerms::from(&fleet);
        recorded.window = in_address.window;
        *server = server.clone().naming(recorded).with_rule(MissingTables::Create);
    }
    server.client.inspect()
}

/// The terms that the address has and `fleet` lacks. Fails if one is not safe to write back.
fn find_lost_terms(server: &RemoteStore, fleet: &Fleet) -> Result<Vec<Difference>, StoreError> {
    let in_address = server.client.named_terms();
    let mut lost = in_address.differences(&fleet.into(), &server.store_flag());
    lost.retain(|difference| difference.is_conflict);

    // A difference may also mean that the address is outdated, and the store is right. Writing the
    // terms back must be safe then too. So it may only narrow the range, and may change nothing
    // that a recorded reserve depends on.
    let has_reserve = fleet.reserve().is_some();
    for Difference { term, fact, advice, remedy, .. } in &lost {
        let is_safe = match term {
            Term::Id => true,
            Term::Nodes => !has_reserve && narrows(fleet, in_address.nodes),
            _ => !has_reserve,
        };
        if !is_safe {
            return Err(remedy.clone().error(&server.client.place(), format!("{fact}; {advice}")));
        }
    }
    Ok(lost)
}

/// Whether `nodes` lies within the fleet's recorded range.
fn narrows(fleet: &Fleet, nodes: Option<Nodes>) -> bool {
    match (fleet.nodes.unwrap_or(Nodes::All), nodes) {
        (Nodes::All, _) => true,
        (Nodes::Range(first, last), Some(Nodes::Range(from, to))) => first <= from && to <= last,
        _ => false,
    }
}
