//! What a newcomer guesses works, or gets advice that works.

use std::fs;
use std::process::Command;

use assert_cmd::cargo::cargo_bin;
use tempfile::{TempDir, tempdir};

const ID: &str = "1541815603606036480";

/// Runs a command line in a folder of its own, and returns its output and its messages.
#[track_caller]
fn run(folder: &TempDir, line: &str, code: i32) -> (String, String) {
    let mut command = Command::new(cargo_bin!("idgen"));
    command.current_dir(folder).env("IDGEN_STATE", folder.path().join("state"));
    command
        .env_remove("IDGEN_STORE")
        .env_remove("COLUMNS")
        .env("IDGEN_PUBLIC_KEYS", "07".repeat(32));
    let output =
        command.args(line.split_whitespace().map(|it| it.trim_matches('\''))).output().unwrap();
    let [shown, errors] = [output.stdout, output.stderr].map(|it| String::from_utf8(it).unwrap());
    assert_eq!(output.status.code(), Some(code), "{line}: {errors}");
    (shown, errors)
}

/// Runs each command that a message prints, and returns their output.
#[track_caller]
fn follow(folder: &TempDir, message: &str) -> String {
    let commands = message.split('`').filter_map(|part| part.strip_prefix("idgen "));
    let outputs: Vec<_> = commands.map(|line| run(folder, line, 0).0).collect();
    assert!(!outputs.is_empty(), "no advice in: {message}");
    outputs.concat()
}

#[test]
fn an_id_in_the_wrong_place_gets_the_right_command() {
    let folder = tempdir().unwrap();
    for (command, code) in [("validate", 1), ("verify", 1), ("decode", 2), ("", 2)] {
        let advice = run(&folder, &format!("{command} {ID}"), code).1;
        assert!(follow(&folder, &advice).contains("2022-06-28T16:07:40.105Z"));
    }
    assert!(!run(&folder, "verify ids-2024-01.txt", 1).1.contains("inspect"));
}

#[test]
fn every_command_that_reads_rows_takes_files() {
    let folder = tempdir().unwrap();
    fs::write(folder.path().join("a.csv"), format!("id,at\n{ID},2024-01-02\nx!,x!\n")).unwrap();
    fs::write(folder.path().join("ulid"), ID).unwrap();
    for (command, code) in [
        ("inspect twitter --json --column id", 1),
        ("convert twitter hex --column id", 1),
        ("public encode order --json --column id", 1),
        ("name v5 --namespace dns --column id", 0),
        ("generate ulid --times --column at", 1),
    ] {
        let (once, errors) = run(&folder, &format!("{command} a.csv"), code);
        assert_eq!(errors.contains("line 3 of a.csv"), code == 1, "{errors}");
        let twice = run(&folder, &format!("{command} --input a.csv a.csv"), code).0;
        assert!(!once.is_empty() && twice.len() == 2 * once.len(), "{command}: {twice}");
    }
    // A file, an id and a name keep their meaning, although they look like a scheme or a file.
    assert!(run(&folder, "verify ulid", 0).0.starts_with("1 "));
    fs::write(folder.path().join(ID), "").unwrap();
    assert_eq!(run(&folder, &format!("convert twitter decimal {ID}"), 0).0.trim(), ID);
    let (id, note) = run(&folder, "name uuid-v3 a.csv", 0);
    assert!(id.lines().count() == 1 && note.contains("--input"), "{note}");
}

#[test]
fn a_first_run_prints_one_note() {
    let folder = tempdir().unwrap();
    let first = run(&folder, "generate", 0).1;
    assert!(first.lines().count() == 1 && first.contains("is unique within"), "{first}");
    let other = run(&folder, "generate --scheme sonyflake", 0).1;
    assert!(other.lines().count() <= 1 && !other.contains("is unique within"), "{other}");
}

#[test]
fn each_summary_fits_a_screen_and_long_help_has_groups() {
    let folder = tempdir().unwrap();
    let mut open = vec![String::new()];
    while let Some(command) = open.pop() {
        let help = run(&folder, &format!("{command} --help"), 0).0;
        for section in help.split("\n\n") {
            let names =
                section.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
            let names = names
                .filter(|name| !["", "help"].contains(name) && section.starts_with("Commands"));
            open.extend(names.map(|name| format!("{command} {name}")));
            let is_flag = |line: &&str| line.starts_with("      --") || line.starts_with("  -");
            assert!(section.lines().filter(is_flag).count() <= 14, "{command}: {section}");
        }
        // A build without the server leaves its help to the other program.
        open.retain(|command| cfg!(feature = "serve") || command != " serve");
        let summary = run(&folder, &format!("{command} -h"), 0).0;
        assert!(command.is_empty() || summary.lines().count() < 24, "{summary}");
    }
}

#[test]
fn inspect_knows_the_guids_of_entity_framework_and_adds_up_its_guess() {
    let folder = tempdir().unwrap();
    let shown = run(&folder, "inspect 91b7584a-2265-41f5-4000-08db56acb68b", 0).0;
    assert!(shown.starts_with("entity-framework") && shown.contains("2023-05-17T"), "{shown}");
    // This may be one too, but it is also a valid random UUID.
    assert!(
        run(&folder, "inspect 91b7584a-2265-41f5-8000-08db56acb68b", 0).0.starts_with("uuid-v4")
    );
    let shown = run(&folder, "inspect 1763493252823306242 --now 2026-01-01", 0).0;
    let (guess, others) = shown.split_once("could also be").unwrap_or((&shown, ""));
    assert!(guess.contains("sum of    twitter") && !others.contains("mybatis-plus"), "{shown}");
}

#[test]
fn a_gap_is_given_in_days() {
    let folder = tempdir().unwrap();
    let id = |time| run(&folder, &format!("generate ulid --at {time}"), 0).0;
    fs::write(folder.path().join("ids"), id("2024-01-01") + &id("2024-01-16T03:29Z")).unwrap();
    assert!(run(&folder, "verify ids", 0).0.contains("longest gap 15 days 3 hours after"));
}

#[test]
#[cfg(feature = "stores")]
fn the_advice_of_sql_leaves_the_fleet_working() {
    let folder = tempdir().unwrap();
    let generate = |flags: &str| run(&folder, &format!("generate {flags}"), 0);
    let advice = run(&folder, "sql instagram --node 1341", 0).1;
    assert!(follow(&folder, &advice).contains("grants nodes=0-1340 from now on"), "{advice}");
    generate("snowflake");
    assert!(run(&folder, "generate instagram --node 1341", 1).1.contains("1340"));

    let setup = run(&folder, "store setup sqlite:ids.db?mode=rwc&window=1s --no-reserve", 0).0;
    let store = setup.trim().strip_prefix("IDGEN_STORE=").unwrap();
    generate(&format!("mastodon {store}"));
    // Any range without node id 0 would stop mastodon.
    let advice = run(&folder, &format!("sql instagram --node 0 {store}"), 0).1;
    assert!(
        advice.contains("the greatest node ids") && !advice.contains("store range"),
        "{advice}"
    );
    assert!(run(&folder, &format!("sql instagram --node 7 {store}"), 0).1.contains("range 0-6 "));
    assert!(run(&folder, "sql instagram --node 1341 --state state", 0).1.is_empty());
}

#[test]
#[cfg(feature = "stores")]
fn a_store_is_checked_by_its_address_and_numbers_come_as_json() {
    let folder = tempdir().unwrap();
    let setup = run(&folder, "store setup sqlite:ids.db?mode=rwc", 0).0;
    let store = setup.trim().strip_prefix("IDGEN_STORE=").unwrap();
    assert!(run(&folder, &format!("store check {store}"), 0).0.contains("no fault"));
    follow(&folder, &run(&folder, &format!("sequence list {store}"), 0).1);
    let (numbers, notes) = run(&folder, &format!("sequence next NAME --json {store}"), 0);
    let number: serde_json::Value = numbers.parse().unwrap();
    assert_eq!((number, &*notes), (serde_json::json!({ "sequence": "NAME", "id": "1" }), ""));
}
