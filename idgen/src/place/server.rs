//! A `Place` that is a server, such as PostgreSQL or Redis.

use std::sync::Arc;

use idgen_lease::Store;
use idgen_lease::fleet::Records;
use idgen_store::{RemoteStore, Source};

use super::{Backend, Place};

impl Place {
    /// Returns the store that currently holds the records, as far as this process knows. For a
    /// [lender](Self::is_lender), the result rejects every request.
    #[must_use]
    pub fn present(&self) -> Source {
        self.backend.present()
    }

    /// Returns the server's client, or `None` if the records are currently in a folder or behind a
    /// lender.
    #[must_use]
    pub fn remote(&self) -> Option<&RemoteStore> {
        self.backend.remote()
    }
}

impl From<RemoteStore> for Place {
    fn from(store: RemoteStore) -> Self {
        Self::of(store)
    }
}

impl Backend for RemoteStore {
    fn node_store(&self) -> Arc<dyn Store> {
        Arc::new(self.clone())
    }

    #[cfg(feature = "sequence")]
    fn sequence_store(&self) -> Arc<dyn idgen_range::SequenceStore> {
        Arc::new(self.clone())
    }

    fn records(&self) -> &dyn Records {
        Self::records(self)
    }

    fn present(&self) -> Source {
        Source::Server(self.clone())
    }

    fn remote(&self) -> Option<&RemoteStore> {
        Some(self)
    }

    fn warnings(&self) -> Vec<String> {
        Self::warnings(self)
    }
}
