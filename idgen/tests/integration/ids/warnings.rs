//! What a handle says on standard error if its layout makes it wait.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::Stdio;

use idgen::clock::{Clock, SystemClock};
use idgen::{AnyIds, Recipe};
use tempfile::tempdir;

use super::program::{is_program, output_of, program};

const WIDE: &str = "tick=48:node=16:sequence=32:random=32";

/// A file's text for a scheme that has begun a minute ago, so that a long tick is far from its end.
fn configuration(layout: &str, tick: &str) -> String {
    let epoch = SystemClock.wall().as_millis() / 1_000 - 60;
    format!("[scheme]\nname = 'own'\nlayout = '{layout}'\nepoch = '{epoch}'\ntick = '{tick}'\n")
}

fn open(layout: &str, tick: &str) -> AnyIds {
    let folder = tempdir().unwrap();
    let file = folder.path().join("own.toml");
    fs::write(&file, configuration(layout, tick)).unwrap();
    AnyIds::open(file.to_str().unwrap(), folder.path().to_str().unwrap()).unwrap()
}

/// The first line that the program writes to standard error. The program is killed then.
fn first_warning() -> String {
    let folder = tempdir().unwrap();
    let mut program = program();
    program.env("TMPDIR", folder.path()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut child = program.spawn().unwrap();
    let line = BufReader::new(child.stderr.take().unwrap()).lines().next();
    child.kill().unwrap();
    child.wait().unwrap();
    line.unwrap().unwrap()
}

// These ticks are short enough that a test without its warning ends.
#[test]
fn a_long_wait_for_a_lease_says_why_and_how_long() {
    if is_program() {
        return drop(open("tick=30:node=10:sequence=22", "200s"));
    }
    let warning = first_warning();
    assert!(warning.starts_with("idgen: own: waiting up to 400 s, until 2"), "{warning}");
    assert!(warning.contains("can repeat") && warning.ends_with("two ticks of 200s"), "{warning}");
}

#[test]
fn a_long_wait_without_a_lease_says_why_and_how_long() {
    if is_program() {
        let text = configuration("tick=30:node=10:sequence=22", "200s") + "[generator]\nnode = 7";
        let recipe: Recipe = idgen::config::validate_config(&text).unwrap();
        return drop(AnyIds::without_lease(recipe));
    }
    let warning = first_warning();
    assert!(warning.contains("waiting up to 200s for the next tick"), "{warning}");
}

#[test]
fn a_layout_whose_calls_take_long_ticks_warns_once() {
    if is_program() {
        let slow = std::thread::scope(|scope| {
            scope.spawn(|| open(WIDE, "1ms"));
            scope.spawn(|| open(WIDE, "1us"));
            scope.spawn(|| open("tick=48:node=32:sequence=16:random=32", "1ms"));
            open(WIDE, "1ms")
        });
        return assert_eq!(slow.scheme().capacity().single_ids_per_second, Some(1_000));
    }
    let output = output_of(&mut program());
    assert_eq!(output.matches("idgen: ").count(), 1, "{output}");
    assert!(output.contains("one single id in 1ms") && output.contains("at most 64"), "{output}");
}
