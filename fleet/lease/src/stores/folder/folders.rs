//! Reads and writes the records and lock files in the folders of one namespace.
//!
//! A *block* is one node id, or an aligned range of them. Each has a lock file, and a record with its
//! *high-water mark*: the end of the ticks that were granted to it.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::Serialize;

use super::disk::{Disk, Folder, Lock};
use super::owner::Holder;
use super::record::{NOTES, Note, Record, Stored, decode, encode};
use crate::rules::fleet_record::{Door, Fleet};
use crate::rules::records::FLEET;
use crate::rules::stored_scheme::StoredScheme;
use crate::{Block, Event, Realm, StoreError};

/// The suffix of a draft: a temporary file that its writer renames to become a record.
const DRAFT: &str = ".new";
/// The suffix that a draft gets when another process cancels its write.
const CANCELLED: &str = ".void";

/// The index of the first folder, whose locks decide who holds a node id.
pub(super) const MAIN: usize = 0;

/// The name of a block's lock file.
pub(super) fn lock_name(block: Block) -> String {
    format!("{}.lock", block.file_name())
}

/// The namespace's folder, and the optional second folder with a copy of each record.
pub(super) struct Folders {
    disk: Arc<dyn Disk>,
    realm: Realm,
    all: Vec<OpenFolder>,
}

/// A folder of a namespace, held open.
pub(super) struct OpenFolder {
    path: PathBuf,
    folder: Box<dyn Folder>,
}

/// Whether other processes may lock the same file too.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LockMode {
    Exclusive,
    Shared,
}

impl Folders {
    /// Opens these folders, and creates those that do not exist.
    pub(super) fn create(
        disk: Arc<dyn Disk>,
        realm: &Realm,
        paths: &[PathBuf],
    ) -> Result<Self, StoreError> {
        let all = paths.iter().map(|path| OpenFolder::create(&*disk, path.clone()));
        let all = all.collect::<Result<_, _>>()?;

        if let [first, second] = paths
            && disk.is_same(first, second).map_err(StoreError::io("inspect", second))?
        {
            return Err(StoreError::SameFolder { first: first.clone(), second: second.clone() });
        }
        Ok(Self { disk, realm: *realm, all })
    }

    /// Opens the given folders, and skips any that do not exist.
    pub(super) fn open_existing(
        disk: Arc<dyn Disk>,
        realm: &Realm,
        paths: &[PathBuf],
    ) -> Result<Self, StoreError> {
        let mut all = Vec::new();
        for path in paths {
            match OpenFolder::open(&*disk, path.clone()) {
                Ok(folder) => all.push(folder),
                Err(error) if is_missing(&error) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(Self { disk, realm: *realm, all })
    }

    pub(super) const fn realm(&self) -> &Realm {
        &self.realm
    }

    pub(super) fn all(&self) -> &[OpenFolder] {
        &self.all
    }

    pub(super) fn main(&self) -> &OpenFolder {
        &self.all[MAIN]
    }

    /// Opens the folders that are at the same paths now. They may have replaced these.
    pub(super) fn open_again(&self) -> Result<Self, StoreError> {
        let paths: Vec<_> = self.all.iter().map(|folder| folder.path.clone()).collect();
        Self::open_existing(self.disk.clone(), &self.realm, &paths)
    }

    /// The address to which the fleet has moved from this state folder, if it has. The result only
    /// improves an error message, so any failure to read it gives `None`.
    pub(super) fn moved_to(&self) -> Option<String> {
        let path = self.all.first()?.path.with_file_name(NOTES);
        let notes = OpenFolder::open(&*self.disk, path).ok()?;
        let note: Note = notes.read(&format!("{FLEET}.json")).ok()??;

        match serde_json::from_str(&note.text) {
            Ok(Fleet { door: Door::Sealed { to, .. }, .. }) => Some(to),
            _ => None,
        }
    }

    /// Reopens the folder with this index after it was removed. Creates the folder if it is still
    /// missing.
    pub(super) fn reopen(&mut self, index: usize) -> Result<(), StoreError> {
        let path = self.all[index].path.clone();
        self.all[index] = OpenFolder::create(&*self.disk, path)?;
        Ok(())
    }

    /// Reads the record of a block. If the two folders differ, the record with the greater
    /// high-water mark is used.
    ///
    /// If one copy cannot be read, the other copy is enough, because a window is recorded in both
    /// folders before any id from the window is issued.
    pub(super) fn read_record(
        &self,
        block: Block,
        events: &dyn Fn(Event),
    ) -> Result<Option<Record>, StoreError> {
        let name = record_name(block);
        let mut copies = Vec::new();
        let mut damaged = None;

        for folder in &self.all {
            match folder.read::<Record>(&name) {
                Ok(Some(record)) => {
                    self.check_scheme(&record.stored_scheme, folder, &name)?;
                    if (record.node, record.block_bits) != (block.first(), block.bits()) {
                        let why = format!("it is the record of node id {}", record.node);
                        damaged = Some(StoreError::Damaged { path: folder.path.join(&name), why });
                        continue;
                    }
                    copies.push(record);
                }
                Ok(None) => {}
                Err(error) if is_unreadable(&error) => damaged = Some(error),
                Err(error) => return Err(error),
            }
        }

        // `max_by_key` returns the last of equal items. Reversing makes the first folder win a tie.
        let best = copies.into_iter().rev().max_by_key(|copy| (copy.mark, copy.term));
        match damaged {
            Some(error) if best.is_none() => return Err(error),
            Some(error) => events(Event::Damaged { error: Arc::new(error) }),
            None => {}
        }
        Ok(best)
    }

    /// Makes a record durable in both folders, with [`OpenFolder::put`].
    ///
    /// The first folder is written last, because it decides whether this process still holds its
    /// node id. If that folder has been removed, the final write fails, and the new window is not
    /// used. So no id is issued from a window that is recorded only in a removed folder.
    ///
    /// `draft` makes the temporary file's name unique. `check` gets each folder's index just before
    /// the rename there, and can cancel the write.
    pub(super) fn put_record(
        &self,
        block: Block,
        draft: &str,
        record: &Record,
        check: impl Fn(usize) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        let draft = format!("{}.{draft}{DRAFT}", block.file_name());
        for (index, folder) in self.all.iter().enumerate().rev() {
            let name = record_name(block);
            folder.folder.keep_open(&draft, &name);
            folder.put(&draft, &name, record, || check(index))?;
        }
        Ok(())
    }

    /// Returns the blocks that are locked in either folder. A block also counts as held if this
    /// user lacks permission to read its lock file.
    pub(super) fn held_blocks(&self) -> Result<Vec<Block>, StoreError> {
        let mut held = Vec::new();
        for folder in &self.all {
            for block in folder.blocks(".lock")? {
                if !held.contains(&block) && folder.may_be_held(block)? {
                    held.push(block);
                }
            }
        }
        Ok(held)
    }

    /// The folder in which this held block is locked. Returns the second folder if the lock file
    /// was removed from the first folder.
    fn folder_of_lock(&self, held: Block) -> Option<&OpenFolder> {
        // The result is only for display, so a lock that cannot be inspected is skipped.
        let is_locked = |folder: &&OpenFolder| folder.is_locked(&lock_name(held)).unwrap_or(false);
        self.all.iter().find(is_locked).or(self.all.first())
    }

    /// The blocks that have records in either folder.
    pub(super) fn recorded_blocks(&self) -> Result<Vec<Block>, StoreError> {
        let mut blocks = Vec::new();
        for folder in &self.all {
            blocks.extend(folder.blocks(".json")?);
        }
        blocks.sort_unstable_by_key(|block| (block.first(), block.bits()));
        blocks.dedup();
        Ok(blocks)
    }

    /// Builds the error for a `wanted` block that another process holds.
    ///
    /// `locked` is the block whose lock file could not be locked, but it is not always the block
    /// that is held. For example, the holder of node id 5 also takes shared locks on the larger
    /// blocks 4-5, 4-7 and so on. A process that wants 4-7 then fails on the lock file of 4-7. So
    /// this function looks for the block that is really held (here 5), and names its holder.
    pub(super) fn held_error(&self, wanted: Block, locked: Block) -> StoreError {
        // If the search fails, the error names `locked`.
        let held = self.held_blocks().unwrap_or_default();
        let holder = held.into_iter().find(|held| held.overlaps(wanted)).unwrap_or(locked);
        let folder = self.folder_of_lock(holder).unwrap_or(self.main());
        let lock = folder.path.join(lock_name(holder));

        StoreError::Held {
            what: wanted.to_string(),
            namespace: self.realm.namespace(),
            process: self.holder(holder).and_then(|holder| holder.process()),
            place: format!("lock file {}", lock.display()),
        }
    }

    /// The process that is named in the lock file of a block. It is only for display, so an
    /// unreadable file gives `None`.
    pub(super) fn holder(&self, block: Block) -> Option<Holder> {
        // Windows refuses to read a locked file. Wine allows it, and would hide that from our tests.
        if cfg!(windows) {
            return None;
        }

        let text = self.folder_of_lock(block)?.bytes(&lock_name(block)).ok()??;
        Holder::from_text(&String::from_utf8(text).ok()?)
    }

    /// Checks that a record has the layout, epoch and tick length that this process uses.
    pub(super) fn check_scheme(
        &self,
        theirs: &StoredScheme,
        folder: &OpenFolder,
        name: &str,
    ) -> Result<(), StoreError> {
        let ours = self.realm.stored_scheme();
        if theirs.is_compatible_with(&ours) {
            return Ok(());
        }

        Err(StoreError::Foreign {
            namespace: self.realm.namespace(),
            theirs: theirs.describe(),
            ours: ours.describe(),
            path: folder.path.join(name),
        })
    }
}

impl OpenFolder {
    pub(super) fn open(disk: &dyn Disk, path: PathBuf) -> Result<Self, StoreError> {
        let folder = disk.open_folder(&path).map_err(StoreError::io("open the folder", &path))?;
        Ok(Self { path, folder })
    }

    pub(super) fn create(disk: &dyn Disk, path: PathBuf) -> Result<Self, StoreError> {
        disk.create_folder(&path).map_err(StoreError::io(StoreError::MAKING_FOLDER, &path))?;
        Self::open(disk, path)
    }

    /// The name that the folder was opened by.
    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn bytes(&self, name: &str) -> Result<Option<Vec<u8>>, StoreError> {
        self.folder.read(name).map_err(StoreError::io("read", self.path.join(name)))
    }

    /// The blocks that have a file with this ending.
    pub(super) fn blocks(&self, ending: &str) -> Result<Vec<Block>, StoreError> {
        let names = self.names()?;
        let names = names.iter().filter_map(|name| name.strip_suffix(ending));
        Ok(names.filter_map(Block::from_file_name).collect())
    }

    /// The names of the files in the folder.
    pub(super) fn names(&self) -> Result<Vec<String>, StoreError> {
        self.folder.list().map_err(StoreError::io("read the folder", &self.path))
    }

    pub(super) fn is_locked(&self, name: &str) -> Result<bool, StoreError> {
        self.folder.is_locked(name).map_err(StoreError::io("inspect", self.path.join(name)))
    }

    /// Returns whether a block is locked, or this user lacks permission to find out.
    pub(super) fn may_be_held(&self, block: Block) -> Result<bool, StoreError> {
        match self.is_locked(&lock_name(block)) {
            Err(error) if affects_one_file(&error) => Ok(true),
            is_locked => is_locked,
        }
    }

    /// Locks a file, exclusively or shared. Returns `None` if another holder has a conflicting
    /// lock.
    pub(super) fn lock(
        &self,
        name: &str,
        mode: LockMode,
    ) -> Result<Option<Box<dyn Lock>>, StoreError> {
        let shared = mode == LockMode::Shared;
        self.folder.try_lock(name, shared).map_err(StoreError::io("lock", self.path.join(name)))
    }

    /// The value that a file contains, or `None` if there is no file.
    pub(super) fn read<T: Stored>(&self, name: &str) -> Result<Option<T>, StoreError> {
        let Some(bytes) = self.bytes(name)? else { return Ok(None) };
        let damaged = |why| StoreError::Damaged { path: self.path.join(name), why };
        decode(&bytes).map(Some).map_err(damaged)
    }

    /// Cancels other processes' unfinished writes of the records of the chosen blocks. It renames
    /// their drafts (temporary files), so that the writers' own renames fail.
    pub(super) fn cancel_drafts(
        &self,
        is_chosen: impl Fn(Block) -> bool,
    ) -> Result<(), StoreError> {
        for draft in self.names()? {
            // A draft has a name such as `node-7.WRITER.new`.
            let name = draft.strip_suffix(DRAFT).and_then(|name| name.split('.').next());
            let Some(other) = name.and_then(Block::from_file_name) else { continue };
            if is_chosen(other) {
                self.rename_if_exists(&draft, &format!("{}{CANCELLED}", other.file_name()))?;
            }
        }
        Ok(())
    }

    /// Renames a file, if it still exists.
    pub(super) fn rename_if_exists(&self, name: &str, to: &str) -> Result<(), StoreError> {
        match self.folder.rename(name, to) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            done => done.map_err(StoreError::io("rename", self.path.join(name))),
        }
    }

    /// Replaces a file atomically: writes the value to the temporary file `draft`, calls `check`,
    /// and renames `draft` to `name`.
    pub(super) fn put<T: Serialize>(
        &self,
        draft: &str,
        name: &str,
        value: &T,
        check: impl FnOnce() -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        let Self { path, folder } = self;
        folder.write(draft, &encode(value)).map_err(StoreError::io("write", path.join(draft)))?;
        check()?;
        folder.rename(draft, name).map_err(StoreError::io("replace", path.join(name)))?;
        folder.sync().map_err(StoreError::io("sync the folder", path))
    }
}

pub(super) fn record_name(block: Block) -> String {
    format!("{}.json", block.file_name())
}

/// Whether the error could be limited to one file, so that other node ids are worth trying. That is
/// the case if access is denied (perhaps another user owns the file), or if the path is a folder.
pub(super) fn affects_one_file(error: &StoreError) -> bool {
    use io::ErrorKind::{IsADirectory, PermissionDenied};
    matches!(error, StoreError::Io { source, .. }
        if matches!(source.kind(), IsADirectory | PermissionDenied))
}

/// Whether the error says that a record exists but cannot be read, because it is damaged or access
/// is denied.
pub(super) fn is_unreadable(error: &StoreError) -> bool {
    matches!(error, StoreError::Damaged { .. }) || affects_one_file(error)
}

/// Whether the error says that a file or folder does not exist.
pub(super) fn is_missing(error: &StoreError) -> bool {
    matches!(error, StoreError::Io { source, .. } if source.kind() == io::ErrorKind::NotFound)
}
