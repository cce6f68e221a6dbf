//! Opens the state folders that a command uses, and checks afterwards that their owners can still use them.
//!
//! A command that runs as another user, such as root, can leave files in a folder that its owner
//! may not write.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard};

use idgen::lease::{FileStore, LockoutCheck};
use idgen_fork::IgnorePoison;

use crate::exit::{Failure, note};
use crate::leases::copies;

/// The folders that this process has opened, each with the check to finish before it exits.
static OPENED: Mutex<BTreeMap<PathBuf, LockoutCheck>> = Mutex::new(BTreeMap::new());

/// The default state folder, if the command issues ids or numbers from it.
static ISSUING: Mutex<Option<PathBuf>> = Mutex::new(None);

/// Opens the store in `folder`. If `replica` is given, the store keeps a copy of its records there.
pub(crate) fn open(folder: &Path, replica: Option<&Path>) -> Result<FileStore, Failure> {
    for path in std::iter::once(folder).chain(replica) {
        idgen::check_state_folder(path).map_err(|error| Failure::Usage(error.to_string()))?;
        opened().entry(path.into()).or_insert_with(|| LockoutCheck::begin(path));
    }

    let store = FileStore::new(folder);
    Ok(replica.into_iter().fold(store, FileStore::second))
}

/// Lets [`finish`] record this machine in the folder, which may not exist before then.
pub(crate) fn record_machine_at_exit(folder: &Path) {
    *issuing() = Some(folder.into());
}

/// Warns about each folder in which the command has left files that the folder's owner cannot use,
/// and records the machine.
pub(crate) fn finish() {
    for warning in opened().values().filter_map(LockoutCheck::warning) {
        note(&warning);
    }
    if let Some(folder) = issuing().take() {
        copies::record_machine(&folder);
    }
}

fn issuing() -> MutexGuard<'static, Option<PathBuf>> {
    ISSUING.lock().ignore_poison()
}

fn opened() -> MutexGuard<'static, BTreeMap<PathBuf, LockoutCheck>> {
    OPENED.lock().ignore_poison()
}
