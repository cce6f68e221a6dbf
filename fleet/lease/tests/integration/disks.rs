//! Tests leases on a small, real file system that fills up and becomes read-only.
//!
//! `scripts/test lease` creates the file system in a mount namespace. `IDGEN_TEST_DISK` has its
//! path.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use idgen_core::Scheme;
use idgen_core::catalog::Settings;
use idgen_core::generator::{Builder, Generator, Shared};
use idgen_lease::{FileStore, Lease, LeaseError, Leased, Realm, Store};
use idgen_snowflake::Snowflake;
use idgen_testkit::Deadline;

fn disk() -> PathBuf {
    let Some(disk) = std::env::var_os("IDGEN_TEST_DISK") else {
        panic!("run scripts/test lease, which creates a small disk")
    };
    disk.into()
}

fn lease(folder: &Path) -> Result<Leased<Shared<Snowflake>>, LeaseError> {
    let mut settings = Settings::default();
    settings.max_wait = Some(Duration::from_millis(10));
    let store = FileStore::new(folder).first_node(0).longest_window(Duration::from_millis(500));
    let lease = Lease::of::<Snowflake>(store).settings(settings);
    lease.start(|settings| Builder::<Snowflake>::new().settings(settings).shared())
}

/// Waits until `count` more windows are granted.
fn wait_for_windows(ids: &Leased<Shared<Snowflake>>, count: usize) {
    for _ in 0..count {
        let end = ids.window_end();
        let deadline = Deadline::start();
        while ids.window_end() == end {
            deadline.check();
            std::thread::yield_now();
        }
    }
}

fn remount(disk: &Path, how: &str) {
    let options = format!("remount,{how}");
    assert!(Command::new("mount").args(["-o", &options]).arg(disk).status().unwrap().success());
}

#[test]
#[ignore = "needs a disk of its own: scripts/test lease"]
fn a_full_or_read_only_disk_stops_new_processes_only() {
    let disk = disk();
    let ids = lease(&disk.join("state")).unwrap();
    let first = ids.generate().unwrap();
    wait_for_windows(&ids, 2); // now the record and its draft have their space

    let ballast = disk.join("ballast");
    let mut file = fs::File::create(&ballast).unwrap();
    while file.write_all(&[0; 512]).is_ok() {}
    wait_for_windows(&ids, 5);
    assert!(ids.health().is_good() && ids.generate().unwrap() > first);
    let LeaseError::Store(error) = lease(&disk.join("other")).unwrap_err() else { panic!() };
    assert!(error.in_short().contains("is full"), "{error}");
    fs::remove_file(&ballast).unwrap();
    fs::remove_dir_all(disk.join("other")).unwrap();
    drop((file, ids));

    // The lease was dropped above, because a file system with an open lock file cannot be made
    // read-only.
    remount(&disk, "ro");
    for (folder, what) in [("state", "cannot lock"), ("other", "cannot create the folder")] {
        let error = lease(&disk.join(folder)).unwrap_err();
        assert!(error.to_string().contains(what), "{error}");
        let LeaseError::Store(error) = error else { panic!("{error}") };
        assert!(error.in_short().contains("is read-only; make it writable"), "{error}");
    }
    // The node ids can still be listed.
    let nodes = FileStore::new(disk.join("state"))
        .first_node(0)
        .nodes(&Realm::of(Scheme::of::<Snowflake>()))
        .unwrap();
    assert_eq!((nodes.len(), nodes[0].holder), (1, None));
    remount(&disk, "rw");
    lease(&disk.join("state")).unwrap().generate().unwrap();
}
