//! A disk in memory, for tests that restart a process many times. Every write is durable at once.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, Weak};

use super::disk::{Disk, Folder, Lock};
use crate::process::lock;

/// A disk in memory. Clones share their files.
#[derive(Clone, Debug, Default)]
pub struct MemoryDisk(Arc<Mutex<BTreeMap<PathBuf, MemoryFolder>>>);

#[derive(Clone, Debug, Default)]
struct MemoryFolder(Arc<Mutex<BTreeMap<String, File>>>);

#[derive(Debug, Default)]
struct File {
    contents: Vec<u8>,
    /// The file is locked while a `MemoryLock` keeps this alive.
    holders: Weak<LockKind>,
}

#[derive(Debug, PartialEq, Eq)]
enum LockKind {
    Shared,
    Exclusive,
}

#[derive(Debug)]
struct MemoryLock {
    folder: MemoryFolder,
    name: String,
    _held: Arc<LockKind>,
}

impl Disk for MemoryDisk {
    fn create_folder(&self, folder: &Path) -> io::Result<()> {
        let mut folders = lock(&self.0);
        for path in folder.ancestors() {
            folders.entry(path.into()).or_default();
        }
        Ok(())
    }

    fn open_folder(&self, folder: &Path) -> io::Result<Box<dyn Folder>> {
        let folder = lock(&self.0).get(folder).cloned().ok_or(io::ErrorKind::NotFound)?;
        Ok(Box::new(folder))
    }
}

impl MemoryFolder {
    fn files(&self) -> MutexGuard<'_, BTreeMap<String, File>> {
        lock(&self.0)
    }
}

impl Folder for MemoryFolder {
    fn list(&self) -> io::Result<Vec<String>> {
        Ok(self.files().keys().cloned().collect())
    }

    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        Ok(self.files().get(name).map(|file| file.contents.clone()))
    }

    fn write(&self, name: &str, contents: &[u8]) -> io::Result<()> {
        self.files().entry(name.into()).or_default().contents = contents.into();
        Ok(())
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let mut files = self.files();
        let file = files.remove(from).ok_or(io::ErrorKind::NotFound)?;
        files.insert(to.into(), file);
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        Ok(())
    }

    fn try_lock(&self, name: &str, shared: bool) -> io::Result<Option<Box<dyn Lock>>> {
        let mut files = self.files();
        let file = files.entry(name.into()).or_default();
        let held = match file.holders.upgrade() {
            Some(held) if shared && *held == LockKind::Shared => held,
            Some(_) => return Ok(None),
            None => Arc::new(if shared { LockKind::Shared } else { LockKind::Exclusive }),
        };

        file.holders = Arc::downgrade(&held);
        Ok(Some(Box::new(MemoryLock { folder: self.clone(), name: name.into(), _held: held })))
    }

    fn is_locked(&self, name: &str) -> io::Result<bool> {
        let held = self.files().get(name).and_then(|file| file.holders.upgrade());
        Ok(held.is_some_and(|held| *held == LockKind::Exclusive))
    }
}

impl Lock for MemoryLock {
    fn is_in_place(&self) -> io::Result<bool> {
        Ok(true)
    }

    fn note(&mut self, text: &str) -> io::Result<()> {
        self.folder.write(&self.name, text.as_bytes())
    }
}
