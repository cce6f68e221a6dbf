//! Stores sequences in a state folder that the processes of one machine share.
//!
//! A writer locks `KEY.lock` and checks that `KEY.record` has not changed since the writer read it.
//! It then writes and syncs `KEY.new`, renames that file to `KEY.record`, and syncs the folder.
//! Readers need no lock, and no file stays open between calls.
//!
//! The module `birth` notices a record that was restored from a backup.

mod birth;

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use idgen_core::UnixTime;
use idgen_core::clock::{Clock, SystemClock};
use idgen_lease::folder_name::shown;
use idgen_lease::{Disk, FileStore, Folder, StoreError, SystemDisk};

use self::birth::Births;
use crate::error::Error;
use crate::store::{Entry, SequenceStore};

/// The subfolder for sequences. The state folder also has a subfolder for each namespace of node
/// ids. Namespaces contain no dot, so this name cannot clash with theirs.
const SUBFOLDER: &str = "sequences.d";
const RECORD: &str = ".record";
const LOCK: &str = ".lock";
const DRAFT: &str = ".new";

/// A store reports a new *incarnation* whenever it may have lost writes. A folder never loses a
/// synced write, so its incarnation is a constant.
const INCARNATION: &str = "folder";

/// A store in a state folder, which any number of processes can share.
#[derive(Clone, Debug)]
pub struct FileSequences {
    /// The folder as the caller has named it.
    given: PathBuf,
    /// The path by which the store reaches that folder.
    path: PathBuf,
    is_new_if_blank: bool,
}

/// The cause of an [`Error::Unavailable`] in a folder.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
struct FolderError {
    message: String,
    kind: io::ErrorKind,
}

impl FileSequences {
    /// The store in this state folder. The first write creates the folder.
    ///
    /// By naming the folder, you declare that it lasts: if it is blank, its sequences begin at 1.
    pub fn new(state_folder: impl AsRef<Path>) -> Self {
        // Resolve the path now. If the process later changed its working directory, a relative path
        // would lead to an empty folder, where sequences would restart at 1. The exception is a
        // user who may not enter the working directory's parents: for them, only the relative path
        // works.
        let given = state_folder.as_ref().join(SUBFOLDER);
        let can_resolve =
            given.is_relative() && std::env::current_dir().is_ok_and(|current| current.exists());

        let path = match std::path::absolute(&given) {
            Ok(absolute) if can_resolve => absolute,
            _ => given.clone(),
        };
        Self { given, path, is_new_if_blank: true }
    }

    /// The sequences in the folder of a store of node ids. If nobody has named that folder by its
    /// path, it needs a confirmation, as a server does.
    #[doc(hidden)]
    #[must_use]
    pub fn beside(store: &FileStore) -> Self {
        Self::new(store.folder()).new_if_blank(store.is_named())
    }

    /// Sets [`SequenceStore::is_new_if_blank`].
    #[doc(hidden)]
    #[must_use]
    pub fn new_if_blank(self, is_new_if_blank: bool) -> Self {
        Self { is_new_if_blank, ..self }
    }

    /// Like [`new`](Self::new), and creates the folder now, so that a wrong path fails early.
    ///
    /// # Errors
    /// If the folder cannot be created.
    pub fn open(state_folder: impl AsRef<Path>) -> Result<Self, Error> {
        let store = Self::new(state_folder);
        SystemDisk.create_folder(&store.path).map_err(store.error_for("store"))?;
        Ok(store)
    }

    /// The folder with the records, inside the state folder as it was given.
    #[must_use]
    pub fn folder(&self) -> &Path {
        &self.given
    }

    /// Decides whether to ignore a failed read of a folder that is not the current store, but may
    /// have held sequences earlier.
    ///
    /// Many services cannot read their home directory, and have never had a state folder. So a
    /// permission error counts only if the state folder is seen to exist.
    ///
    /// # Errors
    /// Returns the error, unless there seems to be no folder.
    #[doc(hidden)]
    pub fn tolerate(&self, error: Error) -> Result<(), Error> {
        let is_seen = self.path.parent().is_some_and(Path::is_dir);
        match cause_of(&error) {
            Some(io::ErrorKind::NotADirectory) => Ok(()),
            Some(io::ErrorKind::PermissionDenied) if !is_seen => Ok(()),
            _ => Err(Error::unavailable(format!(
                "{error}; a new sequence may repeat the numbers of one in that folder, so none is \
                 created until it can be read; if the folder belongs to another user, correct HOME"
            ))),
        }
    }

    fn existing_folder(&self) -> Result<Option<Box<dyn Folder>>, Error> {
        match SystemDisk.open_folder(&self.path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            opened => opened.map(Some).map_err(self.error_for("read")),
        }
    }

    /// Returns `false` after a conflict with another writer.
    fn replace_locked(&self, read: &Entry, text: &str) -> io::Result<bool> {
        SystemDisk.create_folder(&self.path)?;
        let folder = SystemDisk.open_folder(&self.path)?;
        let key = &read.key;

        let Some(mut lock) = folder.try_lock(&format!("{key}{LOCK}"), false)? else {
            return Ok(false);
        };
        lock.share_with_group();
        if read_record(&*folder, key)?.map(|record| record.text) != read.text {
            return Ok(false);
        }

        let draft = format!("{key}{DRAFT}");
        let births = Births { folder: folder.birth(), file: folder.create_empty(&draft)? };
        let text = birth::dated(text, births);
        folder.write(&draft, format!("{text}\n").as_bytes())?;
        // If the lock file was deleted, our lock protects nothing: another process can create a new
        // lock file and lock that one.
        if !lock.is_in_place()? {
            return Ok(false);
        }

        folder.rename(&draft, &format!("{key}{RECORD}"))?;
        folder.sync()?;

        // The first writer may have crashed here, or found the disk full. So every writer checks.
        // It looks only at the length, because on Windows and SMB our own lock prevents reading.
        let lock_file = self.path.join(format!("{key}{LOCK}")).metadata();
        if !lock_file.is_ok_and(|file| file.len() > 0) {
            lock.note("This note shows that the record beside this file must exist.\n")?;
        }

        // If the lock file was deleted during the rename, another process may have reserved the same
        // numbers. Report a conflict then, so that the caller does not use them.
        lock.is_in_place()
    }

    fn error_for(&self, verb: &'static str) -> impl Fn(io::Error) -> Error {
        move |error| self.error(verb, None, &error)
    }

    /// Describes a failure of the whole folder, or of the files that belong to `key`.
    fn error(&self, verb: &str, key: Option<&str>, error: &io::Error) -> Error {
        let suspects = match key {
            Some(key) => {
                [LOCK, RECORD, DRAFT].map(|suffix| self.path.join(format!("{key}{suffix}"))).into()
            }
            None => vec![self.path.clone()],
        };
        let mut owners = suspects.iter().map(|file| StoreError::note_on_owner(file, error));
        let owner = owners.find(|note| !note.is_empty()).unwrap_or_default();

        let path = shown(&self.path);
        let advice = StoreError::advice_on_limit(error);
        let message = format!("cannot {verb} sequences in {path}: {error}{owner}{advice}");
        Error::unavailable(FolderError { message, kind: error.kind() })
    }

    fn read_in(&self, folder: &dyn Folder, key: &str) -> Result<Entry, Error> {
        read_entry(folder, &self.path, key).map_err(|error| self.error("read", Some(key), &error))
    }
}

impl SequenceStore for FileSequences {
    fn read(&self, key: &str) -> Result<Entry, Error> {
        match self.existing_folder()? {
            Some(folder) => self.read_in(&*folder, key),
            None => Ok(Entry::new(key, None, INCARNATION)),
        }
    }

    fn replace(&self, read: &Entry, text: &str) -> Result<bool, Error> {
        self.replace_locked(read, text)
            .map_err(|error| self.error("write", Some(&read.key), &error))
    }

    fn is_new_if_blank(&self) -> bool {
        self.is_new_if_blank
    }

    fn now(&self) -> Result<UnixTime, Error> {
        Ok(SystemClock.wall())
    }

    fn entries(&self) -> Result<Vec<Entry>, Error> {
        let Some(folder) = self.existing_folder()? else { return Ok(Vec::new()) };
        let files = folder.list().map_err(self.error_for("list"))?;

        // A lock file without a record can show that the record was removed.
        let keys = files
            .iter()
            .filter_map(|file| file.strip_suffix(RECORD).or_else(|| file.strip_suffix(LOCK)));

        let mut entries = Vec::new();
        for key in keys.collect::<BTreeSet<_>>() {
            entries.push(self.read_in(&*folder, key)?);
        }
        entries.retain(|entry| entry.text.is_some() || entry.was_removed);
        Ok(entries)
    }
}

/// What the operating system has reported, if this is the error of a folder.
fn cause_of(error: &Error) -> Option<io::ErrorKind> {
    let Error::Unavailable(cause) = error else { return None };
    Some(cause.downcast_ref::<FolderError>()?.kind)
}

fn read_entry(folder: &dyn Folder, path: &Path, key: &str) -> io::Result<Entry> {
    let mut record = read_record(folder, key)?;
    let mut was_removed = false;
    if record.is_none() && has_note(folder, path, key)? {
        // The first writer of a record leaves a note in the lock file. We found the note but no
        // record, so the record may have been deleted. Read it again to be sure: another process
        // may have written the record and the note since our first read.
        record = read_record(folder, key)?;
        was_removed = record.is_none();
    }

    let needs_rewrite = record.as_ref().is_some_and(|record| record.lacks_time);
    let entry = Entry::new(key, record.map(|record| record.text), INCARNATION);
    Ok(Entry { was_removed, needs_rewrite, ..entry })
}

/// Whether the lock file of a record has any contents.
fn has_note(folder: &dyn Folder, path: &Path, key: &str) -> io::Result<bool> {
    const ERROR_LOCK_VIOLATION: i32 = 33;

    let name = format!("{key}{LOCK}");
    match folder.read(&name) {
        // Windows refuses to read a file that a writer has locked, but still reports its length.
        Err(error) if cfg!(windows) && error.raw_os_error() == Some(ERROR_LOCK_VIOLATION) => {
            Ok(path.join(name).metadata()?.len() > 0)
        }
        note => Ok(note?.is_some_and(|note| !note.is_empty())),
    }
}

/// The text of a record. Bytes that are not UTF-8 are replaced, and then fail the checksum.
fn read_record(folder: &dyn Folder, key: &str) -> io::Result<Option<birth::Checked>> {
    let Some((bytes, born)) = folder.read_with_birth(&format!("{key}{RECORD}"))? else {
        return Ok(None);
    };
    let births = Births { folder: folder.birth(), file: born };
    Ok(Some(birth::checked(String::from_utf8_lossy(&bytes).trim_end(), births)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_relative_path_is_resolved_at_once() {
        let expected = std::env::current_dir().unwrap().join("state").join(SUBFOLDER);
        assert_eq!(FileSequences::new("state").path, expected);
    }

    #[test]
    fn the_folder_is_named_as_it_was_given() {
        assert_eq!(FileSequences::new("state").folder(), Path::new("state").join(SUBFOLDER));
    }
}
