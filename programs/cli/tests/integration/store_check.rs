//! `idgen store check`: its text, its JSON and its exit codes.

use std::fs;

use idgen::Scheme;
use idgen::lease::Realm;
use idgen::prelude::Snowflake;
use idgen::store::RemoteStore;
use serde_json::Value;

use crate::program::{self, Run};

/// Runs the command, checks its exit code, and returns its output.
#[track_caller]
fn idgen(line: &str, code: i32) -> String {
    program::process().args(line.split(' ')).run().exits(code).stdout
}

/// The topics of the findings that have this level.
fn topics(report: &str, level: &str) -> Vec<String> {
    let report: Value = report.parse().unwrap();
    let findings = report["findings"].as_array().unwrap().iter();
    let found = findings.filter(|finding| finding["level"] == level);
    found.map(|finding| finding["topic"].as_str().unwrap().into()).collect()
}

#[test]
fn a_warning_fails_only_a_strict_check() {
    let folder = tempfile::tempdir().unwrap();
    let store = format!("--store sqlite:{}/ids.db?mode=rwc", folder.path().display());
    let report = idgen(&format!("store check {store} --json --strict"), 1);
    assert_eq!(topics(&report, "warning"), ["identity"]);
    let text = idgen(&format!("store check {store}"), 0);
    assert!(text.ends_with("\nno fault, 1 warning\n"), "{text}");
    // A path is never broken, and its length depends on the machine.
    let mut prose = text.lines().filter(|line| !line.contains(folder.path().to_str().unwrap()));
    assert!(prose.all(|line| line.chars().count() <= 80), "{text}");
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);

    // Follow the remedies.
    let address = store.strip_prefix("--store ").unwrap();
    RemoteStore::connect(address).unwrap().init(&Realm::of(Scheme::of::<Snowflake>())).unwrap();
    let text = idgen(&format!("store check {store}"), 0);
    let fleet = text.split_whitespace().find(|word| word.starts_with("fleet=")).unwrap();
    idgen(&format!("store check {store}&{fleet} --strict"), 0);
    let report = idgen(&format!("store check {store}&fleet=0123456789abcdef&nodes=1-2 --json"), 1);
    assert_eq!(topics(&report, "fault"), ["identity", "range"]);
}

#[test]
fn a_stopped_sequence_in_a_folder_is_a_fault() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("state");
    let state = format!("--state {}", path.display());
    idgen(&format!("store check {state} --strict"), 0);
    assert!(!path.exists());
    idgen(&format!("sequence create orders {state}"), 0);
    idgen(&format!("store check {state} --strict"), 0);
    for file in fs::read_dir(path.join("sequences.d")).unwrap() {
        fs::write(file.unwrap().path(), "damaged").unwrap();
    }
    let report = idgen(&format!("store check {state} --json"), 1);
    assert!(topics(&report, "fault").iter().all(|topic| topic == "sequences"), "{report}");
}

#[test]
fn a_store_that_cannot_be_opened_is_a_finding() {
    let folder = tempfile::tempdir().unwrap();
    let line = format!("store check --json --store sqlite:{}/no.db", folder.path().display());
    assert_eq!(topics(&idgen(&line, 1), "fault"), ["server"]);
}
