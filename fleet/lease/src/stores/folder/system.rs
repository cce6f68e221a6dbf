//! Implements `Disk`, `Folder` and `Lock` on the operating system's file system.

use std::cell::RefCell;
use std::fs::{self, File, TryLockError};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use idgen_fork::era;

use super::disk::{Disk, Folder, Lock};
use super::handle::{For, Handle};
use super::renewed::Renewed;

/// The operating system's file system.
#[derive(Clone, Copy, Debug, Default)]
pub struct SystemDisk;

impl Disk for SystemDisk {
    fn create_folder(&self, folder: &Path) -> io::Result<()> {
        if folder.is_dir() {
            return Ok(());
        }
        let parent = folder.parent().filter(|parent| !parent.as_os_str().is_empty());
        if let Some(parent) = parent {
            self.create_folder(parent)?;
        }
        #[cfg_attr(not(unix), expect(unused_mut, reason = "only Unix has a mode to set"))]
        let mut builder = fs::DirBuilder::new();
        #[cfg(unix)]
        std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
        match builder.create(folder) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists && folder.is_dir() => Ok(()),
            Err(error) => Err(error),
            Ok(()) => parent.map_or(Ok(()), |parent| self.open_folder(parent)?.sync()),
        }
    }

    fn open_folder(&self, folder: &Path) -> io::Result<Box<dyn Folder>> {
        let (handle, renewed) = (Handle::open(folder)?, RefCell::new(None));
        Ok(Box::new(SystemFolder { handle, path: folder.into(), renewed }))
    }

    #[cfg(unix)]
    fn is_same(&self, one: &Path, other: &Path) -> io::Result<bool> {
        use std::os::unix::fs::MetadataExt;

        let (one, other) = (fs::metadata(one)?, fs::metadata(other)?);
        Ok((one.dev(), one.ino()) == (other.dev(), other.ino()))
    }

    #[cfg(not(unix))]
    fn is_same(&self, one: &Path, other: &Path) -> io::Result<bool> {
        Ok(one.canonicalize()? == other.canonicalize()?)
    }
}

/// An open folder, and the path that it was opened by.
#[derive(Debug)]
struct SystemFolder {
    handle: Handle,
    path: PathBuf,
    /// The record that this process renews.
    renewed: RefCell<Option<Renewed>>,
}

impl Drop for SystemFolder {
    fn drop(&mut self) {
        if let Some(renewed) = self.renewed.get_mut() {
            renewed.end(&self.handle);
        }
    }
}

impl Folder for SystemFolder {
    fn list(&self) -> io::Result<Vec<String>> {
        self.handle.list()
    }

    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        if let Some(renewed) = &*self.renewed.borrow()
            && renewed.is_record(name)
            && let Some(contents) = renewed.read(&self.handle)?
        {
            return Ok(Some(contents));
        }
        let mut file = match self.handle.file(name, For::Reading) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            opened => opened?,
        };
        let mut contents = Vec::new();
        file.read_to_end(&mut contents)?;
        Ok(Some(contents))
    }

    fn write(&self, name: &str, contents: &[u8]) -> io::Result<()> {
        if let Some(renewed) = &mut *self.renewed.borrow_mut()
            && renewed.is_draft(name)
        {
            return renewed.write(&self.handle, contents);
        }
        let mut file = self.handle.file(name, For::Writing)?;
        file.write_all(contents)?;
        file.sync_all()
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        if let Some(renewed) = &mut *self.renewed.borrow_mut()
            && renewed.is_draft(from)
            && renewed.is_record(to)
        {
            return renewed.put(&self.handle);
        }
        self.handle.rename(from, to)
    }

    fn sync(&self) -> io::Result<()> {
        self.handle.sync()?;
        if let Some(renewed) = &mut *self.renewed.borrow_mut() {
            renewed.synced();
        }
        Ok(())
    }

    fn keep_open(&self, draft: &str, name: &str) {
        if !cfg!(unix) {
            return; // other platforms cannot match a name to an open file
        }
        let mut renewed = self.renewed.borrow_mut();
        let is_new = |renewed: &Renewed| !renewed.is_draft(draft) || !renewed.is_record(name);
        if renewed.as_ref().is_none_or(is_new) {
            *renewed = Some(Renewed::new(draft, name));
        }
    }

    fn try_lock(&self, name: &str, shared: bool) -> io::Result<Option<Box<dyn Lock>>> {
        let file = match self.handle.file(name, For::Locking) {
            // The file may belong to another user. Read access is enough for a shared lock.
            Err(error) if shared && error.kind() == io::ErrorKind::PermissionDenied => {
                self.handle.file(name, For::Reading).map_err(|_| error)?
            }
            opened => opened?,
        };
        match if shared { file.try_lock_shared() } else { file.try_lock() } {
            Ok(()) => {
                Ok(Some(Box::new(FileLock { file, path: self.path.join(name), born: era() })))
            }
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }

    fn is_locked(&self, name: &str) -> io::Result<bool> {
        let file = match self.handle.file(name, For::Reading) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
            opened => opened?,
        };
        match file.try_lock_shared() {
            Ok(()) => file.unlock().map(|()| false),
            Err(TryLockError::WouldBlock) => Ok(true),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }
}

/// An open file with its lock.
///
/// A forked child inherits a copy of the open file. Closing the file releases the lock only once
/// all copies are closed, so a child could keep the node id locked without using it. To prevent
/// that, the process that took the lock unlocks explicitly on drop. A child only closes its copy.
/// So does a restored snapshot, which may share the lock with the original.
#[derive(Debug)]
struct FileLock {
    file: File,
    path: PathBuf,
    /// The era in which the lock was taken. A forked child or a restored snapshot has another era.
    born: u64,
}

impl Drop for FileLock {
    fn drop(&mut self) {
        if self.born == era() {
            // If unlocking fails, closing the file releases the lock, unless a forked child has the
            // file open.
            let _ = self.file.unlock();
        }
    }
}

impl Lock for FileLock {
    #[cfg(unix)]
    fn is_in_place(&self) -> io::Result<bool> {
        use std::os::unix::fs::MetadataExt;

        let ours = self.file.metadata()?;
        match fs::metadata(&self.path) {
            Ok(found) => Ok((found.dev(), found.ino()) == (ours.dev(), ours.ino())),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            Err(error) => Err(error),
        }
    }

    #[cfg(not(unix))]
    fn is_in_place(&self) -> io::Result<bool> {
        self.path.try_exists()
    }

    fn note(&mut self, text: &str) -> io::Result<()> {
        self.file.set_len(0)?;
        self.file.write_all(text.as_bytes())
    }
}
