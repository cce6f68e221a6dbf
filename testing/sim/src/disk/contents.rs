//! The contents of a simulated disk. It tracks both what programs see and what would survive a
//! power failure.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use idgen_testkit::SplitMix64;

/// The files, folders and locks of the simulated disk, which all processes share.
///
/// The contents of a file are durable once the file is synced. The file's name is durable once the
/// folder is synced.
///
/// A power failure loses unsynced name changes (creations and renames) as in a journalling file
/// system: the changes before a random point survive, and all later ones are lost.
#[derive(Debug, Default)]
pub(crate) struct DiskContents {
    files: BTreeMap<PathBuf, u64>,
    durable: BTreeMap<PathBuf, u64>,
    /// File creations and renames that are not durable yet, oldest first.
    pending: Vec<Change>,
    inodes: BTreeMap<u64, Inode>,
    /// The folders, each with a unique id. A folder that is removed and created again gets a new
    /// id.
    folders: BTreeMap<PathBuf, u64>,
    locks: BTreeMap<u64, Locked>,
    /// The earlier contents of each file, for deliberate bugs that read stale records.
    before: BTreeMap<PathBuf, Vec<u8>>,
    made: u64,
    /// Whether the disk is full.
    pub(crate) full: bool,
}

#[derive(Clone, Debug)]
enum Change {
    Link(PathBuf, u64),
    Rename(PathBuf, PathBuf, u64),
}

impl Change {
    fn is_in(&self, folder: &Path) -> bool {
        let (Self::Link(path, _) | Self::Rename(_, path, _)) = self;
        path.parent() == Some(folder)
    }

    fn apply(self, files: &mut BTreeMap<PathBuf, u64>) {
        match self {
            Self::Link(path, inode) => drop(files.insert(path, inode)),
            Self::Rename(from, to, inode) => {
                files.remove(&from);
                files.insert(to, inode);
            }
        }
    }
}

#[derive(Clone, Debug, Default)]
struct Inode {
    data: Vec<u8>,
    durable: Vec<u8>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Locked {
    Alone,
    Shared(u32),
}

impl DiskContents {
    pub(crate) fn create_folder(&mut self, folder: &Path) {
        for folder in folder.ancestors() {
            if !self.folders.contains_key(folder) {
                self.made += 1;
                self.folders.insert(folder.into(), self.made);
            }
        }
    }

    /// Returns the id of the folder at this path, if there is one.
    pub(crate) fn folder(&self, path: &Path) -> Option<u64> {
        self.folders.get(path).copied()
    }

    /// The names of the files and subfolders in a folder.
    pub(crate) fn list(&self, folder: &Path) -> Vec<String> {
        let inside = |path: &&PathBuf| path.parent() == Some(folder);
        let paths = self.files.keys().chain(self.folders.keys());
        let names = paths.filter(inside).filter_map(|path| path.file_name());
        names.map(|name| name.to_string_lossy().into_owned()).collect()
    }

    pub(crate) fn read(&self, path: &Path) -> Option<Vec<u8>> {
        self.inodes.get(self.files.get(path)?).map(|inode| inode.data.clone())
    }

    /// The contents that a file had before it was last replaced.
    pub(crate) fn read_before(&self, path: &Path) -> Option<Vec<u8>> {
        self.before.get(path).cloned()
    }

    fn open(&mut self, path: &Path) -> u64 {
        if let Some(&inode) = self.files.get(path) {
            return inode;
        }
        self.made += 1;
        let inode = self.made;
        self.inodes.insert(inode, Inode::default());
        self.files.insert(path.to_owned(), inode);
        self.pending.push(Change::Link(path.to_owned(), inode));
        inode
    }

    /// Writes a file. Programs read `data` from it, but after a power failure it contains
    /// `durable`.
    pub(crate) fn write(&mut self, path: &Path, data: &[u8], durable: &[u8]) {
        let inode = self.open(path);
        self.inodes.insert(inode, Inode { data: data.to_vec(), durable: durable.to_vec() });
    }

    pub(crate) fn rename(&mut self, from: &Path, to: &Path) -> bool {
        if let Some(data) = self.read(to) {
            self.before.insert(to.to_owned(), data);
        }
        let Some(inode) = self.files.remove(from) else { return false };
        self.files.insert(to.to_owned(), inode);
        self.pending.push(Change::Rename(from.to_owned(), to.to_owned(), inode));
        true
    }

    pub(crate) fn sync_folder(&mut self, folder: &Path) {
        let (synced, rest) = self.pending.drain(..).partition(|change| change.is_in(folder));
        self.pending = rest;
        for change in synced {
            change.apply(&mut self.durable);
        }
    }

    /// The power fails and comes back. Changes that were not durable may be lost, in whole or in
    /// part.
    pub(crate) fn lose_power(&mut self, random: &mut SplitMix64) {
        let kept = random.below(self.pending.len() as u64 + 1);
        for (_, change) in (0..kept).zip(std::mem::take(&mut self.pending)) {
            change.apply(&mut self.durable);
        }
        self.files = self.durable.clone();
        for inode in self.inodes.values_mut() {
            inode.data.clone_from(&inode.durable);
        }
        self.locks.clear();
        self.forget_unnamed();
    }

    /// Removes a folder with everything in it.
    pub(crate) fn remove_folder(&mut self, folder: &Path) {
        for files in [&mut self.files, &mut self.durable] {
            files.retain(|path, _| !path.starts_with(folder));
        }
        self.pending.retain(|change| {
            let (Change::Link(path, _) | Change::Rename(_, path, _)) = change;
            !path.starts_with(folder)
        });
        self.folders.retain(|path, _| !path.starts_with(folder));
        self.before.retain(|path, _| !path.starts_with(folder));
    }

    /// Removes a file.
    pub(crate) fn remove_file(&mut self, removed: &Path) {
        for files in [&mut self.files, &mut self.durable] {
            files.remove(removed);
        }
        self.pending.retain(|change| {
            let (Change::Link(path, _) | Change::Rename(_, path, _)) = change;
            path != removed
        });
    }

    /// Returns a copy of all records (JSON files) in a folder.
    pub(crate) fn backup(&self, folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
        let records = self.files.keys().filter(|path| {
            path.starts_with(folder)
                && path.extension().is_some_and(|extension| extension == "json")
        });
        records.filter_map(|path| Some((path.clone(), self.read(path)?))).collect()
    }

    /// Restores a backup, and syncs it.
    pub(crate) fn restore(&mut self, backup: &BTreeMap<PathBuf, Vec<u8>>) {
        for (path, data) in backup {
            if path.parent().is_some_and(|folder| self.folders.contains_key(folder)) {
                self.write(path, data, data);
                self.sync_folder(path.parent().unwrap_or(path));
            }
        }
    }

    /// Flips a bit of a file.
    pub(crate) fn damage(&mut self, path: &Path, random: &mut SplitMix64) {
        if let Some(mut data) = self.read(path).filter(|data| !data.is_empty()) {
            let at = usize::try_from(random.below(data.len() as u64)).unwrap_or(0);
            data[at] ^= 1 << random.below(7);
            self.write(path, &data, &data);
        }
    }

    pub(crate) fn inode(&self, path: &Path) -> Option<u64> {
        self.files.get(path).copied()
    }

    /// Locks a file, and creates it if necessary.
    pub(crate) fn lock(&mut self, path: &Path, shared: bool) -> Option<u64> {
        let inode = self.open(path);
        let locked = match (self.locks.get(&inode), shared) {
            (None, false) => Locked::Alone,
            (None, true) => Locked::Shared(1),
            (Some(Locked::Shared(count)), true) => Locked::Shared(count + 1),
            _ => return None,
        };
        self.locks.insert(inode, locked);
        Some(inode)
    }

    /// Whether a file has an exclusive lock.
    pub(crate) fn is_locked(&self, path: &Path) -> bool {
        let inode = self.files.get(path);
        inode.is_some_and(|inode| self.locks.get(inode) == Some(&Locked::Alone))
    }

    pub(crate) fn unlock(&mut self, inode: u64) {
        match self.locks.get_mut(&inode) {
            Some(Locked::Shared(count)) if *count > 1 => *count -= 1,
            _ => drop(self.locks.remove(&inode)),
        }
    }

    /// Writes into a file that is open.
    pub(crate) fn write_open(&mut self, inode: u64, data: &[u8]) {
        if let Some(file) = self.inodes.get_mut(&inode) {
            file.data = data.to_vec();
        }
    }

    /// Drops files that have no name and no lock, to save memory in long runs.
    pub(crate) fn forget_unnamed(&mut self) {
        let Self { files, durable, pending, inodes, locks, .. } = self;
        let named: BTreeSet<u64> = files.values().chain(durable.values()).copied().collect();
        let waiting = pending.iter().map(|change| {
            let (Change::Link(_, inode) | Change::Rename(_, _, inode)) = change;
            *inode
        });
        let waiting: BTreeSet<u64> = waiting.collect();
        inodes.retain(|inode, _| {
            named.contains(inode) || waiting.contains(inode) || locks.contains_key(inode)
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns every state in which a power failure can leave a record. For each of 50 seeds, it
    /// writes and syncs the record, runs `prepare`, and cuts the power.
    fn after_losses(prepare: impl Fn(&mut DiskContents)) -> BTreeSet<Option<Vec<u8>>> {
        (0..50)
            .map(|seed| {
                let mut disk = DiskContents::default();
                disk.create_folder(Path::new("/d"));
                disk.write(Path::new("/d/new"), b"one", b"one");
                disk.rename(Path::new("/d/new"), Path::new("/d/record"));
                disk.sync_folder(Path::new("/d"));
                prepare(&mut disk);
                disk.lose_power(&mut SplitMix64::new(seed));
                disk.read(Path::new("/d/record"))
            })
            .collect()
    }

    #[test]
    fn a_power_failure_keeps_synced_changes_and_may_lose_others() {
        let write = |disk: &mut DiskContents| {
            disk.write(Path::new("/d/new"), b"two", b"two");
            disk.rename(Path::new("/d/new"), Path::new("/d/record"));
        };
        let (one, two) = (Some(b"one".to_vec()), Some(b"two".to_vec()));
        assert_eq!(after_losses(write), [one.clone(), two.clone()].into());
        let synced = after_losses(|disk| {
            write(disk);
            disk.sync_folder(Path::new("/d"));
        });
        assert_eq!(synced, [two].into());
        let draft = after_losses(|disk| disk.write(Path::new("/d/new"), b"two", b"t"));
        assert_eq!(draft, [one].into());
    }

    #[test]
    fn a_lock_belongs_to_a_file_and_not_to_its_name() {
        let (mut disk, path) = (DiskContents::default(), Path::new("/d/lock"));
        disk.create_folder(Path::new("/d"));
        let first = disk.lock(path, false);
        assert!(first.is_some() && disk.lock(path, true).is_none());
        disk.remove_folder(Path::new("/d"));
        let second = disk.lock(path, true);
        assert!(second.is_some() && second != first);
        assert_eq!((disk.lock(path, true), disk.lock(path, false)), (second, None));
        disk.unlock(second.unwrap());
        disk.unlock(second.unwrap());
        assert_eq!(disk.lock(path, false), second);
    }
}
