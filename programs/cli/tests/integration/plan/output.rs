//! Tests the files, HTML pages, measurements and errors of `idgen plan`.

use std::fs;

use serde_json::Value;

use super::run::{idgen, stdout, text};

#[test]
fn the_manual_shows_what_the_command_prints() {
    let page =
        fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/guides/plan.md"))
            .unwrap();
    let printed = text("--rate 200k/s --peak 5M/s --machines 300 --years 15 --javascript")
        + &text("--case-study");
    let samples: Vec<_> = page.split("```text\n").skip(1).collect();
    assert!(!samples.is_empty());
    for (sample, _) in samples.iter().map(|rest| rest.split_once("```").unwrap()) {
        assert!(printed.contains(sample), "{sample}\nis not in\n{printed}");
    }
}

#[test]
fn every_scheme_has_finite_figures_at_the_limits() {
    let loads = ["1e-9 --years 0.001", "1e12 --machines 1e10 --processes 1e4 --years 1000"];
    for entry in idgen::catalog() {
        for load in loads {
            let text = text(&format!("--scheme {} --rate {load}", entry.scheme.name));
            assert!(!text.contains("NaN") && !text.contains("inf"), "{text}");
            assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
        }
    }
}

#[test]
fn a_different_configuration_is_never_replaced() {
    let folder = tempfile::tempdir().unwrap();
    let read = || fs::read_to_string(folder.path().join("ids.toml")).unwrap();
    for _ in 0..2 {
        stdout(folder.path(), "plan --rate 1 --bits 64 --write ids.toml");
    }
    let before = read();
    let output = idgen(folder.path(), "plan --rate 1 --javascript --write ids.toml");
    assert_eq!((output.code, read()), (1, before));
    assert!(stdout(folder.path(), "plan --rate 1 --config ids.toml").starts_with("This load fits"));
}

#[test]
fn a_scheme_with_its_own_generator_can_be_selected_but_not_changed() {
    let config = |rest| idgen::config::validate_config(&format!("[scheme]\nlike = {rest}"));
    let valid = config("'uuid-v7'").unwrap();
    valid.scheme.layout.check(valid.generator().unwrap().generate_word().unwrap()).unwrap();
    for (rest, path) in [
        ("'uuid-v7'\ntick = '1s'", "scheme.layout"),
        ("'uuid-v4'\n[generator]\nnode = 7", "generator"),
        ("'lamport'\n[generator]\nnode = 1024", "generator"),
    ] {
        assert_eq!(config(rest).unwrap_err().faults()[0].path, path);
    }
}

#[cfg(unix)]
#[test]
fn file_names_are_escaped_for_the_shell_and_for_html() {
    let folder = tempfile::tempdir().unwrap();
    let arguments =
        "plan --rate 1B/s --machines 10k --color always --html p.html --write <b>';\x07";
    assert!(stdout(folder.path(), arguments).contains(r"--config '<b>'\'';?'"));
    let page = fs::read_to_string(folder.path().join("p.html")).unwrap();
    assert!(page.contains("&lt;b&gt;") && !page.contains("<b>"));
    assert!(page.contains("content=\"default-src 'none';") && !page.contains("'unsafe-"));
    assert!(!page.contains(" style="), "the policy would block the attribute");
}

#[test]
fn measuring_adds_figures_and_leaves_no_state() {
    let folder = tempfile::tempdir().unwrap();
    let plan: Value = stdout(folder.path(), "plan --rate 1 --measure --json").parse().unwrap();
    assert!(plan["measured_rate"].is_number());
    let measured = [0, 1, 2, 3].map(|i| plan["architectures"][i]["latency"]["seconds"].is_number());
    assert_eq!(measured, [true, true, cfg!(feature = "migrate"), false]);
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
}

#[test]
fn a_peak_beyond_the_counter_of_uuid_v7_is_named() {
    // The counter of UUIDv7 has room for at least 2^19 ids per millisecond, or 524 million a second.
    for (rate, runs_ahead) in [("524M", false), ("525M", true)] {
        let printed = text(&format!("--rate {rate} --scheme uuid-v7"));
        let printed = printed.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(printed.contains("at least 524,288 ids per millisecond"), "{printed}");
        assert_eq!(printed.contains("run ahead of the clock"), runs_ahead, "{printed}");
    }
}

#[test]
fn bad_loads_are_refused_with_advice() {
    let folder = tempfile::tempdir().unwrap();
    for (load, message) in [
        ("--machines 3", "--rate 200k/s"),
        ("--rate fast", "a rate such as"),
        ("--rate 0", "rate: 0 is out of range"),
        ("--rate 5k --peak 1k", "below the average"),
        ("--rate 1 --machines 0", "machines: 0"),
        ("--rate 1 --batch 2M", "1 to 1,000,000"),
        ("--rate 1 --years 5000", "0.001 to 1,000"),
        ("--rate 1 --database oracle", "choose postgres"),
        ("--rate 1 --scheme snowflake --today 2019-01-01", "earlier epoch"),
        ("--rate 1 --sequential --write ids.toml", "omit --write"),
        ("--rate 1 --write same --html same", "another file for --html"),
        ("--rate 1 --config same --html ./same", "another file for --html"),
        ("--rate 1 --measure --server-url no/address", "http://HOST:PORT"),
    ] {
        let output = idgen(folder.path(), &format!("plan {load}"));
        let error = &output.stderr;
        assert!(output.code == 2 && error.contains(message), "{load}: {error}");
    }
}
