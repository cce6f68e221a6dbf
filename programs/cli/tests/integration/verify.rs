//! `idgen verify`: its findings and exit codes.

use std::fs;
use std::path::PathBuf;

use assert_cmd::Command;
use serde_json::Value;
use tempfile::TempDir;

use crate::program::{self, Ended, Run};

/// Three ids of the scheme twitter, in order.
const IDS: &str = "1541815603606036480\n1541815603606036481\n1541815603610230784\n";

fn command(arguments: &[&str]) -> Command {
    let mut command = program::command();
    command.args(arguments);
    command
}

/// Exit code, standard output and standard error for this standard input.
fn verify(arguments: &[&str], input: impl Into<Vec<u8>>) -> Ended {
    command(&["verify"]).args(arguments).write_stdin(input).run()
}

fn json(arguments: &[&str], input: impl Into<Vec<u8>>) -> (i32, Value) {
    let Ended { code, stdout: shown, stderr: errors, .. } =
        verify(&[arguments, &["--json"]].concat(), input);
    (code, serde_json::from_str(&shown).unwrap_or_else(|_| panic!("{shown}{errors}")))
}

fn generated(arguments: &str) -> Vec<u8> {
    program::command().args(arguments.split_whitespace()).run().ok().into_bytes()
}

fn file(folder: &TempDir, name: &str, bytes: impl AsRef<[u8]>) -> PathBuf {
    let path = folder.path().join(name);
    fs::write(&path, bytes).unwrap();
    path
}

#[test]
fn generated_ids_are_clean_and_their_scheme_is_guessed() {
    for arguments in [
        "generate snowflake -n 20000 --node 7 --stateless",
        "generate snowflake -n 500 --node 7 --stateless --form base62",
        "generate snowflake -n 500 --node 7 --stateless --json",
        "generate snowflake -n 500 --node 7 --stateless --prefix order",
        "generate uuid-v7 -n 500",
        "generate uuid-v4 -n 500",
        "generate ulid -n 500",
        "generate uuid-v1 -n 500",
    ] {
        let scheme = arguments.split_whitespace().nth(1).unwrap();
        let (code, report) = json(&[], generated(arguments));
        assert_eq!((code, &report["scheme"]), (0, &scheme.into()), "{arguments}");
        assert_eq!(report["ids"], report["distinct"], "{arguments}");
        assert_eq!(report["order"]["of_nodes"], 0, "{arguments}");
        assert_eq!(verify(&["--scheme", scheme], generated(arguments)).code, 0, "{arguments}");
    }
}

#[test]
fn a_clean_set_exits_with_0() {
    let Ended { code, stdout: shown, stderr: errors, .. } = verify(&["--scheme", "twitter"], IDS);
    assert_eq!((code, &*errors), (0, ""));
    assert!(shown.starts_with("3 twitter ids\n"), "{shown}");
    assert!(shown.contains("duplicates  none\n"), "{shown}");
    assert!(shown.contains("longest gap none\n"), "{shown}");
    assert!(shown.contains("378: 3 ids"), "{shown}");
    assert!(shown.contains("2022-06-28T16:07:40.105Z to 2022-06-28T16:07:40.106Z"), "{shown}");
}

#[test]
fn duplicates_across_files_are_located() {
    let folder = TempDir::new().unwrap();
    let one = file(&folder, "one", IDS);
    let two = file(&folder, "two", "\n1541815603606036481\n");
    let [one, two] = [&one, &two].map(|path| path.to_str().unwrap());
    let (code, report) = json(&["--scheme", "twitter", one, two], "");
    assert_eq!(code, 1);
    assert_eq!((&report["ids"], &report["distinct"]), (&4.into(), &3.into()));
    let found = &report["duplicates"]["first"][0];
    assert_eq!((&found["id"], &found["times"]), (&"1541815603606036481".into(), &2.into()));
    assert_eq!(found["places"][0]["file"], one);
    assert_eq!(
        (&found["places"][1]["file"], &found["places"][1]["record"]),
        (&two.into(), &2.into())
    );
    let Ended { code, stdout: shown, .. } = verify(&["--scheme", "twitter", one, two], "");
    assert_eq!(code, 1);
    assert!(unwrapped(&shown).contains(&format!("{one} line 2, {two} line 2")), "{shown}");
    // Standard input can be one of several files.
    let Ended { code, stdout: shown, .. } =
        verify(&["--scheme", "twitter", one, "-"], "1541815603610230784");
    assert_eq!(code, 1);
    let places = format!("{one} line 3, standard input line 1");
    assert!(unwrapped(&shown).contains(&places), "{shown}");
}

/// The text as one line.
fn unwrapped(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn invalid_lines_exit_with_1() {
    let Ended { code, stdout: shown, .. } =
        verify(&["--scheme", "twitter"], format!("{IDS}15418x\n"));
    assert_eq!(code, 1);
    assert!(shown.contains("standard input line 4: '15418x': character 'x' at 5"), "{shown}");
    let (code, report) = json(&["--scheme", "twitter", "--form", "hex"], IDS);
    assert_eq!((code, &report["bad"]["records"]), (1, &3.into()));
}

#[test]
fn disorder_is_an_error_only_with_ordered() {
    let ids = "1541815603606036481\n1541815603606036480\n";
    let (code, report) = json(&["--scheme", "twitter"], ids);
    assert_eq!((code, &report["order"]["of_nodes"]), (0, &1.into()));
    assert_eq!(report["order"]["first"][0]["record"], 2);
    assert_eq!(verify(&["--scheme", "twitter", "--ordered"], ids).code, 1);
    assert_eq!(verify(&["--scheme", "twitter", "--ordered"], IDS).code, 0);
}

#[test]
fn binary_words_are_read() {
    let words = [5_u128 << 22, 5 << 22 | 1, 5 << 22].map(u128::to_le_bytes).concat();
    let Ended { code, stdout: shown, .. } =
        verify(&["--scheme", "snowflake", "--binary", "u128le"], words);
    assert_eq!(code, 1);
    assert!(
        shown.contains("20971520, 2 times: standard input word 1, standard input word 3"),
        "{shown}"
    );
}

#[test]
fn sorting_on_disk_finds_the_same() {
    let mut ids = generated("generate uuid-v4 -n 20000");
    ids.extend_from_within(..37);
    let (code, report) = json(&["--memory", "16K", "--temp", env!("CARGO_TARGET_TMPDIR")], ids);
    assert_eq!((code, &report["distinct"]), (1, &20_000.into()));
    assert_eq!(report["duplicates"]["first"][0]["places"][1]["record"], 20_001);
    assert!(report["spilled"].as_u64().unwrap() > 10_000);
}

#[test]
fn usage_errors_exit_with_2() {
    for (arguments, expected) in [
        (&["--binary", "u64le"][..], "--binary needs a scheme"),
        (&["--binary", "u32le", "--scheme", "snowflake"], "[possible values: u64le"),
        (&["--memory", "much"], "expected a size such as 512M"),
        (&["--scheme", "uuid-v4", "--ordered"], "uuid-v4 ids have no order"),
        (&["--scheme", "unknown"], "[possible values: snowflake"),
    ] {
        let Ended { code, stderr: errors, .. } = verify(arguments, IDS);
        assert_eq!(code, 2, "{arguments:?}");
        assert!(errors.contains(expected), "{arguments:?}: {errors}");
    }
}

#[test]
fn unreadable_input_exits_with_1() {
    for (arguments, input, expected) in [
        (&["/nowhere/at/all"][..], IDS, "cannot read /nowhere/at/all: "),
        (&["/"], IDS, "cannot read /: it is a folder"),
        (&["--scheme", "twitter", "--temp", "/nowhere"], IDS, "in the temporary folder /nowhere: "),
        (&[], "", "there are no ids in the input"),
        (&[], "??\n", "no scheme fits the first lines, such as '??'"),
    ] {
        let Ended { code, stderr: errors, .. } = verify(arguments, input);
        assert_eq!(code, 1, "{arguments:?}");
        assert!(errors.contains(expected), "{arguments:?}: {errors}");
    }
    assert_eq!(verify(&["--scheme", "twitter"], "").code, 1);
}

#[cfg(target_os = "linux")]
#[test]
fn a_limit_of_memory_leads_to_sorting_on_disk() {
    let folder = TempDir::new().unwrap();
    let words: Vec<_> = (0..3_000_000_u128).flat_map(u128::to_le_bytes).collect();
    let script =
        "ulimit -d 30000 && exec \"$0\" verify --scheme ulid --binary u128le --json \"$1\"";
    let mut shell = program::shell(script);
    shell.arg(file(&folder, "words", words));
    let report: Value = serde_json::from_str(&shell.run().ok()).unwrap();
    assert!(report["distinct"] == 3_000_000 && report["spilled"].as_u64() > Some(0), "{report}");
}

#[cfg(target_os = "linux")]
#[test]
fn a_limit_of_memory_shortens_the_lists() {
    let folder = TempDir::new().unwrap();
    let words: Vec<_> = (0..200_000_u64).flat_map(|k| ((k / 2) << 22).to_le_bytes()).collect();
    let script = "ulimit -d 30000 && exec \"$0\" verify --scheme twitter --binary u64le --list 100000 \"$1\"";
    let mut shell = program::shell(script);
    shell.arg(file(&folder, "words", words));
    let output = shell.run().exits(1);
    assert!(output.stdout.contains("duplicates  100,000 ids"));
    assert!(output.stderr.contains("the lists are shortened"));
}

#[test]
fn rare_ids_get_the_advice_to_spread_until_they_are_spread() {
    for (flag, is_advised) in [("", true), ("--spread", false)] {
        let one = |_| generated(&format!("generate --node 7 --stateless {flag}"));
        let Ended { code, stdout: shown, .. } =
            verify(&["--scheme", "snowflake"], Vec::from_iter((0..50).flat_map(one)));
        assert_eq!((code, shown.contains("spread")), (0, is_advised), "{shown}");
    }
}

#[test]
fn the_report_ends_with_its_verdict() {
    let report = |arguments: &[&str], input: String| unwrapped(&verify(arguments, input).stdout);
    let numbers: String = (1_001..=1_030).map(|number| format!("{number}\n")).collect();

    let twice = report(&["--scheme", "number"], numbers.repeat(2));
    let verdict = "failed: 30 duplicate ids (10 listed above); pass --list 30 to see all";
    assert!(twice.contains("and 20 more") && twice.ends_with(verdict), "{twice}");

    let gaps = report(&["--scheme", "number"], numbers.replace("1010\n1011\n", ""));
    assert!(gaps.contains("missing 2 numbers between 1001 and 1030"), "{gaps}");
    assert!(gaps.ends_with("passed: no duplicates and no invalid ids"), "{gaps}");

    let unordered = report(&["--scheme", "number"], "2\n1\n".into());
    assert!(unordered.ends_with("1 id out of order, which fails the check only with --ordered"));
    let unordered = report(&["--scheme", "number", "--ordered"], "2\n1\nx\n".into());
    assert!(unordered.ends_with("failed: 1 invalid line, 1 id out of order"), "{unordered}");
}
