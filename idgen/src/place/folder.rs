//! A `Place` that is a folder.

use std::sync::Arc;
use std::time::Duration;

use idgen_lease::fleet::Records;
use idgen_lease::{FileStore, Store};

use super::{Backend, Place};
use crate::OpenError;

impl Place {
    /// Returns the folder's store, or `None` if the records are currently on a server.
    #[must_use]
    pub fn folder(&self) -> Option<&FileStore> {
        self.backend.folder()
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

        let folder = folder.clone().longest_window(window);
        Ok(self.with_backend(folder))
    }
}

impl From<FileStore> for Place {
    fn from(store: FileStore) -> Self {
        Self::of(store)
    }
}

impl Backend for FileStore {
    fn node_store(&self) -> Arc<dyn Store> {
        self.clone().into_shared()
    }

    #[cfg(feature = "sequence")]
    fn sequence_store(&self) -> Arc<dyn idgen_range::SequenceStore> {
        Arc::new(idgen_range::FileSequences::beside(self))
    }

    fn records(&self) -> &dyn Records {
        self.as_records()
    }

    #[cfg(feature = "store")]
    fn present(&self) -> idgen_store::Source {
        idgen_store::Source::Folder(self.clone())
    }

    fn folder(&self) -> Option<&FileStore> {
        Some(self)
    }
}
