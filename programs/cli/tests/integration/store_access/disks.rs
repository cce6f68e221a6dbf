//! Stores on a loop device with ext4.
//!
//! The device's image has only what the file system has sent to the disk. So a copy of the image is
//! what a power failure at that moment would leave.

use std::fs;
use std::path::PathBuf;

use idgen::Place;
use idgen::sequence::Options;
use idgen::store::RemoteStore;
use idgen_rig::shell;
use sqlx::SqlitePool;
use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode, SqlitePoolOptions, SqliteSynchronous};
use tempfile::{TempDir, tempdir};
use tokio::runtime::Runtime;

use crate::chroot::Chroot;
use crate::fleet_changes::machine::{Machine, parsed};
use crate::program::{self, Run};

/// How many writes each test follows with a power failure.
const WRITES: usize = 3;

/// A mounted image. Unmounting it also detaches its loop device.
struct Disk(TempDir);

impl Disk {
    fn new(mebibytes: u64) -> Self {
        Self::mount(&format!("truncate -s {mebibytes}M image; mkfs.ext4 -q image"))
    }

    /// Returns the disk as a power failure would leave it now.
    fn after_power_failure(&self) -> Self {
        Self::mount(&format!("cp {}/image image", self.0.path().display()))
    }

    /// `script` creates the file `image`.
    fn mount(script: &str) -> Self {
        let folder = tempdir().unwrap();
        // By default, ext4 would commit its journal every 5 s, and so hide a missing sync.
        shell(&format!(
            "PATH=$PATH:/usr/sbin; cd {}; {script}; mkdir files; mount -o loop,commit=600 image files",
            folder.path().display()
        ));
        Self(folder)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join("files").join(name)
    }

    fn sqlite(&self) -> String {
        format!("sqlite:{}?mode=rwc", self.path("ids.db").display())
    }

    fn state_flag(&self) -> String {
        format!("--state {}", self.path("state").display())
    }

    fn store_flag(&self) -> String {
        format!("--store {}", self.sqlite())
    }

    fn pool(&self, runtime: &Runtime, options: SqliteConnectOptions) -> SqlitePool {
        let options = options.filename(self.path("ids.db")).create_if_missing(true);
        runtime.block_on(SqlitePoolOptions::new().max_connections(1).connect_with(options)).unwrap()
    }

    /// Creates the SQLite file in a journal mode that lasts. The result keeps the file open, as an
    /// app would. Otherwise each command would end with a checkpoint.
    fn open_in_mode(&self, runtime: &Runtime, mode: SqliteJournalMode) -> SqlitePool {
        let pool = self.pool(runtime, SqliteConnectOptions::new().journal_mode(mode));
        let table = "CREATE TABLE customers (id integer PRIMARY KEY)";
        runtime.block_on(sqlx::query(table).execute(&pool)).unwrap();
        shell(&format!("sync -f {}", self.path("").display()));
        pool
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        // A pool closes its files on another thread, so the disk may still be busy.
        let mut umount = std::process::Command::new("umount");
        _ = umount.args(["--lazy", "--recursive"]).arg(self.path("")).status();
    }
}

fn next_number(flag: &str) -> u64 {
    parsed(&Machine::new().ok(&format!("sequence next orders {flag}")))[0]
}

/// Takes numbers and ids with the command. `flag` names the store on a disk.
fn nothing_repeats(disk: &Disk, flag: fn(&Disk) -> String) {
    let machine = Machine::new();
    machine.ok(&format!("sequence create orders --first 1 {}", flag(disk)));
    for _ in 0..WRITES {
        let taken = next_number(&flag(disk));
        let restarted = disk.after_power_failure();
        assert!(next_number(&flag(&restarted)) > taken, "{taken} repeats");
    }

    // After the restart, the clock is an hour behind the last id. Only the stored window shows that.
    let generate = |disk| format!("generate --node 7 {}", flag(disk));
    let taken = parsed(&machine.with_clock("+1h", &generate(disk)).run().ok())[0];
    let restarted = disk.after_power_failure();
    match Machine::new().run(&generate(&restarted)) {
        Ok(id) => assert!(parsed(&id)[0] > taken, "the window of {taken} is lost"),
        Err(error) => assert!(error.contains("clock"), "{error}"),
    }
}

#[test]
#[ignore = "needs root and loop devices: scripts/test proxies"]
fn a_state_folder_survives_a_power_failure() {
    nothing_repeats(&Disk::new(16), Disk::state_flag);
}

#[test]
#[ignore = "needs root and loop devices: scripts/test proxies"]
fn a_sqlite_store_survives_a_power_failure() {
    let runtime = Runtime::new().unwrap();
    // The other modes last only for one connection, so only a pool can have them.
    for mode in [SqliteJournalMode::Delete, SqliteJournalMode::Wal] {
        let disk = Disk::new(16);
        let _app = disk.open_in_mode(&runtime, mode);
        nothing_repeats(&disk, Disk::store_flag);
    }
}

#[test]
#[ignore = "needs root and loop devices: scripts/test proxies"]
fn a_store_on_a_sqlite_pool_survives_a_power_failure_and_leaves_its_settings() {
    use SqliteJournalMode::{Delete, Memory, Off, Persist, Truncate, Wal};

    let runtime = Runtime::new().unwrap();
    for mode in [Delete, Truncate, Persist, Memory, Wal, Off] {
        for (level, number) in [(SqliteSynchronous::Full, 2), (SqliteSynchronous::Off, 0)] {
            let disk = Disk::new(16);
            Machine::new().ok(&format!("sequence create orders --first 1 {}", disk.store_flag()));
            let options = SqliteConnectOptions::new().journal_mode(mode).synchronous(level);
            let pool = disk.pool(&runtime, options);
            let store = RemoteStore::sqlite(&pool);
            let findings = format!("{:?}", store.check());
            assert_eq!(findings.contains("can damage the file"), [Memory, Off].contains(&mode));
            let place = Place::from(store);

            for _ in 0..WRITES {
                let orders = place.sequences(Options::new()).open("orders").unwrap();
                let taken = orders.take(1).unwrap().first;
                let restarted = disk.after_power_failure();
                assert!(next_number(&restarted.store_flag()) > taken, "{mode:?}, {level:?}");
            }

            let setting = sqlx::query_scalar::<_, i64>("PRAGMA synchronous").fetch_one(&pool);
            assert_eq!(runtime.block_on(setting).unwrap(), number, "{mode:?}");
            runtime.block_on(pool.close());
        }
    }
}

#[test]
#[ignore = "needs root and loop devices: scripts/test proxies"]
fn a_sqlite_migration_survives_a_power_failure() {
    let runtime = Runtime::new().unwrap();
    let machine = Machine::new();
    for mode in [SqliteJournalMode::Delete, SqliteJournalMode::Wal] {
        let disk = Disk::new(16);
        let _app = disk.open_in_mode(&runtime, mode);
        let phase = |disk: &Disk| {
            let line = format!("migrate status customers --json --database {}", disk.sqlite());
            machine.ok(&line).parse::<serde_json::Value>().unwrap()["phase"].to_string()
        };

        for (step, reached) in
            [("start customers --to uuid-v7", "planned"), ("advance customers", "expanded")]
        {
            machine.ok(&format!("migrate {step} --database {}", disk.sqlite()));
            assert_eq!(phase(&disk.after_power_failure()), format!("{reached:?}"), "{mode:?}");
        }
    }
}

/// With Podman's vfs driver, a volume is on the same file system as the container's root.
#[test]
#[ignore = "needs root and loop devices: scripts/test proxies"]
fn podman_may_use_a_folder_on_a_volume() {
    let disk = Disk::new((fs::metadata(program::PATH).unwrap().len() >> 19) + 64);
    let root = Chroot::create(&disk.path("root"));
    root.write("run/.containerenv", "");
    assert!(root.command("generate").run().exits(2).stderr.contains("/run/.containerenv"));

    shell(&format!("cd {}; mkdir volume; mount --bind volume root/home", disk.path("").display()));
    root.command("generate").run().ok();
}
