//! Atomic replacement of files: the old content stays until all of the new content is on the disk.
//!
//! `tempfile` creates and renames the new file. This module adds what a user expects of a command's
//! output: it follows symbolic links, respects read-only files, and writes to devices and pipes.

use std::fs::{self, File};
use std::io::{self, BufWriter, Read, Write};
use std::path::{Path, PathBuf};

use tempfile::TempPath;

use crate::exit::Failure;

/// A file that is being written. It replaces the file at `path` only once it is complete.
#[derive(Debug)]
pub(crate) struct Whole {
    path: PathBuf,
    out: BufWriter<File>,
    /// The temporary file, in the same folder as `path`. This is `None` if `path` is not a regular
    /// file (a terminal, for example), in which case we write to `path` directly.
    temporary: Option<TempPath>,
}

/// A kind of file that a command writes. Such a file replaces only another of its kind, because it
/// is easy to type `--html ids.txt` or `--svg shop.db` and destroy the input.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FileKind {
    /// The flag that names the file.
    pub(crate) flag: &'static str,
    /// The kind in a message, such as "an HTML file".
    pub(crate) name: &'static str,
    pub(crate) extensions: &'static [&'static str],
    /// How our own output begins, which identifies it under any name.
    pub(crate) beginning: &'static str,
}

pub(crate) const HTML: FileKind = FileKind {
    flag: "--html",
    name: "an HTML file",
    extensions: &["html", "htm"],
    beginning: "<!doctype html>",
};

impl FileKind {
    /// Fails if `path` is a file of another kind, unless it is empty.
    pub(crate) fn check_replaceable(self, path: &Path) -> Result<(), Failure> {
        let target = fs::canonicalize(path).unwrap_or_default();
        let extension = target.extension().unwrap_or_default();
        let has_extension = self.extensions.iter().any(|own| extension.eq_ignore_ascii_case(own));
        if has_extension || !has_content(path) || begins_with(path, self.beginning) {
            return Ok(());
        }

        let Self { flag, name, .. } = self;
        let what = format!("{flag} would overwrite {}, which is not {name}", path.display());
        Err(Failure::usage(what).tip(format!("choose another file for {flag}")))
    }
}

/// Whether a file begins with this text, apart from a byte-order mark.
fn begins_with(path: &Path, beginning: &str) -> bool {
    let mut start = Vec::new();
    let is_read = File::open(path).and_then(|file| file.take(64).read_to_end(&mut start)).is_ok();
    is_read && String::from_utf8_lossy(&start).trim_start_matches('\u{feff}').starts_with(beginning)
}

/// Replaces a file, or creates it.
pub(crate) fn write(path: &Path, text: &str) -> Result<(), Failure> {
    let mut file = Whole::create(path)?;
    file.write_all(text.as_bytes()).map_err(cannot_write(path))?;
    file.keep()
}

pub(crate) fn has_content(path: &Path) -> bool {
    path.metadata().is_ok_and(|file| file.is_file() && file.len() > 0)
}

impl Whole {
    /// Creates the temporary file beside `path`.
    pub(crate) fn create(path: &Path) -> Result<Self, Failure> {
        Self::begin(path).map_err(cannot_write(path))
    }

    fn begin(path: &Path) -> io::Result<Self> {
        let existing = fs::metadata(path).ok();
        if existing.as_ref().is_some_and(|existing| !existing.is_file()) {
            let out = BufWriter::new(File::options().write(true).open(path)?);
            return Ok(Self { path: path.into(), out, temporary: None });
        }

        // A rename would replace even a read-only file, so check that the user may write to it.
        if existing.is_some() {
            File::options().write(true).open(path)?;
        }

        // If `path` is a symbolic link, resolve it, so that we replace its target and keep the
        // link.
        let path = if existing.is_some() { fs::canonicalize(path)? } else { path.into() };
        let temporary = tempfile_in(folder(&path))?;
        if let Some(existing) = existing {
            temporary.as_file().set_permissions(existing.permissions())?;
        }

        let (file, temporary) = temporary.into_parts();
        Ok(Self { path, out: BufWriter::new(file), temporary: Some(temporary) })
    }

    /// Syncs the new file to the disk, then moves it to `path`.
    pub(crate) fn keep(self) -> Result<(), Failure> {
        let path = self.path.clone();
        self.place().map_err(cannot_write(&path))
    }

    fn place(self) -> io::Result<()> {
        let file = self.out.into_inner().map_err(io::IntoInnerError::into_error)?;
        let Some(temporary) = self.temporary else { return Ok(()) };
        file.sync_all()?;
        temporary.persist(&self.path)?;

        // Sync the folder to make the rename durable. Not every system supports this.
        let _ = File::open(folder(&self.path)).and_then(|folder| folder.sync_all());
        Ok(())
    }
}

impl Write for Whole {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.out.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

/// Creates a temporary file that is removed again unless the caller keeps it. It gets the usual
/// permissions of a new file, whereas `tempfile` would make it private by default.
fn tempfile_in(folder: &Path) -> io::Result<tempfile::NamedTempFile> {
    let mut builder = tempfile::Builder::new();
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt;
        builder.permissions(fs::Permissions::from_mode(0o666));
    }
    builder.prefix(".idgen-").tempfile_in(folder)
}

fn folder(path: &Path) -> &Path {
    match path.parent() {
        Some(folder) if folder != Path::new("") => folder,
        _ => Path::new("."),
    }
}

/// Returns a function that turns an I/O error into the failure to write `path`.
pub(crate) fn cannot_write(path: &Path) -> impl Fn(io::Error) -> Failure {
    move |error| Failure::Data(format!("cannot write {}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test ends where it fails")]

    use super::*;

    #[test]
    fn an_unfinished_file_replaces_nothing() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("pairs.csv");
        write(&path, "whole").unwrap();
        let mut begun = Whole::create(&path).unwrap();
        begun.write_all(&[b'x'; 100_000]).unwrap();
        drop(begun);
        assert_eq!(fs::read_to_string(&path).unwrap(), "whole");
        write(&path, "again").unwrap();
        assert_eq!(fs::read_to_string(&path).unwrap(), "again");
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1, "a temporary file is left");
        assert!(write(&folder.path().join("no/folder"), "").is_err());
    }

    #[cfg(unix)]
    #[test]
    fn links_permissions_and_devices_are_kept() {
        use std::os::unix::fs::{PermissionsExt, symlink};
        let folder = tempfile::tempdir().unwrap();
        let [path, link] = ["pairs.csv", "link"].map(|name| folder.path().join(name));
        write(&path, "first").unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).unwrap();
        symlink(&path, &link).unwrap();
        write(&link, "second").unwrap();
        assert!(fs::symlink_metadata(&link).unwrap().is_symlink());
        assert_eq!(fs::read_to_string(&path).unwrap(), "second");
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o640);
        write(Path::new("/dev/null"), "gone").unwrap();
        assert!(!fs::metadata("/dev/null").unwrap().is_file());
    }
}
