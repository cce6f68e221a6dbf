//! Tests variations of the built-in layouts: nano128's, Sonyflake's, and google/uuid's UUIDv6.

use idgen::clock::{Clock, SystemClock};
use serde_json::Value;

use crate::program::{self, Ended, Run};

/// Consecutive results of `NewV6` in Go's google/uuid 1.6.0, with a pause of 20 µs.
const GOOGLE: &str = include_str!("google-uuid-v6.txt");

/// Runs the command in this folder. Returns its standard output and standard error.
#[track_caller]
fn idgen(folder: &tempfile::TempDir, line: &str, input: &str, code: i32) -> Ended {
    let mut command = program::command();
    command.current_dir(folder).env("IDGEN_STATE", folder.path().join("state"));
    command.env("COLUMNS", "400");
    command.args(line.split_whitespace()).write_stdin(input).run().exits(code)
}

fn json(text: &str) -> Value {
    serde_json::from_str(text).unwrap()
}

#[test]
fn the_nanosecond_layout_works_with_flags_and_in_files() {
    let folder = tempfile::tempdir().unwrap();
    let like = "[scheme]\nname = 'like'\nlike = 'nano128'\nepoch = '2021-01-01'";
    let own = "[scheme]\nname = 'own'\nlayout = 'tick=64:node=48:sequence=16'\n\
               epoch = '2022-01-01'\ntick = '1ns'";
    std::fs::write(folder.path().join("like.toml"), like).unwrap();
    std::fs::write(folder.path().join("own.toml"), own).unwrap();
    let check = |scheme: &str| {
        let flags = scheme.replace("nano128", "--scheme nano128");
        let before = SystemClock.wall();
        // Without a lease, and then with two leases, one after the other.
        let run = |how| idgen(&folder, &format!("generate {scheme} -n 9000 --node 7 {how}"), "", 0);
        let ids = ["--stateless", "", ""].map(|how| run(how).stdout).concat();
        idgen(&folder, &format!("verify {flags}"), &ids, 0);
        assert_eq!(ids.lines().count(), 27_000);
        let second = ids.lines().nth(1).unwrap();
        let found =
            json(&idgen(&folder, &format!("inspect --json {flags} {second}"), "", 0).stdout);
        assert_eq!(
            (&found["fields"]["node"], &found["fields"]["sequence"]),
            (&7.into(), &1.into())
        );
        let time = idgen::config::parse_epoch(found["time"].as_str().unwrap()).unwrap();
        assert!((time.as_millis() - before.as_millis()).abs() < 600_000, "{scheme}: {time}");
    };
    std::thread::scope(|scope| {
        for scheme in [
            "nano128 --epoch 2020-01-01",
            "--layout tick=64:node=48:sequence=16 --epoch 1970-01-01 --tick 1ms",
            "--config like.toml",
            "--config own.toml",
        ] {
            scope.spawn(move || check(scheme));
        }
    });
}

#[test]
fn an_unrounded_sonyflake_epoch_gets_a_note_and_keeps_its_meaning() {
    let folder = tempfile::tempdir().unwrap();
    let run = |line: &str| idgen(&folder, line, "", 0);
    let epoch = "2024-04-21T10:11:12.847Z";
    let file = format!("[scheme]\nlike = 'sonyflake'\nepoch = '{epoch}'\ntick = '1s'");
    std::fs::write(folder.path().join("sony.toml"), file).unwrap();
    let flags = format!("--epoch {epoch} --tick 1s");
    let inspect = format!("inspect --json 16777223 --scheme sonyflake-v2 {flags}");
    for line in [
        &format!("generate -n 0 sonyflake-v2 {flags}"),
        "generate -n 0 --config sony.toml",
        &inspect,
    ] {
        assert!(run(line).stderr.contains("2024-04-21T10:11:12Z"), "{line}");
    }
    assert_eq!(json(&run(&inspect).stdout)["time"], "2024-04-21T10:11:13.847Z");
    assert_eq!(run("generate -n 0 sonyflake-v2 --epoch 2024-04-21T10:11:12Z --tick 1s").stderr, "");
    assert_eq!(run(&format!("generate -n 0 snowflake {flags}")).stderr, "");
}

#[test]
fn inspect_names_the_uuid_v6_of_google() {
    let folder = tempfile::tempdir().unwrap();
    let inspect = |rest: &str| {
        json(&idgen(&folder, &format!("inspect --json --now 2027-06-01 {rest}"), "", 0).stdout)
    };
    // The second id is also a valid UUIDv4 in Microsoft's byte order.
    for id in [GOOGLE.lines().next().unwrap(), "01f20399-92d3-6948-bd62-030000000007"] {
        let found = inspect(id);
        assert_eq!(found["scheme"], "google-uuid-v6");
        assert!(found["time"].as_str().unwrap().starts_with("2026-12-2"), "{found}");
        let named = inspect(&format!("--scheme uuid-v6 {id}"));
        assert!(named["note"].as_str().unwrap().contains("google/uuid 1.6.0"), "{named}");
    }
    let of_the_rfc = inspect("1ec9414c-232a-6b00-b3c8-9f6bdeced846");
    assert!(!of_the_rfc.to_string().contains("google"), "{of_the_rfc}");
}

#[test]
fn verify_blames_google_only_for_its_own_duplicates() {
    let folder = tempfile::tempdir().unwrap();
    let cause = |flags: &str, ids: &str| {
        let report = json(&idgen(&folder, &format!("verify --json {flags}"), ids, 1).stdout);
        assert_eq!(report["causes"].as_array().unwrap().len(), 1, "{report}");
        report["causes"][0]["cause"].clone()
    };
    for flags in ["", "--scheme uuid-v6", "--scheme uuid", "--scheme google-uuid-v6"] {
        assert_eq!(cause(flags, GOOGLE), "google_uuid_v6", "{flags}");
    }
    let distinct: std::collections::BTreeSet<_> = GOOGLE.split_inclusive('\n').collect();
    assert_eq!(cause("", &String::from_iter(distinct).repeat(2)), "exported_twice");
}

#[test]
fn a_uuid_gets_no_other_epoch() {
    let folder = tempfile::tempdir().unwrap();
    idgen(&folder, "generate uuid-v6 --epoch 2020-01-01 --node 1 --stateless", "", 2);
}

#[test]
fn layouts_with_random_bits_work_with_flags() {
    let folder = tempfile::tempdir().unwrap();
    for (flags, is_leased) in [
        ("--layout high(random)=64:low(random)=64", false),
        ("--layout tick=48:sequence=16:random=64 --epoch 2024-01-01", false),
        ("--layout tick=41:node=6:sequence=8:random=8 --epoch 2024-01-01", true),
    ] {
        let ids =
            [(); 2].map(|()| idgen(&folder, &format!("generate {flags} -n 900"), "", 0).stdout);
        assert_eq!(ids.concat().lines().count(), 1_800);
        idgen(&folder, &format!("verify {flags}"), &ids.concat(), 0);
        assert_eq!(folder.path().join("state").exists(), is_leased, "{flags}");
    }
}
