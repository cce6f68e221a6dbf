//! Creates a `Place` from a path, a server address or the environment.

#[cfg(feature = "store")]
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

#[cfg(feature = "store-idgen")]
use idgen_client::Lender;
use idgen_core::environment::variable;
use idgen_lease::FileStore;
use idgen_lease::folder_name::is_address;
#[cfg(feature = "store")]
use {idgen_lease::StoreError, idgen_store::RemoteStore};

use super::Place;
use crate::OpenError;
use crate::state::{STATE_VARIABLE, state_folder};
use crate::warning::warn;

/// The environment variable that holds the address of the store that all machines share.
pub const STORE_VARIABLE: &str = "IDGEN_STORE";

impl Place {
    /// Returns the server in `IDGEN_STORE`, or the [state folder](state_folder) if that variable is
    /// not set.
    ///
    /// # Errors
    /// Returns an error if `IDGEN_STORE` is empty or not an address, if `IDGEN_STATE` is an
    /// address, or if there is no default folder.
    pub fn from_env() -> Result<Self, OpenError> {
        match variable(STORE_VARIABLE).map(|value| value.to_string_lossy().into_owned()) {
            // A deployment template produces an empty variable when a value is missing. Treating
            // that as unset would put each replica on its own folder.
            Some(address) if address.trim().is_empty() => Err(OpenError::Setting(format!(
                "{STORE_VARIABLE} is empty; set it to the address of the store that all replicas \
                 share; only if no other machine generates these ids, unset it to use the state \
                 folder, or they can repeat"
            ))),
            Some(address) => Self::server(&address),
            None => {
                let folder = state_folder().ok_or_else(|| {
                    let home = if cfg!(windows) { "LOCALAPPDATA" } else { "HOME" };
                    OpenError::Setting(format!(
                        "{home} is not set, so there is no default folder; set {STATE_VARIABLE} to \
                         a folder that survives restarts"
                    ))
                })?;
                check_state_folder(&folder)?;
                Ok(Self::in_folder(folder))
            }
        }
    }

    /// Parses a folder path or a server address.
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
        } else if text.contains([':', '=']) {
            Self::server(text)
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
        FileStore::new(path.into()).random_first_node().into()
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
    pub(crate) fn connect(address: &str) -> Result<Self, StoreError> {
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

/// Checks that the state folder's path is not actually a store address. If a folder with such a
/// name already exists, its records are still needed, so this only warns, once per process.
///
/// # Errors
/// Returns an error if the path is an address and no such folder exists.
pub fn check_state_folder(folder: &Path) -> Result<(), OpenError> {
    // It guards no other memory.
    static HAS_WARNED: AtomicBool = AtomicBool::new(false);

    if !is_address(folder) {
        return Ok(());
    }

    // Neither message shows the path, because it may contain a password.
    if !folder.is_dir() {
        return Err(OpenError::Setting(format!(
            "the state folder is set to a store's address; pass the address as --store or \
             {STORE_VARIABLE} instead, and remove it from --state, --replica or {STATE_VARIABLE}"
        )));
    }
    if !HAS_WARNED.swap(true, Ordering::Relaxed) {
        warn(&format!(
            "the state folder is named like a store's address, but it is a local directory, so other \
             machines can issue the same ids and numbers; run `idgen store move ./ADDRESS ADDRESS`, \
             and then use --store or {STORE_VARIABLE}"
        ));
    }
    Ok(())
}
