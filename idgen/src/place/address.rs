//! Creates a `Place` from a path, a server address or the environment.

#[cfg(feature = "store")]
use std::fmt;
use std::path::{Path, PathBuf};

#[cfg(feature = "store-idgen")]
use idgen_client::Lender;
use idgen_core::environment::variable;
use idgen_core::shell::quoted;
use idgen_lease::FileStore;
use idgen_lease::folder_name::is_address;
#[cfg(feature = "store")]
use {idgen_lease::StoreError, idgen_store::RemoteStore};

use super::Place;
use crate::OpenError;
use crate::state::{STATE_VARIABLE, state_folder};

/// The environment variable that holds the address of the store that all machines share.
pub const STORE_VARIABLE: &str = "IDGEN_STORE";

/// The address of this machine's [state folder](state_folder).
///
/// By using it, you declare that every process that generates these ids uses that folder. If
/// replicas in containers or on several machines do so, their ids can repeat.
pub const THIS_MACHINE: &str = "this-machine";

impl Place {
    /// Returns the store in `IDGEN_STORE`: a server, or the [state folder](state_folder) if the
    /// value is [`this-machine`](THIS_MACHINE).
    ///
    /// # Errors
    /// Returns an error if `IDGEN_STORE` is unset, empty or not an address, or if the state folder
    /// has no absolute path.
    pub fn from_env() -> Result<Self, OpenError> {
        let address = variable(STORE_VARIABLE).map(|value| value.to_string_lossy().into_owned());
        let state = match address {
            None => "not set",
            // A deployment template produces an empty variable when a value is missing.
            Some(address) if address.trim().is_empty() => "empty",
            Some(address) => return Self::with_address(&address),
        };

        // Do not offer a fixed node id here, because people would paste it into every replica.
        Err(OpenError::Setting(format!(
            "{STORE_VARIABLE} is {state}, so idgen has no store for node ids and sequences; set it \
             to a store that all replicas share, such as postgres://app@db/shop; only if every \
             process that generates these ids uses this machine's state folder, set \
             {STORE_VARIABLE}={THIS_MACHINE}, or ids can repeat"
        )))
    }

    /// Like [`from_env`](Self::from_env), but returns the state folder if `IDGEN_STORE` is unset.
    /// That is safe for a fixed node id.
    #[doc(hidden)]
    pub fn from_env_or_folder() -> Result<Self, OpenError> {
        match variable(STORE_VARIABLE) {
            Some(_) => Self::from_env(),
            None => Self::with_address(THIS_MACHINE),
        }
    }

    /// Returns the server at this address, or the state folder for `this-machine`.
    #[doc(hidden)]
    pub fn with_address(address: &str) -> Result<Self, OpenError> {
        if address.trim() != THIS_MACHINE {
            return Self::server(address);
        }

        let folder = state_folder().ok_or_else(|| {
            let home = if cfg!(windows) { "LOCALAPPDATA" } else { "HOME" };
            OpenError::Setting(format!(
                "{home} is not set, so there is no default folder; set {STATE_VARIABLE} to a folder \
                 that survives restarts"
            ))
        })?;
        check_state_folder(&folder)?;
        check_absolute(&folder)?;
        Ok(FileStore::new(folder).by_default().into())
    }

    /// Parses a folder path, a server address or [`this-machine`](THIS_MACHINE).
    ///
    /// The string is a folder only if it is an absolute path or starts with a dot, so a mistyped
    /// address never becomes a folder.
    ///
    /// # Errors
    /// Returns an error if the string is neither, and otherwise the same errors as
    /// [`server`](Self::server).
    pub fn at(text: &str) -> Result<Self, OpenError> {
        if Path::new(text).is_absolute() || text.starts_with('.') {
            Ok(Self::in_folder(text))
        } else if text.contains([':', '=']) || text == THIS_MACHINE {
            Self::with_address(text)
        } else {
            Err(OpenError::Setting(
                "the store must be an address such as redis://cache, or a folder whose path begins \
                 with / or ./"
                    .into(),
            ))
        }
    }

    /// Creates a place for the given folder. A new folder assigns node ids from a random starting
    /// point.
    #[must_use]
    pub fn in_folder(path: impl Into<PathBuf>) -> Self {
        FileStore::new(path).into()
    }

    /// Creates a place for the server at the given address.
    ///
    /// An `http://` or `https://` address refers to a [lender](Self::is_lender), whose token is
    /// read from `IDGEN_TOKEN` or `IDGEN_TOKEN_FILE`.
    ///
    /// # Errors
    /// Returns an error if the address is invalid, or the Cargo feature for that kind of server is
    /// not enabled.
    pub fn server(address: &str) -> Result<Self, OpenError> {
        #[cfg(feature = "store")]
        return Self::connect(address).map_err(|error| OpenError::Setting(error.to_string()));
        #[cfg(not(feature = "store"))]
        {
            let _ = address; // It may contain a password.
            Err(OpenError::Setting(
                "this program was built without support for remote stores; enable the matching \
                 feature of idgen, such as store-postgres or store-redis"
                    .into(),
            ))
        }
    }

    /// Like [`server`](Self::server), with the store's own error.
    #[cfg(feature = "store")]
    fn connect(address: &str) -> Result<Self, StoreError> {
        if !RemoteStore::is_lender(address) {
            return RemoteStore::connect(address).map(Self::from);
        }
        let unsupported = |why: &dyn fmt::Display| StoreError::Unsupported { why: why.to_string() };
        #[cfg(feature = "store-idgen")]
        return Lender::at(address).map_err(|error| unsupported(&error))?.try_into();
        #[cfg(not(feature = "store-idgen"))]
        Err(unsupported(
            &"this is the address of a lender, but this program was built without support for \
              lenders; use the real store's address, or enable the store-idgen feature of idgen",
        ))
    }
}

/// Checks that the state folder's path is not actually a store's address.
///
/// # Errors
/// Returns an error if it is one. Each machine would otherwise get a local folder of that name.
pub fn check_state_folder(folder: &Path) -> Result<(), OpenError> {
    if folder == Path::new(THIS_MACHINE) {
        return Err(OpenError::Setting(format!(
            "{THIS_MACHINE} is a store's address, not a folder; pass it as --store or \
             {STORE_VARIABLE}, but only if no other machine generates these ids, or they can repeat"
        )));
    }
    if !is_address(folder) {
        return Ok(());
    }

    // The message does not show the path, because it may contain a password.
    let keep_records = match folder.is_dir() {
        true => {
            "a local folder of that name has records, so first run `idgen store move ./ADDRESS ADDRESS`; then "
        }
        false => "",
    };
    Err(OpenError::Setting(format!(
        "the state folder is set to a store's address; {keep_records}pass the address as --store or \
         {STORE_VARIABLE} instead, and remove it from --state, --replica or {STATE_VARIABLE}"
    )))
}

/// Checks that the default state folder is the same in every working directory.
///
/// # Errors
/// Returns an error if its path is relative.
pub fn check_absolute(folder: &Path) -> Result<(), OpenError> {
    if folder.is_absolute() {
        return Ok(());
    }

    let way = match std::path::absolute(folder) {
        Ok(used) if used.is_dir() => {
            format!("{} to keep its records", quoted(&used.to_string_lossy()))
        }
        _ => "the absolute path of the folder that your other processes use".into(),
    };
    Err(OpenError::Setting(format!(
        "the state folder has the relative path {folder:?}, so processes in different working \
         directories can take the same node id; change {STATE_VARIABLE} into {way}"
    )))
}
