//! `idgen sequence`, on a state folder.

use std::process::Command;
use std::{env, fs, thread};

use idgen::lease::shell::quoted;
use serde_json::{Value, json};
use tempfile::{TempDir, tempdir};

use crate::program::{self, Ended, Run};

/// Runs the command and checks its exit code. Returns its output, or its error if it failed.
#[track_caller]
fn sequence(state: &TempDir, line: &str, code: i32) -> String {
    let mut command = program::process();
    command.arg("sequence").args(line.split(' ')).arg("--state").arg(state.path());
    let output = command.run().exits(code);
    if code == 0 { output.stdout } else { output.stderr }
}

/// Runs the command on the server `store`, on a machine with the folder `state`. Checks the exit
/// code, and returns standard output and standard error.
#[track_caller]
fn on_server(state: &TempDir, store: &str, line: &str, code: i32) -> Ended {
    let mut command = program::process();
    command.env("IDGEN_STATE", state.path()).env("IDGEN_STORE", store);
    command.arg("sequence").args(line.split(' ')).run().exits(code)
}

#[test]
fn a_sequence_is_created_used_set_and_listed() {
    let state = tempdir().unwrap();
    let ok = |line| sequence(&state, line, 0);
    assert_eq!(ok("list --json"), "[]\n");
    assert_eq!(ok("create order:id --first 10 --stride odd --limit 99"), "order:id begins at 11\n");
    assert_eq!(ok("next order:id -n 3"), "11\n13\n15\n");
    assert_eq!(ok("set order:id 90"), "order:id continues at 91\n");
    assert!(ok("list").split_whitespace().skip(5).eq(["order:id", "ready", "91", "1/2", "99"]));
    let shown: Value = ok("show order:id --json").parse().unwrap();
    assert_eq!((&shown["next"], &shown["remaining"]), (&json!("91"), &json!("5")));
    for (line, code, words) in [
        ("create order:id", 1, "already exists"),
        ("set order:id 3", 1, "91 or more"),
        ("next order:id -n 6", 1, "limit of 99"),
        ("next other", 1, "no sequence 'other'"),
        ("show ordre:id", 1, "tip: to check the spelling, run `idgen sequence list --state "),
        ("set order:id 100", 2, "above the limit of the sequence 'order:id', which is 99"),
        ("create a\x1bb", 2, "control character"),
        ("create other --stride 3/2", 2, "offset must be from 1 to 2"),
    ] {
        assert!(sequence(&state, line, code).contains(words), "{line}");
    }
}

#[test]
fn processes_share_a_folder_without_duplicates_or_gaps() {
    let state = tempdir().unwrap();
    sequence(&state, "create orders", 0);
    let work = || [(); 8].map(|()| sequence(&state, "next orders -n 2", 0)).concat();
    let printed = thread::scope(|scope| {
        [(); 4].map(|()| scope.spawn(work)).map(|thread| thread.join().unwrap()).concat()
    });
    let mut numbers: Vec<u64> = printed.lines().map(|line| line.parse().unwrap()).collect();
    numbers.sort_unstable();
    assert_eq!(numbers, Vec::from_iter(1..=64));
}

#[test]
fn the_remedies_for_a_damaged_folder_work() {
    let state = tempdir().unwrap();
    sequence(&state, "create orders", 0);
    for file in fs::read_dir(state.path().join("sequences.d")).unwrap() {
        fs::write(file.unwrap().path(), "").unwrap();
    }
    let advice =
        format!("`idgen store recover --state {}`", quoted(state.path().to_str().unwrap()));
    assert!(sequence(&state, "next orders", 1).contains(&advice));
    sequence(&state, "resume", 1);
    sequence(&state, "resume --nothing-was-lost", 1);
    sequence(&state, "set orders 50", 0);
    assert_eq!(sequence(&state, "next orders", 0), "50\n");
    assert!(sequence(&state, "create other", 1).contains(&advice));
    sequence(&state, "confirm", 1);
    sequence(&state, "confirm --none-missing", 0);
    sequence(&state, "create other", 0);
}

#[test]
fn a_sequence_of_the_folder_does_not_begin_again_on_a_server() {
    let state = tempdir().unwrap();
    let store = format!("sqlite:{}/ids.db?mode=rwc&idgen=shop", state.path().display());
    let run = |line, code| on_server(&state, &store, line, code);
    sequence(&state, "create other", 0);
    sequence(&state, "create orders --first 500", 0);
    let advice = format!("`idgen store move {} '{store}'`", quoted(state.path().to_str().unwrap()));
    for line in ["create orders", "create orders --first 499", "set orders 9", "next orders"] {
        assert!(run(line, 1).stderr.contains(&advice), "{line}");
    }
    assert!(run("set orders 500", 0).stderr.contains(&format!("{store} had no sequence 'orders'")));
    run("confirm --none-missing", 0);
    let written = format!("note: written to {store}\n");
    assert_eq!(run("create other --unrelated", 0).streams(), ["other begins at 1\n", &written]);
    assert_eq!(run("next orders", 0).streams(), ["500\n", ""]);
    let notes = on_server(&state, &format!("{store}&colour=red"), "list", 0).stderr;
    assert!(notes.contains("'colour' in the address has no effect"), "{notes}");
}

#[test]
fn a_stride_does_not_take_the_numbers_of_another_site() {
    let state = tempdir().unwrap();
    sequence(&state, "create tickets --stride odd", 0);
    assert!(sequence(&state, "set tickets 2001 --stride 1/3", 1).contains("every site"));
    sequence(&state, "set tickets 9000 --stride 1/3 --change-stride", 0);
    assert_eq!(sequence(&state, "next tickets -n 2", 0), "9001\n9004\n");
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn only_confirm_lets_names_begin_on_an_empty_redis() {
    let url = env::var("IDGEN_TEST_REDIS").unwrap();
    let (state, store) = (tempdir().unwrap(), format!("{url}?idgen=empty_{}", std::process::id()));
    let run = |line, code| on_server(&state, &store, line, code);
    let advice = format!("`idgen store recover --store '{store}'`");
    run("create other --first 7", 0);
    for line in ["next orders", "create orders"] {
        assert!(run(line, 1).stderr.contains(&advice), "{line}");
    }

    run("confirm --none-missing", 0);
    run("create orders", 0);
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_takeover_checks_first_and_happens_once() {
    let (url, key) = (env::var("IDGEN_TEST_REDIS").unwrap(), format!("id:{}", std::process::id()));
    let incr = || Command::new("redis-cli").args(["-u", &url, "INCR", &key]).run().stdout;
    let (state, other) = (tempdir().unwrap(), tempdir().unwrap());
    let take_over = format!("from-redis {url} {key} --name orders");
    assert_eq!(incr(), "1\n");

    assert!(sequence(&state, &format!("{take_over} --dry-run"), 0).ends_with("continues at 2\n"));
    sequence(&state, &format!("{take_over} --limit 1"), 1);
    sequence(&other, "create orders", 0);
    assert!(sequence(&other, &take_over, 1).contains("already"));
    // Make writes fail, even for root, by creating a folder where the store puts its temporary
    // file.
    fs::create_dir(other.path().join("sequences.d/store.new")).unwrap();
    assert!(sequence(&other, &format!("{take_over} --force"), 1).contains("cannot write"));
    sequence(&other, "set orders 3 --stride odd", 0);
    let wider = format!("{take_over} --force --stride 1/3");
    assert!(sequence(&other, &wider, 1).contains("--change-stride"));
    assert_eq!(incr(), "2\n");

    sequence(&state, &take_over, 0);
    assert!(incr().starts_with("ERR"));
    assert_eq!(sequence(&state, "next orders", 0), "3\n");
    assert!(sequence(&state, &take_over, 0).ends_with("continues at 4\n"));

    let odd = tempdir().unwrap();
    sequence(&odd, "create orders --stride odd", 0);
    sequence(&odd, &format!("{take_over} --force"), 0);
    assert_eq!(sequence(&odd, "next orders -n 2", 0), "3\n5\n");

    let empty = tempdir().unwrap();
    assert!(sequence(&empty, &take_over, 1).contains("earlier takeover"));
    assert!(sequence(&empty, &format!("{take_over} --force"), 0).ends_with("continues at 3\n"));
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn all_sequences_resume_after_a_restart() {
    let (url, prefix) =
        (env::var("IDGEN_TEST_POSTGRES").unwrap(), format!("resume_{}", std::process::id()));
    let state = tempdir().unwrap();
    let run = |line: &str| {
        let mut command = program::command();
        command
            .env("IDGEN_STORE", format!("{url}?idgen={prefix}"))
            .env("IDGEN_STATE", state.path());
        command.arg("sequence").args(line.split(' ')).run()
    };
    run("confirm --none-missing").exits(0);
    run("create a --first 7").exits(0);
    run("create b").exits(0);
    // Simulate a crash of the server, which would empty this table.
    let crash = format!("TRUNCATE {prefix}_server");
    assert_cmd::Command::new("psql").args([&url, "-c", &crash]).run().exits(0);
    run("next a").exits(1);
    for line in ["set a 5", "list", "show a"] {
        let text = run(line).text();
        assert!(text.contains("stopped") && !text.contains(" 7"), "{text}");
    }
    assert_eq!(run("resume --nothing-was-lost").stdout, "a continues at 7\nb continues at 1\n");
    assert_eq!(run("next a").stdout, "7\n");
    run("create c").exits(0);
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn after_a_restore_only_the_flags_declare() {
    let (url, prefix) =
        (env::var("IDGEN_TEST_POSTGRES").unwrap(), format!("restore_{}", std::process::id()));
    let (state, store) = (tempdir().unwrap(), format!("{url}?idgen={prefix}"));
    let run = |line, code| on_server(&state, &store, line, code);
    run("confirm --none-missing", 0);
    run("create orders --first 7", 0);
    let restore = format!("d=$(pg_dump -c -t '{prefix}_*' {url}); psql {url} <<<\"$d\"");
    assert_cmd::Command::new("bash").args(["-ec", &restore]).run().exits(0);
    for line in ["next orders", "resume"] {
        let error = run(line, 1).stderr;
        assert!(error.contains("`idgen store recover --store "), "{error}");
        assert!(!error.contains("`idgen sequence resume"), "{error}");
    }
    assert!(run("confirm", 1).stderr.contains("--none-missing"));
    assert_eq!(run("resume --nothing-was-lost", 0).stdout, "orders continues at 7\n");
    run("create other", 0);
}

#[test]
fn sequences_of_other_kinds_are_created_used_and_shown() {
    let state = tempdir().unwrap();
    let ok = |line| sequence(&state, line, 0);
    assert_eq!(ok("create codes --cycle 7..9 --reuse-after 12h"), "codes begins at 7\n");
    assert_eq!(ok("next codes -n 3"), "7\n8\n9\n");
    let shown = ok("show codes");
    assert!(shown.contains("cycle 7..9, reuse after 12h") && shown.contains("free at"), "{shown}");

    ok("create bills --format <\"{year}-{n:03} --per year --zone Asia/Tokyo --ordered");
    let text = ok("next bills");
    let shown: Value = ok("show bills --json").parse().unwrap();
    assert_eq!(text, format!("<\"{}-001\n", shown["period"].as_str().unwrap()));
    assert_eq!(shown["kind"], "dated <\"{year}-{n:03}, per year in Asia/Tokyo, ordered");

    ok("create turns --ordered --stride even");
    assert_eq!(ok("next turns -n 2"), "2\n4\n");
    let list = ok("list");
    let kinds = list.lines().map(|line| line.split_whitespace().last().unwrap());
    assert!(kinds.eq(["kind", "dated", "cycle", "ordered"]), "{list}");

    // `set` gives a lost record its kind, and the cycle waits.
    ok("set lost 5 --cycle 1..9 --reuse-after 1h");
    for (line, code, words) in [
        ("next codes", 1, "too few free numbers until 2"),
        ("next lost", 1, "too few free numbers"),
        ("set turns 9 --cycle 1..9 --reuse-after 1h", 2, "keep its kind"),
        ("create a --cycle 1..9", 2, "--reuse-after"),
        ("create a --cycle 1-9 --reuse-after 1h", 2, "LOW..HIGH"),
        ("create a --cycle 1..9 --reuse-after 1h --ordered", 2, "--ordered"),
        ("create a --cycle 1..9 --reuse-after 1h --per day", 2, "--format"),
        ("create a --ordered --reuse-after 1h", 2, "--cycle"),
        ("create a --format {date}{n}", 2, "--zone"),
        ("create a --format A{n} --zone UTC", 2, "would repeat"),
    ] {
        let message = sequence(&state, line, code);
        assert!(message.contains(words), "{line}: {message}");
    }
}
