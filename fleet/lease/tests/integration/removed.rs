//! Tests in which folders are removed and created again while a holder is paused. They use a real
//! file system. Each test is repeated with the pause before the first disk call, then before the
//! second, and so on.

use std::fmt;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use idgen_core::clock::{Clock, ScriptedClock};
use idgen_core::{Scheme, UnixTime, Window};
use idgen_lease::{
    Ask, Disk, FileStore, Folder, Hold, Lock, Realm, Store, StoreError, SystemDisk, Wanted,
};
use idgen_snowflake::Snowflake;

/// A scheduled pause: how many disk calls to let through first, and a closure to run during the
/// pause.
type Interlude = (usize, Box<dyn FnOnce() + Send>);

/// The real file system, with a hook that pauses the process before one chosen call.
#[derive(Clone, Default)]
struct Paused(Arc<Mutex<Option<Interlude>>>);

impl fmt::Debug for Paused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Paused")
    }
}

impl Paused {
    fn before(&self, calls: usize, interlude: impl FnOnce() + Send + 'static) {
        *self.0.lock().unwrap() = Some((calls, Box::new(interlude)));
    }

    fn call(&self) {
        let due = self.0.lock().unwrap().take_if(|(calls, _)| {
            let due = *calls == 0;
            *calls = calls.saturating_sub(1);
            due
        });
        if let Some((_, interlude)) = due {
            interlude();
        }
    }

    fn is_over(&self) -> bool {
        self.0.lock().unwrap().is_none()
    }
}

impl Disk for Paused {
    fn create_folder(&self, folder: &Path) -> io::Result<()> {
        self.call();
        SystemDisk.create_folder(folder)
    }
    fn open_folder(&self, folder: &Path) -> io::Result<Box<dyn Folder>> {
        self.call();
        Ok(Box::new(PausedFolder { folder: SystemDisk.open_folder(folder)?, pause: self.clone() }))
    }
}

#[derive(Debug)]
struct PausedFolder {
    folder: Box<dyn Folder>,
    pause: Paused,
}

impl PausedFolder {
    fn call(&self) -> &dyn Folder {
        self.pause.call();
        &*self.folder
    }
}

impl Folder for PausedFolder {
    fn list(&self) -> io::Result<Vec<String>> {
        self.call().list()
    }
    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        self.call().read(name)
    }
    fn write(&self, name: &str, contents: &[u8]) -> io::Result<()> {
        self.call().write(name, contents)
    }
    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.call().rename(from, to)
    }
    fn sync(&self) -> io::Result<()> {
        self.call().sync()
    }
    fn keep_open(&self, draft: &str, name: &str) {
        self.folder.keep_open(draft, name);
    }
    fn try_lock(&self, name: &str, shared: bool) -> io::Result<Option<Box<dyn Lock>>> {
        let lock = self.call().try_lock(name, shared)?;
        let pause = self.pause.clone();
        Ok(lock.map(|lock| -> Box<dyn Lock> { Box::new(PausedLock { lock, pause }) }))
    }
    fn is_locked(&self, name: &str) -> io::Result<bool> {
        self.call().is_locked(name)
    }
}

#[derive(Debug)]
struct PausedLock {
    lock: Box<dyn Lock>,
    pause: Paused,
}

impl Lock for PausedLock {
    fn is_in_place(&self) -> io::Result<bool> {
        self.pause.call();
        self.lock.is_in_place()
    }
    fn note(&mut self, text: &str) -> io::Result<()> {
        self.pause.call();
        self.lock.note(text)
    }
}

/// The test fixture: one or two state folders, and a correct clock.
#[derive(Clone)]
struct Fixture {
    folder: Arc<tempfile::TempDir>,
    second: bool,
    clock: Arc<ScriptedClock>,
    windows: Arc<Mutex<Vec<Window>>>,
}

impl Fixture {
    fn new(second: bool) -> Self {
        let clock = Arc::new(ScriptedClock::at(UnixTime::from_seconds(1_700_000_000)));
        let folder = Arc::new(tempfile::tempdir().unwrap());
        Self { folder, second, clock, windows: Arc::default() }
    }

    fn realm() -> Realm {
        Realm::of(Scheme::of::<Snowflake>())
    }

    fn store<D: Disk>(&self, disk: D) -> FileStore<D> {
        let store = FileStore::on(self.folder.path().join("one"), disk, Arc::clone(&self.clock));
        if self.second { store.second(self.folder.path().join("two")) } else { store }
    }

    fn take(&self, node: u64) -> Option<Box<dyn Hold>> {
        self.take_block(node, 0)
    }

    fn take_block(&self, node: u64, bits: u32) -> Option<Box<dyn Hold>> {
        let wanted = Wanted::This(Self::realm().block(node, bits).unwrap());
        self.store(SystemDisk).acquire(&Self::realm(), wanted, &|_| ()).ok()
    }

    /// Asks for the next window of one second, and returns whether it was granted. Like a real
    /// lease, it never asks for ticks further ahead than the store's `longest_window`, which is
    /// 2 s.
    fn grant(&self, hold: &mut dyn Hold) -> bool {
        self.try_grant(hold).is_ok()
    }

    fn try_grant(&self, hold: &mut dyn Hold) -> Result<Window, StoreError> {
        let now = Self::realm().tick_at(self.clock.wall()).unwrap();
        let from =
            self.windows.lock().unwrap().last().map_or(now, |last| last.end().min(now + 1_000));
        let granted = hold.grant(Ask { from: from.max(now), length: 1_000 });
        self.windows.lock().unwrap().extend(granted.as_ref().ok());
        granted
    }

    fn remove(&self, what: &str) {
        let path = self.folder.path().join(what);
        if path.is_dir() {
            fs::remove_dir_all(path).unwrap()
        } else {
            fs::remove_file(path).unwrap()
        }
    }

    /// Checks that no two windows overlap.
    fn check(&self, what: impl fmt::Display) {
        let mut windows = self.windows.lock().unwrap().clone();
        windows.sort_unstable_by_key(Window::start);
        for pair in windows.windows(2) {
            assert!(pair[0].end() <= pair[1].start(), "{what}: both of {pair:?} were granted");
        }
    }

    /// A holder of node id 7 that was granted a window a second ago.
    fn renewed(&self, pause: &Paused) -> Box<dyn Hold> {
        let wanted = Wanted::This(Self::realm().block(7, 0).unwrap());
        let store = self.store(pause.clone());
        let mut hold = store.acquire(&Self::realm(), wanted, &|_| ()).unwrap();
        self.clock.advance(Duration::from_secs(3));
        assert!(self.grant(&mut *hold));
        self.clock.advance(Duration::from_secs(1));
        hold
    }
}

/// Runs `test` repeatedly, with a pause before disk call 0, then before call 1, and so on. Stops
/// when the test finishes without reaching the pause. `second` adds a second state folder.
fn at_every_call(second: bool, test: impl Fn(&Fixture, &Paused, usize)) {
    for calls in 0.. {
        let fixture = Fixture::new(second);
        let pause = Paused::default();
        test(&fixture, &pause, calls);
        fixture.check(format_args!("paused before call {calls}"));
        if !pause.is_over() {
            assert!(calls > 3, "only {calls} calls");
            return;
        }
    }
}

/// Pauses a holder while it is recording a new window. During the pause, the folders in `removed`
/// are deleted, and other processes take the holder's node id, get windows and crash. No window may
/// be granted twice.
fn removed_in_a_grant(second: bool, removed: &'static [&'static str]) {
    at_every_call(second, |fixture, pause, calls| {
        let mut hold = fixture.renewed(pause);
        let others = fixture.clone();
        pause.before(calls, move || {
            removed.iter().for_each(|folder| others.remove(folder));
            for _ in 0..3 {
                if let Some(mut other) = others.take(7) {
                    others.grant(&mut *other);
                    others.grant(&mut *other);
                }
            }
        });
        let interrupted = fixture.try_grant(&mut *hold);
        if !pause.is_over() {
            return;
        }
        if removed.contains(&"one") {
            let error = hold.grant(Ask { from: 0, length: 1 }).unwrap_err();
            assert!(error.is_lost(), "{error}");
            drop(hold);
        } else {
            let lost = interrupted.is_err_and(|error| error.is_lost());
            assert!(
                !lost && fixture.grant(&mut *hold),
                "lost, though the other folder has its record"
            );
            drop(hold);
        }
        for _ in 0..2 {
            assert!(fixture.grant(&mut *fixture.take(7).unwrap()));
        }
    });
}

#[test]
#[cfg_attr(windows, ignore = "Windows cannot remove a held lock file")]
fn the_folder_is_removed_in_the_middle_of_a_grant() {
    removed_in_a_grant(false, &["one"]);
}

#[test]
#[cfg_attr(windows, ignore = "Windows cannot remove a held lock file")]
fn the_first_of_two_folders_is_removed_in_the_middle_of_a_grant() {
    removed_in_a_grant(true, &["one"]);
}

#[test]
#[cfg_attr(windows, ignore = "Windows cannot remove a held lock file")]
fn the_second_folder_is_removed_in_the_middle_of_a_grant() {
    removed_in_a_grant(true, &["two"]);
}

/// Pauses the holder of node id 7 while it is recording a new window. During the pause, the lock
/// files in `removed` are deleted, and other processes take `block`, which includes node id 7. The
/// first holder must notice that it has lost its node id, and no window may be granted twice.
fn unlocked_in_a_grant(second: bool, removed: &'static [&'static str], block: (u64, u32)) {
    at_every_call(second, |fixture, pause, calls| {
        let mut hold = fixture.renewed(pause);
        let others = fixture.clone();
        pause.before(calls, move || {
            removed.iter().for_each(|file| others.remove(file));
            for _ in 0..3 {
                let mut other = others.take_block(block.0, block.1).unwrap();
                assert!(others.grant(&mut *other) && others.grant(&mut *other));
            }
        });
        fixture.grant(&mut *hold);
        if !pause.is_over() {
            return;
        }
        let error = hold.grant(Ask { from: 0, length: 1 }).unwrap_err();
        assert!(error.is_lost(), "{error}");
        drop(hold);
        for _ in 0..2 {
            assert!(fixture.grant(&mut *fixture.take_block(block.0, block.1).unwrap()));
        }
    });
}

#[test]
#[cfg_attr(windows, ignore = "Windows cannot remove a held lock file")]
fn the_lock_file_is_removed_in_the_middle_of_a_grant() {
    unlocked_in_a_grant(false, &["one/snowflake/node-7.lock"], (7, 0));
}

#[test]
#[cfg_attr(windows, ignore = "Windows cannot remove a held lock file")]
fn the_lock_file_of_a_block_around_it_is_removed_in_the_middle_of_a_grant() {
    unlocked_in_a_grant(false, &["one/snowflake/nodes-6-to-7.lock"], (6, 1));
}

#[test]
#[cfg_attr(windows, ignore = "Windows cannot remove a held lock file")]
fn a_holder_restores_one_removed_lock_file_of_the_second_folder() {
    at_every_call(true, |fixture, pause, calls| {
        let mut hold = fixture.renewed(pause);
        let other = fixture.clone();
        pause.before(calls, move || other.remove("two/snowflake/nodes-6-to-7.lock"));
        fixture.grant(&mut *hold);
        assert!(!pause.is_over() || fixture.grant(&mut *hold));
    });
}

#[test]
#[cfg_attr(windows, ignore = "Windows cannot remove a held lock file")]
fn the_lock_files_in_both_folders_are_removed_in_the_middle_of_a_grant() {
    let files = &["one/snowflake/node-7.lock", "two/snowflake/node-7.lock"];
    unlocked_in_a_grant(true, files, (7, 0));
}

/// One process is paused while it creates the state folder. Meanwhile a second process creates the
/// folder too, and records that windows can last an hour. The first process must not overwrite the
/// hour with its own shorter limit. To check this, the test takes an unused node id, whose first
/// window must begin an hour ahead of the clock.
#[test]
fn a_folder_created_by_two_processes_at_once_records_the_longest_window() {
    const HOUR: Duration = Duration::from_secs(3_600);
    at_every_call(false, |fixture, pause, calls| {
        let others = fixture.clone();
        let granted = Arc::new(Mutex::new(false));
        let is_granted = Arc::clone(&granted);
        pause.before(calls, move || {
            let three = Wanted::This(Fixture::realm().block(3, 0).unwrap());
            let store = others.store(SystemDisk).longest_window(HOUR);
            if let Ok(mut other) = store.acquire(&Fixture::realm(), three, &|_| ()) {
                *is_granted.lock().unwrap() = others.grant(&mut *other);
            }
        });
        let begun = Fixture::realm().tick_at(fixture.clock.wall()).unwrap();
        let five = Wanted::This(Fixture::realm().block(5, 0).unwrap());
        drop(fixture.store(pause.clone()).acquire(&Fixture::realm(), five, &|_| ()));
        if *granted.lock().unwrap() {
            let begins = fixture.take(6).unwrap().begins();
            assert!(begins >= begun + 3_600_000, "paused before call {calls}: {begins}");
        }
    });
}

/// The folder is removed while the holder is recording a new window. If the write fails, the error
/// must say that the node id is lost, and not that the disk failed. The difference matters, because
/// a lease that has lost its node id looks for another one at once.
#[test]
#[cfg_attr(windows, ignore = "Windows cannot remove a held lock file")]
fn a_grant_in_a_removed_folder_reports_a_lost_node_id() {
    at_every_call(false, |fixture, pause, calls| {
        let store = fixture.store(pause.clone());
        let wanted = Wanted::This(Fixture::realm().block(7, 0).unwrap());
        let mut hold = store.acquire(&Fixture::realm(), wanted, &|_| ()).unwrap();
        assert!(fixture.grant(&mut *hold));
        let others = fixture.clone();
        pause.before(calls, move || others.remove("one"));
        if let Err(error) = hold.grant(Ask { from: 0, length: 1 }) {
            assert!(error.is_lost(), "before call {calls}: {error}");
        }
    });
}

/// The namespace's record is first written to a temporary file, a *draft*, which a crash can leave
/// behind. So each writer starts by renaming the drafts that it finds to `namespace.void`. This can
/// hit the draft of a process that is still running. That process must then write its draft again.
#[test]
fn drafts_of_the_namespaces_record_are_cleaned_up_and_a_lost_one_is_rewritten() {
    let clock = Arc::new(ScriptedClock::at(UnixTime::from_seconds(1_700_000_000)));
    let realm = Realm::of(Scheme::of::<Snowflake>());
    for calls in 0.. {
        let folder = tempfile::tempdir().unwrap();
        let paused = Paused::default();
        let namespace = folder.path().join("snowflake");
        fs::create_dir(&namespace).unwrap();
        let left = namespace.join("namespace.new-1");
        fs::write(&left, "of a crashed process").unwrap();
        let drafts = |namespace: &Path| {
            let all = fs::read_dir(namespace).unwrap().map(|entry| entry.unwrap().path());
            let is_draft = |path: &PathBuf| path.to_string_lossy().contains("namespace.new-");
            all.filter(is_draft).collect::<Vec<_>>()
        };
        let watched = namespace.clone();
        paused.before(calls, move || {
            for draft in drafts(&watched).into_iter().filter(|draft| *draft != left) {
                fs::rename(draft, watched.join("namespace.void")).unwrap();
            }
        });
        let store = FileStore::on(folder.path(), paused.clone(), Arc::clone(&clock));
        store.acquire(&realm, Wanted::Any { bits: 0 }, &|_| ()).unwrap();
        assert_eq!(drafts(&namespace), Vec::<PathBuf>::new());
        assert!(namespace.join("namespace.json").exists());
        if !paused.is_over() {
            return;
        }
    }
}
