//! Chooses where node ids and sequences are recorded: in a folder, or in a store that replicas
//! share.

use std::fmt;
use std::sync::Arc;

use idgen::lease::fleet::Records;
use idgen::lease::{FileStore, Store};
use idgen::store::RemoteStore;
use idgen_range::{FileSequences, SequenceStore};

use crate::arguments::Arguments;
use crate::error::Error;

#[derive(Clone, Debug)]
pub(crate) enum Place {
    Folder(FileStore),
    Remote(RemoteStore),
}

impl Place {
    /// Chooses the folder or the store, based on the flags and the environment. This function does
    /// not open the folder or contact the store.
    pub(crate) fn new(arguments: &Arguments) -> Result<Self, Error> {
        let variable = std::env::var_os("IDGEN_STORE").filter(|_| arguments.state.is_none());
        let variable = variable.map(|address| address.to_string_lossy().into_owned());
        if let Some(address) = arguments.store.clone().or(variable) {
            // A deployment template leaves an empty value if one is missing. On a folder each,
            // the replicas would issue the same numbers.
            if address.trim().is_empty() {
                let source = if arguments.store.is_some() { "--store" } else { "IDGEN_STORE" };
                return Err(Error::usage(format!(
                    "{source} is empty; set it to the address of the store that all replicas \
                     share, or to use a folder, remove it or give --state DIR"
                )));
            }
            return RemoteStore::connect(&address).map(Self::Remote).map_err(Error::usage);
        }
        let folder = arguments.state.clone().or_else(idgen::state_folder).ok_or_else(|| {
            Error::usage("HOME is not set, so there is no default folder; give --state DIR")
        })?;
        Ok(Self::Folder(FileStore::new(folder).random_first_node()))
    }

    pub(crate) fn records(&self) -> &dyn Records {
        match self {
            Self::Folder(store) => store,
            Self::Remote(store) => store.records(),
        }
    }

    pub(crate) fn node_store(&self) -> Arc<dyn Store> {
        match self {
            Self::Folder(store) => Arc::new(store.clone()),
            Self::Remote(store) => Arc::new(store.clone()),
        }
    }

    pub(crate) fn sequence_store(&self) -> Arc<dyn SequenceStore> {
        match self {
            Self::Folder(store) => Arc::new(FileSequences::new(store.folder())),
            Self::Remote(store) => Arc::new(store.clone()),
        }
    }

    pub(crate) const fn is_folder(&self) -> bool {
        matches!(self, Self::Folder(_))
    }
}

/// The path of the folder, or the address of the store without its password.
impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Folder(store) => store.folder().display().fmt(f),
            Self::Remote(store) => f.write_str(store.address()),
        }
    }
}
