//! The store of a `Place`, as the type or trait that each kind of caller needs.

use std::sync::Arc;

use idgen_lease::fleet::Records;
use idgen_lease::{FileStore, Store};
#[cfg(feature = "store")]
use idgen_store::{RemoteStore, Source};

use super::{InitialStore, Place};

impl Place {
    /// Returns the folder's store, or `None` if the records are currently on a server.
    #[must_use]
    pub fn folder(&self) -> Option<&FileStore> {
        match &self.initial {
            #[cfg(feature = "store")]
            _ if self.moved_to().is_some() => None,
            InitialStore::Folder(store) => Some(store),
            #[cfg(feature = "store")]
            _ => None,
        }
    }

    /// Returns the store to use for a [`Lease`](idgen_lease::Lease).
    #[must_use]
    pub fn node_store(&self) -> Arc<dyn Store> {
        #[cfg(feature = "store")]
        if let Some(following) = &self.following {
            return Arc::new(following.clone());
        }
        match self.initial.clone() {
            InitialStore::Folder(store) => store.into_shared(),
            #[cfg(feature = "store")]
            InitialStore::Server(store) => Arc::new(store),
            #[cfg(feature = "store-idgen")]
            InitialStore::Lender(lender, _) => Arc::new(lender),
        }
    }

    /// Returns the store to use for [`Sequences`](idgen_range::Sequences).
    #[cfg(feature = "sequence")]
    #[must_use]
    pub fn sequence_store(&self) -> Arc<dyn idgen_range::SequenceStore> {
        #[cfg(feature = "store")]
        if let Some(following) = &self.following {
            return Arc::new(following.clone());
        }
        match &self.initial {
            InitialStore::Folder(store) => {
                Arc::new(idgen_range::FileSequences::new(store.folder()))
            }
            #[cfg(feature = "store")]
            InitialStore::Server(store) => Arc::new(store.clone()),
            #[cfg(feature = "store-idgen")]
            InitialStore::Lender(lender, _) => Arc::new(lender.clone()),
        }
    }

    /// Returns the records of the fleet and its namespaces.
    ///
    /// For a [lender](Self::is_lender), every request on the result fails. To detect that early,
    /// call [`real_store`](Self::real_store).
    #[must_use]
    pub fn records(&self) -> &dyn Records {
        #[cfg(feature = "store")]
        if let Some(next) = self.moved_to() {
            return next.records();
        }
        match &self.initial {
            InitialStore::Folder(store) => store.as_records(),
            #[cfg(feature = "store")]
            InitialStore::Server(store) => store.records(),
            #[cfg(feature = "store-idgen")]
            InitialStore::Lender(lender, refusing) => refusing.of(lender).records(),
        }
    }
}

#[cfg(feature = "store")]
impl Place {
    /// Returns the store that currently holds the records, as far as this process knows. For a
    /// [lender](Self::is_lender), the result rejects every request.
    #[must_use]
    pub fn present(&self) -> Source {
        match (self.moved_to(), &self.initial) {
            (Some(store), _) | (None, InitialStore::Server(store)) => Source::Server(store.clone()),
            (None, InitialStore::Folder(store)) => Source::Folder(store.clone()),
            #[cfg(feature = "store-idgen")]
            (None, InitialStore::Lender(lender, refusing)) => {
                Source::Server(refusing.of(lender).clone())
            }
        }
    }

    /// Returns the server's client, or `None` if the records are currently in a folder or behind a
    /// lender.
    #[must_use]
    pub fn remote(&self) -> Option<&RemoteStore> {
        self.moved_to().or(match &self.initial {
            InitialStore::Server(store) => Some(store),
            _ => None,
        })
    }
}
