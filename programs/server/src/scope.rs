//! Chooses the server's store, and what the server may issue from it.
//!
//! A server cannot tell whether it is the only one or one of fifty replicas. So it issues node ids
//! and numbers only from a store that the operator has named.

use idgen::{Place, STORE_VARIABLE, THIS_MACHINE};

use crate::arguments::Arguments;
use crate::error::Error;

/// What the operator's settings allow the server to issue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    /// A store or a folder is named.
    Everything,
    /// Only a node id is set. That keeps ids apart, but not the numbers of sequences.
    Ids,
    /// Nothing is set, so only the configured generators run, and none may need a node id.
    IdsWithoutNode,
}

impl Scope {
    pub(crate) fn of(arguments: &Arguments) -> Self {
        let has_store = arguments.store.is_some()
            || arguments.state.is_some()
            || std::env::var_os(STORE_VARIABLE).is_some();
        match (has_store, arguments.node) {
            (true, _) => Self::Everything,
            (false, Some(_)) => Self::Ids,
            (false, None) => Self::IdsWithoutNode,
        }
    }
}

/// Returns the error for a server without a store that `needs` one.
pub(crate) fn no_store(needs: &str) -> String {
    format!(
        "the server has no store, which it needs for {needs}; pass --store or set {STORE_VARIABLE} \
         to a store that all replicas share, such as postgres://app@db/shop; only if every process \
         that generates these ids uses this machine's state folder, set it to {THIS_MACHINE}, or \
         ids and numbers can repeat"
    )
}

/// Returns the folder or the store that the flags name, or else the environment.
pub(crate) fn place(arguments: &Arguments) -> Result<Place, Error> {
    let place = match (&arguments.store, &arguments.state) {
        // A deployment template leaves the flag empty if its value is missing.
        (Some(address), _) if address.trim().is_empty() => {
            return Err(Error::usage(format!("--store is empty, so {}", no_store("its records"))));
        }
        (Some(address), _) => Place::with_address(address),
        (None, Some(folder)) => {
            idgen::check_state_folder(folder).map(|()| Place::in_folder(folder))
        }
        // The scope limits what the server issues from a folder that nobody has named.
        (None, None) => Place::from_env_or_folder(),
    };

    let place = place.map_err(Error::usage)?.real_store().map_err(Error::usage)?;
    let place = arguments.window.into_iter().try_fold(place, Place::with_window);
    place.map_err(Error::usage)?.following().map_err(Error::usage)
}
