//! The store in a folder, on a real file system.

use std::fs;
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use idgen_core::clock::{Clock, ScriptedClock};
use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::{Name, Scheme, UnixTime};
use idgen_lease::{
    Ask, Disk, Event, FileStore, Folder, Hold, Lock, Realm, Store, StoreError, SystemDisk, Wanted,
    conformance,
};
use idgen_snowflake::{Mastodon, Snowflake, Twitter};

mod first_node;
mod folders;
mod records;
#[cfg(target_os = "linux")]
mod renewed;
mod unusable;

const HOUR: Duration = Duration::from_secs(3_600);

fn realm() -> Realm {
    Realm::of(Scheme::of::<Snowflake>())
}

fn noon() -> Arc<ScriptedClock> {
    Arc::new(ScriptedClock::at(UnixTime::from_seconds(1_700_000_000)))
}

fn store(folder: &Path, clock: &Arc<ScriptedClock>) -> FileStore {
    FileStore::on(folder, SystemDisk, Arc::clone(clock))
}

fn any(store: &FileStore) -> Result<Box<dyn Hold>, StoreError> {
    store.acquire(&realm(), Wanted::Any { bits: 0 }, &|_| ())
}

fn take_node(store: &FileStore, node: u64) -> Result<Box<dyn Hold>, StoreError> {
    store.acquire(&realm(), Wanted::This(realm().block(node, 0).unwrap()), &|_| ())
}

fn now(clock: &ScriptedClock) -> u64 {
    realm().tick_at(clock.wall()).unwrap()
}

const SECOND: Ask = Ask { from: 0, length: 1_000 };

#[test]
fn the_folder_conforms() {
    let folder = tempfile::tempdir().unwrap();
    conformance::store(|| {
        FileStore::new(folder.path()).first_node(0).longest_window(Duration::from_millis(20))
    });
}

#[test]
fn with_a_second_folder_it_conforms_too() {
    let folder = tempfile::tempdir().unwrap();
    conformance::store(|| {
        let store = FileStore::new(folder.path().join("first")).first_node(0);
        store.second(folder.path().join("second")).longest_window(Duration::from_millis(20))
    });
}

#[test]
fn the_lowest_node_id_whose_mark_has_passed_is_taken() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let store = store(folder.path(), &clock);
    let crashed: Vec<_> = (0..3).map(|_| any(&store).unwrap()).collect();
    let nodes: Vec<_> = crashed
        .into_iter()
        .map(|mut hold| {
            hold.grant(SECOND).unwrap();
            hold.block().first()
        })
        .collect();
    assert_eq!(nodes, [0, 1, 2]);
    assert_eq!(any(&store).unwrap().block().first(), 3, "the lowest node id that need not wait");
    let block = store.acquire(&realm(), Wanted::Any { bits: 2 }, &|_| ()).unwrap().block();
    assert_eq!(block.first(), 4, "the lowest block that need not wait");
    clock.advance(HOUR);
    assert_eq!(any(&store).unwrap().block().first(), 0);
}

#[test]
fn another_layout_or_epoch_in_the_namespace_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let store = store(folder.path(), &clock);
    any(&store).unwrap();
    let twitter = Realm::of(Scheme::of::<Twitter>()).named(Name::new("snowflake"));
    let error = store.acquire(&twitter, Wanted::Any { bits: 0 }, &|_| ()).unwrap_err().to_string();
    assert!(
        error.contains("since 2020-01-01T00:00:00Z") && error.contains("2010-11-04"),
        "{error}"
    );
    assert!(error.contains("another namespace"), "{error}");
}

/// A held block makes its node ids unavailable. Likewise, a held node id makes every block that
/// contains the node id unavailable.
#[test]
fn the_holder_of_a_block_is_listed_for_every_block_that_overlaps() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let store = store(folder.path(), &clock);
    let block = realm().block(4, 2).unwrap();
    let five = realm().block(5, 0).unwrap();
    let six = realm().block(6, 0).unwrap();
    for wanted in [block, five, six] {
        store.acquire(&realm(), Wanted::This(wanted), &|_| ()).unwrap().grant(SECOND).unwrap();
    }
    let holders = || {
        let nodes = store.nodes(&realm()).unwrap();
        let process = |holder: Option<_>| holder.and(listed_process());
        assert!(nodes.iter().all(|node| node.process == process(node.holder)), "{nodes:?}");
        nodes.into_iter().map(|node| (node.block, node.holder)).collect::<Vec<_>>()
    };
    assert_eq!(holders(), [(block, None), (five, None), (six, None)]);
    let hold = store.acquire(&realm(), Wanted::This(block), &|_| ()).unwrap();
    assert_eq!(holders(), [(block, Some(block)), (five, Some(block)), (six, Some(block))]);
    drop(hold);
    let _hold = take_node(&store, 5).unwrap();
    assert_eq!(holders(), [(block, Some(five)), (five, Some(five)), (six, None)]);
    // Taking the block 4..=7 must fail with an error that names the holder of node id 5. That
    // holder has only a shared lock on the block's file, so the store has to identify it through
    // `node-5.lock`.
    let error = store.acquire(&realm(), Wanted::This(block), &|_| ()).unwrap_err().to_string();
    let number = listed_process().map_or(String::new(), |number| format!(", {number}"));
    let process = format!("by another process{number} (");
    assert!(error.contains(&process) && error.contains("node-5.lock"), "{error}");
}

/// A node id gets its record with its first window. A process that is still waiting for that window
/// must be listed as the holder all the same.
#[test]
fn a_holder_without_a_record_is_listed() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let store = store(folder.path(), &clock);
    let _first = take_node(&store, 5).unwrap();
    let _second = take_node(&store, 3).unwrap();
    take_node(&store, 4).unwrap().grant(SECOND).unwrap();
    let nodes = store.nodes(&realm()).unwrap();
    let listed: Vec<_> =
        nodes.iter().map(|node| (node.block.first(), node.written, node.process)).collect();
    let process = listed_process();
    let written = Some(clock.wall());
    assert_eq!(listed, [(3, None, process), (4, written, None), (5, None, process)]);
    assert!(
        nodes.iter().all(|node| !node.damaged && node.holder.is_some() == node.written.is_none())
    );
}

/// A clock that releases a file lock whenever it is asked to wait. This imitates another process
/// that holds the lock for a moment while it lists the node ids.
#[derive(Debug)]
struct Listing(Arc<ScriptedClock>, Mutex<Option<Box<dyn Lock>>>);

impl Clock for Listing {
    fn wall(&self) -> UnixTime {
        self.0.wall()
    }
    fn monotonic(&self) -> Duration {
        self.0.monotonic()
    }
    fn wait(&self, duration: Duration) {
        *self.1.lock().unwrap() = None;
        self.0.wait(duration);
    }
}

/// A process that lists the node ids holds each lock for a moment. That must not make another
/// process fail to take the node id.
#[test]
fn listing_the_node_ids_makes_none_unavailable() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let realm = Realm::of(Scheme::of::<Mastodon>());
    let only = realm.block(0, 0).unwrap();
    for wanted in [Wanted::This(only), Wanted::Any { bits: 0 }] {
        drop(store(folder.path(), &clock).acquire(&realm, wanted, &|_| ()).unwrap());
        let place = SystemDisk.open_folder(&folder.path().join("mastodon")).unwrap();
        let looks = place.try_lock("node-0.lock", true).unwrap();
        let listing = Listing(Arc::clone(&clock), Mutex::new(looks));
        let store = FileStore::on(folder.path(), SystemDisk, listing);
        assert!(store.acquire(&realm, wanted, &|_| ()).is_ok(), "{wanted:?}");
    }
}

/// A disk on which this user may only read.
#[derive(Debug)]
struct ReadOnly;

#[derive(Debug)]
struct ReadOnlyFolder(Box<dyn Folder>);

fn refused<T>() -> io::Result<T> {
    Err(io::ErrorKind::PermissionDenied.into())
}

impl Disk for ReadOnly {
    fn create_folder(&self, _: &Path) -> io::Result<()> {
        refused()
    }
    fn open_folder(&self, folder: &Path) -> io::Result<Box<dyn Folder>> {
        Ok(Box::new(ReadOnlyFolder(SystemDisk.open_folder(folder)?)))
    }
}

impl Folder for ReadOnlyFolder {
    fn list(&self) -> io::Result<Vec<String>> {
        self.0.list()
    }
    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        self.0.read(name)
    }
    fn write(&self, _: &str, _: &[u8]) -> io::Result<()> {
        refused()
    }
    fn rename(&self, _: &str, _: &str) -> io::Result<()> {
        refused()
    }
    fn sync(&self) -> io::Result<()> {
        refused()
    }
    fn try_lock(&self, _: &str, _: bool) -> io::Result<Option<Box<dyn Lock>>> {
        refused()
    }
    fn is_locked(&self, name: &str) -> io::Result<bool> {
        self.0.is_locked(name)
    }
}

#[test]
fn read_access_suffices_to_list_the_node_ids() {
    let folder = tempfile::tempdir().unwrap();
    let clock = noon();
    let _hold = any(&store(folder.path(), &clock)).unwrap();
    take_node(&store(folder.path(), &clock), 7).unwrap().grant(SECOND).unwrap();
    let reader = FileStore::on(folder.path(), ReadOnly, Arc::clone(&clock));
    let files = || fs::read_dir(folder.path().join("snowflake")).unwrap().count();
    let before = files();
    let nodes = reader.nodes(&realm()).unwrap();
    let listed: Vec<_> =
        nodes.iter().map(|node| (node.block.first(), node.holder.is_some())).collect();
    assert_eq!(listed, [(0, true), (7, false)]);
    assert_eq!(files(), before);
}

/// The process id that a folder reports for our locks. Windows refuses to read it from a locked file.
fn listed_process() -> Option<u32> {
    cfg!(unix).then(std::process::id)
}
