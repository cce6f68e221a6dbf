//! Chooses where node ids and sequences are recorded: in a folder, or in a store that replicas
//! share.

use std::fmt;
use std::sync::Arc;

use idgen::lease::fleet::Records;
use idgen::lease::{FileStore, Store};
use idgen::store::{Following, RemoteStore, Source};
use idgen_range::{FileSequences, SequenceStore};

use crate::arguments::Arguments;
use crate::error::Error;

#[derive(Clone, Debug)]
pub(crate) struct Place {
    first: Source,
    /// `first` with the store of `IDGEN_NEXT_STORE`, if that variable is set.
    following: Option<Following>,
}

impl Place {
    /// Chooses the folder or the store, based on the flags and the environment. This function does
    /// not open the folder or contact the store.
    pub(crate) fn new(arguments: &Arguments) -> Result<Self, Error> {
        let first = Self::first(arguments)?;
        Ok(Self { following: Following::from_env(&first).map_err(Error::usage)?, first })
    }

    fn first(arguments: &Arguments) -> Result<Source, Error> {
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
            return RemoteStore::connect(&address).map(Source::Server).map_err(Error::usage);
        }
        let folder = arguments.state.clone().or_else(idgen::state_folder).ok_or_else(|| {
            Error::usage("HOME is not set, so there is no default folder; give --state DIR")
        })?;
        Ok(Source::Folder(FileStore::new(folder).random_first_node()))
    }

    /// The store that has the records now, as far as this process knows.
    pub(crate) fn present(&self) -> Source {
        let moved = self.following.as_ref().filter(|following| following.has_moved());
        moved.map_or_else(|| self.first.clone(), |it| Source::Server(it.next_store().clone()))
    }

    pub(crate) fn records(&self) -> &dyn Records {
        match (self.following.as_ref().filter(|it| it.has_moved()), &self.first) {
            (Some(following), _) => following.next_store().records(),
            (None, Source::Folder(store)) => store,
            (None, Source::Server(store)) => store.records(),
        }
    }

    /// The address of `IDGEN_NEXT_STORE` without its password, if that variable is set.
    pub(crate) fn next(&self) -> Option<String> {
        self.following.as_ref().map(|following| following.next_store().records().place())
    }

    pub(crate) fn node_store(&self) -> Arc<dyn Store> {
        match (self.following.clone(), self.first.clone()) {
            (Some(following), _) => Arc::new(following),
            (None, Source::Folder(store)) => Arc::new(store),
            (None, Source::Server(store)) => Arc::new(store),
        }
    }

    pub(crate) fn sequence_store(&self) -> Arc<dyn SequenceStore> {
        match (self.following.clone(), self.first.clone()) {
            (Some(following), _) => Arc::new(following),
            (None, Source::Folder(store)) => Arc::new(FileSequences::new(store.folder())),
            (None, Source::Server(store)) => Arc::new(store),
        }
    }

    pub(crate) fn is_folder(&self) -> bool {
        matches!(self.present(), Source::Folder(_))
    }
}

/// The path of the folder, or the address of the store without its password.
impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.present().place())
    }
}
