//! Checks that every `idgen` command quoted in a message of the workspace still parses.

#![allow(clippy::unwrap_used, reason = "a test ends where it fails")]

use std::fs;
use std::path::{Path, PathBuf};

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Command, CommandFactory};
use idgen::lease::Remedy;
use idgen::lease::fleet::Nodes;

use crate::command_line::cli::Cli;

/// The folders with code whose messages reach users.
const FOLDERS: [&str; 6] = ["bindings/shared", "fleet", "idgen", "idgen-core", "programs", "tools"];

/// What a placeholder of `format!` may stand for. One of these must fit.
const SAMPLES: [&str; 5] = ["", "1", "1h", "0-9", "--store redis://cache"];

fn sources(path: &Path) -> Vec<PathBuf> {
    if ["tests", "tests.rs", "grammar"].iter().any(|name| path.ends_with(name)) {
        return Vec::new();
    }
    match fs::read_dir(path) {
        Ok(entries) => entries.flat_map(|entry| sources(&entry.unwrap().path())).collect(),
        Err(_) => Vec::from_iter(
            path.extension().filter(|extension| *extension == "rs").map(|_| path.into()),
        ),
    }
}

/// Extracts the commands in backticks, outside of comments and tests.
fn commands(source: &str) -> Vec<String> {
    let code = source.split("#[cfg(test)]\nmod tests {").next().unwrap();
    let lines = code.lines().map(str::trim_start).filter(|line| !line.starts_with("//"));
    let joined: String = lines.map(|line| line.trim_end_matches('\\')).collect();
    let starts = joined.split("`idgen ").skip(1);
    starts.map(|start| start.split_once('`').unwrap().0.into()).collect()
}

/// Returns whether the line parses, with some sample for each placeholder. A message may quote only
/// the start of a command.
fn parses(root: &mut Command, line: &str) -> bool {
    if let Some((before, rest)) = line.split_once('{') {
        let after = rest.split_once('}').unwrap().1;
        return SAMPLES.iter().any(|sample| parses(root, &format!("{before}{sample}{after}")));
    }

    let words = line.split_whitespace().map(|word| if word == "N" { "1" } else { word });
    let words: Vec<_> = ["idgen"].into_iter().chain(words).map(Into::into).collect();
    super::matches(root, &words).err().is_none_or(|error| match error.kind() {
        ErrorKind::MissingRequiredArgument
        | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => true,
        ErrorKind::InvalidValue => {
            error.get(ContextKind::InvalidValue) == Some(&ContextValue::String(String::new()))
        }
        _ => false,
    })
}

#[test]
fn each_command_in_a_message_parses() {
    let workspace = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let files = FOLDERS.iter().flat_map(|folder| sources(&workspace.join(folder)));
    let mut lines: Vec<_> =
        files.flat_map(|file| commands(&fs::read_to_string(file).unwrap())).collect();

    let remedies = [
        Remedy::Recover,
        Remedy::Range(Some(Nodes::Range(0, 9))),
        Remedy::Reserve(None),
        Remedy::Abort,
        Remedy::Create("orders".into()),
        Remedy::Set("-orders".into()),
        Remedy::Resume,
        Remedy::Confirm,
    ];
    lines
        .extend(remedies.iter().flat_map(|remedy| commands(&remedy.text("--store redis://cache"))));

    lines.sort_unstable();
    lines.dedup();
    assert!(lines.len() >= 60, "{lines:#?}");

    let mut root = Cli::command();
    // A command whose subcommand is a placeholder cannot be checked.
    let is_open = |line: &str| {
        line.starts_with('{') || line.starts_with("migrate {") || line.starts_with("sequence {")
    };
    lines.retain(|line| !is_open(line) && !parses(&mut root, line));
    assert!(lines.is_empty(), "{lines:#?}");
}
