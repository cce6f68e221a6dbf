//! After an ordinary mistake, the first advice of each error leads to new ids, and the risky step
//! comes later.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::Stdio;

use tempfile::tempdir;

use crate::program::{Ended, Run, process};

/// Runs the command in `folder`, with its own state folder there.
fn run_in(folder: &Path, line: &str) -> Ended {
    let mut command = process();
    command.current_dir(folder).env("IDGEN_STATE", folder.join("state"));
    command.args(line.split(' ')).run()
}

fn number(ended: Ended) -> u64 {
    ended.ok().trim().parse().unwrap()
}

/// Sets up a store, and returns its printed address.
fn set_up(folder: &Path, address: &str) -> String {
    let printed = run_in(folder, &format!("store setup {address} --no-reserve --json")).ok();
    let printed: serde_json::Value = serde_json::from_str(&printed).unwrap();
    printed["address"].as_str().unwrap().into()
}

/// Checks that the command has failed, and that its message has these parts in this order.
#[track_caller]
fn assert_advises(ended: &Ended, parts: &[&str]) {
    assert!(!ended.succeeded(), "{ended:?}");
    let message = ended.stderr.split_whitespace().collect::<Vec<_>>().join(" ");

    let mut rest = message.as_str();
    for part in parts {
        rest = rest.split_once(part).unwrap_or_else(|| panic!("no {part:?} in: {message}")).1;
    }
}

#[test]
fn a_job_in_the_wrong_store_or_directory_is_sent_to_the_right_one() {
    let service = tempdir().unwrap();
    let job = tempdir().unwrap();
    let store = set_up(service.path(), "sqlite:shop.db");
    run_in(service.path(), &format!("sequence create orders --store {store}")).ok();
    let first = number(run_in(service.path(), &format!("sequence next orders --store {store}")));

    // The job lacks IDGEN_STORE, and its state folder has other sequences.
    run_in(job.path(), "sequence create other").ok();
    let searched = job.path().join("state").display().to_string();
    let failed = run_in(job.path(), "sequence next orders");
    assert_advises(&failed, &[&searched, "right store", "repeats", "only if", "create it"]);

    let failed = run_in(job.path(), "sequence next orders --store sqlite:shop.db");
    assert_advises(&failed, &["make it absolute", "repeats", "only for a new fleet", "mode=rwc"]);

    let absolute = format!("sqlite:{}", service.path().join("shop.db").display());
    assert!(
        number(run_in(job.path(), &format!("sequence next orders --store {absolute}"))) > first
    );
}

#[test]
fn a_program_advises_commands_with_the_identity_of_its_fleet() {
    let folder = tempdir().unwrap();
    let address = format!("sqlite:{}", folder.path().join("shop.db").display());
    let store = set_up(folder.path(), &address);
    assert!(store.contains("fleet="), "{store}");

    let unknown = idgen::sequence::Error::Unknown { name: "orders".into() };
    let message = idgen::Place::at(&store).unwrap().explain(&unknown);
    assert!(message.contains(&format!("sequence create orders --store '{store}'`")), "{message}");
}

#[test]
fn the_check_of_a_moved_folder_advises_no_recovery() {
    let folder = tempdir().unwrap();
    run_in(folder.path(), "sequence create orders").ok();
    let source = folder.path().join("state").display().to_string();
    let target = format!("sqlite:{}?mode=rwc", folder.path().join("shop.db").display());
    run_in(folder.path(), &format!("store move {source} {target}")).ok();

    let report = run_in(folder.path(), "store check").exits(1).stdout;
    assert!(report.contains("have moved"), "{report}");
    assert!(!report.contains("store recover"), "{report}");
}

#[test]
fn a_copied_range_is_corrected_in_the_address() {
    let folder = tempdir().unwrap();
    let store = set_up(folder.path(), "sqlite:west.db?nodes=512-1023&window=2s");
    let copied = store.replace("512-1023", "0-511");

    let failed = run_in(folder.path(), &format!("generate --store {copied}"));
    assert_advises(&failed, &["correct the address", "repeat", "only if", "store range"]);

    let id = number(run_in(folder.path(), &format!("generate --store {store}")));
    assert!(id >> 12 & 1023 >= 512);
}

#[test]
fn a_range_that_gains_node_ids_gets_a_warning() {
    let folder = tempdir().unwrap();
    for (range, gains) in [("0-511", false), ("0-255", false), ("0-256", true), ("all", true)] {
        let changed = run_in(folder.path(), &format!("store range {range} --yes")).exits(0);
        assert_eq!(changed.stderr.contains("ids repeat"), gains, "{changed:?}");
    }
}

#[test]
fn a_changed_epoch_is_restored() {
    let folder = tempdir().unwrap();
    let generate_with = |epoch: &str| {
        let text = format!("[scheme]\nlike = 'snowflake'\nname = 'own'\nepoch = '{epoch}'");
        fs::write(folder.path().join("own.toml"), text).unwrap();
        run_in(folder.path(), "generate --config own.toml")
    };

    let first = number(generate_with("2024-01-01"));
    let parts = ["restore the earlier", "--successor-of", "repeat", "only if", "another namespace"];
    assert_advises(&generate_with("2025-01-01"), &parts);
    assert!(number(generate_with("2024-01-01")) > first);
}

#[test]
fn a_job_with_a_fixed_node_id_waits_for_the_other() {
    let folder = tempdir().unwrap();
    let mut earlier = process();
    earlier.env("IDGEN_STATE", folder.path().join("state")).stdout(Stdio::piped());
    let mut earlier = earlier.args(["generate", "--node", "5", "-n", "100000"]).spawn().unwrap();
    let mut ids = BufReader::new(earlier.stdout.take().unwrap()).lines();
    ids.next().unwrap().unwrap();

    let failed = run_in(folder.path(), "generate --node 5");
    assert_advises(&failed, &["wait for that process", "only if", "leave it unset", "repeat"]);

    let last: u64 = ids.last().unwrap().unwrap().parse().unwrap();
    assert!(earlier.wait().unwrap().success());
    assert!(number(run_in(folder.path(), "generate --node 5")) > last);
}

#[test]
#[ignore = "needs a small disk: scripts/test lease"]
fn a_full_state_folder_is_moved_with_its_contents() {
    let disk = tempfile::tempdir_in(std::env::var("IDGEN_TEST_DISK").unwrap()).unwrap();
    run_in(disk.path(), "sequence create orders").ok();
    let first_number = number(run_in(disk.path(), "sequence next orders"));
    let first_id = number(run_in(disk.path(), "generate"));

    fs::write(disk.path().join("filler"), vec![0; 1 << 20]).unwrap_err();
    let parts = ["free some space", "with its contents", "repeats", "only if", "another --state"];
    assert_advises(&run_in(disk.path(), "generate"), &parts);

    let larger = tempdir().unwrap();
    let mut moving = std::process::Command::new("mv");
    moving.arg(disk.path().join("state")).arg(larger.path()).run().ok();
    // A move to another file system copies the files, as a restore does.
    run_in(larger.path(), "store recover --nothing-was-lost --yes").ok();
    assert!(number(run_in(larger.path(), "sequence next orders")) > first_number);
    assert!(number(run_in(larger.path(), "generate")) > first_id);
}

#[test]
#[ignore = "needs a server: scripts/test stores"]
fn a_client_of_a_replaced_primary_is_sent_to_the_new_one() {
    let folder = tempdir().unwrap();
    let generate_on = |server: &idgen_rig::Redis| {
        run_in(folder.path(), &format!("generate --store {}?window=2s", server.address()))
    };
    let old = idgen_rig::Redis::start();
    let first = number(generate_on(&old));

    let new = old.lagging_replica();
    new.send("REPLICAOF NO ONE");
    old.send("CONFIG SET min-replicas-to-write 2");
    let parts = ["use the new primary", "repeat", "only if", "lower its min-replicas-to-write"];
    assert_advises(&generate_on(&old), &parts);

    // At an address that the fleet has never used, the new primary could be a copy.
    assert_advises(&generate_on(&new), &["check the address", "`idgen store recover --store"]);
    let recover =
        format!("store recover --store {}?window=2s --from {}", new.address(), old.address());
    assert_advises(&run_in(folder.path(), &recover), &["--moved-here", "only if"]);
    run_in(folder.path(), &format!("{recover} --moved-here --none-missing --yes")).ok();
    assert!(number(generate_on(&new)) > first);
}
