//! Gives one process access to the simulated disk, and injects faults into its calls.

use core::time::Duration;
use std::collections::BTreeSet;
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use idgen_fork::IgnorePoison;
use idgen_lease::{Disk, Folder, Lock};

use super::DiskContents;
use crate::Mutation;
use crate::coroutine::while_all_wait;
use crate::time::TrueTime;

/// A closure that runs while a process is paused in the middle of a call.
pub(crate) type Interlude = Box<dyn FnOnce() + Send>;

/// The faults that are scheduled for a process's calls to the disk or server.
///
/// Each fault happens once. Its `u64` is a countdown: the number of calls that still succeed before
/// the fault.
#[derive(Default)]
pub(crate) struct Faults {
    dead: bool,
    /// The process dies in this call.
    pub(crate) crash_in: Option<u64>,
    /// The call succeeds, but its reply is lost.
    pub(crate) lose_in: Option<u64>,
    /// The call fails.
    pub(crate) fail_in: Option<u64>,
    /// The process is paused in this call while the closure runs.
    pub(crate) interlude: Option<(u64, Interlude)>,
    /// The request reaches the server after this delay. The sender is told that the request failed.
    pub(crate) late_in: Option<(u64, Duration)>,
    /// Every call fails until this time.
    pub(crate) cut_off_until: Duration,
    /// How long each call takes.
    pub(crate) latency: Duration,
}

impl Faults {
    /// Removes all pending faults. A dead process stays dead.
    pub(crate) fn heal(&mut self) {
        *self = Self { dead: self.dead, ..Self::default() };
    }
}

impl fmt::Debug for Faults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Faults").field("dead", &self.dead).finish_non_exhaustive()
    }
}

/// A disk as one process sees it.
#[derive(Clone, Debug)]
pub(crate) struct SimDisk {
    contents: Arc<Mutex<DiskContents>>,
    true_time: Arc<TrueTime>,
    faults: Arc<Mutex<Faults>>,
    mutation: Option<Mutation>,
    memory: Arc<Mutex<Memory>>,
}

/// State in a process's memory that mutations (deliberate bugs) use in place of the disk.
#[derive(Debug, Default)]
struct Memory {
    /// A record that was written but not yet renamed, as (current path, final path).
    late: Option<(PathBuf, PathBuf)>,
    /// The records that this process has written.
    own: BTreeSet<PathBuf>,
}

/// How one call ends.
pub(crate) enum IoOutcome {
    Succeeds,
    /// The process dies in the middle of the call.
    Crashes,
    LosesReply,
    /// The request reaches the server only after this delay. This applies only to calls to a
    /// server, never to calls to a disk.
    Late(Duration),
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().ignore_poison()
}

fn count_down(count: &mut Option<u64>) -> bool {
    let due = *count == Some(0);
    *count = count.and_then(|left| left.checked_sub(1));
    due
}

impl SimDisk {
    pub(crate) fn new(
        contents: Arc<Mutex<DiskContents>>,
        true_time: Arc<TrueTime>,
        mutation: Option<Mutation>,
    ) -> Self {
        Self { contents, true_time, faults: Arc::default(), mutation, memory: Arc::default() }
    }

    pub(crate) fn faults(&self) -> MutexGuard<'_, Faults> {
        lock(&self.faults)
    }

    /// Ends the process: all its later calls fail.
    pub(crate) fn kill(&self) {
        self.faults().dead = true;
    }

    pub(crate) fn is_dead(&self) -> bool {
        self.faults().dead
    }

    fn contents(&self) -> MutexGuard<'_, DiskContents> {
        lock(&self.contents)
    }

    /// Runs `call` on the disk, unless the process is dead or the call is due to fail. Returns the
    /// result that the process sees, which is an error if the process crashes or the reply is lost.
    fn call<R>(
        &self,
        call: impl FnOnce(&mut DiskContents, &IoOutcome) -> io::Result<R>,
    ) -> io::Result<R> {
        let outcome = self.outcome()?;
        let result = call(&mut self.contents(), &outcome);
        match outcome {
            IoOutcome::Succeeds => result,
            IoOutcome::Crashes => Err(io::Error::other("the process died")),
            IoOutcome::LosesReply | IoOutcome::Late(_) => {
                Err(io::Error::new(io::ErrorKind::TimedOut, "the reply was lost"))
            }
        }
    }

    /// Decides the outcome of the next call to the disk or the server.
    pub(crate) fn outcome(&self) -> io::Result<IoOutcome> {
        let mut faults = self.faults();
        if faults.dead {
            return Err(io::Error::other("the process is dead"));
        }
        let latency = faults.latency;
        let paused = faults.interlude.take_if(|(count, _)| {
            let due = *count == 0;
            *count = count.saturating_sub(1);
            due
        });
        if let Some((_, interlude)) = paused {
            drop(faults);
            while_all_wait(interlude);
            faults = self.faults();
        }
        self.true_time.pass(latency);
        if count_down(&mut faults.crash_in) {
            faults.dead = true;
            return Ok(IoOutcome::Crashes);
        }
        if self.true_time.now() < faults.cut_off_until {
            return Err(io::ErrorKind::NetworkUnreachable.into());
        }
        if count_down(&mut faults.fail_in) {
            return Err(io::Error::other("the disk failed"));
        }
        if let Some((_, by)) = faults.late_in.take_if(|(count, _)| *count == 0) {
            return Ok(IoOutcome::Late(by));
        }
        faults.late_in = faults.late_in.map(|(count, by)| (count - 1, by));
        Ok(if count_down(&mut faults.lose_in) {
            IoOutcome::LosesReply
        } else {
            IoOutcome::Succeeds
        })
    }

    /// Returns the temporary file that still holds the record for `path`, if the deliberate bug
    /// `ReserveAfterIssuing` has postponed renaming that file to `path`.
    fn late(&self, path: &Path) -> Option<PathBuf> {
        let memory = lock(&self.memory);
        memory.late.as_ref().filter(|(_, to)| to == path).map(|(from, _)| from.clone())
    }
}

impl Disk for SimDisk {
    fn create_folder(&self, folder: &Path) -> io::Result<()> {
        self.call(|disk, _| {
            disk.create_folder(folder);
            Ok(())
        })
    }

    fn open_folder(&self, folder: &Path) -> io::Result<Box<dyn Folder>> {
        let id =
            self.call(|disk, _| disk.folder(folder).ok_or_else(|| io::ErrorKind::NotFound.into()))?;
        Ok(Box::new(SimFolder { disk: self.clone(), path: folder.into(), id }))
    }
}

/// A folder that a process holds open.
#[derive(Debug)]
struct SimFolder {
    disk: SimDisk,
    path: PathBuf,
    /// Identifies the folder that was opened, like an inode number. A new folder at the same path
    /// has another id.
    id: u64,
}

impl SimFolder {
    /// Carries out a call on a file of the folder, if the folder was not removed.
    fn call<R>(
        &self,
        call: impl FnOnce(&mut DiskContents, &IoOutcome) -> io::Result<R>,
    ) -> io::Result<R> {
        let by_path = self.disk.mutation == Some(Mutation::WriteByPath);
        self.disk.call(|disk, outcome| {
            let found = disk.folder(&self.path);
            if found == Some(self.id) || by_path && found.is_some() {
                call(disk, outcome)
            } else {
                Err(io::ErrorKind::NotFound.into())
            }
        })
    }
}

fn is_record(name: &str) -> bool {
    name.starts_with("node") && name.ends_with(".json")
}

fn put(disk: &mut DiskContents, from: &Path, to: &Path) -> io::Result<()> {
    if disk.rename(from, to) { Ok(()) } else { Err(io::ErrorKind::NotFound.into()) }
}

impl Folder for SimFolder {
    fn list(&self) -> io::Result<Vec<String>> {
        self.call(|disk, _| Ok(disk.list(&self.path)))
    }

    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        let path = &self.path.join(name);
        let foreign = is_record(name) && !lock(&self.disk.memory).own.contains(path);
        let found = if let Some(late) = self.disk.late(path) {
            self.call(|disk, _| Ok(disk.read(&late)))
        } else {
            self.call(|disk, _| match self.disk.mutation {
                Some(Mutation::TrustClockOnRestart) if foreign => Ok(None),
                Some(Mutation::RecycleBelowMark) if foreign => {
                    Ok(disk.read_before(path).or_else(|| disk.read(path)))
                }
                _ => Ok(disk.read(path)),
            })
        };
        match found {
            // If the folder was removed, report the file as missing, not as an error.
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            found => found,
        }
    }

    fn write(&self, name: &str, contents: &[u8]) -> io::Result<()> {
        let path = &self.path.join(name);
        // A record is written to a temporary file, and then renamed. The deliberate bug
        // `ReserveAfterIssuing` postpones the rename, so this temporary file may still hold the
        // previous record. If so, rename it now, before it is overwritten.
        let late = lock(&self.disk.memory).late.take_if(|(from, _)| from == path);
        self.call(|disk, outcome| {
            if let Some((from, to)) = late {
                put(disk, &from, &to)?;
                disk.sync_folder(&self.path);
            }
            if disk.full {
                disk.write(path, b"", b"");
                return Err(io::ErrorKind::StorageFull.into());
            }
            let torn = &contents[..contents.len() / 2];
            match outcome {
                IoOutcome::Crashes => disk.write(path, torn, &torn[..torn.len() / 2]),
                _ => disk.write(path, contents, contents),
            }
            Ok(())
        })
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let (from, to) = (self.path.join(from), self.path.join(to));
        let record = is_record(&to.file_name().unwrap_or_default().to_string_lossy());
        if record {
            lock(&self.disk.memory).own.insert(to.clone());
        }
        if self.disk.mutation == Some(Mutation::ReserveAfterIssuing) && record {
            lock(&self.disk.memory).late = Some((from, to));
            return self.call(|_, _| Ok(()));
        }
        self.call(|disk, _| put(disk, &from, &to))
    }

    fn sync(&self) -> io::Result<()> {
        let forget = self.disk.mutation == Some(Mutation::ForgetFolderSync);
        self.call(|disk, _| {
            if !forget {
                disk.sync_folder(&self.path);
            }
            Ok(())
        })
    }

    fn try_lock(&self, name: &str, shared: bool) -> io::Result<Option<Box<dyn Lock>>> {
        let path = self.path.join(name);
        self.call(|disk, _| {
            let inode = disk.lock(&path, shared);
            let disk = self.disk.clone();
            Ok(inode.map(|inode| -> Box<dyn Lock> { Box::new(SimLock { disk, path, inode }) }))
        })
    }

    fn is_locked(&self, name: &str) -> io::Result<bool> {
        self.call(|disk, _| Ok(disk.is_locked(&self.path.join(name))))
    }
}

/// A file lock. It is released when its process dies, because the simulator then drops the process
/// and all its locks.
#[derive(Debug)]
struct SimLock {
    disk: SimDisk,
    path: PathBuf,
    inode: u64,
}

impl Lock for SimLock {
    fn is_in_place(&self) -> io::Result<bool> {
        self.disk.call(|disk, _| Ok(disk.inode(&self.path) == Some(self.inode)))
    }

    fn note(&mut self, text: &str) -> io::Result<()> {
        self.disk.call(|disk, _| {
            disk.write_open(self.inode, text.as_bytes());
            Ok(())
        })
    }
}

impl Drop for SimLock {
    fn drop(&mut self) {
        self.disk.contents().unlock(self.inode);
    }
}
