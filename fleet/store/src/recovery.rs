//! Brings a fleet back after a loss or a restore, as `idgen store recover` does.
//!
//! A fleet's *terms* are its id, its range of node ids, its reserve and its longest window. The
//! address repeats them, so that a store can get them back. The address also records the server's
//! location, its *place*, which distinguishes the store from a copy.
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
use idgen_range::{Error, FileSequences, SequenceStore, Status, recovery};

use crate::connection::copies;
use crate::request::MissingTables;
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
        let mut server = None;
        let mut lost_terms = Vec::new();
        let sequences: Arc<dyn SequenceStore> = match store {
            Source::Folder(files) => Arc::new(FileSequences::beside(files).new_if_blank(false)),
            Source::Server(original) => {
                refuse_unusable(original).map_err(Error::unavailable)?;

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
            // A replica may lack the old fleet's last writes, but those do not concern a new fleet.
            found.was_replica = false;
        }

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
        let longest = self.window().map_or(window, |in_address| in_address.max(window));
        if let Some(server) = &mut self.server {
            let terms = &mut server.client.terms;
            terms.margins.longest_window = longest;
            terms.requires_window = true;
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
        // Try the answers in memory first, so that a wrong one changes nothing.
        self.found.rehearse(answers)?;
        if answers.all_stopped && !answers.issued.is_empty() {
            holders::check_stopped(&self.store)?;
        }

        let Some(server) = &self.server else { return self.found.run(answers) };
        self.restore_ids(server, answers).map_err(Error::unavailable)?;
        let sequences = self.found.run(answers)?;
        self.finish(server).map_err(Error::unavailable)?;
        Ok(sequences)
    }

    /// Writes the lost terms back, and makes each namespace wait until lost windows have ended.
    fn restore_ids(&self, server: &RemoteStore, answers: &Answers) -> Result<(), StoreError> {
        // Restoring a lost identity also records the loss.
        let is_loss_recorded = server.client.restore_identity()?;

        if !answers.nothing_was_lost {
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

        // Either the operator or the address vouches that this server is not a stray copy.
        let is_genuine_store =
            self.role != Role::Same || server.client.is_at_printed_place() == Some(true);
        if is_genuine_store {
            server.client.adopt_server()?;
        }
        Ok(())
    }
}

/// Fails if the address leads to two separate servers, or a table lacks its key.
fn refuse_unusable(server: &RemoteStore) -> Result<(), StoreError> {
    server.connection.refuse_separate_hosts()?;
    if server.simulated.is_none() {
        server.require_primary_keys()?;
    }
    Ok(())
}

/// Checks that the server can have this role, and adapts `server` to it. Returns the fleet's record.
fn assume_role(server: &mut RemoteStore, role: Role) -> Result<Fleet, StoreError> {
    let is_at_printed_place = server.client.is_at_printed_place() == Some(true);
    if role == Role::NewFleet && is_at_printed_place {
        // This role is refused below in any case, but `inspect` may have a better error. If a
        // staging store was refreshed from production, it reports the changed fleet id. Its advice
        // needs the address's place, so call it before that is removed.
        server.client.inspect()?;
    }

    if role != Role::Same {
        // The operator knows that this is another server, so do not refuse it as a copy.
        server.client.terms.place = None;
    }
    let fleet = server.client.inspect()?;

    let can_be_copy = !is_at_printed_place
        && (fleet.id.is_some() || server.client.doubt_about_place()?.is_some());
    if role == Role::NewFleet && !can_be_copy {
        let why = "is not a copy of another fleet's store; correct the address, or for a new \
                   fleet, run `idgen store setup` without fleet= and place=; if you have edited \
                   fleet= after a refresh of staging, remove place= from the address, and run \
                   this again";
        return Err(Remedy::Redeploy.error(&server.client.place(), why));
    }
    Ok(fleet)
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
