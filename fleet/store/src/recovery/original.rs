//! Finds out what is left at the address where the fleet has used its store so far.
//!
//! **Invariant:** nothing here writes through that address, so a recovery of staging never changes
//! production.

use idgen_lease::fleet::{Door, Records, put_note};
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
        /// Whether the fleet has used the store at that address.
        is_known_place: bool,
    },
    /// Another server that has the fleet's records, and accepts writes.
    Writable(RemoteStore),
    /// A server that has the fleet's records, and refuses writes.
    ReadOnly(RemoteStore),
    /// A server that no longer has the fleet's records.
    WithoutFleet,
    /// No server answers, or its database is gone.
    Silent,
    /// The operator does not know the address.
    Unknown,
}

impl Original {
    /// Examines `original`, for a recovery of `store`. If reads cannot tell the two apart, this writes
    /// a note to `store`, and looks for it in `original`.
    ///
    /// # Errors
    /// If `original` rejects the login, or has moved to a third store. Also if it does not lead to
    /// the fleet's records, and the fleet has never used that address.
    pub fn examine(store: &RemoteStore, original: &RemoteStore) -> Result<Self, Error> {
        Self::find(store, original).map_err(Error::unavailable)
    }

    /// The other server, if it has the fleet's records.
    pub(super) const fn with_records(&self) -> Option<&RemoteStore> {
        match self {
            Self::Writable(server) | Self::ReadOnly(server) => Some(server),
            _ => None,
        }
    }

    fn find(store: &RemoteStore, original: &RemoteStore) -> Result<Self, StoreError> {
        let is_known_place = store.client.knows_place_of(&original.client)?;
        let found = Self::contact(store, original, is_known_place != Some(false))?;

        // A mistyped address would look like a server that is gone.
        let fact = match found {
            Self::Silent => "does not answer",
            Self::WithoutFleet => "does not have this fleet's records",
            _ => return Ok(found),
        };
        if is_known_place == Some(false) {
            let why = format!(
                "{fact}, and the fleet has never used that address; pass --from with the hosts and \
                 the database that the fleet's processes have used; if they reached the old server only \
                 through a name that now leads here, pass --from unknown"
            );
            return Err(Remedy::Redeploy.error(&original.client.place(), why));
        }
        Ok(found)
    }

    fn contact(
        store: &RemoteStore,
        original: &RemoteStore,
        is_known_place: bool,
    ) -> Result<Self, StoreError> {
        // A connection could create the file.
        if original.file.as_ref().is_some_and(|file| !file.exists()) {
            return Ok(Self::Silent);
        }
        let fleet = match original.client.fleet() {
            Err(error) if is_absent(&error) => return Ok(Self::Silent),
            read => read?,
        };

        let expected_id = store.client.fleet()?.id.or(store.fleet_id());
        let is_used = fleet.id.is_some() || !original.client.likely_namespaces()?.is_empty();
        if fleet.id != expected_id || !is_used {
            let is_this_store = is_same_store(store, original)?;
            return Ok(if is_this_store {
                Self::ThisStore { is_known_place }
            } else {
                Self::WithoutFleet
            });
        }

        if let Door::Sealed { to, .. } = fleet.door {
            if store.client.labels().contains(&to) {
                return Ok(Self::WithoutFleet);
            }
            return Err(StoreError::Moved { place: original.client.place(), to });
        }

        Ok(if refuses_writes(original) {
            Self::ReadOnly(original.clone())
        } else if is_same_store(store, original)? {
            Self::ThisStore { is_known_place }
        } else {
            Self::Writable(original.clone())
        })
    }
}

fn is_absent(error: &StoreError) -> bool {
    let StoreError::Server { source, .. } = error else { return false };
    source.downcast_ref::<Advised>().is_some_and(|advised| advised.is_absent)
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
