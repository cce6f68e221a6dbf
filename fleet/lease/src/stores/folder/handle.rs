//! The operating system's handle of an open folder.
//!
//! On Unix the handle is a file descriptor, and files are opened relative to that descriptor
//! (`openat`, `renameat`). On Windows the folder's path suffices: a folder with an open lock file
//! cannot be removed or renamed.

use std::fs::File;
use std::io;
use std::path::Path;

/// What a file is opened for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OpenFor {
    Reading,
    /// Writing from the start of the file. The file is created if there is none.
    Writing,
    /// Taking a lock. The file is created if there is none.
    Locking,
}

#[cfg(unix)]
pub(super) use unix::Handle;

#[cfg(unix)]
mod unix {
    use rustix::fs::{AtFlags, Dir, Mode, OFlags, fstat, open, openat, renameat, statat, unlinkat};
    use rustix::io::Errno;

    use super::{File, OpenFor, Path, io};

    /// The folder's descriptor.
    #[derive(Debug)]
    pub(crate) struct Handle(File);

    impl Handle {
        pub(crate) fn open(folder: &Path) -> io::Result<Self> {
            let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;
            Ok(Self(open(folder, flags, Mode::empty())?.into()))
        }

        pub(crate) const fn as_file(&self) -> &File {
            &self.0
        }

        pub(crate) fn file(&self, name: &str, purpose: OpenFor) -> io::Result<File> {
            let flags = OFlags::CLOEXEC
                | match purpose {
                    OpenFor::Reading => OFlags::RDONLY,
                    OpenFor::Writing => OFlags::RDWR | OFlags::CREATE | OFlags::TRUNC,
                    OpenFor::Locking => OFlags::RDWR | OFlags::CREATE,
                };
            Ok(openat(&self.0, name, flags, Mode::from_raw_mode(0o666))?.into())
        }

        pub(crate) fn list(&self) -> io::Result<Vec<String>> {
            let mut names = Vec::new();
            for entry in Dir::read_from(&self.0)? {
                // A name that is not UTF-8 is not one of ours.
                if let Ok(name) = entry?.file_name().to_str() {
                    names.push(name.to_owned());
                }
            }
            Ok(names)
        }

        pub(crate) fn rename(&self, from: &str, to: &str) -> io::Result<()> {
            Ok(renameat(&self.0, from, &self.0, to)?)
        }

        /// Exchanges the names of two files in one step. Some file systems do not support the
        /// exchange.
        #[cfg(any(target_os = "linux", target_os = "android", target_vendor = "apple"))]
        pub(crate) fn exchange(&self, one: &str, other: &str) -> io::Result<()> {
            let exchange = rustix::fs::RenameFlags::EXCHANGE;
            Ok(rustix::fs::renameat_with(&self.0, one, &self.0, other, exchange)?)
        }

        #[cfg(not(any(target_os = "linux", target_os = "android", target_vendor = "apple")))]
        pub(crate) fn exchange(&self, _: &str, _: &str) -> io::Result<()> {
            Err(io::ErrorKind::Unsupported.into())
        }

        /// Whether `name` in this folder refers to the open `file`.
        pub(crate) fn is_name_of(&self, name: &str, file: &File) -> io::Result<bool> {
            let found = match statat(&self.0, name, AtFlags::SYMLINK_NOFOLLOW) {
                Err(Errno::NOENT) => return Ok(false),
                found => found?,
            };
            let file = fstat(file)?;
            Ok((found.st_dev, found.st_ino) == (file.st_dev, file.st_ino))
        }

        /// Removes a file, if it exists.
        pub(crate) fn remove(&self, name: &str) -> io::Result<()> {
            match unlinkat(&self.0, name, AtFlags::empty()) {
                Err(Errno::NOENT) => Ok(()),
                done => Ok(done?),
            }
        }

        /// On macOS, `sync_all` uses `F_FULLFSYNC`, and so also empties the disk's cache.
        pub(crate) fn sync(&self) -> io::Result<()> {
            self.0.sync_all()
        }
    }
}

#[cfg(not(unix))]
pub(super) use elsewhere::Handle;

#[cfg(not(unix))]
mod elsewhere {
    use std::fs;
    use std::path::PathBuf;

    use super::{File, OpenFor, Path, io};

    /// Repeats a call for about half a second. Windows refuses to replace a file while another process
    /// reads it, and to open a file while it is replaced.
    fn retried<T>(call: impl Fn() -> io::Result<T>) -> io::Result<T> {
        /// Access denied, and a sharing violation.
        const BUSY: [i32; 2] = [5, 32];

        for doublings in 0..9 {
            match call() {
                Err(error) if error.raw_os_error().is_some_and(|code| BUSY.contains(&code)) => {
                    std::thread::sleep(std::time::Duration::from_millis(1 << doublings));
                }
                done => return done,
            }
        }
        call()
    }

    /// The folder's path.
    #[derive(Debug)]
    pub(crate) struct Handle(PathBuf);

    impl Handle {
        pub(crate) fn open(folder: &Path) -> io::Result<Self> {
            // A folder that this user may not read must not count as missing.
            if fs::metadata(folder)?.is_dir() {
                Ok(Self(folder.into()))
            } else {
                Err(io::ErrorKind::NotFound.into())
            }
        }

        pub(crate) fn file(&self, name: &str, purpose: OpenFor) -> io::Result<File> {
            let mut options = File::options();
            match purpose {
                OpenFor::Reading => options.read(true),
                OpenFor::Writing => options.write(true).create(true).truncate(true),
                OpenFor::Locking => options.read(true).write(true).create(true).truncate(false),
            };
            #[cfg(windows)]
            if purpose == OpenFor::Locking {
                // The flags are FILE_SHARE_READ and FILE_SHARE_WRITE, so other processes can read
                // and write the file. They cannot remove or rename it, or its parent folders, while
                // it is open.
                std::os::windows::fs::OpenOptionsExt::share_mode(&mut options, 1 | 2);
            }
            retried(|| options.open(self.0.join(name)))
        }

        pub(crate) fn list(&self) -> io::Result<Vec<String>> {
            let mut names = Vec::new();
            for entry in fs::read_dir(&self.0)? {
                // A name that is not Unicode is not one of ours.
                if let Ok(name) = entry?.file_name().into_string() {
                    names.push(name);
                }
            }
            Ok(names)
        }

        pub(crate) fn rename(&self, from: &str, to: &str) -> io::Result<()> {
            retried(|| fs::rename(self.0.join(from), self.0.join(to)))?;
            // This writes the new name too, also where `sync` can do nothing.
            retried(|| File::options().write(true).open(self.0.join(to)))?.sync_all()
        }

        pub(crate) fn exchange(&self, _: &str, _: &str) -> io::Result<()> {
            Err(io::ErrorKind::Unsupported.into())
        }

        /// Always returns `false`, because this platform cannot tell whether a name refers to a
        /// given open file.
        pub(crate) fn is_name_of(&self, _: &str, _: &File) -> io::Result<bool> {
            Ok(false)
        }

        pub(crate) fn remove(&self, name: &str) -> io::Result<()> {
            match fs::remove_file(self.0.join(name)) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
                done => done,
            }
        }

        /// NTFS writes its journal lazily, so a new name is not durable before this call.
        pub(crate) fn sync(&self) -> io::Result<()> {
            /// Invalid function, access denied, invalid handle, and not supported: the answers of
            /// shares and file systems that cannot flush a folder.
            const UNABLE: [i32; 4] = [1, 5, 6, 50];

            let mut options = File::options();
            // FILE_FLAG_BACKUP_SEMANTICS, without which no folder opens.
            #[cfg(windows)]
            std::os::windows::fs::OpenOptionsExt::custom_flags(&mut options, 0x0200_0000);

            match options.write(true).open(&self.0).and_then(|folder| folder.sync_all()) {
                Err(error) if error.raw_os_error().is_none_or(|code| UNABLE.contains(&code)) => {
                    Ok(())
                }
                done => done,
            }
        }
    }
}
