//! The operations that the store needs from a disk. A simulation can implement these operations and
//! inject faults.

use std::fmt;
use std::io;
use std::path::Path;

use idgen_core::UnixTime;

/// A file system, real or simulated, in which the store creates and opens its folders.
pub trait Disk: Send + Sync + fmt::Debug + 'static {
    /// Creates a folder and any missing parents, and makes them durable. Only their owner has
    /// access. But if the folder's parent has the setgid bit and its group may write, that group
    /// may use the folder too.
    ///
    /// # Errors
    /// What the operating system reports.
    fn create_folder(&self, folder: &Path) -> io::Result<()>;

    /// Whether other users use this subfolder, and a new one beside it would be closed to them.
    #[doc(hidden)]
    fn would_shut_out(&self, _subfolder: &Path) -> bool {
        false
    }

    /// Whether other users use this subfolder, and could not read the files that this process creates.
    #[doc(hidden)]
    fn would_hide_files(&self, _subfolder: &Path) -> bool {
        false
    }

    /// Opens a folder.
    ///
    /// # Errors
    /// What the operating system reports: `NotFound` if there is no folder.
    fn open_folder(&self, folder: &Path) -> io::Result<Box<dyn Folder>>;

    /// Returns whether two paths lead to the same folder. The caller ensures that both exist.
    ///
    /// # Errors
    /// What the operating system reports.
    fn is_same(&self, one: &Path, other: &Path) -> io::Result<bool> {
        Ok(one == other)
    }
}

/// An open folder, in which the store can write durable files and take file locks. The locks are
/// released when the process ends.
///
/// **Contract.** The handle refers to the folder itself, not to its path. If the folder is removed,
/// reads find no file and writes fail, even if a new folder is created at the same path. So a
/// process that was paused in the middle of a write cannot damage the new folder.
pub trait Folder: Send + fmt::Debug {
    /// The names of the files in the folder.
    ///
    /// # Errors
    /// What the operating system reports.
    fn list(&self) -> io::Result<Vec<String>>;

    /// The contents of a file, or `None` if it does not exist.
    ///
    /// # Errors
    /// What the operating system reports.
    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>>;

    /// Like [`read`](Self::read), and also returns the file's birth time if the file system keeps a
    /// reliable one.
    ///
    /// # Errors
    /// What the operating system reports.
    fn read_with_birth(&self, name: &str) -> io::Result<Option<(Vec<u8>, Option<UnixTime>)>> {
        Ok(self.read(name)?.map(|contents| (contents, None)))
    }

    /// Returns the birth time of the folder itself, if the file system keeps a reliable one.
    fn birth(&self) -> Option<UnixTime> {
        None
    }

    /// Creates or empties a file for [`write`](Self::write), and returns its birth time if the file
    /// system keeps a reliable one.
    ///
    /// # Errors
    /// What the operating system reports.
    fn create_empty(&self, name: &str) -> io::Result<Option<UnixTime>> {
        self.write(name, &[]).map(|()| None)
    }

    /// Creates or overwrites a file, and waits until its contents are durable.
    ///
    /// # Errors
    /// What the operating system reports. Then the file may contain anything.
    fn write(&self, name: &str, contents: &[u8]) -> io::Result<()>;

    /// Renames a file atomically, replacing any file named `to`: a reader finds either the old file
    /// or the new one. The change is durable after [`sync`](Self::sync).
    ///
    /// # Errors
    /// What the operating system reports.
    fn rename(&self, from: &str, to: &str) -> io::Result<()>;

    /// Waits until renamed and created files are durable.
    ///
    /// # Errors
    /// What the operating system reports.
    fn sync(&self) -> io::Result<()>;

    /// Hints that the caller will repeatedly write the temporary file `draft` and rename it to
    /// `name`.
    ///
    /// This happens each time a lease is renewed. To avoid opening a file each time, an
    /// implementation may keep both files open, and swap their names instead of renaming. The
    /// previous contents of `name` then remain on disk as `draft`, possibly until this `Folder` is
    /// dropped.
    ///
    /// By default it does nothing.
    fn keep_open(&self, draft: &str, name: &str) {
        let _ = (draft, name);
    }

    /// Locks a file without waiting, exclusively or shared. Creates the file if it is missing.
    /// Returns `None` if another holder has a conflicting lock.
    ///
    /// # Errors
    /// What the operating system reports.
    fn try_lock(&self, name: &str, shared: bool) -> io::Result<Option<Box<dyn Lock>>>;

    /// Whether a file is locked exclusively. The call creates and writes nothing, so read access is
    /// enough. The call may take a shared lock for a moment.
    ///
    /// # Errors
    /// What the operating system reports.
    fn is_locked(&self, name: &str) -> io::Result<bool>;
}

/// A file lock, which is held until this value is dropped or the process ends.
pub trait Lock: Send + fmt::Debug {
    /// Returns whether the file's name still refers to the locked file. If the file was removed or
    /// replaced, the lock no longer keeps other processes out.
    ///
    /// # Errors
    /// What the operating system reports.
    fn is_in_place(&self) -> io::Result<bool>;

    /// The file's name, if `is_in_place` only checks that a file with this name exists.
    #[doc(hidden)]
    fn identifying_name(&self) -> Option<&str> {
        None
    }

    /// Writes a human-readable note into the locked file.
    ///
    /// # Errors
    /// What the operating system reports.
    fn note(&mut self, text: &str) -> io::Result<()>;

    /// Lets the other users of a shared folder take this lock later.
    #[doc(hidden)]
    fn share_with_group(&self) {}
}
