//! Serialises which store a handle uses (its *origin*), so that a copy of the handle in another
//! process connects to the same store.
//!
//! An address with a host name, or with `fleet=`, refers to the same records everywhere. A path or
//! a loopback address does not, so the origin also identifies what the original handle found there.

use std::path::Path;
use std::time::UNIX_EPOCH;

use idgen::environment::Environment;
use idgen::lease::password::{passwords, without_password};
use idgen::{NODE_VARIABLE, OpenError, Place, STORE_VARIABLE};
use once_cell::race::OnceBox;
use serde::{Deserialize, Serialize};

use crate::{Error, Kind};

/// Origins are stored in task queues and files, so any change in their meaning needs a new number.
const FORMAT: u32 = 1;

/// The store on which a handle was opened.
pub(crate) struct Home {
    /// The absolute path of a folder, or an address with its password.
    store: String,
    place: Place,
    is_from_environment: bool,
    /// `IDGEN_NODE`, if it has chosen the node id.
    assigned: Option<String>,
    /// Caches the result of [`Self::witness`].
    witness: OnceBox<Option<String>>,
    lenders_fleet: OnceBox<String>,
}

impl Home {
    /// Resolves the `store` argument of a sequence in the current environment. It contacts no server.
    pub(crate) fn new(store: Option<&str>) -> Result<Self, Error> {
        Self::at(store, store.map_or_else(Place::from_env, Place::at)?)
    }

    /// Like [`new`](Self::new), for ids. With a fixed node id, they need no named store.
    pub(crate) fn of_ids(store: Option<&str>, has_node: bool) -> Result<Self, Error> {
        let assigned = Environment::current().text(NODE_VARIABLE);
        let home = match store {
            None if has_node || assigned.is_some() => Self::at(None, Place::from_env_or_folder()?),
            _ => Self::new(store),
        };
        Ok(Self { assigned, ..home? })
    }

    fn at(store: Option<&str>, place: Place) -> Result<Self, Error> {
        let environment = Environment::current();
        let text = match place.folder() {
            Some(folder) => {
                let path = std::path::absolute(folder.folder()).map_err(Error::invalid)?;
                path.to_string_lossy().into_owned()
            }
            None => store
                .map(String::from)
                .or_else(|| environment.text(STORE_VARIABLE))
                .unwrap_or_default(),
        };

        Ok(Self {
            store: text,
            place,
            is_from_environment: store.is_none(),
            assigned: None,
            witness: OnceBox::new(),
            lenders_fleet: OnceBox::new(),
        })
    }

    /// Returns whether the handle can get a block of node ids. `IDGEN_NODE` selects a single one,
    /// and a lender lends only one.
    pub(crate) fn may_grant_block(&self) -> bool {
        self.assigned.is_none() && !self.place.is_lender()
    }

    /// The folder, or the address without its password.
    pub(crate) fn place(&self) -> String {
        self.place.to_string()
    }

    /// Returns the path of the folder or SQLite file, if the records are in one.
    pub(crate) fn path(&self) -> Option<&Path> {
        if self.place.folder().is_some() {
            return Some(Path::new(&self.store));
        }
        let file = self.place.remote()?.address().strip_prefix("sqlite:")?;
        file.strip_prefix("//").unwrap_or(file).split('?').next().map(Path::new)
    }

    /// The origin as text. The first call may ask a server on this machine.
    pub(crate) fn origin(&self, with_password: bool) -> Result<String, Error> {
        let is_whole = with_password || self.place.folder().is_some();
        let origin = Origin {
            format: FORMAT,
            store: if is_whole { self.store.clone() } else { without_password(&self.store) },
            lacks_password: !is_whole && !passwords(&self.store).is_empty(),
            label: self.label(),
            fleet: self.fleet(),
            witness: self.witness()?,
            lenders_fleet: self.lenders_fleet(),
            is_from_environment: self.is_from_environment,
            assigned: self.assigned.clone(),
        };
        serde_json::to_string(&origin).map_err(|error| Error::new(Kind::Internal, error))
    }

    /// The folder, or the address without its login and options.
    pub(crate) fn label(&self) -> String {
        self.place.labels().into_iter().next().unwrap_or_default()
    }

    fn fleet(&self) -> Option<String> {
        self.place.remote()?.fleet_id().map(|id| id.to_string())
    }

    /// Returns a value that distinguishes this store from one with the same path or loopback address
    /// on another machine. Returns `None` if the address is enough.
    fn witness(&self) -> Result<Option<String>, Error> {
        if let Some(known) = self.witness.get() {
            return Ok(known.clone());
        }
        let found = match self.path() {
            Some(path) => Some(stamp(path).unwrap_or_default()),
            None if self.fleet().is_none() && is_loopback(&self.label()) => Some(self.identity()?),
            None => None,
        };
        Ok(self.witness.get_or_init(|| Box::new(found)).clone())
    }

    /// Returns the identity of the fleet behind a local lender. Returns `None` if the lender is
    /// unreachable, or too old to report it.
    fn lenders_fleet(&self) -> Option<String> {
        let lender = self.place.lender()?;
        if !is_loopback(&self.label()) {
            return None;
        }

        let ask = || lender.fleet_identity().map(Box::new).ok_or(());
        self.lenders_fleet.get_or_try_init(ask).ok().cloned()
    }

    /// Returns a value that distinguishes this server from one at the same loopback address on
    /// another machine. For a lender, that is this machine's host name.
    fn identity(&self) -> Result<String, Error> {
        if self.place.is_lender() {
            return Ok(idgen::lease::remote::host_name());
        }
        Ok(self.place.records().identity().map_err(OpenError::from)?)
    }
}

impl std::fmt::Debug for Home {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Home({})", self.place)
    }
}

#[derive(Serialize, Deserialize)]
struct Origin {
    format: u32,
    store: String,
    /// Whether `store` had a password. Origins of earlier releases lack this field.
    #[serde(default)]
    lacks_password: bool,
    label: String,
    fleet: Option<String>,
    witness: Option<String>,
    /// Origins of earlier releases lack this field, and those releases ignore it.
    lenders_fleet: Option<String>,
    is_from_environment: bool,
    assigned: Option<String>,
}

impl Origin {
    /// Whether this process's own settings lead to the same fleet.
    fn is_served_by(&self, own: &Home) -> Result<bool, Error> {
        // If the operator has assigned each machine a different node id, each may use its own
        // folder.
        if let (Some(theirs), Some(ours)) = (&self.assigned, &own.assigned)
            && own.place.folder().is_some()
            && Path::new(&self.store).is_absolute()
            && theirs.trim().parse::<u64>() != ours.trim().parse()
        {
            return Ok(true);
        }

        // A fleet keeps its identity when it moves, and a worker may know it by another address.
        if self.fleet.is_some() && self.witness.is_none() {
            return Ok(own.fleet() == self.fleet);
        }

        Ok(own.place.labels().contains(&self.label) && self.is_found_at(own)?)
    }

    /// Returns whether `home` leads to the store that the original handle used.
    fn is_found_at(&self, home: &Home) -> Result<bool, Error> {
        if let Some(theirs) = &self.lenders_fleet
            && let Some(ours) = home.lenders_fleet()
        {
            return Ok(ours == *theirs);
        }
        match &self.witness {
            None => Ok(true),
            Some(theirs) if home.path().is_some() => {
                Ok(home.path().and_then(stamp).as_ref() == Some(theirs))
            }
            Some(theirs) => Ok(home.identity()? == *theirs),
        }
    }
}

/// Where a copy of a handle is opened.
#[derive(Default)]
pub(crate) struct Destination {
    /// The `store` argument, or `None` for the environment's store.
    pub(crate) store: Option<String>,
    /// Whether the address is an origin's, from which the password was removed.
    lacks_password: bool,
}

impl Destination {
    /// Adds the way out to an error from this store, if the address lacks its password.
    pub(crate) fn explain(&self, mut error: Error) -> Error {
        if self.lacks_password {
            error.message = format!(
                "{error}; a serialised handle omits the store's password, so set {STORE_VARIABLE} \
                 in this process to the same store, with its password"
            )
            .into();
        }
        error
    }
}

/// Finds out how this process connects to an origin's store. `own` is the environment's store. The
/// call may query a local server.
pub(crate) fn store_of(origin: &str, own: Result<Home, Error>) -> Result<Destination, Error> {
    let origin = serde_json::from_str::<Origin>(origin).ok();
    let origin = origin.filter(|origin| origin.format == FORMAT);
    let origin = origin.ok_or_else(|| {
        Error::invalid(
            "this handle was serialised by a later version of idgen; upgrade the package",
        )
    })?;

    // Prefer this process's own address, which has the password that the origin lacks.
    if passwords(&origin.store).is_empty()
        && let Ok(own) = own
        && origin.is_served_by(&own)?
    {
        let store = (!origin.is_from_environment).then_some(own.store);
        return Ok(Destination { store, lacks_password: false });
    }

    let home = Home::new(Some(&origin.store))?;
    let destination =
        Destination { store: Some(origin.store.clone()), lacks_password: origin.lacks_password };
    if origin.is_found_at(&home).map_err(|error| destination.explain(error))? {
        return Ok(destination);
    }

    let way_out = match home.path() {
        Some(_) => "open it on a server that all workers can reach, for example with IDGEN_STORE",
        None if home.place.is_lender() => {
            "open it with a host name of the lender that all workers can reach"
        }
        None => "open it with the address that `idgen store setup` prints, which names the fleet",
    };
    let place = &home.place;
    Err(Error::new(
        Kind::Refused,
        format_args!(
            "this handle was copied from one on {place}, but in this process that is not the same \
             store, so ids could repeat; {way_out}"
        ),
    ))
}

/// Returns a value that distinguishes a file or folder from one with the same path on another
/// machine.
fn stamp(path: &Path) -> Option<String> {
    let metadata = std::fs::metadata(path).ok()?;
    let created = metadata.created().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    #[cfg(unix)]
    let inode = std::os::unix::fs::MetadataExt::ino(&metadata);
    #[cfg(not(unix))]
    let inode = 0;
    Some(format!("{inode}-{}", created.unwrap_or_default().as_nanos()))
}

/// Returns whether this label's host means a different machine depending on where it is used. A
/// socket address has no host, and counts too.
fn is_loopback(label: &str) -> bool {
    let rest = label.split_once("://").map_or("", |(_, rest)| rest).to_ascii_lowercase();
    let host = rest.split(['/', '?']).next().unwrap_or_default();
    host.is_empty()
        || rest.contains("socket=")
        || ["localhost", "127.", "[::1]", "0.0.0.0", "%2f", ":"]
            .iter()
            .any(|prefix| host.starts_with(prefix))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_name_of_another_host_means_the_same_server_everywhere() {
        for label in ["redis://localhost", "redis://[::1]:1", "postgres:///shop?host=/run"] {
            assert!(is_loopback(label), "{label}");
        }
        assert!(!is_loopback("postgres://db:5432/localhost"));
    }
}
