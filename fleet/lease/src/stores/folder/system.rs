//! Implements `Disk`, `Folder` and `Lock` on the operating system's file system.

use std::cell::RefCell;
use std::fs::{self, File, TryLockError};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use idgen_core::UnixTime;
use idgen_fork::era;

use super::disk::{Disk, Folder, Lock};
use super::handle::{Handle, OpenFor};
use super::open_record::OpenRecord;

/// The operating system's file system.
#[derive(Clone, Copy, Debug, Default)]
pub struct SystemDisk;

impl SystemDisk {
    /// Creates a folder and its missing parents. The parents are private, and so is the folder unless
    /// `may_share`.
    #[cfg_attr(not(unix), allow(unused_variables, reason = "only Unix has a mode to set"))]
    fn create(self, folder: &Path, may_share: bool) -> io::Result<()> {
        if folder.is_dir() {
            return Ok(());
        }

        let parent = folder.parent().filter(|parent| !parent.as_os_str().is_empty());
        if let Some(parent) = parent {
            let may_share_parent = false;
            self.create(parent, may_share_parent)?;
        }

        #[cfg(unix)]
        let created = super::sharing::create(folder, may_share);
        #[cfg(not(unix))]
        let created = fs::create_dir(folder);
        match created {
            // Another process has just created it.
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists && folder.is_dir() => {
                return Ok(());
            }
            created => created?,
        }

        // Make the new entry durable.
        if let Some(parent) = parent {
            self.open_folder(parent)?.sync()?;
        }
        Ok(())
    }
}

impl Disk for SystemDisk {
    fn create_folder(&self, folder: &Path) -> io::Result<()> {
        self.create(folder, true)
    }

    #[cfg(unix)]
    fn would_shut_out(&self, subfolder: &Path) -> bool {
        super::sharing::new_folder_would_be_private(subfolder)
    }

    #[cfg(unix)]
    fn would_hide_files(&self, subfolder: &Path) -> bool {
        super::sharing::new_files_would_be_unreadable(subfolder)
    }

    fn open_folder(&self, folder: &Path) -> io::Result<Box<dyn Folder>> {
        let handle = Handle::open(folder)?;
        let open_record = RefCell::new(None);
        Ok(Box::new(SystemFolder { handle, path: folder.into(), open_record }))
    }

    #[cfg(unix)]
    fn is_same(&self, one: &Path, other: &Path) -> io::Result<bool> {
        use std::os::unix::fs::MetadataExt;

        let one = fs::metadata(one)?;
        let other = fs::metadata(other)?;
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
    /// The record that this process renews, and its *draft*: the temporary file of the next
    /// renewal. Both stay open, so renewals work even at the limit of open files. The methods below
    /// use these handles when a name matches.
    open_record: RefCell<Option<OpenRecord>>,
}

impl Drop for SystemFolder {
    fn drop(&mut self) {
        if let Some(open_record) = self.open_record.get_mut() {
            open_record.remove_draft(&self.handle);
        }
    }
}

impl Folder for SystemFolder {
    fn list(&self) -> io::Result<Vec<String>> {
        self.handle.list()
    }

    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        if let Some(open_record) = &*self.open_record.borrow()
            && open_record.is_record(name)
            && let Some(contents) = open_record.read(&self.handle)?
        {
            return Ok(Some(contents));
        }

        let mut file = match self.handle.file(name, OpenFor::Reading) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            opened => opened?,
        };
        let mut contents = Vec::new();
        file.read_to_end(&mut contents)?;
        Ok(Some(contents))
    }

    fn read_with_birth(&self, name: &str) -> io::Result<Option<(Vec<u8>, Option<UnixTime>)>> {
        let mut file = match self.handle.file(name, OpenFor::Reading) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            opened => opened?,
        };

        let mut contents = Vec::new();
        file.read_to_end(&mut contents)?;
        Ok(Some((contents, birth_time(&file))))
    }

    #[cfg(unix)]
    fn birth(&self) -> Option<UnixTime> {
        birth_time(self.handle.as_file())
    }

    fn create_empty(&self, name: &str) -> io::Result<Option<UnixTime>> {
        Ok(birth_time(&self.handle.file(name, OpenFor::Writing)?))
    }

    fn write(&self, name: &str, contents: &[u8]) -> io::Result<()> {
        if let Some(open_record) = &mut *self.open_record.borrow_mut()
            && open_record.is_draft(name)
        {
            return open_record.write(&self.handle, contents);
        }

        let mut file = self.handle.file(name, OpenFor::Writing)?;
        file.write_all(contents)?;
        file.sync_all()
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        if let Some(open_record) = &mut *self.open_record.borrow_mut()
            && open_record.is_draft(from)
            && open_record.is_record(to)
        {
            return open_record.replace_record(&self.handle);
        }
        self.handle.rename(from, to)
    }

    fn sync(&self) -> io::Result<()> {
        self.handle.sync()?;
        if let Some(open_record) = &mut *self.open_record.borrow_mut() {
            open_record.reuse_replaced_record();
        }
        Ok(())
    }

    fn keep_open(&self, draft: &str, name: &str) {
        if !cfg!(unix) {
            return; // other platforms cannot match a name to an open file
        }

        let mut open_record = self.open_record.borrow_mut();
        let is_open =
            open_record.as_ref().is_some_and(|open| open.is_draft(draft) && open.is_record(name));
        if !is_open {
            *open_record = Some(OpenRecord::new(draft, name));
        }
    }

    fn try_lock(&self, name: &str, shared: bool) -> io::Result<Option<Box<dyn Lock>>> {
        let file = match self.handle.file(name, OpenFor::Locking) {
            // The file may belong to another user. Read access is enough for a shared lock.
            Err(error) if shared && error.kind() == io::ErrorKind::PermissionDenied => {
                // If the file does not even exist, the denied creation is the real cause.
                self.handle.file(name, OpenFor::Reading).map_err(|_| error)?
            }
            opened => opened?,
        };

        let locked = if shared { file.try_lock_shared() } else { file.try_lock() };
        match locked {
            Ok(()) => Ok(Some(Box::new(FileLock {
                file,
                path: self.path.join(name),
                locked_in_era: era(),
            }))),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }

    fn is_locked(&self, name: &str) -> io::Result<bool> {
        let file = match self.handle.file(name, OpenFor::Reading) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
            opened => opened?,
        };

        // The only way to test for an exclusive lock is to try a conflicting one.
        match file.try_lock_shared() {
            Ok(()) => {
                // If this fails, closing the file releases the lock. Under Wine it always reports an error.
                let _ = file.unlock();
                Ok(false)
            }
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
    locked_in_era: u64,
}

impl Drop for FileLock {
    fn drop(&mut self) {
        if self.locked_in_era == era() {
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

    #[cfg(not(unix))]
    fn identifying_name(&self) -> Option<&str> {
        self.path.file_name()?.to_str()
    }

    #[cfg(unix)]
    fn share_with_group(&self) {
        // The lock works for this user anyway. Another user gets an error that names the file.
        let _ = super::sharing::share_lock(&self.file, &self.path);
    }

    fn note(&mut self, text: &str) -> io::Result<()> {
        self.file.set_len(0)?;
        self.file.write_all(text.as_bytes())
    }
}

/// Returns when a file was created, on the local file systems of Linux that never change that time.
/// Overlayfs changes it when it copies a file up, and network file systems may report any time.
#[cfg(target_os = "linux")]
fn birth_time(file: &File) -> Option<UnixTime> {
    // ext4, XFS, Btrfs, F2FS, ZFS and tmpfs.
    const RELIABLE: [u32; 6] =
        [0xEF53, 0x5846_5342, 0x9123_683E, 0xF2F5_2010, 0x2FC1_2FC1, 0x0102_1994];

    // The type is a 32-bit number in a field whose size and sign depend on the platform.
    let kind = i128::from(rustix::fs::fstatfs(file).ok()?.f_type) & i128::from(u32::MAX);
    if !RELIABLE.map(i128::from).contains(&kind) {
        return None;
    }
    Some(file.metadata().ok()?.created().ok()?.into())
}

#[cfg(not(target_os = "linux"))]
const fn birth_time(_: &File) -> Option<UnixTime> {
    None
}
