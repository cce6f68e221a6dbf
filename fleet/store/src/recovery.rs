//! Brings a fleet back after a loss or a restore, as `idgen store recover` does.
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

mod holders;

use core::time::Duration;
use std::sync::Arc;

use idgen_lease::fleet::{Difference, Fleet, Nodes, Records, Term};
use idgen_lease::{Remedy, StoreError};
pub use idgen_range::recovery::{Answers, Issued};
use idgen_range::{Error, FileSequences, Status, recovery};

use crate::connection::{copies, doubts};
use crate::{RemoteStore, Source};

/// What a server is to the fleet that its address names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The store for which the address was printed.
    Same,
    /// It replaces that store. If that one still grants node ids, ids repeat.
    MovedHere,
    /// A copy whose ids never meet the fleet's. It gets an identity of its own.
    NewFleet,
}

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
        let (sequences, server, lost_terms) = match store {
            Source::Folder(it) => {
                (Arc::new(FileSequences::new(it.folder())) as _, None, Vec::new())
            }
            Source::Server(server) => {
                server.connection.refuse_separate_hosts().map_err(Error::unavailable)?;
                if server.simulated.is_none() {
                    server.refuse_damage().map_err(Error::unavailable)?;
                }
                let mut server = server.clone();
                let lost = lost_terms(&mut server, role).map_err(Error::unavailable)?;
                (server.stored_sequences(), Some(server), lost)
            }
        };
        let is_emptied = lost_terms.iter().any(|it| it.term == Term::Id);
        let mut found = recovery::Recovery::examine(sequences, is_emptied)?;
        // A new fleet does not care what the old one has issued since.
        found.was_replica &= role != Role::NewFleet;
        Ok(Self { lost_terms, found, server, store: store.clone(), role })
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
        let longest = self.window().map_or(window, |named| named.max(window));
        if let Some(server) = &mut self.server {
            let terms = &mut server.client.terms;
            (terms.margins.longest_window, terms.requires_window) = (longest, true);
        }
        self
    }

    /// The processes that hold a node id, and so may hold numbers. On a server, a killed process is
    /// among them for a minute.
    ///
    /// # Errors
    /// If the store cannot be reached.
    pub fn holders(&self) -> Result<Vec<String>, Error> {
        holders::names(&self.store).map_err(Error::unavailable)
    }

    /// Whether the store shows that it was restored or copied. If it does not, the address may be a
    /// second name of the original, from which [`Role::NewFleet`] would lock its fleet out.
    ///
    /// # Errors
    /// If the store cannot be reached.
    pub fn is_known_copy(&self) -> Result<bool, Error> {
        let Some(server) = &self.server else { return Ok(false) };
        copies::is_copy(&server.connection).map_err(Error::unavailable)
    }

    /// Restores the terms, makes ids wait for lost windows, and lets the sequences go on. Returns the
    /// sequences. After a failure or a kill, examine the store and run again.
    ///
    /// With [`all_stopped`](Answers::all_stopped), the call first watches the
    /// [holders](Self::holders) for up to 25 s, and fails if one of them runs.
    ///
    /// # Errors
    /// If an answer is missing or cannot be true; nothing has changed then. Also if the store fails.
    pub fn run(&self, answers: &Answers) -> Result<Vec<Status>, Error> {
        self.found.rehearse(answers)?;
        if answers.all_stopped && !answers.issued.is_empty() {
            holders::check_stopped(&self.store)?;
        }
        let Some(server) = &self.server else { return self.found.run(answers) };
        self.restore_ids(server, answers).map_err(Error::unavailable)?;
        let sequences = self.found.run(answers)?;
        if server.simulated.is_none() {
            doubts::close_suspicion(&server.connection).map_err(Error::unavailable)?;
        }
        if self.role == Role::NewFleet {
            server.client.found_new_fleet().map_err(Error::unavailable)?;
        }
        if self.role != Role::Same || server.client.is_at_printed_place() == Some(true) {
            server.client.adopt_server().map_err(Error::unavailable)?;
        }
        Ok(sequences)
    }

    fn restore_ids(&self, server: &RemoteStore, answers: &Answers) -> Result<(), StoreError> {
        if !server.client.restore_identity()? && !answers.nothing_was_lost {
            match self.found.noticed {
                Some(since) => server.client.complete_loss(since)?,
                None => server.client.assume_loss()?,
            }
        }
        if !answers.nothing_was_lost {
            server.client.assume_named_window()?;
        }
        server.client.restore_terms()
    }
}

/// Checks the server's role, and compares its terms with those of the address.
fn lost_terms(server: &mut RemoteStore, role: Role) -> Result<Vec<Difference>, StoreError> {
    let is_home = server.client.is_at_printed_place() == Some(true);
    if role == Role::NewFleet && is_home {
        // After a refresh of staging this fails, and its advice depends on `place`.
        server.client.inspect()?;
    }
    server.client.terms.place.take_if(|_| role != Role::Same);
    let (fleet, place) = (server.client.inspect()?, server.client.place());
    if role == Role::NewFleet && (is_home || fleet.id.is_none()) {
        let why = "is no copy of another fleet's store; correct the address, or for a new fleet, \
                   run `idgen store setup` without fleet= and place=; if you have edited fleet= \
                   after a refresh of staging, remove place= from the address, and run this again";
        return Err(Remedy::Redeploy.error(&place, why));
    }
    let named = server.client.named_terms();
    let mut lost = named.differences(&(&fleet).into(), &server.flag());
    lost.retain(|it| it.is_conflict);
    // The address may be the outdated one, so it can only take node ids away.
    let is_safe = |it: &&Difference| match it.term {
        Term::Id => true,
        term => fleet.reserve().is_none() && (term != Term::Nodes || narrows(&fleet, named.nodes)),
    };
    match lost.iter().find(|it| !is_safe(it)).cloned() {
        Some(it) => Err(it.remedy.error(&place, format!("{}; {}", it.fact, it.advice))),
        None => Ok(lost),
    }
}

fn narrows(fleet: &Fleet, nodes: Option<Nodes>) -> bool {
    match (fleet.nodes.unwrap_or(Nodes::All), nodes) {
        (Nodes::Range(first, last), Some(Nodes::Range(from, to))) => first <= from && to <= last,
        (old, _) => old == Nodes::All,
    }
}
