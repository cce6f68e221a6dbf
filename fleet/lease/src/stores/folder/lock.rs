//! File locks that keep two processes from holding the same node id.
//!
//! Each block of node ids has a lock file. A holder takes an exclusive lock on the file of its own
//! block, and a shared lock on the file of every larger block that contains its block. For example,
//! the holder of node id 5 takes shared locks on the files of blocks 4-5, 4-7, 0-7 and so on.
//! Another process then cannot get the exclusive lock that it needs to hold block 4-7.
//!
//! This detects every overlap, because two blocks overlap only if one contains the other. It needs
//! only one lock for each node bit, instead of one for each node id in the block.
//!
//! If a lock file is removed while its holder runs, another process can create a new file of that
//! name and lock it. Both processes then believe that they hold the block. Two rules keep them from
//! overwriting each other's record:
//!
//! - A holder writes a record in three steps. It writes a draft (a temporary file), checks that its
//!   lock files are still in place, and then renames the draft to the record's name.
//! - A new holder takes its locks, and then moves away all drafts for blocks that overlap its own.
//!   Only after that does it read the records.
//!
//! Suppose that the lock file is removed just after the old holder has checked it. If the old
//! holder renames its draft first, the new holder reads the updated record. If the new holder moves
//! the draft away first, the old holder's rename fails.
//!
//! A store can keep a copy of each record in a second folder. A holder then takes its locks in both
//! folders. Suppose that the holder is paused in the middle of a write, and the first folder is
//! removed with all its lock files. The locks in the second folder still keep other processes from
//! writing the copy, until the holder notices the removal.

use core::time::Duration;

use idgen_core::clock::Clock;

use super::disk::Lock;
use super::folders::{Folders, LockMode, OpenFolder, affects_one_file, lock_name};
use super::owner::Holder;
use crate::{Block, Realm, StoreError};

/// How long to wait before trying a lock again. The first attempt can fail although the block is
/// free, because a process that only lists the node ids also takes each lock for a moment.
pub(super) const LOCK_RETRY_PAUSE: Duration = Duration::from_millis(20);

/// Why a block could not be locked.
pub(super) enum Blocked {
    /// Another holder has a conflicting lock on this block.
    Held(Block),
    /// This process cannot use the lock file of this block.
    Unusable(Block, Box<StoreError>),
    /// The folder failed, so no other block is worth trying.
    Failed(StoreError),
}

impl From<StoreError> for Blocked {
    fn from(error: StoreError) -> Self {
        Self::Failed(error)
    }
}

impl Blocked {
    /// Converts the reason into an error. This is for callers that need exactly the block `wanted`,
    /// and so cannot try another block.
    pub(super) fn into_error(self, folders: &Folders, wanted: Block) -> StoreError {
        match self {
            Self::Held(holder) => folders.held_error(wanted, holder),
            Self::Unusable(_, error) => *error,
            Self::Failed(error) => error,
        }
    }
}

/// The locks on one block. There is one set of locks for each of the store's folders.
#[derive(Debug)]
pub(super) struct Locks(Vec<FolderLocks>);

#[derive(Debug)]
struct FolderLocks {
    /// The exclusive lock on the block itself.
    exclusive: Box<dyn Lock>,
    /// The shared locks on the larger blocks that contain it.
    enclosing: Vec<Box<dyn Lock>>,
}

impl Locks {
    /// Locks a block, or returns the reason why the block cannot be locked.
    pub(super) fn take(folders: &Folders, block: Block) -> Result<Self, Blocked> {
        let all = folders.all().iter();
        let taken = all.map(|folder| FolderLocks::take(folder, folders.realm(), block));
        taken.collect::<Result<_, _>>().map(Self)
    }

    /// Locks exactly this block. If the first attempt is blocked, waits briefly and tries again.
    pub(super) fn take_with_retry(
        folders: &Folders,
        block: Block,
        clock: &dyn Clock,
    ) -> Result<Self, StoreError> {
        let mut tried = Self::take(folders, block);
        if matches!(tried, Err(Blocked::Held(_) | Blocked::Unusable(..))) {
            clock.wait(LOCK_RETRY_PAUSE);
            tried = Self::take(folders, block);
        }
        tried.map_err(|blocked| blocked.into_error(folders, block))
    }

    /// Checks that the files that we locked in the folder `index` have not been removed or
    /// replaced. If they have, our locks do not keep other processes out.
    pub(super) fn are_in_place(&self, index: usize, folders: &Folders) -> Result<bool, StoreError> {
        let folder = &folders.all()[index];
        self.0[index].are_in_place(folder).map_err(StoreError::io("inspect", folder.path()))
    }

    /// Repairs the second folder, which holds the copies of the records. If the folder or one of
    /// our lock files in it was removed, recreates what is missing and takes the locks again.
    pub(super) fn relock_second_folder(
        &mut self,
        folders: &mut Folders,
        block: Block,
    ) -> Result<(), StoreError> {
        for index in 1..self.0.len() {
            if self.are_in_place(index, folders)? {
                continue;
            }

            folders.reopen(index)?;
            let locks = &mut self.0[index];
            let folder = &folders.all()[index];
            let realm = folders.realm();

            // If only a shared lock file was removed, keep the exclusive lock. Locking that file a
            // second time would conflict with our own lock.
            let restored = match locks.exclusive.is_in_place() {
                Ok(true) => locks.lock_enclosing_and_cancel_drafts(folder, realm, block),
                // If our lock file cannot be inspected, taking it anew reports any lasting error.
                _ => FolderLocks::take(folder, realm, block).map(|taken| *locks = taken),
            };
            restored.map_err(|blocked| blocked.into_error(folders, block))?;
        }
        Ok(())
    }
}

impl FolderLocks {
    fn take(folder: &OpenFolder, realm: &Realm, block: Block) -> Result<Self, Blocked> {
        let exclusive = Self::lock(folder, block, LockMode::Exclusive)?;
        let mut locks = Self { exclusive, enclosing: Vec::new() };
        locks.lock_enclosing_and_cancel_drafts(folder, realm, block)?;

        let path = folder.path().join(lock_name(block));
        locks
            .exclusive
            .note(&Holder::this_process().to_text())
            .map_err(StoreError::io("write", path))?;
        Ok(locks)
    }

    fn lock_enclosing_and_cancel_drafts(
        &mut self,
        folder: &OpenFolder,
        realm: &Realm,
        block: Block,
    ) -> Result<(), Blocked> {
        let mut enclosing = Vec::new();
        for larger in block.around(realm.scheme().layout.node_bits()) {
            enclosing.push(Self::lock(folder, larger, LockMode::Shared)?);
        }

        // An earlier holder whose lock file was removed may still be writing its record. Move its
        // temporary file away, so that its write fails.
        match folder.cancel_drafts(|other| block.overlaps(other)) {
            Err(error) if affects_one_file(&error) => {
                return Err(Blocked::Unusable(block, error.into()));
            }
            done => done?,
        }

        self.enclosing = enclosing;
        Ok(())
    }

    /// Locks the file of a block.
    ///
    /// "Permission denied" has two meanings here. If the file exists, only this block is unusable.
    /// Otherwise the user cannot create files in the folder, so no block is usable.
    fn lock(folder: &OpenFolder, block: Block, mode: LockMode) -> Result<Box<dyn Lock>, Blocked> {
        let name = lock_name(block);
        match folder.lock(&name, mode) {
            Ok(lock) => lock.ok_or(Blocked::Held(block)),
            Err(error) if affects_one_file(&error) && folder.names()?.contains(&name) => {
                Err(Blocked::Unusable(block, error.into()))
            }
            Err(error) => Err(Blocked::Failed(error)),
        }
    }

    fn are_in_place(&self, folder: &OpenFolder) -> std::io::Result<bool> {
        // On Windows, checking a file means opening it, so one listing replaces a dozen opens. If the
        // listing fails, each lock checks itself and reports the error.
        let listed = match self.exclusive.identifying_name() {
            Some(_) => folder.names().unwrap_or_default(),
            None => Vec::new(),
        };

        for lock in std::iter::once(&self.exclusive).chain(&self.enclosing) {
            let is_listed = listed.iter().any(|name| lock.identifying_name() == Some(name));
            if !is_listed && !lock.is_in_place()? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
