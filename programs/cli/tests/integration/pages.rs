//! Tests that the HTML reports open with what the terminal says.

use std::fs;

use crate::program::{self, Run};

/// Runs a command with `--html` on a file named `in`, and returns its output and its page's content.
#[track_caller]
fn report(arguments: &str, ids: &[u64], code: i32) -> (String, String) {
    let folder = tempfile::tempdir().unwrap();
    let lines: String = ids.iter().map(|id| format!("{id}\n")).collect();
    fs::write(folder.path().join("in"), lines).unwrap();

    let mut command = program::process();
    command.current_dir(&folder).env("COLUMNS", "1000");
    let ended = command.args(arguments.split(' ')).args(["--html", "out.html"]).run().exits(code);

    let page = fs::read_to_string(folder.path().join("out.html")).unwrap();
    (ended.stdout, page.split_once("<main>\n").unwrap().1.into())
}

/// Returns 200 ascending ids of one node.
fn steady() -> Vec<u64> {
    (0..200).map(|tick| 1_763_493_252_823_306_247 + (tick << 22)).collect()
}

#[test]
fn a_check_opens_with_the_terminals_verdict() {
    let mut swapped = steady();
    swapped.swap(50, 51);
    let repeated = [steady(), steady()].concat();

    for (flags, ids, code, start) in [
        ("", steady(), 0, "passed: no duplicates"),
        ("", swapped.clone(), 0, "passed: no duplicates"),
        (" --ordered", swapped, 1, "failed: 1 id out of order"),
        ("", repeated, 1, "failed: 200 duplicate ids (10 listed below)"),
        ("", Vec::new(), 1, "failed: the input has no ids"),
    ] {
        let (text, page) = report(&format!("verify in --scheme twitter{flags}"), &ids, code);
        let verdict = text.lines().last().unwrap().replace("above", "below");
        assert!(verdict.starts_with(start), "{text}");

        let class = if code == 0 { "passed" } else { "fault" };
        assert!(page.starts_with(&format!("<p id=verdict class={class}>{verdict}</p>")), "{page}");
    }
}

#[test]
fn a_duplicate_comes_first_with_its_lines() {
    let mut ids = steady();
    ids.insert(100, ids[6]);
    let (text, page) = report("verify in --scheme twitter", &ids, 1);

    let (_, first_section) = page.split_once("<section>").unwrap();
    let (_, first_row) = first_section.split_once("<dt").unwrap();
    let expected = format!("<dd>{}, 2 times: in line 7, in line 101</dd>", ids[6]);
    assert!(first_row.split("<dt").next().unwrap().contains(&expected), "{page}");
    assert!(!text.contains("goes back") && !page.contains("goes back"), "{text}");
}

#[test]
fn a_plan_opens_with_the_terminals_answer() {
    for flags in ["--rate 10/s", "--rate 1B/s --machines 1 --scheme sonyflake"] {
        let (text, page) = report(&format!("plan {flags}"), &[], 0);
        let answer = text.lines().next().unwrap();
        assert!(page.starts_with(&format!("<header>\n<h1>{answer}</h1>")), "{answer}: {page}");
    }
}
