//! Finds out what is left at the address where the fleet has used its store so far.
//!
//! **Invariant:** nothing here writes through that address, so a recovery of staging never changes
//! production.
//!
//! **Invariant:** a server that the fleet has left never counts as the original. Whatever has become of
//! it, its successor may still grant node ids.

use idgen_lease::fleet::{Door, Records, put_note};
use idgen_lease::moving::{Arrival, arrival};
use idgen_lease::{Remedy, StoreError};
use idgen_range::Error;

use crate::RemoteStore;
use crate::advice::Advised;
use crate::check::Level;

/// The key of the note that shows whether two addresses lead to one store. A move uses it too.
const PROBE: &str = "probe";

/// What the original's address leads to.
#[derive(Clone, Debug)]
pub enum Original {
    /// The very store that is being recovered.
    ThisStore {
        /// The label of the address.
        label: String,
        /// Whether the address is a current place of the fleet's store.
        is_current_place: bool,
    },
    /// Another server that has the fleet's records, and accepts writes.
    Writable(RemoteStore),
    /// The sealed source of a move to the store that is being recovered.
    Sealed(RemoteStore, Arrival),
    /// A server that cannot grant the fleet's node ids now.
    Inactive {
        /// The server.
        server: RemoteStore,
        /// Why it cannot.
        state: Inactivity,
        /// Whether the address can be a current place of the fleet's store. If it is mistyped or
        /// outdated, the state says nothing about the original.
        is_current_place: bool,
    },
    /// The operator does not know the address.
    Unknown,
}

/// Why a server cannot grant the fleet's node ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Inactivity {
    /// It has the fleet's records, and refuses writes.
    ReadOnly,
    /// It lacks the fleet's records.
    WithoutFleet,
    /// The database or the file does not exist.
    NoDatabase,
    /// No server answers.
    Silent,
}

impl Inactivity {
    /// Describes the state, in words that follow the server's address.
    #[must_use]
    pub const fn fact(self) -> &'static str {
        match self {
            Self::ReadOnly => "has the fleet, and refuses writes",
            Self::WithoutFleet => "does not have this fleet's records",
            Self::NoDatabase => "names a database that does not exist",
            Self::Silent => "does not answer",
        }
    }
}

impl Original {
    /// Examines `original`, for a recovery of `store`. If reads cannot tell the two apart, this writes
    /// a note to `store`, and looks for it in `original`.
    ///
    /// # Errors
    /// If `original` rejects the login, has moved to a third store, or was replaced and still
    /// accepts writes.
    pub fn examine(store: &RemoteStore, original: &RemoteStore) -> Result<Self, Error> {
        Self::find(store, original).map_err(Error::unavailable)
    }

    /// The other server, if it has the fleet's current leases.
    pub(super) const fn with_records(&self) -> Option<&RemoteStore> {
        match self {
            Self::Writable(server) | Self::Inactive { server, state: Inactivity::ReadOnly, .. } => {
                Some(server)
            }
            _ => None,
        }
    }

    fn find(store: &RemoteStore, original: &RemoteStore) -> Result<Self, StoreError> {
        let is_current_place = store.client.is_current_place(&original.client)? != Some(false);
        let inactive = |state| Self::Inactive { server: original.clone(), state, is_current_place };

        // A connection could create the file.
        if original.file.as_ref().is_some_and(|file| !file.exists()) {
            return Ok(inactive(Inactivity::NoDatabase));
        }
        let fleet = match original.client.fleet() {
            Ok(fleet) => fleet,
            Err(error) => return absence(&error).map(inactive).ok_or(error),
        };
        if let Some(arrival) = arrival(&fleet, &store.client)? {
            return Ok(Self::Sealed(original.clone(), arrival));
        }

        let expected_id = store.client.fleet()?.id.or(store.fleet_id());
        let is_used = fleet.id.is_some() || !original.client.likely_namespaces()?.is_empty();
        let has_fleet = fleet.id == expected_id && is_used;
        if has_fleet && let Door::Sealed { to, .. } = fleet.door {
            return Err(StoreError::Moved { place: original.client.place(), to });
        }

        if has_fleet && refuses_writes(original) {
            Ok(inactive(Inactivity::ReadOnly))
        } else if is_same_store(store, original)? {
            Ok(Self::ThisStore { label: original.client.label(), is_current_place })
        } else if !has_fleet {
            Ok(inactive(Inactivity::WithoutFleet))
        } else if store.client.has_left(&original.client)? {
            let why = "has outdated records, because the fleet has left it; pass --from with the \
                address that was printed last; if processes still use this server, their ids can \
                repeat, so also seal it with `idgen store move`, from here to that address";
            Err(Remedy::Redeploy.error(&original.client.place(), why))
        } else {
            Ok(Self::Writable(original.clone()))
        }
    }
}

/// Returns what is absent, unless the error shows that a store is there.
fn absence(error: &StoreError) -> Option<Inactivity> {
    let StoreError::Server { source, .. } = error else { return None };
    let advised = source.downcast_ref::<Advised>()?;
    let state = if advised.lacks_database { Inactivity::NoDatabase } else { Inactivity::Silent };
    advised.is_absent.then_some(state)
}

fn refuses_writes(server: &RemoteStore) -> bool {
    // A simulated server has no settings to check.
    server.simulated.is_none()
        && server
            .check_server()
            .findings
            .iter()
            .any(|finding| finding.topic == "server" && finding.level == Level::Fault)
}

/// Returns whether two addresses lead to the same records.
fn is_same_store(store: &RemoteStore, other: &RemoteStore) -> Result<bool, StoreError> {
    let labels = store.client.labels();
    if other.client.labels().iter().any(|label| labels.contains(label)) {
        return Ok(true);
    }

    // Servers with different identities are different, unless a client has just replaced the
    // identity. That spares the write to a copy that may still replicate its original.
    let before = server_identity(store)?;
    let is_different = server_identity(other)? != before && server_identity(store)? == before;
    // A write would create the tables of an empty SQL store.
    let is_empty = before.is_empty() && store.client.likely_namespaces()?.is_empty();
    if is_different || is_empty {
        return Ok(false);
    }

    let probe = crate::random()?.to_string();
    put_note(&store.client, PROBE, &probe)?;
    Ok(other.client.note(PROBE)? == Some(probe))
}

/// The string that changes whenever the server may have lost writes. It is empty on a SQL server
/// whose loss no client has recorded yet.
fn server_identity(server: &RemoteStore) -> Result<String, StoreError> {
    let entry = server.stored_sequences().read("any");
    Ok(entry.map_err(|error| server.failed("read sequences", error.into()))?.incarnation)
}
