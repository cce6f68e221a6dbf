//! Finds out what has happened to a store, and how its address relates to the fleet. Writes nothing.
//!
//! A *place* is a store's hosts and database, as an address names them. The fleet *knows* the place
//! that its address was printed for, and those at which its processes have reached the store. Of
//! those, the ones from before the last move or replacement are no longer *current*.

use std::sync::Arc;

use idgen_connect::Kind;
use idgen_lease::fleet::{Door, Fleet, Records};
use idgen_lease::{Remedy, StoreError};
use idgen_range::recovery::Recovery;
use idgen_range::{Error, FileSequences, Loss, Status};

use crate::client::{RunHistory, StoreClient};
use crate::connection::copies;
use crate::{RemoteStore, Source};

/// The last event that may have lost writes, as far as the store shows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// The server shows none. Some restores leave no trace.
    Unseen,
    /// The server has restarted, or was started from a copy of its files.
    Restart,
    /// A replica has taken over, or the server was recovered from an archive of its log.
    Promotion,
    /// The server was recovered to a point in time.
    PointInTime,
    /// The records were loaded from a dump, or copied.
    Restore,
    /// The store lacks the fleet's id, and so has lost all its data.
    Emptied,
}

/// How an address relates to the fleet that has used the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// This is a current place of the fleet's store.
    KnownPlace,
    /// The fleet has used this place, but its address has been printed for another since.
    FormerPlace,
    /// The fleet has never used this place.
    NewPlace,
    /// The address was printed for this place, but the store belongs to another fleet, as after a
    /// refresh of staging.
    Overwritten,
    /// The store has had another identity at this place since the address was printed.
    OutdatedAddress,
}

/// What a store shows before its recovery.
#[derive(Debug)]
pub struct Diagnosis {
    /// The last event that may have lost writes.
    pub event: Event,
    /// How the address relates to the fleet.
    pub standing: Standing,
    /// Whether the server's settings keep acknowledged writes through a crash, if it shows them.
    pub keeps_writes: Option<bool>,
    /// The sequences, and the signs of a loss.
    pub found: Recovery,
    pub(super) server: Option<RemoteStore>,
    /// Whether the address may have led to another server before the event.
    pub(super) may_have_changed_server: bool,
    /// Whether the server provably is the one that the fleet used before the event.
    pub(super) is_same_server: bool,
    /// Whether the server has loaded a dump, at a place where the dump's fleet does not live.
    pub(super) is_proven_copy: bool,
}

impl Diagnosis {
    /// Examines a store.
    ///
    /// # Errors
    /// If the store cannot be reached, takes part in a move, or belongs to an unrelated fleet. Also
    /// if the address lists two separate servers that both accept writes, or a table lacks its key.
    pub fn of(store: &Source) -> Result<Self, Error> {
        let server = match store {
            Source::Server(server) => server,
            Source::Folder(files) => {
                let sequences = Arc::new(FileSequences::beside(files).new_if_blank(false));
                return Ok(Self::of_folder(Recovery::examine(sequences, false)?));
            }
        };

        let fleet = open_fleet(server).map_err(Error::unavailable)?;
        let is_emptied = fleet.id.is_none() && server.fleet_id().is_some();
        let found = Recovery::examine(server.stored_sequences(), is_emptied)?;
        let signs = Signs::read(server, &found, is_emptied)?;
        let standing = standing(server, &fleet, &signs).map_err(Error::unavailable)?;

        let is_elsewhere = matches!(standing, Standing::NewPlace | Standing::Overwritten);
        Ok(Self {
            event: signs.event(),
            standing,
            keeps_writes: signs.keeps_writes,
            found,
            may_have_changed_server: signs.may_have_changed_server(follows_failovers(server)),
            is_same_server: signs.history.is_same_server,
            is_proven_copy: signs.has_loaded_dump && is_elsewhere,
            server: Some(server.clone()),
        })
    }

    /// Returns whether the store shows any sign of a loss.
    #[must_use]
    pub fn shows_loss(&self) -> bool {
        self.event != Event::Unseen || self.found.loss.is_some()
    }

    /// Returns whether it is worth asking the operator if nothing was lost. The declaration is
    /// accepted in more cases, such as a clean restart with unsafe settings.
    #[must_use]
    pub fn offers_nothing_lost(&self) -> bool {
        let has_restarted = matches!(self.event, Event::Restart | Event::Promotion);
        let has_lossy_restart = has_restarted && self.keeps_writes == Some(false);
        let is_blank = self.found.loss == Some(Loss::Unconfirmed);
        self.found.may_be_intact() && !has_lossy_restart && !is_blank
    }

    fn of_folder(found: Recovery) -> Self {
        let is_restored = found.loss == Some(Loss::Restored);
        Self {
            event: if is_restored { Event::Restore } else { Event::Unseen },
            standing: Standing::KnownPlace,
            keeps_writes: None,
            found,
            server: None,
            may_have_changed_server: false,
            is_same_server: true,
            is_proven_copy: false,
        }
    }
}

/// The traces that an event has left on a server.
struct Signs {
    is_emptied: bool,
    /// The loss that the sequences show, unless they have been recovered from it.
    loss: Option<Loss>,
    /// The server's [last restore](idgen_range::Entry::restore), which may be long ago.
    restore: Option<u64>,
    has_loaded_dump: bool,
    has_new_run: bool,
    was_replica: bool,
    history: RunHistory,
    keeps_writes: Option<bool>,
}

impl Signs {
    fn read(server: &RemoteStore, found: &Recovery, is_emptied: bool) -> Result<Self, Error> {
        // Every entry has the server's state, even a missing one.
        let state = server.stored_sequences().read("any")?;

        // After a recovery that left it open whether sequences are missing, the store's own record
        // still shows the loss.
        let is_recovered =
            !found.sequences.is_empty() && !found.sequences.iter().any(Status::is_stale);
        let loss = if is_recovered { None } else { found.loss };

        let (mut history, keeps_writes) =
            history_and_settings(server).map_err(Error::unavailable)?;
        if server.connection.address.kind() == Some(Kind::MySql) && loss.is_some() {
            history.was_promoted |= was_mysql_promoted(server, found, &state.incarnation)
                .map_err(Error::unavailable)?;
        }

        Ok(Self {
            is_emptied,
            loss,
            restore: state.restore,
            has_loaded_dump: server.client.has_loaded_dump().map_err(Error::unavailable)?,
            has_new_run: server.client.has_new_run().map_err(Error::unavailable)?,
            was_replica: state.was_replica,
            history,
            keeps_writes,
        })
    }

    fn event(&self) -> Event {
        match self.loss {
            _ if self.is_emptied => Event::Emptied,
            Some(Loss::Rewound) => Event::PointInTime,
            Some(Loss::Restored) if self.restore.is_some_and(copies::is_from_log) => {
                Event::Promotion
            }
            Some(Loss::Restored) => Event::Restore,
            _ if self.has_loaded_dump => Event::Restore,
            _ if self.is_promotion() => Event::Promotion,
            Some(Loss::NewIncarnation | Loss::UnsafeSettings) => Event::Restart,
            _ if self.has_new_run => Event::Restart,
            _ => Event::Unseen,
        }
    }

    /// Whether the server has taken over from another, and the fleet has not recovered from that.
    fn is_promotion(&self) -> bool {
        let has_open_loss = self.loss.is_some_and(|loss| loss != Loss::Unconfirmed);
        let was_promoted = self.was_replica || self.history.was_promoted;
        was_promoted && (has_open_loss || self.has_new_run)
    }

    fn may_have_changed_server(&self, follows_failovers: bool) -> bool {
        let may_be_other_server = match self.event() {
            Event::Restore => true,
            Event::Promotion | Event::PointInTime => !follows_failovers,
            // Once a running process has proven the loss, the records no longer show its cause.
            Event::Unseen | Event::Restart => {
                self.loss == Some(Loss::Forgotten) && self.restore.is_some()
            }
            Event::Emptied => false,
        };
        may_be_other_server && !self.history.is_same_server
    }
}

/// Reads the fleet's record. Fails if no recovery can use the store.
fn open_fleet(server: &RemoteStore) -> Result<Fleet, StoreError> {
    server.refuse_unusable()?;

    let fleet = server.client.fleet()?;
    if fleet.door != Door::Open {
        // This fails, and names the successor or the unfinished move.
        server.client.inspect()?;
    }
    Ok(fleet)
}

fn history_and_settings(server: &RemoteStore) -> Result<(RunHistory, Option<bool>), StoreError> {
    if server.simulated.is_some() {
        return Ok((RunHistory::default(), None));
    }

    let connection = &server.connection;
    let keeps_writes = connection
        .query("read the server's settings", |client| client.has_safe_settings(String::new()))?;
    Ok((connection.run_history()?, keeps_writes))
}

/// Returns whether MariaDB or MySQL has taken over from another server. Unlike PostgreSQL, it shows no
/// trace of that once a process has recorded the loss.
fn was_mysql_promoted(
    server: &RemoteStore,
    found: &Recovery,
    identity: &str,
) -> Result<bool, StoreError> {
    // The proof of a loss has overwritten the old identity. Suspect any server that was ever a replica.
    if found.loss == Some(Loss::Forgotten) {
        let replication =
            server.connection.query("ask about replication", StoreClient::replication)?;
        return Ok(!replication.applied.is_empty());
    }

    let recorded = found.recorded_incarnation.as_deref().and_then(server_id);
    Ok(recorded.zip(server_id(identity)).is_some_and(|(before, now)| before != now))
}

/// The `server_id` in an identity of MariaDB or MySQL, which has the form `SERVER_ID-TOKEN`.
fn server_id(identity: &str) -> Option<&str> {
    identity.split_once('-').map(|(id, _)| id)
}

/// Whether the address names the whole cluster. The former primary is then part of the store, and no
/// server beside it.
fn follows_failovers(server: &RemoteStore) -> bool {
    let address = &server.connection.address;
    address.hosts() > 1 || ["sentinel", "cluster"].iter().any(|end| address.scheme().ends_with(end))
}

fn standing(server: &RemoteStore, fleet: &Fleet, signs: &Signs) -> Result<Standing, StoreError> {
    let client = &server.client;
    let id_of_copy = client.id_of_copy();

    match (fleet.id, server.fleet_id()) {
        (Some(id), Some(pinned)) if id != pinned => {
            let is_place_of_address =
                pinned == id_of_copy || client.is_at_printed_place() == Some(true);

            // An earlier release gave a copy a random id, and recorded the copy's place.
            let mut without_printed_place = client.clone();
            without_printed_place.terms.place = None;
            let is_in_use_here = without_printed_place.knows_place_of(client)? == Some(true)
                && !signs.has_loaded_dump
                && pinned != id_of_copy;

            if id == id_of_copy || (is_place_of_address && is_in_use_here) {
                Ok(Standing::OutdatedAddress)
            } else if is_place_of_address {
                Ok(Standing::Overwritten)
            } else {
                let why = format!(
                    "belongs to the fleet {id}, not to {pinned}, and the address was not printed \
                     for this place; correct the address"
                );
                Err(Remedy::Redeploy.error(&client.place(), why))
            }
        }
        _ if client.is_current_place(client)? != Some(false) => Ok(Standing::KnownPlace),
        _ if client.knows_place_of(client)? == Some(true) => Ok(Standing::FormerPlace),
        _ => Ok(Standing::NewPlace),
    }
}
