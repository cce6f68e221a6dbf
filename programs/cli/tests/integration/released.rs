//! Tests that the state folders and stored strings of earlier releases can still be used.
//! `tests/fixtures/README.md` describes the fixtures.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use idgen::clock::{Clock as _, ScriptedClock};
use idgen::config::{parse_duration, parse_epoch};
use idgen::lease::{Ask, FileStore, Realm, Store as _, SystemDisk, Wanted};
use idgen::text::Form;
use idgen::{Name, Scheme, Timebase, UnixTime};
use serde_json::Value;

use crate::program::{self, Run};

/// The fixture folder of each release.
fn releases() -> Vec<PathBuf> {
    let all = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures");
    let all = fs::read_dir(all).unwrap().map(|entry| entry.unwrap().path());
    let releases: Vec<_> = all.filter(|path| path.is_dir()).collect();
    assert!(!releases.is_empty(), "no release has fixtures");
    releases
}

#[track_caller]
fn stdout(arguments: &[&str]) -> String {
    program::process().args(arguments).run().ok()
}

fn words(text: &str) -> Vec<&str> {
    text.split_whitespace().collect()
}

/// A copy of a state folder.
fn copy(from: &Path) -> tempfile::TempDir {
    let to = tempfile::tempdir().unwrap();
    for namespace in fs::read_dir(from).unwrap().map(|entry| entry.unwrap()) {
        let folder = to.path().join(namespace.file_name());
        fs::create_dir(&folder).unwrap();
        for file in fs::read_dir(namespace.path()).unwrap().map(|entry| entry.unwrap()) {
            fs::copy(file.path(), folder.join(file.file_name())).unwrap();
        }
    }
    to
}

/// Every record of a node id in a state folder, with the name of its file.
fn records(folder: &Path) -> Vec<(PathBuf, Value)> {
    let mut records = Vec::new();
    for namespace in fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
        let files = fs::read_dir(&namespace).unwrap().map(|entry| entry.unwrap().path());
        let is_node = |file: &PathBuf| {
            let name = file.file_name().unwrap().to_string_lossy();
            name.starts_with("node") && name.ends_with(".json")
        };
        for file in files.filter(is_node) {
            let text = fs::read_to_string(&file).unwrap();
            let record = serde_json::from_str(text.lines().next().unwrap()).unwrap();
            records.push((file, record));
        }
    }
    records
}

/// The scheme and the namespace that a node id's record belongs to.
fn realm(record: &Value) -> Realm {
    let text = |name: &str| record[name].as_str();
    let name = |key: &str| Name::try_new(text(key).unwrap()).unwrap();
    let timebase = text("epoch").zip(text("tick")).map(|(epoch, tick)| {
        Timebase::new(parse_epoch(epoch).unwrap(), parse_duration(tick).unwrap())
    });
    let layout = text("layout").unwrap().parse().unwrap();
    let scheme = Scheme { name: name("scheme"), layout, timebase, text: Form::Decimal };
    Realm::of(scheme).named(name("namespace"))
}

/// Opens the state folder of an earlier release, and checks that a new window begins after the
/// ticks that the release reserved. The clock is set to the time when each record was written, so
/// that some of the old windows have not ended yet.
#[test]
fn windows_never_overlap_those_of_a_release() {
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../../contributing/formats.md");
    let formats = fs::read_to_string(page).unwrap();
    for release in releases() {
        let (state, replica) = (copy(&release.join("state")), copy(&release.join("replica")));
        let mut ahead = 0;
        for (file, record) in records(state.path()) {
            let number = |name: &str| record[name].as_u64().unwrap();
            let (realm, mark) = (realm(&record), number("mark"));
            let written = record["written_unix_ms"].as_i64().unwrap();
            let clock = Arc::new(ScriptedClock::at(UnixTime::from_millis(written)));
            ahead += u32::from(realm.tick_at(clock.wall()).is_some_and(|now| mark > now + 2));
            let store = FileStore::on(state.path(), SystemDisk, clock).second(replica.path());
            let bits = u32::try_from(number("block_bits")).unwrap();
            let block = realm.block(number("node"), bits).unwrap();
            let mut hold = store.acquire(&realm, Wanted::This(block), &|_| ()).unwrap();
            assert_eq!(hold.term(), number("term") + 1, "{}", file.display());
            let window = hold.grant(Ask { from: 0, length: 10 }).unwrap();
            assert!(window.start() >= mark, "{window:?} of {}: {record}", file.display());
            drop(hold);
            let (_, now) =
                records(state.path()).into_iter().find(|(name, _)| *name == file).unwrap();
            assert!(now["mark"].as_u64() >= Some(mark), "{now}");
            let documented = format!("| state folder | {} |", now["format"]);
            assert!(formats.contains(&documented), "contributing/formats.md lacks {documented}");
        }
        assert!(ahead > 0, "every window of {} had ended", release.display());
    }
}

/// Turns the arguments of `generate` into arguments for `node list`, by removing `--node` and
/// `--block`.
fn without_node<'a>(arguments: &[&'a str]) -> Vec<&'a str> {
    let is_node_flag = |word: &&str| matches!(*word, "--node" | "--block");
    let before = std::iter::once(&"").chain(arguments);
    let both = before.zip(arguments);
    both.filter(|(before, word)| !is_node_flag(before) && !is_node_flag(word))
        .map(|(_, word)| *word)
        .collect()
}

#[test]
fn new_ids_are_greater_than_those_of_a_release() {
    assert_new_ids_are_greater(&[&["state"]]);
}

#[test]
#[ignore = "long: scripts/test whole"]
fn new_ids_are_greater_with_the_replica_of_a_release() {
    assert_new_ids_are_greater(&[&["state", "replica"], &["replica"]]);
}

/// Asserts that new ids are greater than those that each release issued, for each of these sets of
/// surviving folders.
fn assert_new_ids_are_greater(survivors: &[&[&str]]) {
    for release in releases() {
        let issued = fs::read_to_string(release.join("issued")).unwrap();
        for folders in survivors {
            let copies: Vec<_> = folders.iter().map(|name| copy(&release.join(name))).collect();
            let paths: Vec<_> = copies.iter().map(|copy| copy.path().to_str().unwrap()).collect();
            let mut state = vec!["--state", paths[0]];
            if let Some(second) = paths.get(1) {
                state.extend(["--replica", second]);
            }
            for line in issued.lines() {
                let (last, arguments) = line.split_once(' ').unwrap();
                let arguments = words(arguments);
                let node = arguments.iter().position(|word| *word == "--node").unwrap() + 1;
                let node: Value = arguments[node].parse().unwrap();
                let listed = || {
                    let list = [&["node", "list", "--json"], &state[..], &without_node(&arguments)]
                        .concat();
                    let list: Value = serde_json::from_str(&stdout(&list)).unwrap();
                    let mut nodes = list.as_array().unwrap().iter().cloned();
                    nodes.find(|found| found["node"] == node).unwrap_or_else(|| panic!("{line}"))
                };
                let before = listed();
                let ids = stdout(&[&["generate", "-n", "3"], &state[..], &arguments].concat());
                let after = listed();
                for id in ids.lines() {
                    assert!(id.parse::<u64>().unwrap() > last.parse().unwrap(), "{id}: {line}");
                }
                assert_eq!(before["held"], false, "{before}");
                assert_eq!(after["term"].as_u64(), before["term"].as_u64().map(|term| term + 1));
                assert!(after["mark"].as_u64() > before["mark"].as_u64(), "{before}, {after}");
            }
        }
    }
}

#[cfg(feature = "stores")]
#[test]
fn stored_strings_keep_their_wording() {
    let files = releases().into_iter().map(|release| release.join("strings"));
    let all: String = files.filter_map(|file| fs::read_to_string(file).ok()).collect();
    assert!(!all.is_empty(), "no release has recorded its strings");

    for line in all.lines() {
        let (what, stored) = line.split_once(' ').unwrap();
        let current = match what {
            "scheme" => Realm::of(idgen::find(words(stored)[0]).unwrap().scheme).describe(),
            _ => stored.parse::<idgen::sequence::Kind>().unwrap().to_string(),
        };
        assert_eq!(current, stored);
    }
}
