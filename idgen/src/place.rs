//! `Place`: the folder or server that stores the records of node ids and sequences.

mod address;
mod leases;
#[cfg(feature = "store-idgen")]
mod lender;
mod moves;
mod stores;

use std::fmt;
use std::time::Duration;

use idgen_lease::{FileStore, StoreError};
#[cfg(feature = "store")]
use idgen_store::{Following, RemoteStore};

use crate::OpenError;

pub use address::{STORE_VARIABLE, THIS_MACHINE, check_absolute, check_state_folder};

/// The location of a store: the folder or server in which node ids and sequences are recorded.
///
/// Creating a `Place` does not open the folder or contact the server. Clones share their
/// connections.
///
/// # Example
/// ```
/// use idgen::Place;
///
/// assert!(Place::at("./state")?.folder().is_some());
/// assert!(Place::at("cache").is_err()); // a host, or a folder?
/// # Ok::<(), idgen::OpenError>(())
/// ```
#[derive(Clone, Debug)]
pub struct Place {
    initial: InitialStore,
    /// `initial` with the store of `IDGEN_NEXT_STORE`.
    #[cfg(feature = "store")]
    following: Option<Following>,
    #[cfg(feature = "gossip")]
    gossip: Option<idgen_gossip::Gossip>,
}

/// The store that the process starts with.
#[derive(Clone, Debug)]
enum InitialStore {
    Folder(FileStore),
    #[cfg(feature = "store")]
    Server(RemoteStore),
    #[cfg(feature = "store-idgen")]
    Lender(idgen_client::Lender, std::sync::Arc<lender::RefusingStore>),
}

impl Place {
    /// Returns `true` if this is a *lender*: an `idgen serve` process that leases node ids on
    /// behalf of its clients. A lender does not expose its [records](Self::records).
    #[must_use]
    pub const fn is_lender(&self) -> bool {
        #[cfg(feature = "store-idgen")]
        return self.lender().is_some();
        #[cfg(not(feature = "store-idgen"))]
        false
    }

    /// Returns this place if it exposes its [records](Self::records), which administrative tools
    /// need.
    ///
    /// # Errors
    /// Returns an error if the place is a lender.
    pub fn real_store(self) -> Result<Self, StoreError> {
        if self.is_lender() {
            Err(StoreError::needs_real_store(&self.to_string()))
        } else {
            Ok(self)
        }
    }

    /// Sets the folder's [longest window](FileStore::longest_window). Call this before
    /// [`following`](Self::following).
    ///
    /// # Errors
    /// Returns an error if the place is not a folder. For a server, add `window=` to its address
    /// instead.
    pub fn with_window(self, window: Duration) -> Result<Self, OpenError> {
        if self.is_lender() {
            let why = "cannot set the window of a lender; add window= to the address of its store";
            return Err(OpenError::Setting(why.into()));
        }
        let folder = self.folder().ok_or_else(|| {
            OpenError::Setting(
                "cannot set the window of a server this way; add window= to its address".into(),
            )
        })?;

        let initial = InitialStore::Folder(folder.clone().longest_window(window));
        let mut place = self;
        place.initial = initial;
        #[cfg(feature = "store")]
        place.following.take();
        Ok(place)
    }

    /// Returns the place's [label](idgen_lease::fleet::Records::label), followed by the labels of
    /// equivalent addresses.
    #[doc(hidden)]
    #[must_use]
    pub fn labels(&self) -> Vec<String> {
        #[cfg(feature = "store-idgen")]
        if let Some(lender) = self.lender() {
            // This cannot fail, because the place was made from the same address.
            return RemoteStore::labels_of_lender(&lender.to_string()).unwrap_or_default();
        }
        self.records().labels()
    }

    /// Returns warnings for the operator about the server and its address. This may block for a few
    /// seconds while it queries the server.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        #[cfg(feature = "store")]
        if let Some(store) = self.remote() {
            return store.warnings();
        }
        #[cfg(feature = "store-idgen")]
        if let Some(lender) = self.lender() {
            return lender.warnings();
        }
        Vec::new()
    }

    fn of(initial: InitialStore) -> Self {
        Self {
            initial,
            #[cfg(feature = "store")]
            following: None,
            #[cfg(feature = "gossip")]
            gossip: None,
        }
    }
}

impl From<FileStore> for Place {
    fn from(store: FileStore) -> Self {
        Self::of(InitialStore::Folder(store))
    }
}

#[cfg(feature = "store")]
impl From<RemoteStore> for Place {
    fn from(store: RemoteStore) -> Self {
        Self::of(InitialStore::Server(store))
    }
}

/// Displays the folder's path, or the server's address without its password.
impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        #[cfg(feature = "store-idgen")]
        if let Some(lender) = self.lender() {
            return lender.fmt(f);
        }
        f.write_str(&self.records().place())
    }
}
