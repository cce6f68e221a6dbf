//! Parses every argument that a release accepted. `tests/fixtures/README.md` describes the fixtures.
//!
//! This is a unit test, because starting a process for each of the arguments takes most of a minute.

#![allow(clippy::unwrap_used, reason = "a test ends where it fails")]

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs;

use clap::CommandFactory;
use clap::error::ErrorKind;

use crate::command_line::cli::Cli;

/// Returns each subcommand of each release, with one of its arguments.
fn released_lines() -> BTreeSet<String> {
    let fixtures = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures")).unwrap();
    let releases = fixtures.map(|entry| entry.unwrap().path()).filter(|path| path.is_dir());

    let mut lines = BTreeSet::new();
    for release in releases {
        for line in fs::read_to_string(release.join("arguments")).unwrap().lines() {
            let mut fields = line.split('|');
            let subcommand = fields.next().unwrap();
            // The second field lists the required arguments.
            lines.extend(fields.skip(1).map(|argument| format!("{subcommand} {argument}")));
        }
    }
    lines
}

fn is_built(line: &str) -> bool {
    match line.split_whitespace().next() {
        Some("migrate") => cfg!(feature = "migrate"),
        Some("fleet" | "sequence" | "store") => cfg!(feature = "stores"),
        Some("serve") => cfg!(feature = "serve"),
        Some("torture") => cfg!(unix),
        _ => true,
    }
}

#[test]
fn every_released_argument_is_accepted() {
    let lines = released_lines();
    assert!(!lines.is_empty(), "no release has fixtures");

    let mut root = crate::command_line::help::grouped(Cli::command());
    for line in lines.iter().filter(|line| is_built(line)) {
        // clap stops at --help, so it parses the argument without asking for the required ones.
        let line = format!("idgen {line} --help");
        let words: Vec<OsString> = line.split_whitespace().map(OsString::from).collect();
        let error = super::matches(&mut root, &words).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::DisplayHelp, "{line}: {error}");
    }
}
