//! Tests that a lease is still renewed when the process is at its limit of open files. The limit
//! applies to the whole process, so this test has its own binary.
#![cfg(any(target_os = "linux", target_os = "macos"))]
#![allow(clippy::unwrap_used, reason = "a test that gets no id should panic")]

use std::fs::File;
use std::time::Duration;

use idgen_core::catalog::Settings;
use idgen_core::generator::{Builder, Generator};
use idgen_lease::{FileStore, Lease};
use idgen_snowflake::Snowflake;
use idgen_testkit::Deadline;
use rustix::process::{Resource, getrlimit, setrlimit};

#[test]
fn renewals_open_no_files() {
    let folder = tempfile::tempdir().unwrap();
    let mut settings = Settings::default();
    settings.max_wait = Some(Duration::from_secs(10));
    let store =
        FileStore::new(folder.path()).first_node(0).longest_window(Duration::from_millis(100));
    let ids = Lease::of::<Snowflake>(store)
        .settings(settings)
        .start(|settings| Builder::<Snowflake>::new().settings(settings).shared())
        .unwrap();

    // Wait for two renewals. After that, the lease keeps open the two files that a renewal needs:
    // the record, and the temporary file for its next version.
    for _ in 0..2 {
        let end = ids.window_end();
        let deadline = Deadline::start();
        while ids.window_end() == end {
            deadline.check();
            ids.generate().unwrap();
        }
    }

    let limit = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, rustix::process::Rlimit { current: Some(100), ..limit }).unwrap();
    let files: Vec<_> = std::iter::from_fn(|| File::open(folder.path()).ok()).collect();
    assert!(File::open(folder.path()).is_err());
    let held = ids.held();
    let end = ids.window_end();
    let deadline = Deadline::start();
    while ids.window_end() < end + 1_000 {
        deadline.check();
        ids.generate().unwrap();
    }
    assert!(ids.held() == held && ids.health().is_good(), "{:?}", ids.health());

    let refused = Lease::of::<Snowflake>(FileStore::new(folder.path()).first_node(0))
        .start(|settings| Builder::<Snowflake>::new().settings(settings).shared())
        .unwrap_err();
    assert!(refused.to_string().ends_with("(ulimit -n)"), "{refused}");

    drop(files);
    drop(ids);
    let names = std::fs::read_dir(folder.path().join("snowflake")).unwrap();
    let names: Vec<_> = names.map(|entry| entry.unwrap().file_name()).collect();
    assert!(!names.iter().any(|name| name.to_string_lossy().ends_with(".new")), "{names:?}");
}
