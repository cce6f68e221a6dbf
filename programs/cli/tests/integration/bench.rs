//! `idgen bench`: its output and its files.

use std::fs;

use assert_cmd::Command;
use serde_json::Value;

use crate::program::{self, Run};

fn idgen(arguments: &[&str]) -> Command {
    let mut command = program::command();
    command.args(arguments);
    command
}

#[test]
fn an_own_scheme_is_measured_and_json_needs_no_file() {
    let line = "bench --layout 41:8:14 --epoch 2023-01-01 --quick --json";
    let output = idgen(&Vec::from_iter(line.split(' '))).run();
    let figures: Value = serde_json::from_str(&output.stdout).unwrap();
    assert_eq!(figures["schemes"].as_array().unwrap().len(), 1);
    assert_eq!(figures["schemes"][0]["capacity_per_second"], 16_384_000.0);
}

/// A short run of Sonyflake could spend its drift, and so seem faster than its layout.
#[test]
fn no_sustained_rate_exceeds_the_layouts_limit() {
    let output = idgen(&["bench", "--scheme", "sonyflake", "--quick", "--json"]).run();
    let figures: Value = serde_json::from_str(&output.stdout).unwrap();
    let rates = figures["schemes"][0]["sustained_per_second"].as_array().unwrap();
    assert!(rates.iter().all(|rate| rate["ids"].as_f64().unwrap() <= 25_600.0), "{rates:?}");
}

#[test]
fn results_are_printed_and_written() {
    let folder = tempfile::tempdir().unwrap();
    let (json, html) = (folder.path().join("f.json"), folder.path().join("f.html"));
    let (json_name, html_name) = (json.to_str().unwrap(), html.to_str().unwrap());
    let schemes = ["--scheme", "snowflake", "--scheme", "uuid-v4"];
    let arguments = [&["bench", "--quick", "--json", json_name, "--html", html_name], &schemes[..]];
    let shown = idgen(&arguments.concat()).run().ok();
    for word in ["snowflake", "uuid-v4", "batch ns", "4.10 M", "base32"] {
        assert!(shown.contains(word), "{word} is missing in:\n{shown}");
    }

    let figures: Value = serde_json::from_str(&fs::read_to_string(json).unwrap()).unwrap();
    assert_eq!(figures["schemes"].as_array().unwrap().len(), 2);
    assert!(figures["schemes"][0]["one_ns"].as_f64().unwrap() > 0.0);
    assert_eq!(figures["schemes"][0]["capacity_per_second"], 4_096_000.0);
    assert!(figures["schemes"][1]["capacity_per_second"].is_null());
    assert_eq!(figures["forms"].as_array().unwrap().len(), 6);

    // The page loads nothing and runs no script.
    let page = fs::read_to_string(html).unwrap();
    assert!(page.contains("<svg") && page.contains("prefers-color-scheme: dark"));
    assert!(page.contains("content=\"default-src 'none';") && page.contains("style-src-attr"));
    for foreign in ["<script", "http:", "https:", "url(", "@import"] {
        assert!(!page.contains(foreign), "{foreign} in the page");
    }
}

#[test]
fn unsuitable_schemes_and_files_are_errors() {
    let output = idgen(&["bench", "--scheme", "uuid-v5"]).run().exits(2);
    assert!(output.stderr.contains("made from names"));
    idgen(&["bench", "--tick", "1h"]).run().exits(2);
    let output = idgen(&["bench", "--json", "/nowhere/f.json"]).run().exits(1);
    assert!(output.stderr.contains("/nowhere/f.json"));
}

#[test]
fn a_layout_whose_calls_take_whole_ticks_has_the_limit_of_single_ids() {
    let layout = "tick=60:node=16:sequence=20:kind(data)=32";
    let line = format!("bench --layout {layout} --epoch 2023-01-01 --tick 10us --quick --json");
    let output = idgen(&Vec::from_iter(line.split(' '))).run();
    let figures: Value = serde_json::from_str(&output.stdout).unwrap();
    assert_eq!(figures["schemes"][0]["capacity_per_second"], 100_000.0);
}
